"""Whether a long job takes more and more: memory and open files of quorate, files on the node."""
from __future__ import annotations

import argparse
import json
import os
import shutil
import sqlite3
import subprocess
import sys
import time
from hashlib import sha256
from pathlib import Path

from cluster import Cluster, add_binary, cluster, told
from install import HERE, Missing
from measure import PAGE

PLUGINS = HERE.parent / "hostile-plugins"
# The most that a job's memory may grow from a tenth of its actions to the last, as a factor.
GROWTH = 1.2


def endless() -> bytes:
    """A command that asks for actions without end."""
    words = ["cargo", "build", "--release", "--locked", "--example", "acts", "--target", "wasm32-wasip2"]
    subprocess.run([*words, "--target-dir", "target"], cwd=PLUGINS, check=True)
    return (PLUGINS / "target/wasm32-wasip2/release/examples/acts.wasm").read_bytes()


def job_that_began(ground: Cluster, component: bytes, actions: int) -> str:
    """A job that has only begun, with this component in place of `run`, which may ask for so many actions."""
    seed = [*ground.login(), "--seed-host", ground.sshd.addresses[0]]
    ground.seconds([ground.quorate, "run", *seed, "--impact", "none", "--command", "true"])
    # What it left on the node belongs to the actions of `run`.
    shutil.rmtree(ground.sshd.homes / ground.sshd.addresses[0] / ".quorate")
    digest = sha256(component).hexdigest()
    (ground.home / "components" / f"{digest}.wasm").write_bytes(component)
    with sqlite3.connect(ground.home / "state.db") as database:
        job, body = database.execute("SELECT job, body FROM record WHERE seq = 0").fetchone()
        stamped = json.loads(body)
        stamped["record"]["created"]["command"].update(digest=digest, limits=[f"actions={actions}"])
        database.execute("UPDATE record SET body = ? WHERE seq = 0", [json.dumps(stamped)])
        database.execute("DELETE FROM record WHERE seq > 0")
    return job


def actions(ground: Cluster) -> int:
    with sqlite3.connect(ground.home / "state.db") as database:
        return database.execute("SELECT count(*) FROM record WHERE instr(substr(body, 1, 60), 'intended')").fetchone()[0]


def inodes(directory: Path) -> int:
    return 1 + sum(1 for _ in directory.rglob("*")) if directory.exists() else 0


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--actions", type=int, default=10_000)
    add_binary(parser)
    args = parser.parse_args()
    component = endless()
    with cluster(1, args.quorate) as ground:
        job = job_that_began(ground, component, args.actions)
        print("| actions | memory | open files | seconds |\n| ---: | ---: | ---: | ---: |")
        words = [ground.quorate, "continue", job]
        with (ground.directory / "output").open("wb") as output:
            process = subprocess.Popen(
                words, env=ground.environment, stdin=subprocess.DEVNULL, stdout=output, stderr=output
            )
        began, step = time.monotonic(), args.actions // 10
        wanted, found = step, []
        while process.poll() is None:
            time.sleep(1)
            done = actions(ground)
            if done >= wanted and process.poll() is None:
                place = Path(f"/proc/{process.pid}")
                memory = int((place / "statm").read_text().split()[1]) * PAGE / 2**20
                files = len(os.listdir(place / "fd"))
                found.append((memory, files))
                print(f"| {done} | {memory:.1f} MiB | {files} | {time.monotonic() - began:.0f} |", flush=True)
                wanted += step
        (first, before), (last, after) = found[0], found[-1]
        if last > first * GROWTH or after > before:
            raise SystemExit(f"it takes more and more: {found}")
        said = (ground.directory / "output").read_text()
        if "remote command limit" not in said:
            raise Missing(f"the job didn't come to its limit: {said}")
        records = ground.home / "state.db"
        print(f"journal: {records.stat().st_size / args.actions / 1000:.2f} kB an action")
        node = ground.sshd.homes / ground.sshd.addresses[0] / ".quorate"
        print(f"inodes on the node: {inodes(node)}", end="")
        ground.seconds([ground.quorate, "cleanup-jobs", "--max-job-age", "0"])
        print(f", {inodes(node / 'actions')} below `actions` after cleanup-jobs")


if __name__ == "__main__":
    sys.exit(told(main))
