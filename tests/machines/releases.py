"""The releases under test, each as the directory that its tarball would unpack to.

Maven has the jars of every release, but the tarballs of only two. A release therefore gets the scripts and the
configuration of the nearest tarball, with the edits in this file.
"""

import dataclasses
import re
import shutil
import subprocess
import zipfile
from pathlib import Path

import jvm
from install import DEFAULT_VERSION, fetch_jars, maven


@dataclasses.dataclass(frozen=True)
class Release:
    version: str
    # The major versions of Java that it runs on. A new machine gets the first.
    javas: tuple[int, ...]

    @property
    def line(self) -> str:
        """Such as `3.11`."""
        return re.match(r"\d+\.\d+", self.version)[0]

    @property
    def major(self) -> int:
        return int(self.version.split(".")[0])

    @property
    def jar_name(self) -> str:
        return f"apache-cassandra-{self.version}.jar"

    @property
    def options_file(self) -> str:
        return "jvm.options" if self.major < 4 else "jvm-server.options"

    @property
    def package_version(self) -> str:
        """Debian sorts a pre-release by its `~`."""
        return self.version.replace("-", "~")


RELEASES = {
    release.line: release
    for release in (
        Release("3.0.31", (8,)),
        Release("3.11.19", (8,)),
        Release("4.0.19", (8, 11)),
        Release("4.1.10", (11, 8)),
        Release("5.0.9", (17, 11)),
        Release("6.0-alpha2", (17,)),
    )
}

# Shortens the start of nodetool, which has two cores to share with three servers.
QUICK_START = '\nJVM_OPTS="$JVM_OPTS -XX:TieredStopAtLevel=1 -Xshare:auto"\n'

# The nested keys of these settings differ between releases. The tests use none of them.
NESTED_SETTINGS = ("server_encryption_options", "client_encryption_options", "audit_logging_options")


def edit(path: Path, pattern: str, replacement: str) -> None:
    """Replaces a pattern that has to be in the file."""
    text, count = re.subn(pattern, replacement, path.read_text(), flags=re.MULTILINE)
    assert count, f"{path} has nothing like {pattern!r}"
    path.write_text(text)


def unpack_template(cache: Path, version: str, into: Path) -> None:
    tarball = cache / f"apache-cassandra-{version}-bin.tar.gz"
    if not tarball.is_file():
        artifact = f"-Dartifact=org.apache.cassandra:apache-cassandra:{version}:tar.gz:bin"
        maven(cache, DEFAULT_VERSION, ["dependency:copy", artifact, f"-DoutputDirectory={cache}"])
    into.mkdir(parents=True)
    unwanted = [f"--exclude={name}" for name in ("javadoc", "doc", "*.bat", "*.ps1")]
    words = ["tar", "-xzf", tarball, "-C", into, "--strip-components=1", "--no-same-owner"]
    subprocess.run([*words, *unwanted], check=True)


def replace_jars(tree: Path, release: Release, jars: Path) -> None:
    lib = tree / "lib"
    for old in lib.glob("*.jar"):
        # 3.x needs the classes of Thrift, which its POM does not bring.
        if not old.name.startswith("apache-cassandra-thrift"):
            old.unlink()
    for jar in jars.glob("*.jar"):
        shutil.copy(jar, lib / jar.name.replace("cassandra-all-", "apache-cassandra-"))
    (jamm,) = lib.glob("jamm-*.jar")
    for script in ("bin/cassandra.in.sh", "conf/cassandra-env.sh"):
        edit(tree / script, r"jamm-[\d.]+\.jar", jamm.name)


def unknown_settings(yaml: str, jar: Path) -> list[str]:
    """Returns the top-level keys that the class `Config` in Cassandra's jar does not name."""
    with zipfile.ZipFile(jar) as classes:
        config = classes.read("org/apache/cassandra/config/Config.class")
    keys = re.findall(r"^(\w+):", yaml, re.MULTILINE)
    # A class file has each name behind its length.
    return [key for key in keys if bytes([0, len(key)]) + key.encode() not in config]


def remove_settings(yaml: Path, keys: list[str]) -> None:
    for key in keys:
        yaml.write_text(re.sub(rf"^{key}:.*\n(?:[ \t]+.*\n|\n(?=[ \t]))*", "", yaml.read_text(), flags=re.MULTILINE))


def adapt_to_java_17(conf: Path) -> None:
    """The template reads the `jvm11` files on every newer Java too. CMS and biased locking are gone in 17."""
    edit(conf / "jvm-server.options", r"^-XX:-UseBiasedLocking\n", "")
    edit(conf / "jvm11-server.options", r"^-XX:.*(CMS|ConcMarkSweep|SurvivorRatio|MaxTenuring).*\n", "")
    opened = [f"--add-exports {package}=ALL-UNNAMED" for package in jvm.EXPORTS]
    opened += [f"--add-opens {package}=ALL-UNNAMED" for package in jvm.OPENS]
    append(conf / "jvm11-clients.options", "\n".join(["", *opened, ""]))
    append(conf / "jvm11-server.options", "\n".join(["", "-XX:+UseG1GC", *opened, ""]))


def append(path: Path, text: str) -> None:
    with open(path, "a") as file:
        file.write(text)


def build_tree(release: Release, jar_cache: Path, tree: Path) -> None:
    """Writes the release into `tree`, which must not exist."""
    unpack_template(jar_cache, "3.11.5" if release.major < 4 else "4.0-alpha2", tree)
    replace_jars(tree, release, fetch_jars(jar_cache, release.version))
    conf = tree / "conf"
    yaml = conf / "cassandra.yaml"
    jar = tree / "lib" / release.jar_name
    remove_settings(yaml, [*NESTED_SETTINGS, *unknown_settings(yaml.read_text(), jar)])
    # The fallback of GossipingPropertyFileSnitch, which operators are told to remove.
    (conf / "cassandra-topology.properties").unlink()
    append(tree / "bin" / "cassandra.in.sh", QUICK_START)
    if release.major >= 4:
        # Later releases of 4.0 made these two corrections.
        edit(conf / "cassandra-env.sh", r"\$\{CASSANDRA_HOME\}/logs", "${CASSANDRA_LOG_DIR:-$CASSANDRA_HOME/logs}")
        edit(tree / "bin" / "cassandra.in.sh", r"^JAVA_VERSION=11$", "JAVA_VERSION=${JVM_VERSION%%.*}")
    if 17 in release.javas:
        adapt_to_java_17(conf)
