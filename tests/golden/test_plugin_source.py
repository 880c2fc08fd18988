"""Checks that the plugin source of each release builds against today's SDKs and `plugins/lib`.

Rust and Go are type-checked for WebAssembly. Python and JavaScript have no compiler that would notice a missing
item, so the release's tests run instead, as do those of Go.

All releases share the build directories, so that today's libraries are compiled once.
"""

import os
import shutil
import subprocess
import sys
import tarfile
import tomllib
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from tests.support.paths import ROOT, TARGET

RUST_EXAMPLE = """\
[package]
name = "example-{number}"
edition = "2024"

[dependencies]
quorate-sdk.workspace = true
"""


def run(directory: Path, *words: str, **variables: str) -> None:
    subprocess.run(words, cwd=directory, env=os.environ | variables, check=True)


def examples(release: Path, language: str) -> list[Path]:
    found = [*release.glob(f"sdk/templates/{language}-*"), *release.glob(f"tests/*-plugins/{language}")]
    assert found, f"the archive has no plugin in {language}"
    return sorted(found)


def is_unchanged(release: Path, folder: Path) -> bool:
    """Returns whether this checkout has every file of a released folder, with the same content."""
    files = [(file, ROOT / file.relative_to(release)) for file in folder.rglob("*") if file.is_file()]
    return all(today.is_file() and today.read_bytes() == file.read_bytes() for file, today in files)


def unchanged_crates(release: Path) -> list[str]:
    """Returns the names of the crates that the ordinary build of `plugins` compiles from the same source."""
    manifests = [*release.glob("plugins/*/Cargo.toml"), *release.glob("plugins/*/*/Cargo.toml")]
    unchanged = [manifest for manifest in manifests if is_unchanged(release, manifest.parent)]
    return sorted(tomllib.loads(manifest.read_text())["package"]["name"] for manifest in unchanged)


def check_rust(release: Path) -> None:
    """Checks the released commands, strategies and libraries as users of today's libraries."""
    plugins = release / "plugins"
    manifest = (plugins / "Cargo.toml").read_text()
    for old, new in [
        ('"../sdk/rust", "../sdk/rust/derive"', '"examples/*"'),
        ('path = "', f'path = "{ROOT}/plugins/'),
        # A released library and today's have the same name.
        ('\nversion = "', '\nversion = "0.0.0-'),
    ]:
        assert old in manifest, old
        manifest = manifest.replace(old, new)
    # Only with today's profiles can cargo reuse the macros of the other builds.
    current = (ROOT / "plugins/Cargo.toml").read_text()
    manifest = manifest[: manifest.index("\n[profile.")] + current[current.index("\n[profile.") :]
    (plugins / "Cargo.toml").write_text(manifest)
    # This library does not use the SDK, and names every field of `Manifest`, which
    # compatibility.md tells plugins not to do. The plugin `script` is checked against today's.
    shutil.rmtree(plugins / "lib/script-header")
    skipped = [f"--exclude={name}" for name in unchanged_crates(release)]
    for number, example in enumerate(examples(release, "rust")):
        package = shutil.copytree(example, plugins / f"examples/{number}")
        (package / "Cargo.toml").write_text(RUST_EXAMPLE.format(number=number))
    shutil.copy(ROOT / "plugins/Cargo.lock", plugins)
    check = ["cargo", "check", "--quiet", "--keep-going", "--manifest-path", f"{plugins}/Cargo.toml"]
    # A new lint or deprecation is no break.
    variables = {"RUSTC_WORKSPACE_WRAPPER": "", "CARGO_INCREMENTAL": "0"}
    # The build of the bundled components already has the macros.
    components = ["--profile", "quick", "--target-dir", f"{TARGET}/debug/build/quorate-components"]
    run(ROOT, *check, *components, "--workspace", *skipped, "--target", "wasm32-wasip2", **variables)
    run(ROOT, *check, "--package", "example-*", "--tests", "--target-dir", "plugins/target", **variables)


def projects(release: Path, language: str) -> Iterator[Path]:
    """Yields the examples with today's SDK in them. The first also has the release's tests of the SDK."""
    tests = shutil.ignore_patterns("test_*.py", "*.test.js", "*_test.go")
    for number, project in enumerate(examples(release, language)):
        shutil.copytree(ROOT / "sdk" / language, project, ignore=tests, dirs_exist_ok=True)
        if number == 0:
            shutil.copytree(release / "sdk" / language, project, dirs_exist_ok=True)
        yield project


def check_python(release: Path) -> None:
    for project in projects(release, "python"):
        has_tests = (project / "test_plugin.py").exists()
        run(project, sys.executable, *(["-m", "unittest", "--quiet"] if has_tests else ["plugin.py"]))


def check_javascript(release: Path) -> None:
    for project in projects(release, "javascript"):
        (project / "package.json").write_text('{"type": "module"}')
        has_tests = (project / "plugin.test.js").exists()
        run(project, "node", *(["--test", "--test-reporter=dot"] if has_tests else ["plugin.js"]))


def check_go(release: Path) -> None:
    # The standard library takes most of the time. .ci/lint has these flags too, to share it.
    flags = ["-trimpath", "-gcflags=all=-N -l -dwarf=false"]
    module = (release / "sdk/templates/go-command/go.mod").read_text()
    for project in projects(release, "go"):
        (project / "go.mod").write_text(module)
        run(project, "go", "list", "-export", *flags, ".", GOGC="400", GOOS="wasip1", GOARCH="wasm")
        run(project, "go", "test", "-vet=off", *flags, "./...", GOGC="400")


@pytest.mark.parametrize("check", [check_rust, check_python, check_javascript, check_go])
@pytest.mark.parametrize("archive", sorted(ROOT.glob("tests/golden/*/plugin-source.tar.xz")), ids=lambda it: it.parent.name)
def test_released_source_builds(archive: Path, check: Callable[[Path], None], directory: Path) -> None:
    with tarfile.open(archive) as files:
        files.extractall(directory)
    check(directory)


def test_only_identical_crates_are_skipped(directory: Path) -> None:
    for name in ("commands/restart", "commands/run", "commands/seeds", "script"):
        shutil.copytree(ROOT / "plugins" / name, directory / "plugins" / name)
    (directory / "plugins/commands/run/src/lib.rs").write_text("// An older version.\n")
    (directory / "plugins/commands/seeds/src/removed_since.rs").touch()
    assert unchanged_crates(directory) == ["command-restart", "command-script"]
