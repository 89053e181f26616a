"""The wait of Pool.leave and Locker.close for workers that have been told to leave."""

from . import _time
from ._engine import can_sleep
from ._worker import Worker

HAND_OVER_SECONDS = 25.0  # Kubernetes kills a process 30 s after SIGTERM


class HandOver:
    def __init__(self, workers: list[Worker], seconds: float, waiters: set[int]) -> None:
        """waiters has the thread or task that asks, and the tasks that wait for that one."""
        self._workers, self._until = workers, _time.now() + seconds
        self.can_wait = can_sleep() and not any(_depends_on(one, waiters) for one in workers)
        self.late: list[Worker] = []  # for which the time has run out

    def is_complete(self) -> bool:
        return all(worker.has_ended() and not worker.is_stuck() for worker in self._workers)

    def is_over(self) -> bool:
        """Reports whether the caller must stop waiting."""
        if not self.can_wait or all(worker.has_ended() for worker in self._workers):
            return True
        if _time.now() < self._until:
            return False
        self.late = [worker for worker in self._workers if not worker.has_ended()]
        for worker in self.late:
            worker.has_timed_out = True
        return True


def _depends_on(worker: Worker, waiters: set[int]) -> bool:
    """Reports whether one of these threads or tasks is inside run, or inside code that it calls."""
    users = {use.runner for grant in worker.grants() for use in grant.users.copy()}
    return not waiters.isdisjoint(users | worker.runners.copy())
