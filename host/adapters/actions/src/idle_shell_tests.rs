//! Reuse of a shell for consecutive actions and queries, under every installed shell.
use super::*;
use crate::{
    query_shells::{self, OnSilence},
    read_only_query,
};
use quorate_ports::{Query, SharedDir};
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
async fn shell_stays_after_input_and_variables() {
    for mut node in nodes() {
        record_shell_pids(&mut node);
        let machine = local_machine(&node, &[]);
        let mut action = sh("cat >input; echo \"$WORD\"");
        // The second input is more than a pipe holds, and the fourth ends its shell, so that
        // the removal of its files takes another.
        let cases = [(1, "a", 1), (5_000, "", 1), (0, "b", 1), (9_000, "", 1), (0, "", 3)];
        for (seq, (repeats, word, shells)) in (1..).zip(cases) {
            action.id.seq = seq;
            action.stdin = b"\0\xff\nforget\nexit 1\n".repeat(repeats);
            action.env = Vec::from_iter((!word.is_empty()).then(|| ("WORD".into(), word.into())));
            let watch = RecordingWatch::default();
            assert_eq!(run(&machine, &action, &watch).await, exited(0), "{}", node.shell);
            assert_eq!(watch.text(), format!("{word}\n"), "{}", node.shell);
            assert!(fs::read(node.path("input")).unwrap() == action.stdin, "{}", node.shell);
            assert_eq!(shell_pids(&node).len(), shells, "{} {seq}", node.shell);
            forget(ScriptSite::Local(&machine), &action.id).await.unwrap();
        }
    }
}

/// A second delivery finds the claim, and so leaves its bundle unread.
#[tokio::test]
async fn unread_bundle_is_never_taken_for_commands() {
    for node in nodes() {
        let (machine, watch) = (local_machine(&node, &[]), RecordingWatch::default());
        let mut action = sh("echo x >>count");
        action.stdin = b"\nforget\necho x >>count\n".into();
        assert_eq!(run(&machine, &action, &watch).await, exited(0), "{}", node.shell);
        run_and_forget(&machine, &action, &watch).await;
        action.id.seq += 1;
        run_and_forget(&machine, &action, &watch).await;
        assert_eq!(count_lines(&node.path("count")), 2, "{}", node.shell);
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

#[tokio::test]
async fn repeated_script_starts_only_the_essential_programs() {
    // BusyBox has its own programs.
    for node in nodes().into_iter().filter(|node| node.shell != "busybox") {
        for program in ["cat", "dd", "ls", "mkdir", "mv", "setsid"] {
            node.wrap(program, &format!("echo {program} >>\"$HOME/programs\""));
        }
        let machine = local_machine(&node, &[]);
        let mut action = sh("");
        for (seq, word) in [(1, "a"), (2, "b"), (3, "a")] {
            let text = format!("echo {word} \"$1\" >>words #'{}", "x".repeat(6_000)).into();
            let args = vec![seq.to_string()];
            action.program =
                quorate_ports::Program::Script { text, interpreter: String::new(), args };
            action.id.seq = seq;
            fs::write(node.path("programs"), "").unwrap();
            run_and_forget(&machine, &action, &RecordingWatch::default()).await;
        }
        let read = |name| fs::read_to_string(node.path(name)).unwrap();
        assert_eq!(read("words"), "a 1\nb 2\na 3\n", "{}", node.shell);
        assert_eq!(read("programs"), "mkdir\nsetsid\nmkdir\nsetsid\n", "{}", node.shell);
    }
}

#[tokio::test]
async fn end_of_action_interrupts_the_pause() {
    for node in nodes().into_iter().filter(|node| node.shell != "busybox") {
        // The pause lasts as long as the test, and the action ends once the shell sleeps in it.
        node.wrap(
            "sleep",
            "echo $PPID >follower; while [ -d \"$HOME\" ]; do /bin/sleep 0.1; done; exit",
        );
        let action =
            sh("until [ -s follower ] && grep -q 'State:.S' /proc/$(cat follower)/status\n\
                         do /bin/sleep 0.02; done");
        run_and_forget(&local_machine(&node, &[]), &action, &RecordingWatch::default()).await;
    }
}

/// Runs a query, and returns its output, its errors and its status.
async fn ask(machine: &LocalMachine, text: &str) -> (String, String, Exit) {
    let argv = ["sh", "-c", text].map(String::from).to_vec();
    let query =
        Query { argv, timeout: LIMIT, max_output_bytes: 1 << 20, private_files: Vec::new() };
    let output = read_only_query::query(ScriptSite::Local(machine), &query).await.unwrap();
    let text = |bytes| String::from_utf8(bytes).unwrap();
    (text(output.stdout), text(output.stderr), output.exit)
}

#[tokio::test]
async fn queries_share_a_shell_and_nothing_else() {
    let state = "umask; pwd; trap; env; ls /proc/self/fd\ncat; cd /; umask 0";
    for mut node in nodes() {
        record_shell_pids(&mut node);
        let machine = local_machine(&node, &[]);
        let first = ask(&machine, state).await;
        let odd = ask(&machine, r"printf 'a\000b'; printf oops >&2; exit 255").await;
        assert_eq!(odd, ("a\0b".into(), "oops".into(), Exit::Code(255)), "{}", node.shell);
        assert_eq!(ask(&machine, "seq 50000").await.0.lines().count(), 50_000, "{}", node.shell);
        assert_eq!(ask(&machine, "kill 0").await.2, Exit::Code(143), "{}", node.shell);
        assert_eq!(ask(&machine, state).await, first, "{}", node.shell);
        assert_eq!(shell_pids(&node).len(), 1, "{}", node.shell);
    }
}

#[test]
fn search_for_leftovers_survives_wrapped_process_ids() {
    let leftover = "sleep 60 & trap \"kill -KILL $!\" EXIT;";
    // The program's ID is below the shell's, or above that of what it has left.
    for (setup, program, expected) in [("", "$early", 0), (leftover, "4194304", 7)] {
        let mut early = std::process::Command::new("true").spawn().unwrap();
        early.wait().unwrap();
        let library = include_str!("remote/serve_queries.sh");
        let text = format!("{library}{setup} apart=1 code=7; require_no_leftovers {program}; true");
        let mut shell = std::process::Command::new("sh");
        let end = shell.args(["-c", &text]).env("early", early.id().to_string()).output().unwrap();
        assert_eq!(end.status.code(), Some(expected), "{program}");
    }
}

/// As with a wrapper of nodetool that prints through `tee`.
#[tokio::test]
async fn late_output_stays_with_its_query() {
    let late = "sh -c ': >ready$1; while kill -0 $0; do sleep 0.02; done 2>/dev/null; echo late' \
                $PPID $$ & until [ -e ready$$ ]; do sleep 0.02; done; echo early; exit 3";
    for node in nodes() {
        let machine = local_machine(&node, &[]);
        for prefix in ["", "setsid"] {
            let expected = ("early\nlate\n".into(), String::new(), Exit::Code(3));
            assert_eq!(
                ask(&machine, &format!("{prefix} {late}")).await,
                expected,
                "{}",
                node.shell
            );
            assert_eq!(ask(&machine, "echo next").await.0, "next\n", "{}", node.shell);
        }
    }
}

#[tokio::test]
async fn query_ends_if_the_login_discards_errors() {
    let mut node = nodes().remove(0);
    replace_program(&mut node, "sh", "exec $own \"$@\" 2>/dev/null");
    let machine = local_machine(&node, &[]);
    for _ in 0..2 {
        let answer = ask(&machine, "echo a; exit 4").await;
        assert_eq!(answer, ("a\n".into(), String::new(), Exit::Code(4)));
    }
}

#[tokio::test]
async fn idle_timeout_of_bash_ends_no_query() {
    for node in nodes().into_iter().filter(|node| node.shell == "bash") {
        let machine = local_machine(&node, &[("TMOUT", "2")]);
        assert_eq!(ask(&machine, "sleep 3").await.2, Exit::Code(0));
    }
}

#[tokio::test]
async fn silent_shell_fails_a_script_that_must_not_run_twice() {
    let node = nodes().remove(0);
    let machine = local_machine(&node, &[]);
    let shell = ask(&machine, "echo $PPID").await.0;
    signal("-STOP", &shell);
    let script = remote::holders(&SharedDir { cluster: "c".into(), dir: None }).unwrap();
    let (site, connected) = (ScriptSite::Local(&machine), ConnectedSite::Local(&machine));
    let on_silence = OnSilence::FailAfter(Duration::from_millis(50));
    let started = query_shells::start(site, &connected, script, on_silence).await;
    signal("-KILL", &shell);
    assert_eq!(started.err().map(|fault| fault.kind), Some(TransportErrorKind::TimedOut));
}

#[tokio::test]
async fn query_passes_over_a_dead_or_silent_shell() {
    let node = nodes().remove(0);
    let machine = local_machine(&node, &[]);
    let shell = async || ask(&machine, "echo $PPID").await.0;
    let killed = shell().await;
    signal("-KILL", &killed);
    let stopped = shell().await;
    signal("-STOP", &stopped);
    let last = shell().await;
    signal("-KILL", &stopped);
    assert!(killed != stopped && stopped != last, "{killed}{stopped}{last}");
}
