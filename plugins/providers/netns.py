#!/usr/bin/env python3
"""A provider whose machines are namespaces on this Linux host, for trying and testing quorate.

A machine has its own network, processes, files and sshd. It sees the host's /usr and /etc through
overlays, so its changes stay private. It is no sandbox: root on a machine is root on the host.

A machine's record is written before anything else of it exists, and is removed last. So the next
call can finish whatever a killed call left behind.
"""
from __future__ import annotations

import contextlib
import ctypes
import dataclasses
import fcntl
import hashlib
import json
import os
import secrets
import select
import shutil
import signal
import subprocess
import sys
import time
from ipaddress import IPv4Address, IPv4Network
from pathlib import Path
from typing import Any

DEFAULTS = {
    "authorized-keys": "",
    "directory": "/var/lib/quorate-netns",
    "image": "",
    "max-machines": "12",
    "share": "",
    "subnet": "198.51.100.0/24",  # Reserved by RFC 5737, so no real host has these addresses.
}
PACKAGES = {
    "ip": "iproute2",
    "pivot_root": "util-linux",
    "setpriv": "util-linux",
    "ssh-keygen": "OpenSSH",
    "sshd": "the OpenSSH server",
    "unshare": "util-linux",
}
PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
# The caller's environment may hold passwords.
ENVIRONMENT = {"PATH": PATH, "LC_ALL": "C"}
EXIT_QUOTA, EXIT_TRY_AGAIN = 69, 75
TIMEOUT_SECONDS = 120
# The numbers of two system calls, whose functions conda-forge's builds of Python lack.
PIDFD_SEND_SIGNAL, PIDFD_OPEN = 424, 434

# The first process of a machine: boot.sh HOSTNAME ADDRESS/PREFIX IMAGE SHARED_DIRECTORY...
BOOT = r"""set -eu
name=$1 address=$2 image=$3 machine=$(pwd -P)
shift 3
# /proc is still the host's. If the provider dies before it has recorded this pid, `read` fails.
read -r pid _ </proc/self/stat
echo "$pid"
read -r _
exec </dev/null >&2
ip link set lo up
ip address add "$address" dev eth0
ip link set eth0 up
echo "$name" >/proc/sys/kernel/hostname

mkdir root
mount --bind root root
for top in bin etc lib lib64 sbin usr; do
  if [ -L "/$top" ]; then
    cp -P "/$top" root/
  elif [ -d "/$top" ]; then
    mkdir -p "root/$top" "changes/$top" "work/$top"
    mount -t overlay -o "lowerdir=/$top,upperdir=changes/$top,workdir=work/$top" overlay "root/$top"
  fi
done
cd root
mkdir -p dev home host opt proc root run/sshd sys var/empty/sshd var/lib/empty var/log
mount -t proc proc proc
mount -t sysfs -o ro sysfs sys
mount -t tmpfs -o mode=755 tmpfs dev
cp -a /dev/full /dev/null /dev/random /dev/tty /dev/urandom /dev/zero /dev/fd /dev/std* dev/
mkdir -m 1777 dev/pts dev/shm tmp var/tmp
mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
ln -s pts/ptmx dev/ptmx

# Files are changed only from here on, when no symbolic link can lead to the host's files.
pivot_root . host
cd /
rm -rf /etc/cassandra /etc/ssh
cp -R --remove-destination "/host$machine/files/." /
[ -z "$image" ] || tar -cf /tmp/image.tar -C "/host$image" .
[ -z "$image" ] || tar -xf /tmp/image.tar --no-same-owner --no-overwrite-dir --keep-directory-symlink
rm -f /tmp/image.tar
for shared; do
  mkdir -p "$shared"
  mount --bind -o ro "/host$shared" "$shared"
done
umount -l /host
rmdir /host
# This shell stays, to reap orphans.
"$(command -v sshd)" -D -e -f /etc/ssh/sshd_config
exit
"""

SERVICE = r"""#!/bin/sh
# Controls the Cassandra in /opt/cassandra, which runs as the owner of that directory.
fail() {
  echo "$*" >&2
  exit 1
}
# Cassandra inherits the lock, and holds it until it has ended.
is_running() {
  ! flock -n -s /run/cassandra.lock true
}
start() {
  [ -x /opt/cassandra/bin/cassandra ] || fail "Cassandra is not installed in /opt/cassandra"
  ! is_running || return 0
  {
    flock -w 5 9 || return 0
    setsid "$0" cassandra foreground </dev/null >>/var/log/cassandra.out 2>&1 &
    echo $! >/run/cassandra.pid
  } 9>/run/cassandra.lock
}
stop() {
  is_running || return 0
  kill "$(cat /run/cassandra.pid)"
  flock -w 120 -s /run/cassandra.lock true || fail "Cassandra has not stopped after 120 seconds"
}
case $* in
"cassandra start") start ;;
"cassandra stop") stop ;;
"cassandra restart") stop && start ;;
"cassandra status") is_running || exit 3 ;;
"cassandra foreground")
  set -ae
  umask 022
  cd /opt/cassandra
  # shellcheck source=/dev/null
  . /etc/default/cassandra
  exec setpriv --reuid "$(stat -c %u .)" --regid "$(stat -c %g .)" --clear-groups "$PWD/bin/cassandra" -f -R
  ;;
*) fail "usage: service cassandra start|stop|restart|status" ;;
esac
"""

SYSTEMCTL = """#!/bin/sh
case $* in
"enable cassandra" | "disable cassandra") echo "nothing to do: this machine never boots again" ;;
*) echo "this machine has no systemd; use: service cassandra start|stop" >&2 && exit 1 ;;
esac
"""

SSHD_CONFIG = f"""HostKey /etc/ssh/host_key
AuthorizedKeysFile /etc/ssh/authorized_keys
AuthenticationMethods publickey
AllowUsers root
PermitRootLogin prohibit-password
PidFile /run/sshd.pid
SetEnv PATH=/opt/cassandra/bin:/opt/cassandra/tools/bin:/java/bin:{PATH}
Subsystem sftp internal-sftp
"""

ACCOUNTS = {"root": 0, "sshd": 74, "cassandra": 60942, "nobody": 65534}


class ProviderError(Exception):
    def __init__(self, message: str, exit_code: int = 1) -> None:
        super().__init__(message)
        self.exit_code = exit_code


@dataclasses.dataclass
class Machine:
    id: str
    name: str
    tag: str
    zone: str
    subnet: str
    address: str
    # False while the machine is being created or deleted.
    is_complete: bool = False
    pid: int = 0
    started: str = ""

    def is_running(self) -> bool:
        return start_time(self.pid) == self.started

    def describe(self) -> dict[str, object]:
        fields = {key: getattr(self, key) for key in ("name", "id", "tag", "zone", "address")}
        return {**fields, "state": "running" if self.is_running() else "stopped"}


def start_time(pid: int) -> str | None:
    """Returns a text that no later process with this pid has, or `None` if the process is gone."""
    try:
        fields = Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].decode().split()
    except (FileNotFoundError, ProcessLookupError):
        return None
    boot = Path("/proc/sys/kernel/random/boot_id").read_text().strip()
    return None if fields[0] == "Z" else f"{boot} {fields[19]}"


def system_call(*arguments: int) -> int:
    result: int = ctypes.CDLL(None, use_errno=True).syscall(*map(ctypes.c_long, arguments))
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result


def absolute_path(setting: str, text: str) -> Path:
    path = Path(os.path.expanduser(text))
    if not path.is_absolute():
        raise ProviderError(f"the setting {setting} takes an absolute path, not {text!r}")
    return path.resolve()


def existing_directory(setting: str, text: str) -> Path:
    path = absolute_path(setting, text)
    if not path.is_dir():
        raise ProviderError(f"the setting {setting} names {text}, which is not a directory")
    return path


class Image:
    """The files of a new machine."""

    def __init__(self, settings: dict[str, str]) -> None:
        self.directory = existing_directory("image", settings["image"]) if settings["image"] else None
        self.shared = [existing_directory("share", path) for path in settings["share"].split(":") if path]
        home = os.environ.get("JAVA_HOME")
        java = shutil.which("java", path=f"{home}/bin" if home else None)
        self.java_home = Path(java).resolve().parent.parent if java else None
        if self.java_home and not self.java_home.is_relative_to("/usr"):
            self.shared.append(self.java_home)
        named = settings["authorized-keys"]
        files = [absolute_path("authorized-keys", named)] if named else sorted(Path.home().glob(".ssh/id_*.pub"))
        self.keys = "".join(file.read_text(errors="replace") + "\n" for file in files)
        if not self.keys.strip() or "PRIVATE KEY" in self.keys:
            raise ProviderError(
                f"found no public SSH key in {named or '~/.ssh/id_*.pub'}; "
                "run ssh-keygen, or name a .pub file with the setting authorized-keys"
            )

    def write(self, machine: Machine, root: Path) -> None:
        files = {
            "etc/default/cassandra": "MAX_HEAP_SIZE=512M\nHEAP_NEWSIZE=128M\n",
            "etc/group": "".join(f"{name}:x:{number}:\n" for name, number in ACCOUNTS.items()),
            "etc/hosts": f"127.0.0.1 localhost\n{machine.address} {machine.id}\n",
            "etc/nsswitch.conf": "passwd: files\ngroup: files\nshadow: files\nhosts: files\n",
            "etc/passwd": "".join(
                f"{name}:x:{number}:{number}::{'/var/empty' if number else '/root'}:/bin/sh\n"
                for name, number in ACCOUNTS.items()
            ),
            "etc/shadow": "".join(f"{name}:*:::::::\n" for name in ACCOUNTS),
            "etc/ssh/authorized_keys": self.keys,
            "etc/ssh/sshd_config": SSHD_CONFIG,
            "usr/local/bin/service": SERVICE,
            "usr/local/bin/systemctl": SYSTEMCTL,
        }
        for name, text in files.items():
            path = root / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)
            path.chmod(0o755 if text.startswith("#!") else 0o644)
        if self.java_home:
            (root / "java").symlink_to(self.java_home)


class Host:
    """The machines of one directory. An instance holds the locks until the process ends."""

    def __init__(self, settings: dict[str, str]) -> None:
        self.settings = settings
        self.directory = absolute_path("directory", settings["directory"])
        self.directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        status = self.directory.stat()
        if status.st_uid != 0 or status.st_mode & 0o022:
            raise ProviderError(f"{self.directory} must belong to root, and only root may write to it")
        # The second lock keeps two directories from taking one subnet at the same time.
        self.locks = [os.open(path, os.O_RDONLY) for path in (str(self.directory), "/proc/self/ns/net")]
        for lock in self.locks:
            fcntl.flock(lock, fcntl.LOCK_EX)
        self.machines: list[Machine] = []
        for record in sorted(self.directory.glob("qm-*.json")):
            try:
                self.machines.append(Machine(**json.loads(record.read_text())))
            except (TypeError, ValueError) as error:
                raise ProviderError(f"cannot read {record}: {error}") from error

    def run(self, *words: str) -> str:
        """Runs a program. It shares the locks, since it may outlive a killed provider."""
        result = subprocess.run(
            words, input="", capture_output=True, text=True, env=ENVIRONMENT, pass_fds=self.locks, check=False
        )
        if result.returncode != 0:
            raise ProviderError(f"`{' '.join(words)}` failed: {result.stderr.strip()}")
        return result.stdout

    def save(self, machine: Machine) -> None:
        with open(self.directory / "record.part", "w") as file:
            json.dump(dataclasses.asdict(machine), file)
            file.flush()
            os.fsync(file.fileno())
        os.replace(file.name, self.directory / f"{machine.id}.json")

    def bridge(self, subnet: str) -> str:
        return "qb-" + hashlib.sha256(f"{self.directory} {subnet}".encode()).hexdigest()[:12]

    def has_link(self, name: str) -> bool:
        return any(link["ifname"] == name for link in json.loads(self.run("ip", "-json", "link")))

    def remove_link(self, name: str) -> None:
        try:
            self.run("ip", "link", "delete", name)
        except ProviderError:
            if self.has_link(name):
                raise

    def require_unused(self, subnet: IPv4Network) -> None:
        routes = json.loads(self.run("ip", "-json", "-4", "route", "show", "table", "all"))
        used = [(route["dst"], route.get("dev", "a route")) for route in routes if route["dst"] != "default"]
        for link in json.loads(self.run("ip", "-json", "-4", "address")):
            used += [(f"{it['local']}/{it['prefixlen']}", link["ifname"]) for it in link.get("addr_info", [])]
        for text, device in used:
            network = IPv4Network(text, strict=False)
            # A VPN replaces the default route with two routes of prefix length 1.
            if device != self.bridge(str(subnet)) and network.prefixlen > 1 and network.overlaps(subnet):
                raise ProviderError(
                    f"the subnet {subnet} is in use ({device} has {text}); choose another with the setting subnet"
                )

    def allocate(self, tag: str, name: str, zone: str) -> Machine:
        """Returns a new machine with a free address, which is not yet saved."""
        limit = self.settings["max-machines"]
        if not limit.isdecimal():
            raise ProviderError(f"the setting max-machines takes a number, not {limit!r}")
        try:
            subnet = IPv4Network(self.settings["subnet"])
        except ValueError as error:
            raise ProviderError(f"the setting subnet takes a network such as 10.9.8.0/24: {error}") from error
        if not subnet.is_private or subnet.is_link_local or not 16 <= subnet.prefixlen <= 30:
            raise ProviderError(f"the setting subnet takes a private network from /16 to /30, not {subnet}")
        if len(self.machines) >= int(limit):
            raise ProviderError(f"the limit of {limit} machines is reached; raise max-machines", EXIT_QUOTA)
        taken = {IPv4Address(machine.address) for machine in self.machines if machine.subnet == str(subnet)}
        free = [address for address in list(subnet.hosts())[1:] if address not in taken]
        if not free:
            raise ProviderError(f"the subnet {subnet} has no free address", EXIT_QUOTA)
        # Gaps are filled last, since gossip remembers an address for three days.
        highest = max(taken, default=subnet[1])
        address = next((address for address in free if address > highest), free[0])
        return Machine(f"qm-{secrets.token_hex(6)}", name, tag, zone, str(subnet), str(address))

    def connect(self, machine: Machine) -> None:
        # A MAC address follows from the IP address, so that ARP caches never become stale.
        subnet, bridge = IPv4Network(machine.subnet), self.bridge(machine.subnet)
        bridge_mac, mac = (f"02:71:{it.packed.hex(':')}" for it in (subnet[1], IPv4Address(machine.address)))
        if not self.has_link(bridge):
            self.run("ip", "link", "add", bridge, "address", bridge_mac, "type", "bridge")
        self.run("ip", "address", "replace", f"{subnet[1]}/{subnet.prefixlen}", "dev", bridge)
        self.run("ip", "link", "set", bridge, "up")
        peer = ("peer", "name", "eth0", "address", mac, "netns", str(machine.pid))
        self.run("ip", "link", "add", machine.id, "up", "master", bridge, "type", "veth", *peer)

    def boot(self, machine: Machine, image: Image) -> None:
        """Builds and starts a machine, and returns when its sshd listens."""
        home = self.directory / machine.id
        home.mkdir(mode=0o700)
        image.write(machine, home / "files")
        self.run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", f"{home}/files/etc/ssh/host_key")
        (home / "boot.sh").write_text(BOOT)
        words = ["unshare", "--net", "--mount", "--uts", "--ipc", "--pid", "--kill-child", "sh", "boot.sh"]
        words += [machine.id, f"{machine.address}/{IPv4Network(machine.subnet).prefixlen}"]
        words += [str(image.directory or ""), *map(str, image.shared)]
        with open(home / "console.log", "wb") as log:
            # Popen closes all other descriptors: the locks, and those inherited from quorate.
            process = subprocess.Popen(
                words, cwd=home, env=ENVIRONMENT, start_new_session=True,
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, bufsize=0,
            )
        assert process.stdin and process.stdout
        if pid := process.stdout.readline():
            machine.pid = int(pid)
            machine.started = start_time(machine.pid) or ""
            self.save(machine)
            self.connect(machine)
            process.stdin.write(b"go\n")
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while not (home / "root/run/sshd.pid").exists():
            if process.poll() is not None:
                cause = (home / "console.log").read_text(errors="replace").strip()[-500:]
                raise ProviderError(f"cannot start {machine.name}: {cause}")
            if time.monotonic() > deadline:
                raise ProviderError(f"{machine.name} did not start in {TIMEOUT_SECONDS} seconds", EXIT_TRY_AGAIN)
            time.sleep(0.02)

    def create(self, tag: str, name: str, zone: str) -> dict[str, object]:
        """Returns the machine of this name, which is made if needed. A stopped one stays stopped."""
        machine = next((it for it in self.machines if (it.tag, it.name) == (tag, name)), None)
        if not machine or not machine.is_complete:
            image = Image(self.settings)
            machine = machine or self.allocate(tag, name, zone)
            self.require_unused(IPv4Network(machine.subnet))
            self.erase(machine)
            try:
                self.boot(machine, image)
            except (OSError, ProviderError):
                self.delete(machine)
                raise
            machine.is_complete = True
            self.save(machine)
        key = (self.directory / machine.id / "files/etc/ssh/host_key.pub").read_text()
        return {**machine.describe(), "host-keys": [" ".join(key.split()[:2])]}

    def find(self, tag: str, name: str, machine_id: str) -> Machine | None:
        """Returns `None` for a machine that is gone, and refuses one that is not the caller's."""
        machine = next((it for it in self.machines if it.id == machine_id), None)
        if machine and (machine.tag, machine.name) != (tag, name):
            raise ProviderError(f"{machine_id} is not the machine {name} with the tag {tag}, so it was not changed")
        return machine

    def stop(self, machine: Machine) -> None:
        """Cuts the power: the kernel ends all processes of a pid namespace with the first one."""
        self.remove_link(machine.id)
        if not machine.is_running():
            return
        with contextlib.suppress(ProcessLookupError):
            process = system_call(PIDFD_OPEN, machine.pid, 0)
            # The pid may have been reused before the descriptor was opened.
            if machine.is_running():
                system_call(PIDFD_SEND_SIGNAL, process, signal.SIGKILL, 0, 0)
                if not select.select([process], [], [], TIMEOUT_SECONDS)[0]:
                    raise ProviderError(f"the processes of {machine.name} have not ended yet", EXIT_TRY_AGAIN)

    def erase(self, machine: Machine) -> None:
        """Leaves only the record. The machine's mounts were never visible on the host."""
        machine.is_complete = False
        self.save(machine)
        self.stop(machine)
        if (self.directory / machine.id).exists():
            shutil.rmtree(self.directory / machine.id)

    def delete(self, machine: Machine) -> None:
        self.erase(machine)
        if not any(other.subnet == machine.subnet for other in self.machines if other is not machine):
            self.remove_link(self.bridge(machine.subnet))
        (self.directory / f"{machine.id}.json").unlink()


def required_text(request: dict[str, Any], key: str) -> str:
    value = request.get(key)
    if not isinstance(value, str) or not value:
        raise ProviderError(f"the request has no {key}")
    return value


def read_settings(request: dict[str, Any]) -> dict[str, str]:
    settings = request.get("settings", {})
    if not isinstance(settings, dict) or not all(isinstance(value, str) for value in settings.values()):
        raise ProviderError("the settings must be an object whose values are strings")
    if unknown := sorted(settings.keys() - DEFAULTS.keys()):
        raise ProviderError(f"unknown setting {unknown[0]}; the settings are {', '.join(DEFAULTS)}")
    return {**DEFAULTS, **settings}


def respond(verb: str, request: object) -> dict[str, object]:
    if not isinstance(request, dict) or request.get("protocol") != 1:
        raise ProviderError("expected a request of protocol 1")
    tag, settings = required_text(request, "tag"), read_settings(request)
    if sys.platform != "linux" or os.geteuid() != 0:
        raise ProviderError("the provider netns needs Linux and root")
    for program, package in PACKAGES.items():
        if not shutil.which(program, path=PATH):
            raise ProviderError(f"cannot find {program}; install {package}")
    os.umask(0o022)
    host = Host(settings)
    if verb == "list":
        return {"machines": [machine.describe() for machine in host.machines if machine.tag == tag]}
    name = required_text(request, "name")
    if verb == "create":
        return host.create(tag, name, required_text(request, "zone"))
    if machine := host.find(tag, name, required_text(request, "id")):
        (host.stop if verb == "stop" else host.delete)(machine)
    return {}


def main() -> int:
    try:
        if sys.argv[1:] not in (["create"], ["stop"], ["delete"], ["list"]):
            raise ProviderError("usage: netns.py create|stop|delete|list, with a JSON request on standard input")
        try:
            request = json.load(sys.stdin)
        except ValueError as error:
            raise ProviderError(f"the request is not JSON: {error}") from error
        print(json.dumps(respond(sys.argv[1], request)))
    except (OSError, ProviderError) as error:
        print(error, file=sys.stderr)
        return error.exit_code if isinstance(error, ProviderError) else 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
