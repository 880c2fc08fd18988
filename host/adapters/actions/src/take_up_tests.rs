//! Actions whose process here is gone: another goes on with them, or ends them. By every shell that
//! is installed.
use super::*;
use crate::removal::end;
use std::process::Command;

/// An action as the journal has it, of the boot that the machine runs in.
pub(super) async fn written(here: &Machine, action: &Action) -> PastAction {
    let boot = ready(Place::Here(here)).await.unwrap().boot;
    let (id, digest) = (action.id.clone(), action.digest.clone());
    PastAction { id, digest, boot, outputs: [0; 2], claimed: false, close: None }
}

/// Starts an action, and is gone once its program has written `began`.
async fn left(node: &Node, here: &Machine, action: &Action) -> PastAction {
    let past = written(here, action).await;
    let (heard, began) = (Heard::default(), node.path("began"));
    tokio::select! {
        end = run(here, action, &heard) => panic!("{end:?}"),
        () = there(&began) => {}
    }
    past
}

pub(super) async fn there(path: &Path) {
    while !path.exists() {
        sleep(Duration::from_millis(10)).await;
    }
}

pub(super) async fn taken_up(
    here: &Machine,
    past: &PastAction,
) -> (Result<ActionEnd, Fault>, String) {
    let heard = Heard::default();
    let end =
        timeout(LIMIT, take_up(Place::Here(here), past, &heard)).await.expect("it never ends");
    (end, heard.text())
}

#[track_caller]
pub(super) fn is_lost(end: &Result<ActionEnd, Fault>, why: &str) {
    assert!(matches!(end, Ok(ActionEnd::Lost(said)) if said.contains(why)), "{end:?}");
}

pub(super) const WAITS: &str =
    "echo x >>count; echo one; >began; while [ ! -f go ]; do sleep 0.1; done; echo two";

#[tokio::test]
async fn what_runs_is_followed_from_its_beginning_and_runs_once() {
    for node in nodes() {
        let (here, action) = (here(&node, &[]), sh(WAITS));
        let past = left(&node, &here, &action).await;
        fs::write(node.path("go"), "").unwrap();
        let (end, said) = taken_up(&here, &past).await;
        assert_eq!((end, said.as_str()), (exited(0), "one\ntwo\n"), "{}", node.shell);
        assert_eq!(count(&node.path("count")), 1);
    }
}

#[tokio::test]
async fn what_was_never_sent_is_never_started() {
    for node in nodes() {
        let (here, action) = (here(&node, &[]), sh("echo x >>count"));
        let past = written(&here, &action).await;
        let (end, _) = taken_up(&here, &past).await;
        assert!(end.is_err(), "{}: {end:?}", node.shell);
        // It comes after all.
        let late = run(&here, &action, &Heard::default()).await;
        assert!(late.is_err(), "{}: {late:?}", node.shell);
        assert_eq!(count(&node.path("count")), 0);
    }
}

#[tokio::test]
async fn what_was_there_and_is_gone_is_lost() {
    for node in nodes() {
        let (here, action) = (here(&node, &[]), sh("echo x >>count"));
        let past = PastAction { claimed: true, ..written(&here, &action).await };
        let (end, _) = taken_up(&here, &past).await;
        is_lost(&end, "was there and is gone");
    }
}

#[tokio::test]
async fn nothing_is_known_of_an_action_whose_machine_was_started_anew() {
    for node in nodes() {
        let (here, action) = (here(&node, &[]), sh(WAITS));
        let past = left(&node, &here, &action).await;
        let earlier = PastAction { boot: Boot("another".into()), ..past.clone() };
        is_lost(&taken_up(&here, &earlier).await.0, "started anew");
        fs::write(node.path("go"), "").unwrap();
        assert_eq!(taken_up(&here, &past).await.0, exited(0));
        // Its end was written down before the machine went.
        assert_eq!(taken_up(&here, &earlier).await.0, exited(0), "{}", node.shell);
    }
}

#[tokio::test]
async fn a_status_that_a_power_cut_left_unwritten_is_none() {
    for node in nodes() {
        let (here, action) = (here(&node, &[]), sh(WAITS));
        let past = left(&node, &here, &action).await;
        fs::write(node.path("go"), "").unwrap();
        assert_eq!(taken_up(&here, &past).await.0, exited(0));
        fs::write(node.directory(&action).join("status"), [0; 64]).unwrap();
        is_lost(&taken_up(&here, &past).await.0, "status");
    }
}

/// Ends the supervisor of an action alone, and gives its program's process.
fn orphan(node: &Node, action: &Action) -> String {
    let pids = fs::read_to_string(node.directory(action).join("pid")).unwrap();
    let mut pids = pids.lines().map(|line| line.split(' ').next().unwrap());
    let (supervisor, program) = (pids.next().unwrap(), pids.next().unwrap());
    assert!(Command::new("kill").args(["-KILL", supervisor]).status().unwrap().success());
    program.to_owned()
}

#[tokio::test]
async fn a_lost_action_whose_program_runs_is_ended_and_starts_no_more() {
    for node in nodes() {
        let (here, action) = (here(&node, &[]), sh(WAITS));
        let past = left(&node, &here, &action).await;
        let program = orphan(&node, &action);
        is_lost(&taken_up(&here, &past).await.0, "supervisor is gone");
        assert!(is_running(&program), "{}", node.shell);
        end(Place::Here(&here), &past).await.unwrap();
        assert!(!is_running(&program), "{}", node.shell);
        // Again, as after another death here.
        end(Place::Here(&here), &past).await.unwrap();
        assert_eq!(count(&node.path("count")), 1);
    }
}

#[tokio::test]
async fn what_is_ended_before_it_comes_never_starts() {
    for node in nodes() {
        let (here, action) = (here(&node, &[]), sh("echo x >>count"));
        let past = written(&here, &action).await;
        end(Place::Here(&here), &past).await.unwrap();
        assert!(run(&here, &action, &Heard::default()).await.is_err());
        assert_eq!(count(&node.path("count")), 0, "{}", node.shell);
    }
}

#[tokio::test]
async fn what_is_ended_between_its_claim_and_its_start_never_starts() {
    for mut node in nodes() {
        if node.shell == "busybox" {
            // Its shell has a mkdir of its own.
            continue;
        }
        let ended = "$own \"$@\" || exit\ncase $1 in */run) echo >\"$1/ended\" ;; esac";
        replace(&mut node, "mkdir", ended);
        let (here, action) = (here(&node, &[]), sh("echo x >>count"));
        let end = run(&here, &action, &Heard::default()).await;
        assert!(end.is_err(), "{}: {end:?}", node.shell);
        assert_eq!(count(&node.path("count")), 0);
    }
}
