//! A receiver that runs a local command line for each notice.
use quorate_ports::{BoxFuture, NoticeMessage, NoticeReceiver};
use rustix::process::{Pid, Signal, kill_process_group};
use std::{
    path::{Path, PathBuf},
    pin::pin,
    process::Stdio,
    time::Duration,
};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    process::{Child, ChildStderr, ChildStdin, Command},
    time::timeout,
};

/// The time limit of a command.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The time between SIGTERM and SIGKILL.
const TERM_GRACE: Duration = Duration::from_secs(2);

/// The time to wait for the rest of standard error; a background process may hold it open.
const STDERR_GRACE: Duration = Duration::from_millis(200);

/// The number of bytes of standard error that are kept for an error message.
const MAX_STDERR_BYTES: usize = 300;

/// A command line that runs through `sh -c`, with the notice on its standard input and in its
/// environment.
#[derive(Debug)]
pub struct CommandReceiver {
    line: String,
    /// `None` means the working directory of this process.
    directory: Option<PathBuf>,
    name: String,
    timeout: Duration,
}

impl CommandReceiver {
    /// Creates a receiver from a command line and the directory in which it was given. Messages
    /// name only the program, because the rest of the line may be secret.
    pub fn new(line: &str, directory: Option<&Path>) -> Self {
        let program = program_name(line).map(|program| program + " ").unwrap_or_default();
        let name = format!("--notify `{program}…`");
        let directory = directory.map(Path::to_owned);
        Self { line: line.to_owned(), directory, name, timeout: TIMEOUT }
    }

    /// Returns the directory to run in, and the original one if that is missing: it was removed, or
    /// the job came from another machine. The command then runs in `/`, which suits most commands.
    fn working_directory(&self) -> (&Path, Option<&Path>) {
        match self.directory.as_deref() {
            None => (Path::new("."), None),
            Some(directory) if directory.is_dir() => (directory, None),
            missing => (Path::new("/"), missing),
        }
    }

    async fn run(&self, message: &NoticeMessage) -> Result<(), String> {
        let (directory, missing) = self.working_directory();
        self.run_in(directory, message).await.map_err(|why| match missing {
            None => why,
            Some(missing) => {
                format!(
                    "{why} (it ran in /, because {} does not exist on this machine)",
                    missing.display()
                )
            }
        })
    }

    async fn run_in(&self, directory: &Path, message: &NoticeMessage) -> Result<(), String> {
        let variables = message.variables.iter();
        let mut child = Command::new("sh")
            .env_remove(quorate_ports::CQL_PASSWORD_VARIABLE)
            .args(["-c", &self.line])
            .current_dir(directory)
            .envs(variables.map(|(name, value)| (name, value)))
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            // Its own group: Ctrl-C on the terminal is for quorate, and the whole group can be
            // killed.
            .process_group(0)
            .spawn()
            .map_err(|error| format!("cannot start sh: {error}"))?;
        let (stdin, stderr) = (child.stdin.take(), child.stderr.take());
        let mut group = ProcessGroup(child);
        let (json, mut stderr_tail) = (format!("{}\n", message.json), Vec::new());
        let status = {
            // It may never read its input, and its background processes may hold its outputs open.
            let mut pipes = pin!(async {
                tokio::join!(
                    write_stdin(stdin, json.as_bytes()),
                    read_stderr_tail(stderr, &mut stderr_tail)
                )
            });
            let mut ended = pin!(timeout(self.timeout, group.0.wait()));
            let (status, is_read) = tokio::select! {
                biased;
                _ = &mut pipes => (ended.await, true),
                status = &mut ended => (status, false),
            };
            if !is_read {
                let _ = timeout(STDERR_GRACE, pipes).await;
            }
            status
        };
        match status {
            Ok(Ok(status)) if status.success() => Ok(()),
            Ok(Ok(status)) => Err(format!("{status}{}", last_line(&stderr_tail))),
            Ok(Err(error)) => Err(error.to_string()),
            Err(_) => {
                group.terminate().await;
                let limit = self.timeout.as_secs();
                Err(format!("it timed out after {limit} s{}", last_line(&stderr_tail)))
            }
        }
    }
}

impl NoticeReceiver for CommandReceiver {
    fn name(&self) -> &str {
        &self.name
    }

    fn deliver<'a>(&'a self, message: &'a NoticeMessage) -> BoxFuture<'a, Result<(), String>> {
        Box::pin(self.run(message))
    }
}

/// Returns the program of a command line, after any variable assignments; `None` if it is unclear
/// which word that is.
fn program_name(line: &str) -> Option<String> {
    let is_plain = |word: &str| !word.contains(|c: char| ";&|()<>$`\n".contains(c));
    let is_variable = |word: &str| {
        let name = word.split_once('=').map(|(name, _)| name);
        name.is_some_and(|name| name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_'))
    };
    let words = shlex::split(line)?;
    let variables = words.iter().take_while(|word| is_variable(word)).count();
    // Text before a shell operator may be a command of its own.
    let is_clear = words.iter().take(variables + 1).all(|word| is_plain(word));
    words.into_iter().nth(variables).filter(|_| is_clear)
}

/// Writes a command's input. A command need not read it.
async fn write_stdin(stdin: Option<ChildStdin>, input: &[u8]) {
    if let Some(mut stdin) = stdin {
        let _ = stdin.write_all(input).await;
    }
}

/// Reads all of standard error, and keeps the end.
async fn read_stderr_tail(stderr: Option<ChildStderr>, stderr_tail: &mut Vec<u8>) {
    let Some(mut stderr) = stderr else { return };
    let mut buffer = vec![0; 4096];
    while let Ok(length @ 1..) = stderr.read(&mut buffer).await {
        stderr_tail.extend_from_slice(&buffer[..length]);
        stderr_tail.drain(..stderr_tail.len().saturating_sub(MAX_STDERR_BYTES));
    }
}

fn last_line(stderr_tail: &[u8]) -> String {
    let text = String::from_utf8_lossy(stderr_tail);
    let line = text.trim_end().lines().next_back().unwrap_or_default();
    let line: String = line.chars().filter(|c| !c.is_control()).collect();
    if line.is_empty() { line } else { format!(": {line}") }
}

/// A command and its child processes. Dropping it kills them if the command still runs.
struct ProcessGroup(Child);

impl ProcessGroup {
    fn signal(&self, signal: Signal) {
        // The process id is valid until the process is reaped.
        let pid = self.0.id().and_then(|pid| Pid::from_raw(pid.cast_signed()));
        if let Some(pid) = pid {
            // It may have ended.
            let _ = kill_process_group(pid, signal);
        }
    }

    /// Sends SIGTERM to the group, and SIGKILL after a grace period.
    async fn terminate(&mut self) {
        self.signal(Signal::TERM);
        tokio::time::sleep(TERM_GRACE).await;
        self.signal(Signal::KILL);
        // Reap it only now, so that its id is not reused before the signals are sent.
        let _ = self.0.wait().await;
    }
}

impl Drop for ProcessGroup {
    fn drop(&mut self) {
        self.signal(Signal::KILL);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    async fn deliver(line: &str, timeout: Duration) -> Result<(), String> {
        let variables = vec![("QUORATE_TEXT".to_owned(), "it's \"$HOME\" ü".to_owned())];
        let message = NoticeMessage { json: r#"{"event":"ended"}"#.into(), variables };
        CommandReceiver { timeout, ..CommandReceiver::new(line, None) }.deliver(&message).await
    }

    #[test]
    fn name_shows_program_but_no_secret() {
        for (line, name) in [
            ("curl https://secret", "--notify `curl …`"),
            ("TOKEN=secret curl https://x", "--notify `curl …`"),
            ("TOKEN='a secret' B=\"secret\" /opt/tell x", "--notify `/opt/tell …`"),
            ("TOKEN=secret; curl secret", "--notify `…`"),
            ("TOKEN=$(cat secret) curl", "--notify `…`"),
            ("TOKEN='secret", "--notify `…`"),
            ("TOKEN=secret", "--notify `…`"),
        ] {
            assert_eq!(CommandReceiver::new(line, None).name(), name, "{line}");
        }
    }

    #[tokio::test]
    async fn runs_in_original_directory_or_root() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("tell"), "pwd >told\n").unwrap();
        let message = NoticeMessage { json: "{}".into(), variables: Vec::new() };
        let given = dir.path().canonicalize().unwrap();
        assert_eq!(CommandReceiver::new("sh ./tell", Some(&given)).deliver(&message).await, Ok(()));
        assert_eq!(
            fs::read_to_string(given.join("told")).unwrap(),
            format!("{}\n", given.display())
        );
        let gone = given.join("gone");
        assert_eq!(CommandReceiver::new("true", Some(&gone)).deliver(&message).await, Ok(()));
        let error =
            CommandReceiver::new("sh ./tell", Some(&gone)).deliver(&message).await.unwrap_err();
        assert!(
            error.contains(&format!("{} does not exist on this machine", gone.display())),
            "{error}"
        );
    }

    #[tokio::test]
    async fn notice_arrives_on_stdin_and_in_environment() {
        let dir = tempfile::tempdir().unwrap();
        let out = dir.path().join("out");
        let line = format!("{{ cat; echo \"$QUORATE_TEXT\"; }} >'{}'", out.display());
        assert_eq!(deliver(&line, TIMEOUT).await, Ok(()));
        let got = fs::read_to_string(out).unwrap();
        assert_eq!(got, "{\"event\":\"ended\"}\nit's \"$HOME\" ü\n");
    }

    #[tokio::test]
    async fn reports_failures_and_survives_large_output() {
        let failed =
            deliver("echo one >&2; echo no such room >&2; exit 7", TIMEOUT).await.unwrap_err();
        assert!(failed.contains('7') && failed.ends_with(": no such room"), "{failed}");
        let missing = deliver("no-such-program", TIMEOUT).await.unwrap_err();
        assert!(missing.contains("not found"), "{missing}");
        let much = "head -c 3000000 /dev/zero; head -c 3000000 /dev/zero >&2";
        assert_eq!(deliver(much, TIMEOUT).await, Ok(()));
        // It reads nothing of its input, and leaves something running that holds its outputs.
        // That ends only when the directory is removed, after the delivery.
        let dir = tempfile::tempdir().unwrap();
        let line = format!("while [ -d '{}' ]; do sleep 1; done & exit 0", dir.path().display());
        assert_eq!(deliver(&line, TIMEOUT).await, Ok(()));
    }

    /// Waits until the process whose id is in `file` is gone.
    async fn wait_until_gone(file: &std::path::Path) {
        let gone = async {
            while is_running(file) {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        };
        timeout(Duration::from_secs(20), gone).await.expect("it runs on");
    }

    fn is_running(file: &std::path::Path) -> bool {
        let pid = fs::read_to_string(file).unwrap();
        let stat = fs::read_to_string(format!("/proc/{}/stat", pid.trim()));
        // It may be a zombie.
        stat.is_ok_and(|stat| !stat.rsplit_once(')').unwrap().1.starts_with(" Z"))
    }

    #[tokio::test]
    async fn hanging_command_is_killed_with_its_children() {
        let dir = tempfile::tempdir().unwrap();
        let pid = dir.path().join("pid");
        let line = format!("trap '' TERM; sleep 600 & echo $! >'{}'; wait; wait", pid.display());
        let ended = deliver(&line, Duration::from_millis(500)).await.unwrap_err();
        assert!(ended.contains("it timed out after"), "{ended}");
        wait_until_gone(&pid).await;
        // So is a command whose delivery is dropped.
        fs::remove_file(&pid).unwrap();
        let given_up = async {
            while fs::read_to_string(&pid).unwrap_or_default().is_empty() {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        };
        tokio::select! {
            told = deliver(&line, TIMEOUT) => panic!("{told:?}"),
            () = given_up => {}
        }
        wait_until_gone(&pid).await;
    }
}
