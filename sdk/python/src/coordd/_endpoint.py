"""An endpoint of the settings, and the addresses of its host."""

import ipaddress
import socket
from collections.abc import Callable
from contextlib import suppress

from ._loop import Loop


class Endpoint:
    def __init__(self, host: str, port: int) -> None:
        self.host, self.port = host, port
        self.addresses: list[str] = []  # those that have failed most recently come last
        with suppress(ValueError):
            self.addresses = [str(ipaddress.ip_address(host))]
        self._has_name = self._is_outdated = not self.addresses
        self.is_resolving = False
        self.lookup_error = ""

    def record_failure(self, address: str) -> None:
        self.addresses.sort(key=lambda known: known == address)
        self._is_outdated = self._has_name

    def resolve(self, loop: Loop, then: Callable[["Endpoint", bool], None]) -> None:
        """Looks the host up in the background, at first and after a failure.

        then learns whether an address is new. The addresses outlast a lookup that fails.
        """
        if not self._is_outdated or self.is_resolving:
            return

        def look_up() -> list[str]:
            found = socket.getaddrinfo(self.host, self.port, type=socket.SOCK_STREAM)
            return [str(one[4][0]) for one in found]

        def finish(found: list[str] | Exception) -> None:
            known, self.is_resolving = self.addresses, False
            if isinstance(found, Exception):
                self.lookup_error = str(found)
            else:
                self.lookup_error, self._is_outdated = "", False
                self.addresses = list(dict.fromkeys([a for a in known if a in found] + found))
            then(self, not set(self.addresses) <= set(known))

        self.is_resolving = True
        loop.run_apart(look_up, finish)
