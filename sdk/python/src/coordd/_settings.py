"""The addresses and credentials of a Locker, with the syntax of the Go client.

No error quotes a value, because a password or a key may have been given in the wrong place.
"""

import os
import re
import ssl
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from urllib.parse import parse_qsl, unquote, urlsplit

from ._errors import Misconfigured

_DEV_ENDPOINTS = "127.0.0.1:7379,127.0.0.1:7380,127.0.0.1:7381"
_URL_OPTIONS = {"tls-ca": "tls_ca", "tls-cert": "client_cert", "tls-key": "client_key"}
_ADDRESS = re.compile(r"""(?:\[([^\]\s]+)\]|([^\s:@="'\[\]]*)):([0-9]{1,5})""")
_ADVICE = "; percent-encode special characters in the password"


class Settings:
    """Validated settings. arguments has the other keywords of Locker, with None for unset ones."""

    def __init__(self, endpoints: str | Sequence[str] | None, arguments: dict[str, object]) -> None:
        self._from_variables = endpoints is None
        values: dict[str, str] = {}
        for name, argument in arguments.items():
            if argument is not None:
                values[name] = str(argument)
            elif endpoints is None:
                values[name] = os.environ.get(f"COORDD_{name.upper()}", "")
        self._values = {name: value for name, value in values.items() if value}
        tls = self._values.get("tls", "false").lower()
        if tls not in ("1", "t", "true", "0", "f", "false"):
            raise self._error("tls", "the value must be true or false")
        self._uses_tls = tls in ("1", "t", "true")

        if endpoints is None:
            endpoints = os.environ.get("COORDD_ENDPOINTS") or _DEV_ENDPOINTS
        listed = endpoints if isinstance(endpoints, str) else ",".join(endpoints)
        parts = [part.strip() for part in listed.split(",") if part.strip()]
        if not parts:
            raise self._error("endpoints", "there is no address; give one such as 127.0.0.1:7379")
        self._url_logins: set[tuple[str, ...]] = set()
        self._url_options: set[frozenset[tuple[str, str]]] = set()
        self.endpoints = [self._parse_endpoint(part) for part in parts]
        self.login = self._find_login()
        self.login_advice = _note_white_space("the user or the password", *self.login or ())

        self._authorities: str | None = None
        self._context: ssl.SSLContext | None = None
        self._certificate_time = 0
        self._uses_tls |= bool(self._values.keys() & _URL_OPTIONS.values())
        if path := self._values.get("tls_ca"):
            # A worker process may have lost the right to read the file when it needs it again.
            self._authorities = self._read("tls_ca", path).decode("ascii", "ignore")
        if self._uses_tls:
            self._load_context()

    def __getstate__(self) -> dict[str, object]:
        return {**self.__dict__, "_context": None}  # a context cannot be pickled

    def __setstate__(self, state: dict[str, object]) -> None:
        self.__dict__.update(state)
        if self._uses_tls:
            self._load_context()

    def tls_context(self) -> ssl.SSLContext | None:
        """Returns the context for a new connection, with a renewed client certificate if valid."""
        if path := self._values.get("client_cert"):
            with suppress(OSError, Misconfigured):
                if os.stat(path).st_mtime_ns != self._certificate_time:
                    self._load_context()
        return self._context

    def _error(self, name: str, problem: str) -> Misconfigured:
        variable = f" (COORDD_{name.upper()})" if self._from_variables else ""
        return Misconfigured(f"{name}{variable}: {problem}")

    def _parse_endpoint(self, text: str) -> tuple[str, int]:
        address = _ADDRESS.fullmatch(self._parse_url(text) if "://" in text else text)
        if address and 0 < int(address[3]) < 65536:
            return address[1] or address[2] or "localhost", int(address[3])
        raise self._error(
            "endpoints",
            "an address must be HOST:PORT with a port from 1 to 65535, or a URL of the form "
            f"redis://USER:PASSWORD@HOST:PORT{_ADVICE}",
        )

    def _parse_url(self, text: str) -> str:
        """Records the login and options of a URL. Returns its address, or "" if it is invalid."""
        try:
            url = urlsplit(text)
        except ValueError:
            return ""
        if url.scheme not in ("redis", "rediss") or url.fragment or not url.hostname:
            return ""
        if url.path not in ("", "/", "/0"):
            raise self._error(
                "endpoints",
                "the URL must have no database other than 0. Native locks do not exclude keys in "
                "other databases, so remove the number only if no program takes the same locks "
                f"there{_ADVICE}",
            )
        self._uses_tls |= url.scheme == "rediss"
        login, at, address = url.netloc.rpartition("@")
        if at:
            parts = login.partition(":")
            self._url_logins.add(tuple(unquote(part, errors="surrogateescape") for part in parts))
        if options := parse_qsl(url.query, keep_blank_values=True):
            self._url_options.add(frozenset(options))
        for name, path in options:
            if name not in _URL_OPTIONS or not path or len(dict(options)) < len(options):
                problem = "the only options of a URL are tls-ca, tls-cert and tls-key, and each "
                raise self._error("endpoints", f"{problem}takes one path{_ADVICE}")
            if url.scheme != "rediss":
                raise self._error("endpoints", "a URL with TLS options must begin with rediss://")
            self._values.setdefault(_URL_OPTIONS[name], path)
        if len(self._url_logins) > 1 or len(self._url_options) > 1:
            raise self._error("endpoints", "all URLs must have the same login and options")
        has_port = ":" in address.rpartition("]")[2].rstrip(":")
        return address if has_port else f"{address.rstrip(':')}:6379"

    def _find_login(self) -> tuple[str, str] | None:
        user, password = self._values.get("user", ""), self._values.get("password", "")
        for first, colon, second in self._url_logins:
            if colon or password:
                user, password = user or first, password or second
            else:
                password = first  # as in redis-cli
        if user and not password:
            raise self._error("password", "a user needs a password")
        return (user or "default", password) if password else None

    def _read(self, name: str, path: str) -> bytes:
        try:
            return Path(path).read_bytes()
        except (OSError, ValueError) as error:
            reason = getattr(error, "strerror", "invalid path")
        note = _note_white_space("the path", path)
        raise self._error(name, f"the value must be the path of a readable file: {reason}{note}")

    def _load_context(self) -> None:
        if self._authorities is None:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)  # verifies the chain and the host
            context.load_default_certs()
        else:
            context = _standard_context()
            try:
                context.load_verify_locations(cadata=self._authorities)
            except ssl.SSLError, ValueError:
                problem = "the file contains no PEM certificate, or a damaged one"
                raise self._error("tls_ca", problem) from None
        certificate, key = self._values.get("client_cert"), self._values.get("client_key")
        modified = 0
        if certificate and key:
            self._read("client_cert", certificate)
            self._read("client_key", key)
            try:
                modified = os.stat(certificate).st_mtime_ns
                context.load_cert_chain(certificate, key, password="")  # never ask the terminal
            except OSError as error:
                problem = f"the certificate and its key cannot be used: {error.strerror}"
                raise self._error("client_cert", problem) from None
        elif certificate or key:
            raise self._error("client_key", "a client certificate and its key must be set together")
        self._context, self._certificate_time = context, modified


def _standard_context() -> ssl.SSLContext:
    """Returns a context that trusts only what is loaded, even if that lacks its root, as in Go.

    truststore replaces the class by one that also trusts the system's authorities, and gevent by a
    subclass. The setters of the standard class then fail, so this uses that of its base class.
    """
    classes = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).__class__.__mro__
    standard = next(one for one in classes if one.__module__ == "ssl")
    context: ssl.SSLContext = standard(ssl.PROTOCOL_TLS_CLIENT)
    flags = vars(standard.__bases__[0])["verify_flags"]
    flags.__set__(context, flags.__get__(context) | ssl.VERIFY_X509_PARTIAL_CHAIN)
    return context


def _note_white_space(what: str, *values: str) -> str:
    is_padded = any(value != value.strip() for value in values)
    return f" ({what} begins or ends with white space, such as a line end)" if is_padded else ""
