//! Jobs that are asked for something, watched and left from outside of the process that runs them.
use crate::stage::{
    Lines, Said, Stage, Successor, appears, end_of, is_running, operator, script, signal,
};
use std::{
    fs,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    process::Stdio,
    time::Duration,
};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    time::timeout,
};

const QUORATE: &str = env!("CARGO_BIN_EXE_quorate");
const PATIENCE: Duration = Duration::from_secs(120);

/// A job whose command says when it runs on a node, and ends when it is let go.
struct Held {
    lines: Lines,
    go: PathBuf,
}

impl Held {
    /// One node at a time runs it, and leaves a line in `ran`.
    async fn begin(stage: &Stage, flags: &[&str]) -> Self {
        let path = |name: &str| stage.home.path().join(name);
        let (started, go, ran) = (path("started"), path("go"), path("ran"));
        let command = format!(
            "echo here; echo ran >>{}; touch {}; until test -e {}; do sleep 0.02; done",
            ran.display(),
            started.display(),
            go.display()
        );
        let run = ["--impact", "none", "-j", "1", "--plain", "--command", &command];
        let words = stage.words("run", &[flags, &run].concat());
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        let mut lines = Lines::of(stage.command(&words).spawn().unwrap());
        lines.until(" started").await;
        appears(&started).await;
        Self { lines, go }
    }

    fn let_go(&self) {
        fs::write(&self.go, "").unwrap();
    }
}

/// A limit on the size of files fails the write, as a used-up quota does.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cancel_fails_if_it_cannot_be_stored() {
    let stage = Stage::new(1, 1, 3).await;
    let held = Held::begin(&stage, &[]).await;
    let limited = "trap '' XFSZ; ulimit -f 1; exec \"$0\" cancel \"$1\"";
    let mut cancel =
        stage.command_as(Path::new("/bin/sh"), &["-c", limited, QUORATE, &held.lines.job()]);
    end_of(cancel.spawn().unwrap()).await.code(3).complains("disk");
    held.let_go();
    held.lines.end().await.code(0);
    stage.end().await;
}

/// How often the command ran.
fn runs(stage: &Stage) -> usize {
    fs::read_to_string(stage.home.path().join("ran")).unwrap().lines().count()
}

/// Waits until a job is where `jobs` calls it so.
async fn becomes(stage: &Stage, state: &str) -> Said {
    let comes = async {
        loop {
            let said = stage.call(&["jobs"]).await.code(0);
            if said.out.contains(&format!(" {state} ")) {
                return said;
            }
        }
    };
    timeout(PATIENCE, comes).await.unwrap_or_else(|_| panic!("no job is ever {state}"))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_job_pauses_and_goes_on_as_another_terminal_asks() {
    let stage = Stage::new(1, 3, 1).await;
    let mut held = Held::begin(&stage, &[]).await;
    let job = held.lines.job();
    let last = stage.sim.nodes()[2].address.to_string();
    stage.call(&["pause", &job]).await.code(0).says(&format!("until `quorate resume {job}`"));
    stage.call(&["skip", &job, &last]).await.code(0).says(&format!("--retry {last}"));
    stage.call(&["skip", &job, "192.0.2.9"]).await.code(2).complains("isn't a node of job");
    stage.call(&["set", &job]).await.code(2).complains("--max-concurrency");
    stage.call(&["set", &job, "-j", "2", "--max-failures", "1"]).await.code(0);
    held.let_go();
    held.lines.until(" ended").await;
    becomes(&stage, "paused").await;
    let waits = stage.call(&["explain", &job, &stage.sim.nodes()[1].address.to_string()]).await;
    waits.code(0).says("paused by operator@");
    assert_eq!(runs(&stage), 1);
    stage.call(&["resume", &job]).await.code(0);
    let said = held.lines.end().await.code(0).says("2 nodes done, 1 skipped");
    assert!(said.out.contains("asked for `set --max-concurrency 2`"), "{}", said.out);
    assert_eq!(runs(&stage), 2);
    stage.call(&["resume", &job]).await.code(3).complains("the job is done");
    // One that was left out runs after all.
    stage.call(&["continue", &job, "--retry", &last]).await.code(0).says("all 3 nodes done");
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_is_asked_while_nobody_runs_the_job_counts_once_it_goes_on() {
    let stage = Stage::new(1, 3, 1).await;
    let held = Held::begin(&stage, &[]).await;
    let job = held.lines.job();
    signal(&held.lines.child, "KILL");
    becomes(&stage, "interrupted").await;
    let [first, second] = [0, 1].map(|node: usize| stage.sim.nodes()[node].address.to_string());
    stage.call(&["skip", &job, &second]).await.code(0).complains("nobody runs job");
    stage.call(&["cancel", &job, "--kill"]).await.code(0).complains("nobody runs job");
    held.let_go();
    let said = stage.call(&["continue", &job]).await.code(1);
    said.says("asked for `cancel --kill`").says("--reopen").says(&format!("{first} failed"));
    assert_eq!(runs(&stage), 1);
    stage.call(&["continue", &job]).await.code(3).complains("was cancelled by operator@");
    let again = ["continue", &job, "--reopen", "--retry-failed"];
    stage.call(&again).await.code(0).says("2 nodes done, 1 skipped");
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cancelled_job_says_how_it_leaves_the_nodes_whose_commands_it_ended() {
    let stage = Stage::new(1, 3, 1).await;
    let service = script(&stage.home.path().join("service"), "echo $1; sleep 600");
    let service = format!("{service} {{verb}}");
    let flags = ["--plain", "--no-drain", "--service", &service];
    let mut lines = Lines::of(stage.spawn("restart", &flags));
    lines.until("stopping").await;
    let job = lines.job();
    let said = stage.call(&["cancel", &job, "--kill"]).await.code(0);
    said.says("ended in the middle of its command; Cassandra runs there");
    lines.end().await.code(1).says("cancelled by operator@");
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_job_outlives_its_terminal_and_nothing_runs_twice() {
    let stage = Stage::new(1, 3, 1).await;
    // Given again by nobody: the process before passes them on.
    let secret = "cr0wbar";
    let variables = stage.home.path().join("variables");
    let first = stage.sim.nodes()[0].address;
    fs::write(&variables, format!("{{\"{first}\": {{\"TOKEN\": \"{secret}\"}}}}")).unwrap();
    let given = variables.display().to_string();
    let held = Held::begin(&stage, &["--hosts-variables", &given]).await;
    let job = held.lines.job();
    fs::remove_file(&variables).unwrap();
    signal(&held.lines.child, "HUP");
    let go = held.go.clone();
    let said = held.lines.end().await.code(0).says("the terminal is gone");
    let pid = Successor::of(&said);
    assert!(is_running(&pid.0));
    let watch = Lines::of(stage.command(&["watch", &job, "--plain"]).spawn().unwrap());
    let mut logs = Lines::of(stage.command(&["logs", &job, "-f"]).spawn().unwrap());
    logs.until(&format!("{first} | here")).await;
    // Whose reader has gone doesn't wait for the job.
    for words in [
        &["watch", &job, "--plain"][..],
        &["logs", &job, "-f"],
        &["logs", &job, &first.to_string(), "-f"],
    ] {
        let mut unread = stage.command(words).spawn().unwrap();
        drop(unread.stdout.take());
        assert!(timeout(PATIENCE, unread.wait()).await.unwrap().unwrap().success(), "{words:?}");
    }
    fs::write(go, "").unwrap();
    watch.end().await.code(0).says(" ended").says("all 3 nodes done");
    assert_eq!(logs.end().await.code(0).out.matches(" | here").count(), 3);
    assert_eq!(runs(&stage), 3);
    let kept = crate::stage::holding(&stage.home.path().join(".quorate"), secret);
    assert!(kept.is_empty(), "{kept:?}");
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_job_is_left_once_it_has_begun_and_another_process_is_stopped_as_any() {
    let stage = Stage::new(1, 3, 1).await;
    let held = Held::begin(&stage, &["--detach"]).await;
    let job = held.lines.job();
    let go = held.go.clone();
    let pid = Successor::of(&held.lines.end().await.code(0));
    stage.call(&["stop", &job]).await.code(0).says("ends once nothing runs any more");
    fs::write(go, "").unwrap();
    becomes(&stage, "stopped").await;
    timeout(PATIENCE, async {
        while is_running(&pid.0) {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    })
    .await
    .unwrap();
    assert_eq!(runs(&stage), 1);
    stage.call(&["continue", &job]).await.code(0).says("all 3 nodes done");
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_job_that_goes_on_is_left_whatever_is_told_before_it_begins() {
    let stage = Stage::new(1, 3, 1).await;
    // A notice that nobody took is told again first.
    let tried = stage.home.path().join("tried");
    let notify = format!("touch {}; exit 3", tried.display());
    let held = Held::begin(&stage, &["--stop-after", "1", "--notify", &notify]).await;
    let (job, go) = (held.lines.job(), held.go.clone());
    held.let_go();
    appears(&tried).await;
    signal(&held.lines.child, "KILL");
    held.lines.end().await;
    // The next node's command doesn't end: a job that is over before it was left needs nobody.
    fs::remove_file(go).unwrap();
    let said = stage.call(&["continue", &job, "--detach"]).await.code(0);
    drop(Successor::of(&said));
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_job_that_nobody_can_take_over_stays_and_starts_no_further_node() {
    let stage = Stage::new(1, 3, 1).await;
    let held = Held::begin(&stage, &[]).await;
    // No quorate that begins now uses this place.
    let kept = stage.home.path().join(".quorate");
    fs::set_permissions(&kept, fs::Permissions::from_mode(0o777)).unwrap();
    let mut held = held;
    signal(&held.lines.child, "HUP");
    held.lines.until("starting no further node").await;
    held.let_go();
    let said =
        held.lines.end().await.code(4).complains("stays here").complains("others may write to it");
    assert!(!said.out.contains("in the background"), "{}", said.out);
    assert_eq!(runs(&stage), 1);
    stage.end().await;
}

/// quorate with a terminal of 24 lines; what is typed there comes from its standard input.
fn terminal(stage: &Stage, words: &[String]) -> tokio::process::Child {
    let words: Vec<String> = words.iter().map(|word| format!("'{word}'")).collect();
    let line = format!("stty rows 24 cols 150; exec {QUORATE} {}", words.join(" "));
    operator(stage.home.path(), Path::new("script"), &["-qec", &line, "/dev/null"])
        .env("TERM", "xterm")
        .stdin(Stdio::piped())
        .spawn()
        .unwrap()
}

/// The board that stays on the terminal at the end, without what says how long it took.
fn last_board(said: &Said) -> Vec<String> {
    let end = said.out.rsplit_once("\u{1b}[?1049l").expect("no board").1;
    let lines = end.lines().map(|line| line.trim_end().trim_start_matches("\u{1b}[?25h"));
    let board = lines.skip_while(|line| !line.contains("run --command"));
    let board = board.take_while(|line| !line.starts_with("job "));
    board.filter(|line| !line.contains(" elapsed")).map(str::to_owned).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_watches_sees_what_the_owner_sees_and_keys_reach_the_job() {
    let stage = Stage::new(1, 3, 1).await;
    let go = stage.home.path().join("go");
    let command = format!("echo here; until test -e {}; do sleep 0.02; done", go.display());
    let run = ["--impact", "none", "-j", "1", "--color", "never", "--command", &command];
    let owner = terminal(&stage, &stage.words("run", &run));
    let said = becomes(&stage, "running").await;
    let job = said.out.lines().last().unwrap().split(' ').next().unwrap().to_owned();
    let words = ["watch", &job, "--color", "never"].map(str::to_owned);
    let (mut watcher, mut shown) = (terminal(&stage, &words), Vec::new());
    let mut screen = watcher.stdout.take().unwrap();
    let mut sees = async |text: &str| {
        let comes = async {
            while !String::from_utf8_lossy(&shown).contains(text) {
                assert_ne!(screen.read_buf(&mut shown).await.unwrap(), 0);
            }
        };
        timeout(PATIENCE, comes).await.unwrap_or_else(|_| panic!("nobody sees {text}"));
        shown.clear();
    };
    sees("running").await;
    let keys = watcher.stdin.as_mut().unwrap();
    keys.write_all(b"p").await.unwrap();
    sees("p: resume").await;
    keys.write_all(b"p").await.unwrap();
    sees("p: pause").await;
    fs::write(&go, "").unwrap();
    let owner = end_of(owner).await.code(0);
    timeout(PATIENCE, screen.read_to_end(&mut shown)).await.unwrap().unwrap();
    let watcher = Said { code: 0, out: String::from_utf8_lossy(&shown).into(), err: String::new() };
    let board = last_board(&owner);
    assert!(board.iter().any(|line| line.contains("3 done")), "{board:#?}");
    assert_eq!(last_board(&watcher), board);
    stage.end().await;
}
