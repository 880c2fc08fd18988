//! The name that this program was invoked by: `quorate`, `cstar` or `cstarpar`.
use crate::hint_cluster::{with_cluster, with_cluster_of};
use quorate_journal::JobView;
use std::{ffi::OsString, path::Path, sync::OnceLock};

/// The names that this program can be invoked by.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ProgramName {
    Quorate,
    /// As cstar: the same commands under its name.
    Cstar,
    /// As cstarpar: `par` without its name.
    Cstarpar,
}

/// The verb of the process that takes a job over from another one.
pub(crate) const SUCCESSOR_VERB: &str = "successor";
/// The verb of the process that compiles for another one.
pub(crate) const COMPILER_VERB: &str = "compile-component";

static INVOKED_AS: OnceLock<ProgramName> = OnceLock::new();

/// The value of `--server`, quoted for a shell. Set only if the flag was given.
static SERVER_FLAG: OnceLock<String> = OnceLock::new();

/// The verbs that hints suggest, and whose meaning depends on the server.
const SERVER_DEPENDENT_VERBS: &str = "audit cancel cleanup-jobs cluster continue doctor explain \
    health jobs logs pause plan queue resume schedule set show skip stop suspend token topology \
    watch backup cleanup configure reboot repair restart restore run snapshot status upgrade \
    cql repairs server stress check-in findings node replace seeds";

impl ProgramName {
    /// Reads the name from the first word of the command line.
    pub(crate) fn from_args(words: &[OsString]) -> Self {
        let name = words.first().and_then(|word| Path::new(word).file_name());
        match name.and_then(|name| name.to_str()) {
            Some("cstar") => Self::Cstar,
            Some("cstarpar") => Self::Cstarpar,
            _ => Self::Quorate,
        }
    }

    /// Stores the name for use in messages.
    pub(crate) fn remember(self) {
        // The first call of this process counts.
        let _ = INVOKED_AS.set(self);
    }

    /// Returns the command line in quorate's form: cstarpar has one command and does not name it,
    /// so `par` is inserted. Internal verbs are left alone: quorate starts them under the name of
    /// its file, and they do not name a program to run on a node.
    pub(crate) fn normalize_args(self, mut words: Vec<OsString>) -> Vec<OsString> {
        let is_own =
            words.get(1).is_some_and(|verb| *verb == SUCCESSOR_VERB || *verb == COMPILER_VERB);
        if self == Self::Cstarpar && !is_own {
            words.insert(1, crate::par::NAME.into());
        }
        words
    }

    /// Returns the name for help and error messages.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Quorate => "quorate",
            Self::Cstar => "cstar",
            Self::Cstarpar => "cstarpar",
        }
    }
}

/// Rewrites suggested commands such as `quorate show JOB` to the name that this program was invoked
/// by. cstarpar has no other commands, so there the name stays `quorate`. Also adds the cluster and
/// the server.
pub(crate) fn with_invoked_name(text: &str) -> String {
    let text = &with_cluster(text);
    match INVOKED_AS.get() {
        Some(ProgramName::Cstar) if SERVER_FLAG.get().is_none() => with_cstar_name(text),
        _ => with_server_flag(text),
    }
}

/// Like [`with_invoked_name`], for a text about one job.
pub(crate) fn about_job(view: &JobView, text: &str) -> String {
    with_invoked_name(&with_cluster_of(&view.definition, text))
}

/// Stores the value of `--server` for use in suggested commands.
pub(crate) fn remember_server_flag(value: &str) {
    SERVER_FLAG.get_or_init(|| quorate_spec::shell_quote(value));
}

/// Adds this process's `--server` flag, if it has one, to suggested commands.
pub(crate) fn with_server_flag(text: &str) -> String {
    SERVER_FLAG.get().map_or_else(|| text.to_owned(), |value| insert_server(text, value))
}

/// The names of the server's commands, once they were fetched.
static SERVER_COMMANDS: OnceLock<Vec<String>> = OnceLock::new();

/// Makes hints that call one of these commands name the server too.
pub(crate) fn note_server_commands(names: impl Iterator<Item = String>) {
    SERVER_COMMANDS.get_or_init(|| names.collect());
}

fn insert_server(text: &str, value: &str) -> String {
    let mut pieces = text.split("quorate ");
    let first = pieces.next().unwrap_or_default().to_owned();
    pieces.fold(first, |done, piece| {
        let word = piece.split(|c: char| !c.is_ascii_alphanumeric() && c != '-').next();
        let commands = SERVER_COMMANDS.get().into_iter().flatten().map(String::as_str);
        let line = piece.split(['`', '\n']).next().unwrap_or_default();
        let is_line = done.ends_with('`') || line.contains(" --cluster ");
        let is_known =
            SERVER_DEPENDENT_VERBS.split(' ').chain(commands).any(|verb| Some(verb) == word);
        match is_known || is_line && quorate_spec::works_on_cluster(line) {
            true => format!("{done}quorate --server {value} {piece}"),
            false => format!("{done}quorate {piece}"),
        }
    })
}

fn with_cstar_name(text: &str) -> String {
    let verbs = [
        "continue",
        "show",
        "logs",
        "jobs",
        "explain",
        "plan",
        "topology",
        "doctor",
        "health",
        "cleanup-jobs",
        "reboot",
        "restart",
        "run",
        "--help",
    ];
    let mut text = text.to_owned();
    for verb in verbs {
        text = text.replace(&format!("quorate {verb}"), &format!("cstar {verb}"));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn program_name_comes_from_file_name() {
        let of = |word: &str| ProgramName::from_args(&[word.into()]);
        assert_eq!(of("/usr/local/bin/cstar"), ProgramName::Cstar);
        assert_eq!(of("cstarpar"), ProgramName::Cstarpar);
        assert_eq!(of("./cstar/quorate"), ProgramName::Quorate);
        assert_eq!(ProgramName::from_args(&[]), ProgramName::Quorate);
        let words = |text: &str| text.split(' ').map(OsString::from).collect::<Vec<_>>();
        let of = |text: &str| ProgramName::from_args(&words(text)).normalize_args(words(text));
        assert_eq!(of("/bin/cstarpar --host a x"), words("/bin/cstarpar par --host a x"));
        assert_eq!(of("quorate par x"), words("quorate par x"));
        assert_eq!(of("cstarpar successor k1"), words("cstarpar successor k1"));
    }

    #[test]
    fn only_suggested_commands_get_server_flag() {
        let text = "`quorate queue`; quorate shows it; `quorate serve`; quorate set k1";
        let expected = "`quorate --server U queue`; quorate shows it; `quorate serve`; \
                        quorate --server U set k1";
        assert_eq!(insert_server(text, "U"), expected);
        assert_eq!(insert_server(expected, "U"), expected);
        assert_eq!(insert_server("`quorate own -c a`", "U"), "`quorate --server U own -c a`");
    }

    #[test]
    fn suggested_commands_use_invoked_name() {
        let text = "go on with `quorate continue k1` (quorate show k1); quorate: reading";
        let called = "go on with `cstar continue k1` (cstar show k1); quorate: reading";
        assert_eq!(with_cstar_name(text), called);
    }
}
