"""A Cassandra node on a machine of its own, set up as an operator would."""

import contextlib
import enum
import os
import re
import subprocess
import threading
from pathlib import Path

from install import HERE as CASSANDRA_TESTS
from node import CQL_PORT, JMX_LOGIN, Node, listeners, process_has, yaml_lines

from tests.machines import FILES
from tests.machines.container import Container
from tests.machines.packages import java_package_name, tarball_name
from tests.machines.releases import Release, append, edit, remove_settings, unknown_settings

LOGIN = "ops"
DATA = "/var/lib/cassandra"
# The stock cassandra-env.sh names it.
JMX_PASSWORD_FILE = "/etc/cassandra/jmxremote.password"
SERVER_CLASS = "org.apache.cassandra.service.CassandraDaemon"

# Three servers and their tools share two cores.
JVM_OPTIONS = ("-Xms384M", "-Xmx384M", "-Dcassandra.ring_delay_ms=5000", "-Dcassandra.available_processors=2")


class Setup(enum.Enum):
    """How Cassandra is installed and started."""

    INIT_SCRIPT = "the package and its init script"
    UNIT = "the package and a unit"
    TARBALL = "a tarball and a unit"


class Machine(Node):
    """`directory` is the tests' path to the machine's /var/lib/cassandra."""

    def __init__(self, container: Container, rack: str, setup: Setup):
        super().__init__(container.path(DATA), container.address, "dc1", rack)
        self.container = container
        self.setup = setup
        self.server_pid: int | None = None
        self.pid_lock = threading.Lock()

    @property
    def conf(self) -> Path:
        if self.setup is not Setup.TARBALL:
            return self.container.path("/etc/cassandra")
        # The link is absolute, so it cannot be followed from outside.
        return self.container.path(os.readlink(self.container.path("/opt/cassandra"))) / "conf"

    @property
    def yaml(self) -> Path:
        return self.conf / "cassandra.yaml"

    @property
    def log(self) -> Path:
        return self.container.path("/var/log/cassandra/system.log")

    def set_up_system(self, public_key: str, repository_url: str) -> None:
        """Boots the machine, with a login for SSH and the tests' repository as its only one."""
        container = self.container
        container.write("/etc/hostname", f"{container.name}\n")
        container.write("/etc/hosts", f"127.0.0.1 localhost\n{self.address} {container.name}\n")
        container.write("/etc/apt/sources.list", f"deb [trusted=yes] {repository_url} ./\n")
        container.write("/etc/resolv.conf", "")
        # Cassandra's idle workers wake every few microseconds, which would take most of a core.
        container.write("/etc/systemd/system/cassandra.service.d/timers.conf", "[Service]\nTimerSlackNSec=1ms\n")
        container.boot()
        container.shell(f"useradd --create-home --shell /bin/bash {LOGIN}; apt-get -qq update")
        container.write(f"/home/{LOGIN}/.ssh/authorized_keys", public_key)
        container.shell(f"chown -R {LOGIN}: /home/{LOGIN}")

    def host_key(self) -> str:
        return self.container.path("/etc/ssh/ssh_host_ed25519_key.pub").read_text()

    def allow(self, sudoers: str) -> None:
        self.container.write("/etc/sudoers.d/quorate", sudoers, 0o440)
        self.container.shell("visudo --check")

    def install_release(self, release: Release, repository_url: str) -> None:
        """Installs Cassandra without starting it."""
        container = self.container
        container.shell(f"apt-get -qy install {java_package_name(release.javas[0])}")
        unit = (FILES / "cassandra.service").read_text()
        if self.setup is Setup.TARBALL:
            self.unpack(release, repository_url)
            unit = unit.replace("/usr/sbin/", "/opt/cassandra/bin/")
        else:
            container.write("/usr/sbin/policy-rc.d", "#!/bin/sh\nexit 101\n", 0o755)
            container.shell(f"apt-get -qy install cassandra={release.package_version}; rm /usr/sbin/policy-rc.d")
        if self.setup is not Setup.INIT_SCRIPT:
            container.write("/etc/systemd/system/cassandra.service", unit)
        container.shell("systemctl daemon-reload; systemctl enable cassandra")

    def unpack(self, release: Release, repository_url: str) -> None:
        home = f"/opt/cassandra-{release.version}"
        self.container.shell(f"""
            adduser --quiet --system --group --home {DATA} cassandra
            install -d -o cassandra -g cassandra /var/log/cassandra {home}
            curl -fsS {repository_url}/{tarball_name(release)} | tar -xz -C {home} --strip-components 1
            ln -s {DATA} {home}/data
            ln -s /var/log/cassandra {home}/logs
            chown -R cassandra: {home}
            ln -s {home} /opt/cassandra
        """)
        self.container.write("/usr/local/bin/nodetool", '#!/bin/sh\nexec /opt/cassandra/bin/nodetool "$@"\n', 0o755)

    def set_settings(self, settings: dict[str, object]) -> None:
        remove_settings(self.yaml, list(settings))
        append(self.yaml, "\n".join(["", *yaml_lines(settings), ""]))

    def configure(self, release: Release, seed: str) -> None:
        """Edits the stock configuration. The node gets two data directories."""
        settings = Node(Path(DATA), self.address, self.data_center, self.rack).settings([seed], tokens=2)
        settings["data_file_directories"].append(f"{DATA}/data2")
        # Otherwise another replica could answer for a node that lacks rows.
        settings["dynamic_snitch"] = False
        self.set_settings(settings)
        jars = self.conf.parent / "lib" if self.setup is Setup.TARBALL else self.container.path("/usr/share/cassandra")
        remove_settings(self.yaml, unknown_settings(self.yaml.read_text(), jars / release.jar_name))
        edit(self.conf / "cassandra-rackdc.properties", "^rack=.*", f"rack={self.rack}")
        append(self.conf / release.options_file, "\n".join(["", *JVM_OPTIONS, ""]))

    def pid(self) -> int | None:
        """Returns the server's pid outside the container, however it was started. A new server gets priority."""
        with self.pid_lock:
            if not (self.server_pid and process_has(self.server_pid, SERVER_CLASS)):
                self.server_pid = self.find_server()
                if self.server_pid:
                    subprocess.run([CASSANDRA_TESTS / "bin" / "prioritize", str(self.server_pid)], check=True)
            return self.server_pid

    def find_server(self) -> int | None:
        namespace = self.container.namespace.stat().st_ino
        for process in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                if (process / "comm").read_text() != "java\n" or (process / "ns/net").stat().st_ino != namespace:
                    continue
                if process_has(int(process.name), SERVER_CLASS):
                    return int(process.name)
        return None

    def serves(self) -> bool:
        with contextlib.suppress(OSError):
            if pid := self.pid():
                return (self.address, CQL_PORT) in listeners(Path(f"/proc/{pid}"))
        return False

    def service(self, verb: str) -> None:
        self.container.shell(f"systemctl {verb} cassandra")

    def jmx_words(self) -> list[str]:
        return ["-u", JMX_LOGIN[0], "-pwf", JMX_PASSWORD_FILE] if self.jmx.login else []

    def nodetool(self, *args: str, timeout: float = 120) -> subprocess.CompletedProcess[str]:
        return self.container.run("nodetool", *self.jmx_words(), *args, timeout=timeout)

    def version(self) -> str:
        return re.search(r"ReleaseVersion: (\S+)", self.tell("version"))[1]
