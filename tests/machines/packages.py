"""Builds what a machine installs: Debian packages of Cassandra and Java, tarballs, and the index for apt."""

import shutil
import subprocess
from pathlib import Path

from install import program, run

from tests.machines import FILES
from tests.machines.releases import Release, append, edit

PACKAGE_PATHS = """CASSANDRA_HOME=/usr/share/cassandra
CASSANDRA_CONF=/etc/cassandra
CASSANDRA_LOG_DIR=/var/log/cassandra
"""


def java_package_name(major: int) -> str:
    return f"openjdk-{major}-jre-headless"


def tarball_name(release: Release) -> str:
    return f"apache-cassandra-{release.version}-bin.tar.gz"


def install_file(source: Path, target: Path, mode: int) -> None:
    target.parent.mkdir(parents=True, exist_ok=True)
    shutil.copyfile(source, target)
    target.chmod(mode)


def pack(root: Path, repository: Path, name: str, version: str, depends: str) -> None:
    """Packs `root` and removes it. Every file in /etc is a conffile, as with debhelper."""
    fields = {
        "Package": name,
        "Version": version,
        "Architecture": "all",
        "Maintainer": "quorate's tests",
        "Depends": depends,
        "Description": f"{name} for quorate's tests",
    }
    (root / "DEBIAN" / "control").write_text("".join(f"{field}: {value}\n" for field, value in fields.items()))
    conffiles = sorted(path for path in root.glob("etc/**/*") if path.is_file())
    (root / "DEBIAN" / "conffiles").write_text("".join(f"/{path.relative_to(root)}\n" for path in conffiles))
    # Jars are compressed already, and every machine has to unpack the package.
    words = ["dpkg-deb", "--root-owner-group", "-Znone", "--build", root, repository / f"{name}_{version}_all.deb"]
    subprocess.run(words, check=True, stdout=subprocess.DEVNULL)
    shutil.rmtree(root)


def build_java_package(major: int, work: Path, repository: Path) -> None:
    """Packs conda-forge's Java under Debian's name. Debian 12 itself has neither 8 nor 11."""
    prefix, root = work / "conda", work / "java"
    create = ["create", "--yes", "--no-deps", "--prefix", prefix, "--channel", "conda-forge", f"openjdk={major}"]
    run([program("micromamba", "micromamba"), *create], work / "micromamba.log")
    home = root / "usr/lib/jvm" / f"java-{major}-openjdk"
    unwanted = shutil.ignore_patterns("jmods", "src.zip", "include", "man")
    shutil.copytree(prefix / ("jre" if major == 8 else "lib/jvm"), home, ignore=unwanted)
    shutil.rmtree(prefix)
    postinst = root / "DEBIAN" / "postinst"
    install_file(FILES / "java.postinst", postinst, 0o755)
    edit(postinst, "^major=$", f"major={major}")
    pack(root, repository, java_package_name(major), str(major), "zlib1g")


def build_cassandra_package(release: Release, tree: Path, work: Path, repository: Path) -> None:
    """Gives the release the layout of Apache's package."""
    root = work / "cassandra"
    share, conf = root / "usr/share/cassandra", root / "etc/cassandra"
    shutil.copytree(tree / "conf", conf)
    shutil.copytree(tree / "lib", share / "lib")
    jar = release.jar_name
    (share / "lib" / jar).rename(share / jar)
    (share / "apache-cassandra.jar").symlink_to(jar)
    install_file(tree / "bin/cassandra", root / "usr/sbin/cassandra", 0o755)
    for tool in ("nodetool", "sstablescrub", "sstableutil"):
        install_file(tree / "bin" / tool, root / "usr/bin" / tool, 0o755)
    include = share / "cassandra.in.sh"
    include.write_text(PACKAGE_PATHS + (tree / "bin/cassandra.in.sh").read_text())
    edit(include, "^cassandra_storagedir=.*", "cassandra_storagedir=/var/lib/cassandra")
    append(include, f'CLASSPATH="$CLASSPATH:$CASSANDRA_HOME/{jar}"\n')
    if release.major < 4:
        for script in (root / "usr/sbin/cassandra", conf / "cassandra-env.sh"):
            edit(script, r"\$\{?CASSANDRA_HOME\}?/logs", "/var/log/cassandra")
    for directory in ("var/lib/cassandra", "var/log/cassandra"):
        (root / directory).mkdir(parents=True)
    install_file(FILES / "cassandra.init", root / "etc/init.d/cassandra", 0o755)
    install_file(FILES / "cassandra.default", root / "etc/default/cassandra", 0o644)
    for script in ("postinst", "prerm"):
        install_file(FILES / f"cassandra.{script}", root / "DEBIAN" / script, 0o755)
    javas = " | ".join(map(java_package_name, release.javas))
    pack(root, repository, "cassandra", release.package_version, f"{javas}, adduser, procps")


def build_tarball(release: Release, tree: Path, repository: Path) -> None:
    words = ["tar", "--use-compress-program=gzip -1", "-cf", repository / tarball_name(release), "-C", tree.parent]
    subprocess.run([*words, tree.name], check=True)


def write_index(repository: Path) -> None:
    index = subprocess.run(["apt-ftparchive", "packages", "."], cwd=repository, check=True, capture_output=True)
    (repository / "Packages").write_bytes(index.stdout)
