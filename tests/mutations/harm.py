"""Takes the fixes of known faults out again, and measures how soon the search for harm finds each.

    python3 -m tests.mutations.harm [NAME...]
    python3 -m tests.mutations.harm --check     only whether each still finds its text

It builds each faulty binary from a copy of the checkout, in `target/harm`.
"""

import os
import re
import shutil
import subprocess
import sys
from dataclasses import dataclass

from tests.support.paths import ROOT, TARGET

COPY = TARGET / "harm/checkout"
SECONDS = 1800
CARGO = ["env", "RUSTC_WORKSPACE_WRAPPER=clippy-driver", "cargo"]


@dataclass(frozen=True)
class Edit:
    file: str
    old: str
    new: str


FAULTS = {
    "restart-starts-an-empty-node": [
        Edit(
            "host/core/schedule/src/node_checks.rs",
            "let lost = condition.lost_directories(own_stop, now);",
            "let lost = intent.ends_maintenance.then(|| condition.lost_directories(own_stop, now))?;",
        )
    ],
    "job-misses-a-new-mark": [
        Edit("host/engine/src/preflight/new_mark.rs", "for lock in locks {", "for lock in locks.into_iter().take(0) {")
    ],
    "par-takes-no-lock": [
        Edit(
            "host/engine/src/preflight/lease_check.rs",
            "ExecutionSite::Local { nodetool: true, .. }",
            "ExecutionSite::Local { .. }",
        )
    ],
    "copy-hides-the-downtime": [
        Edit(
            "host/core/schedule/src/node_condition.rs",
            "served_age_s.map(shown).or(mark_age_s).max(file_age_s)",
            "file_age_s.or(served_age_s.map(shown))",
        )
    ],
    "restarted-node-is-not-watched": [
        Edit("host/core/schedule/src/scheduler/restart_watch.rs", "(may_restart\n", "(may_restart && false\n")
    ],
    "backup-ignores-a-roll-back": [
        Edit("plugins/lib/backup-store/src/restore_jobs.rs", "restore.state != RestoreState::Prepared", "false")
    ],
    "undo-names-an-empty-snapshot": [
        Edit("plugins/commands/restore/src/roll_back.rs", "if !marked.is_empty() {", "if false {"),
        Edit("plugins/commands/restore/src/download.rs", "empty.contains(at)", "empty.contains(at) && false"),
    ],
}


def applies(edits: list[Edit]) -> bool:
    return all((ROOT / edit.file).read_text().count(edit.old) == 1 for edit in edits)


def update_copy(edits: list[Edit]) -> None:
    """Writes only the files that differ, so that cargo builds no more than it must."""
    listed = subprocess.run(["git", "ls-files", "-z"], cwd=ROOT, check=True, capture_output=True, text=True)
    for name in filter(None, listed.stdout.split("\0")):
        source, target = ROOT / name, COPY / name
        if not source.is_file():
            continue
        content = source.read_bytes()
        for edit in edits:
            if edit.file == name:
                content = content.replace(edit.old.encode(), edit.new.encode())
        if not target.exists() or target.read_bytes() != content:
            target.parent.mkdir(parents=True, exist_ok=True)
            target.write_bytes(content)
            shutil.copymode(source, target)


def search(edits: list[Edit]) -> str | None:
    """Returns the first finding with the faulty binary, after its time."""
    update_copy(edits)
    build = ["build", "--quiet", "--workspace", "--bin", "quorate", "--test", "children"]
    # Clippy rightly warns of the faults, and its warnings would fail the suite.
    command = [*CARGO, *build, "--target-dir", str(COPY / "target")]
    built = subprocess.run(command, cwd=COPY, check=False, stderr=subprocess.PIPE, text=True)
    if built.returncode != 0:
        sys.exit(built.stderr)
    settings = {"QUORATE_BIN": str(COPY / "target/debug/quorate"), "QUORATE_SECONDS": str(SECONDS)}
    # Each of the two searches gets half of the usual lanes.
    settings["QUORATE_LANES"] = str(2 * len(os.sched_getaffinity(0)))
    output = run_test("harm::soak::sample", settings).stdout
    print(output)
    found = re.search(r"^found (after .*)", output, flags=re.MULTILINE)
    script = re.search(r"^# (/.*\.txt)$", output, flags=re.MULTILINE)
    if not (found and script):
        return None
    replay = {"QUORATE_SCRIPT": script.group(1)}
    if (clean := run_test("harm::scripts", replay)).returncode != 0:
        sys.exit(f"{clean.stdout}{script.group(1)} also fails without the fault")
    # A rare race passes the replay above by chance.
    if run_test("harm::scripts", replay | settings).returncode == 0:
        sys.exit(f"{script.group(1)} does not repeat its harm, so that may have another cause")
    return found.group(1)


def run_test(name: str, settings: dict[str, str]) -> subprocess.CompletedProcess[str]:
    test = [*CARGO, "test", "--quiet", "--workspace", "--test", "scenarios", "--", "--ignored", name]
    return subprocess.run(test, cwd=ROOT, env=os.environ | settings, check=False, stdout=subprocess.PIPE, text=True)


def main(arguments: list[str]) -> int:
    only_checks = arguments == ["--check"]
    names = list(FAULTS) if only_checks else arguments or list(FAULTS)
    if unknown := set(names) - set(FAULTS):
        sys.exit(f"there is no fault {', '.join(sorted(unknown))}; choose from {', '.join(FAULTS)}")
    failed = 0
    for name in names:
        if not applies(FAULTS[name]):
            failed += 1
            print(f"FAILED {name}: its text is not in the source exactly once")
        elif not only_checks:
            finding = search(FAULTS[name])
            failed += finding is None
            print(f"ok {name}: {finding}" if finding else f"FAILED {name}: not found", flush=True)
    print(f"{len(names) - failed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
