"""A real S3 server on loopback (SeaweedFS)."""

import json
import re
import secrets
import shutil
import socket
import subprocess
import time
import urllib.request
from pathlib import Path
from typing import NamedTuple

from tests.support.network import reserve_port

PACKAGES = ("seaweedfs=4.18", "rclone=1.73.3")

HOST = "127.0.0.1"
BUCKET = "backups"
REGION = "us-east-1"

PORT_FLAGS = (
    *(f"{part}.{kind}" for part in ("master", "volume", "filer", "s3") for kind in ("port", "port.grpc")),
    "metricsPort",
)


class Transferred(NamedTuple):
    """Bytes in the bodies of objects, as the server counts them. Listings and headers are left out."""

    uploaded: int
    downloaded: int

    def __sub__(self, earlier: Transferred) -> Transferred:
        return Transferred(self.uploaded - earlier.uploaded, self.downloaded - earlier.downloaded)


class StoredObject(NamedTuple):
    size: int
    uploaded_at: str


class S3Server:
    """A server with one bucket. Keys of objects are relative to the bucket."""

    def __init__(self, directory: Path, programs: Path):
        self.directory = directory
        self.programs = programs
        self.ports = {flag: reserve_port() for flag in PORT_FLAGS}
        self.port = self.ports["s3.port"]
        self.access_key, self.secret_key = secrets.token_hex(10), secrets.token_hex(20)
        self.rclone_conf = directory / "rclone.conf"
        self.log = directory / "weed.log"
        self.process: subprocess.Popen[bytes] | None = None

    def start(self) -> None:
        (self.directory / "data").mkdir(parents=True)
        keys = {"accessKey": self.access_key, "secretKey": self.secret_key}
        identity = {"name": "nodes", "credentials": [keys], "actions": ["Admin", "Read", "Write", "List"]}
        (self.directory / "identities.json").write_text(json.dumps({"identities": [identity]}))
        # With static keys, rclone asks no metadata service for any.
        self.rclone_conf.write_text(
            "[s3]\ntype = s3\nprovider = SeaweedFS\nenv_auth = false\n"
            f"access_key_id = {self.access_key}\nsecret_access_key = {self.secret_key}\n"
            f"region = {REGION}\nendpoint = http://{HOST}:{self.port}\n"
        )
        flags = self.ports | {
            "ip": HOST,
            "ip.bind": HOST,
            "dir": "data",
            "master.telemetry": "false",
            "master.volumeSizeLimitMB": 2000,
            "volume.max": 100,
            "volume.preStopSeconds": 0,
            "s3": "true",
            "s3.config": "identities.json",
            "s3.iam": "false",
            "s3.port.iceberg": 0,
        }
        # The kernel ends the server if the harness is killed. An empty environment keeps the user's
        # settings out.
        words = [shutil.which("setpriv") or "setpriv", "--pdeathsig", "KILL", self.programs / "weed", "-logtostderr"]
        words += ["server", *(f"-{name}={value}" for name, value in flags.items())]
        with open(self.log, "w") as log:
            streams = {"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log}
            self.process = subprocess.Popen(words, cwd=self.directory, env={}, start_new_session=True, **streams)
        until = time.monotonic() + 120
        while not self.is_listening():
            if self.process.poll() is not None or time.monotonic() > until:
                raise OSError(f"SeaweedFS does not listen: {self.log}")
            time.sleep(0.1)
        self.make_bucket()

    def is_listening(self) -> bool:
        with socket.socket() as probe:
            return probe.connect_ex((HOST, self.port)) == 0

    def stop(self) -> None:
        """Ends the server and deletes its data. The log stays."""
        if self.process is not None:
            self.process.kill()
            self.process.wait()
        shutil.rmtree(self.directory / "data", ignore_errors=True)
        # No flag moves all of these sockets.
        for port in self.ports.values():
            for path in Path("/tmp").glob(f"seaweedfs-*-{port}.sock"):
                path.unlink()

    def rclone(self, *args: str, content: bytes = b"", env: dict[str, str] | None = None) -> bytes:
        words = [self.programs / "rclone", "--config", self.rclone_conf, *args]
        answer = subprocess.run(words, check=False, input=content, env=env or {}, capture_output=True, timeout=300)
        if answer.returncode != 0:
            raise OSError(f"rclone {' '.join(args)}: {answer.stderr.decode().strip()[-500:]}")
        return answer.stdout

    def make_bucket(self) -> None:
        self.rclone("mkdir", f"s3:{BUCKET}")
        # The first object makes the server allocate volumes.
        self.write("first", b"object")
        self.delete("first")

    def wait_for_volumes(self) -> None:
        """A new server allocates its second volume only after about 15 s, and uploads wait for that."""
        until = time.monotonic() + 120
        while "Registered Volume 2 " not in self.log.read_text():
            if time.monotonic() > until:
                raise OSError(f"SeaweedFS allocates no volumes: {self.log}")
            time.sleep(0.1)

    def objects(self, prefix: str) -> dict[str, StoredObject]:
        """Returns the objects below a prefix, by key."""
        flags = ("--recursive", "--files-only", "--use-server-modtime", "--no-mimetype", "--fast-list")
        entries = json.loads(self.rclone("lsjson", *flags, f"s3:{BUCKET}/{prefix}"))
        return {f"{prefix}/{entry['Path']}": StoredObject(entry["Size"], entry["ModTime"]) for entry in entries}

    def read(self, key: str) -> bytes:
        return self.rclone("cat", f"s3:{BUCKET}/{key}")

    def write(self, key: str, content: bytes) -> None:
        self.rclone("rcat", f"s3:{BUCKET}/{key}", content=content)

    def flip_byte(self, key: str) -> None:
        """Inverts the middle byte of an object."""
        content = bytearray(self.read(key))
        content[len(content) // 2] ^= 0xFF
        self.write(key, bytes(content))

    def delete(self, key: str) -> None:
        self.rclone("deletefile", f"s3:{BUCKET}/{key}")

    def transferred(self) -> Transferred:
        """Returns the totals of all clients so far, including the methods of this class."""
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"http://{HOST}:{self.ports['metricsPort']}/metrics", timeout=60) as answer:
            metrics = answer.read().decode()

        def total(direction: str) -> int:
            pattern = rf"^SeaweedFS_s3_bucket_traffic_{direction}_bytes_total\S* (\S+)$"
            return round(sum(map(float, re.findall(pattern, metrics, re.MULTILINE))))

        return Transferred(uploaded=total("received"), downloaded=total("sent"))
