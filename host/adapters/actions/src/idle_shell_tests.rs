//! Reuse of a shell for consecutive actions, under every installed shell.
use super::*;
use std::{os::unix::fs::symlink, process::Command};

/// Runs an action and removes its files: its shell waits for the next one then.
async fn run_and_forget(machine: &LocalMachine, action: &Action, watch: &RecordingWatch) {
    assert_eq!(run(machine, action, watch).await, exited(0), "{:?}", watch.messages());
    forget(ScriptSite::Local(machine), &action.id).await.unwrap();
}

fn signal(signal: &str, pid: &str) {
    assert!(Command::new("kill").args([signal, pid.trim()]).status().unwrap().success());
}

/// Makes every new shell record its pid. Like one from sshd, it starts with descriptors 3 to 9
/// closed, even if the test process inherited them.
fn record_shell_pids(node: &mut TestNode) {
    replace_program(
        node,
        "sh",
        "case $2 in *quorate-greets*) echo $$ >>\"$HOME/shells\"\n\
         exec 3>&- 4>&- 5>&- 6>&- 7>&- 8>&- 9>&- ;; esac\nexec $own \"$@\"",
    );
}

/// The shells that were opened.
fn shell_pids(node: &TestNode) -> Vec<String> {
    let mut all: Vec<String> =
        fs::read_to_string(node.path("shells")).unwrap().lines().map(String::from).collect();
    // The login's becomes ours.
    all.dedup();
    all
}

#[tokio::test]
async fn reused_shell_leaks_no_state() {
    let text = "umask; pwd; trap; echo \"$#\"; for n in /proc/$$/fd/*; do echo \"${n##*/}\"; done; \
                env | grep -v -e ^QUORATE_ACTION= -e ^_=; set -f; cd /; umask 0; trap '' TERM; echo oops >&2";
    let variables = [("LC_ALL", "C.UTF-8"), ("TIME_STYLE", "+%s"), ("BLOCK_SIZE", "K")];
    for mut node in nodes() {
        if node.shell == "busybox" {
            symlink(find_program("busybox").unwrap(), node.path("bin/grep")).unwrap();
        }
        record_shell_pids(&mut node);
        let machine = local_machine(&node, &variables);
        let mut seen = Vec::new();
        for seq in 1..=3 {
            // The last one is too long for a line.
            let long = if seq == 3 { "x".repeat(6_000) } else { String::new() };
            let mut action = sh(&format!("{text} #{long}"));
            action.id.seq = seq;
            let watch = RecordingWatch::default();
            run_and_forget(&machine, &action, &watch).await;
            assert_eq!(watch.messages(), Vec::<String>::new(), "{}", node.shell);
            seen.push(watch.text());
        }
        assert!(seen[0].contains("TIME_STYLE=+%s\n"), "{}", seen[0]);
        assert_eq!(seen[0], seen[1], "{}", node.shell);
        assert_eq!(seen[0], seen[2], "{}", node.shell);
        assert_eq!(shell_pids(&node).len(), 1, "{}", node.shell);
    }
}

#[tokio::test]
async fn next_action_waits_for_previous_shell() {
    for mut node in nodes() {
        record_shell_pids(&mut node);
        let (machine, watch) = (local_machine(&node, &[]), RecordingWatch::default());
        let site = ScriptSite::Local(&machine);
        let mut action = sh("true");
        assert_eq!(run(&machine, &action, &watch).await, exited(0), "{:?}", watch.messages());
        let (next, forgotten) = tokio::join!(ready(site), forget(site, &action.id));
        forgotten.unwrap();
        action.id.seq = 2;
        assert_eq!(act(site, next.unwrap(), &action, &watch).await, exited(0));
        assert_eq!(shell_pids(&node).len(), 1, "{}", node.shell);
        // If the files are not removed, the wait is no longer than opening a new shell.
        ready(site).await.unwrap();
        assert_eq!(shell_pids(&node).len(), 2, "{}", node.shell);
    }
}

#[tokio::test]
async fn dead_idle_shell_is_replaced() {
    for mut node in nodes() {
        record_shell_pids(&mut node);
        let (machine, watch) = (local_machine(&node, &[]), RecordingWatch::default());
        let mut action = sh("echo x >>count");
        run_and_forget(&machine, &action, &watch).await;
        signal("-KILL", &shell_pids(&node)[0]);
        action.id.seq = 2;
        run_and_forget(&machine, &action, &watch).await;
        assert_eq!(watch.messages(), Vec::<String>::new(), "{}", node.shell);
        assert_eq!(shell_pids(&node).len(), 2, "{}", node.shell);
        // It greets, and dies before the action comes.
        let ready = ready(ScriptSite::Local(&machine)).await.unwrap();
        signal("-KILL", &shell_pids(&node)[1]);
        action.id.seq = 3;
        let end =
            timeout(LIMIT, act(ScriptSite::Local(&machine), ready, &action, &watch)).await.unwrap();
        assert_eq!(end, exited(0), "{}", node.shell);
        assert!(
            watch.messages()[0].contains("sending the command again"),
            "{:?}",
            watch.messages()
        );
        assert_eq!(shell_pids(&node).len(), 3, "{}", node.shell);
        assert_eq!(count_lines(&node.path("count")), 3, "{}", node.shell);
    }
}

/// As on a node that went away without a word: nothing of the next action is sent there.
#[tokio::test]
async fn unresponsive_idle_shell_gets_no_action() {
    let mut node = nodes().remove(0);
    record_shell_pids(&mut node);
    let (machine, watch) = (local_machine(&node, &[]), RecordingWatch::default());
    let mut action = sh("echo x >>count");
    run_and_forget(&machine, &action, &watch).await;
    let first = shell_pids(&node).remove(0);
    signal("-STOP", &first);
    action.id.seq = 2;
    run_and_forget(&machine, &action, &watch).await;
    assert_eq!(watch.messages(), Vec::<String>::new());
    signal("-CONT", &first);
    while is_running(&first) {
        sleep(Duration::from_millis(10)).await;
    }
    assert_eq!(count_lines(&node.path("count")), 2);
}

#[tokio::test]
async fn idle_shell_expires() {
    let mut node = nodes().remove(0);
    record_shell_pids(&mut node);
    let machine = local_machine(&node, &[]);
    run_and_forget(&machine, &sh("true"), &RecordingWatch::default()).await;
    let shell = shell_pids(&node).remove(0);
    assert!(is_running(&shell));
    let ended = async {
        while is_running(&shell) {
            sleep(Duration::from_millis(50)).await;
        }
    };
    timeout(Duration::from_secs(20), ended).await.expect("it waits for ever");
}
