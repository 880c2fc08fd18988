//! Machines that reboot in the middle of an action, losing all their processes, and disks that fill
//! up. Runs under every installed shell; creating such machines needs root.
use super::{
    reattach::{WAITS, assert_lost, journalled, run_reattach, wait_for_file},
    *,
};
use std::{
    io::Read as _,
    process::{Child, Command, Stdio},
};

/// A machine with its own pid and mount namespaces.
struct IsolatedMachine {
    node: TestNode,
    disk: Disk,
    init: Child,
}

/// Where a machine keeps its actions.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Disk {
    /// On storage that survives a reboot.
    Persistent,
    /// In memory, of so many kB.
    Memory(u32),
}

impl IsolatedMachine {
    /// Starts a machine. Prints a message and returns `None` if that is not allowed here.
    fn start(mut node: TestNode, disk: Disk, boot: &str) -> Option<Self> {
        let (login, bin) = (node.path("login"), node.path.clone());
        fs::create_dir(&login).unwrap();
        fs::create_dir(node.path(".quorate")).unwrap();
        let own = match node.shell {
            "busybox" => format!("{} sh", find_program("busybox").unwrap().display()),
            shell => find_program(shell).unwrap().display().to_string(),
        };
        let enters = format!(
            "#!/bin/sh\nread -r init <\"$HOME/init\" || exit\nPATH='{bin}'\nexport PATH\n\
             exec {} --target \"$init\" --pid --mount --wd=\"$HOME\" -- {own} \"$@\"\n",
            find_program("nsenter")?.display()
        );
        write_program(&login.join("sh"), &enters);
        node.path = format!("{}:{bin}", login.display());
        let Some(init) = spawn_init(&node, disk, boot) else {
            assert!(std::env::var_os("QUORATE_MUST_MOUNT").is_none(), "cannot mount a file system");
            eprintln!("no machine of its own can be made here: not tried");
            return None;
        };
        Some(Self { node, disk, init })
    }

    /// Kills all its processes at once, discards its memory, and starts it again.
    fn reboot(&mut self, boot: &str) {
        self.init.kill().unwrap();
        self.init.wait().unwrap();
        self.init = spawn_init(&self.node, self.disk, boot).unwrap();
    }
}

impl Drop for IsolatedMachine {
    fn drop(&mut self) {
        // It may have ended by itself.
        let _ = self.init.kill();
        let _ = self.init.wait();
    }
}

/// Starts the init process of a machine with this boot id. Its end kills all other processes.
fn spawn_init(node: &TestNode, disk: Disk, boot: &str) -> Option<Child> {
    let mounts = match disk {
        Disk::Persistent => String::new(),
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
    [("second", Disk::Persistent), ("second", Disk::Memory(1_000)), ("first", Disk::Persistent)];

#[tokio::test]
async fn action_is_lost_after_reboot_and_never_reruns() {
    for (boot, disk) in RESTARTS {
        for node in nodes() {
            let Some(mut own) = IsolatedMachine::start(node, disk, "first") else { return };
            let what = format!("{} {boot} {disk:?}", own.node.shell);
            let (site, action) = (local_machine(&own.node, &[]), sh(WAITS));
            let (began, watch) = (own.node.path("began"), RecordingWatch::default());
            let past = journalled(&site, &action).await;
            let goes = async {
                wait_for_file(&began).await;
                own.reboot(boot);
            };
            let (end, ()) = tokio::join!(run(&site, &action, &watch), goes);
            assert!(matches!(end, Ok(ActionEnd::Lost(_))), "{what}: {end:?}");
            // quorate died too, before it journalled that the action was claimed.
            fs::remove_dir_all(own.node.directory(&action)).unwrap_or_default();
            let (end, _) = run_reattach(&site, &past).await;
            assert_lost(&end, "has rebooted");
            assert_eq!(count_lines(&own.node.path("count")), 1, "{what}");
        }
    }
}

#[tokio::test]
async fn full_disk_keeps_status_and_refuses_actions() {
    for node in nodes() {
        let Some(own) = IsolatedMachine::start(node, Disk::Memory(400), "first") else { return };
        let (site, shell) = (local_machine(&own.node, &[]), own.node.shell);
        let fills = "dd if=/dev/zero of=$HOME/.quorate/fill bs=4096; echo more; exit 3";
        assert_eq!(run(&site, &sh(fills), &RecordingWatch::default()).await, exited(3), "{shell}");
        let mut next = sh("echo x >>count");
        next.id.seq = 2;
        let fault = run(&site, &next, &RecordingWatch::default()).await.unwrap_err();
        // What a shell says of a full disk is its own affair.
        assert!(
            fault.message.contains("cannot run the command on this machine: "),
            "{shell}: {fault:?}"
        );
        assert_eq!(count_lines(&own.node.path("count")), 0, "{shell}");
        // Somebody makes room.
        let init = fs::read_to_string(own.node.path("init")).unwrap();
        let fill =
            format!("/proc/{}/root{}", init.trim(), own.node.path(".quorate/fill").display());
        fs::remove_file(fill).unwrap();
        // What was refused stays so; what is asked for anew runs.
        assert!(run(&site, &next, &RecordingWatch::default()).await.is_err(), "{shell}");
        assert_eq!(count_lines(&own.node.path("count")), 0, "{shell}");
        next.id.seq = 3;
        assert_eq!(run(&site, &next, &RecordingWatch::default()).await, exited(0), "{shell}");
    }
}
