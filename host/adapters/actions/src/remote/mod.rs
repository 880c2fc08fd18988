//! What runs on nodes: POSIX shell, put together from the files beside this one.
//!
//! A login shell may be anything (csh and fish included), so that it only ever sees [`LOADER`]: no
//! quote within quotes, no backslash, no exclamation mark. Everything else follows on standard
//! input, where only `sh` reads it. Data are single-quoted words there, or raw bytes behind the
//! script; never part of an argument list.

mod bundle;
mod key;
mod private;
mod shared;

use crate::quote;
use bytes::Bytes;
use quorate_ports::{
    ActionId, Boot, FaultKind, JobId, NodeKey, Nonce, PastAction, ProbeRequest, Query, Stream,
};
use quorate_ssh::Fault;
use std::{
    fmt,
    hash::{BuildHasher, Hasher, RandomState},
    sync::LazyLock,
    time::Duration,
};

pub(crate) use bundle::{Bundle, bundle};
pub(crate) use key::{job_of, key, unsafe_name};
pub use shared::check_lease_dir;
pub(crate) use shared::{hold, holders, leave, release, running, tenant};

/// Has a shell greet, and run the first line of its standard input. A greeting tells which boot the
/// shell is of. It is part of the command because sshd takes no input before the command runs: to
/// ask for it would take one round trip more. As [`LOADER`], this must suit every login shell.
/// `QUORATE_TEST_PROC` is for tests that have a node start anew without its machine.
macro_rules! greet_and_read {
    () => {
        r#"b=; l=; { IFS= read -r b <${QUORATE_TEST_PROC:-/proc}/sys/kernel/random/boot_id; IFS= read -r l </proc/1/stat; } 2>/dev/null; set -- ${l##*) }; echo quorate-greets; echo "quorate-greets boot ${b:+$b:${20:-}}"; IFS= read -r c && eval "$c""#
    };
}
/// What a POSIX shell is given.
pub(crate) const READ: &str = greet_and_read!();
/// What the login shell is given: [`READ`] in a POSIX shell. With `--sudo`, [`crate::sudo`] makes
/// the line.
pub(crate) const LOADER: &str = concat!("exec sh -c '", greet_and_read!(), "'");
/// The mark of a greeting. A shell of which none was seen gets nothing that could start an action.
pub(crate) const GREETING: &str = "quorate-greets";

static PRELUDE: LazyLock<String> = LazyLock::new(|| stripped(include_str!("prelude.sh")));
static UNSHARED: LazyLock<String> = LazyLock::new(|| stripped(include_str!("unshared.sh")));
static CLAIM: LazyLock<String> = LazyLock::new(|| stripped(include_str!("claim.sh")));
static START: LazyLock<String> = LazyLock::new(|| stripped(include_str!("start.sh")));
static SETTLE: LazyLock<String> = LazyLock::new(|| stripped(include_str!("settle.sh")));
static ATTACH: LazyLock<String> = LazyLock::new(|| stripped(include_str!("attach.sh")));
static STREAM: LazyLock<String> = LazyLock::new(|| stripped(include_str!("stream.sh")));
static FORGET: LazyLock<String> = LazyLock::new(|| stripped(include_str!("forget.sh")));
static END: LazyLock<String> = LazyLock::new(|| stripped(include_str!("end.sh")));
static OVER: LazyLock<String> = LazyLock::new(|| stripped(include_str!("over.sh")));
static PRIVATE: LazyLock<String> = LazyLock::new(|| stripped(include_str!("private.sh")));
static PROBE: LazyLock<String> = LazyLock::new(|| stripped(include_str!("probe.sh")));
static OUTLIVED: LazyLock<String> = LazyLock::new(|| stripped(include_str!("outlived.sh")));
static QUERY: LazyLock<String> = LazyLock::new(|| stripped(include_str!("query.sh")));

/// What a shell needs for actions, and keeps from its first one on.
static KIT: LazyLock<Bytes> = LazyLock::new(|| {
    let serve = stripped(include_str!("serve.sh"));
    let supervise = bundle::SUPERVISE.replace('\'', "'\\''");
    let text = format!(
        "nl='\n'\nmask=$(umask)\nlooked=\nsupervise='{supervise}'\n{}{}\
         act() {{\n{}{}{}{}exec <&3 3<&- 4>&-\n}}\n{serve}",
        *CLAIM, *UNSHARED, *PRELUDE, *START, *STREAM, *FORGET
    );
    collected(&text, &new_mark()).into()
});

/// The text that a [`LOADER`] reads.
#[derive(Clone)]
pub(crate) struct Script {
    /// What a shell has to be given before its first script of this kind. Nothing for most kinds:
    /// their scripts end the shell.
    pub(crate) kit: Bytes,
    /// All of it, up to where its own input begins. It may hold secrets.
    pub(crate) text: Bytes,
    /// The line that comes before its own output.
    pub(crate) mark: String,
    /// Whether it marks standard error as well.
    pub(crate) marks_stderr: bool,
}

impl fmt::Debug for Script {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Script").field("mark", &self.mark).finish_non_exhaustive()
    }
}

/// Bytes of each stream that were delivered before.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Offsets {
    /// Of standard output.
    pub(crate) out: u64,
    /// Of standard error.
    pub(crate) err: u64,
}

impl Offsets {
    /// That of one stream.
    pub(crate) fn of(&mut self, stream: Stream) -> &mut u64 {
        match stream {
            Stream::Stdout => &mut self.out,
            Stream::Stderr => &mut self.err,
        }
    }
}

/// Longer bundles follow behind the script: as a word they are quoted, held and compared as a
/// whole.
const LONGEST: usize = 16 * 1024;
/// Longer actions are collected by `dd`, which takes two processes: a shell's `read` takes a byte
/// at a time.
const LINE: usize = 4 * 1024;
/// The line that says, after the end was told, that the action's files may go.
pub(crate) const FORGET_LINE: &[u8] = b"forget\n";

/// What every attachment to an action is told of it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Claim<'a> {
    /// The action.
    pub(crate) id: &'a ActionId,
    /// What its claim on the node is for.
    pub(crate) digest: &'a str,
    /// The node's when the action was written down.
    pub(crate) boot: &'a Boot,
}

/// Has a shell that has run an action greet once more.
pub(crate) fn greeting() -> Script {
    let mark = new_mark();
    let text = format!("mark={mark}; greet\n").into();
    Script { kit: KIT.clone(), text, mark, marks_stderr: false }
}

/// Delivers a bundle and attaches; gives what has to follow the script, to the end of the input.
/// Where nothing does, the input stays open for [`FORGET_LINE`], and behind that for the next
/// action. `again`: something was sent before, and may still arrive.
pub(crate) fn start(
    claim: Claim<'_>,
    root: Option<&str>,
    bundle: &Bundle,
    from: Offsets,
    again: bool,
) -> Result<(Script, Option<Bytes>), Fault> {
    let text = bundle.text.as_deref().filter(|text| text.len() <= LONGEST);
    let (word, behind) = match text {
        Some(text) => {
            // The shell has the supervisor.
            let own = text.strip_suffix(bundle::SUPERVISE.as_str());
            let rest = if own.is_some() { "\"$supervise\"" } else { "" };
            (quote::word("the action", own.unwrap_or(text))? + rest, None)
        }
        None => ("''".to_owned(), Some(bundle.bytes.clone())),
    };
    let mark = new_mark();
    let given = format!(
        "mark={mark} {} bytes={} unable={}",
        asked(claim, root, from)?.replace('\n', " "),
        bundle.bytes.len(),
        if again { "fault" } else { "unstarted" },
    );
    // An end of line can only be within quotes here.
    let line = format!("{given} text={}; act\n", word.replace('\n', "'\"$nl\"'"));
    let text = match line.len() <= LINE {
        true => line,
        false => collected(&format!("{given} text={word}\nact\n"), &mark),
    };
    Ok((Script { kit: KIT.clone(), text: text.into(), mark, marks_stderr: false }, behind))
}

/// Decides whether an action was started, of which that isn't known; where it was, attaches to it.
/// The input stays open as with [`start`].
pub(crate) fn settle(claim: Claim<'_>, root: Option<&str>, from: Offsets) -> Result<Script, Fault> {
    Ok(script(
        &asked(claim, root, from)?,
        &[&PRELUDE, &CLAIM, &UNSHARED, &SETTLE, &STREAM, &FORGET],
    ))
}

/// Attaches to an action that was claimed. The input stays open as with [`start`].
pub(crate) fn attach(claim: Claim<'_>, root: Option<&str>, from: Offsets) -> Result<Script, Fault> {
    Ok(script(
        &asked(claim, root, from)?,
        &[&PRELUDE, &CLAIM, &UNSHARED, &ATTACH, &STREAM, &FORGET],
    ))
}

/// Removes an ended action's files.
pub(crate) fn forget(id: &ActionId, root: Option<&str>) -> Result<Script, Fault> {
    Ok(script(&place(&key(id), root)?, &[&PRELUDE, &CLAIM, &UNSHARED, &FORGET]))
}

/// Ends what still runs of an action that was lost; it never starts again. `grace` is between
/// SIGTERM and SIGKILL.
pub(crate) fn end(past: &PastAction, root: Option<&str>, grace: Duration) -> Result<Script, Fault> {
    let (place, boot) = (place(&key(&past.id), root)?, boot(&past.boot)?);
    let given = format!("{place}{boot} grace={}\n", bundle::tenths(grace));
    Ok(script(&given, &[&PRELUDE, &CLAIM, &UNSHARED, &END]))
}

/// Removes everything of a job but for the mark that nothing of it is started any more.
pub(crate) fn forget_job(
    job: &JobId,
    nonce: Option<Nonce>,
    root: Option<&str>,
) -> Result<Script, Fault> {
    Ok(script(&place(&key::job_key(job, nonce), root)?, &[&PRELUDE, &UNSHARED, &OVER]))
}

/// What every attachment to an action is given.
fn asked(claim: Claim<'_>, root: Option<&str>, from: Offsets) -> Result<String, Fault> {
    let digest = quote::word("the action's digest", &key::safe_name(claim.digest))?;
    let (place, boot) = (place(&key(claim.id), root)?, boot(claim.boot)?);
    Ok(format!("{place}digest={digest} {boot} out={} err={}\n", from.out, from.err))
}

fn boot(boot: &Boot) -> Result<String, Fault> {
    Ok(format!("boot={}", quote::word("the node's boot", &boot.0)?))
}

/// Runs a query. A fault of its own is a line on standard error that begins with the mark again.
pub(crate) fn query(query: &Query, root: Option<&str>) -> Result<Script, Fault> {
    private::check(&query.private)?;
    let words = private::command(&query.argv, &query.private, "\"$private\"")?;
    let mut given = "printf '%s\\n' \"$mark\"\nprintf '%s\\n' \"$mark\" >&2\n".to_owned();
    if !query.private.is_empty() {
        given.push_str(&format!("{}\n{}{}", directory(root)?, *UNSHARED, *PRIVATE));
        for file in &query.private {
            given.push_str(&format!("lay {} {}\n", file.name, file.bytes.expose().len()));
        }
        given.push_str("umask \"$mask\"\n");
    }
    given.push_str(&format!("set -- {words}\n"));
    let script = script(&given, &[&QUERY]);
    let mut text = Vec::from(script.text);
    for file in &query.private {
        text.extend_from_slice(file.bytes.expose());
    }
    Ok(Script { text: text.into(), marks_stderr: true, ..script })
}

/// Looks at the node. `nap` leaves something running that [`outlived`] asks for.
pub(crate) fn probe(
    node: &NodeKey,
    request: &ProbeRequest,
    root: Option<&str>,
) -> Result<Script, Fault> {
    let words: Result<Vec<_>, _> =
        request.programs.iter().map(|program| quote::word("a program's name", program)).collect();
    let given = format!(
        "{} key= {} run={} me={} nap={}\nset -- {}\n",
        directory(root)?,
        shared::place(&request.place)?,
        quote::word("the look's name", &request.look)?,
        quote::word("the node's key", &key::safe_name(&node.0))?,
        u8::from(request.thorough).to_string().trim_start_matches('0'),
        words?.join(" ")
    );
    Ok(script(&given, &[&PRELUDE, &UNSHARED, &shared::SHARED, &PROBE]))
}

/// Asks whether what a probe left running is still there.
pub(crate) fn outlived(node: &NodeKey, root: Option<&str>) -> Result<Script, Fault> {
    let me = quote::word("the node's key", &key::safe_name(&node.0))?;
    Ok(script(&format!("{} key= me={me}\n", directory(root)?), &[&PRELUDE, &UNSHARED, &OUTLIVED]))
}

fn place(key: &str, root: Option<&str>) -> Result<String, Fault> {
    let key = quote::word("the action's id", key)?;
    Ok(format!("{} key={key}\n", directory(root)?))
}

/// Whether `--remote-dir` can be a directory on nodes.
///
/// # Errors
/// In words: why it can't.
pub fn check_remote_dir(root: &str) -> Result<(), String> {
    directory(Some(root)).map(drop).map_err(|fault| match fault.hint.as_str() {
        "" => fault.message,
        hint => format!("{}: {hint}", fault.message),
    })
}

/// Where state lies on the node, as given.
fn directory(root: Option<&str>) -> Result<String, Fault> {
    // `~` is the login's home directory, where relative names begin anyway.
    let root = root.map(|root| root.strip_prefix("~/").unwrap_or(root)).unwrap_or_default();
    if root.contains('\n') || root.starts_with('~') {
        return Err(Fault::new(
            FaultKind::Configuration,
            format!("--remote-dir {root:?} can't be used as a directory there"),
        )
        .hint("give it from the root, or below the login's home directory: ~/NAME"));
    }
    Ok(format!("root={}", quote::word("--remote-dir", root)?))
}

/// A word that nothing else on the node prints.
fn new_mark() -> String {
    format!("quorate-{:016x}", RandomState::new().build_hasher().finish())
}

fn script(given: &str, parts: &[&str]) -> Script {
    let mark = new_mark();
    let text = format!("mark={mark}\n{given}{}", parts.concat());
    let text = collected(&text, &mark).into();
    Script { kit: Bytes::new(), text, mark, marks_stderr: false }
}

/// Commands behind a line that collects them up to the end mark, and runs them. What was cut short
/// never runs. A shell's `read` takes a byte at a time, so dd takes what there is of exactly this
/// many bytes, which is nearly always all; `read` takes what it left.
fn collected(commands: &str, mark: &str) -> String {
    let rest = format!("{commands}#{mark}\n");
    format!(
        "n=; s=$(dd bs={} count=1 2>/dev/null; echo _); s=${{s%_}}; \
         until case $s in *'#{mark}'?) true;; *) false;; esac; do IFS= read -r l || exit 1; n=${{n:-$(printf '\\n_')}}; s=$s$l$n; s=${{s%_}}; done; \
         eval \"$s\"\n{rest}",
        rest.len()
    )
}

/// A script without its comments and indentation, which needn't travel.
fn stripped(text: &str) -> String {
    text.lines()
        .map(str::trim_start)
        .filter(|line| !line.starts_with('#'))
        .flat_map(|line| [line, "\n"])
        .collect()
}

#[cfg(test)]
#[path = "protocol_tests.rs"]
pub(crate) mod tests;
