//! Reattaching to, or ending, the actions of a process that has died. Runs under every installed
//! shell.
use super::*;
use crate::{node_cleanup::end, remote::tests::wait_for};
use std::process::Command;

/// An action as the journal has it, of the boot that the machine runs in.
pub(super) async fn journalled(machine: &LocalMachine, action: &Action) -> PastAction {
    let boot = ready(ScriptSite::Local(machine)).await.unwrap().boot;
    let (id, digest) = (action.id.clone(), action.digest.clone());
    PastAction { id, digest, boot, output_lengths: [0; 2], claimed: false, close: None }
}

/// Starts an action, and stops following it once its program has written `began`.
async fn start_and_abandon(node: &TestNode, machine: &LocalMachine, action: &Action) -> PastAction {
    let past = journalled(machine, action).await;
    let (watch, began) = (RecordingWatch::default(), node.path("began"));
    tokio::select! {
        end = run(machine, action, &watch) => panic!("{end:?}"),
        () = wait_for_file(&began) => {}
    }
    past
}

pub(super) async fn wait_for_file(path: &Path) {
    while !path.exists() {
        sleep(Duration::from_millis(10)).await;
    }
}

pub(super) async fn run_reattach(
    machine: &LocalMachine,
    past: &PastAction,
) -> (Result<ActionEnd, TransportFault>, String) {
    let watch = RecordingWatch::default();
    let end = timeout(LIMIT, reattach(ScriptSite::Local(machine), past, &watch))
        .await
        .expect("it never ends");
    (end, watch.text())
}

#[track_caller]
pub(super) fn assert_lost(end: &Result<ActionEnd, TransportFault>, why: &str) {
    assert!(matches!(end, Ok(ActionEnd::Lost(output)) if output.contains(why)), "{end:?}");
}

pub(super) const WAITS: &str =
    "echo x >>count; echo one; >began; while [ ! -f go ]; do sleep 0.1; done; echo two";

#[tokio::test]
async fn reattach_replays_output_without_rerunning() {
    for node in nodes() {
        let (machine, action) = (local_machine(&node, &[]), sh(WAITS));
        let past = start_and_abandon(&node, &machine, &action).await;
        fs::write(node.path("go"), "").unwrap();
        let (end, output) = run_reattach(&machine, &past).await;
        assert_eq!((end, output.as_str()), (exited(0), "one\ntwo\n"), "{}", node.shell);
        assert_eq!(count_lines(&node.path("count")), 1);
    }
}

#[tokio::test]
async fn unsent_action_is_never_started() {
    for node in nodes() {
        let (machine, action) = (local_machine(&node, &[]), sh("echo x >>count"));
        let past = journalled(&machine, &action).await;
        let (end, _) = run_reattach(&machine, &past).await;
        assert!(end.is_err(), "{}: {end:?}", node.shell);
        // It comes after all.
        let late = run(&machine, &action, &RecordingWatch::default()).await;
        assert!(late.is_err(), "{}: {late:?}", node.shell);
        assert_eq!(count_lines(&node.path("count")), 0);
    }
}

#[tokio::test]
async fn claimed_action_without_files_is_lost() {
    for node in nodes() {
        let (machine, action) = (local_machine(&node, &[]), sh("echo x >>count"));
        let past = PastAction { claimed: true, ..journalled(&machine, &action).await };
        let (end, _) = run_reattach(&machine, &past).await;
        assert_lost(&end, "has disappeared");
    }
}

#[tokio::test]
async fn unfinished_action_of_earlier_boot_is_lost() {
    for node in nodes() {
        let (machine, action) = (local_machine(&node, &[]), sh(WAITS));
        let past = start_and_abandon(&node, &machine, &action).await;
        let earlier = PastAction { boot: BootId("another".into()), ..past.clone() };
        assert_lost(&run_reattach(&machine, &earlier).await.0, "has rebooted");
        fs::write(node.path("go"), "").unwrap();
        assert_eq!(run_reattach(&machine, &past).await.0, exited(0));
        // Its end was written down before the machine went.
        assert_eq!(run_reattach(&machine, &earlier).await.0, exited(0), "{}", node.shell);
    }
}

#[tokio::test]
async fn zeroed_status_file_means_lost() {
    for node in nodes() {
        let (machine, action) = (local_machine(&node, &[]), sh(WAITS));
        let past = start_and_abandon(&node, &machine, &action).await;
        fs::write(node.path("go"), "").unwrap();
        assert_eq!(run_reattach(&machine, &past).await.0, exited(0));
        fs::write(node.directory(&action).join("status"), [0; 64]).unwrap();
        assert_lost(&run_reattach(&machine, &past).await.0, "status");
    }
}

/// Kills only the supervisor of an action, and returns the pid of its program.
fn kill_supervisor(node: &TestNode, action: &Action) -> String {
    let read = || fs::read_to_string(node.directory(action).join("pid")).unwrap();
    wait_for("the supervisor to record its program", || read().lines().count() == 2);
    let pids = read();
    let mut pids = pids.lines().map(|line| line.split(' ').next().unwrap());
    let (supervisor, program) = (pids.next().unwrap(), pids.next().unwrap());
    assert!(Command::new("kill").args(["-KILL", supervisor]).status().unwrap().success());
    program.to_owned()
}

#[tokio::test]
async fn end_kills_program_of_lost_action() {
    for node in nodes() {
        let (machine, action) = (local_machine(&node, &[]), sh(WAITS));
        let past = start_and_abandon(&node, &machine, &action).await;
        let program = kill_supervisor(&node, &action);
        assert_lost(&run_reattach(&machine, &past).await.0, "supervisor process is gone");
        assert!(is_running(&program), "{}", node.shell);
        end(ScriptSite::Local(&machine), &past).await.unwrap();
        assert!(!is_running(&program), "{}", node.shell);
        // Again, as after another death here.
        end(ScriptSite::Local(&machine), &past).await.unwrap();
        assert_eq!(count_lines(&node.path("count")), 1);
    }
}

#[tokio::test]
async fn action_ended_before_delivery_never_starts() {
    for node in nodes() {
        let (machine, action) = (local_machine(&node, &[]), sh("echo x >>count"));
        let past = journalled(&machine, &action).await;
        end(ScriptSite::Local(&machine), &past).await.unwrap();
        assert!(run(&machine, &action, &RecordingWatch::default()).await.is_err());
        assert_eq!(count_lines(&node.path("count")), 0, "{}", node.shell);
    }
}

#[tokio::test]
async fn action_ended_right_after_claim_never_starts() {
    for mut node in nodes() {
        if node.shell == "busybox" {
            // Its shell has a mkdir of its own.
            continue;
        }
        let ended = "$own \"$@\" || exit\ncase $1 in */run) echo >\"$1/ended\" ;; esac";
        replace_program(&mut node, "mkdir", ended);
        let (machine, action) = (local_machine(&node, &[]), sh("echo x >>count"));
        let end = run(&machine, &action, &RecordingWatch::default()).await;
        assert!(end.is_err(), "{}: {end:?}", node.shell);
        assert_eq!(count_lines(&node.path("count")), 0);
    }
}
