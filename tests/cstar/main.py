#!/usr/bin/env python3
"""Runs the scripts of cstar's documents with cstar 0.9.0 and with quorate, from the same directory and by the same
command lines, over a real sshd. Both have to run the same on the same nodes, and to keep the same of it."""
from __future__ import annotations

import argparse
import dataclasses
import os
import random
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

HERE = Path(__file__).resolve().parent
TESTS = HERE.parent
sys.path.insert(0, str(TESTS / "bench"))

import ring  # noqa: E402
from install import DEFAULT_CACHE, make_venv  # noqa: E402
from sshd import MAX_STARTUPS, Sshd  # noqa: E402
from tests.support.homes import make_home  # noqa: E402

NODES = 6
# Seconds that one call may take.
LIMIT = 480
PROGRAMS = ["nodetool", "sudo", "apt-get", "service", "puppet", "java", "sleep"]
NETSTATS = TESTS / "cassandra" / "samples" / "5.0.4" / "normal" / "netstats.txt"
DOCUMENTED = TESTS.parent / "plugins" / "lib" / "script-header" / "tests" / "scripts"
# A web page lost lines of two of them.
MENDED = TESTS / "scenarios" / "scripts"
# What a script finds.
LOOK = """#!/bin/bash
# C* description: Shows what a script finds
# C* argument: {"option": "--text", "name": "TEXT", "description": "Any text", "required": true}
# C* argument: {"option": "--days", "name": "DAYS", "description": "Days", "default": "7"}
echo "$# arguments, umask $(umask), limit $(ulimit -n), input $(readlink /proc/$$/fd/0), tty $(tty)"
env -0 | sort -z | tr '\\n\\0' '~\\n'
echo "an error" >&2
"""
ODD_TEXT = "a  'b' \"c\" $HOME `id` \\ *\n\td\n"
COMPACTION = '{"class":"LeveledCompactionStrategy","sstable_size_in_mb":"120"}'
# The command lines, most as cstar's documents have them; `continue` is given the job before.
CALLS = [
    ["status"],
    ["clear-snapshots", "--days", "2"],
    ["look", "--text", ODD_TEXT],
    ["upgrade", "--target-version", "3.11.2", "--stop-after", "1"],
    ["continue"],
    ["puppet-upgrade-cassandra", "--puppet-branch=cass-2.2-upgrade"],
    ["change-compaction", "--keyspace-name", "tlp_stress", "--table", "KeyValue"]
    + ["--jmxterm-jar-location", "/usr/share/jmxterm-1.0.0-uber.jar", "--compaction-parameters-json", COMPACTION],
]
# Variables that only one of them sets or that differ. docs/how-to/migrate-from-cstar.md tells
# of each, or nobody reads it.
OWN = re.compile(r"(QUORATE_\w+|SSH_\w+|PWD|OLDPWD|SHLVL|_)=")


@dataclasses.dataclass
class Done:
    """What one call did."""

    # By address: what ran there, in order.
    ran: dict[str, list[str]]
    # The racks of the nodes in the order in which something first ran on each: of a rack, cstar
    # takes any node.
    order: list[str]
    # By address: the lines of each output that was kept.
    kept: dict[str, list[list[str] | None]]


class Side:
    """One of the two: a cluster of its own, and a home directory with the scripts."""

    def __init__(self, name: str, program: list[object], flags: list[str], network: int, directory: Path):
        self.name, self.program, self.flags, self.directory = name, program, flags, directory
        self.hosts = ring.make_hosts(network, NODES)
        self.tools = directory / "tools"
        ring.write(self.tools, self.hosts)
        shutil.copy(NETSTATS, self.tools)
        for program_name in PROGRAMS:
            shutil.copy(HERE / "bin" / "nodetool", self.tools / program_name)
        (self.tools / "version").mkdir()
        for host in self.hosts:
            (self.tools / "version" / host.address).write_text("ReleaseVersion: 3.11.1\n")
        self.sshd = Sshd(directory / "sshd", self.tools, [host.address for host in self.hosts], MAX_STARTUPS["raised"])

    def run(self) -> list[Done]:
        """Makes all calls, one after the other."""
        with self.sshd:
            make_home(self.sshd.client / ".quorate")
            commands = self.sshd.client / ".cstar" / "commands"
            commands.mkdir(parents=True)
            for script in [*DOCUMENTED.iterdir(), *MENDED.iterdir()]:
                # The page put blanks behind `true`, with which cstar reads no command at all.
                (commands / script.name).write_text(re.sub(r" +$", "", script.read_text(), flags=re.MULTILINE))
            (commands / "look").write_text(LOOK)
            for script in commands.iterdir():
                # Whatever the umask is: quorate refuses what others may write to.
                script.chmod(0o644)
            return [self.call(words) for words in CALLS]

    def call(self, words: list[str]) -> Done:
        jobs = self.sshd.client / f".{self.name}" / "jobs"
        before = {path.name for path in jobs.iterdir()} if jobs.exists() else set()
        if words == ["continue"]:
            [job] = [path for path in jobs.iterdir() if not all((path / host.address).exists() for host in self.hosts)]
            words = [*words, job.name]
        else:
            words = [*words, "--seed-host", self.hosts[0].address, "--ssh-pause-time", "0", *self.flags]
        ran = self.tools / "ran"
        ran.unlink(missing_ok=True)
        environment = {key: value for key, value in os.environ.items() if not key.startswith("QUORATE_")}
        environment |= {"HOME": str(self.sshd.client), "BENCH_PORT": str(self.sshd.port), "TERM": "xterm"}
        ended = subprocess.run(
            [*map(str, self.program), *words], env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, timeout=LIMIT,
        )
        logged = (self.sshd.directory / "log").read_text(errors="replace")[-2000:]
        said = f"{ended.stdout.decode(errors='replace')}\nthe end of sshd's log:\n{logged}"
        assert ended.returncode == 0 or "--stop-after" in words, f"{self.name} {words}: {ended.returncode}\n{said}"
        [job] = {path.name for path in jobs.iterdir()} - before or {words[1]}
        lines = [line.split(" ", 1) for line in ran.read_text().splitlines()] if ran.exists() else []
        racks = {host.address: host.rack for host in self.hosts}
        return Done(
            ran={address: [what for at, what in lines if at == address] for address, _ in lines},
            order=[racks[address] for address in dict.fromkeys(address for address, _ in lines)],
            kept={
                host.address: [self.kept(jobs / job / host.address / name) for name in ("out", "err", "status")]
                for host in self.hosts
            },
        )

    def kept(self, file: Path) -> list[str] | None:
        """The lines of an output, but for what isn't the same in two runs of either."""
        if not file.exists():
            return None
        lines = file.read_text().replace(str(self.directory), "DIR").splitlines()
        lines = [line for line in lines if not OWN.match(line)]
        # With `set -x` the parts of a pipe tell in any order that they begin.
        return sorted(lines) if file.name == "err" else lines


def check(words: list[str], cstar: Done, quorate: Done) -> None:
    parts = [(side.ran, side.order, side.kept) for side in (cstar, quorate)]
    if "--stop-after" in words or words == ["continue"]:
        # Which node is the first one is anybody's choice.
        parts = [(sorted(ran.values()), order, sorted(kept.values(), key=str)) for ran, order, kept in parts]
    for expected, found in zip(*parts, strict=True):
        assert found == expected, f"cstar:\n{expected}\nquorate:\n{found}"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--quorate", type=Path, default=TESTS.parent / "target" / "debug" / "quorate")
    parser.add_argument("--cache", type=Path, default=DEFAULT_CACHE, help="where cstar is installed once")
    parser.add_argument("--install-only", action="store_true", help="install cstar, and run no test")
    args = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    python = make_venv(args.cache, HERE / "requirements.txt") / "bin" / "python"
    if args.install_only:
        return 0
    directory = Path(tempfile.mkdtemp(prefix="quorate-cstar-"))
    try:
        linked = directory / "cstar"
        linked.symlink_to(args.quorate.resolve())
        network = random.randrange(20, 250)
        sides = [
            Side("cstar", [python, TESTS / "bench" / "cstar_main.py"], [], network, directory / "one"),
            Side("quorate", [linked], ["--stable", "200ms", "--round-pause", "200ms"], network, directory / "two"),
        ]
        with ThreadPoolExecutor() as pool:
            cstar, quorate = pool.map(Side.run, sides)
    finally:
        shutil.rmtree(directory, ignore_errors=True)
    failed = 0
    for words, expected, found in zip(CALLS, cstar, quorate, strict=True):
        try:
            check(words, expected, found)
            print(f"{words[0]}: the same", flush=True)
        except AssertionError as error:
            failed += 1
            print(f"FAILED {words[0]} differs: {error}", flush=True)
    print(f"{len(CALLS) - failed} passed, {failed} failed")
    return int(failed > 0)


if __name__ == "__main__":
    sys.exit(main())
