//! Machines that are gone in the middle of an action, with all their processes, and start anew; and
//! disks that fill up meanwhile. By every shell that is installed; only root makes such machines.
use super::{
    take_up::{WAITS, is_lost, taken_up, there, written},
    *,
};
use std::{
    io::Read as _,
    process::{Child, Command, Stdio},
};

/// A machine with processes of its own, and what is to be its disk.
struct Own {
    node: Node,
    disk: Disk,
    init: Child,
}

/// Where a machine keeps its actions.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Disk {
    /// On what outlasts it.
    Lasting,
    /// In memory, of so many kB.
    Memory(u32),
}

impl Own {
    /// Starts one; `None`, and a word, where that isn't allowed here.
    fn start(mut node: Node, disk: Disk, boot: &str) -> Option<Self> {
        let (login, bin) = (node.path("login"), node.path.clone());
        fs::create_dir(&login).unwrap();
        fs::create_dir(node.path(".quorate")).unwrap();
        let own = match node.shell {
            "busybox" => format!("{} sh", found("busybox").unwrap().display()),
            shell => found(shell).unwrap().display().to_string(),
        };
        let enters = format!(
            "#!/bin/sh\nread -r init <\"$HOME/init\" || exit\nPATH='{bin}'\nexport PATH\n\
             exec {} --target \"$init\" --pid --mount --wd=\"$HOME\" -- {own} \"$@\"\n",
            found("nsenter")?.display()
        );
        write_program(&login.join("sh"), &enters);
        node.path = format!("{}:{bin}", login.display());
        let Some(init) = boots(&node, disk, boot) else {
            eprintln!("no machine of its own can be made here: not tried");
            return None;
        };
        Some(Self { node, disk, init })
    }

    /// All its processes are gone, at once, and what was in memory; then it is there again.
    fn starts_anew(&mut self, boot: &str) {
        self.init.kill().unwrap();
        self.init.wait().unwrap();
        self.init = boots(&self.node, self.disk, boot).unwrap();
    }
}

impl Drop for Own {
    fn drop(&mut self) {
        // It may have ended by itself.
        let _ = self.init.kill();
        let _ = self.init.wait();
    }
}

/// The first process of a machine, which has this boot id, and whose end is that of all others.
fn boots(node: &Node, disk: Disk, boot: &str) -> Option<Child> {
    let mounts = match disk {
        Disk::Lasting => String::new(),
        Disk::Memory(kb) => format!("mount -t tmpfs -o mode=700,size={kb}k disk .quorate && "),
    };
    fs::write(node.path("boot"), format!("{boot}\n")).unwrap();
    let begins = format!(
        "{mounts}mount --bind boot /proc/sys/kernel/random/boot_id && echo up && exec sleep 1000"
    );
    let mut init = Command::new("unshare")
        .args(["--pid", "--mount", "--fork", "--kill-child", "--mount-proc", "sh", "-c", &begins])
        .current_dir(node.home.path())
        .stdout(Stdio::piped())
        .spawn()
        .ok()?;
    let mut up = [0; 3];
    init.stdout.as_mut()?.read_exact(&mut up).ok()?;
    let pid = init.id();
    let first = fs::read_to_string(format!("/proc/{pid}/task/{pid}/children")).unwrap();
    fs::write(node.path("init"), format!("{}\n", first.trim())).unwrap();
    Some(init)
}

/// The boot id after another, and the disk: a machine, one whose home is in memory, and a
/// container, which has the boot id of its host.
const RESTARTS: [(&str, Disk); 3] =
    [("second", Disk::Lasting), ("second", Disk::Memory(1_000)), ("first", Disk::Lasting)];

#[tokio::test]
async fn an_action_whose_machine_starts_anew_is_lost_and_never_runs_again() {
    for (boot, disk) in RESTARTS {
        for node in nodes() {
            let Some(mut own) = Own::start(node, disk, "first") else { return };
            let what = format!("{} {boot} {disk:?}", own.node.shell);
            let (here, action) = (here(&own.node, &[]), sh(WAITS));
            let (began, heard) = (own.node.path("began"), Heard::default());
            let past = written(&here, &action).await;
            let goes = async {
                there(&began).await;
                own.starts_anew(boot);
            };
            let (end, ()) = tokio::join!(run(&here, &action, &heard), goes);
            assert!(matches!(end, Ok(ActionEnd::Lost(_))), "{what}: {end:?}");
            // quorate was gone as well, and hadn't written down that the action was claimed.
            fs::remove_dir_all(own.node.directory(&action)).unwrap_or_default();
            let (end, _) = taken_up(&here, &past).await;
            is_lost(&end, "started anew");
            assert_eq!(count(&own.node.path("count")), 1, "{what}");
        }
    }
}

#[tokio::test]
async fn a_disk_that_fills_up_keeps_no_end_from_being_known_and_starts_nothing_more() {
    for node in nodes() {
        let Some(own) = Own::start(node, Disk::Memory(400), "first") else { return };
        let (here, shell) = (here(&own.node, &[]), own.node.shell);
        let fills = "dd if=/dev/zero of=$HOME/.quorate/fill bs=4096; echo more; exit 3";
        assert_eq!(run(&here, &sh(fills), &Heard::default()).await, exited(3), "{shell}");
        let mut next = sh("echo x >>count");
        next.id.seq = 2;
        let fault = run(&here, &next, &Heard::default()).await.unwrap_err();
        // What a shell says of a full disk is its own affair.
        assert!(fault.message.contains("can't take the action: "), "{shell}: {fault:?}");
        assert_eq!(count(&own.node.path("count")), 0, "{shell}");
        // Somebody makes room.
        let init = fs::read_to_string(own.node.path("init")).unwrap();
        let fill =
            format!("/proc/{}/root{}", init.trim(), own.node.path(".quorate/fill").display());
        fs::remove_file(fill).unwrap();
        // What was refused stays so; what is asked for anew runs.
        assert!(run(&here, &next, &Heard::default()).await.is_err(), "{shell}");
        assert_eq!(count(&own.node.path("count")), 0, "{shell}");
        next.id.seq = 3;
        assert_eq!(run(&here, &next, &Heard::default()).await, exited(0), "{shell}");
    }
}
