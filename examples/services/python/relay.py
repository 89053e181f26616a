"""An outbox relay: relay.py ID. The instances divide the partitions of the table outbox."""

import os
import signal
import sys
from contextlib import suppress

import psycopg
from coordd import Locker, Partition
from psycopg.conninfo import make_conninfo
from psycopg_pool import ConnectionPool

MOVE_ROWS = """
WITH sent AS (
  DELETE FROM outbox WHERE id IN (SELECT id FROM outbox WHERE part = %s ORDER BY id LIMIT 100)
  RETURNING id, payload
)
INSERT INTO published (id, payload, token) SELECT id, payload, %s FROM sent ORDER BY id"""

# A move waits for the statements, so none may hang, even if the database's packets vanish. The idle
# timeout ends the transactions of a paused process, which would block the next owner.
DATABASE = make_conninfo(
    os.environ["DATABASE_URL"],
    options="-c statement_timeout=10s -c idle_in_transaction_session_timeout=10s",
    connect_timeout=4,
    tcp_user_timeout=10_000,
    keepalives_idle=5,
    keepalives_interval=1,
)

locker = Locker()
# All partitions share four connections.
database = ConnectionPool(
    DATABASE, min_size=1, max_size=4, kwargs={"autocommit": True}, timeout=15, open=False
)


def relay(part: Partition) -> None:
    """After an error, run calls it again."""
    while not part.wait_moving(0):
        if not publish(part):
            part.wait_moving(1)


def publish(part: Partition) -> bool:
    """Reports whether the partition had rows."""
    with database.connection() as db:
        if not db.execute("SELECT 1 FROM outbox WHERE part = %s LIMIT 1", [part.number]).fetchone():
            return False
        with db.transaction():
            db.execute("SELECT coordd_fence(%s, %s)", [part.name, part.token])
            db.execute(MOVE_ROWS, [part.number, part.token])
        return True


def check_database() -> None:
    # In the pool, it would queue behind a backlog and report that as a failure.
    with psycopg.connect(DATABASE) as db:
        db.execute("SELECT 1")


if __name__ == "__main__":
    pool = locker.pool("outbox", partitions=32)
    signal.signal(signal.SIGTERM, lambda *_: locker.close())
    with database, suppress(KeyboardInterrupt):  # after either signal, run first hands over
        pool.run(relay, id=sys.argv[1], healthy=check_database)
