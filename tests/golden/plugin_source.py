#!/usr/bin/env python3
"""Checks that the plugin source of each release builds against today's SDKs and `plugins/lib`.

Rust and Go are type-checked for WebAssembly. Python and JavaScript have no compiler that would notice a missing
item, so the release's tests run instead, as do those of Go. Arguments choose languages.
"""

import os
import shutil
import subprocess
import sys
import tarfile
import tempfile
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]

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
    (plugins / "Cargo.toml").write_text(manifest)
    # This library does not use the SDK, and names every field of `Manifest`, which
    # compatibility.md tells plugins not to do. The plugin `script` is checked against today's.
    shutil.rmtree(plugins / "lib/script-header")
    for number, example in enumerate(examples(release, "rust")):
        package = shutil.copytree(example, plugins / f"examples/{number}")
        (package / "Cargo.toml").write_text(RUST_EXAMPLE.format(number=number))
    shutil.copy(ROOT / "plugins/Cargo.lock", plugins)
    check = ["cargo", "check", "--quiet", "--keep-going", "--manifest-path", f"{plugins}/Cargo.toml"]
    check += ["--target-dir", "plugins/target"]
    # A new lint or deprecation is no break.
    variables = {"RUSTC_WORKSPACE_WRAPPER": "", "CARGO_INCREMENTAL": "0"}
    run(ROOT, *check, "--workspace", "--target", "wasm32-wasip2", **variables)
    run(ROOT, *check, "--package", "example-*", "--tests", **variables)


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
    module = (release / "sdk/templates/go-command/go.mod").read_text()
    for project in projects(release, "go"):
        (project / "go.mod").write_text(module)
        run(project, "go", "vet", "-trimpath", ".", GOOS="wasip1", GOARCH="wasm")
        run(project, "go", "test", "-trimpath", "./...")


CHECKS = {"rust": check_rust, "python": check_python, "javascript": check_javascript, "go": check_go}


def main() -> int:
    passed = failed = 0
    for archive in sorted(ROOT.glob("tests/golden/*/plugin-source.tar.xz")):
        with tempfile.TemporaryDirectory() as directory, tarfile.open(archive) as files:
            files.extractall(directory)
            for language in sys.argv[1:] or CHECKS:
                try:
                    CHECKS[language](Path(directory))
                    passed += 1
                except subprocess.CalledProcessError as error:
                    print(f"FAILED {language} of {archive.parent.name}: {error}", flush=True)
                    failed += 1
    print(f"{passed} passed, {failed} failed")
    return int(failed > 0 or passed == 0)


if __name__ == "__main__":
    sys.exit(main())
