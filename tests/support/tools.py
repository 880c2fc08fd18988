"""Installs the tools of the suites into target/tools. Nothing here needs a build of quorate."""

import argparse
import fcntl
import shutil
import sys
import tempfile
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from tests.support.paths import ROOT
from tests.support.processes import run
from tests.support.s3_server import PACKAGES as S3_PACKAGES

DIRECTORY = (ROOT / "target/tools").resolve()
# With Python's default, large libraries spend up to a third of their time in the garbage collector.
GC_THRESHOLD = 200_000


@dataclass(frozen=True)
class Tool:
    fetch: Callable[[Path, list[str]], None]
    packages: list[str]


def with_pip(place: Path, _: list[str]) -> None:
    """Makes the one environment that has pip, since each copy takes seconds."""
    run(sys.executable, "-m", "venv", place)


def from_pypi(place: Path, packages: list[str], bytecode: str = "--no-compile") -> None:
    run(sys.executable, "-m", "venv", "--without-pip", place)
    run(install("pip") / "bin/pip", "--python", place, "install", "--disable-pip-version-check", bytecode, *packages)


def from_npm(place: Path, packages: list[str]) -> None:
    run("npm", "install", "--no-audit", "--no-fund", "--prefix", place, *packages)


def from_conda(place: Path, packages: list[str]) -> None:
    run("micromamba", "create", "--yes", "--no-deps", "--prefix", place, "--channel", "conda-forge", *packages)


def from_debian(place: Path, programs: list[str]) -> None:
    """Unpacks the packages of these programs. Installing them would start a service."""
    for name in programs:
        # Up to Debian 12, the package prometheus also has promtool.
        if not (place / "usr/bin" / name).exists():
            with tempfile.TemporaryDirectory() as directory:
                download = 'apt-get download "$0" || { apt-get update && apt-get download "$0"; }'
                run("sh", "-c", download, name, cwd=Path(directory))
                run("dpkg-deb", "--extract", *Path(directory).glob("*.deb"), place)


PYTEST = "pytest==9.2.0"
CLOUDS = ["boto3==1.45.15", "flask==3.1.3", "flask-cors==6.1.0", "moto[ec2]==5.2.7", "openstacksdk==4.27.0"]
ESLINT = ["eslint@10.17.0", "@eslint/js@10.0.1", "typescript-eslint@8.80.0", "globals@17.16.0"]
TOOLS = {
    "pip": Tool(with_pip, []),
    # It starts so often that compiling all its modules pays.
    "pytest": Tool(partial(from_pypi, bytecode="--compile"), [PYTEST, "pytest-xdist==3.9.0"]),
    "providers": Tool(from_pypi, [PYTEST, *CLOUDS]),
    "schemathesis": Tool(from_pypi, ["schemathesis==4.32.5"]),
    "prometheus": Tool(from_debian, ["prometheus", "promtool"]),
    "s3": Tool(from_conda, list(S3_PACKAGES)),
    "browser": Tool(from_npm, ["playwright-core@1.66.1", "axe-core@4.14.2"]),
    "openid-provider": Tool(from_npm, ["oidc-provider@9.17.0"]),
    "python-lint": Tool(from_pypi, ["mypy==2.5.0", "ruff==0.17.9"]),
    # typescript-eslint does not work with TypeScript 7.
    "node-lint": Tool(from_npm, [*ESLINT, "typescript@6.0", "@types/node@26"]),
}


def is_installed(name: str) -> bool:
    stamp = DIRECTORY / name / "installed"
    return stamp.exists() and stamp.read_text().split() == TOOLS[name].packages


def installed(name: str) -> Path:
    """Returns a tool's directory. A test cannot install it, since its network has no way out."""
    assert is_installed(name), f"{name} is missing or outdated; run: python3 -m tests.support.tools {name}"
    return DIRECTORY / name


def install(name: str) -> Path:
    """Installs a tool unless it is there. Returns its directory."""
    tool, place = TOOLS[name], DIRECTORY / name
    DIRECTORY.mkdir(parents=True, exist_ok=True)
    with place.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not is_installed(name):
            shutil.rmtree(place, ignore_errors=True)
            tool.fetch(place, tool.packages)
            (place / "installed").write_text("\n".join(tool.packages))
    return place


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("tools", nargs="+", choices=TOOLS)
    for name in parser.parse_args().tools:
        install(name)


if __name__ == "__main__":
    main()
