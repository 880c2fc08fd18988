//! Builds the POSIX shell scripts that run on nodes, from the `.sh` files in this folder.
//!
//! The login shell may be anything, including csh and fish, so it only ever sees [`LOADER`], which
//! has no nested quotes, backslashes or exclamation marks. Everything else follows on standard
//! input, where only `sh` reads it. Data is sent as single-quoted words or as raw bytes after the
//! script, never in an argument list.

mod bundle;
mod dir_names;
mod kept_text;
mod lease_scripts;
mod mark_entries;
mod private_files;

use crate::shell_quote;
use bytes::Bytes;
use quorate_ports::{
    ActionId, BootId, JobId, NodeKey, Nonce, OutputStream, PastAction, ProbeRequest, Query,
    TransportErrorKind,
};
use quorate_ssh::TransportFault;
use std::{
    fmt,
    hash::{BuildHasher, Hasher, RandomState},
    sync::LazyLock,
    time::Duration,
};

pub(crate) use bundle::{Bundle, bundle};
pub(crate) use dir_names::{action_dir_name, decode_name, job_id_from_dir};
use kept_text::KeptText;
pub(crate) use kept_text::ShortForm;
pub use lease_scripts::check_lease_dir;
pub(crate) use lease_scripts::{hold, holders, leave, marks, parse_entry, release, running};
pub(crate) use mark_entries::parse_marks;

/// Makes a shell print a greeting and then run the first line of its standard input. The greeting
/// names the node's boot. It is part of the command because sshd accepts no input before the
/// command runs, so asking for it would cost another round trip. As part of [`LOADER`], this must
/// work in every login shell. `QUORATE_TEST_PROC` lets tests fake a reboot.
macro_rules! greet_and_read {
    () => {
        r#"b=; l=; { IFS= read -r b <${QUORATE_TEST_PROC:-/proc}/sys/kernel/random/boot_id; IFS= read -r l </proc/1/stat; } 2>/dev/null; set -- ${l##*) }; echo quorate-greets; echo "quorate-greets boot ${b:+$b:${20:-}}"; IFS= read -r c && eval "$c""#
    };
}
/// The loader for a POSIX shell.
pub(crate) const POSIX_LOADER: &str = greet_and_read!();
/// The command for the login shell: it runs [`POSIX_LOADER`] in `sh`. With `--sudo`,
/// [`crate::sudo`] builds the line instead.
pub(crate) const LOADER: &str = concat!("exec sh -c '", greet_and_read!(), "'");
/// The mark of a greeting. A shell that has not greeted gets nothing that could start an action.
pub(crate) const GREETING_MARK: &str = "quorate-greets";

static PRELUDE: LazyLock<String> = LazyLock::new(|| strip_script(include_str!("prelude.sh")));
static UNSHARED: LazyLock<String> = LazyLock::new(|| strip_script(include_str!("unshared.sh")));
static CLAIM: LazyLock<String> = LazyLock::new(|| strip_script(include_str!("claim.sh")));
static RECEIVE: LazyLock<String> = LazyLock::new(|| strip_script(include_str!("receive.sh")));
static START: LazyLock<String> = LazyLock::new(|| strip_script(include_str!("start.sh")));
static SETTLE: LazyLock<String> = LazyLock::new(|| strip_script(include_str!("settle.sh")));
static ATTACH: LazyLock<String> = LazyLock::new(|| strip_script(include_str!("attach.sh")));
static STREAM: LazyLock<String> = LazyLock::new(|| strip_script(include_str!("stream.sh")));
static FORGET: LazyLock<String> = LazyLock::new(|| strip_script(include_str!("forget.sh")));
static END: LazyLock<String> = LazyLock::new(|| strip_script(include_str!("end.sh")));
static OVER: LazyLock<String> = LazyLock::new(|| strip_script(include_str!("over.sh")));
static PRIVATE: LazyLock<String> = LazyLock::new(|| strip_script(include_str!("private.sh")));
static PROBE: LazyLock<String> = LazyLock::new(|| strip_script(include_str!("probe.sh")));
static OUTLIVED: LazyLock<String> = LazyLock::new(|| strip_script(include_str!("outlived.sh")));
static QUERY: LazyLock<String> = LazyLock::new(|| join_lines(include_str!("query.sh")));

/// The shell functions for actions. They are sent once per shell, before its first action.
static ACTION_LIBRARY: LazyLock<Bytes> = LazyLock::new(|| {
    let serve = strip_script(include_str!("serve.sh"));
    let supervise = bundle::SUPERVISE.replace('\'', "'\\''");
    let text = format!(
        "nl='\n'\nmask=$(umask)\nlooked= sleeper= own_began=\nsupervise='{supervise}'\n{}{}{}\
         act() {{\n{}{}{}{}exec <&3 3<&- 4>&-\n}}\n{serve}",
        *CLAIM, *UNSHARED, *RECEIVE, *PRELUDE, *START, *STREAM, *FORGET
    );
    with_collector(&text, &new_mark()).into()
});

/// The library that makes a shell stay after a query or a lease script. Both also run without it.
pub(crate) static QUERY_LIBRARY: LazyLock<Bytes> =
    LazyLock::new(|| join_lines(include_str!("serve_queries.sh")).into());

/// The text that a [`LOADER`] reads.
#[derive(Clone)]
pub(crate) struct Script {
    /// Code that a shell must receive before its first script of this kind. Empty for most kinds,
    /// whose scripts end the shell.
    pub(crate) library: Bytes,
    /// The script, up to the start of its own input. It may hold secrets.
    pub(crate) text: Bytes,
    /// What replaces `text` for a shell that has kept its long part.
    pub(crate) short_form: Option<ShortForm>,
    /// The line that precedes the script's output.
    pub(crate) mark: String,
    /// Whether it marks standard error as well.
    pub(crate) marks_stderr: bool,
}

impl fmt::Debug for Script {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Script").field("mark", &self.mark).finish_non_exhaustive()
    }
}

/// Bytes of each stream that were already delivered.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct OutputOffsets {
    /// Of standard output.
    pub(crate) out: u64,
    /// Of standard error.
    pub(crate) err: u64,
}

impl OutputOffsets {
    /// Returns the offset of `stream`.
    pub(crate) fn for_stream(&mut self, stream: OutputStream) -> &mut u64 {
        match stream {
            OutputStream::Stdout => &mut self.out,
            OutputStream::Stderr => &mut self.err,
        }
    }
}

/// Longer bundles are sent after the script, because as a word they are quoted, stored and compared
/// whole.
const MAX_INLINE_BUNDLE_BYTES: usize = 16 * 1024;
/// A longer bundle ends the shell's input, so that one `cat` reads it. The removal of its files and
/// the next action then need new sessions.
pub(crate) const MAX_COUNTED_BUNDLE_BYTES: usize = 128 * 1024;
/// Longer scripts are read with `dd`. That costs two processes, but a shell's `read` takes one byte
/// at a time.
const MAX_LINE_BYTES: usize = 4 * 1024;
/// The line that allows an action's files to be removed, sent after its end was reported.
pub(crate) const FORGET_LINE: &[u8] = b"forget\n";

/// Identifies an action's claim in every attachment.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ClaimRef<'a> {
    /// The action.
    pub(crate) id: &'a ActionId,
    /// The digest that the claim on the node must have.
    pub(crate) digest: &'a str,
    /// The node's boot when the action was journalled.
    pub(crate) boot: &'a BootId,
}

/// Returns a script that makes a shell greet again after an action.
pub(crate) fn greeting() -> Script {
    Script { library: ACTION_LIBRARY.clone(), ..script("greet\n", &[]) }
}

/// Returns the script that delivers a bundle and attaches, and the bytes that must follow it. Up
/// to [`MAX_COUNTED_BUNDLE_BYTES`] of them, the input stays open for [`FORGET_LINE`] and then for
/// the next action. `is_redelivery` means that something was sent before and may still arrive.
pub(crate) fn start(
    claim: ClaimRef<'_>,
    root: Option<&str>,
    bundle: &Bundle,
    from: OutputOffsets,
    is_redelivery: bool,
) -> Result<(Script, Option<Bytes>), TransportFault> {
    let text = bundle.text.as_deref().filter(|text| text.len() <= MAX_INLINE_BUNDLE_BYTES);
    let variables = format!(
        "{} bytes={} ends_input={} unable={}",
        attachment_variables(claim, root, from)?.replace('\n', " "),
        bundle.bytes.len(),
        bundle.bytes.len() > MAX_COUNTED_BUNDLE_BYTES,
        if is_redelivery { "fault" } else { "unstarted" },
    );
    // The shell already has the supervisor.
    let own = text.and_then(|text| text.strip_suffix(bundle::SUPERVISE.as_str()));
    let supervisor = if own.is_some() { "\"$supervise\"" } else { "" };
    let (head, stage) = bundle::split_long_stage(own.or(text).unwrap_or_default());
    // An end of line can only be within quotes here.
    let head = shell_quote::word("the remote command", head)?.replace('\n', "'\"$nl\"'");
    let line = |stage: &str| format!("{variables} text={head}{stage}{supervisor}; act\n");
    let script = match stage.map(KeptText::new).transpose()? {
        Some(stage) => stage.script(&line(&stage.reference())),
        None => script(&line(""), &[]),
    };
    let trailing_input = text.is_none().then(|| bundle.bytes.clone());
    Ok((Script { library: ACTION_LIBRARY.clone(), ..script }, trailing_input))
}

/// Settles whether an action with unknown state was started, and attaches to it if so. The input
/// stays open as with [`start`].
pub(crate) fn settle(
    claim: ClaimRef<'_>,
    root: Option<&str>,
    from: OutputOffsets,
) -> Result<Script, TransportFault> {
    Ok(script(
        &attachment_variables(claim, root, from)?,
        &[&PRELUDE, &CLAIM, &UNSHARED, &SETTLE, &STREAM, &FORGET],
    ))
}

/// Attaches to an action that was claimed. The input stays open as with [`start`].
pub(crate) fn attach(
    claim: ClaimRef<'_>,
    root: Option<&str>,
    from: OutputOffsets,
) -> Result<Script, TransportFault> {
    Ok(script(
        &attachment_variables(claim, root, from)?,
        &[&PRELUDE, &CLAIM, &UNSHARED, &ATTACH, &STREAM, &FORGET],
    ))
}

/// Removes an ended action's files.
pub(crate) fn forget(id: &ActionId, root: Option<&str>) -> Result<Script, TransportFault> {
    Ok(script(
        &path_variables(&action_dir_name(id), root)?,
        &[&PRELUDE, &CLAIM, &UNSHARED, &FORGET],
    ))
}

/// Ends what still runs of an action that was lost; it never starts again. `grace` is between
/// SIGTERM and SIGKILL.
pub(crate) fn end(
    past: &PastAction,
    root: Option<&str>,
    grace: Duration,
) -> Result<Script, TransportFault> {
    let (place, boot) = (path_variables(&action_dir_name(&past.id), root)?, boot(&past.boot)?);
    let variables = format!("{place}{boot} grace={}\n", bundle::grace_tenths(grace));
    Ok(script(&variables, &[&PRELUDE, &CLAIM, &UNSHARED, &END]))
}

/// Removes all files of a job, except the marker that keeps its actions from starting.
pub(crate) fn forget_job(
    job: &JobId,
    nonce: Option<Nonce>,
    root: Option<&str>,
) -> Result<Script, TransportFault> {
    Ok(script(
        &path_variables(&dir_names::job_dir_name(job, nonce), root)?,
        &[&PRELUDE, &UNSHARED, &OVER],
    ))
}

/// Returns the variable assignments that every attachment needs.
fn attachment_variables(
    claim: ClaimRef<'_>,
    root: Option<&str>,
    from: OutputOffsets,
) -> Result<String, TransportFault> {
    let digest =
        shell_quote::word("the remote command's digest", &dir_names::encode_name(claim.digest))?;
    let (place, boot) = (path_variables(&action_dir_name(claim.id), root)?, boot(claim.boot)?);
    Ok(format!("{place}digest={digest} {boot} out={} err={}\n", from.out, from.err))
}

fn boot(boot: &BootId) -> Result<String, TransportFault> {
    Ok(format!("boot={}", shell_quote::word("the node's boot id", &boot.0)?))
}

/// Runs a query. A fault of its own is a line on standard error that begins with the mark again.
pub(crate) fn query(query: &Query, root: Option<&str>) -> Result<Script, TransportFault> {
    private_files::check_names(&query.private_files)?;
    let words = private_files::command(&query.argv, &query.private_files, "\"$private\"")?;
    let mut variables = r#"printf '%s\n' "$mark"; printf '%s\n' "$mark" >&2; "#.to_owned();
    if !query.private_files.is_empty() {
        let root = root_variable(root)?;
        variables.push_str(&format!("{root}\n{}{}{}", *UNSHARED, *RECEIVE, *PRIVATE));
        for file in &query.private_files {
            variables.push_str(&format!("lay {} {}\n", file.name, file.bytes.expose().len()));
        }
        variables.push_str("umask \"$mask\"\n");
    }
    let arguments = format!("set -- {words}; ");
    let script = if query.private_files.is_empty() {
        // Arguments with several lines are a script, which is worth keeping too.
        let (own, shared) = match arguments.contains('\n') {
            true => ("", arguments.as_str()),
            false => (arguments.as_str(), ""),
        };
        let code = KeptText::new(&[&variables, shared, QUERY.trim_end()].concat())?;
        code.script(&format!("{own}eval {}\n", code.reference()))
    } else {
        script(&variables, &[&arguments, &QUERY])
    };
    let mut text = Vec::from(script.text);
    for file in &query.private_files {
        text.extend_from_slice(file.bytes.expose());
    }
    Ok(Script { text: text.into(), marks_stderr: true, ..script })
}

/// Probes the node. With `nap` set, it leaves a process running that [`outlived`] checks for.
pub(crate) fn probe(
    node: &NodeKey,
    request: &ProbeRequest,
    root: Option<&str>,
) -> Result<Script, TransportFault> {
    let words: Result<Vec<_>, _> = request
        .programs
        .iter()
        .map(|program| shell_quote::word("a program's name", program))
        .collect();
    let variables = format!(
        "{} key= {} run={} me={} nap={}\nset -- {}\n",
        root_variable(root)?,
        lease_scripts::lease_dir_variable(&request.shared_dir)?,
        shell_quote::word("the preflight check's id", &request.preflight_id)?,
        shell_quote::word("the node's key", &dir_names::encode_name(&node.0))?,
        u8::from(request.thorough).to_string().trim_start_matches('0'),
        words?.join(" ")
    );
    Ok(script(&variables, &[&PRELUDE, &UNSHARED, &lease_scripts::SHARED, &PROBE]))
}

/// Checks whether the process that a probe left is still running.
pub(crate) fn outlived(
    node: &NodeKey,
    request: &ProbeRequest,
    root: Option<&str>,
) -> Result<Script, TransportFault> {
    let run = shell_quote::word("the preflight check's id", &request.preflight_id)?;
    let me = shell_quote::word("the node's key", &dir_names::encode_name(&node.0))?;
    Ok(script(
        &format!("{} key= run={run} me={me}\n", root_variable(root)?),
        &[&PRELUDE, &UNSHARED, &OUTLIVED],
    ))
}

fn path_variables(key: &str, root: Option<&str>) -> Result<String, TransportFault> {
    let key = shell_quote::word("the remote command's id", key)?;
    Ok(format!("{} key={key}\n", root_variable(root)?))
}

/// Checks that `--remote-dir` can be used as a directory on nodes.
///
/// # Errors
/// A message with the reason.
pub fn check_remote_dir(root: &str) -> Result<(), String> {
    root_variable(Some(root)).map(drop).map_err(|fault| match fault.hint.as_str() {
        "" => fault.message,
        hint => format!("{}: {hint}", fault.message),
    })
}

/// Returns the assignment of `root`, the state directory on the node.
fn root_variable(root: Option<&str>) -> Result<String, TransportFault> {
    // `~` is the login's home directory, where relative names begin anyway.
    let root = root.map(|root| root.strip_prefix("~/").unwrap_or(root)).unwrap_or_default();
    if root.contains('\n') || root.starts_with('~') {
        return Err(TransportFault::new(
            TransportErrorKind::Configuration,
            format!("--remote-dir {root:?} is not a usable directory name"),
        )
        .hint("use an absolute path, or one in the SSH user's home directory: ~/NAME"));
    }
    Ok(format!("root={}", shell_quote::word("--remote-dir", root)?))
}

/// Returns a random word that nothing else on the node prints.
fn new_mark() -> String {
    format!("quorate-{:016x}", RandomState::new().build_hasher().finish())
}

fn script(variables: &str, parts: &[&str]) -> Script {
    let mark = new_mark();
    let text = loadable(&format!("{variables}{}", parts.concat()), &mark);
    Script { library: Bytes::new(), text, short_form: None, mark, marks_stderr: false }
}

/// Returns the text that makes a loader run `commands`, and only if they have arrived whole.
fn loadable(commands: &str, mark: &str) -> Bytes {
    let text = format!("mark={mark}; {commands}");
    let is_short_line = text.len() <= MAX_LINE_BYTES && text.find('\n') == Some(text.len() - 1);
    if is_short_line { text } else { with_collector(&text, mark) }.into()
}

/// Prefixes `commands` with a line that reads them up to the end mark and then runs them, so that a
/// truncated script never runs. A shell's `read` takes one byte at a time, so `dd` first reads up
/// to the exact length, which nearly always gets everything; `read` takes the rest.
fn with_collector(commands: &str, mark: &str) -> String {
    let rest = format!("{commands}#{mark}\n");
    format!(
        "n=; s=$(dd bs={} count=1 2>/dev/null; echo _); s=${{s%_}}; \
         until case $s in *'#{mark}'?) true;; *) false;; esac; do IFS= read -r l || exit 1; n=${{n:-$(printf '\\n_')}}; s=$s$l$n; s=${{s%_}}; done; \
         eval \"$s\"\n{rest}",
        rest.len()
    )
}

/// Removes a script's comments and indentation, which need not be sent.
fn strip_script(text: &str) -> String {
    text.lines()
        .map(str::trim_start)
        .filter(|line| !line.starts_with('#'))
        .flat_map(|line| [line, "\n"])
        .collect()
}

/// Writes a script as one line. An `if`, a `case` or a loop in it must be one line already.
fn join_lines(text: &str) -> String {
    let separator = |line: &str| if line.ends_with(['{', '(', '&']) { " " } else { "; " };
    strip_script(text).lines().flat_map(|line| [line, separator(line)]).chain(["\n"]).collect()
}

#[cfg(test)]
#[path = "protocol_tests.rs"]
pub(crate) mod tests;
