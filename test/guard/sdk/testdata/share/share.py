"""share.py POOL ID. The comment of the type sharedPool describes it."""

import os
import signal
import sys
import time

import psycopg

import coordd

NAME, ID = sys.argv[1:]
database = psycopg.connect(os.environ["DATABASE_URL"], autocommit=True)
locker = coordd.Locker()


def query(sql: str, *values: object) -> int:
    return int(database.execute(sql, values).fetchall()[0][0])


def add_step(name: str, token: int, step: int) -> int:
    return query("SELECT add_step(%s, %s, %s)", name, token, step)


def report(event: str, part: coordd.Partition, value: int) -> None:
    os.write(1, f"{event} {part.name} {part.token} {value}\n".encode())


def work(part: coordd.Partition) -> None:
    report("started", part, time.time_ns() // 1_000_000)
    try:
        step = query("SELECT last_step(%s, %s)", part.name, part.token)
        while not part.wait_moving(0):
            time.sleep(0.2)
            step = add_step(part.name, part.token, step + 1)
            report("wrote", part, step)
    finally:
        report("stopped", part, time.time_ns() // 1_000_000)


tick, period = f"{NAME}:tick", f"{NAME}:period"
locker.once(tick, "1", lambda held: add_step(tick, held.token, 1), wait=60)
locker.once(period, coordd.Period(86400), lambda held: add_step(period, held.token, 1), wait=60)
signal.signal(signal.SIGTERM, lambda *_: locker.close())
locker.pool(NAME, partitions=16).run(work, id=ID, ttl=8)
