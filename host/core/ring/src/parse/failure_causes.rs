//! Finds out from its output why nodetool or cqlsh failed.
//!
//! A message is recognized by its text at any position: banners may precede it and stack traces may
//! follow. The texts come from Cassandra's `NodeTool` and its scripts, 3.0 to 5.0, from Java's
//! launcher and JMX, and from common wrappers: `sudo`, `docker`, `podman`, `kubectl`.
//!
//! Several lines may give a cause, for example from a wrapper that tries two ports. "Nothing runs
//! there" then counts only if no line contradicts it, because a restart relies on it.
use super::{error::is_unprintable, known_noise, sudo_denial::SudoDenial};
use alloc::{string::String, vec::Vec};

/// Maximum length of a reported message.
const MAX_MESSAGE_CHARS: usize = 300;
/// Limits on the lines examined in each stream, and on the length of each line.
const MAX_LINES: usize = 1000;
const MAX_LINE_BYTES: usize = 4096;

/// A known cause of a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FailureCause {
    /// JMX refuses the login, or wants one.
    Login,
    /// The role lacks the permission.
    AccessDenied,
    /// Nothing listens for JMX there.
    ConnectionRefused,
    /// JMX listens and Cassandra isn't ready.
    Starting,
    /// A Java that reads `rmi://[127.0.0.1]:7199` strictly, and a Cassandra that writes it so
    /// (CASSANDRA-17581).
    RmiUrl,
    /// The connection to JMX was cut, or not answered.
    ConnectionBroken,
    /// JMX speaks TLS and nodetool doesn't, or one doesn't trust the other.
    Tls,
    /// A host name cannot be resolved.
    UnknownHost,
    /// No Java.
    NoJava,
    /// A Java that isn't made for this Cassandra.
    WrongJava,
    /// An option that this Java doesn't know, or can't follow.
    JvmOption,
    /// The machine has no memory left for it.
    NoMemory,
    /// Its heap is too small for the answer.
    SmallHeap,
    /// Cassandra's classes, or its configuration, aren't found.
    NoClasses,
    /// A file named in the arguments is missing or unreadable.
    UnreadableFile,
    /// An unknown argument.
    Usage,
    /// It wants to be run by root.
    NeedsRoot,
    /// `sudo` refuses.
    Sudo(SudoDenial),
    /// It wants a terminal.
    NeedsTerminal,
    /// There is no such container, or pod.
    NoContainer,
    /// The container doesn't run.
    ContainerStopped,
    /// The login may not talk to the container's daemon.
    DaemonDenied,
    /// The container's daemon, or its cluster, doesn't answer.
    NoDaemon,
}

impl FailureCause {
    /// Returns whether no Cassandra runs there, so that any later one is a new process.
    pub fn is_stopped(self) -> bool {
        matches!(self, Self::ConnectionRefused | Self::ContainerStopped)
    }

    /// Returns whether the node is down or still starting.
    pub fn is_transient(self) -> bool {
        self.is_stopped() || self == Self::Starting
    }
}

/// A cause, and the texts that a line must all contain to match it.
type CausePattern = (FailureCause, &'static [&'static str]);

/// Patterns for nodetool's own messages. The first match wins.
const NODETOOL_PATTERNS: [CausePattern; 29] = [
    (FailureCause::AccessDenied, &["Access denied!"]),
    (FailureCause::RmiUrl, &["URISyntaxException", "rmi://"]),
    (FailureCause::RmiUrl, &["Malformed IPv6 address", "rmi://"]),
    (FailureCause::Tls, &["SSLHandshakeException"]),
    (FailureCause::Tls, &["SSLException"]),
    (FailureCause::Tls, &["SSLPeerUnverifiedException"]),
    (FailureCause::Tls, &["unable to find valid certification path"]),
    (FailureCause::Tls, &["non-JRMP server at remote endpoint"]),
    // `Authentication failed! Credentials required`, `… Invalid username or password`;
    // `Authentication error` and the login module's own exceptions where Cassandra's roles are
    // asked.
    (FailureCause::Login, &["SecurityException"]),
    (FailureCause::Login, &["LoginException"]),
    (FailureCause::Login, &["Authentication failed"]),
    (FailureCause::Login, &["Authentication error"]),
    (FailureCause::Login, &["AuthenticationException"]),
    (FailureCause::Starting, &["Server is not initialized yet"]),
    (FailureCause::Starting, &["Failed to connect to '", "NotBoundException"]),
    (FailureCause::Starting, &["Failed to connect to '", "NoSuchObjectException"]),
    (FailureCause::Starting, &["InstanceNotFoundException", "StorageService"]),
    (
        FailureCause::ConnectionRefused,
        &["Failed to connect to '", "ConnectException", "Connection refused"],
    ),
    (FailureCause::UnknownHost, &["UnknownHostException"]),
    (FailureCause::ConnectionBroken, &["Failed to connect to '", "timed out"]),
    (FailureCause::ConnectionBroken, &["Failed to connect to '", "Timeout"]),
    (FailureCause::ConnectionBroken, &["Failed to connect to '", "Connection reset"]),
    (FailureCause::ConnectionBroken, &["Failed to connect to '", "EOFException"]),
    (FailureCause::ConnectionBroken, &["Failed to connect to '", "NoRouteToHost"]),
    (FailureCause::ConnectionBroken, &["Failed to connect to '", "unreachable"]),
    (FailureCause::UnreadableFile, &["error: ", " (No such file or directory)"]),
    (FailureCause::UnreadableFile, &["error: ", " (Permission denied)"]),
    (FailureCause::Usage, &["nodetool: Found unexpected parameters: "]),
    (FailureCause::Usage, &["nodetool: Unmatched argument"]),
];

/// Patterns for Java's launcher, Cassandra's scripts, and wrappers of nodetool or cqlsh.
const LAUNCHER_PATTERNS: [CausePattern; 44] = [
    (FailureCause::NoJava, &["Unable to find java executable"]),
    (FailureCause::NoJava, &["java: command not found"]),
    (FailureCause::NoJava, &["java: not found"]),
    (FailureCause::NoJava, &["/bin/java: No such file or directory"]),
    (FailureCause::NoJava, &["JAVA_HOME is not "]),
    (FailureCause::NoJava, &["JAVA_HOME is set to an invalid directory"]),
    (FailureCause::WrongJava, &["UnsupportedClassVersionError"]),
    (FailureCause::WrongJava, &["Unsupported major.minor version"]),
    (FailureCause::WrongJava, &["Cassandra ", " requires ", "Java "]),
    (FailureCause::WrongJava, &["Unsupported Java "]),
    (FailureCause::JvmOption, &["Unrecognized VM option"]),
    (FailureCause::JvmOption, &["Unrecognized option: "]),
    (FailureCause::JvmOption, &["Improperly specified VM option"]),
    (FailureCause::JvmOption, &["Invalid maximum heap size"]),
    (FailureCause::JvmOption, &["Invalid initial heap size"]),
    (FailureCause::JvmOption, &["Conflicting collector combinations"]),
    (FailureCause::JvmOption, &["Error opening zip file or JAR manifest missing"]),
    (FailureCause::NoMemory, &["There is insufficient memory for the Java Runtime"]),
    (FailureCause::NoMemory, &["Could not reserve enough space"]),
    (FailureCause::NoMemory, &["unable to create new native thread"]),
    (FailureCause::NoMemory, &["unable to create native thread"]),
    (FailureCause::NoMemory, &["Cannot allocate memory"]),
    (FailureCause::SmallHeap, &["OutOfMemoryError"]),
    (FailureCause::NoClasses, &["Could not find or load main class"]),
    (FailureCause::NoClasses, &["NoClassDefFoundError"]),
    (FailureCause::NoClasses, &["ClassNotFoundException"]),
    (FailureCause::NoClasses, &["You must set the CASSANDRA_CONF and CLASSPATH vars"]),
    (FailureCause::NeedsRoot, &["must be root"]),
    (FailureCause::NeedsRoot, &["must be run as root"]),
    (FailureCause::NeedsRoot, &["must run as root"]),
    (FailureCause::NeedsRoot, &["only be run as root"]),
    (FailureCause::NeedsRoot, &["run this as root"]),
    (FailureCause::NeedsTerminal, &["the input device is not a TTY"]),
    (FailureCause::NoContainer, &["No such container"]),
    (FailureCause::NoContainer, &["no container with name or ID"]),
    (FailureCause::NoContainer, &["Error from server (NotFound): "]),
    (FailureCause::NoContainer, &["container ", " is not valid for pod "]),
    (
        FailureCause::ContainerStopped,
        &["Error response from daemon: ", "ontainer ", " is not running"],
    ),
    (FailureCause::ContainerStopped, &["can only create exec sessions on running containers"]),
    (FailureCause::ContainerStopped, &["unable to upgrade connection: container not found"]),
    (FailureCause::DaemonDenied, &["permission denied while trying to connect to the "]),
    (FailureCause::DaemonDenied, &["docker.sock", "permission denied"]),
    (FailureCause::DaemonDenied, &["Error from server (Forbidden): "]),
    (FailureCause::NoDaemon, &["Cannot connect to the Docker daemon"]),
];

/// Prefixes of error messages, the most informative first.
const MESSAGE_PREFIXES: [&str; 8] = [
    "nodetool: ",
    "error: ",
    "Connection error: ",
    "Exception in thread ",
    "Error response from daemon: ",
    "OCI runtime exec failed: ",
    "sudo: ",
    "Error: ",
];

/// Prefixes of nodetool's own messages.
const NODETOOL_PREFIXES: [&str; 2] = ["nodetool: ", "error: "];

/// The line before nodetool's stack traces.
const TRACE_MARKER: &str = "-- StackTrace --";

/// The message and cause of a failed nodetool or cqlsh.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ToolFailure {
    /// The most informative line, safe for a terminal.
    pub message: String,
    /// The cause, if it is known.
    pub cause: Option<FailureCause>,
    /// Whether the line has the form of an error message. If not, it is only the best line
    /// available.
    pub is_message: bool,
}

/// Extracts the message and cause from the output of a failed nodetool, or of cqlsh if `command` is
/// `cqlsh`.
pub fn classify_failure(command: &str, stderr: &str, stdout: &str) -> ToolFailure {
    let is_relevant = |line: &&str| {
        !line.trim().is_empty()
            && !known_noise::is_noise(line)
            && !line.trim_start().starts_with("at ")
    };
    let lines = || stderr.lines().take(MAX_LINES).chain(stdout.lines().take(MAX_LINES));
    let relevant_lines = || lines().map(truncate).filter(is_relevant);
    let make_failure =
        |line: &str, cause, is_message| ToolFailure { message: sanitize(line), cause, is_message };
    if let Some((line, cause)) = decisive_line(command, stderr, stdout) {
        return make_failure(line, cause, true);
    }
    let form = |form: &&str| relevant_lines().find(|line| line.starts_with(*form));
    if let Some(line) = MESSAGE_PREFIXES.iter().find_map(form) {
        return make_failure(line, None, true);
    }
    let first = stderr.lines().take(MAX_LINES).map(truncate).find(is_relevant);
    let last = || stdout.lines().rev().take(MAX_LINES).map(truncate).find(is_relevant);
    // As a last resort, even a line of noise is better than nothing.
    let any = || lines().map(truncate).find(|line| !line.trim().is_empty());
    match first.or_else(last).or_else(any) {
        Some(line) => make_failure(line, None, false),
        None => make_failure("it printed nothing", None, false),
    }
}

/// Returns the line that explains the failure, with its cause. `None` if no line has a known cause.
fn decisive_line<'a>(
    command: &str,
    stderr: &'a str,
    stdout: &'a str,
) -> Option<(&'a str, Option<FailureCause>)> {
    let classified = [classify_lines(command, stdout), classify_lines(command, stderr)].concat();
    if classified.iter().all(|(_, cause)| cause.is_none()) {
        return None;
    }
    // Of the heaviest lines, take the last.
    let (line, cause) = classified.into_iter().max_by_key(|(line, cause)| weight(line, *cause))?;
    // Lines beyond the limit might contradict it.
    let whole = [stderr, stdout].iter().all(|text| text.lines().nth(MAX_LINES).is_none());
    Some((line, cause.filter(|cause| whole || !cause.is_transient())))
}

/// Ranks a line. From lowest to highest: no Cassandra runs, Cassandra is starting, nodetool failed
/// for an unknown reason, any other known cause.
fn weight(line: &str, cause: Option<FailureCause>) -> u8 {
    match cause {
        Some(cause) if !cause.is_transient() => 4,
        None if NODETOOL_PREFIXES.iter().any(|form| line.starts_with(form))
            && !is_shell_remark(line) =>
        {
            3
        }
        Some(cause) if !cause.is_stopped() => 2,
        Some(_) => 1,
        None => 0,
    }
}

/// Returns whether the line comes from the shell that runs the start script, and not from nodetool:
/// `nodetool: line 41: …` from bash, `nodetool: 41: …` from dash.
fn is_shell_remark(line: &str) -> bool {
    let location = line.strip_prefix("nodetool: ").and_then(|rest| rest.split_once(": "));
    location
        .is_some_and(|(location, _)| location.trim_start_matches("line ").parse::<u32>().is_ok())
}

/// Returns each line of a stream with its cause. A stack trace belongs to the line before it, and
/// replaces that line if only the trace has a known cause.
fn classify_lines<'a>(command: &str, text: &'a str) -> Vec<(&'a str, Option<FailureCause>)> {
    let mut classified: Vec<(&str, Option<FailureCause>)> = Vec::new();
    // Within what follows `-- StackTrace --`, up to its last frame.
    let (mut traced, mut framed) = (false, false);
    for line in text.lines().take(MAX_LINES).map(truncate) {
        let start = line.trim_start();
        if start.is_empty() || known_noise::is_noise(line) {
            continue;
        }
        if start.starts_with(TRACE_MARKER) {
            (traced, framed) = (true, false);
            continue;
        }
        if start.starts_with("at ") || start.starts_with("... ") {
            framed = true;
            continue;
        }
        let nested = ["Caused by: ", "Suppressed: "].iter().any(|word| start.starts_with(word));
        traced &= !framed && !MESSAGE_PREFIXES.iter().any(|form| line.starts_with(form)) || nested;
        let found = (line, cause(command, line));
        match classified.last_mut() {
            Some(before) if traced || nested => {
                if before.1.is_none() && found.1.is_some() {
                    *before = found;
                }
            }
            _ => classified.push(found),
        }
    }
    classified
}

fn cause(command: &str, line: &str) -> Option<FailureCause> {
    let fits = |(_, texts): &&CausePattern| texts.iter().all(|text| line.contains(text));
    let own = if command == "cqlsh" { &[] } else { &NODETOOL_PATTERNS[..] };
    let known = own.iter().chain(&LAUNCHER_PATTERNS).find(fits).map(|(cause, _)| *cause);
    // Other programs use some of sudo's words too.
    let is_sudo =
        ["sudo: ", "sudoers", "run sudo", "Sorry, user "].iter().any(|s| line.contains(s));
    known.or_else(|| SudoDenial::from_output(is_sudo.then_some(line)?).map(FailureCause::Sudo))
}

fn truncate(line: &str) -> &str {
    &line[..line.floor_char_boundary(MAX_LINE_BYTES)]
}

fn sanitize(line: &str) -> String {
    line.trim().chars().filter(|c| !is_unprintable(*c)).take(MAX_MESSAGE_CHARS).collect()
}

/// Returns the program that a shell, `env`, `setsid`, `sudo` or a container runtime could not find
/// or run: `docker` for `sh: 1: docker: not found`.
pub fn missing_program(stderr: &str, stdout: &str) -> Option<String> {
    let lines =
        || stderr.lines().take(MAX_LINES).chain(stdout.lines().take(MAX_LINES)).map(truncate);
    let word =
        lines().filter(|line| !known_noise::is_noise(line)).find_map(missing_program_in_line)?;
    Some(sanitize(word)).filter(|word| !word.is_empty())
}

fn missing_program_in_line(line: &str) -> Option<&str> {
    // `exec: "nodetool": executable file not found in $PATH`,
    // `exec: "/x": stat /x: no such file or directory`.
    if let Some((before, after)) = line.split_once("\": ") {
        let gone = ["executable file not found", "no such file or directory", "permission denied"];
        if line.contains("exec: \"") && gone.iter().any(|text| after.contains(text)) {
            return before.rsplit('"').next();
        }
    }
    const ENDS: [&str; 5] = [
        ": command not found",
        ": not found",
        ": No such file or directory",
        ": Permission denied",
        ": cannot execute",
    ];
    let line = line.trim_end();
    let before = ENDS.iter().find_map(|end| line.strip_suffix(end))?;
    let last = before.rsplit(": ").next().unwrap_or(before);
    let word = last.rsplit("execute ").next().unwrap_or(last).trim();
    Some(word.trim_matches(['\'', '"', '`', '‘', '’', '“', '”']))
}

#[cfg(test)]
#[path = "failure_causes_tests.rs"]
mod tests;
