"""The program for Python; see the package comment of rehearsal."""

import asyncio
import os
import sys
import threading
import traceback

import coordd
import coordd.asyncio
import redis

library, callers, url, ca_file = sys.argv[1:]
counts = [0] * int(callers)


def connect():
    if library == "redis-py":
        client = redis.Redis.from_url(url, ssl_ca_certs=ca_file, max_connections=len(counts))
        return lambda name: client.lock(name, timeout=30)
    locker = (coordd.asyncio if library == "coordd-asyncio" else coordd).Locker(url, tls_ca=ca_file)
    return lambda name: locker.lock(name, wait=30)


def cycle(i):
    name = f"{os.getpid()}:{i}"
    while True:
        with lock(name):
            counts[i] += 1


async def cycle_async(i):
    name = f"{os.getpid()}:{i}"
    while True:
        async with lock(name):
            counts[i] += 1


async def run_tasks():
    await asyncio.gather(*map(cycle_async, range(len(counts))))


def fail(error):
    traceback.print_exception(error.exc_value)
    os._exit(1)


lock = connect()
threading.excepthook = fail
if library == "coordd-asyncio":
    threading.Thread(target=asyncio.run, args=(run_tasks(),), daemon=True).start()
else:
    for caller in range(len(counts)):
        threading.Thread(target=cycle, args=(caller,), daemon=True).start()
for _ in sys.stdin:
    print(sum(counts), flush=True)
