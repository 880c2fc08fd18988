"""Checks that no cost of backups, restores and repairs grows faster than the work. README.md has the method."""

import argparse
import hashlib
import json
import shutil
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field, replace
from pathlib import Path

from accounting import enter_namespaces, measure_job, memory_disk
from backup_data import FILES_PER_SSTABLE, NodeFiles, clone_backup, finished_tags
from bucket import Bucket, StoredObject
from cluster import add_binary, told
from install import Missing
from simulated import RUNS, Simulator, simulator

sys.path.append(str(Path(__file__).resolve().parents[2]))

from tests.support.homes import make_home
from tests.support.processes import exit_on_sigterm


@dataclass(frozen=True)
class Size:
    tables: int
    nodes: int
    backups: int
    # The SSTable files of the first node, if it has more than one SSTable in each table.
    large_node: int = 0

    def files(self) -> list[int]:
        usual = self.tables * FILES_PER_SSTABLE
        return [self.large_node or usual] + [usual] * (self.nodes - 1)


def vary(base: Size, large: Size) -> dict[str, Size]:
    return {
        "base": base,
        "tables": replace(base, tables=large.tables),
        "backups": replace(base, backups=large.backups),
        "files": replace(base, large_node=large.large_node),
        "nodes": replace(base, nodes=large.nodes),
    }


CASES = vary(Size(50, 10, 30), Size(500, 100, 365, 50_000))
TOY_CASES = vary(Size(2, 3, 2), Size(6, 6, 20, 1500))
# The cases in which a step has more work than in the base case.
STEPS = {
    "first": ["tables", "files", "nodes"],
    "next": ["tables", "files", "nodes", "backups"],
    "list": ["nodes", "backups"],
    "purge": ["tables", "files", "nodes", "backups"],
    "restore": ["tables", "files", "nodes"],
    "repair": ["tables", "files", "nodes"],
}
# For each figure, the factor that is allowed for noise, and the least base that can be measured.
FIGURES = {
    "programs": (1.1, 50),
    "JVMs": (1.1, 1),
    "requests": (1.1, 1),
    "host CPU s": (1.25, 0.5),
    "nodes' CPU s": (1.25, 0.5),
    "host MiB": (1.25, 1),
    "node MiB": (1.25, 16),
    "temporary MiB": (1.25, 1),
    "data disks MiB": (1.25, 1),
}
STORE = ["--store", "s3://bench"]
# More nodes at once would only wait for this machine's cores, and poll meanwhile.
PACE = ["--max-concurrency", "2"]


def work_ratio(step: str, case: str, figure: str, cases: dict[str, Size]) -> float:
    size, base = cases[case], cases["base"]
    if case not in STEPS[step] or (figure == "JVMs" and case != "nodes"):
        return 1
    if case == "files" and figure in ("node MiB", "temporary MiB"):
        return max(size.files()) / max(base.files())
    return sum(size.files()) / sum(base.files()) * size.backups / base.backups


class Results:
    """The runs of one binary. Each is appended to a file as a line of JSON."""

    def __init__(self, file: Path, quorate: Path) -> None:
        with quorate.open("rb") as binary:
            self.file, self.binary = file, hashlib.file_digest(binary, "sha256").hexdigest()
        file.touch()

    def runs(self, size: Size, step: str) -> list[dict[str, float]]:
        rows = map(json.loads, self.file.read_text().splitlines())
        return [row["figures"] for row in rows if row["run"] == [self.binary, vars(size), step]]

    def add(self, size: Size, step: str, figures: dict[str, float], programs: dict[str, int]) -> None:
        row = {"run": [self.binary, vars(size), step], "figures": figures, "programs": programs}
        with self.file.open("a") as file:
            print(json.dumps(row), file=file)
        print(f"  {step}:", ", ".join(f"{name} {round(value, 2)}" for name, value in figures.items()), flush=True)


@dataclass
class Case:
    """A running cluster. Each step first makes the state that it needs, so that it can be repeated."""

    size: Size
    cluster: Simulator
    bucket: Bucket
    nodes: list[NodeFiles]
    temporary_disks: list[Path]
    results: Results
    # The store with the kept backups, and with one more.
    kept: dict[str, StoredObject] = field(default_factory=dict)
    after_next: dict[str, StoredObject] = field(default_factory=dict)
    newest_tag: str = ""

    @contextmanager
    def job(self, step: str, *words: str) -> Iterator[None]:
        """Runs a job, and saves its figures if the block's checks pass."""
        before = self.bucket.requests
        figures, programs = measure_job(self.cluster, [*words, *PACE], self.nodes[0].root, self.temporary_disks)
        figures["requests"] = self.bucket.requests - before
        yield
        self.results.add(self.size, step, figures, programs)

    def run_first(self) -> None:
        self.bucket.reset({})
        for node in self.nodes:
            node.forget_digests()
        with self.job("first", "backup", *STORE):
            assert len(finished_tags(self.bucket)) == 1, "the backup is not finished"

    def run_next(self) -> None:
        if not self.kept:
            if not self.bucket.objects:
                self.run_first()
            clone_backup(self.bucket, self.size.backups - 1)
            self.kept = dict(self.bucket.objects)
            for node in self.nodes:
                node.churn()
        self.bucket.reset(self.kept)
        old_tags = finished_tags(self.bucket)
        with self.job("next", "backup", *STORE):
            (self.newest_tag,) = finished_tags(self.bucket) - old_tags
        self.after_next = dict(self.bucket.objects)

    def reset_store(self) -> None:
        if not self.after_next:
            self.run_next()
        self.bucket.reset(self.after_next)

    def run_list(self) -> None:
        self.reset_store()
        with self.job("list", "backups", "list", *STORE):
            rows = [line.split() for line in self.cluster.output.read_text().splitlines()]
            assert finished_tags(self.bucket) <= {row[0] for row in rows if "complete" in row}, rows

    def run_purge(self) -> None:
        self.reset_store()
        with self.job("purge", "backups", "purge", *STORE, "--keep-last", str(self.size.backups)):
            assert len(finished_tags(self.bucket)) == self.size.backups, "the purge must remove one backup"
            swept = {Path(key).parent for key in self.after_next.keys() - self.bucket.objects.keys() if "/data/" in key}
            assert len(swept) == self.size.nodes, "the purge must delete objects of each node"

    def run_restore(self) -> None:
        self.reset_store()
        rows = [node.rows() for node in self.nodes]
        for node in self.nodes:
            node.empty()
        flags = ["--tag", self.newest_tag, "--table", "shop", "--yes-through", "load", "--stable", "0s"]
        with self.job("restore", "restore", *STORE, *flags):
            assert [node.rows() for node in self.nodes] == rows, "the restored rows differ"

    def run_repair(self) -> None:
        with self.job("repair", "repair", "--table", "shop", "--intensity", "1"):
            assert "repair of shop" in self.cluster.output.read_text(), self.cluster.output.read_text()


@contextmanager
def start_case(quorate: Path, size: Size, home: Path, bucket: Bucket, results: Results) -> Iterator[Case]:
    with ExitStack() as stack:
        disk = stack.enter_context(memory_disk(home.with_name("nodes")))
        # The simulator begins with two tables.
        flags = ["--extra-tables", str(size.tables - 2)] if size.tables > 2 else []
        cluster = stack.enter_context(simulator(quorate, (1, 1, size.nodes), *flags, directory=disk))
        cluster.environment["QUORATE_HOME"] = str(home)
        (root,) = disk.glob("*/nodes")
        nodes = [NodeFiles(root / str(at)) for at in range(size.nodes)]
        temporary_disks = [stack.enter_context(memory_disk(node.root / "temporary")) for node in nodes]
        for node, temporary, files in zip(nodes, temporary_disks, size.files(), strict=True):
            node.prepare(bucket, temporary)
            node.fill(files)
        bucket.reset({})
        stack.callback(shutil.rmtree, make_home(home))
        # Compiles the plugins.
        restore = ["restore", "--tag", "any", "--table", "shop", *STORE]
        for words in (["backup", *STORE], ["backups", "list", *STORE], restore, ["repair"]):
            command = [str(quorate), "plan", *words, *cluster.login]
            plan = subprocess.run(command, env=cluster.environment, capture_output=True, text=True, check=False)
            assert plan.returncode == 0, plan.stderr
        yield Case(size, cluster, bucket, nodes, temporary_disks, results)


def report(results: Results, cases: dict[str, Size], chosen: list[str], steps: list[str]) -> int:
    """Prints the medians and their ratios. Returns the number of figures that grow faster than the work."""
    print(f"\n| step | case | runs | work | {' | '.join(FIGURES)} |\n| --- | --- |{' ---: |' * (len(FIGURES) + 2)}")
    passed, failures = 0, []
    for step in steps:
        base_runs = results.runs(cases["base"], step)
        for case in chosen:
            runs = results.runs(cases[case], step)
            cells = [step, case, str(len(runs)), f"×{work_ratio(step, case, 'requests', cases):.1f}"]
            for figure, (noise, least) in FIGURES.items():
                value, base = (statistics.median(run[figure] for run in some) for some in (runs, base_runs))
                cells.append(f"{round(value, 2):,}" + (f" (×{value / base:.1f})" if base and case != "base" else ""))
                work = work_ratio(step, case, figure, cases)
                if value > max(base, least) * work * noise:
                    failures.append(f"FAILED {step}, {case}: {figure} {cells[-1]}, but the work is ×{work:.1f}")
                elif case != "base":
                    passed += 1
            print(f"| {' | '.join(cells)} |")
    print("", *failures, f"{passed} passed, {len(failures)} failed", sep="\n")
    return len(failures)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    add_binary(parser)
    parser.add_argument("--cases", nargs="+", choices=CASES, default=CASES, help="run only these, and base")
    parser.add_argument("--steps", nargs="+", choices=STEPS, default=STEPS, help="run only these, and what they need")
    parser.add_argument("--runs", type=int, default=RUNS, help="runs for each median (default: %(default)s)")
    parser.add_argument("--results", type=Path, help="save each run in this file, and reuse those of the same binary")
    parser.add_argument("--toy", action="store_true", help="use tiny sizes, to try the benchmark itself")
    args = parser.parse_args()
    if args.runs < 1:
        parser.error("--runs must be at least 1")
    for program in (args.quorate, "rclone", "unshare", "ip"):
        if not shutil.which(program):
            raise Missing(f"there is no program {program}")
    enter_namespaces()
    exit_on_sigterm()
    cases, bucket = TOY_CASES if args.toy else CASES, Bucket()
    chosen = [case for case in cases if case == "base" or case in args.cases]
    steps = [step for step in STEPS if step in args.steps]
    with tempfile.TemporaryDirectory(prefix="quorate-bench-") as directory:
        results = Results(args.results or Path(directory, "results"), args.quorate)
        for size in (cases[case] for case in chosen):
            if all(len(results.runs(size, step)) >= args.runs for step in steps):
                continue
            print(size, flush=True)
            with start_case(args.quorate.absolute(), size, Path(directory, "home"), bucket, results) as case:
                for step in steps:
                    while len(results.runs(size, step)) < args.runs:
                        getattr(case, f"run_{step}")()
        if report(results, cases, chosen, steps):
            sys.exit(1)


if __name__ == "__main__":
    sys.exit(told(main))
