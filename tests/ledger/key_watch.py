"""Looks for a store's key, plain or as rclone obscures it, in files and in the list of processes."""

import contextlib
import os
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

from tests.support.waits import repeating

SAMPLE_SECONDS = 0.1
BASE64_MASK = re.sub(rb"[\w-]", b"x", bytes(range(256)))


def obscured_words(content: bytes) -> set[bytes]:
    """Returns the long words that look like random Base64, unlike digests, symbols and encrypted names."""
    # A literal prefix makes the search fast.
    matches = re.finditer(b"x" * 100 + b"+", content.translate(BASE64_MASK))
    words = {content[match.start() : match.end()] for match in matches}
    return {word for word in words if len(set(word)) > 36 and len(re.findall(rb"[A-Z]", word)) > len(word) / 6}


class KeyWatch:
    """A search for one key of at least 64 characters."""

    def __init__(self, key: str, rclone: Path) -> None:
        self.key = key.encode()
        self.rclone = rclone
        self.command_lines: set[bytes] = set()
        self.revealed: dict[bytes, bytes] = {}

    def sample(self) -> None:
        """Records the command lines in this test's mount namespace."""
        own = os.readlink("/proc/thread-self/ns/mnt")
        for pid in filter(str.isdigit, os.listdir("/proc")):
            with contextlib.suppress(OSError):
                if os.readlink(f"/proc/{pid}/ns/mnt") == own:
                    self.command_lines.add(Path(f"/proc/{pid}/cmdline").read_bytes())

    def has_key(self, content: bytes) -> bool:
        words = obscured_words(content)
        for word in words - self.revealed.keys():
            command = [self.rclone, "--config", os.devnull, "reveal", "--", word[:1000]]
            self.revealed[word] = subprocess.run(command, env={}, capture_output=True, check=False).stdout
        return self.key in content or any(self.key in self.revealed[word] for word in words)

    def leaks(self, directory: Path) -> Iterator[str]:
        """Yields the sampled programs that had the key, and the files below the directory that have it now."""
        yield from (line.partition(b"\0")[0].decode() for line in self.command_lines if self.has_key(line))
        for path in (Path(parent, name) for parent, _, names in os.walk(directory) for name in names):
            with contextlib.suppress(FileNotFoundError):
                if path.is_file() and not path.is_symlink() and self.has_key(path.read_bytes()):
                    yield str(path)

    def sampling(self) -> contextlib.AbstractContextManager[None]:
        self.command_lines.clear()
        return repeating(self.sample, SAMPLE_SECONDS)
