//! Shells that run one action after another, by every shell that is installed.
use super::*;
use std::{os::unix::fs::symlink, process::Command};

/// Runs an action and removes its files: its shell waits for the next one then.
async fn run_and_forget(here: &Machine, action: &Action, heard: &Heard) {
    assert_eq!(run(here, action, heard).await, exited(0), "{:?}", heard.told());
    forget(Place::Here(here), &action.id).await.unwrap();
}

fn signal(signal: &str, pid: &str) {
    assert!(Command::new("kill").args([signal, pid.trim()]).status().unwrap().success());
}

/// Has each shell that is opened write down its number.
fn counted(node: &mut Node) {
    replace(
        node,
        "sh",
        "case $2 in *quorate-greets*) echo $$ >>\"$HOME/shells\" ;; esac\nexec $own \"$@\"",
    );
}

/// The shells that were opened.
fn shells(node: &Node) -> Vec<String> {
    let mut all: Vec<String> =
        fs::read_to_string(node.path("shells")).unwrap().lines().map(String::from).collect();
    // The login's becomes ours.
    all.dedup();
    all
}

#[tokio::test]
async fn actions_on_one_shell_get_nothing_of_each_other() {
    let text = "umask; pwd; trap; echo \"$#\"; for n in /proc/$$/fd/*; do echo \"${n##*/}\"; done; \
                env | grep -v -e ^QUORATE_ACTION= -e ^_=; set -f; cd /; umask 0; trap '' TERM; echo oops >&2";
    let variables = [("LC_ALL", "C.UTF-8"), ("TIME_STYLE", "+%s"), ("BLOCK_SIZE", "K")];
    for mut node in nodes() {
        if node.shell == "busybox" {
            symlink(found("busybox").unwrap(), node.path("bin/grep")).unwrap();
        }
        counted(&mut node);
        let here = here(&node, &variables);
        let mut seen = Vec::new();
        for seq in 1..=3 {
            // The last one is too long for a line.
            let long = if seq == 3 { "x".repeat(6_000) } else { String::new() };
            let mut action = sh(&format!("{text} #{long}"));
            action.id.seq = seq;
            let heard = Heard::default();
            run_and_forget(&here, &action, &heard).await;
            assert_eq!(heard.told(), Vec::<String>::new(), "{}", node.shell);
            seen.push(heard.text());
        }
        assert!(seen[0].contains("TIME_STYLE=+%s\n"), "{}", seen[0]);
        assert_eq!(seen[0], seen[1], "{}", node.shell);
        assert_eq!(seen[0], seen[2], "{}", node.shell);
        assert_eq!(shells(&node).len(), 1, "{}", node.shell);
    }
}

#[tokio::test]
async fn an_action_that_follows_at_once_waits_for_the_shell_of_the_one_before() {
    for mut node in nodes() {
        counted(&mut node);
        let (here, heard) = (here(&node, &[]), Heard::default());
        let place = Place::Here(&here);
        let mut action = sh("true");
        assert_eq!(run(&here, &action, &heard).await, exited(0), "{:?}", heard.told());
        let (next, forgotten) = tokio::join!(ready(place), forget(place, &action.id));
        forgotten.unwrap();
        action.id.seq = 2;
        assert_eq!(act(place, next.unwrap(), &action, &heard).await, exited(0));
        assert_eq!(shells(&node).len(), 1, "{}", node.shell);
        // Whose files stay where they are is waited for no longer than a new shell takes.
        ready(place).await.unwrap();
        assert_eq!(shells(&node).len(), 2, "{}", node.shell);
    }
}

#[tokio::test]
async fn a_shell_that_died_while_it_waited_is_replaced() {
    for mut node in nodes() {
        counted(&mut node);
        let (here, heard) = (here(&node, &[]), Heard::default());
        let mut action = sh("echo x >>count");
        run_and_forget(&here, &action, &heard).await;
        signal("-KILL", &shells(&node)[0]);
        action.id.seq = 2;
        run_and_forget(&here, &action, &heard).await;
        assert_eq!(heard.told(), Vec::<String>::new(), "{}", node.shell);
        assert_eq!(shells(&node).len(), 2, "{}", node.shell);
        // It greets, and dies before the action comes.
        let ready = ready(Place::Here(&here)).await.unwrap();
        signal("-KILL", &shells(&node)[1]);
        action.id.seq = 3;
        let end = timeout(LIMIT, act(Place::Here(&here), ready, &action, &heard)).await.unwrap();
        assert_eq!(end, exited(0), "{}", node.shell);
        assert!(heard.told()[0].contains("delivering again"), "{:?}", heard.told());
        assert_eq!(shells(&node).len(), 3, "{}", node.shell);
        assert_eq!(count(&node.path("count")), 3, "{}", node.shell);
    }
}

/// As on a node that went away without a word: nothing of the next action is sent there.
#[tokio::test]
async fn a_shell_that_does_not_answer_any_more_gets_no_action() {
    let mut node = nodes().remove(0);
    counted(&mut node);
    let (here, heard) = (here(&node, &[]), Heard::default());
    let mut action = sh("echo x >>count");
    run_and_forget(&here, &action, &heard).await;
    let first = shells(&node).remove(0);
    signal("-STOP", &first);
    action.id.seq = 2;
    run_and_forget(&here, &action, &heard).await;
    assert_eq!(heard.told(), Vec::<String>::new());
    signal("-CONT", &first);
    while is_running(&first) {
        sleep(Duration::from_millis(10)).await;
    }
    assert_eq!(count(&node.path("count")), 2);
}

#[tokio::test]
async fn a_shell_waits_for_the_next_action_for_a_moment_only() {
    let mut node = nodes().remove(0);
    counted(&mut node);
    let here = here(&node, &[]);
    run_and_forget(&here, &sh("true"), &Heard::default()).await;
    let shell = shells(&node).remove(0);
    assert!(is_running(&shell));
    let ended = async {
        while is_running(&shell) {
            sleep(Duration::from_millis(50)).await;
        }
    };
    timeout(Duration::from_secs(20), ended).await.expect("it waits for ever");
}
