"""A FastAPI worker behind gateway.ts: counter.py HOST:PORT. It counts the requests for its keys."""

import asyncio
import logging
import os
import signal
import socket
import sys
from dataclasses import dataclass, field
from urllib.parse import unquote

import psycopg
import uvicorn
from coordd import LockLost, NotOwner, Parked
from coordd.asyncio import Locker, Partition
from fastapi import FastAPI, Request
from fastapi.responses import PlainTextResponse
from psycopg.conninfo import make_conninfo
from psycopg_pool import AsyncConnectionPool

FENCE = "SELECT coordd_fence(%s, %s)"
READ = "SELECT coalesce(max(value), 0) FROM counters WHERE key = %s"
WRITE = """
INSERT INTO counters VALUES (%s, %s) ON CONFLICT (key) DO UPDATE SET value = excluded.value"""

# A move waits for the statements, so none may hang, even if the database's packets vanish. The idle
# timeout ends the transactions of a paused process, which would block the next owner.
DATABASE = make_conninfo(
    os.environ["DATABASE_URL"],
    options="-c statement_timeout=10s -c idle_in_transaction_session_timeout=10s",
    connect_timeout=4,
    tcp_user_timeout=10_000,
    keepalives_idle=5,
    keepalives_interval=1,
)

address = sys.argv[1]  # a worker is one process, with its own ID and address
locker = Locker()
pool = locker.pool("counters", partitions=32)
database = AsyncConnectionPool(DATABASE, min_size=1, max_size=4, timeout=10, open=False)
app = FastAPI()


@dataclass
class Counters:
    """The state of a partition. Each increment is committed, so a move has nothing to save."""

    cache: dict[str, int] = field(default_factory=dict)  # limit it if you have very many keys
    mutex: asyncio.Lock = field(default_factory=asyncio.Lock)  # blocks of serve run concurrently


async def load(part: Partition) -> Counters:
    async with database.connection() as db:  # after this commit, no former owner can write
        await db.execute(FENCE, [part.name, part.token])
    return Counters()


async def increment(key: str, part: Partition) -> int:
    counters: Counters = part.state
    async with asyncio.timeout(10), counters.mutex:
        value = counters.cache.pop(key, None)  # it stays out after a failed or uncertain commit
        async with database.connection() as db:  # commits at the end
            await db.execute(FENCE, [part.name, part.token])
            if value is None:
                [(value,)] = await (await db.execute(READ, [key])).fetchall()
            await db.execute(WRITE, [key, value + 1])
        counters.cache[key] = value + 1
        return counters.cache[key]


async def check_database() -> None:
    # In the pool, it would queue behind the requests and report load as a failure.
    async with await psycopg.AsyncConnection.connect(DATABASE) as db:
        await db.execute("SELECT 1")


@app.get("/ready")
async def ready() -> PlainTextResponse:
    return PlainTextResponse(status_code=200 if pool.started else 503)


@app.post("/")
async def count(request: Request) -> PlainTextResponse:
    try:
        key = key_of(request)
        async with pool.serve(key) as part:
            return PlainTextResponse(str(await increment(key, part)))
    except (NotOwner, Parked) as refusal:
        return PlainTextResponse(str(refusal), 421, headers_of(refusal))
    except ValueError as error:
        return PlainTextResponse(str(error), 400)
    except psycopg.Error, TimeoutError, LockLost:
        logging.exception("an increment has failed")
        return PlainTextResponse("the request has failed, and may have been counted", 503)


def key_of(request: Request) -> str:
    if (key := request.headers.get("Coordd-Pool-Key")) is not None:
        return key.encode("latin-1").decode()
    if (key := request.headers.get("Coordd-Pool-Key-Escaped")) is not None:
        return unquote(key, errors="strict")
    raise ValueError("the request has no key")


def headers_of(refusal: NotOwner | Parked) -> dict[str, str]:
    headers = {"Coordd-Pool": pool.name, "Coordd-Pool-Worker": address}
    if isinstance(refusal, Parked):
        headers["Coordd-Pool-Parked"] = "1"
    elif route := refusal.route:
        headers["Coordd-Pool-Incarnation"] = route.incarnation
        headers["Coordd-Pool-Partition"] = str(route.partition)
        if route.worker not in ("", address):
            headers["Coordd-Pool-Owner"] = route.worker
            headers["Coordd-Pool-Address"] = route.address
            headers["Coordd-Pool-Token"] = str(route.token)
    return headers


class Server(uvicorn.Server):
    """A lifespan ends after the port has closed, which is too late to leave the pool."""

    async def startup(self, sockets: list[socket.socket] | None = None) -> None:
        await database.open()
        await super().startup(sockets)
        run = pool.run(id=address, address=address, load=load, healthy=check_database)
        self.worker = asyncio.create_task(run)
        self.worker.add_done_callback(lambda _: setattr(self, "should_exit", True))

    async def shutdown(self, sockets: list[socket.socket] | None = None) -> None:
        await pool.leave()  # the server still answers during the hand-over
        await super().shutdown(sockets)  # running requests may still take locks
        await locker.close()
        await database.close()
        if self.worker.done():
            self.worker.result()  # an error of run ends the process


def main() -> None:
    logging.basicConfig(level=logging.INFO)
    for number in signal.SIGTERM, signal.SIGINT:  # uvicorn raises the signal again at its end
        signal.signal(number, lambda *_: sys.exit())
    host, _, port = address.rpartition(":")
    # The gateway must be the one to close an idle connection, or a request could meet the close.
    Server(uvicorn.Config(app, host, int(port), timeout_keep_alive=75, access_log=False)).run()


if __name__ == "__main__":
    main()
