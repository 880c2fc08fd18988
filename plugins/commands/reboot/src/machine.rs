//! What a machine tells of itself: which boot it is in, and which file systems are mounted.
use quorate_sdk::{Args, Failure, Host, Node, OnLost, Script};
use std::collections::BTreeSet;

const LOOK: &str = concat!(include_str!("boot.sh"), include_str!("look.sh"));
const IN_BOOT: &str = concat!(include_str!("boot.sh"), include_str!("in_boot.sh"));
/// What the latter says last where it runs nothing.
const ANOTHER: &str = "the machine is in another boot";

/// File systems that come and go with what is plugged in, or that are mounted when they are used.
const PASSING: [&str; 4] = ["iso9660", "squashfs", "udf", "vfat"];
/// Below these, programs mount for themselves: containers, sessions, automounters.
const OTHERS: [&str; 4] =
    ["/run/", "/var/lib/containers/", "/var/lib/docker/", "/var/lib/kubelet/"];

/// A machine as it was seen.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Machine {
    /// Another one after each start.
    pub(crate) boot: String,
    /// Where file systems of devices are mounted.
    mounts: BTreeSet<String>,
    /// Where `/etc/fstab` has devices mounted when the machine starts.
    listed: BTreeSet<String>,
    /// Where anything else mounts something then, as far as that is known.
    units: BTreeSet<String>,
}

/// Whether a call failed since its machine can't be reached.
pub(crate) fn is_away(failure: &Failure) -> bool {
    ["moved", "transport"].contains(&failure.code.as_str())
}

impl Machine {
    /// Looks at the node's machine; where it is to be rebooted, by `command`, also whether that can
    /// be.
    ///
    /// # Errors
    /// It can't, or nothing tells one boot from another.
    pub(crate) fn of<H: Host + Script>(
        node: &Node<H>,
        command: &[String],
    ) -> Result<Self, Failure> {
        let look = node.script(LOOK, command.iter().cloned()).on_lost(OnLost::Again);
        let told = look.titled("looking at the machine").internal().check()?.stdout;
        if told.is_truncated() {
            let what = "it has more file systems than can be compared after the reboot";
            return Err(Failure::new("mounts", what));
        }
        Ok(Self::read(&String::from_utf8_lossy(&told.head)))
    }

    fn read(text: &str) -> Self {
        let mut machine = Self::default();
        for line in text.lines() {
            let words: Vec<&str> = line.splitn(3, ' ').collect();
            let [what, kind, point] = words[..] else {
                machine.boot = line.trim_start_matches("boot ").to_owned();
                continue;
            };
            if PASSING.contains(&kind) || OTHERS.iter().any(|others| point.starts_with(others)) {
                continue;
            }
            let points = match what {
                "mount" => &mut machine.mounts,
                "listed" => &mut machine.listed,
                "unit" => &mut machine.units,
                _ => continue,
            };
            // As /proc/mounts and /etc/fstab write a blank.
            points.insert(point.replace("\\040", " "));
        }
        machine
    }

    /// Settles what has to be mounted again before Cassandra starts.
    ///
    /// # Errors
    /// Something is mounted that a start of the machine doesn't mount, as far as that is known.
    pub(crate) fn expect(&mut self, args: &Args, is_up: bool) -> Result<(), Failure> {
        if args.flag("ignore-mounts")? {
            self.mounts.clear();
            return Ok(());
        }
        let comes = |point: &String| {
            point == "/" || self.listed.contains(point) || self.units.contains(point)
        };
        let by_hand: Vec<_> = self.mounts.iter().filter(|point| !comes(point)).cloned().collect();
        // A container has no such list, and its mounts before it starts.
        if !by_hand.is_empty() && !self.listed.is_empty() && !args.flag("await-mounts")? {
            let what = format!(
                "{} is mounted, and not by /etc/fstab or a unit of systemd: a reboot wouldn't \
                 bring it back. Add it there; --await-mounts where something else mounts it at \
                 each start; --ignore-mounts where Cassandra doesn't need it",
                by_hand.join(", ")
            );
            return Err(Failure::new("mounts", what));
        }
        // A Cassandra that is down may be so for want of one of them.
        if !is_up {
            self.mounts.extend(self.listed.iter().cloned());
        }
        Ok(())
    }

    /// Runs a command on the machine, if it still is in this boot. Whether it is, and there.
    ///
    /// # Errors
    /// The command's.
    pub(crate) fn run<H: Host + Script>(
        &self,
        node: &Node<H>,
        command: &[String],
        on_lost: OnLost,
    ) -> Result<bool, Failure> {
        let words = [&self.boot].into_iter().chain(command).cloned();
        let run = node.script(IN_BOOT, words).titled(command.join(" ")).on_lost(on_lost);
        match run.check() {
            Err(failure) if is_away(&failure) || failure.message.ends_with(ANOTHER) => Ok(false),
            ended => ended.map(|_| true),
        }
    }

    /// What was mounted before and isn't now.
    pub(crate) fn lacks(&self, before: &Self) -> Vec<String> {
        before.mounts.difference(&self.mounts).cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::atomic::{AtomicU32, Ordering};

    #[test]
    fn only_what_a_start_of_the_machine_mounts_is_compared() {
        let before = Machine::read(
            "boot 467e1aa8\nmount ext4 /\nmount xfs /var/lib/cassandra\nmount zfs /tank/a\\040b\n\
             mount vfat /boot/efi\nmount squashfs /snap/core/1\nmount ext4 /var/lib/kubelet/pods/1\n",
        );
        assert_eq!(before.boot, "467e1aa8");
        let after = Machine::read("boot 8b1ff2b5\nmount ext4 /\nmount ext4 /new\n");
        assert_eq!(after.lacks(&before), ["/tank/a b", "/var/lib/cassandra"]);
        assert_eq!(before.lacks(&before), [""; 0]);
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
        let mounts = "proc /proc proc rw 0 0\n/dev/vda1 / ext4 rw 0 0\n/dev/vdb /a\\040b xfs rw 0 0\n\
                      tank/a /tank zfs rw 0 0\n/dev/vdb /bound xfs rw 0 0\n\
                      /dev/vdd /data/1 xfs rw 0 0\n/dev/vde /data2 xfs rw 0 0\n\
                      /dev/vdf /a\\0111 xfs rw 0 0\n";
        std::fs::write(proc.join("mounts"), mounts).unwrap();
        let fstab = "# a comment\n\nUUID=1 / ext4 defaults 0 1\n/dev/vdc /spare xfs noauto 0 0\n\
                     UUID=2 none swap sw 0 0\n/a /bound none bind 0 0\n\
                     UUID=3 /data//1/ xfs rw\nUUID=4 /dev/fd/../../../data2 xfs rw\n\
                     UUID=5 /a\\0111/ xfs rw\n\
                     LABEL=x /lazy ext4 noauto,x-systemd.automount 0 0\n/dev/vdb /a\\040b xfs";
        std::fs::write(proc.join("fstab"), fstab).unwrap();
        let mut sh = std::process::Command::new("sh");
        let ended = sh.args(["-c", text, "sh"]).args(args).env("QUORATE_TEST_PROC", &proc).output();
        std::fs::remove_dir_all(&proc).unwrap();
        let ended = ended.unwrap();
        let text = |bytes| String::from_utf8(bytes).unwrap();
        (text(ended.stdout), text(ended.stderr))
    }

    #[test]
    fn a_machine_tells_what_is_mounted_and_what_its_start_mounts() {
        let (told, complaint) = script(LOOK, &[]);
        assert_eq!(complaint, "");
        let machine = Machine::read(&told);
        assert!(machine.boot.starts_with("b1:"), "{told}");
        let points = |set: &BTreeSet<String>| set.iter().cloned().collect::<Vec<_>>().join(" | ");
        assert_eq!(points(&machine.mounts), "/ | /a\t1 | /a b | /bound | /data/1 | /data2 | /tank");
        assert_eq!(points(&machine.listed), "/ | /a\t1 | /a b | /data/1 | /data2 | /lazy");
        assert!(["/bound", "/tank"].iter().all(|point| machine.units.contains(*point)), "{told}");
    }

    #[test]
    fn a_command_for_one_boot_runs_in_no_other() {
        let (told, _) = script(LOOK, &[]);
        let boot = Machine::read(&told).boot;
        assert_eq!(script(IN_BOOT, &[&boot, "echo", "a  b"]).0, "a  b\n");
        let (told, complaint) = script(IN_BOOT, &["b0:1", "echo", "a", "b"]);
        assert_eq!((told.as_str(), complaint.trim_end()), ("", ANOTHER));
    }
}
