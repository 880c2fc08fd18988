"""Compiles the drill's reader for Java 8, which Cassandra 3 needs. Any warning fails."""

import tempfile

from install import DEFAULT_CACHE, HERE, install

from tests.support.processes import run

SOURCE = HERE.parent.parent / "plugins/commands/backups/src/QuorateDrill.java"
# `path` and `classfile` would warn only about Cassandra's own jars.
OPTIONS = ("-J-XX:TieredStopAtLevel=1", "--release", "8", "-proc:none", "-Xlint:all,-path,-classfile", "-Werror")


def main() -> None:
    release = install(DEFAULT_CACHE)
    with tempfile.TemporaryDirectory() as classes:
        run(release.java.with_name("javac"), *OPTIONS, "-cp", ":".join(map(str, release.jars)), "-d", classes, SOURCE)


if __name__ == "__main__":
    main()
