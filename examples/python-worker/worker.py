"""A pool worker that counts page views. It needs only Python's standard library.

    coordd pool create views --partitions 64 --warmup 10s --balance load
    coordd pool work views --id w1 --address 127.0.0.1:8001 -- python3 worker.py 8001 views.db
    coordd pool work views --id w2 --address 127.0.0.1:8002 -- python3 worker.py 8002 views.db
    curl -L -X POST http://127.0.0.1:8001/views/home

Any worker accepts a request, and redirects it to the owner of the page. The owner keeps its pages
in memory and writes through to SQLite, which stands for a shared database and checks the fencing
tokens. Before a partition moves, the next owner copies the cache from the current one.

A worker that is asked to stop may wait for two warm-ups before it hands its partitions over. Give
it 60 seconds: terminationGracePeriodSeconds in Kubernetes, or TimeoutStopSec in systemd.
"""

from __future__ import annotations

import json
import os
import queue
import sqlite3
import sys
import threading
import time
import urllib.request
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

Message = dict[str, Any]


@dataclass
class Cache:
    """The counts of one partition. version is the number of writes that they include."""

    version: int
    counts: dict[str, int]


class StaleToken(Exception):
    """The database has seen a later owner of the partition."""


class Database:
    """The shared store. It is not safe for concurrent use."""

    def __init__(self, path: str) -> None:
        self.db = sqlite3.connect(path, timeout=30, check_same_thread=False)
        self.db.executescript("""
            PRAGMA synchronous = OFF;
            CREATE TABLE IF NOT EXISTS parts (part INTEGER PRIMARY KEY, token INT, version INT);
            CREATE TABLE IF NOT EXISTS views (
                page TEXT PRIMARY KEY, part INT, count INT, version INT);
            CREATE INDEX IF NOT EXISTS changes ON views (part, version);
        """)

    def take_over(self, partition: int, token: int, cache: Cache) -> None:
        """Shuts out earlier owners, and adds to the cache what they wrote after it was copied."""
        with self.db:
            self.db.execute("INSERT OR IGNORE INTO parts VALUES (?, 0, 0)", (partition,))
            self.db.execute(
                "UPDATE parts SET token = max(token, ?) WHERE part = ?", (token, partition))
            for page, count, version in self.db.execute(
                "SELECT page, count, version FROM views WHERE part = ? AND version > ?",
                (partition, cache.version),
            ):
                cache.counts[page] = count
                cache.version = max(cache.version, version)

    def check(self) -> None:
        self.db.execute("SELECT 1 FROM parts LIMIT 1").fetchall()

    def write(self, partition: int, token: int, page: str, count: int, version: int) -> None:
        with self.db:
            fenced = self.db.execute(
                "UPDATE parts SET version = ? WHERE part = ? AND token = ?",
                (version, partition, token))
            if fenced.rowcount == 0:
                raise StaleToken
            self.db.execute(
                "REPLACE INTO views VALUES (?, ?, ?, ?)", (page, partition, count, version))


class Worker:
    """Follows the messages of "coordd pool work"."""

    def __init__(self, database: Database) -> None:
        self.database = database
        self.lock = threading.Lock()  # guards the database, tokens and caches
        self.tokens: dict[int, int] = {}  # of the partitions that this worker owns
        self.caches: dict[int, Cache] = {}  # of those, and of the ones that it prepares
        self.output = threading.Lock()  # guards stdout
        self.lookups: queue.SimpleQueue[queue.SimpleQueue[Message]] = queue.SimpleQueue()
        self.copiers = ThreadPoolExecutor(4)
        self.checked = (time.monotonic(), "")  # when the last health check ended, and its error

    def send(self, **message: Any) -> None:
        with self.output:
            print(json.dumps(message), flush=True)

    def check_health(self) -> None:
        """Runs in its own thread, because a slow database must not delay the answer to "ping"."""
        while True:
            try:
                with self.lock:
                    self.database.check()
                self.checked = (time.monotonic(), "")
            except sqlite3.Error as error:
                self.checked = (time.monotonic(), f"database: {error}")
            time.sleep(2)

    def unhealthy(self) -> str:
        """Returns why this worker cannot serve, or an empty string."""
        ended, error = self.checked
        return "the database does not answer" if time.monotonic() - ended > 7 else error

    def run(self, messages: Iterable[str]) -> None:
        """Handles messages until coordd closes stdin."""
        threading.Thread(target=self.check_health, daemon=True).start()
        for read, line in enumerate(messages, 1):
            message = json.loads(line)
            if message["type"] == "ping":
                self.send(type="pong", read=read, unhealthy=self.unhealthy())
            elif message["type"] == "owner":
                self.lookups.get().put(message)
            elif "partition" in message:
                with self.lock:
                    self.handle(message["type"], message["partition"], message)
        self.copiers.shutdown(cancel_futures=True)

    def handle(self, kind: str, partition: int, message: Message) -> None:
        if kind == "prepare":
            self.caches[partition] = Cache(0, {})
            self.copiers.submit(self.copy, partition, message["address"])
        elif kind == "discard":
            del self.caches[partition]
        elif kind == "assigned":
            cache = self.caches.setdefault(partition, Cache(0, {}))
            self.tokens[partition] = int(message["token"])
            self.database.take_over(partition, self.tokens[partition], cache)
        elif kind == "revoked":
            # The lock is held, so no request is at work on the partition.
            del self.tokens[partition], self.caches[partition]
            self.send(type="released", partition=partition, token=message["token"])

    def copy(self, partition: int, address: str) -> None:
        """Copies the current owner's cache. Without the copy, take_over reads everything."""
        try:
            with urllib.request.urlopen(f"http://{address}/cache/{partition}", timeout=5) as reply:
                cache = Cache(**json.load(reply))
            with self.lock:
                if partition in self.caches and partition not in self.tokens:
                    self.caches[partition] = cache
        except (OSError, ValueError) as error:
            print(f"cannot copy partition {partition}: {error}", file=sys.stderr)
        self.send(type="ready", partition=partition)

    def lookup(self, key: str) -> Message:
        """Returns the partition and owner of a key. Replies come in the order of the lookups."""
        reply: queue.SimpleQueue[Message] = queue.SimpleQueue()
        with self.output:
            self.lookups.put(reply)
            print(json.dumps({"type": "lookup", "key": key}), flush=True)
        return reply.get()

    def count(self, partition: int, page: str) -> int | None:
        """Counts a view, and returns the total, or None if this worker is not the owner."""
        with self.lock:
            if partition not in self.tokens:
                return None
            cache = self.caches[partition]
            count = cache.counts.get(page, 0) + 1
            try:
                self.database.write(
                    partition, self.tokens[partition], page, count, cache.version + 1)
            except StaleToken:
                return None
            cache.counts[page], cache.version = count, cache.version + 1
        self.send(type="load", partition=partition, load=1)
        return count


def serve(worker: Worker, port: int) -> None:
    """Answers HTTP requests in the background."""

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            page = self.path.removeprefix("/views/")
            route = worker.lookup(page)
            count = worker.count(route["partition"], page)
            if count is not None:
                self.reply(200, json.dumps({"page": page, "views": count}))
            elif route.get("parked"):
                self.reply(503, f"an operator has parked partition {route['partition']}")
            elif route["address"] not in ("", f"127.0.0.1:{port}"):
                self.reply(307, "", Location=f"http://{route['address']}/views/{page}")
            else:
                self.reply(503, "the partition is moving", **{"Retry-After": "1"})

        def do_GET(self) -> None:
            number = self.path.removeprefix("/cache/")
            with worker.lock:
                cache = worker.caches.get(int(number)) if number.isdecimal() else None
                body = json.dumps(vars(cache)) if cache else ""
            self.reply(200 if body else 404, body)

        def reply(self, status: int, body: str, **headers: str) -> None:
            self.send_response(status)
            for name, value in headers.items():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(f"{body}\n".encode() if body else b"")

        def log_message(self, format: str, *args: Any) -> None:
            pass

    server = ThreadingHTTPServer(("127.0.0.1", port), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()


def main() -> None:
    if len(sys.argv) != 3:
        sys.exit("usage: worker.py PORT DATABASE")
    # A child process that inherits stdin, such as ssh, would consume messages.
    messages = os.fdopen(os.dup(0))
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    worker = Worker(Database(sys.argv[2]))
    serve(worker, int(sys.argv[1]))
    worker.run(messages)


if __name__ == "__main__":
    main()
