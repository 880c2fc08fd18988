//! Probes a machine for its boot id and mounted file systems.
use quorate_sdk::{Args, Failure, Host, Node, OnLost, Script};
use std::collections::BTreeSet;

const PROBE_SCRIPT: &str = concat!(include_str!("boot.sh"), include_str!("look.sh"));
const IN_BOOT_SCRIPT: &str = concat!(include_str!("boot.sh"), include_str!("in_boot.sh"));
/// The last message of `in_boot.sh` if it runs nothing.
const OTHER_BOOT_MESSAGE: &str = "the machine has rebooted in the meantime";

/// File systems that come and go with what is plugged in, or that are mounted when they are used.
const TRANSIENT_FILE_SYSTEMS: [&str; 4] = ["iso9660", "squashfs", "udf", "vfat"];
/// Below these, programs mount for themselves: containers, sessions, automounters.
const IGNORED_MOUNT_ROOTS: [&str; 4] =
    ["/run/", "/var/lib/containers/", "/var/lib/docker/", "/var/lib/kubelet/"];

/// What a command does to Cassandra. The host decides by it whether the quorum is checked again.
#[derive(Clone, Copy)]
pub(crate) enum CommandEffect {
    Stops,
    LeavesRunning,
    /// It stops a Cassandra that has exited, or may have started without its data.
    StopsBrokenProcess,
}

impl CommandEffect {
    fn script(self) -> String {
        let declaration = match self {
            Self::Stops => "",
            Self::LeavesRunning => "# C* impact: none\n",
            Self::StopsBrokenProcess => "# quorate: emergency stop\n",
        };
        [declaration, IN_BOOT_SCRIPT].concat()
    }
}

/// A machine as it was seen.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct MachineState {
    /// Changes with every boot.
    pub(crate) boot_id: String,
    /// Where file systems of devices are mounted.
    mounts: BTreeSet<String>,
    /// Mount points of devices that `/etc/fstab` mounts at boot.
    fstab_mounts: BTreeSet<String>,
    /// Other mount points that are known to be mounted at boot.
    unit_mounts: BTreeSet<String>,
}

/// Returns whether a call failed because the machine is unreachable.
pub(crate) fn is_unreachable(failure: &Failure) -> bool {
    ["moved", "transport"].contains(&failure.code.as_str())
}

impl MachineState {
    /// Probes the node's machine. If `command` is not empty, also checks that it can reboot the
    /// machine.
    ///
    /// # Errors
    /// The machine cannot be rebooted, or its boots cannot be told apart.
    pub(crate) fn probe<H: Host + Script>(
        node: &Node<H>,
        command: &[String],
    ) -> Result<Self, Failure> {
        let look = node.script(PROBE_SCRIPT, command.iter().cloned()).on_lost(OnLost::Again);
        let output = look.titled("checking the machine").internal().check()?.stdout;
        if output.is_truncated() {
            let what = "the machine has too many file systems to check after the reboot";
            return Err(Failure::new("mounts", what));
        }
        Ok(Self::parse(&String::from_utf8_lossy(&output.head)))
    }

    fn parse(text: &str) -> Self {
        let mut machine = Self::default();
        for line in text.lines() {
            let words: Vec<&str> = line.splitn(3, ' ').collect();
            let [what, kind, point] = words[..] else {
                machine.boot_id = line.trim_start_matches("boot ").to_owned();
                continue;
            };
            if TRANSIENT_FILE_SYSTEMS.contains(&kind)
                || IGNORED_MOUNT_ROOTS.iter().any(|others| point.starts_with(others))
            {
                continue;
            }
            let points = match what {
                "mount" => &mut machine.mounts,
                "listed" => &mut machine.fstab_mounts,
                "unit" => &mut machine.unit_mounts,
                _ => continue,
            };
            // As /proc/mounts and /etc/fstab write a blank.
            points.insert(point.replace("\\040", " "));
        }
        machine
    }

    /// Decides what must be mounted again before Cassandra starts.
    ///
    /// # Errors
    /// Something is mounted that, as far as is known, a boot doesn't mount.
    pub(crate) fn set_expected_mounts(&mut self, args: &Args, is_up: bool) -> Result<(), Failure> {
        if args.flag("ignore-mounts")? {
            self.mounts.clear();
            return Ok(());
        }
        let comes = |point: &String| {
            point == "/" || self.fstab_mounts.contains(point) || self.unit_mounts.contains(point)
        };
        let by_hand: Vec<_> = self.mounts.iter().filter(|point| !comes(point)).cloned().collect();
        // A container has no such list, and its mounts before it starts.
        if !by_hand.is_empty() && !self.fstab_mounts.is_empty() && !args.flag("await-mounts")? {
            let what = format!(
                "{} would not be mounted after a reboot: it is not in /etc/fstab or a systemd \
                 unit. Add it there, or use --await-mounts if something else mounts it at boot, \
                 or --ignore-mounts if Cassandra does not need it",
                by_hand.join(", ")
            );
            return Err(Failure::new("mounts", what));
        }
        // A Cassandra that is down may be down because one of them is missing.
        if !is_up {
            self.mounts.extend(self.fstab_mounts.iter().cloned());
        }
        Ok(())
    }

    /// Runs a command if the machine is still in this boot. Returns `false` if it is in another
    /// boot or unreachable.
    ///
    /// # Errors
    /// The command failed.
    pub(crate) fn run_in_boot<H: Host + Script>(
        &self,
        node: &Node<H>,
        command: &[String],
        effect: CommandEffect,
        on_lost: OnLost,
    ) -> Result<bool, Failure> {
        let words = [&self.boot_id].into_iter().chain(command).cloned();
        let run = node.script(effect.script(), words).titled(command.join(" ")).on_lost(on_lost);
        match run.check() {
            Err(failure)
                if is_unreachable(&failure) || failure.message.ends_with(OTHER_BOOT_MESSAGE) =>
            {
                Ok(false)
            }
            ended => ended.map(|_| true),
        }
    }

    /// Returns the mounts of `before` that are missing now.
    pub(crate) fn missing_mounts(&self, before: &Self) -> Vec<String> {
        before.mounts.difference(&self.mounts).cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::atomic::{AtomicU32, Ordering};

    #[test]
    fn compares_only_boot_time_mounts() {
        let before = MachineState::parse(
            "boot 467e1aa8\nmount ext4 /\nmount xfs /var/lib/cassandra\nmount zfs \
             /tank/a\\040b\nmount vfat /boot/efi\nmount squashfs /snap/core/1\nmount ext4 \
             /var/lib/kubelet/pods/1\n",
        );
        assert_eq!(before.boot_id, "467e1aa8");
        let after = MachineState::parse("boot 8b1ff2b5\nmount ext4 /\nmount ext4 /new\n");
        assert_eq!(after.missing_mounts(&before), ["/tank/a b", "/var/lib/cassandra"]);
        assert_eq!(before.missing_mounts(&before), [""; 0]);
    }

    /// Runs a script of this command on a machine that these files tell of.
    fn script(text: &str, args: &[&str]) -> (String, String) {
        static SCRIPTS: AtomicU32 = AtomicU32::new(0);
        let number = SCRIPTS.fetch_add(1, Ordering::Relaxed);
        let name = format!("quorate-{}-{number}", std::process::id());
        let proc = std::env::temp_dir().join(name);
        let random = proc.join("sys/kernel/random");
        std::fs::create_dir_all(&random).unwrap();
        std::fs::write(random.join("boot_id"), "b1\n").unwrap();
        let mounts = "proc /proc proc rw 0 0\n/dev/vda1 / ext4 rw 0 0\n/dev/vdb /a\\040b xfs rw 0 \
                      0\ntank/a /tank zfs rw 0 0\n/dev/vdb /bound xfs rw 0 0\n/dev/vdd /data/1 \
                      xfs rw 0 0\n/dev/vde /data2 xfs rw 0 0\n/dev/vdf /a\\0111 xfs rw 0 0\n";
        std::fs::write(proc.join("mounts"), mounts).unwrap();
        let fstab = "# a comment\n\nUUID=1 / ext4 defaults 0 1\n/dev/vdc /spare xfs noauto 0 \
                     0\nUUID=2 none swap sw 0 0\n/a /bound none bind 0 0\nUUID=3 /data//1/ xfs \
                     rw\nUUID=4 /dev/fd/../../../data2 xfs rw\nUUID=5 /a\\0111/ xfs rw\nLABEL=x \
                     /lazy ext4 noauto,x-systemd.automount 0 0\n/dev/vdb /a\\040b xfs";
        std::fs::write(proc.join("fstab"), fstab).unwrap();
        let mut sh = std::process::Command::new("sh");
        let ended = sh.args(["-c", text, "sh"]).args(args).env("QUORATE_TEST_PROC", &proc).output();
        std::fs::remove_dir_all(&proc).unwrap();
        let ended = ended.unwrap();
        let text = |bytes| String::from_utf8(bytes).unwrap();
        (text(ended.stdout), text(ended.stderr))
    }

    #[test]
    fn probe_reports_current_and_boot_time_mounts() {
        let (output, stderr) = script(PROBE_SCRIPT, &[]);
        assert_eq!(stderr, "");
        let machine = MachineState::parse(&output);
        assert!(machine.boot_id.starts_with("b1:"), "{output}");
        let points = |set: &BTreeSet<String>| set.iter().cloned().collect::<Vec<_>>().join(" | ");
        assert_eq!(points(&machine.mounts), "/ | /a\t1 | /a b | /bound | /data/1 | /data2 | /tank");
        assert_eq!(points(&machine.fstab_mounts), "/ | /a\t1 | /a b | /data/1 | /data2 | /lazy");
        assert!(
            ["/bound", "/tank"].iter().all(|point| machine.unit_mounts.contains(*point)),
            "{output}"
        );
    }

    #[test]
    fn only_the_reboot_is_undeclared() {
        assert!(CommandEffect::LeavesRunning.script().starts_with("# C* impact: none\n"));
        let emergency = CommandEffect::StopsBrokenProcess.script();
        assert!(emergency.starts_with("# quorate: emergency stop\n"));
        let reboot = CommandEffect::Stops.script();
        assert!(!reboot.contains("# C* impact") && !reboot.contains("# quorate:"));
    }

    #[test]
    fn command_runs_only_in_its_boot() {
        let (output, _) = script(PROBE_SCRIPT, &[]);
        let boot = MachineState::parse(&output).boot_id;
        assert_eq!(script(IN_BOOT_SCRIPT, &[&boot, "echo", "a  b"]).0, "a  b\n");
        let (output, stderr) = script(IN_BOOT_SCRIPT, &["b0:1", "echo", "a", "b"]);
        assert_eq!((output.as_str(), stderr.trim_end()), ("", OTHER_BOOT_MESSAGE));
    }
}
