"""The cases of lock_test.go. The arguments are the name of a function and its arguments."""

import itertools
import json
import logging
import math
import os
import signal
import ssl
import subprocess
import sys
import threading
import time
import unittest
import urllib.request
from collections.abc import Callable
from concurrent.futures import Future
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any

import coordd_lock
from coordd_lock import Coordd, CoorddError, LockBusy, LockLost, Unavailable

URLS = [os.environ[f"URLS_{client}"].split(",") for client in (0, 1)]
FOLDER = Path(os.environ["TMPDIR"])
NAME = "job/ü " + sys.argv[1]
LEADER = -1
coordd = Coordd(URLS[0])
expect = unittest.TestCase()


def inject(fault: str, index: int = 0) -> None:
    print(fault, index, flush=True)
    input()


def call(path: str, body: Any = None) -> Any:
    """Sends a request to the last node, without the code under test."""
    data = None if body is None else json.dumps(body).encode()
    headers = {"Content-Type": "application/json"}
    request = urllib.request.Request(f"{URLS[1][2]}/v1/{path}", data, headers)
    with urllib.request.urlopen(request) as response:
        return json.load(response)


def call_lock(action: str = "", body: Any = None, name: str = NAME) -> Any:
    return call(f"locks/{urllib.parse.quote(name, safe='')}{action}", body)


def start_rival(name: str = NAME) -> Callable[[], Any]:
    """Takes the lock. The result releases it, and fails if the rival has lost it."""
    grant = call_lock("/acquire", {"ttl_ms": 600_000}, name)
    return lambda: call_lock("/release", {"hold": grant["waiter"]}, name)


def wait_for(condition: Callable[[], Any]) -> Any:
    deadline = time.monotonic() + 120
    while not (result := condition()):
        assert time.monotonic() < deadline, "timed out"
        time.sleep(0.05)
    return result


def start_thread(work: Callable[[], Any]) -> Future[Any]:
    future: Future[Any] = Future()

    def run() -> None:
        try:
            future.set_result(work())
        except Exception as error:
            future.set_exception(error)

    threading.Thread(target=run, daemon=True).start()
    return future


def use_lock(client: Coordd = coordd, **options: float) -> int:
    with client.lock(NAME, **options) as held:
        held.check(0.1)
        return held.token


def check_free() -> None:
    expect.assertEqual(call_lock()["state"], "free")


def threads() -> None:
    tokens = []

    def work() -> None:
        with coordd.lock(NAME) as held:
            tokens.append(held.token)
            time.sleep(0.02)
            expect.assertEqual(tokens[-1], held.token)

    for future in [start_thread(work) for _ in range(40)]:
        future.result()
    expect.assertEqual(tokens, sorted(set(tokens)))
    wait_for(lambda: threading.active_count() == 1)


def exceptions() -> None:
    for error in OSError(), KeyboardInterrupt(), CoorddError("of another lock", "no_session"):
        with expect.assertRaises(type(error)), coordd.lock(NAME) as held:
            raise error
        assert held.lost
        check_free()
    release = start_rival()
    signal.signal(signal.SIGALRM, signal.default_int_handler)
    start_thread(lambda: wait_for(lambda: call_lock()["queued"]) and signal.alarm(1))
    expect.assertRaises(KeyboardInterrupt, use_lock)
    release()
    check_free()


def rival() -> None:
    use_lock(wait=0)
    release = start_rival()
    for wait in 0, 0.5:
        expect.assertRaises(LockBusy, use_lock, wait=wait)
    release()
    check_free()


def revoked() -> None:
    for now in False, True:
        with coordd.lock(NAME) as held:
            expect.assertRaises(LockLost, held.check, 8)
            call_lock("/force-unlock", {"reason": "test", "now": now})
            wait_for(lambda: held.lost)
            expect.assertRaises(LockLost, held.check)
            expect.assertEqual(call_lock()["state"], "free" if now else "reserved")


def late_cluster() -> None:
    for node in range(3):
        inject("kill", node)
    with expect.assertLogs("coordd"):
        expect.assertRaisesRegex(Unavailable, URLS[0][2], use_lock, wait=0)
    job = start_thread(lambda: use_lock(ttl=3))
    time.sleep(4)
    inject("heal")
    job.result()
    check_free()


def standby(polls: str) -> None:
    """A standby keeps its place over many polls, and outlasts its session and the longest wait."""
    paths, send = [], coordd._send
    coordd._send = lambda *arguments: paths.append(arguments[1]) or send(*arguments)
    coordd_lock._POLL_SECONDS = 0.001
    release = start_rival()
    job = start_thread(lambda: use_lock(wait=math.inf))
    first = wait_for(lambda: call_lock()["waiters"])[0]
    wait_for(lambda: len(paths) > 2 * int(polls))
    expect.assertEqual(call_lock()["waiters"][0]["waiter"], first["waiter"])
    coordd_lock._POLL_SECONDS, coordd_lock._QUEUE_MS = 20, 100
    call(f"sessions/{first['session']}/kill", {"reason": "test", "now": True})
    wait_for(lambda: paths.count("sessions") > 5)
    assert not job.done()
    release()
    job.result()


def lost_responses() -> None:
    """Each request runs twice, and once more while the next block holds the lock."""
    sent, send = [], coordd._send

    def lose_first(*arguments: Any) -> Any:
        response = send(*arguments)
        sent.append(arguments)
        if len(sent) % 2:
            raise ConnectionResetError
        return response

    coordd._send = lose_first
    use_lock()
    with Coordd(URLS[0]).lock(NAME, wait=0) as held:
        for arguments in sent:
            with suppress(CoorddError):
                send(*arguments)
        expect.assertEqual(call_lock()["token"], str(held.token))
    check_free()


def no_room_to_wait() -> None:
    stream = urllib.request.Request(f"{URLS[0][0]}/v1/events?name=quiet")
    stream.add_header("Accept", "text/event-stream")
    with ExitStack() as streams, expect.assertLogs("coordd") as log:
        with expect.assertRaisesRegex(OSError, "429"):
            while True:
                streams.enter_context(urllib.request.urlopen(stream))
        release = start_rival()
        job = start_thread(lambda: use_lock(Coordd(URLS[0][:1])))
        wait_for(lambda: log.output)
        release()
        job.result()


def failed_release() -> None:
    with expect.assertLogs("coordd"), coordd.lock(NAME, ttl=3):
        inject("cut-client")


def tls_and_password() -> None:
    binary, quiet = os.environ["BINARY"], {"cwd": FOLDER, "stdout": subprocess.DEVNULL}
    subprocess.run([binary, "init", "127.0.0.1"], check=True, **quiet)
    redis, http, peer = os.environ["FREE_ADDRESSES"].split()
    flags = f"""--data-dir data --bootstrap-expect 1 --gossip-addr off --user app:pä:ss
        --redis-addr {redis} --http-addr {http} --peer-addr {peer}
        --tls-cert cluster/127.0.0.1/server.pem --tls-key cluster/127.0.0.1/server.key"""
    subprocess.Popen([binary, "serve", *flags.split()], stderr=subprocess.DEVNULL, **quiet)
    urls, tls = [f"https://{http}"], ssl.create_default_context(cafile=FOLDER / "cluster/ca.pem")
    use_lock(Coordd(urls, user="app", password="pä:ss", tls=tls))
    for client, message in (
        (Coordd(urls, user="app", password="wrong", tls=tls), "401"),
        (Coordd(urls, tls=tls), "401"),
        (Coordd(urls), "CERTIFICATE_VERIFY_FAILED"),
        (Coordd([f"http://{http}"]), http),
    ):
        expect.assertRaisesRegex(CoorddError, message, use_lock, client, wait=math.inf)
    expect.assertRaises(ValueError, Coordd, [f"http://{http}"], tls=tls)


def wrong_address() -> None:
    good = URLS[0][0]
    for urls in [], good, [good.removeprefix("http://")], [good + "x"], ["http://a:b@127.0.0.1"]:
        expect.assertRaises(ValueError, Coordd, urls)
    redis = "http://" + os.environ["REDIS_ADDRESS"]
    with expect.assertLogs("coordd"):  # it closes the connection, like a proxy without nodes
        expect.assertRaisesRegex(Unavailable, redis, use_lock, Coordd([redis]), wait=0)
    for url in good + "/v1", good + "/other", good.replace("http", "https"):
        with expect.assertRaisesRegex(CoorddError, url) as raised:
            use_lock(Coordd([url]), wait=10)
        expect.assertNotIsInstance(raised.exception, Unavailable)
        with expect.assertLogs("coordd"):
            use_lock(Coordd([url, good + "/"]))
    with expect.assertRaisesRegex(CoorddError, "429"), coordd.lock("x" * 4097, wait=math.inf):
        pass


def node_fails(fault: str) -> None:
    """The node of a holder and of a waiter fails, and stays away for longer than the TTL."""
    with Coordd(URLS[0]).lock(NAME) as held:
        job = start_thread(use_lock)
        first = wait_for(lambda: call_lock()["waiters"])[0]
        inject(fault, 0)
        for _ in range(110):
            held.check(0.1)
            time.sleep(0.1)
        expect.assertEqual([w["waiter"] for w in call_lock()["waiters"]], [first["waiter"]])
    assert job.result() > held.token
    check_free()


def contend(client: str) -> None:
    """Works until the lock is lost, and records each step that check has allowed."""
    logging.disable()
    own = Coordd(URLS[int(client)])
    with open(FOLDER / "steps", "a", buffering=1) as steps:
        while True:
            with suppress(LockLost), own.lock(NAME, ttl=2, wait=math.inf) as held:
                while True:
                    began = time.monotonic()
                    held.check(0.1)
                    steps.write(json.dumps([began, began + 0.1, held.token, int(client)]) + "\n")
                    time.sleep(0.1)


def exclusion(rounds: str = "1") -> None:
    def start_worker(client: int) -> subprocess.Popen[bytes]:
        command = [sys.executable, __file__, "contend", str(client)]
        return subprocess.Popen(command, stdout=subprocess.DEVNULL)

    def read_steps(since: float) -> list[Any]:
        lines = (FOLDER / "steps").read_text().split("\n")[:-1]
        return sorted(step for step in map(json.loads, lines) if step[0] > since)

    def await_holder(other_than: int = -1) -> int:
        since = time.monotonic()
        return wait_for(lambda: [s[3] for s in read_steps(since) if s[3] != other_than])[-1]

    (FOLDER / "steps").touch()
    workers = [start_worker(0), start_worker(1)]
    for _ in range(int(rounds)):
        inject("cut-client", holder := await_holder())
        await_holder(other_than=holder)
        inject("heal")
        workers[holder := await_holder()].send_signal(signal.SIGSTOP)
        await_holder(other_than=holder)
        workers[holder].send_signal(signal.SIGCONT)
        workers[holder := await_holder()].kill()
        await_holder(other_than=holder)
        workers[holder] = start_worker(holder)
        for fault in "kill", "pause", "cut-peers":
            inject(fault, LEADER)
            time.sleep(3)
            inject("heal")
            await_holder()
    for worker in workers:
        worker.kill()
    steps = read_steps(0)
    for earlier, later in itertools.pairwise(steps):
        assert earlier[1] <= later[0] and earlier[2] <= later[2], f"overlap: {earlier} {later}"
    print(len(steps), "steps with", len({step[2] for step in steps}), "tokens", file=sys.stderr)


def released_worker(program: str) -> None:
    """The worker waits behind a rival, also while its node is killed, and then does its job."""
    release = start_rival("export")
    command = [sys.executable, "-c", program, ",".join(URLS[0])]
    worker = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
    wait_for(lambda: call_lock(name="export")["queued"])
    inject("kill", 0)
    time.sleep(1.5)
    release()
    assert "token" in worker.communicate()[0] and worker.returncode == 0
    expect.assertEqual(call_lock(name="export")["state"], "free")


globals()[sys.argv[1]](*sys.argv[2:])
