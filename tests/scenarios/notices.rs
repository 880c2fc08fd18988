//! Notices that a job sends to commands and web addresses.
use crate::test_env::{RunningCli, TestEnv, send_signal};
use std::{
    fs,
    io::{BufRead, BufReader, Write},
    net::TcpListener,
    path::Path,
    time::{Duration, Instant},
};
use tokio::io::AsyncBufReadExt;

/// Returns the received notices, one per line.
fn received_notices(file: &Path) -> Vec<String> {
    fs::read_to_string(file).unwrap_or_default().lines().map(str::to_owned).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn end_notice_reports_failure_and_hides_secret_url() {
    let env = TestEnv::new(1, 1, 2).await;
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let host = server.local_addr().unwrap();
    let (asked, requests) = std::sync::mpsc::channel();
    // As often as it is tried.
    std::thread::spawn(move || {
        for stream in server.incoming() {
            let mut stream = BufReader::new(stream.unwrap());
            let mut first = String::new();
            stream.read_line(&mut first).unwrap();
            let refused = b"HTTP/1.1 500 Oops\r\nContent-Length: 0\r\n\r\n";
            // Whoever asked may have left.
            let _ = stream.get_mut().write_all(refused);
            let _ = asked.send(first);
        }
    });
    let file = env.home.path().join("told");
    let tell =
        format!("cat >>'{0}'; echo \"$QUORATE_EVENT $QUORATE_TEXT\" >>'{0}'", file.display());
    let url = format!("http://{host}/hook/sesame");
    let words = ["--notify", &tell, "--notify-url", &url, "--command", "exit 7"];
    let mut lines = RunningCli::new(env.spawn_job("run", &words));
    lines.wait_for_line("1 failed, 1 not begun").await;
    let job = lines.job_id();
    // The address never takes it: that isn't waited for if nobody wants to wait.
    assert_eq!(requests.recv().unwrap(), "POST /hook/sesame HTTP/1.1\r\n");
    let began = Instant::now();
    while received_notices(&file).len() < 2 {
        assert!(began.elapsed() < Duration::from_secs(60), "nobody was told");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    // Once it says that it waits.
    let mut stderr = tokio::io::BufReader::new(lines.child.stderr.take().unwrap());
    let mut line = String::new();
    while !line.contains("for the last notifications to be delivered") {
        line.clear();
        assert!(stderr.read_line(&mut line).await.unwrap() > 0, "it didn't wait");
    }
    lines.child.stderr = Some(stderr.into_inner());
    send_signal(&lines.child, "INT");
    let output = lines.finish().await.code(1);
    let output =
        output.assert_stderr("could not deliver 1 notification of job").assert_stderr("status 500");
    let notices = received_notices(&file);
    assert_eq!(notices.len(), 2, "{notices:?}");
    for part in ["\"event\":\"ended\"", "\"result\":\"failed\"", "\"cluster\":", &job] {
        assert!(notices[0].contains(part), "no {part} in {}", notices[0]);
    }
    assert!(notices[1].starts_with("ended run on "), "{notices:?}");
    let shown = env.run_cli(&["show", &job, "--output", "json"]).await.code(0);
    for text in [&output.out, &output.err, &shown.out] {
        assert!(!text.contains("sesame"), "{text}");
    }
    assert!(shown.out.contains(&format!("http://{host}/…")), "{}", shown.out);
    // Nothing is left to run, and somebody lacks a notice: another one gets it, with the same id.
    let again = env.home.path().join("again");
    let tell = format!("cat >>'{}'", again.display());
    env.run_cli(&["continue", &job, "--retry-lost", "--notify", &tell]).await.code(2);
    assert_eq!(received_notices(&again), notices[..1]);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn hanging_notify_command_does_not_block_job() {
    let env = TestEnv::new(1, 1, 2).await;
    let words = ["--impact", "none", "--notify", "sleep 600", "--command", "true"];
    let began = Instant::now();
    let mut lines = RunningCli::new(env.spawn_job("run", &words));
    lines.wait_for_line("all 2 nodes done").await;
    assert!(began.elapsed() < Duration::from_secs(25), "the job waited for it");
    let output = lines.finish().await.code(0);
    output
        .assert_stderr("could not deliver 1 notification")
        .assert_stderr(" to --notify `sleep …`");
    env.shutdown().await;
}
