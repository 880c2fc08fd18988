//! The client that a command line is: it says lines, asks for passwords, and shows running jobs.
use crate::{
    args::{Output, ShowArgs},
    clock::{clock, now},
    display::{self, face},
    error,
    leaving::{Fate, GivenAway, Leaving, Predecessor, ends_with_login},
    notices::Notices,
    printing::{queue, say},
    program::as_called,
    prompt,
    signals::{Signals, asked_for_the_end},
    verbs::compile::compiler,
    watch::Watch,
};
use quorate_engine::{
    Client, Components, Error, Events, Heritage, Keeper, NotBegun, Session, Showing, Wanted,
};
use quorate_journal::{JobView, Stamped};
use quorate_ports::{BoxFuture, JobId, Secret};
use quorate_schedule::End;
use quorate_store::Home;
use quorate_views::{
    end_line, ended_json, event_json, event_line, left_json, left_lines, not_begun_json,
};
use std::{
    env,
    io::{self, IsTerminal, Read},
    path::PathBuf,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

/// How long a person has to think better of it.
const COUNTDOWN: Duration = Duration::from_secs(5);

/// Passwords that stood on the command line.
#[derive(Clone, Debug, Default)]
pub(crate) struct Passwords {
    pub(crate) ssh: Option<Secret>,
    pub(crate) jmx: Option<Secret>,
}

/// Whoever typed a command line that only looks: told lines, and asked for passwords.
#[derive(Default)]
pub(crate) struct Looker {
    passwords: Passwords,
    notices: Arc<Notices>,
}

impl Looker {
    /// Somebody who gave these passwords.
    pub(crate) fn new(passwords: Passwords) -> Arc<Self> {
        Arc::new(Self { passwords, notices: Arc::default() })
    }
}

/// Whoever typed a command line that has to do with jobs.
struct Terminal {
    looker: Looker,
    show: ShowArgs,
    /// Where outputs are read from, while jobs are shown.
    home: Home,
    given_away: Arc<GivenAway>,
    /// Who waits until this process has taken a job over.
    predecessor: Mutex<Option<Predecessor>>,
}

/// The home directory: `QUORATE_HOME`, or `.quorate` in the user's own.
pub(crate) fn home() -> Result<Home, Error> {
    let root = match env::var_os("QUORATE_HOME").filter(|path| !path.is_empty()) {
        Some(path) => PathBuf::from(path),
        None => env::home_dir()
            .filter(|path| !path.as_os_str().is_empty())
            .ok_or_else(|| Error::not_started("no home directory is known").hint("set HOME"))?
            .join(".quorate"),
    };
    Ok(Home::open(&root)?)
}

/// The commands that there are.
pub(crate) fn components() -> Result<Components, Error> {
    Ok(Components::new(&home()?))
}

/// An engine that works for whoever typed the command line.
pub(crate) fn session(show: ShowArgs, passwords: Passwords) -> Result<Session, Error> {
    open(show, passwords, None)
}

/// An engine of a process that takes a job over from another.
pub(crate) fn heir(show: ShowArgs, predecessor: Predecessor) -> Result<Session, Error> {
    open(show, Passwords::default(), Some(predecessor))
}

fn open(
    show: ShowArgs,
    passwords: Passwords,
    predecessor: Option<Predecessor>,
) -> Result<Session, Error> {
    let home = home()?;
    let looker = Looker { passwords, notices: Arc::default() };
    let (given_away, predecessor) = (Arc::default(), Mutex::new(predecessor));
    let terminal = Terminal { looker, show, home: home.clone(), given_away, predecessor };
    let mut session = Session::open(home, Arc::new(clock()), Arc::new(terminal))?;
    session.components.compiler = Some(compiler()?);
    Ok(session)
}

impl Client for Looker {
    fn standard_input(&self) -> Option<Box<dyn Read>> {
        Some(Box::new(io::stdin()))
    }

    fn tell(&self, line: &str) {
        self.notices.tell(line);
    }

    fn warn(&self, error: &Error) {
        self.tell(&error::warning(error));
    }

    fn secret(&self, wanted: Wanted<'_>) -> Option<Secret> {
        match wanted {
            Wanted::SshPassword => match &self.passwords.ssh {
                Some(given) => {
                    self.tell(
                        "--ssh-password: everybody on this machine can read it in the list of processes, and it \
                         stays in the shell's history; --ssh-password-file and --ask-ssh-password don't have that",
                    );
                    Some(given.clone())
                }
                None => prompt::hidden("SSH password of the nodes: "),
            },
            Wanted::JmxPassword(user) => match &self.passwords.jmx {
                Some(given) => {
                    self.tell(
                        "others on this machine see --jmx-password in the list of processes; \
                         --jmx-password-file, or no flag and a question, are better",
                    );
                    Some(given.clone())
                }
                None => prompt::hidden(&format!("JMX password of {user}: ")),
            },
            Wanted::CqlPassword(user) => {
                match std::env::var(quorate_ports::CQL_PASSWORD_VARIABLE) {
                    Ok(given) if !given.is_empty() => Some(Secret::new(given)),
                    _ => prompt::hidden(&format!("CQL password of {user}: ")),
                }
            }
            // Nobody can be asked while the board has the screen.
            Wanted::Passphrase(_) if self.notices.is_gathering() => None,
            Wanted::Passphrase(question) => prompt::hidden(&format!("quorate: {question}")),
        }
    }
}

impl Client for Terminal {
    fn standard_input(&self) -> Option<Box<dyn Read>> {
        self.looker.standard_input()
    }

    fn tell(&self, line: &str) {
        self.looker.tell(line);
    }

    fn warn(&self, error: &Error) {
        self.looker.warn(error);
    }

    fn secret(&self, wanted: Wanted<'_>) -> Option<Secret> {
        self.looker.secret(wanted)
    }

    /// On a terminal a person has a moment to think better of it.
    fn consents<'a>(&'a self, warnings: &'a [String]) -> BoxFuture<'a, bool> {
        Box::pin(async move {
            // Nobody thinks where a program reads.
            if !std::io::stdout().is_terminal() || self.show.output == Output::Json {
                return true;
            }
            warnings.iter().for_each(|text| say(&format!("warning: {text}")));
            say(&format!("starting in {} seconds; Ctrl-C ends it", COUNTDOWN.as_secs()));
            let mut signals = Signals::new();
            tokio::time::timeout(COUNTDOWN, signals.next()).await.is_err()
        })
    }

    fn recorded(&self, view: &JobView, record: &Stamped) {
        // A job waits for no reader, not with its first line either.
        queue();
        let told = match self.show.output {
            Output::Text => event_line(view, record, self.show.verbose),
            Output::Json => {
                event_json(view, record, self.show.verbose).map(|event| event.to_string())
            }
        };
        if let Some(line) = told {
            say(&line);
        }
    }

    fn show(&self, views: Vec<JobView>, events: Events, heritage: Heritage) -> Showing {
        if face(&self.show).0 {
            say("");
        }
        let predecessor = self.predecessor.lock().unwrap_or_else(PoisonError::into_inner).take();
        let is_heir = predecessor.is_some();
        predecessor.into_iter().for_each(Predecessor::release);
        let (home, notices) = (self.home.clone(), self.looker.notices.clone());
        let leaving = Leaving::new(home.clone(), heritage, self.given_away.clone());
        let leaving = leaving.filter(|_| !is_heir);
        let (signals, stop) = Signals::of_job(leaving.is_some());
        let watch = Watch::new(views, home, self.show.clone(), clock(), leaving);
        let showing = async move { display::show(watch, &notices, events, signals).await };
        Showing { stop, views: Box::pin(showing) }
    }

    fn keeper<'a>(&'a self, job: &'a JobId) -> BoxFuture<'a, Keeper> {
        Box::pin(async move {
            match self.given_away.fate(job).await {
                Some(Fate::Taken(_)) => Keeper::Another,
                Some(Fate::Lost(why)) => {
                    self.tell(&why);
                    Keeper::Nobody
                }
                Some(Fate::Stays(_) | Fate::Awaited) | None => Keeper::This,
            }
        })
    }

    fn ended(&self, view: &JobView, end: Option<&End>) {
        let job = &view.created.job;
        if let Some(pid) = self.given_away.successor(job) {
            if self.show.output == Output::Json {
                return say(&left_json(view, now(), pid).to_string());
            }
            say(&as_called(&format!(
                "job {job} goes on in the background, as process {pid}: `quorate watch {job}` shows it"
            )));
            return ends_with_login(job).iter().for_each(|line| self.tell(line));
        }
        if self.show.output == Output::Json {
            let code = crate::exit_code::code_of(end);
            return say(&as_called(&ended_json(view, now(), end, code).to_string()));
        }
        say(&as_called(&format!("job {}: {}", view.created.job, end_line(view, end))));
        if end.is_none() {
            left_lines(view).iter().for_each(|line| say(line));
        }
    }

    fn not_begun(&self, clusters: &[String], why: NotBegun) {
        let why = match why {
            NotBegun::StopAfter => ", by --stop-after",
            NotBegun::Requested => ", on request",
            NotBegun::Failed => "",
        };
        match self.show.output {
            Output::Text => say(&format!("not started{why}: {}", clusters.join(", "))),
            Output::Json => say(&not_begun_json(now(), clusters).to_string()),
        }
    }

    fn stopped(&self) -> BoxFuture<'_, ()> {
        let mut signals = Signals::new();
        Box::pin(async move {
            signals.next().await;
        })
    }

    fn was_stopped(&self) -> bool {
        asked_for_the_end()
    }
}
