//! Finds out from its output why sudo refused, for `--sudo`, `--service` and `--nodetool` alike.
use alloc::{format, string::String};

/// A known reason for which sudo runs nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SudoDenial {
    /// The rule lacks `NOPASSWD`.
    PasswordRequired,
    /// sudoers has `requiretty`.
    TtyRequired,
    /// No rule allows the command.
    NoRule,
    /// The target user does not exist.
    UnknownUser,
    /// sudo itself cannot become root.
    NotSetuid,
}

/// The messages of sudo 1.8 and 1.9, in lower case. The first match wins.
const PATTERNS: [(SudoDenial, &[&str]); 5] = [
    (
        SudoDenial::PasswordRequired,
        &["password is required", "no askpass program", "no tty present", "a terminal is required"],
    ),
    (SudoDenial::TtyRequired, &["must have a tty"]),
    (SudoDenial::NoRule, &["not in the sudoers", "is not allowed to", "may not run sudo"]),
    (SudoDenial::UnknownUser, &["unknown user"]),
    (SudoDenial::NotSetuid, &["no new privileges", "setuid", "effective uid is not 0"]),
];

impl SudoDenial {
    /// Reads the output of a failed sudo. Returns `None` for any other text or language.
    pub fn from_output(printed: &str) -> Option<Self> {
        let text = printed.to_lowercase();
        let matches = |(_, words): &&(Self, &[&str])| words.iter().any(|word| text.contains(word));
        PATTERNS.iter().find(matches).map(|(denial, _)| *denial)
    }

    /// Says why `login` cannot become `user`.
    pub fn text(self, login: &str, user: &str) -> String {
        match self {
            Self::PasswordRequired => format!("{login} needs a password to become {user}"),
            Self::TtyRequired => format!("{login} needs a terminal (requiretty)"),
            Self::NoRule => format!("no rule lets {login} become {user}"),
            Self::UnknownUser => format!("unknown user {user}"),
            Self::NotSetuid => "sudo itself has no root privileges".into(),
        }
    }

    /// Returns the fix. `None` if that is a `NOPASSWD` rule, which depends on the command.
    pub fn hint(self, login: &str) -> Option<String> {
        Some(match self {
            Self::PasswordRequired | Self::NoRule => return None,
            Self::TtyRequired => sudoers_hint(&format!("Defaults:{login} !requiretty")),
            Self::UnknownUser => "give sudo a user that exists on the node".into(),
            Self::NotSetuid => {
                "sudo must be setuid root, and its container or service must allow that".into()
            }
        })
    }
}

/// Returns the hint to add a line to sudoers.
pub fn sudoers_hint(line: &str) -> String {
    format!("on the node, run `visudo -f /etc/sudoers.d/quorate` and add the line: {line}")
}
