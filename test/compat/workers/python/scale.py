"""Runs Python libraries with many holders or waiters; foreign/scale.go describes the commands."""

import logging
import os
import resource
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import portalocker
import redis
import redis_lock

BALANCER, *SERVERS = sys.argv[1].split(",")
LEASE_SECONDS = int(sys.argv[2]) // 1000
HOUR = 3600


def connect(address, connections=32):
    # Without driver_info, each new connection reads the library's version from the disk.
    pool = redis.BlockingConnectionPool.from_url(
        f"redis://{address}",
        max_connections=connections,
        timeout=None,
        socket_timeout=None,
        driver_info=redis.DriverInfo(),
    )
    return redis.Redis(connection_pool=pool)


def each(call, items):
    """Counts the items for which call is true."""
    with ThreadPoolExecutor(16) as pool:
        return sum(map(bool, pool.map(call, items)))


def release(lock):
    lock.release()
    return True


def probe(client, name):
    lock = redis_lock.Lock(client, name, expire=HOUR)
    return lock.acquire(blocking=False) and release(lock)


class Locks:
    """Locks of python-redis-lock, each renewed by a thread."""

    def __init__(self, name, size):
        client = connect(BALANCER)
        self.rival = connect(BALANCER)
        self.names = [f"{name}:{i}" for i in range(size)]
        self.held = [
            redis_lock.Lock(client, name, expire=LEASE_SECONDS, auto_renewal=True)
            for name in self.names
        ]

    def acquire(self):
        return each(lambda lock: lock.acquire(blocking=False), self.held)

    def contend(self):
        return each(lambda name: probe(self.rival, name), self.names)

    def release(self):
        return each(release, self.held)


class Waiters:
    """Waiters for one lock of python-redis-lock, each blocked on its own connection.

    They connect to the servers, because the load balancer does not accept that many connections.
    """

    def __init__(self, name, size):
        self.name, self.size = name, size
        self.client = connect(BALANCER)
        self.servers = [connect(address, size + 1) for address in SERVERS or [BALANCER]]
        self.held = redis_lock.Lock(self.client, name, expire=HOUR)
        self.pool = ThreadPoolExecutor(size)
        self.inside = threading.Lock()
        self.waiters = []

    def wait(self, server):
        with redis_lock.Lock(server, self.name, expire=HOUR):
            if not self.inside.acquire(blocking=False):
                raise AssertionError("two clients hold the lock")
            time.sleep(0)
            self.inside.release()
        return True

    def blocked(self):
        return sum(server.info("clients")["blocked_clients"] for server in self.servers)

    def acquire(self):
        self.held.acquire()
        self.inside.acquire()
        before = self.blocked()
        for i in range(1, self.size + 1):
            self.waiters.append(self.pool.submit(self.wait, self.servers[i % len(self.servers)]))
            while (i % 100 == 0 or i == self.size) and self.blocked() - before < i:
                for waiter in filter(lambda waiter: waiter.done(), self.waiters):
                    waiter.result()  # raises its error
                time.sleep(0.01)
        return self.size

    def contend(self):
        return int(probe(self.client, self.name))

    def release(self):
        self.inside.release()
        self.held.release()
        return sum(waiter.result() for waiter in self.waiters)


class Readers:
    """Shared holders of one lock of portalocker."""

    def __init__(self, name, size):
        self.name = name
        self.held = [self.lock(flags=portalocker.LockFlags.SHARED) for _ in range(size)]

    def lock(self, **options):
        client = redis.Redis.from_url(f"redis://{BALANCER}")
        return portalocker.RedisLock(self.name, client, **options)

    def acquire(self):
        return sum(lock.acquire() is not None for lock in self.held)

    def contend(self):
        try:
            return int(release(self.lock(timeout=1).acquire()))
        except portalocker.AlreadyLocked:
            return 0

    def release(self):
        return each(lambda lock: not lock.lost and release(lock), self.held)


def main():
    logging.getLogger("redis_lock").setLevel(logging.ERROR)
    threading.stack_size(512 << 10)
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    kinds = {"locks": Locks, "waiters": Waiters, "readers": Readers}
    cases = {}
    for line in sys.stdin:
        verb, kind, *words = line.rstrip("\n").split("\t")
        try:
            if verb == "acquire":
                cases[kind] = kinds[kind](words[0], int(words[1]))
            print(getattr(cases[kind], verb)(), flush=True)
        except Exception as error:  # report any library error as the result
            print("error\t" + " ".join(repr(error).split()), flush=True)
    os._exit(0)  # do not join threads that still wait


if __name__ == "__main__":
    main()
