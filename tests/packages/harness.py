"""What the tests of the packages share: the built files, the demo, and counting results."""

import os
import shutil
import tempfile
import traceback
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

from tests.support.paths import ROOT, TARGET
from tests.support.processes import run

DIST = TARGET / "dist"
SYSTEM_PATH = "/usr/sbin:/usr/bin:/sbin:/bin"

Word = str | Path
# A test gets an empty directory outside the checkout.
Test = Callable[[Path], None]


def package(pattern: str) -> Path:
    """Returns the one matching file that `cargo xtask dist` has built."""
    found = list(DIST.glob(pattern))
    assert len(found) == 1, f"expected one {pattern} in {DIST}, found {len(found)}; run cargo xtask dist"
    return found[0]


def unpack_tarball(directory: Path) -> Path:
    """Unpacks the tarball as docs/install.md says. Returns the binary."""
    run("tar", "-xf", package("*.tar.gz"), "-C", directory, "--strip-components=1", "--no-overwrite-dir")
    return directory / "bin/quorate"


def new_user(home: Path) -> dict[str, str]:
    """Returns the environment of a user who has neither Rust nor any state of quorate."""
    home.mkdir(exist_ok=True)
    return {"PATH": SYSTEM_PATH, "HOME": str(home), "USER": "ann"}


def new_cargo_home(home: Path) -> dict[str, str]:
    """Returns this environment with a cargo home that has only this machine's cargo settings."""
    home.mkdir()
    settings = Path(os.environ.get("CARGO_HOME") or Path.home() / ".cargo") / "config.toml"
    if settings.exists():
        shutil.copy(settings, home)
    of_this_checkout = ("CARGO_TARGET_DIR", "RUSTUP_TOOLCHAIN")
    inherited = {name: value for name, value in os.environ.items() if name not in of_this_checkout}
    return {**inherited, "CARGO_HOME": str(home)}


def assert_runs_demo(quorate: Sequence[Word], cwd: Path, env: Mapping[str, str]) -> None:
    """Checks that a binary names this checkout's commit, and restarts the demo's cluster."""
    commit, date = run("git", "log", "-1", "--format=%H %cs", cwd=ROOT).split()
    version = run(*quorate, "--version", cwd=cwd, env=env)
    assert version.endswith(f" ({commit[:8]} {date})\n"), f"not built from {commit[:8]}: {version}"
    output = run(*quorate, "demo", cwd=cwd, env=env)
    assert "all 18 nodes done" in output, output


def run_tests(tests: Mapping[str, Test]) -> int:
    """Runs the tests and prints their count. Returns the exit code."""
    failed = 0
    for name, test in tests.items():
        with tempfile.TemporaryDirectory(prefix="quorate-") as directory:
            try:
                test(Path(directory))
                print(f"ok {name}", flush=True)
            except (AssertionError, OSError):
                failed += 1
                print(f"FAILED {name}\n{traceback.format_exc()}", flush=True)
    print(f"{len(tests) - failed} passed, {failed} failed")
    return int(failed > 0)
