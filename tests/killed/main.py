#!/usr/bin/env python3
"""Kills quorate with SIGKILL at random moments of rolling restarts, over a real sshd, and has it go on; or closes its
terminal, so that another process takes the job over. Nothing may run twice, nothing may be left out, and what nodes
printed must be what they print where nobody is killed."""
from __future__ import annotations

import argparse
import os
import random
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections import Counter
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "bench"))

import machines  # noqa: E402
import ring  # noqa: E402
from sshd import MAX_STARTUPS, Sshd  # noqa: E402
from tests.support.homes import make_home  # noqa: E402

NODES = 6
# What one restart runs on a node, in order.
STEPS = ["disablebinary --force", "drain", "cassandra stop", "cassandra start"]
FLAGS = ["--stable", "200ms", "--round-pause", "200ms", "--service", "service cassandra {verb}"]
# The longest that a process may go on before it is killed, in seconds, and how many of one job are.
LONGEST = 3.0
KILLS = 9
LIMIT = 480


class Successor:
    """A process that took a job over, and is no child of this one."""

    def __init__(self, pid: int):
        self.pid = pid

    def poll(self) -> int | None:
        """0 once it has ended, however it did."""
        process = Path(f"/proc/{self.pid}")
        try:
            state = (process / "stat").read_text().rsplit(")", 1)[1].split()[0]
            # Its first thread may be gone before the others, which have its files open still.
            threads = len(list((process / "task").iterdir()))
        except (FileNotFoundError, ProcessLookupError):
            return 0
        return 0 if state == "Z" and threads == 1 else None

    def wait(self, timeout: float = LIMIT) -> int:
        until = time.monotonic() + timeout
        while self.poll() is None:
            if time.monotonic() > until:
                raise subprocess.TimeoutExpired(str(self.pid), timeout)
            time.sleep(0.02)
        return 0


Process = subprocess.Popen[bytes] | Successor


class Ground:
    """Hosts, and a quorate with a home of its own."""

    def __init__(self, sshd: Sshd, quorate: Path, directory: Path):
        self.sshd, self.quorate, self.directory = sshd, quorate, directory
        self.environment = {**os.environ, "QUORATE_HOME": str(make_home(directory / "home"))}
        self.process: Process | None = None

    def begin(self, words: list[str], log: Path) -> subprocess.Popen[bytes]:
        with log.open("ab") as output:
            self.process = subprocess.Popen(
                [self.quorate, *words], stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                env=self.environment, start_new_session=True,
            )
        return self.process

    def end(self) -> None:
        """Leaves nothing running where a test ends early."""
        if self.process is not None and self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()

    def leave(self, log: Path) -> Process:
        """Closes the terminal of the process. Gives whoever goes on: another process, or the same where it was about
        to end anyway."""
        assert isinstance(self.process, subprocess.Popen)
        said = log.stat().st_size
        self.process.send_signal(signal.SIGHUP)
        self.process.wait(LIMIT)
        taken = re.search(rb"continues in the background as process (\d+)", log.read_bytes()[said:])
        if taken:
            self.process = Successor(int(taken[1]))
        return self.process

    def kill_sessions(self) -> None:
        """The sshd processes of all connections; what nodes run goes on without them."""
        assert self.sshd.process is not None
        children = Path(f"/proc/{self.sshd.process.pid}/task/{self.sshd.process.pid}/children")
        for pid in children.read_text().split():
            try:
                os.kill(int(pid), signal.SIGKILL)
            except ProcessLookupError:
                pass

    def outputs(self, job: str) -> dict[str, bytes]:
        """What is kept of each node's outputs."""
        found = {}
        for address in self.sshd.addresses:
            for name in ("out", "err", "status"):
                found[f"{address} {name}"] = (self.directory / "home" / "jobs" / job / address / name).read_bytes()
        return found


def jobs(ground: Ground) -> set[str]:
    place = ground.directory / "home" / "jobs"
    return {path.name for path in place.iterdir()} if place.exists() else set()


def one_job(ground: Ground, kills: int, dice: random.Random) -> tuple[str, int, int]:
    """A restart of all nodes, the first `kills` processes of which are killed. Gives the job, how many were, and how
    often its terminal was closed before."""
    for address in ground.sshd.addresses:
        (ground.sshd.nodetool / "nodes" / address / "ran").unlink(missing_ok=True)
    before, killed, left = jobs(ground), 0, 0
    log = ground.directory / "log"
    log.unlink(missing_ok=True)
    words = ["restart", "-F", str(ground.sshd.client_config), "--seed-host", ground.sshd.addresses[0], *FLAGS]
    process = ground.begin(words, log)
    until = time.monotonic() + LIMIT
    while killed < kills:
        try:
            process.wait(dice.uniform(0.02, LONGEST))
            break
        except subprocess.TimeoutExpired:
            pass
        if isinstance(process, subprocess.Popen) and jobs(ground) - before and dice.random() < 0.5:
            process = ground.leave(log)
            if isinstance(process, Successor):
                left += 1
                continue
            if process.returncode == 0:
                break
        else:
            os.killpg(process.pid, signal.SIGKILL)
            process.wait()
        killed += 1
        if dice.random() < 0.5:
            ground.kill_sessions()
        made = jobs(ground) - before
        # Killed before there was a job, it is begun anew.
        words = ["continue", made.pop()] if made else words
        process = ground.begin(words, log)
        if words[0] == "continue" and process.poll() not in (None, 0):
            break
    code = process.wait(max(1.0, until - time.monotonic()))
    (job,) = jobs(ground) - before
    if isinstance(process, Successor):
        # What it ended with, nobody is told: whoever has the job go on hears whether it is done.
        code = ground.begin(["continue", job], log).wait(LIMIT)
    said = log.read_text(errors="replace")
    # Killed between its directory and its first record, a job is none.
    if code != 0 and f"there is no job {job}" in said:
        shutil.rmtree(ground.directory / "home" / "jobs" / job)
        return one_job(ground, kills, dice)
    if code != 0 and "has nothing left to run" not in said:
        raise AssertionError(f"exit code {code}:\n{said[-4000:]}")
    return job, killed, left


def check(ground: Ground, job: str, undisturbed: dict[str, bytes]) -> None:
    for address in ground.sshd.addresses:
        lines = machines.ran(ground.sshd.nodetool / "nodes" / address)
        twice = [action for action, count in Counter(action for action, _ in lines).items() if count > 1]
        assert not twice, f"{address} ran {twice} twice"
        steps = [step for _, step in lines]
        assert steps == STEPS, f"{address} ran {steps}"
    for name, text in ground.outputs(job).items():
        assert text == undisturbed[name], f"{name} is\n{text.decode()}\nand was\n{undisturbed[name].decode()}"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--kills", type=int, default=100, help="how many processes are killed in all")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32))
    parser.add_argument("--quorate", type=Path, default=HERE.parent.parent / "target" / "debug" / "quorate")
    args = parser.parse_args()
    print(f"seed {args.seed}", flush=True)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    dice = random.Random(args.seed)
    directory = Path(tempfile.mkdtemp(prefix="quorate-killed-"))
    hosts = ring.make_hosts(dice.randrange(20, 250), NODES)
    nodetool = directory / "nodetool"
    machines.write(nodetool, hosts)
    passed = failed = killed = 0
    ground = None
    try:
        with Sshd(directory / "sshd", nodetool, [host.address for host in hosts], MAX_STARTUPS["raised"]) as sshd:
            ground = Ground(sshd, args.quorate.resolve(), directory)
            job, _, _ = one_job(ground, 0, dice)
            undisturbed = ground.outputs(job)
            check(ground, job, undisturbed)
            while killed < args.kills and not failed:
                job, times, left = one_job(ground, min(KILLS, args.kills - killed), dice)
                killed += times
                try:
                    check(ground, job, undisturbed)
                    passed += 1
                    print(f"job {job}: {times} processes killed, {killed} in all, {left} left", flush=True)
                except AssertionError as error:
                    failed += 1
                    print(f"FAILED job {job}, {times} processes killed, seed {args.seed}: {error}", flush=True)
                    print((directory / "log").read_text(errors="replace")[-6000:])
    finally:
        if ground is not None:
            ground.end()
        shutil.rmtree(directory, ignore_errors=True)
    print(f"{passed} passed, {failed} failed")
    return int(failed > 0)


if __name__ == "__main__":
    sys.exit(main())
