"""TLS: the server's own certificate, a given one, SIGHUP, and certificates of clients."""

import http.client
import shutil
import signal
import ssl
import subprocess
from dataclasses import replace
from pathlib import Path

from tests.server.ground import NO_NODE, Ground
from tests.support.client import Client
from tests.support.homes import environment
from tests.support.key_pairs import Pair, make_pair
from tests.support.servers import Server


def trusting(server: Server, authority: Path, own: Pair | None = None) -> Client:
    """Returns the admin's client, with a CA to trust and a certificate to show."""
    context = ssl.create_default_context(cafile=authority)
    if own:
        context.load_cert_chain(own.certificate, own.key)
    return replace(server.admin, url=f"https://127.0.0.1:{server.url.rpartition(':')[2]}", tls=context)


def is_cut_off(client: Client) -> bool:
    try:
        client.request("GET", "me")
    except (ssl.SSLError, ConnectionError, http.client.HTTPException):
        return True
    return False


def test_own_certificate_outside_loopback(ground: Ground) -> None:
    with ground.server(listen="0.0.0.0:0") as server:
        assert server.url.startswith("https://"), server.url
        certificate = Path(server.wait_for_log(r"QUORATE_SERVER_CA=(.+)\n")[1])
        admin, first = trusting(server, certificate), certificate.read_text()
        assert admin.get("me")["name"] == "admin"
        assert is_cut_off(replace(admin, url=admin.url.replace("https", "http")))
        for name in ("tls-key.pem", "admin-token", "database.json" if ground.is_on_postgres else "server.db"):
            assert (server.home / "server" / name).stat().st_mode & 0o777 == 0o600, name
        for version, is_accepted in (("-tls1_1", False), ("-tls1_2", True), ("-tls1_3", True)):
            words = ["openssl", "s_client", version, "-cipher", "ALL:@SECLEVEL=0", "-connect", admin.url[8:]]
            ended = subprocess.run(words, input=b"", capture_output=True, check=False)
            assert (ended.returncode == 0) == is_accepted, f"{version}: {ended.stderr!r}"
        server.restart()
        assert certificate.read_text() == first and trusting(server, certificate).get("me")
        server.options.append("--behind-proxy")
        server.options += ["--advertise-url", "https://proxy.example"] if ground.is_on_postgres else []
        server.restart()
        replace(server.admin, url=f"http://127.0.0.1:{server.url.rpartition(':')[2]}").get("me")


def test_sighup_reloads_certificate(ground: Ground) -> None:
    old_ca, new_ca = (make_pair(ground.directory, name) for name in ("old-ca", "new-ca"))
    used, new = make_pair(ground.directory, "used", old_ca), make_pair(ground.directory, "new", new_ca)
    with ground.server("--tls-cert", used.certificate, "--tls-key", used.key) as server:
        old_client, new_client = trusting(server, old_ca.certificate), trusting(server, new_ca.certificate)
        with old_client.events("events") as stream:
            # Half a renewal leaves the old pair in use.
            shutil.copy(new.certificate, used.certificate)
            server.send_signal(signal.SIGHUP)
            server.wait_for_log("still using the old TLS files")
            assert old_client.get("me") and is_cut_off(new_client)
            shutil.copy(new.key, used.key)
            server.send_signal(signal.SIGHUP)
            server.wait_for_log("reloaded the TLS files")
            assert new_client.get("me") and is_cut_off(old_client)
            body = {"settings": {"seed-host": NO_NODE}}
            new_client.request("PUT", "clusters/new?check=false", body).expect(201)
            assert any(it.name == "cluster-saved" for it in stream), "the reload ended a stream"
        assert new.key.read_text().splitlines()[1] not in server.log()


def test_expired_certificate_alarms_until_it_is_replaced(ground: Ground) -> None:
    authority = make_pair(ground.directory, "ca")
    own, used = make_pair(ground.directory, "own", authority), ground.directory / "used.pem"
    words = ["openssl", "x509", "-in", authority.certificate, "-signkey", authority.key, "-days", "-1", "-out", used]
    subprocess.run(words, check=True, capture_output=True)
    options = ("--tls-cert", own.certificate, "--tls-key", own.key, "--tls-client-ca", used)
    with ground.server(*options, "--probe-interval", "1s") as server:
        server.wait_for_log(r"alarm \(certificate\): the certificate from \S+used.pem expired on")
        shutil.copy(authority.certificate, used)
        server.send_signal(signal.SIGHUP)
        server.wait_for_log(r"alarm \(certificate\) has ended")


def test_sighup_reloads_under_nohup(ground: Ground) -> None:
    with ground.server() as server:
        server.kill()
        line: list[str | Path] = ["nohup", server.quorate, "serve", "--listen", server.listen, *server.options]
        server.spawn(line, environment(server.home) | server.variables)
        server.url = server.wait_for_log(r"listening on (\S+)\n")[1]
        server.send_signal(signal.SIGHUP)
        server.wait_for_log("no TLS files to reload")


def test_client_certificate_stands_for_token(ground: Ground) -> None:
    authority, other_ca = (make_pair(ground.directory, name) for name in ("ca", "other-ca"))
    own, known, unknown = (make_pair(ground.directory, name, authority) for name in ("own", "known", "unknown"))
    foreign = make_pair(ground.directory, "foreign", other_ca)
    options = ("--tls-cert", own.certificate, "--tls-key", own.key, "--tls-client-ca", authority.certificate)
    with ground.server(*options) as server:

        def showing(pair: Pair | None) -> Client:
            return trusting(server, authority.certificate, pair).with_token(None)

        admin = trusting(server, authority.certificate)
        admin.create_token("known", "viewer", certificate=known.digest)
        admin.create_token("foreign", "admin", certificate=foreign.digest)
        assert showing(known).get("me")["name"] == "known"
        showing(known).request("GET", "tokens").expect_problem(403)
        showing(known).with_token("qrt_wrong").request("GET", "me").expect_problem(401)
        showing(unknown).request("GET", "me").expect_problem(401)
        showing(None).request("GET", "me").expect_problem(401)
        assert is_cut_off(showing(foreign))
        admin.request("DELETE", "tokens/known").expect(204)
        showing(known).request("GET", "me").expect_problem(401)


def test_hints_lead_to_a_trusted_certificate(ground: Ground) -> None:
    address, fix = "subjectAltName=IP:127.0.0.1", "basicConstraints=CA:FALSE"
    cases = [
        (make_pair(ground.directory, "default", extensions=(address,)), 3, f"-addext {fix}"),
        (make_pair(ground.directory, "fixed", extensions=(address, fix)), 0, ""),
        (make_pair(ground.directory, "signed", make_pair(ground.directory, "ca")), 3, "the CA that signed"),
    ]
    for pair, code, hint in cases:
        with ground.server("--tls-cert", pair.certificate, "--tls-key", pair.key) as server:
            settings = {
                "QUORATE_SERVER": server.url,
                "QUORATE_SERVER_CA": str(pair.certificate),
                "QUORATE_TOKEN_FILE": str(server.home / "server/admin-token"),
            }
            env = environment(server.home) | settings
            ended = subprocess.run([server.quorate, "cluster", "list"], env=env, capture_output=True, text=True, check=False)
            assert ended.returncode == code and hint in ended.stderr, ended
