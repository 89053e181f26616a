"""A fenced transaction with Django: transfer_django.py SOURCE TARGET AMOUNT"""

import os
import sys

import django
from coordd import Locker
from django.conf import settings
from django.db import connection, models, transaction
from psycopg.conninfo import conninfo_to_dict

# A project has this in its settings.
options = conninfo_to_dict(os.environ["DATABASE_URL"])
database = {"ENGINE": "django.db.backends.postgresql", "NAME": options.pop("dbname")}
settings.configure(DATABASES={"default": {**database, "OPTIONS": options}})
django.setup()

locker = Locker()


class Account(models.Model):
    balance = models.IntegerField()

    class Meta:
        app_label = "bank"
        db_table = "accounts"


def transfer(source: int, target: int, amount: int) -> None:
    with locker.lock([f"account:{source}", f"account:{target}"], wait=30, max_hold=10) as held:
        # durable refuses an outer transaction, which would commit after the release.
        with transaction.atomic(durable=True), connection.cursor() as cursor:
            for name in held.names:
                cursor.execute("SELECT coordd_fence(%s, %s)", [name, held.token])
            add(source, -amount)
            add(target, amount)
        held.done()  # The commit has succeeded, so a loss of the lock is no error.


def add(account_id: int, amount: int) -> None:
    account = Account.objects.get(pk=account_id)
    account.balance += amount
    if account.balance < 0:
        raise ValueError("insufficient funds")
    account.save()


if __name__ == "__main__":
    transfer(*map(int, sys.argv[1:]))
    print("transferred")
