"""An HTTP worker behind gateway.ts: counter.py HOST:PORT. It counts the requests for its keys."""

import os
import signal
import sys
import threading
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import unquote

import psycopg
from coordd import Locker, LockLost, NotOwner, Parked, Partition, Route
from psycopg_pool import ConnectionPool

COUNT = """
INSERT INTO counters VALUES (%s, 1)
ON CONFLICT (key) DO UPDATE SET value = counters.value + 1 RETURNING value"""

address = sys.argv[1]
locker = Locker()
pool = locker.pool("counters", partitions=32)
database = ConnectionPool(
    os.environ["DATABASE_URL"],
    min_size=1,
    max_size=4,
    kwargs={"options": "-c idle_in_transaction_session_timeout=10s"},
    open=False,
)


def count(key: str, part: Partition) -> int:
    with database.connection() as db:  # commits at the end
        db.execute("SELECT coordd_fence(%s, %s)", [part.name, part.token])
        return int(db.execute(COUNT, [key]).fetchall()[0][0])


class Handler(BaseHTTPRequestHandler):
    timeout = 10  # a caller that stalls must not delay a move or the exit for long

    def do_POST(self) -> None:
        try:
            key = self.key()
            # A loss at the end of the block is no error, because the guard has accepted the write.
            with suppress(LockLost), pool.serve(key) as part:
                value = count(key, part)
            self.answer(200, str(value))
        except NotOwner as refusal:
            self.refuse(refusal, refusal.route)
        except Parked as refusal:
            self.refuse(refusal, None)
        except ValueError as error:
            self.answer(400, str(error))
        except psycopg.Error as error:
            self.log_error("%s", error)
            self.answer(503, "the database has failed, and may have counted the request")

    def key(self) -> str:
        if (key := self.headers["Coordd-Pool-Key"]) is not None:
            return key.encode("latin-1").decode()
        if (key := self.headers["Coordd-Pool-Key-Escaped"]) is not None:
            return unquote(key, errors="strict")
        raise ValueError("the request has no key")

    def refuse(self, error: Exception, route: Route | None) -> None:
        headers: dict[str, object] = {"Coordd-Pool": pool.name, "Coordd-Pool-Worker": address}
        if isinstance(error, Parked):
            headers["Coordd-Pool-Parked"] = 1
        if route:
            headers["Coordd-Pool-Incarnation"] = route.incarnation
            headers["Coordd-Pool-Partition"] = route.partition
        if route and route.worker not in ("", address):
            headers["Coordd-Pool-Owner"] = route.worker
            headers["Coordd-Pool-Address"] = route.address
            headers["Coordd-Pool-Token"] = route.token
        self.answer(421, str(error), headers)

    def answer(self, status: int, text: str, headers: dict[str, object] | None = None) -> None:
        self.send_response_only(status)
        for name, value in {**(headers or {}), "Content-Length": len(text.encode())}.items():
            self.send_header(name, str(value))
        self.end_headers()
        self.wfile.write(text.encode())


class Server(ThreadingHTTPServer):
    daemon_threads = False  # the exit waits for the last answers
    request_queue_size = 128


if __name__ == "__main__":
    host, _, port = address.rpartition(":")
    signal.signal(signal.SIGTERM, lambda *_: locker.close())
    with database, Server((host, int(port)), Handler) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            pool.run(id=address, address=address)  # the server answers during the hand-over
        finally:
            server.shutdown()
