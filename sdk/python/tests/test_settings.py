import pickle
import socket
import ssl
import subprocess
import traceback
from pathlib import Path

import pytest
from conftest import FakeNode, write_certificate

from coordd import Locker, Misconfigured


@pytest.mark.parametrize(
    ("text", "endpoints", "login"),
    [
        (" a:1, [::1]:2,\r\n", [("a", 1), ("::1", 2)], None),
        ("redis://h", [("h", 6379)], None),
        ("redis://[::1]/0", [("::1", 6379)], None),
        ("redis://app:p%2Cw%40@h:1,i:2", [("h", 1), ("i", 2)], ("app", "p,w@")),
        ("redis://u:p@h:1,redis://u:%70@i:2", [("h", 1), ("i", 2)], ("u", "p")),
        ("redis://pw@h:1", [("h", 1)], ("default", "pw")),
        ("redis://:pw@h:1", [("h", 1)], ("default", "pw")),
    ],
)
def test_endpoints(text: str, endpoints: list[tuple[str, int]], login: object) -> None:
    settings = Locker(text)._settings
    assert (settings.endpoints, settings.login, settings.tls_context()) == (endpoints, login, None)


@pytest.mark.parametrize(
    "arguments",
    [
        {"endpoints": ","},
        {"endpoints": "hunter2"},
        {"endpoints": "app:hunter2@h:1"},
        {"endpoints": "h:65536"},
        {"endpoints": "https://app:hunter2@h:1"},
        {"endpoints": "redis://app:hunter2/x@h:1"},
        {"endpoints": "redis://app:hunter2#x@h:1"},
        {"endpoints": "redis://app:[hunter2@h:1"},
        {"endpoints": "redis://app:hunter2@h:1/3"},
        {"endpoints": "redis://a:hunter2@h:1,redis://b:hunter2@i:1"},
        {"endpoints": "redis://h:1?tls-ca=ca.pem"},
        {"endpoints": "rediss://h:1?password=hunter2"},
        {"user": "app"},
        {"tls": "hunter2"},
        {"tls_ca": "-----BEGIN hunter2"},
        {"tls_ca": __file__},
        {"client_cert": __file__},
        {"client_cert": __file__, "client_key": "hunter2\n" * 100},
        {"client_cert": __file__, "client_key": __file__},
    ],
)
def test_bad_settings_show_no_secret(arguments: dict[str, str]) -> None:
    with pytest.raises(Misconfigured) as raised:
        Locker(**arguments)
    assert "hunter2" not in "".join(traceback.format_exception(raised.value))


def test_variables_apply_only_without_endpoints(monkeypatch: pytest.MonkeyPatch) -> None:
    assert Locker()._settings.endpoints[0] == ("127.0.0.1", 7379)
    monkeypatch.setenv("COORDD_ENDPOINTS", "redis://app@h:1")
    monkeypatch.setenv("COORDD_PASSWORD", "pw")
    monkeypatch.setenv("COORDD_TLS", "")
    assert Locker()._settings.login == ("app", "pw")
    assert Locker(user="other")._settings.login == ("other", "pw")
    assert Locker(["i:1"])._settings.login is None


def test_authority_file_replaces_those_of_the_system(tmp_path: Path) -> None:
    certificate, _ = write_certificate(tmp_path)
    saved_on_windows = ("\ufeff# Zertifikat für Tests\n" + certificate.read_text()).encode()
    certificate.write_bytes(saved_on_windows.replace(b"\n", b"\r\n"))
    context = Locker("h:1", tls_ca=certificate)._settings.tls_context()
    assert context.cert_store_stats()["x509"] == 1
    assert context.check_hostname and context.verify_mode == ssl.CERT_REQUIRED


def test_renewed_certificate_is_used_once_it_is_valid(tmp_path: Path) -> None:
    certificate, key = write_certificate(tmp_path)
    settings = Locker("h:1", tls_ca=certificate, client_cert=certificate, client_key=key)._settings
    first = settings.tls_context()
    certificate.write_text("half written")
    assert settings.tls_context() is first
    write_certificate(tmp_path)
    assert settings.tls_context() is not first


def test_bundle_has_several_authorities_and_no_damaged_one(tmp_path: Path) -> None:
    first, second = (write_certificate(tmp_path)[0].read_text() for _ in range(2))
    bundle = tmp_path / "bundle.pem"
    bundle.write_text(first + (tmp_path / "key.pem").read_text() + second)
    assert Locker("h:1", tls_ca=bundle)._settings.tls_context().cert_store_stats()["x509"] == 2
    bundle.write_text("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n" + first)
    with pytest.raises(Misconfigured, match="damaged"):
        Locker("h:1", tls_ca=bundle)


def test_white_space_around_a_value_is_named(node: FakeNode, tmp_path: Path) -> None:
    with pytest.raises(Misconfigured, match="white space"):
        Locker("h:1", tls_ca=f"{write_certificate(tmp_path)[0]}\r")
    node.script["AUTH"] = [b"-WRONGPASS invalid\r\n"]
    locker = Locker(node.address, password="hunter2\n")
    with pytest.raises(Misconfigured, match="white space") as raised, locker.lock("a", wait=30):
        pytest.fail("the block was entered")
    assert "hunter2" not in str(raised.value)


def test_used_locker_with_tls_can_be_pickled(node: FakeNode, tmp_path: Path) -> None:
    certificate, key = write_certificate(tmp_path)
    node.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    node.tls.load_cert_chain(certificate, key)
    locker = Locker(node.address, tls_ca=certificate)
    with locker.lock("a", wait=30), pickle.loads(pickle.dumps(locker)).lock("b", wait=30):
        assert len(node.sessions) == 2


@pytest.mark.parametrize(
    ("trusted", "host"), [("node.pem", "node.test"), ("cert.pem", "node.test.")]
)
def test_node_is_verified_as_in_go(
    tmp_path: Path, node: FakeNode, monkeypatch: pytest.MonkeyPatch, trusted: str, host: str
) -> None:
    """The file need not have the root of the chain, and a host name may end with a dot."""
    write_certificate(tmp_path)
    command = (
        "openssl req -x509 -newkey ed25519 -nodes -subj /CN=node -CA cert.pem -CAkey key.pem "
        "-addext subjectAltName=DNS:node.test -out node.pem -keyout node.key"
    )
    subprocess.run(command.split(), check=True, capture_output=True, cwd=tmp_path)
    node.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    node.tls.load_cert_chain(tmp_path / "node.pem", tmp_path / "node.key")
    resolve = socket.getaddrinfo
    monkeypatch.setattr(socket, "getaddrinfo", lambda _, *a, **k: resolve("127.0.0.1", *a, **k))
    port = node.server_address[1]
    with Locker(f"{host}:{port}", tls_ca=tmp_path / trusted).lock("a", wait=30):
        pass
    stranger = Locker(f"other.{host}:{port}", tls_ca=tmp_path / trusted)
    with pytest.raises(Misconfigured, match="mismatch"), stranger.lock("a", wait=30):
        pass
