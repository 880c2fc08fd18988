"""A release's binary, package and command line. As a program, it builds the released package from git."""

import os
import re
import shlex
import shutil
import subprocess
import tempfile
from collections.abc import Mapping
from pathlib import Path

from tests.support.homes import environment, make_home
from tests.support.paths import ROOT, TARGET
from tests.support.processes import Process, run
from tests.support.waits import PATIENCE

# The last release with an older schema: the tests expect a migration, and translated answers.
RELEASED = "93571e54"
RELEASED_PACKAGE = TARGET / f"released/{RELEASED}.deb"


class Release:
    """`file` is a binary or a .deb. Without a commit, its source is this checkout."""

    def __init__(self, file: Path, directory: Path, commit: str | None) -> None:
        self.file, self.directory, self.commit = file, directory, commit
        self.binary = directory / "usr/bin/quorate"
        self.binary.parent.mkdir(parents=True)
        if file.suffix == ".deb":
            run("dpkg-deb", "--extract", file, directory)
        else:
            shutil.copy(file, self.binary)

    def source(self, path: str) -> str:
        return run("git", "show", f"{self.commit}:{path}", cwd=ROOT) if self.commit else (ROOT / path).read_text()

    def write_package(self, target: Path) -> None:
        """Writes the .deb. A bare binary gets the server's files and the script that `cargo xtask dist` adds."""
        if self.file.suffix == ".deb":
            shutil.copy(self.file, target)
            return
        recipe = self.source("host/xtask/src/dist/contents.rs")
        places = re.findall(r'\("(host/server/\S+)", "(\S+)"\)', recipe)
        files = {f"usr/{place}": self.source(path) for path, place in places}
        [script] = re.findall(r'AFTER_INSTALL: &str = "\\\n(.*?)";', recipe, re.DOTALL)
        files["DEBIAN/postinst"] = f"#!/bin/sh\nset -e\n{script}"
        files["DEBIAN/control"] = (
            f"Package: quorate\nVersion: {1 if self.commit else 2}\nArchitecture: all\n"
            "Maintainer: The quorate project\nDescription: A build under test\n"
        )
        for name, text in files.items():
            (self.directory / name).parent.mkdir(parents=True, exist_ok=True)
            (self.directory / name).write_text(text)
        (self.directory / "DEBIAN/postinst").chmod(0o755)
        run("dpkg-deb", "-Znone", "--build", self.directory, target)


class CommandLine:
    """An operator's `quorate`, which works through a server."""

    def __init__(self, release: Release, directory: Path, login: Mapping[str, str]) -> None:
        self.binary, self.directory = release.binary, directory
        self.env = environment(make_home(directory / f"operator-{release.directory.name}")) | dict(login)

    def __call__(self, line: str, shows: str = "", code: int = 0) -> str:
        """Runs a line, and checks its exit code and a part of its output. Returns its standard output."""
        done = subprocess.run(
            [self.binary, *shlex.split(line)],
            env=self.env, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=PATIENCE, check=False,
        )
        text = done.stdout + done.stderr
        assert done.returncode == code and shows in text, f"quorate {line}: exit status {done.returncode}\n{text}"
        return done.stdout

    def start(self, line: str) -> Process:
        words = shlex.split(line)
        process = Process(self.directory / f"{words[0]}.log")
        process.spawn([self.binary, *words], self.env)
        return process


def build_released_package() -> None:
    with tempfile.TemporaryDirectory(prefix="quorate-") as name:
        run("git", "clone", "--no-checkout", ROOT, name)
        run("git", "checkout", RELEASED, cwd=Path(name))
        env = {key: value for key, value in os.environ.items() if key != "RUSTUP_TOOLCHAIN"}
        env["CARGO_TARGET_DIR"] = f"{name}/target"
        # The release names an older Rust, which rustup may not install unasked.
        subprocess.run(["rustup", "toolchain", "install"], cwd=name, env=env, check=True)
        subprocess.run(["cargo", "xtask", "dist"], cwd=name, env=env, check=True)
        [built] = Path(name).glob("target/dist/*.deb")
        RELEASED_PACKAGE.parent.mkdir(parents=True, exist_ok=True)
        Path(shutil.copy(built, RELEASED_PACKAGE.with_suffix(".part"))).rename(RELEASED_PACKAGE)


if __name__ == "__main__" and not RELEASED_PACKAGE.exists():
    build_released_package()
