"""Client encryption: a cluster's own certificate authority, and what it issues."""
from __future__ import annotations

import subprocess
import time
from pathlib import Path
from typing import Literal

from install import program
from node import Node, NodeFault

Certificate = Literal["good", "expired", "wrong-name"]

STORE_PASSWORD = "quorate-test"
WRONG_NAME = "another.invalid"
NEW_KEY = "-newkey rsa:2048 -nodes"

# Before OpenSSL 3.4 only `openssl ca` can date a certificate back, and it wants this much.
CONFIG = """[ca]
default_ca = own
[own]
certificate = ca.pem
private_key = ca.key
database = issued
new_certs_dir = .
rand_serial = yes
default_md = sha256
copy_extensions = copy
policy = policy
[policy]
commonName = supplied
"""


def in_days(days: int) -> str:
    return time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + days * 86400))


class Authority:
    """`ca`, `client_certificate` and `client_key` (PKCS #8) are PEM files for clients."""

    def __init__(self, directory: Path, java: Path):
        self.directory = directory
        self.ca = directory / "ca.pem"
        self.client_certificate = directory / "client.pem"
        self.client_key = directory / "client.key"
        directory.mkdir()
        (directory / "ca.conf").write_text(CONFIG)
        (directory / "issued").touch()
        self.openssl(
            f"req -x509 {NEW_KEY} -subj /CN=authority -addext keyUsage=keyCertSign -keyout ca.key -out ca.pem"
        )
        self.issue("client", "DNS:client.invalid", "clientAuth", days=30)
        trust = f"-importcert -noprompt -file ca.pem -keystore trust.p12 -storepass {STORE_PASSWORD}"
        self.run(java.with_name("keytool"), trust)

    def run(self, command: Path, args: str) -> None:
        words = [command, *args.split()]
        answer = subprocess.run(words, cwd=self.directory, capture_output=True, text=True, stdin=subprocess.DEVNULL)
        if answer.returncode != 0:
            raise NodeFault(f"{command.name} {args}: {(answer.stdout + answer.stderr).strip()[-500:]}")

    def openssl(self, args: str) -> None:
        self.run(program("openssl", "openssl"), args)

    def issue(self, name: str, holder: str, usage: str, days: int) -> None:
        """Writes NAME.key and NAME.pem, which ends so many days from now."""
        extensions = f"-addext subjectAltName={holder} -addext extendedKeyUsage={usage}"
        self.openssl(f"req {NEW_KEY} -subj /CN={name} {extensions} -keyout {name}.key -out {name}.csr")
        dates = f"-startdate {in_days(-30)} -enddate {in_days(days)}"
        self.openssl(f"ca -batch -notext -config ca.conf {dates} -in {name}.csr -out {name}.pem")

    def jmx_stores(self, node: Node) -> tuple[str, ...]:
        """Makes one keystore for a node's JMX server and its nodetool; gives the options of their JVMs."""
        name = f"{node.directory.name}-jmx"
        self.issue(name, f"IP:{node}", "serverAuth,clientAuth", days=30)
        self.openssl(f"pkcs12 -export -in {name}.pem -inkey {name}.key -out {name}.p12 -passout pass:{STORE_PASSWORD}")
        return (
            f"-Djavax.net.ssl.keyStore={self.directory}/{name}.p12",
            f"-Djavax.net.ssl.keyStorePassword={STORE_PASSWORD}",
            f"-Djavax.net.ssl.trustStore={self.directory}/trust.p12",
            f"-Djavax.net.ssl.trustStorePassword={STORE_PASSWORD}",
        )

    def equip(self, node: Node, kind: Certificate, client_certificate: bool) -> dict[str, object]:
        """Makes a node's keystore; gives the settings with which it accepts nothing but TLS."""
        name = node.directory.name
        holder, days = {
            "good": (f"IP:{node}", 30),
            "expired": (f"IP:{node}", -1),
            "wrong-name": (f"DNS:{WRONG_NAME}", 30),
        }[kind]
        self.issue(name, holder, "serverAuth", days)
        self.openssl(f"pkcs12 -export -in {name}.pem -inkey {name}.key -out {name}.p12 -passout pass:{STORE_PASSWORD}")
        options = {
            "enabled": True,
            "optional": False,
            "require_client_auth": client_certificate,
            "store_type": "PKCS12",
            "keystore": str(self.directory / f"{name}.p12"),
            "keystore_password": STORE_PASSWORD,
            "truststore": str(self.directory / "trust.p12"),
            "truststore_password": STORE_PASSWORD,
        }
        return {"client_encryption_options": options}
