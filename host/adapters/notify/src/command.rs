//! A command line that runs here for each notice.
use quorate_ports::{BoxFuture, Message, Receiver};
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

/// How long a command may take.
const LIMIT: Duration = Duration::from_secs(30);

/// How long one has between the request to end and its end.
const LAST_WORD: Duration = Duration::from_secs(2);

/// How long its last line is waited for: what it left running may hold its outputs open.
const LAST_LINE: Duration = Duration::from_millis(200);

/// Most bytes of an error that are told.
const SAID: usize = 300;

/// Runs through `sh -c`, with a notice on its standard input and in its environment.
#[derive(Debug)]
pub struct CommandLine {
    line: String,
    /// None: that of this process.
    directory: Option<PathBuf>,
    name: String,
    limit: Duration,
}

impl CommandLine {
    /// A command line as a person gave it, and the directory that it was given in. Of the line only
    /// the program is ever named: whatever else is there may be secret.
    pub fn new(line: &str, directory: Option<&Path>) -> Self {
        let program = program(line).map(|program| program + " ").unwrap_or_default();
        let name = format!("--notify `{program}…`");
        let directory = directory.map(Path::to_owned);
        Self { line: line.to_owned(), directory, name, limit: LIMIT }
    }

    /// Where it runs: most commands do everywhere. Also the directory that is missing here, where
    /// that is why it is another: it was removed, or the job came from another machine.
    fn place(&self) -> (&Path, Option<&Path>) {
        match self.directory.as_deref() {
            None => (Path::new("."), None),
            Some(directory) if directory.is_dir() => (directory, None),
            missing => (Path::new("/"), missing),
        }
    }

    async fn run(&self, message: &Message) -> Result<(), String> {
        let (directory, missing) = self.place();
        self.run_in(directory, message).await.map_err(|why| match missing {
            None => why,
            Some(missing) => {
                format!("{why} (it ran in /, since there is no {} here)", missing.display())
            }
        })
    }

    async fn run_in(&self, directory: &Path, message: &Message) -> Result<(), String> {
        let variables = message.variables.iter();
        let mut child = Command::new("sh")
            .env_remove(quorate_ports::CQL_PASSWORD_VARIABLE)
            .args(["-c", &self.line])
            .current_dir(directory)
            .envs(variables.map(|(name, value)| (name, value)))
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            // Ctrl-C on the terminal is for quorate; and all of it can be ended.
            .process_group(0)
            .spawn()
            .map_err(|error| format!("sh can't be started: {error}"))?;
        let (stdin, stderr) = (child.stdin.take(), child.stderr.take());
        let mut group = Group(child);
        let (json, mut said) = (format!("{}\n", message.json), Vec::new());
        let status = {
            // It may read nothing, and what it leaves running may hold its outputs open.
            let mut pipes = pin!(async {
                tokio::join!(feed(stdin, json.as_bytes()), keep_end(stderr, &mut said))
            });
            let mut ended = pin!(timeout(self.limit, group.0.wait()));
            let (status, is_read) = tokio::select! {
                biased;
                _ = &mut pipes => (ended.await, true),
                status = &mut ended => (status, false),
            };
            if !is_read {
                let _ = timeout(LAST_LINE, pipes).await;
            }
            status
        };
        match status {
            Ok(Ok(status)) if status.success() => Ok(()),
            Ok(Ok(status)) => Err(format!("{status}{}", last_line(&said))),
            Ok(Err(error)) => Err(error.to_string()),
            Err(_) => {
                group.end().await;
                let limit = self.limit.as_secs();
                Err(format!("it was ended after {limit} s{}", last_line(&said)))
            }
        }
    }
}

impl Receiver for CommandLine {
    fn name(&self) -> &str {
        &self.name
    }

    fn tell<'a>(&'a self, message: &'a Message) -> BoxFuture<'a, Result<(), String>> {
        Box::pin(self.run(message))
    }
}

/// The program that a line runs, behind variables that it gets; none where it isn't clear which
/// word that is.
fn program(line: &str) -> Option<String> {
    let is_plain = |word: &str| !word.contains(|c: char| ";&|()<>$`\n".contains(c));
    let is_variable = |word: &str| {
        let name = word.split_once('=').map(|(name, _)| name);
        name.is_some_and(|name| name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_'))
    };
    let words = shlex::split(line)?;
    let variables = words.iter().take_while(|word| is_variable(word)).count();
    // What such a character ends may be a command of its own.
    let is_clear = words.iter().take(variables + 1).all(|word| is_plain(word));
    words.into_iter().nth(variables).filter(|_| is_clear)
}

/// Gives a command its input. One that doesn't read it has no need of it.
async fn feed(stdin: Option<ChildStdin>, input: &[u8]) {
    if let Some(mut stdin) = stdin {
        let _ = stdin.write_all(input).await;
    }
}

/// Reads all that a command says, and keeps the end.
async fn keep_end(stderr: Option<ChildStderr>, said: &mut Vec<u8>) {
    let Some(mut stderr) = stderr else { return };
    let mut piece = vec![0; 4096];
    while let Ok(length @ 1..) = stderr.read(&mut piece).await {
        said.extend_from_slice(&piece[..length]);
        said.drain(..said.len().saturating_sub(SAID));
    }
}

fn last_line(said: &[u8]) -> String {
    let text = String::from_utf8_lossy(said);
    let line = text.trim_end().lines().next_back().unwrap_or_default();
    let line: String = line.chars().filter(|c| !c.is_control()).collect();
    if line.is_empty() { line } else { format!(": {line}") }
}

/// A command with all that it started. Dropped while it runs, it is killed.
struct Group(Child);

impl Group {
    fn signal(&self, signal: Signal) {
        // It has a number as long as nobody has waited for its end.
        let pid = self.0.id().and_then(|pid| Pid::from_raw(pid.cast_signed()));
        if let Some(pid) = pid {
            // It may have ended.
            let _ = kill_process_group(pid, signal);
        }
    }

    /// Asks it to end, and kills what does not.
    async fn end(&mut self) {
        self.signal(Signal::TERM);
        tokio::time::sleep(LAST_WORD).await;
        self.signal(Signal::KILL);
        // Only then is its number free for another.
        let _ = self.0.wait().await;
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        self.signal(Signal::KILL);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{fs, time::Instant};

    async fn told(line: &str, limit: Duration) -> Result<(), String> {
        let variables = vec![("QUORATE_TEXT".to_owned(), "it's \"$HOME\" ü".to_owned())];
        let message = Message { json: r#"{"event":"ended"}"#.into(), variables };
        CommandLine { limit, ..CommandLine::new(line, None) }.tell(&message).await
    }

    #[test]
    fn of_a_command_the_program_is_named_and_no_secret() {
        for (line, name) in [
            ("curl https://secret", "--notify `curl …`"),
            ("TOKEN=secret curl https://x", "--notify `curl …`"),
            ("TOKEN='a secret' B=\"secret\" /opt/tell x", "--notify `/opt/tell …`"),
            ("TOKEN=secret; curl secret", "--notify `…`"),
            ("TOKEN=$(cat secret) curl", "--notify `…`"),
            ("TOKEN='secret", "--notify `…`"),
            ("TOKEN=secret", "--notify `…`"),
        ] {
            assert_eq!(CommandLine::new(line, None).name(), name, "{line}");
        }
    }

    #[tokio::test]
    async fn a_command_runs_where_it_was_given_and_where_that_is_gone_all_the_same() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("tell"), "pwd >told\n").unwrap();
        let message = Message { json: "{}".into(), variables: Vec::new() };
        let given = dir.path().canonicalize().unwrap();
        assert_eq!(CommandLine::new("sh ./tell", Some(&given)).tell(&message).await, Ok(()));
        assert_eq!(
            fs::read_to_string(given.join("told")).unwrap(),
            format!("{}\n", given.display())
        );
        let gone = given.join("gone");
        assert_eq!(CommandLine::new("true", Some(&gone)).tell(&message).await, Ok(()));
        let error = CommandLine::new("sh ./tell", Some(&gone)).tell(&message).await.unwrap_err();
        assert!(error.contains(&format!("there is no {} here", gone.display())), "{error}");
    }

    #[tokio::test]
    async fn a_command_gets_the_notice_on_its_input_and_in_its_environment() {
        let dir = tempfile::tempdir().unwrap();
        let out = dir.path().join("out");
        let line = format!("{{ cat; echo \"$QUORATE_TEXT\"; }} >'{}'", out.display());
        assert_eq!(told(&line, LIMIT).await, Ok(()));
        let got = fs::read_to_string(out).unwrap();
        assert_eq!(got, "{\"event\":\"ended\"}\nit's \"$HOME\" ü\n");
    }

    #[tokio::test]
    async fn what_fails_or_is_missing_says_why_and_what_prints_much_ends() {
        let failed = told("echo one >&2; echo no such room >&2; exit 7", LIMIT).await.unwrap_err();
        assert!(failed.contains('7') && failed.ends_with(": no such room"), "{failed}");
        let missing = told("no-such-program", LIMIT).await.unwrap_err();
        assert!(missing.contains("not found"), "{missing}");
        let much = "head -c 3000000 /dev/zero; head -c 3000000 /dev/zero >&2";
        assert_eq!(told(much, LIMIT).await, Ok(()));
        // It reads nothing of its input, and leaves something running that holds its outputs.
        let began = Instant::now();
        assert_eq!(told("sleep 20 & exit 0", LIMIT).await, Ok(()));
        assert!(began.elapsed() < Duration::from_secs(10));
    }

    /// Waits until the process whose number is in this file is gone.
    async fn ends(file: &std::path::Path) {
        let gone = async {
            while runs(file) {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        };
        timeout(Duration::from_secs(20), gone).await.expect("it runs on");
    }

    fn runs(file: &std::path::Path) -> bool {
        let pid = fs::read_to_string(file).unwrap();
        let stat = fs::read_to_string(format!("/proc/{}/stat", pid.trim()));
        // Nobody may have waited for its end.
        stat.is_ok_and(|stat| !stat.rsplit_once(')').unwrap().1.starts_with(" Z"))
    }

    #[tokio::test]
    async fn a_command_that_hangs_is_ended_with_all_that_it_started() {
        let dir = tempfile::tempdir().unwrap();
        let pid = dir.path().join("pid");
        let line = format!("trap '' TERM; sleep 600 & echo $! >'{}'; wait; wait", pid.display());
        let ended = told(&line, Duration::from_millis(500)).await.unwrap_err();
        assert!(ended.contains("it was ended after"), "{ended}");
        ends(&pid).await;
        // So is one that is given up.
        fs::remove_file(&pid).unwrap();
        let given_up = async {
            while fs::read_to_string(&pid).unwrap_or_default().is_empty() {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        };
        tokio::select! {
            told = told(&line, LIMIT) => panic!("{told:?}"),
            () = given_up => {}
        }
        ends(&pid).await;
    }
}
