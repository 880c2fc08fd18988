//! One run of the binary, as its operator sees it: the text, the hints and the exit code.
use super::script::Actor;
use std::{
    fs::{self, File},
    path::PathBuf,
    time::{Duration, Instant},
};
use tokio::process::{Child, Command};

/// The words with which a job says that it waits.
const WAITS: [&str; 7] = [
    "next try at",
    "waiting",
    "not healthy yet",
    "blocked before",
    "paused",
    "cannot connect",
    "cancelled",
];

pub struct Invocation {
    pub actor: Actor,
    /// The arguments, with real addresses and job ids.
    pub line: String,
    pub is_hint: bool,
    /// The number of its hints at the time when an actor last chose among them.
    pub old_hints: usize,
    /// Standard output and standard error so far.
    pub text: String,
    /// -1 after a crash.
    pub code: Option<i32>,
    /// The index of the runbook that it runs, or of which it is a step.
    pub runbook: Option<usize>,
    /// The job of the step that it watches on a server.
    pub watched_job: Option<String>,
    /// The process and the file of its output; `None` for a step in the process of a runbook.
    pub process: Option<(Child, PathBuf)>,
    printed_at: Instant,
}

/// Returns the id of the job that a line continues.
pub fn continued_job(line: &str) -> Option<&str> {
    leading_job(line.strip_prefix("continue ")?)
}

/// Returns the id with which a text begins. That of a runbook's step may end in `-NUMBER`.
fn leading_job(text: &str) -> Option<&str> {
    text.split(|it: char| !it.is_ascii_alphanumeric() && it != '-')
        .next()
        .filter(|id| id.len() >= 8)
}

impl Invocation {
    pub fn spawn(actor: Actor, line: &str, mut command: Command, file: PathBuf) -> Self {
        let output = File::options().create_new(true).append(true).open(&file).unwrap();
        let child = command.stdout(output.try_clone().unwrap()).stderr(output).spawn().unwrap();
        Self { process: Some((child, file)), ..Self::new(actor, line) }
    }

    /// Creates a step in the process of a runbook. [`Self::take_part`] gives it its output.
    pub fn part_of(runbook: usize, actor: Actor, line: &str) -> Self {
        Self { runbook: Some(runbook), ..Self::new(actor, line) }
    }

    fn new(actor: Actor, line: &str) -> Self {
        let (line, text, printed_at) = (line.into(), String::new(), Instant::now());
        Self {
            actor,
            line,
            is_hint: false,
            old_hints: 0,
            text,
            code: None,
            runbook: None,
            watched_job: None,
            process: None,
            printed_at,
        }
    }

    /// Reads the new output. Returns `true` if the process has just ended.
    pub fn poll(&mut self) -> bool {
        let (None, Some((child, file))) = (self.code, &mut self.process) else { return false };
        self.code = child.try_wait().unwrap().map(|status| status.code().unwrap_or(-1));
        if fs::metadata(&*file).unwrap().len() != self.text.len() as u64 {
            self.text = String::from_utf8_lossy(&fs::read(&*file).unwrap()).into();
            self.printed_at = Instant::now();
        }
        self.code.is_some()
    }

    /// Takes a step's output so far, and the exit code of its runbook. A step that is done has
    /// succeeded, even if the runbook was cancelled meanwhile.
    pub fn take_part(&mut self, text: &str, code: Option<i32>) {
        if self.text != text {
            (self.text, self.printed_at) = (text.into(), Instant::now());
        }
        self.code = code.map(|code| if code != 6 && self.says_done() { 0 } else { code });
    }

    /// Returns `true` for `runbook start` and `runbook continue`, as opposed to their steps.
    pub fn runs_a_runbook(&self) -> bool {
        self.runbook.is_some() && self.line.starts_with("runbook ")
    }

    pub fn shares_runbook_with(&self, other: &Self) -> bool {
        self.runbook.is_some() && self.runbook == other.runbook
    }

    /// Returns the id of the job that this process has created, or continues.
    pub fn job(&self) -> Option<&str> {
        let created = || Some(self.text.split_once("Z job ")?.1.split_once(" on prod: ")?.0);
        let known = continued_job(&self.line).or(self.watched_job.as_deref());
        known.or_else(|| leading_job(created()?)).filter(|_| !self.runs_a_runbook())
    }

    /// Returns the text from the result of its job on.
    fn summary(&self) -> Option<&str> {
        Some(self.text.split_once(&format!("\njob {}: ", self.job()?))?.1)
    }

    fn says_done(&self) -> bool {
        let result = self.summary().and_then(|summary| summary.lines().next());
        result.is_some_and(|result| result.contains(" done in ") || result.contains(" skipped in "))
    }

    /// Returns `true` if the job is done without findings, so that the next step may begin.
    pub fn has_passed(&self) -> bool {
        let result = self.summary().and_then(|summary| summary.lines().next());
        self.code.is_some() && self.says_done() && !result.is_some_and(|it| it.contains(" finding"))
    }

    /// Returns `true` if the process has brought its job to the end.
    pub fn has_completed_its_job(&self) -> bool {
        if self.runbook.is_some() {
            return self.code.is_some() && self.says_done();
        }
        let Some(summary) = self.summary() else { return false };
        // `watch`, which shows the job of a schedule, exits with 0 however that ends.
        let is_open =
            ["failed", "not begun", "quorate continue"].iter().any(|it| summary.contains(it));
        matches!(self.code, Some(0 | 6)) && !(self.actor == Actor::Server && is_open)
    }

    pub fn is_refused(&self) -> bool {
        matches!(self.code, Some(2 | 3))
    }

    /// Returns `false` until the first news, since a compilation or a preflight can take long.
    pub fn has_begun(&self) -> bool {
        let is_news = |line: &str| !line.is_empty() && !line.starts_with("quorate: ");
        self.text.lines().any(is_news) || self.silence() > Duration::from_secs(30)
    }

    pub fn silence(&self) -> Duration {
        self.printed_at.elapsed()
    }

    pub fn last_lines(&self) -> impl Iterator<Item = &str> {
        let is_news = |line: &&str| !line.contains(" running for ") || line.contains("not healthy");
        self.text.lines().rev().filter(is_news).take(5)
    }

    pub fn says_that_it_waits(&self) -> bool {
        self.last_lines().any(|line| WAITS.iter().any(|word| line.contains(word)))
    }

    /// Returns `true` if the process has ended, and has at most read something.
    pub fn had_no_effect(&self) -> bool {
        self.is_refused() || self.line.contains("show ") || self.line.contains("--dry-run")
    }

    /// Returns the printed command lines, without the program's name. They stand in backticks or
    /// on a line of their own, or are the refused line with a flag to add.
    pub fn hints(&self) -> Vec<String> {
        let text = if self.line.contains("--dry-run") { "" } else { self.text.as_str() };
        let quoted = text.split("`quorate ").skip(1).filter_map(|rest| rest.split('`').next());
        let alone = text.lines().filter_map(|line| line.trim().strip_prefix("quorate "));
        // The flag for a step does not belong on the line of its runbook.
        let takes_flags = self.is_refused() && !self.runs_a_runbook();
        let flags = text.lines().filter(|_| takes_flags).filter_map(|line| {
            let flag = line.split_once(" add --")?.1.split([':', ';', ',']).next()?;
            let is_a_risk = line.contains("anyway") || line.contains(" if ");
            (!is_a_risk).then(|| format!("{} --{flag}", self.line))
        });
        let failed = text.split("\nerror on ").nth(1).and_then(|it| it.split([':', ',']).next());
        let complete = |hint: String| {
            hint.trim().replace(" TAG", " latest").replace("NODE", failed.unwrap_or("NODE"))
        };
        quoted.chain(alone).map(String::from).chain(flags).map(complete).collect()
    }
}
