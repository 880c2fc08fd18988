use crate::server::{RecordingWatch, TestSshd, action, strings, target};
use quorate_ports::{
    ActionEnd, ActionListener, Exit, OutputStream, Program, Transport, TransportErrorKind,
};
use std::{
    fs,
    sync::{
        Mutex,
        atomic::{AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};

fn exited(code: i32) -> ActionEnd {
    ActionEnd::Exited(Exit::Code(code))
}

#[tokio::test(flavor = "multi_thread")]
async fn action_gets_input_and_returns_output() {
    let server = TestSshd::start();
    let client = server.ssh();
    let mut action = action(&[
        "sh",
        "-c",
        "printf '[%s]' \"$@\" \"$TOKEN\" \"$QUORATE_NODE\" \"$QUORATE_JOB\" \"$QUORATE_ACTION\"; cat; echo oops >&2; exit 3",
        "sh",
        "a 'b\"",
        "",
        "$HOME",
    ]);
    action.env = vec![("TOKEN".into(), "it's\n$x".into())];
    action.stdin = b"first\0second\n".to_vec();
    let watch = RecordingWatch::default();
    assert_eq!(client.act(&action, &watch).await.unwrap(), exited(3));
    assert_eq!(
        watch.text(),
        "[a 'b\"][][$HOME][it's\n$x][127.0.0.1][j1][j1/127.0.0.1/main/1/1]first\0second\n"
    );
    assert_eq!((watch.errors().as_str(), watch.messages()), ("oops\n", vec![]));

    // Asked for again: the same answer, and nothing runs.
    let again = RecordingWatch::default();
    assert_eq!(client.act(&action, &again).await.unwrap(), exited(3));
    assert_eq!(again.text(), watch.text());
}

#[tokio::test(flavor = "multi_thread")]
async fn script_runs_by_shebang_with_arguments() {
    let server = TestSshd::start();
    let client = server.ssh();
    for (seq, text, interpreter, expected) in [
        (1, "#!/bin/bash\narray=(\"$@\"); echo \"${#array[@]} ${array[1]}\"\n", "", "2 b c\n"),
        (2, "echo $# \"$2\"", "", "2 b c\n"),
        (3, "#!/bin/false\n$1 $2", "cat", "#!/bin/false\n$1 $2"),
    ] {
        let mut action = action(&[]);
        action.id.seq = seq;
        let args = if interpreter == "cat" { vec![] } else { strings(&["a", "b c"]) };
        action.program =
            Program::Script { text: text.into(), interpreter: interpreter.into(), args };
        let watch = RecordingWatch::default();
        assert_eq!(client.act(&action, &watch).await.unwrap(), exited(0), "{}", watch.errors());
        assert_eq!(watch.text(), expected);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn action_ends_at_its_timeout() {
    let server = TestSshd::start();
    let client = server.ssh();
    let mut action = action(&["sh", "-c", "trap '' TERM; echo $$; sleep 100; sleep 100"]);
    action.timeout_ms = Some(400);
    let watch = RecordingWatch::default();
    let started = Instant::now();
    assert_eq!(client.act(&action, &watch).await.unwrap(), ActionEnd::TimedOut { limit_ms: 400 });
    assert!(started.elapsed() < Duration::from_secs(15));
    let program = format!("/proc/{}", watch.text().trim());
    crate::server::wait_for("the end of the program", || !fs::exists(&program).unwrap());
}

#[tokio::test(flavor = "multi_thread")]
async fn forget_leaves_only_the_claim() {
    let server = TestSshd::start();
    let client = server.ssh();
    let action = action(&["sh", "-c", "echo x >>$HOME/count"]);
    client.act(&action, &RecordingWatch::default()).await.unwrap();
    let host = target("127.0.0.1");
    for _ in 0..2 {
        client.ssh.remove_action(&host, &action.id).await.unwrap();
    }
    let directory = server.node_home().join(".quorate/actions/j1/127.0.0.1,main,1,1");
    let left: Vec<_> =
        fs::read_dir(&directory).unwrap().map(|entry| entry.unwrap().file_name()).collect();
    assert_eq!(left, ["run"]);
    assert!(matches!(
        client.act(&action, &RecordingWatch::default()).await.unwrap(),
        ActionEnd::Lost(_)
    ));
    assert_eq!(fs::read_to_string(server.node_home().join("count")).unwrap(), "x\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn unwritable_home_is_a_node_fault() {
    let server = TestSshd::start();
    let client =
        server.ssh_with_action_options(|options| options.remote_dir = Some("/proc/none".into()));
    let error = client.act(&action(&["true"]), &RecordingWatch::default()).await.unwrap_err();
    assert_eq!(error.kind, TransportErrorKind::Node);
    assert!(
        error.message.contains("/proc/none") && error.hint.contains("--remote-dir"),
        "{error:?}"
    );
}

/// Can't write for a while.
#[derive(Default)]
struct FullDiskWatch {
    refused: AtomicU64,
    inner: RecordingWatch,
}

impl ActionListener for FullDiskWatch {
    fn on_output(&self, stream: OutputStream, bytes: &[u8]) -> Result<(), String> {
        match self.refused.fetch_add(1, Ordering::SeqCst) < 3 {
            true => Err("no space left".into()),
            false => self.inner.on_output(stream, bytes),
        }
    }

    fn on_claimed(&self) {}

    fn on_disconnected(&self, text: &str) {
        self.inner.on_disconnected(text);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn output_waits_until_watch_can_store_it() {
    let server = TestSshd::start();
    let client = server.ssh();
    let action = action(&["sh", "-c", "echo x; sleep 0.5; echo y"]);
    let full = FullDiskWatch::default();
    let end = client.act(&action, &full).await.unwrap();
    assert_eq!(end, exited(0));
    assert_eq!(full.inner.text(), "x\ny\n");
    let messages = full.inner.messages();
    assert!(
        messages[0].contains("on this machine: no space left; the command is still running"),
        "{messages:?}"
    );
    let watch = RecordingWatch::default();
    assert_eq!(client.act(&action, &watch).await.unwrap(), exited(0));
    assert_eq!(watch.text(), "x\ny\n");
}

/// Checks what `yes` prints and keeps none of it.
#[derive(Default)]
struct PatternWatch {
    seen: AtomicU64,
    largest: Mutex<usize>,
}

const LINE: &[u8] = b"0123456789abcdef\n";

impl ActionListener for PatternWatch {
    fn on_output(&self, _: OutputStream, bytes: &[u8]) -> Result<(), String> {
        let from = self.seen.fetch_add(bytes.len() as u64, Ordering::SeqCst) as usize % LINE.len();
        let mut largest = self.largest.lock().unwrap();
        *largest = (*largest).max(bytes.len());
        let (head, rest) = bytes.split_at(bytes.len().min(LINE.len() - from));
        let whole = rest.chunks(LINE.len()).all(|line| LINE.starts_with(line));
        match whole && LINE[from..].starts_with(head) {
            true => Ok(()),
            false => Err("the output is not what was printed".into()),
        }
    }

    fn on_claimed(&self) {}

    fn on_disconnected(&self, text: &str) {
        panic!("{text}");
    }
}

fn peak_memory_kib() -> u64 {
    let status = fs::read_to_string("/proc/self/status").unwrap();
    let line = status.lines().find(|line| line.starts_with("VmHWM:")).unwrap();
    line.split_whitespace().nth(1).unwrap().parse().unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn two_hundred_megabytes_flow_in_bounded_memory() {
    const BYTES: u64 = 200_000_000;
    // The peak is that of the process, so the test runs in a process that no other test shares.
    if std::env::var_os("QUORATE_TEST_ALONE").is_none() {
        let mut alone = std::process::Command::new(std::env::current_exe().unwrap());
        alone.args(["two_hundred_megabytes_flow", "--nocapture"]).env("QUORATE_TEST_ALONE", "1");
        let output = alone.output().unwrap();
        let out = String::from_utf8_lossy(&output.stdout);
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        return println!("{}", out.lines().find(|line| line.contains("MB/s")).unwrap());
    }
    let server = TestSshd::start();
    let client = server.ssh();
    let action = action(&["sh", "-c", &format!("yes 0123456789abcdef | head -c {BYTES}")]);
    let watch = PatternWatch::default();
    let started = Instant::now();
    assert_eq!(client.act(&action, &watch).await.unwrap(), exited(0));
    let took = started.elapsed();
    assert_eq!(watch.seen.load(Ordering::SeqCst), BYTES);
    println!(
        "{:.0} MB/s, frames up to {} bytes, peak memory {} KiB",
        BYTES as f64 / 1e6 / took.as_secs_f64(),
        watch.largest.lock().unwrap(),
        peak_memory_kib()
    );
    assert!(*watch.largest.lock().unwrap() <= 256 * 1024);
    assert!(peak_memory_kib() < 100 * 1024, "{} KiB", peak_memory_kib());
    assert!(took < Duration::from_secs(60), "{took:?}");
}
