"""A Celery worker and producer with Django's cache and locks. See ../doc.go for its events."""

import itertools
import logging
import os
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable

from celery import Celery
from django.conf import settings
from django.core.cache import cache
from django_redis import get_redis_connection
from redis.exceptions import LockNotOwnedError

ADDRESS, INSTANCE, HISTORY, TTL_MS = sys.argv[1:5]
TTL = int(TTL_MS) / 1000
GROUPS = ("moved", "added", "outside")
history = os.open(HISTORY, os.O_WRONLY | os.O_APPEND)
url = f"redis://{ADDRESS}/0"

settings.configure(
    CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": url}}
)
app = Celery("shop", broker=url)
app.conf.update(task_acks_late=True, broker_transport_options={"visibility_timeout": 10})


def record(event: str, subject: str) -> None:
    os.write(history, f"celery {INSTANCE} {event} {subject}\n".encode())


def repeat(step: Callable[..., None], *arguments: str) -> None:
    def loop() -> None:
        while True:
            try:
                step(*arguments)
            except Exception as error:
                logging.warning("%s: %r", step.__name__, error)
            time.sleep(0.2)

    threading.Thread(target=loop, daemon=True).start()


@app.task(name="work")
def work(job: str) -> None:
    record("done", job)
    cache.set("page:last", job)
    if cache.get("page:last"):
        record("cached", "page")


numbers = itertools.count()


def produce() -> None:
    if get_redis_connection().llen("celery") > 10:  # the workers may be slower
        return
    job = f"{INSTANCE}-{next(numbers)}"
    work.delay(job)
    record("queued", job)


def contend(name: str) -> None:
    with cache.lock(name, timeout=TTL):
        record("enter", name)
        time.sleep(0.2)
        record("exit", name)


def hold(name: str) -> None:
    lock = cache.lock(name, timeout=TTL, sleep=0.3)
    lock.acquire()
    record("acquired", name)
    while True:
        time.sleep(1)
        try:
            lock.reacquire()
            record("held", name)
        except LockNotOwnedError:
            record("lost", name)
            return
        except Exception as error:
            logging.warning("renew %s: %r", name, error)


if sys.argv[-1] == "worker":
    app.worker_main(["worker", "--concurrency=1", f"--hostname={INSTANCE}"])
else:
    # The campaign gives this process its own group, which also has the worker and its pool.
    signal.signal(signal.SIGTERM, lambda *_: os.killpg(os.getpid(), signal.SIGKILL))
    repeat(produce)
    for group in GROUPS:
        repeat(contend, f"{group}:order")
        repeat(hold, f"{group}:leader")
    # Celery exits if it loses its broker during an acknowledgement, so it needs a supervisor.
    while True:
        subprocess.run([sys.executable, *sys.argv, "worker"], check=False)
