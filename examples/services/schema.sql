CREATE TABLE IF NOT EXISTS accounts (
  id int PRIMARY KEY, balance int NOT NULL,
  version int NOT NULL DEFAULT 0 -- for the JPA sample
);
INSERT INTO accounts VALUES (1, 100), (2, 100) ON CONFLICT DO NOTHING;
CREATE TABLE IF NOT EXISTS reports (id serial PRIMARY KEY, token bigint NOT NULL);
