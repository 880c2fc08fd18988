"""Installs this commit with `cargo install --git` from a local URL, outside the checkout."""

import argparse
import shlex
import subprocess
import sys
from pathlib import Path

from tests.packages.harness import assert_runs_demo, new_cargo_home, new_user, run_tests
from tests.support.paths import ROOT
from tests.support.processes import run

TARGET = "wasm32-wasip2"


def missing_target_names_the_fix(directory: Path) -> None:
    """Builds with a toolchain that has only the machine's own target, as a new rustup has."""
    sysroot = Path(run("rustc", "--print", "sysroot", cwd=ROOT).strip())
    host = run("rustc", "--print", "host-tuple", cwd=ROOT).strip()
    targets = directory / "sysroot/lib/rustlib"
    targets.mkdir(parents=True)
    (targets / host).symlink_to(sysroot / "lib/rustlib" / host)
    rustc = directory / "rustc"
    line = shlex.join([str(sysroot / "bin/rustc"), "--sysroot", str(directory / "sysroot")])
    rustc.write_text(f'#!/bin/sh\nexec {line} "$@"\n')
    rustc.chmod(0o755)
    words = ["env", f"RUSTC={rustc}", "cargo", "build", "--locked", "--package", "quorate-bundled"]
    built = subprocess.run([*words, "--target-dir", directory], cwd=ROOT, capture_output=True, text=True, check=False)
    assert built.returncode != 0 and f"rustup target add {TARGET}" in built.stderr, built.stderr


def installed_binary_runs_demo(directory: Path, root: Path) -> None:
    assert run("git", "status", "--porcelain", cwd=ROOT) == "", "commit your changes: the build is of the commit"
    env = new_cargo_home(directory / "cargo")
    commit = run("git", "rev-parse", "HEAD", cwd=ROOT).strip()
    # Outside the checkout, so that its toolchain file and cargo settings do not apply.
    words = ["cargo", "install", "--locked", "--git", ROOT.as_uri(), "--rev", commit, "quorate-cli"]
    assert subprocess.run([*words, "--force", "--root", root], cwd=directory, env=env, check=False).returncode == 0
    assert [file.name for file in (root / "bin").iterdir()] == ["quorate"]
    assert_runs_demo([root / "bin/quorate"], directory, new_user(directory / "home"))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--root", type=Path, required=True, help="the directory to install into")
    root = parser.parse_args().root.absolute()
    return run_tests(
        {
            "missing_target_names_the_fix": missing_target_names_the_fix,
            "installed_binary_runs_demo": lambda directory: installed_binary_runs_demo(directory, root),
        }
    )


if __name__ == "__main__":
    sys.exit(main())
