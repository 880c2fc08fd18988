"""Installs and runs the packages that `cargo xtask dist` has built. Needs root, for debootstrap and chroot."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

from tests.packages.harness import DIST, SYSTEM_PATH, assert_runs_demo, new_user, package, run_tests, unpack_tarball
from tests.support.paths import ROOT
from tests.support.processes import run

# Below the prefix, in every package.
COMMON_FILES = [
    "bin/quorate",
    "lib/systemd/system/quorate.service",
    "lib/sysusers.d/quorate.conf",
    "share/bash-completion/completions/quorate",
    "share/doc/quorate/LICENSE",
    "share/doc/quorate/THIRD-PARTY-LICENSES",
    "share/doc/quorate/docs/install.md",
    "share/fish/vendor_completions.d/quorate.fish",
    "share/man/man1/quorate.1.gz",
    "share/man/man1/quorate-restart.1.gz",
    "share/quorate/alerts.yml",
    "share/quorate/grafana.json",
]
# Run in a mount namespace of its own, so that no mount outlives the command.
ENTER_ROOT = 'mount -t proc proc "$1/proc" && mount --rbind /dev "$1/dev" && exec chroot "$@"'


def checksums_cover_all_packages(_: Path) -> None:
    checked = run("sha256sum", "--check", "--strict", "SHA256SUMS", cwd=DIST).splitlines()
    assert sorted(checked) == sorted(f"{package(kind).name}: OK" for kind in ("*.deb", "*.rpm", "*.tar.gz")), checked


def binary_is_static_small_and_without_paths(directory: Path) -> None:
    binary = unpack_tarball(directory)
    headers = run("readelf", "--program-headers", "--dynamic", binary)
    assert "INTERP" not in headers and "(NEEDED)" not in headers, headers
    contents = binary.read_bytes()
    print(f"the binary has {len(contents) / 1e6:.1f} MB")
    cargo_home = os.environ.get("CARGO_HOME") or Path.home() / ".cargo"
    for path in (f"{ROOT}/", f"{cargo_home}/", run("rustc", "--print", "sysroot", cwd=ROOT).strip()):
        assert path.encode() not in contents, f"the binary names {path}"


def tarball_runs_demo(directory: Path) -> None:
    binary = unpack_tarball(directory)
    for name in [*COMMON_FILES, "share/zsh/site-functions/_quorate"]:
        assert (directory / name).stat().st_size > 0, name
    licences = (directory / "share/doc/quorate/THIRD-PARTY-LICENSES").read_text()
    assert "\nwasmtime-" in licences and "\nwit-bindgen-" in licences and "Permission is hereby granted" in licences
    assert_runs_demo([binary], directory, new_user(directory / "home"))


def compiler_keeps_its_memory_limit(directory: Path) -> None:
    """The allocator must neither use up the limit with a reservation nor get around it."""
    binary = unpack_tarball(directory)
    run(binary, "demo", "--dcs", "1", "--nodes", "1", env=new_user(directory / "home"))
    kept = [file for file in directory.glob("home/.quorate/components/*") if file.is_file()]
    component = max(kept, key=lambda file: file.stat().st_size).read_bytes()

    def compiles_within(mebibytes: int) -> bool:
        words = [str(binary), "compile-component", "120", str(mebibytes << 20)]
        # Each thread's stack counts too.
        env = {"RAYON_NUM_THREADS": "2"}
        return subprocess.run(words, input=component, env=env, capture_output=True, check=False).returncode == 0

    assert compiles_within(512)
    assert not compiles_within(16)


def rpm_has_the_files_of_the_tarball(directory: Path) -> None:
    rpm = ["rpm", "--dbpath", str(directory / "database")]
    assert "digests OK" in run(*rpm, "--checksig", package("*.rpm"))
    layout = "[%{FILENAMES} %{FILEMODES:perms} %{FILEUSERNAME} %{FILEDIGESTS}\n]"
    rows = [row.split(" ") for row in run(*rpm, "-qp", "--queryformat", layout, package("*.rpm")).splitlines()]
    assert ["/etc/quorate/clusters", "drwxr-xr-x", "root", ""] in rows
    (directory / "usr").mkdir()
    unpack_tarball(directory / "usr")
    files = [file.relative_to(directory) for file in (directory / "usr").rglob("*") if file.is_file()]
    expected = []
    for line in run("sha256sum", *files, cwd=directory).splitlines():
        digest, name = line.split()
        expected.append([f"/{name}", "-rwxr-xr-x" if name == "usr/bin/quorate" else "-rw-r--r--", "root", digest])
    assert sorted(row for row in rows if row[1].startswith("-")) == sorted(expected)
    needs = run(*rpm, "-qp", "--requires", package("*.rpm")).splitlines()
    assert all(need.startswith("rpmlib(") or need == "/bin/sh" for need in needs), needs
    scripts = run(*rpm, "-qp", "--scripts", package("*.rpm"))
    assert "systemd-sysusers quorate.conf" in scripts and "enable" not in scripts, scripts


def debian_mirror() -> tuple[str, str]:
    """Returns the release and the mirror that this machine's apt uses."""
    wanted = ["Origin: Debian", "Label: Debian", "Created-By: Packages"]
    sources = run("apt-get", "indextargets", "--format", "$(CODENAME) $(REPO_URI)", *wanted).splitlines()
    assert sources, "apt knows no Debian mirror; run apt-get update on a Debian machine"
    # `bookworm` sorts before `bookworm-updates`.
    release, mirror = min(sources).split()
    return release, mirror


def deb_runs_demo_in_fresh_debian(directory: Path) -> None:
    assert os.geteuid() == 0, "debootstrap and chroot need root"
    root = directory / "debian"
    release, mirror = debian_mirror()
    run("debootstrap", "--variant=minbase", release, root, mirror)
    inside = ["unshare", "--mount", "sh", "-c", ENTER_ROOT, "sh", str(root)]
    env = {"PATH": SYSTEM_PATH}
    assert run(*inside, "sh", "-c", "command -v cargo rustc cc || true", env=env) == ""

    shutil.copy(package("*.deb"), root / "tmp/quorate.deb")
    run(*inside, "apt-get", "install", "--yes", "--no-install-recommends", "/tmp/quorate.deb", env=env)
    assert run(*inside, "dpkg", "--verify", "quorate", env=env) == ""
    for name in [*COMMON_FILES, "share/zsh/vendor-completions/_quorate"]:
        assert (root / "usr" / name).is_file(), name
    assert not list(root.glob("usr/bin/cstar*"))
    run(*inside, "useradd", "--create-home", "ann", env=env)
    assert_runs_demo([*inside, "runuser", "--user", "ann", "--", "quorate"], directory, env)

    # Only with systemd does the package create the service's user.
    run(*inside, "apt-get", "install", "--yes", "--no-install-recommends", "systemd", env=env)
    run(*inside, "dpkg", "--install", "/tmp/quorate.deb", env=env)
    assert ":/var/lib/quorate:" in run(*inside, "getent", "passwd", "quorate", env=env)
    run(*inside, "systemd-analyze", "verify", "--man=no", "quorate.service", env=env)
    assert not list(root.glob("etc/systemd/system/**/quorate.service")), "installing must not enable the service"

    cluster = root / "etc/quorate/clusters/prod.toml"
    cluster.touch()
    run(*inside, "apt-get", "purge", "--yes", "quorate", env=env)
    assert not (root / "usr/bin/quorate").exists()
    assert cluster.exists(), "removing the package must keep the team's cluster files"


TESTS = [
    checksums_cover_all_packages,
    binary_is_static_small_and_without_paths,
    tarball_runs_demo,
    compiler_keeps_its_memory_limit,
    rpm_has_the_files_of_the_tarball,
    deb_runs_demo_in_fresh_debian,
]

if __name__ == "__main__":
    sys.exit(run_tests({test.__name__: test for test in TESTS}))
