"""holder.py HOST NAME... holds locks with redis-py, each on its own connection, and renews them as
docs/redis.md advises. It exits when one is lost or has not been renewed within its TTL."""

import os
import sys
import threading
import time

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

TTL_SECONDS = 15
TRUSTED = open(os.environ["COORDD_TLS_CA"]).read()


def hold(name: str) -> None:
    client = redis.Redis(
        sys.argv[1], 7379, ssl=True, ssl_ca_data=TRUSTED, username=os.environ["COORDD_USER"],
        password=os.environ["COORDD_PASSWORD"], socket_timeout=1, socket_connect_timeout=1,
        retry=Retry(NoBackoff(), 0))
    lock = client.lock(name, timeout=TTL_SECONDS)
    renewed, held = time.monotonic(), False
    while (sent := time.monotonic()) < renewed + TTL_SECONDS:
        try:
            held = lock.reacquire() if held else lock.acquire(blocking=False)
        except (redis.ConnectionError, redis.TimeoutError, redis.ResponseError) as error:
            print(name, repr(error), flush=True)
            client.connection_pool.disconnect()
            time.sleep(0.1)
        else:
            renewed = sent
            time.sleep(TTL_SECONDS / 3)


holders = [threading.Thread(target=hold, args=[name], daemon=True) for name in sys.argv[2:]]
for holder in holders:
    holder.start()
while all(holder.is_alive() for holder in holders):
    time.sleep(0.2)
sys.exit("a lock was lost")
