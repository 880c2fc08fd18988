//! A nodetool, or a cqlsh, that gave no usable answer: what happened, and the cure that fits it.
use crate::{Asked, Unread, cures};
use quorate_ports::{ClusterError, ClusterFault, Exit, FaultKind, TransportError};
use quorate_ring::parse::{Cause, ParseError};

/// A program that gave no usable answer.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NodetoolError {
    /// The node wasn't reached.
    #[error(transparent)]
    Transport(#[from] TransportError),
    /// It isn't there, or can't be run; or something before it isn't, or can't.
    #[error("{}: {}", asked.host, gone(asked, word, *denied))]
    NotFound {
        /// What was asked.
        asked: Box<Asked>,
        /// The word of its command line that wasn't found, or what that wanted to run.
        word: String,
        /// It is there, and the login can't run it.
        denied: bool,
    },
    /// It ran and failed.
    #[error("{}: {} ended with {exit}: {message}", asked.host, asked.command)]
    Failed {
        /// What was asked.
        asked: Box<Asked>,
        /// How it ended.
        exit: Exit,
        /// The line of its output that says most.
        message: String,
        /// What it failed for, where that is known.
        cause: Option<Cause>,
    },
    /// Something else stands before its answer.
    #[error("{}: the node prints `{line}` before the answer of {}", asked.host, asked.command)]
    Noise {
        /// What was asked.
        asked: Box<Asked>,
        /// The first line that isn't known.
        line: String,
    },
    /// It printed something else than this command prints.
    #[error("{}: {error}", asked.host)]
    Unreadable {
        /// What was asked.
        asked: Box<Asked>,
        /// What was expected, and what came.
        error: ParseError,
        /// What that looks like.
        unread: Unread,
    },
    /// Not even text.
    #[error("{}: {} printed bytes that aren't UTF-8, in `{line}`", asked.host, asked.command)]
    NotText {
        /// What was asked.
        asked: Box<Asked>,
        /// The first line that isn't text.
        line: String,
    },
}

fn gone(asked: &Asked, word: &str, denied: bool) -> String {
    let what = if denied { "can't be executed" } else { "wasn't found" };
    match asked.program.as_slice() {
        [program] if program == word => format!("{word} {what}"),
        words => format!("{}: {word} {what}", words.join(" ")),
    }
}

impl NodetoolError {
    /// What it failed for, where that is known.
    pub fn cause(&self) -> Option<Cause> {
        match self {
            Self::Failed { cause, .. } => *cause,
            _ => None,
        }
    }

    /// What to do about it; empty where the message says it all.
    pub fn hint(&self) -> String {
        match self {
            Self::Transport(error) => error.hint.clone(),
            Self::NotFound { asked, word, .. } => cures::of_missing(asked, word),
            Self::Failed { asked, cause: Some(cause), .. } => cures::of_cause(asked, *cause),
            Self::Failed { asked, .. } => format!("see what it says: {}", asked.by_hand),
            Self::Noise { asked, .. } => format!(
                "nothing but the answer may come on standard output: quiet what prints it there (the login's \
                 profile, a wrapper, JVM options), or --nodetool names the program behind it; see it: {}",
                asked.by_hand
            ),
            Self::Unreadable { asked, unread, .. } => cures::of_unread(asked, *unread),
            Self::NotText { asked, .. } => format!(
                "it must print UTF-8: --jmx-args '-Dfile.encoding=UTF-8 -Dstdout.encoding=UTF-8', or a UTF-8 locale \
                 there; see it: {}",
                asked.by_hand
            ),
        }
    }
}

impl From<NodetoolError> for ClusterError {
    fn from(error: NodetoolError) -> Self {
        let fault = match &error {
            NodetoolError::Transport(TransportError {
                kind: FaultKind::HostKey | FaultKind::Authentication,
                ..
            }) => ClusterFault::Refused,
            NodetoolError::Transport(_) => ClusterFault::Unreached,
            NodetoolError::Failed { cause: Some(cause), .. } if cause.is_stopped() => {
                ClusterFault::Stopped
            }
            NodetoolError::Failed { cause: Some(Cause::Starting), .. } => ClusterFault::Starting,
            NodetoolError::Failed { .. } | NodetoolError::NotFound { .. } => ClusterFault::Failed,
            NodetoolError::Noise { .. }
            | NodetoolError::Unreadable { .. }
            | NodetoolError::NotText { .. } => ClusterFault::Unusable,
        };
        Self { fault, message: error.to_string(), hint: error.hint() }
    }
}
