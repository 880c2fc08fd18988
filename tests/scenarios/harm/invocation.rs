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
    pub child: Child,
    file: PathBuf,
    printed_at: Instant,
}

/// Returns the id of the job that a line continues.
pub fn continued_job(line: &str) -> Option<&str> {
    line.strip_prefix("continue ")?.get(..8)
}

impl Invocation {
    pub fn spawn(actor: Actor, line: &str, mut command: Command, file: PathBuf) -> Self {
        let output = File::options().create_new(true).append(true).open(&file).unwrap();
        let child = command.stdout(output.try_clone().unwrap()).stderr(output).spawn().unwrap();
        let (line, text, printed_at) = (line.into(), String::new(), Instant::now());
        Self {
            actor,
            line,
            is_hint: false,
            old_hints: 0,
            text,
            code: None,
            child,
            file,
            printed_at,
        }
    }

    /// Reads the new output. Returns `true` if the process has just ended.
    pub fn poll(&mut self) -> bool {
        if self.code.is_some() {
            return false;
        }
        self.code = self.child.try_wait().unwrap().map(|status| status.code().unwrap_or(-1));
        if fs::metadata(&self.file).unwrap().len() != self.text.len() as u64 {
            self.text = String::from_utf8_lossy(&fs::read(&self.file).unwrap()).into();
            self.printed_at = Instant::now();
        }
        self.code.is_some()
    }

    /// Returns the id of the job that this process has created, or continues.
    pub fn job(&self) -> Option<&str> {
        let created = || Some(self.text.split_once("Z job ")?.1.split_once(" on prod: ")?.0);
        continued_job(&self.line).or_else(|| created()?.get(..8))
    }

    /// Returns `true` if the process has brought its job to the end.
    pub fn has_completed_its_job(&self) -> bool {
        let summary = self.job().and_then(|id| self.text.split_once(&format!("\njob {id}: ")));
        let Some((_, summary)) = summary else { return false };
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
        let is_news = |line: &str| !line.starts_with("quorate: ");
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
        let flags = text.lines().filter(|_| self.is_refused()).filter_map(|line| {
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
