"""portalocker's RedisLock: a client holds the lock for as long as its
subscription to the lock's channel lasts."""

import portalocker
import redis

from locks import Contended

BLOCKING_TIMEOUT_SECONDS = 5


class Client:
    traits = ("hidden", "fixed", "unending", "silent")

    def __init__(self, host, port):
        self.address = {"host": host, "port": port}

    def acquire(self, name, ttl_ms):
        return self._acquire(name, timeout=BLOCKING_TIMEOUT_SECONDS)

    def try_acquire(self, name, ttl_ms):
        return self._acquire(name, fail_when_locked=True)

    def _acquire(self, name, **how):
        lock = portalocker.RedisLock(name, redis.Redis(**self.address), **how)
        try:
            lock.acquire()
        except (portalocker.AlreadyLocked, portalocker.LockException) as error:
            raise Contended(str(error)) from error
        return Held(lock)


class Held:
    holder = None

    def __init__(self, lock):
        self.lock = lock

    def release(self):
        self.lock.release()
