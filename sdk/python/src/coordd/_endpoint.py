"""An endpoint of the settings, and the addresses of its host."""

import ipaddress
import math
import socket
from collections.abc import Callable
from contextlib import suppress

from . import _time
from ._loop import Loop

_FRESH_SECONDS = 10.0  # a node can get another address while the client uses the other nodes


class Endpoint:
    def __init__(self, host: str, port: int) -> None:
        self.host, self.port = host, port
        self.addresses: list[str] = []  # those that have failed most recently come last
        with suppress(ValueError):
            self.addresses = [str(ipaddress.ip_address(host))]
        self._has_name = not self.addresses
        self._fresh_until = -math.inf
        self.is_resolving = False
        self.lookup_error = ""

    def record_failure(self, address: str) -> None:
        self.addresses.sort(key=lambda known: known == address)
        self._fresh_until = -math.inf

    def resolve(self, loop: Loop, then: Callable[[Endpoint, bool], None]) -> None:
        """Looks the host up in the background, unless its addresses are fresh.

        then learns whether an address is new. The addresses outlast a lookup that fails.
        """
        if not self._has_name or self.is_resolving or _time.now() < self._fresh_until:
            return

        def look_up() -> list[str]:
            found = socket.getaddrinfo(self.host, self.port, type=socket.SOCK_STREAM)
            return [str(one[4][0]) for one in found]

        def finish(found: list[str] | Exception) -> None:
            known, self.is_resolving = self.addresses, False
            if isinstance(found, Exception):
                self.lookup_error = str(found)
            else:
                self.lookup_error, self._fresh_until = "", _time.now() + _FRESH_SECONDS
                self.addresses = list(dict.fromkeys([a for a in known if a in found] + found))
            then(self, not set(self.addresses) <= set(known))

        self.is_resolving = True
        loop.run_apart(look_up, finish)
