"""An operator at a terminal, who runs a job and then does what quorate prints."""

import re
import shlex
import time
from collections.abc import Callable, Sequence

from nodetool_calls import counted
from quorate import Quorate, Running
from scenarios import say

NAME = "ledger"
MAX_FAILURES = 4
# A job that has no news for this long, with all faults mended, hangs.
HANG_SECONDS = 240
IS_PAUSED = 4

# A command in backticks, or after a colon at the end of a line.
COMMAND = re.compile(r"`(quorate [^`]+)`|: +(quorate [^`]+)$")
READING_VERBS = ("show", "logs", "explain", "watch", "jobs", "topology", "health", "doctor", "backups")
READING_NODE_VERBS = (["node", "show"], ["node", "log"])
EVENT = re.compile(r"\S*\d\d:\d\d:\d\d")
TIMES = re.compile(r"\d\d:\d\d:\d\d|[\d.]+ ?[hms]")


def closing_lines(lines: Sequence[str]) -> list[str]:
    """Returns what quorate has printed after the job's last event."""
    events = [index for index, line in enumerate(lines) if EVENT.match(line)]
    return list(lines[events[-1] if events else 0 :])


def advised_commands(lines: Sequence[str]) -> list[list[str]]:
    """Returns the arguments of each printed command that changes something."""
    commands = (shlex.split(match[1] or match[2])[1:] for line in lines for match in COMMAND.finditer(line))
    return [words for words in commands if words[0] not in READING_VERBS and words[:2] not in READING_NODE_VERBS]


class Console(Quorate):
    """quorate with a saved cluster. As in an operator's shell, a variable names it."""

    cluster_name: str | None = None
    current: Running | None = None

    def environment(self) -> dict[str, str]:
        return super().environment() | ({"QUORATE_CLUSTER": self.cluster_name} if self.cluster_name else {})

    def save_cluster(self, *flags: str) -> None:
        self.call("cluster", "add", NAME, "--seed-host", self.cluster.nodes[0].address, *flags)
        self.cluster_name = NAME
        # Without a warning, which fails a trial, jobs keep to this way.
        with counted(self.cluster) as calls:
            self.succeed("run", "--command", "true", "--stable", "0s", "--host", self.cluster.nodes[0].address)
        assert not calls["status"], f"the ring is not polled over JMX: {calls}"

    def run(self, words: Sequence[str], watch: Callable[[Running], None] = lambda run: None) -> Running:
        """Runs a command to its end. `watch` is called meanwhile, and may take long."""
        say(f"{time.strftime('%H:%M:%S')} quorate {shlex.join(words)}")
        with self.spawn(words[0], [str(self.binary), *words]) as run:
            self.current, news, news_at = run, 0, time.monotonic()
            while run.process.poll() is None:
                watch(run)
                # A line that differs from an earlier one only in its times is no news.
                if (count := len({TIMES.sub("", line) for line in list(run.lines)})) != news:
                    news, news_at = count, time.monotonic()
                assert time.monotonic() < news_at + HANG_SECONDS, f"the job hangs: {run.tail()}"
                time.sleep(0.1)
        return run

    def succeed(self, *words: str) -> Running:
        run = self.run(words)
        run.succeeds(timeout=0)
        return run

    def plan(self, words: list[str]) -> str:
        """Returns the plan of a job as one line."""
        return " ".join(word for line in self.succeed("plan", *words).lines for word in line.split())

    def finish(self, words: list[str]) -> None:
        """Runs a command, and gives its consent if it stops for that."""
        run = self.run(words)
        if run.process.returncode == IS_PAUSED:
            run = self.run(self.next_command(run))
        run.succeeds(timeout=0)

    def next_command(self, run: Running) -> list[str]:
        """Returns the command that quorate advises after a run that has not finished the job."""
        code = run.process.returncode
        lines = self.succeed("show", "last").lines if code < 0 else closing_lines(run.lines)
        commands = advised_commands(lines)
        assert code != 2, f"the command does not run: {run.tail()}"
        assert commands, f"quorate ended with {code}, and names no command: {self.current.tail()}"
        return next((words for words in commands if words[0] == "continue"), commands[0])
