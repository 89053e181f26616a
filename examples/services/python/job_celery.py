"""A job with Celery beat. However many beats run, one task writes a row every minute.

Set CELERY_BROKER_URL, and run "celery --app job_celery" with the commands beat and worker.
"""

import os

import psycopg
from celery import Celery  # type: ignore[import-untyped]
from celery.schedules import crontab  # type: ignore[import-untyped]
from coordd import Held, Locker, Period

NAME = "reports:celery"
app = Celery()
locker = Locker()  # it survives the forks of the worker

# A crontab fires in all beats together, unlike an interval. A task that starts half a period late
# would count as the next run, so it expires before that, and is not retried.
app.conf.beat_schedule = {
    NAME: {"task": NAME, "schedule": crontab(minute="*"), "options": {"expires": 20}}
}


def write(held: Held) -> None:
    with psycopg.connect(os.environ["DATABASE_URL"]) as db:  # commits before the work returns
        db.execute("SELECT coordd_fence(%s, %s)", [NAME, held.token])
        db.execute("INSERT INTO runs (job, token) VALUES (%s, %s)", [NAME, held.token])


@app.task(name=NAME)  # type: ignore[untyped-decorator]
def report() -> None:
    # With a wait above the work's time plus the TTL, this call takes over a run that fails.
    print(locker.once(NAME, Period(60), write, wait=50, ttl=10), flush=True)
