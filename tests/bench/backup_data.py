"""The SSTables of simulated nodes, and earlier backups of them."""

import hashlib
import itertools
import random
import re
import shutil
import subprocess
import zlib
from dataclasses import dataclass
from pathlib import Path

from bucket import Bucket

FILES_PER_SSTABLE = 5
# One in this many files changes between two backups.
CHURN = 20
DAY_MS = 86_400_000
GENERATIONS = itertools.count(1_000_000)


@dataclass(frozen=True)
class NodeFiles:
    """The directory of a simulated node."""

    root: Path

    def prepare(self, bucket: Bucket, temporary: Path) -> None:
        conf = self.root / "home/.config/rclone/rclone.conf"
        conf.parent.mkdir(parents=True)
        conf.write_text(bucket.rclone_conf())
        for name in ("mktemp", "sort", "rclone"):
            # The simulator's GOGC would multiply rclone's memory.
            wrapper = self.root / "bin" / name
            wrapper.write_text(f"#!/bin/sh\nunset GOGC\nTMPDIR='{temporary}' exec '{shutil.which(name)}' \"$@\"\n")
            wrapper.chmod(0o755)

    def sstables(self) -> list[Path]:
        return sorted(self.root.glob("cassandra/*/data/shop/*/*-Data.db"))

    def rows(self) -> list[bytes]:
        return sorted(data.read_bytes() for data in self.sstables())

    def empty(self) -> None:
        for data in self.sstables():
            remove_sstable(data)

    def fill(self, files: int) -> None:
        self.empty()
        tables = itertools.cycle(sorted(self.root.glob("cassandra/data/data/shop/*")))
        self.add_sstables(list(itertools.islice(tables, files // FILES_PER_SSTABLE)))

    def churn(self) -> None:
        old = self.sstables()[::CHURN]
        for data in old:
            remove_sstable(data)
        self.add_sstables([data.parent for data in old])

    def add_sstables(self, tables: list[Path]) -> None:
        """Adds one to each directory. Only TOC.txt is the same in all of them."""
        for table, generation in zip(tables, GENERATIONS, strict=False):
            data = f"1\tid\t{generation}\t1\n"
            components = {name: f"{name} {generation}\n" for name in ("Index.db", "Statistics.db")}
            components |= {"Data.db": data, "Digest.crc32": str(zlib.crc32(data.encode()))}
            components["TOC.txt"] = "\n".join([*components, "TOC.txt"])
            for name, content in components.items():
                (table / f"nb-{generation}-big-{name}").write_text(content)
        subprocess.run([self.root / "bin/nodetool", "refresh", "shop"], check=True)

    def forget_digests(self) -> None:
        for cache in self.root.glob("home/.quorate-backups/*"):
            cache.unlink()


def remove_sstable(data: Path) -> None:
    for name in ("Data.db", "Digest.crc32", "Index.db", "Statistics.db", "TOC.txt"):
        data.with_name(data.name.replace("Data.db", name)).unlink()


def sha256(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()


def finished_tags(bucket: Bucket) -> set[str]:
    return {Path(key).name.removesuffix(".finished.json") for key in bucket.objects if key.endswith(".finished.json")}


def clone_backup(bucket: Bucket, count: int) -> None:
    """Copies the bucket's only backup to each of the days before it."""
    (tag,) = finished_tags(bucket)
    # A record has the digests of those before it.
    order = [f"/{tag}.txt", f"/{tag}.json", "/backups/", "/index/"]
    keys = [key for part in order for key in bucket.objects if part in key and tag in key]
    for days in range(1, count + 1):
        new_tag, digests = f"backup-{days:08}", dict[str, str]()
        for key in keys:
            old = bucket.objects[key].content
            if key.endswith(order[0]):
                new = change_files(bucket, key, days)
            else:
                new = rewrite_record(old.decode().replace(tag, new_tag), days, digests).encode()
            digests[sha256(old)] = sha256(new)
            bucket.put(key.replace(tag, new_tag), new)


def rewrite_record(text: str, days: int, digests: dict[str, str]) -> str:
    text = re.sub(r'(-ms": ?)(\d{13})', lambda found: f"{found[1]}{int(found[2]) - days * DAY_MS}", text)
    return re.sub("[0-9a-f]{64}", lambda found: digests.get(found[0], found[0]), text)


def change_files(bucket: Bucket, list_key: str, seed: int) -> bytes:
    """Returns a list in which some files have new objects, and stores these."""
    lines, source = bucket.objects[list_key].content.decode().splitlines(keepends=True), random.Random(seed)
    directory, suffix = list_key.rpartition("/")[0].replace("/lists/", "/data/"), source.randbytes(8).hex()
    for at in range(0, len(lines), CHURN):
        _, size, path, _ = lines[at].split()
        content = source.randbytes(int(size))
        bucket.put(f"{directory}/{sha256(content)}.{suffix}", content)
        lines[at] = f"{sha256(content)} {size} {path} {suffix}\n"
    return "".join(lines).encode()
