"""A job with APScheduler. Of all instances, one writes a row every minute."""

import os
import time

import psycopg
from apscheduler.schedulers.blocking import BlockingScheduler  # type: ignore[import-untyped]
from coordd import Held, Locker

NAME = "reports:apscheduler"
locker = Locker()


def current_minute() -> str:
    """Returns the tick. The added second covers a timer that fires slightly early."""
    return time.strftime("%Y-%m-%dT%H:%MZ", time.gmtime(time.time() + 1))


def write(held: Held) -> None:
    with psycopg.connect(os.environ["DATABASE_URL"]) as db:  # commits before the work returns
        db.execute("SELECT coordd_fence(%s, %s)", [NAME, held.token])
        db.execute("INSERT INTO runs (job, token) VALUES (%s, %s)", [NAME, held.token])
    held.done()


def report() -> None:
    tick = current_minute()  # APScheduler does not pass the scheduled time
    # With a wait above the work's time plus the TTL, this call takes over a run that fails.
    # The mark lasts for 26 hours; a job with longer steps must pass keep.
    print(tick, locker.once(NAME, tick, write, wait=50, ttl=10), flush=True)


if __name__ == "__main__":
    scheduler = BlockingScheduler()
    # A call that starts in the next minute would take that minute's tick, so the grace is shorter.
    scheduler.add_job(report, "cron", minute="*", misfire_grace_time=50)
    scheduler.start()
