"""Running programs, to their end or in the background."""

import re
import signal
import subprocess
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Self

from tests.support.waits import PATIENCE, wait_for


def exit_on_sigterm() -> None:
    """Lets this program clean up when it is terminated."""
    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))


def run(*words: str | Path, cwd: Path | None = None, env: Mapping[str, str] | None = None) -> str:
    """Runs a program that must succeed. Returns its standard output."""
    ended = subprocess.run(
        words, cwd=cwd, env=env, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False
    )
    line = " ".join(map(str, words))
    assert ended.returncode == 0, f"{line}: exit status {ended.returncode}\n{ended.stdout}{ended.stderr}"
    return ended.stdout


class Process:
    """A background program whose output is appended to a file. `with` kills it at the end."""

    def __init__(self, log_file: Path) -> None:
        self.log_file = log_file
        self.process: subprocess.Popen[bytes] | None = None
        self._log_offset = 0

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()

    def spawn(self, words: Sequence[str | Path], env: Mapping[str, str] | None = None) -> None:
        assert not self.is_running(), "it runs already"
        self.log_file.parent.mkdir(parents=True, exist_ok=True)
        with self.log_file.open("ab") as log:
            self._log_offset = log.tell()
            self.process = subprocess.Popen(words, env=env, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def is_running(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def log(self) -> str:
        """Returns the output of all starts."""
        return self.log_file.read_text(errors="replace")

    def wait_for_log(self, pattern: str, seconds: float = PATIENCE) -> re.Match[str]:
        """Waits until the output since the last start matches a pattern."""

        def find() -> re.Match[str] | None:
            was_running = self.is_running()
            text = self.log_file.read_bytes()[self._log_offset :].decode(errors="replace")
            found = re.search(pattern, text)
            assert found or was_running, f"the program ended without printing {pattern!r}:\n{text}"
            return found

        return wait_for(f"{pattern!r} in {self.log_file}", find, seconds)

    def send_signal(self, number: int) -> None:
        assert self.process is not None
        self.process.send_signal(number)

    def kill(self) -> None:
        """Ends the program as `kill -9` does."""
        if self.process is not None:
            self.process.kill()
            self.process.wait()

    def stop(self) -> int:
        """Ends the program with SIGTERM. Returns its exit code."""
        assert self.process is not None
        self.process.send_signal(signal.SIGTERM)
        try:
            return self.process.wait(PATIENCE)
        finally:
            self.kill()
