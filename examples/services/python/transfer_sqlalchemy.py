"""A fenced transaction with SQLAlchemy: transfer_sqlalchemy.py SOURCE TARGET AMOUNT"""

import os
import sys

from coordd import Locker
from sqlalchemy import create_engine, func, make_url, select
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column

engine = create_engine(make_url(os.environ["DATABASE_URL"]).set(drivername="postgresql+psycopg"))
locker = Locker()


class Base(DeclarativeBase):
    pass


class Account(Base):
    __tablename__ = "accounts"
    id: Mapped[int] = mapped_column(primary_key=True)
    balance: Mapped[int]


def transfer(source: int, target: int, amount: int) -> None:
    with (
        locker.lock([f"account:{source}", f"account:{target}"], wait=30, max_hold=10) as held,
        Session(engine) as session,  # A new session has no objects with old values.
    ):
        with session.begin():
            for name in held.names:
                session.execute(select(func.coordd_fence(name, held.token)))
            add(session, source, -amount)
            add(session, target, amount)
        held.done()  # The commit has succeeded, so a loss of the lock is no error.


def add(session: Session, account_id: int, amount: int) -> None:
    account = session.get_one(Account, account_id)
    account.balance += amount
    if account.balance < 0:
        raise ValueError("insufficient funds")


if __name__ == "__main__":
    transfer(*map(int, sys.argv[1:]))
    print("transferred")
