"""A job with APScheduler. Of all instances, one writes a row every minute."""

import os

import psycopg
from apscheduler.schedulers.blocking import BlockingScheduler  # type: ignore[import-untyped]
from coordd import Held, Locker, Period

NAME = "reports:apscheduler"
locker = Locker()


def write(held: Held) -> None:
    with psycopg.connect(os.environ["DATABASE_URL"]) as db:  # commits before the work returns
        db.execute("SELECT coordd_fence(%s, %s)", [NAME, held.token])
        db.execute("INSERT INTO runs (job, token) VALUES (%s, %s)", [NAME, held.token])


def report() -> None:
    # With a wait above the work's time plus the TTL, this call takes over a run that fails.
    print(locker.once(NAME, Period(60), write, wait=50, ttl=10), flush=True)


if __name__ == "__main__":
    scheduler = BlockingScheduler()
    # A cron trigger fires in all instances together, unlike an interval. A call that is half a
    # period late would count as the next run, so the grace time is shorter.
    scheduler.add_job(report, "cron", minute="*", misfire_grace_time=20)
    scheduler.start()
