//! Leaving a running job: another process takes it over, and goes on in the background.
//!
//! The successor is this program again, in a session of its own. It gets what this process knows
//! and the journal doesn't through a socket that it has as its standard input, takes the job as
//! after a crash, and says so there. Until then this process goes on with the job.
use crate::{logging, program::SUCCESSOR};
use quorate_engine::Heritage;
use quorate_ports::JobId;
use quorate_store::{Home, SqliteStore, job_log};
use std::{
    collections::BTreeMap,
    env, fs,
    io::{self, Read, Write},
    os::{
        fd::{AsFd, OwnedFd},
        unix::{fs::MetadataExt, net::UnixStream, process::ExitStatusExt},
    },
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
};
use tokio::sync::{
    Notify,
    mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel},
};

/// What the successor says once the job is its own.
const TAKEN: [u8; 5] = *b"taken";

/// Starts a program that ignores what a terminal that is closed, or the keyboard, sends: it would
/// else be gone before it has a session of its own. What whoever called quorate had open (the lock
/// of `flock`) isn't kept open by it.
const DEAF: &str = "trap '' HUP INT; exec 3>&- 4>&- 5>&- 6>&- 7>&- 8>&- 9>&-; exec \"$@\"";

/// Something that jobs need ends with this process.
static ANCHORED: AtomicBool = AtomicBool::new(false);

/// From now on no job of this process can be left: its cluster is in here.
pub(crate) fn anchor() {
    ANCHORED.store(true, Ordering::Relaxed);
}

/// What becomes of a job that is to be left.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Fate {
    /// Its successor hasn't answered yet.
    Awaited,
    /// The process with this pid has it.
    Taken(u32),
    /// No other process could take it; why.
    Stays(String),
    /// The one that took it is gone, and so is what this process could do for it; why.
    Lost(String),
}

/// How often a successor is started anew that took the job and didn't get to run it.
const TRIES: usize = 3;

/// Jobs that are to be left, or were.
#[derive(Default)]
pub(crate) struct GivenAway {
    jobs: Mutex<BTreeMap<JobId, Fate>>,
    changed: Notify,
}

impl GivenAway {
    fn jobs(&self) -> MutexGuard<'_, BTreeMap<JobId, Fate>> {
        self.jobs.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn decide(&self, job: &JobId, fate: Fate) {
        self.jobs().insert(job.clone(), fate);
        self.changed.notify_waiters();
    }

    /// The pid of the process that has the job by now, if one has.
    pub(crate) fn successor(&self, job: &JobId) -> Option<u32> {
        match self.jobs().get(job) {
            Some(Fate::Taken(pid)) => Some(*pid),
            _ => None,
        }
    }

    /// What became of a job, once that is known; none: nobody wanted to leave it.
    pub(crate) async fn fate(&self, job: &JobId) -> Option<Fate> {
        loop {
            let changed = self.changed.notified();
            let fate = self.jobs().get(job).cloned();
            if fate != Some(Fate::Awaited) {
                return fate;
            }
            changed.await;
        }
    }
}

/// What it takes to leave the jobs that are shown.
pub(crate) struct Leaving {
    home: Home,
    heritage: Heritage,
    given_away: Arc<GivenAway>,
    /// How many successors haven't answered yet.
    awaited: usize,
    /// Why jobs have none.
    without: Vec<String>,
    answer: UnboundedSender<Fate>,
    answers: UnboundedReceiver<Fate>,
}

impl Leaving {
    /// None: the jobs of this process can't be left.
    pub(crate) fn new(home: Home, heritage: Heritage, given_away: Arc<GivenAway>) -> Option<Self> {
        let (answer, answers) = unbounded_channel();
        let is_anchored = ANCHORED.load(Ordering::Relaxed);
        (!is_anchored).then(|| Self {
            home,
            heritage,
            given_away,
            awaited: 0,
            without: Vec::new(),
            answer,
            answers,
        })
    }

    /// Whether successors are on their way.
    pub(crate) fn has_begun(&self) -> bool {
        self.awaited > 0
    }

    /// Has another process take over each of these jobs.
    pub(crate) fn begin(&mut self, jobs: Vec<JobId>) {
        let is_here = |job: &JobId| self.given_away.successor(job).is_none();
        let jobs: Vec<JobId> = jobs.into_iter().filter(is_here).collect();
        for job in jobs {
            self.awaited += 1;
            self.given_away.decide(&job, Fate::Awaited);
            let (home, heritage) = (self.home.clone(), self.heritage.clone());
            let (answer, given_away) = (self.answer.clone(), self.given_away.clone());
            tokio::task::spawn_blocking(move || {
                let fate = hand_over(&home, &job, &heritage);
                given_away.decide(&job, fate.clone());
                // Whoever shows the job may have ended with it.
                let _ = answer.send(fate);
            });
        }
    }

    /// What became of the successors, once all have answered. None: they have the jobs; else why
    /// some haven't, and those stay with this process.
    pub(crate) async fn next(&mut self) -> Option<String> {
        loop {
            // This end of the channel keeps the other.
            let fate = self.answers.recv().await?;
            self.awaited -= 1;
            if let Fate::Stays(why) | Fate::Lost(why) = fate {
                self.without.push(why);
            }
            if self.awaited == 0 {
                let without = std::mem::take(&mut self.without);
                return (!without.is_empty()).then(|| without.join("; "));
            }
        }
    }
}

/// Has another process take a job over. One that has taken it and is gone before it ran it gets a
/// successor itself: this process can't write to the job any more.
fn hand_over(home: &Home, job: &JobId, heritage: &Heritage) -> Fate {
    let opened = SqliteStore::open(home).and_then(|store| Ok((store.epoch(job)?, store)));
    let (before, store) = match opened {
        Ok(opened) => opened,
        Err(error) => return Fate::Stays(format!("job {job} stays here: {error}")),
    };
    // Where that can't be read, nothing can be written either.
    let is_here = || store.epoch(job).is_ok_and(|now| now == before);
    try_successors(job, || succeed(home, job, heritage), is_here)
}

/// Why a process hasn't taken a job over.
struct NotTaken {
    why: String,
    /// A signal ended it.
    killed: bool,
}

/// Starts successors until one has the job. `is_here`: whether none has taken it from this process.
fn try_successors(
    job: &JobId,
    mut succeed: impl FnMut() -> Result<u32, NotTaken>,
    is_here: impl Fn() -> bool,
) -> Fate {
    let mut last = String::new();
    for _ in 0..TRIES {
        let NotTaken { why, killed } = match succeed() {
            Ok(pid) => return Fate::Taken(pid),
            Err(not_taken) => not_taken,
        };
        last = why;
        // A terminal that is closed sends SIGHUP twice: the second may come before the new process
        // ignores it.
        if !killed && is_here() {
            break;
        }
    }
    match is_here() {
        true => Fate::Stays(format!("job {job} stays here: {last}")),
        false => Fate::Lost(format!("nobody runs job {job} any more: {last}")),
    }
}

/// Starts a job's successor, and waits until it has the job. Its pid.
fn succeed(home: &Home, job: &JobId, heritage: &Heritage) -> Result<u32, NotTaken> {
    let not_started = |why: String| NotTaken { why, killed: false };
    let failed = |error: io::Error| not_started(format!("no process could take it over: {error}"));
    let (log, path) = job_log(home, job).map_err(|error| not_started(error.to_string()))?;
    let earlier = log.metadata().map_or(0, |about| about.len());
    let (mut ours, theirs) = UnixStream::pair().map_err(failed)?;
    let mut child = Command::new("sh")
        .env_remove(quorate_ports::CQL_PASSWORD_VARIABLE)
        .args(["-c", DEAF, "sh"])
        .arg(own_program())
        .args([SUCCESSOR, &job.0])
        .args(logging::inherited_flag())
        .env("QUORATE_HOME", home.root())
        .current_dir("/")
        .stdin(Stdio::from(OwnedFd::from(theirs)))
        .stdout(log.try_clone().map_err(failed)?)
        .stderr(log)
        .spawn()
        .map_err(failed)?;
    let passed = heritage.write_to(&ours).and_then(|()| ours.shutdown(std::net::Shutdown::Write));
    let mut said = [0; TAKEN.len()];
    let answered = passed.and_then(|()| ours.read_exact(&mut said));
    if answered.is_ok() && said == TAKEN {
        return Ok(child.id());
    }
    let killed = child.wait().is_ok_and(|status| status.signal().is_some());
    let why = format!(
        "the process that was to take it over says in {}: {}",
        path.display(),
        last_error(&path, earlier)
    );
    Err(NotTaken { why, killed })
}

/// This program, also where another was installed in its place since.
fn own_program() -> PathBuf {
    let running = PathBuf::from(format!("/proc/{}/exe", std::process::id()));
    let path = env::current_exe().unwrap_or_else(|_| "quorate".into());
    let place = |path: &Path| fs::metadata(path).ok().map(|about| (about.dev(), about.ino()));
    // By its name, where it has that still: so it is called in the list of processes.
    match place(&running) {
        Some(own) if place(&path) != Some(own) => running,
        _ => path,
    }
}

/// The last error in a log behind this place, with what helps.
fn last_error(log: &Path, from: u64) -> String {
    let bytes = fs::read(log).unwrap_or_default();
    let text = String::from_utf8_lossy(bytes.get(from as usize..).unwrap_or_default());
    match text.rfind("error: ") {
        Some(at) => text[at..].trim_end().to_owned(),
        None => "nothing".into(),
    }
}

/// Who waits for this process to take a job over.
pub(crate) struct Predecessor(UnixStream);

impl Predecessor {
    /// The process that started this one, and what it passes on.
    ///
    /// # Errors
    /// Nobody passes anything on.
    pub(crate) fn of_this() -> io::Result<(Self, Heritage)> {
        let passed = UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?);
        let heritage = Heritage::read_from(&passed)?;
        Ok((Self(passed), heritage))
    }

    /// The job is this process's.
    pub(crate) fn release(mut self) {
        // It may have been ended since; the job is here all the same.
        let _ = self.0.write_all(&TAKEN);
    }
}

/// What ends with the login in which a job was started, and how it can be kept: one line each.
pub(crate) fn ends_with_login(job: &JobId) -> Vec<String> {
    let mut lines = Vec::new();
    let is_set = |name| env::var_os(name).is_some_and(|value| !value.is_empty());
    // sshd makes such a socket for a forwarded agent, and removes it with the login.
    let socket = env::var("SSH_AUTH_SOCK").unwrap_or_default();
    if is_set("SSH_CONNECTION") && socket.starts_with("/tmp/ssh-") {
        lines.push(
            "keys of the forwarded agent are gone when this login ends, and nodes that let nobody else in can't be \
             reached then: name a key file with --ssh-identity-file, or stay logged in"
                .into(),
        );
    }
    if is_set("XDG_SESSION_ID") && ends_processes() {
        lines.push(format!(
            "systemd ends this login's processes with it (KillUserProcesses=yes): `loginctl enable-linger`, then \
             `systemd-run --user --scope quorate continue {job} --take-over`"
        ));
    }
    lines
}

/// Whether systemd ends whatever a login leaves behind.
fn ends_processes() -> bool {
    let asked = Command::new("loginctl")
        .args(["show-session", "--property=KillUserProcesses"])
        .stdin(Stdio::null())
        .output();
    asked.is_ok_and(|told| told.stdout.starts_with(b"KillUserProcesses=yes"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;
    use tokio::time::timeout;

    #[test]
    fn a_successor_that_a_signal_ended_has_one_itself_and_no_other_does() {
        let job = JobId("aa".into());
        let tries = |fails: usize, killed, is_here| {
            let mut tried = 0;
            let succeed = || {
                tried += 1;
                let why = "it says so".into();
                if tried > fails { Ok(7) } else { Err(NotTaken { why, killed }) }
            };
            (try_successors(&job, succeed, || is_here), tried)
        };
        assert_eq!(tries(1, true, true), (Fate::Taken(7), 2));
        let stays = Fate::Stays("job aa stays here: it says so".into());
        assert_eq!(tries(1, false, true), (stays.clone(), 1));
        assert_eq!(tries(9, true, true), (stays, TRIES));
        assert_eq!(tries(1, false, false), (Fate::Taken(7), 2), "it had taken the job");
        assert!(matches!(tries(9, true, false), (Fate::Lost(_), TRIES)));
    }

    #[tokio::test]
    async fn nothing_is_decided_of_jobs_while_a_successor_may_still_take_one() {
        let dir = tempfile::tempdir().unwrap();
        let home = Home::open(&dir.path().join("home")).unwrap();
        let mut leaving = Leaving::new(home, Heritage::default(), Arc::default()).unwrap();
        let answer = leaving.answer.clone();
        leaving.awaited = 2;
        answer.send(Fate::Stays("one stays".into())).unwrap();
        assert!(timeout(Duration::ZERO, leaving.next()).await.is_err());
        answer.send(Fate::Taken(7)).unwrap();
        assert_eq!(leaving.next().await.as_deref(), Some("one stays"));
        leaving.awaited = 1;
        answer.send(Fate::Taken(7)).unwrap();
        assert_eq!(leaving.next().await, None);
    }
}
