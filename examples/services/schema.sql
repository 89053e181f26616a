CREATE TABLE IF NOT EXISTS accounts (
  id int PRIMARY KEY, balance int NOT NULL,
  version int NOT NULL DEFAULT 0 -- for the JPA sample
);
INSERT INTO accounts VALUES (1, 100), (2, 100) ON CONFLICT DO NOTHING;
CREATE TABLE IF NOT EXISTS reports (id serial PRIMARY KEY, token bigint NOT NULL);

-- A producer inserts a message with part = pool.partition(key), in the transaction of its change.
-- The relays have 32 partitions, so they would never publish a row with a higher number.
CREATE TABLE IF NOT EXISTS outbox (
  id bigserial PRIMARY KEY, part int NOT NULL CHECK (part BETWEEN 0 AND 31), payload text NOT NULL
);
CREATE INDEX IF NOT EXISTS outbox_by_part ON outbox (part, id);
-- This table stands for the destination of the messages.
CREATE TABLE IF NOT EXISTS published (
  position bigserial PRIMARY KEY, id bigint NOT NULL, payload text NOT NULL, token bigint NOT NULL
);

CREATE TABLE IF NOT EXISTS counters (key text PRIMARY KEY, value bigint NOT NULL);

-- The scheduled jobs in Python and Node.js write here.
CREATE TABLE IF NOT EXISTS runs (
  job text NOT NULL, token bigint NOT NULL, at timestamptz NOT NULL DEFAULT now()
);
