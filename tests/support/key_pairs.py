"""Makes certificates and their keys with `openssl`."""

import hashlib
import ssl
import subprocess
from dataclasses import dataclass
from pathlib import Path


@dataclass(frozen=True)
class Pair:
    certificate: Path
    key: Path

    @property
    def digest(self) -> str:
        return hashlib.sha256(ssl.PEM_cert_to_DER_cert(self.certificate.read_text())).hexdigest()


def make_pair(directory: Path, name: str, issuer: Pair | None = None, extensions: tuple[str, ...] = ()) -> Pair:
    """Makes a CA, or with an issuer a certificate for 127.0.0.1. `extensions` replace the CA's."""
    pair = Pair(directory / f"{name}.pem", directory / f"{name}.key")
    words: list[str | Path] = ["openssl", "req", "-x509", "-nodes", "-subj", f"/CN={name}", "-days", "2"]
    words += ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-out", pair.certificate, "-keyout", pair.key]
    if issuer:
        words += ["-CA", issuer.certificate, "-CAkey", issuer.key, "-addext", "subjectAltName=IP:127.0.0.1"]
        words += ["-addext", "basicConstraints=critical,CA:FALSE"]
    else:
        words += [word for it in extensions or ["keyUsage=keyCertSign"] for word in ("-addext", it)]
    subprocess.run(words, check=True, capture_output=True)
    return pair
