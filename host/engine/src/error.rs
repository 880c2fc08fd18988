//! What went wrong, for whoever asked.
use quorate_journal::FoldError;
use quorate_ports::{ClusterError, CommandError, StoreError, TransportError};
use quorate_spec::Contradiction;
use std::{fmt, sync::Arc};

/// How far it came, and what that means for whoever asked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// What was asked for makes no sense.
    Usage,
    /// A job, or the way to it, was given up before anything was done.
    NotStarted,
    /// Something that only looks couldn't.
    Unreadable,
    /// A job was given up before anything was done, and others of the same request were started
    /// before it.
    OthersStarted,
    /// A job began, and can't tell how it ended.
    Lost,
}

/// A line that belongs to [`Error::what`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Detail {
    /// One of several causes, as a sentence.
    Cause(String),
    /// An entry of the list that `what` announces.
    Item(String),
}

impl fmt::Display for Detail {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self::Cause(text) | Self::Item(text)) = self;
        f.write_str(text)
    }
}

/// An error with everything that helps.
#[derive(Clone, Debug)]
pub struct Error {
    /// How far it came.
    pub kind: Kind,
    /// What happened.
    pub what: String,
    /// The lines that follow `what`.
    pub details: Vec<Detail>,
    /// Where: a host, a job, a file; empty where that tells nothing.
    pub at: String,
    /// What to do about it, line by line.
    pub hints: Vec<String>,
    source: Option<Arc<dyn std::error::Error + Send + Sync>>,
}

impl Error {
    fn new(kind: Kind, what: impl fmt::Display) -> Self {
        let (what, at) = (what.to_string(), String::new());
        Self { kind, what, details: Vec::new(), at, hints: Vec::new(), source: None }
    }

    /// What was asked for makes no sense.
    pub fn usage(what: impl fmt::Display) -> Self {
        Self::new(Kind::Usage, what)
    }

    /// A job, or the way to it, that was given up before anything was done.
    pub fn not_started(what: impl fmt::Display) -> Self {
        Self::new(Kind::NotStarted, what)
    }

    /// Something that only looks couldn't.
    pub fn unreadable(what: impl fmt::Display) -> Self {
        Self::new(Kind::Unreadable, what)
    }

    /// A job began, and can't tell how it ended.
    pub fn lost(what: impl fmt::Display) -> Self {
        Self::new(Kind::Lost, what)
    }

    /// The same where other jobs of the request were started before.
    pub fn others_started(self) -> Self {
        Self { kind: Kind::OthersStarted, ..self }
    }

    /// Where it happened.
    pub fn at(mut self, at: impl fmt::Display) -> Self {
        self.at = at.to_string();
        self
    }

    /// What to do about it. Says nothing where it is empty.
    pub fn hint(self, hint: impl fmt::Display) -> Self {
        self.hints([hint])
    }

    /// Appends several hints, except empty ones.
    pub fn hints(mut self, hints: impl IntoIterator<Item = impl fmt::Display>) -> Self {
        let hints = hints.into_iter().map(|hint| hint.to_string());
        self.hints.extend(hints.filter(|hint| !hint.is_empty()));
        self
    }

    /// Appends causes to the details.
    pub fn causes(mut self, causes: impl IntoIterator<Item = String>) -> Self {
        self.details.extend(causes.into_iter().map(Detail::Cause));
        self
    }

    /// Appends list entries to the details.
    pub fn items(mut self, items: impl IntoIterator<Item = String>) -> Self {
        self.details.extend(items.into_iter().map(Detail::Item));
        self
    }

    /// Returns `what` and the details on one line.
    pub(crate) fn summary(&self) -> String {
        self.details.iter().fold(self.what.clone(), |line, detail| format!("{line}; {detail}"))
    }

    /// What it comes from.
    pub fn because(mut self, source: impl std::error::Error + Send + Sync + 'static) -> Self {
        self.source = Some(Arc::new(source));
        self
    }
}

/// What happened, where, and what helps, each on a line of its own.
impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.what)?;
        self.details.iter().try_for_each(|detail| write!(f, "\n{detail}"))?;
        if !self.at.is_empty() {
            write!(f, "\nat {}", self.at)?;
        }
        self.hints.iter().try_for_each(|hint| write!(f, "\n{hint}"))
    }
}

impl std::error::Error for Error {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        self.source.as_ref().map(|source| &**source as &(dyn std::error::Error + 'static))
    }
}

/// A fault of the store before anything was done.
impl From<StoreError> for Error {
    fn from(error: StoreError) -> Self {
        let hint = match &error {
            StoreError::NoSuchJob(_) => "`quorate jobs` lists them",
            StoreError::Busy { .. } => "one process runs a job at a time",
            StoreError::Exists(_) => "`quorate cleanup-jobs` removes old ones",
            StoreError::Removing(_) => "`quorate cleanup-jobs` ends a removal that was cut short",
            StoreError::Deposed(_) => "`quorate jobs` shows where it is",
            StoreError::Unavailable { .. } => {
                "another process holds the database, or there is no room: it is there again afterwards"
            }
            StoreError::Ambiguous { .. }
            | StoreError::OutputsTaken { .. }
            | StoreError::Storage { .. } => "",
        };
        Self::unreadable(&error).hint(hint).because(error)
    }
}

/// A fault on the way to a node, before anything was done.
impl From<TransportError> for Error {
    fn from(error: TransportError) -> Self {
        Self::not_started(&error.message).at(&error.host).hint(&error.hint).because(error)
    }
}

/// A cluster that can't be read, before anything was done.
impl From<ClusterError> for Error {
    fn from(error: ClusterError) -> Self {
        Self::not_started(&error).hint(&error.hint).because(error)
    }
}

/// A component that can't be used, before anything was done.
impl From<CommandError> for Error {
    fn from(error: CommandError) -> Self {
        Self::not_started(&error).because(error)
    }
}

/// A journal that can't be read.
impl From<FoldError> for Error {
    fn from(error: FoldError) -> Self {
        Self::unreadable(&error).because(error)
    }
}

impl From<Contradiction> for Error {
    fn from(Contradiction { what, hint }: Contradiction) -> Self {
        Self::usage(what).hint(hint)
    }
}
