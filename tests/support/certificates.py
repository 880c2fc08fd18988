"""A certificate authority for tests, which can also issue certificates that have expired."""

import shlex
import subprocess
import time
from pathlib import Path

EC_KEY = "-newkey ec -pkeyopt ec_paramgen_curve:P-256"
RSA_KEY = "-newkey rsa:2048"
CA_EXTENSIONS = "-addext basicConstraints=critical,CA:TRUE -addext keyUsage=keyCertSign"

# Before OpenSSL 3.4, only `openssl ca` takes dates in the past.
SETTINGS = """[ca]
default_ca = test
[test]
database = index
new_certs_dir = .
unique_subject = no
rand_serial = yes
copy_extensions = copy
default_md = sha256
policy = names
[names]
commonName = supplied
"""


def openssl(directory: Path, words: str) -> None:
    subprocess.run(["openssl", *shlex.split(words)], cwd=directory, check=True, capture_output=True)


class Authority:
    """A CA whose files are in a directory of its own. With a parent, it is an intermediate CA."""

    def __init__(self, directory: Path, parent: Authority | None = None) -> None:
        self.directory = directory
        self.certificate = directory / "ca.pem"
        directory.mkdir()
        (directory / "settings").write_text(SETTINGS)
        (directory / "index").touch()
        request = f"{EC_KEY} -subj /CN={directory.name} {CA_EXTENSIONS}"
        if parent:
            parent.sign(directory / "ca", request, days=3650)
        else:
            openssl(directory, f"req -x509 -nodes -days 3650 {request} -keyout ca.key -out ca.pem")

    def sign(self, stem: Path, request: str, days: int) -> None:
        start, end = (time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + 86400 * n)) for n in (days - 4000, days))
        openssl(self.directory, f"req -nodes {request} -keyout {stem}.key -out request")
        signer = "-batch -notext -config settings -cert ca.pem -keyfile ca.key"
        openssl(self.directory, f"ca {signer} -startdate {start} -enddate {end} -in request -out {stem}.pem")

    def issue(
        self,
        directory: Path,
        address: str,
        days: int = 365,
        usage: str = "serverAuth,clientAuth",
        key: str = EC_KEY,
        names: str = "IP:{}",
    ) -> None:
        """Writes ADDRESS.key and ADDRESS.pem, which ends so many days from now. `{}` in `names` is the address."""
        directory.mkdir(exist_ok=True)
        extensions = f"-addext subjectAltName={names.format(address)} " if names else ""
        extensions += f"-addext extendedKeyUsage={usage}"
        self.sign(directory / address, f"{key} -subj /CN={address} {extensions}", days)
