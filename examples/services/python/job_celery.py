"""A job with Celery beat. However many beats run, one task writes a row every minute.

Set CELERY_BROKER_URL, and run "celery --app job_celery" with the commands beat and worker.
"""

import os
import time

import psycopg
from celery import Celery  # type: ignore[import-untyped]
from celery.beat import BeatLazyFunc  # type: ignore[import-untyped]
from celery.schedules import crontab  # type: ignore[import-untyped]
from coordd import Held, Locker

NAME = "reports:celery"
app = Celery()
locker = Locker()  # it survives the forks of the worker


def current_minute() -> str:
    """Returns the tick. The added second covers a timer that fires slightly early."""
    return time.strftime("%Y-%m-%dT%H:%MZ", time.gmtime(time.time() + 1))


def write(held: Held) -> None:
    with psycopg.connect(os.environ["DATABASE_URL"]) as db:  # commits before the work returns
        db.execute("SELECT coordd_fence(%s, %s)", [NAME, held.token])
        db.execute("INSERT INTO runs (job, token) VALUES (%s, %s)", [NAME, held.token])
    held.done()


@app.task(name=NAME)  # type: ignore[untyped-decorator]
def report(tick: str) -> None:
    # With a wait above the work's time plus the TTL, this call takes over a run that fails.
    # The mark lasts for 26 hours; a job with longer steps must pass keep.
    print(tick, locker.once(NAME, tick, write, wait=50, ttl=10), flush=True)


# Beat computes the tick when it sends the task, so a task that is late or retried keeps its tick.
# The task expires long before the mark.
app.conf.beat_schedule = {
    NAME: {
        "task": NAME,
        "schedule": crontab(minute="*"),
        "args": [BeatLazyFunc(current_minute)],
        "options": {"expires": 3600},
    }
}
