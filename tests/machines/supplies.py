"""Fetches and builds, once, everything that machines need. Only this step uses the network."""

import contextlib
import dataclasses
import shutil
from collections.abc import Iterator
from pathlib import Path

from install import digest, fetch_jmxterm, locked, make_venv, program, run

from tests.machines import FILES, packages
from tests.machines.releases import Release, build_tree

SYSTEM_PACKAGES = "systemd,systemd-sysv,dbus,libpam-systemd,openssh-server,sudo,procps,curl,adduser,rclone"


@dataclasses.dataclass(frozen=True)
class Supplies:
    # A Debian system without Java and Cassandra.
    image: Path
    # The packages and tarballs, which machines get over HTTP.
    repository: Path
    # A Python with Cassandra's driver.
    python: Path
    jmxterm: Path


@contextlib.contextmanager
def scratch(cache: Path) -> Iterator[Path]:
    work = cache / "work"
    shutil.rmtree(work, ignore_errors=True)
    work.mkdir()
    yield work
    shutil.rmtree(work)


def build_image(cache: Path, included: str = SYSTEM_PACKAGES) -> Path:
    image = cache / f"image-{digest(included)}"
    if not image.is_dir():
        print("building a Debian system with mmdebstrap", flush=True)
        with scratch(cache) as work:
            # Its mounts end with its namespace, even if it is killed.
            words = ["unshare", "--mount", program("mmdebstrap", "mmdebstrap"), "--variant=apt"]
            run([*words, f"--include={included}", "bookworm", work / "root"], cache / "mmdebstrap.log")
            (work / "root").rename(image)
    return image


def build_repository(cache: Path, jar_cache: Path, releases: list[Release]) -> Path:
    recipes = [FILES.parent / "releases.py", FILES.parent / "packages.py", *sorted(FILES.iterdir())]
    repository = cache / f"repository-{digest(*(path.read_text() for path in recipes))}"
    for outdated in set(cache.glob("repository-*")) - {repository}:
        shutil.rmtree(outdated)
    repository.mkdir(exist_ok=True)

    def publish(work: Path) -> None:
        # The package comes last, because it marks the release as built.
        for path in [*work.glob("*.tar.gz"), *work.glob("*.deb")]:
            path.rename(repository / path.name)

    for major in sorted({major for release in releases for major in release.javas}):
        if not any(repository.glob(f"{packages.java_package_name(major)}_*.deb")):
            print(f"packing Java {major}", flush=True)
            with scratch(cache) as work:
                packages.build_java_package(major, work, work)
                publish(work)
    for release in releases:
        if not any(repository.glob(f"cassandra_{release.package_version}_*.deb")):
            print(f"packing Cassandra {release.version}", flush=True)
            with scratch(cache) as work, locked(jar_cache):
                tree = work / f"apache-cassandra-{release.version}"
                build_tree(release, jar_cache, tree)
                packages.build_tarball(release, tree, work)
                packages.build_cassandra_package(release, tree, work, work)
                publish(work)
    index = repository / "Packages"
    if not index.is_file() or index.read_text().count("\nFilename: ") != len(list(repository.glob("*.deb"))):
        packages.write_index(repository)
    return repository


def prepare(cache: Path, jar_cache: Path, releases: list[Release]) -> Supplies:
    """`jar_cache` is shared with the tests in `tests/cassandra`."""
    for name, package in (("systemd-nspawn", "systemd-container"), ("ip", "iproute2"), ("apt-ftparchive", "apt-utils")):
        program(name, package)
    with locked(jar_cache):
        python = make_venv(jar_cache)
    with locked(cache):
        image, repository = build_image(cache), build_repository(cache, jar_cache, releases)
    return Supplies(image, repository, python, fetch_jmxterm(jar_cache))
