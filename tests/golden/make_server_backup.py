"""Prints a server's backup in format 1, made from the databases of 1d9d2f63. Needs the program zstd."""

import hashlib
import io
import json
import sqlite3
import subprocess
import sys
import tarfile
from pathlib import Path


def database(name: str) -> bytes:
    connection = sqlite3.connect(":memory:")
    connection.executescript((Path(__file__).parent / "1d9d2f63" / name).read_text())
    return connection.serialize()


def main() -> None:
    manifest = {
        "format": 1,
        "version": "0.1.0",
        "copied_at": 1798309500000,
        "postgres_schema": None,
        "has_secrets": False,
        "left_out": ["secrets"],
    }
    members = {
        "home/server/server.db": database("server.sql"),
        "home/state.db": database("state.sql"),
        "manifest.json": json.dumps(manifest).encode(),
    }
    plain = io.BytesIO()
    with tarfile.open(fileobj=plain, mode="w", format=tarfile.GNU_FORMAT) as archive:
        for name, content in members.items():
            member = tarfile.TarInfo(name)
            member.size, member.mode = len(content), 0o600
            archive.addfile(member, io.BytesIO(content))
    frame = subprocess.run(["zstd", "-9"], input=plain.getvalue(), capture_output=True, check=True).stdout
    sys.stdout.buffer.write(frame + bytes.fromhex("502a4d1840000000") + hashlib.sha256(frame).hexdigest().encode())


if __name__ == "__main__":
    main()
