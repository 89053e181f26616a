"""A leader's loop: leader.py ADDRESS. Of all instances, one writes a report every second."""

import math
import os
import signal
import sys
import threading
import time

import psycopg
from coordd import Held, Locker, LockerClosed, LockLost, Unavailable

NAME = "reports:leader"
locker = Locker()
stopping = threading.Event()


def stop(*_: object) -> None:
    stopping.set()  # ends the work of a leader
    locker.close()  # ends the wait of a standby


def lead(held: Held) -> None:
    with psycopg.connect(os.environ["DATABASE_URL"], autocommit=True) as db:
        while not held.wait_lost(1) and not stopping.is_set():
            with db.transaction():
                db.execute("SELECT coordd_fence(%s, %s)", [NAME, held.token])
                db.execute("INSERT INTO reports (token) VALUES (%s)", [held.token])


def main(address: str) -> None:
    signal.signal(signal.SIGTERM, stop)
    while True:
        try:
            if leader := locker.holder(NAME):
                print("following", leader.meta, flush=True)
            with locker.lock(NAME, wait=math.inf, ttl=10, meta=address) as held:
                print("leading with token", held.token, flush=True)
                lead(held)
        except LockerClosed:
            return
        except (LockLost, Unavailable, psycopg.Error) as error:
            print("not leading:", error, flush=True)
            time.sleep(1)


if __name__ == "__main__":
    main(sys.argv[1])
