//! The programs on a node's PATH: POSIX shell scripts that need nothing beyond coreutils.
use std::fs::{self, OpenOptions};
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use crate::proc_and_mounts::{self, proc};
use crate::sim_spec::SimRelease;
use crate::tool_call_fifo::{calls_folder, quoted, request_fifo};

/// Asks the simulator and does as it says: see [`crate::tool_call_fifo`]. Both ends of the slot's
/// FIFO are opened before the call is made, so that neither side can wait for the other to open it.
const CALL: &str = r#"
slot=0
set -C
until { true >"$calls/$slot.call"; } 2>/dev/null; do
    slot=$((slot + 1))
    [ "$slot" -lt 10000 ] || exit 70
done
set +C
call=$calls/$slot
if [ $# -gt 0 ]; then printf '%s\000' "$@"; fi >>"$call.call" || exit 70
[ -p "$call.ready" ] || mkfifo "$call.ready" || exit 70
exec 3<>"$call.ready" 4<"$call.call"
printf '%s\n' "$tool $node $slot" >"$requests" || exit 70
read -r ready <&3 || exit 70
. /dev/fd/4
exit 70
"#;

/// Lists nodetool's arguments, as Java's launcher does on request.
const LAUNCHER_DEBUG: &str = r#"
[ -z "$_JAVA_LAUNCHER_DEBUG" ] || tool=nodetool-launcher"#;

/// Refuses a stop or a start as systemd does, if [`restrict`] has marked the node.
const AUTHORISE: &str = r#"
if [ -e "$QUORATE_TEST_PROC/ordinary-login" ] && [ -z "$SUDO_USER" ]; then
    for word; do
        case $word in start | stop | restart | kill | enable | disable)
            echo "Failed to $word cassandra.service: Access denied" >&2
            echo "See system logs and 'systemctl status cassandra.service' for details." >&2
            exit 4
        esac
    done
fi"#;

/// `id` of a login that is not root, also if the simulation runs as root.
const ORDINARY_ID: &str = r#"#!/bin/sh
PATH=/usr/bin:/bin
if [ -z "$SUDO_USER" ] && [ "$(id -u)" = 0 ]; then
    case $1 in -u) exec echo 1000 ;; -un) exec echo "$USER" ;; esac
fi
exec id "$@"
"#;

/// Runs the command as it is, and allows everything.
const SUDO: &str = r#"#!/bin/sh
list=
while [ $# -gt 0 ]; do
    case $1 in
    -l | -ll) list=yes; shift ;;
    -C | -D | -g | -h | -p | -R | -r | -T | -t | -U | -u) shift; [ $# -eq 0 ] || shift ;;
    --) shift; break ;;
    -*) shift ;;
    [A-Za-z_]*=*) export "$1"; shift ;;
    *) break ;;
    esac
done
[ $# -gt 0 ] || exit 0
if [ -n "$list" ]; then
    path=$(command -v "$1") || { echo "sudo: $1: command not found" >&2; exit 1; }
    shift
    exec echo "$path" "$@"
fi
export SUDO_USER="$USER"
exec "$@"
"#;

/// Allows everything, but for an ordinary login without sudo.
const PKCHECK: &str = r#"#!/bin/sh
[ ! -e "$QUORATE_TEST_PROC/ordinary-login" ] || [ -n "$SUDO_USER" ]
"#;

/// The usual programs that change a machine: its power, packages, accounts, processes, disks,
/// kernel, network and clock. `sudo`, `service` and `systemctl` are always imitations.
const MACHINE_PROGRAMS: &str = "halt init kexec loginctl poweroff reboot shutdown telinit \
    apk apt apt-get aptitude brew dnf dpkg microdnf pacman pip pip3 rpm snap unattended-upgrade \
    update-alternatives yum zypper \
    adduser chpasswd doas groupadd passwd pkexec runuser su useradd userdel usermod \
    at crontab docker killall launchctl pkill podman rc-service supervisorctl systemd-run \
    blockdev fdisk fstrim mdadm mkfs mkfs.ext4 mkfs.xfs mkswap mount parted swapoff swapon umount \
    wipefs modprobe rmmod sysctl firewall-cmd ip6tables iptables nft nmcli tc ufw \
    hostnamectl hwclock timedatectl";

const REFUSE: &str = r#"#!/bin/sh
echo "${0##*/}: refused on a simulated node, because it could change your own machine" >&2
exit 126
"#;

/// The folder of a node's programs.
pub(crate) fn bin(root: &Path, node: usize) -> PathBuf {
    root.join("nodes").join(node.to_string()).join("bin")
}

/// A node's home, where its commands start.
pub(crate) fn home(root: &Path, node: usize) -> PathBuf {
    root.join("nodes").join(node.to_string()).join("home")
}

/// Where a node's Cassandra is installed.
pub(crate) fn cassandra(root: &Path, node: usize) -> PathBuf {
    root.join("nodes").join(node.to_string()).join("cassandra")
}

/// Where jobs of all accounts see each other on a node, in place of its `/tmp`.
pub(crate) fn shared(root: &Path, node: usize) -> PathBuf {
    root.join("nodes").join(node.to_string()).join("shared")
}

/// Lays out the folders and programs of one node.
pub(crate) fn install(root: &Path, node: usize, cqlsh: bool) -> std::io::Result<()> {
    let bin = bin(root, node);
    fs::create_dir_all(&bin)?;
    fs::create_dir_all(home(root, node))?;
    fs::create_dir_all(shared(root, node))?;
    for tool in ["nodetool", "service", "systemctl"] {
        install_tool(root, node, tool)?;
    }
    if cqlsh {
        install_tool(root, node, "cqlsh")?;
    }
    proc_and_mounts::write_new_boot(&proc(root, node), true)?;
    // The machine runs systemd, and `service` is its own and no wrapper.
    fs::create_dir_all(proc(root, node).join("run/systemd/system"))?;
    std::os::unix::fs::symlink(&bin, proc(root, node).join("sbin"))?;
    write_program(&bin.join("pkcheck"), PKCHECK.as_bytes())?;
    write_program(&bin.join("sudo"), SUDO.as_bytes())
}

/// Gives a node a `java` that fits its release, and only prints its version.
pub(crate) fn install_java(root: &Path, node: usize, release: SimRelease) -> std::io::Result<()> {
    let version = if release < SimRelease::V4_0_17 { "1.8.0_402" } else { "11.0.22" };
    let text =
        format!("#!/bin/sh\necho 'openjdk version \"{version}\"' >&2\n[ \"$*\" = -version ]\n");
    write_program(&bin(root, node).join("java"), text.as_bytes())
}

/// Makes the node's login an ordinary one, which controls the service only through sudo.
pub(crate) fn restrict(root: &Path, node: usize) -> std::io::Result<()> {
    write_program(&bin(root, node).join("id"), ORDINARY_ID.as_bytes())?;
    fs::write(proc(root, node).join("ordinary-login"), "")
}

/// Hides [`MACHINE_PROGRAMS`] behind programs that refuse.
pub(crate) fn refuse_machine_programs(root: &Path, node: usize) -> std::io::Result<()> {
    let bin = bin(root, node);
    MACHINE_PROGRAMS
        .split(' ')
        .try_for_each(|name| write_program(&bin.join(name), REFUSE.as_bytes()))
}

/// (Re)places one program that asks the simulator.
pub(crate) fn install_tool(root: &Path, node: usize, tool: &str) -> std::io::Result<()> {
    let mut text = b"#!/bin/sh\n".to_vec();
    for (name, value) in
        [("calls", quoted(&calls_folder(root))), ("requests", quoted(&request_fifo(root)))]
    {
        text.extend_from_slice(name.as_bytes());
        text.push(b'=');
        text.extend(value);
        text.push(b'\n');
    }
    text.extend(format!("tool={tool}\nnode={node}").bytes());
    if matches!(tool, "service" | "systemctl") {
        text.extend_from_slice(AUTHORISE.as_bytes());
    }
    if tool == "nodetool" {
        text.extend_from_slice(LAUNCHER_DEBUG.as_bytes());
    }
    text.extend_from_slice(CALL.as_bytes());
    write_program(&bin(root, node).join(tool), &text)
}

fn write_program(path: &Path, text: &[u8]) -> std::io::Result<()> {
    OpenOptions::new()
        .write(true)
        .create(true)
        .truncate(true)
        .mode(0o755)
        .open(path)?
        .write_all(text)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::process::Command;

    #[test]
    fn machine_programs_refuse_also_through_sudo() {
        let root = tempfile::tempdir().unwrap();
        install(root.path(), 0, false).unwrap();
        refuse_machine_programs(root.path(), 0).unwrap();
        for line in ["reboot --help", "shutdown --help", "sudo -n apt-get --help"] {
            // No real program is on this PATH.
            let mut shell = Command::new("/bin/sh");
            let end = shell.env("PATH", bin(root.path(), 0)).args(["-c", line]).output().unwrap();
            assert_eq!(end.status.code(), Some(126), "{line}");
            assert!(String::from_utf8_lossy(&end.stderr).contains("your own machine"), "{line}");
        }
    }
}
