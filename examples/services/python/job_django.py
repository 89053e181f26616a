"""A job with Django, which runs once for each date: job_django.py DATE"""

import os
import sys

import django
from coordd import Held, Locker, Outcome
from django.conf import settings
from django.db import connection, transaction
from psycopg.conninfo import conninfo_to_dict

# A project has this in its settings.
options = conninfo_to_dict(os.environ["DATABASE_URL"])
database = {"ENGINE": "django.db.backends.postgresql", "NAME": options.pop("dbname")}
settings.configure(DATABASES={"default": {**database, "OPTIONS": options}})
django.setup()

NAME = "reports:django"
locker = Locker()


def write(held: Held) -> None:
    with transaction.atomic(), connection.cursor() as cursor:
        cursor.execute("SELECT coordd_fence(%s, %s)", [NAME, held.token])
        cursor.execute("INSERT INTO runs (job, token) VALUES (%s, %s)", [NAME, held.token])
    held.done()


def report(date: str) -> Outcome:
    # The work must commit before it returns. An outer transaction, such as that of ATOMIC_REQUESTS,
    # could roll back after the run has been marked as done.
    if not transaction.get_autocommit():
        raise RuntimeError("call the job outside a transaction")
    # The mark lasts for 26 hours; pass keep if a date may be called again later.
    return locker.once(NAME, date, write, wait=50, ttl=10)


if __name__ == "__main__":
    outcome = report(sys.argv[1])
    print(outcome)
    sys.exit(outcome is Outcome.RUNNING_ELSEWHERE)  # that run may still fail, so ask for a retry
