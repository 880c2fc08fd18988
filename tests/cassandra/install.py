"""Fetches what a real cluster needs, once: Cassandra's jars with Maven, the driver with pip."""
from __future__ import annotations

import contextlib
import dataclasses
import fcntl
import hashlib
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

HERE = Path(__file__).resolve().parent
# For tests.support.
sys.path.append(str(HERE.parent.parent))
POM = HERE / "pom.xml"
REQUIREMENTS = HERE / "requirements.txt"
DEFAULT_CACHE = HERE.parent.parent / "target" / "cassandra"

VERSIONS = ("4.0.17", "4.1.9", "5.0.4")
DEFAULT_VERSION = VERSIONS[-1]
# One release of each line. Only `cluster.py` and `test_jmx.py` start the additional ones.
ALL_VERSIONS = ("3.0.31", "3.11.17", *VERSIONS, "6.0-alpha2")
THRIFT_VERSION = "3.11.5"
JMXTERM_VERSION = "1.0.4"


class Missing(Exception):
    """Something that this machine must bring isn't there."""


@dataclasses.dataclass(frozen=True)
class Installation:
    """Where everything is."""

    cache: Path
    version: str
    java: Path
    jars: tuple[Path, ...]
    python: Path
    server_archive: Path
    nodetool_archive: Path

    @property
    def on_java_8(self) -> bool:
        return self.version.startswith("3.")


def java_version(java: Path) -> str:
    answer = subprocess.run([java, "-version"], capture_output=True, text=True, check=True)
    version = re.search(r'version "([^"]+)"', answer.stderr)
    if not version:
        raise Missing(f"{java} prints no version: {answer.stderr}")
    return version[1]


def find_java(cache: Path, version: str) -> Path:
    """A Java that runs this Cassandra: that of the machine if it is 17, or else one of conda-forge."""
    if version.startswith("3."):
        return fetch_from_conda(cache / "openjdk-8", "openjdk=8") / "java"
    home = os.environ.get("JAVA_HOME")
    named = shutil.which("java", path=Path(home, "bin") if home else None)
    if named and java_version(Path(named)).split(".")[0] == "17":
        return Path(named).resolve()
    return (fetch_from_conda(cache / "openjdk-17", "openjdk=17") / "java").resolve()


def program(name: str, package: str) -> Path:
    """A program of this machine; administrators' directories count too."""
    found = shutil.which(name, path=os.environ.get("PATH", "") + ":/usr/local/sbin:/usr/sbin:/sbin")
    if not found:
        raise Missing(f"no {name}: install {package}")
    return Path(found).resolve()


@contextlib.contextmanager
def locked(cache: Path) -> Iterator[None]:
    """One installer at a time; others wait and then find everything there."""
    cache.mkdir(parents=True, exist_ok=True)
    with open(cache / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def digest(*texts: str) -> str:
    return hashlib.sha256("\0".join(texts).encode()).hexdigest()[:12]


def run(words: list[object], log: Path) -> None:
    """Runs a step of the installation; its output is shown where it fails."""
    with open(log, "w") as out:
        code = subprocess.call([str(word) for word in words], stdout=out, stderr=out, stdin=subprocess.DEVNULL)
    if code != 0:
        tail = "\n".join(log.read_text(errors="replace").splitlines()[-15:])
        raise Missing(f"{words[0]} ended with {code}; the end of {log}:\n{tail}")


def maven(cache: Path, version: str, words: list[str]) -> None:
    run([program("mvn", "Maven"), "-B", "-f", POM, f"-Dcassandra.version={version}", *words], cache / "maven.log")


def fetch_jars(cache: Path, version: str) -> Path:
    lib = cache / f"lib-{version}-{digest(POM.read_text())}"
    if not lib.is_dir():
        print(f"fetching Cassandra {version} with Maven", flush=True)
        unfinished = lib.with_suffix(".unfinished")
        shutil.rmtree(unfinished, ignore_errors=True)
        copy = ["dependency:copy-dependencies", "-DincludeScope=runtime", f"-DoutputDirectory={unfinished}"]
        maven(cache, version, copy)
        unfinished.rename(lib)
    return lib


def fetch_thrift(cache: Path) -> Path:
    """The classes of Thrift, which 3.x needs and its POM does not bring."""
    jar = cache / f"cassandra-thrift-{THRIFT_VERSION}.jar"
    if not jar.is_file():
        artifact = f"-Dartifact=org.apache.cassandra:cassandra-thrift:{THRIFT_VERSION}"
        maven(cache, DEFAULT_VERSION, ["dependency:copy", artifact, f"-DoutputDirectory={cache}"])
    return jar


def fetch_from_conda(prefix: Path, *packages: str, with_dependencies: bool = False) -> Path:
    """Installs packages of conda-forge, unless they are there. Returns the directory of their programs."""
    if not (prefix / "complete").is_file():
        print(f"installing {' and '.join(packages)} with micromamba", flush=True)
        shutil.rmtree(prefix, ignore_errors=True)
        create = ["create", "--yes", "--prefix", prefix, "--channel", "conda-forge", *packages]
        create += [] if with_dependencies else ["--no-deps"]
        run([program("micromamba", "micromamba"), *create], prefix.parent / "micromamba.log")
        (prefix / "complete").touch()
    return prefix / "bin"


def fetch_jmxterm(cache: Path) -> Path:
    """The jar that `change-compaction` needs on the nodes."""
    jar = cache / f"jmxterm-{JMXTERM_VERSION}-uber.jar"
    with locked(cache):
        if not jar.is_file():
            artifact = f"-Dartifact=org.cyclopsgroup:jmxterm:{JMXTERM_VERSION}:jar:uber"
            maven(cache, DEFAULT_VERSION, ["dependency:copy", artifact, f"-DoutputDirectory={cache}"])
    return jar


def make_venv(cache: Path) -> Path:
    """A Python with the driver; gives its interpreter."""
    venv = cache / f"venv-{digest(REQUIREMENTS.read_text(), sys.version)}"
    complete = venv / "complete"
    if not complete.is_file():
        print("making a Python environment with cassandra-driver", flush=True)
        run([sys.executable, "-m", "venv", "--clear", venv], cache / "venv.log")
        run([venv / "bin" / "pip", "install", "--quiet", "-r", REQUIREMENTS], cache / "pip.log")
        complete.touch()
    return venv / "bin" / "python"


def install(cache: Path, version: str = DEFAULT_VERSION) -> Installation:
    """Installs what isn't there yet.

    The archives of classes are made by `archive.py`; without them everything works, slower.
    """
    program("sshd", "openssh-server")
    program("ssh-keygen", "openssh-client")
    cache = cache.absolute()
    with locked(cache):
        java, lib, python = find_java(cache, version), fetch_jars(cache, version), make_venv(cache)
        jars = tuple(sorted(lib.glob("*.jar")))
        if version.startswith("3."):
            jars += (fetch_thrift(cache),)
    suffix = digest(java_version(java), str(java), *map(str, jars), (HERE / "jvm.py").read_text())
    return Installation(
        cache=cache,
        version=version,
        java=java,
        jars=jars,
        python=python,
        server_archive=cache / f"server-{suffix}.jsa",
        nodetool_archive=cache / f"nodetool-{suffix}.jsa",
    )
