"""Builds this commit's packages again in another place, and compares them with those of `cargo xtask dist`."""

import subprocess
import sys
from pathlib import Path

from tests.packages.harness import new_cargo_home, package, run_tests
from tests.support.paths import ROOT
from tests.support.processes import run


def second_build_is_identical(directory: Path) -> None:
    """The second builder has other paths, another umask and time zone, and a script of their own."""
    assert run("git", "status", "--porcelain", cwd=ROOT) == "", "commit your changes: the second build is a clone"
    first = package("SHA256SUMS").read_text()
    clone = directory / "another checkout"
    run("git", "clone", "--quiet", ROOT, clone)
    scripts = directory / "quorate-home/commands"
    scripts.mkdir(parents=True)
    (scripts / "builders-own").write_text("#!/bin/sh\n# C* description: Must not be packed\ntrue\n")
    (scripts / "builders-own").chmod(0o755)
    env = {**new_cargo_home(directory / "cargo"), "QUORATE_HOME": str(scripts.parent), "TZ": "Pacific/Auckland"}
    built = subprocess.run(["cargo", "xtask", "dist"], cwd=clone, env=env, umask=0o077, check=False)
    assert built.returncode == 0
    second = (clone / "target/dist/SHA256SUMS").read_text()
    assert first == second, f"the first build:\n{first}the second build:\n{second}"
    print(first, end="")


if __name__ == "__main__":
    sys.exit(run_tests({"second_build_is_identical": second_build_is_identical}))
