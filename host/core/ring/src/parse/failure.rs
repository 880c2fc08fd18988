//! What a nodetool, or a cqlsh, that failed says it failed for.
//!
//! A message is found by what it is, wherever it stands: banners come before it, stack traces
//! behind it. The texts are those of Cassandra's `NodeTool` and its scripts, 3.0 to 5.0, of Java's
//! launcher and JMX, and of what people put before nodetool: `sudo`, `docker`, `podman`, `kubectl`.
//!
//! Where several lines say something, as those of a wrapper that tries one port and then another,
//! "nothing runs there" counts only where no line says otherwise: whoever restarts a node relies on
//! it.
use super::{error::is_unprintable, noise};
use alloc::{string::String, vec::Vec};

/// Characters of a message that are kept.
const LONGEST: usize = 300;
/// Lines of a stream that are looked at, and characters of each.
const LINES: usize = 1000;
const CHARS: usize = 4096;

/// What is known of why it failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Cause {
    /// JMX refuses the login, or wants one.
    Login,
    /// The role may not do this.
    Rights,
    /// Nothing listens for JMX there.
    Refused,
    /// JMX listens and Cassandra isn't ready.
    Starting,
    /// A Java that reads `rmi://[127.0.0.1]:7199` strictly, and a Cassandra that writes it so
    /// (CASSANDRA-17581).
    RmiUrl,
    /// The connection to JMX was cut, or not answered.
    Broken,
    /// JMX speaks TLS and nodetool doesn't, or one doesn't trust the other.
    Tls,
    /// A name that nobody knows there.
    UnknownHost,
    /// No Java.
    NoJava,
    /// A Java that isn't made for this Cassandra.
    OtherJava,
    /// An option that this Java doesn't know, or can't follow.
    JvmOption,
    /// The machine has no memory left for it.
    NoMemory,
    /// Its heap is too small for the answer.
    SmallHeap,
    /// Cassandra's classes, or its configuration, aren't found.
    NoClasses,
    /// A file that it was told to read isn't there, or not for it.
    UnreadableFile,
    /// A word that it doesn't know.
    Usage,
    /// It wants to be run by root.
    NeedsRoot,
    /// `sudo` wants a password, or refuses.
    Sudo,
    /// It wants a terminal.
    Terminal,
    /// There is no such container, or pod.
    NoContainer,
    /// The container doesn't run.
    ContainerStopped,
    /// The login may not talk to the container's daemon.
    DaemonDenied,
    /// The container's daemon, or its cluster, doesn't answer.
    NoDaemon,
}

impl Cause {
    /// Whether it says that no Cassandra runs there: whatever runs there later is another process.
    pub fn is_stopped(self) -> bool {
        matches!(self, Self::Refused | Self::ContainerStopped)
    }

    /// Whether it is what a node says that is down or still starting.
    pub fn may_pass(self) -> bool {
        self.is_stopped() || self == Self::Starting
    }
}

/// A cause, and texts that a line about it holds, all of them.
type Known = (Cause, &'static [&'static str]);

/// What nodetool itself says. The first row that fits a line counts.
const NODETOOL: [Known; 28] = [
    (Cause::Rights, &["Access denied!"]),
    (Cause::RmiUrl, &["URISyntaxException", "rmi://"]),
    (Cause::RmiUrl, &["Malformed IPv6 address", "rmi://"]),
    (Cause::Tls, &["SSLHandshakeException"]),
    (Cause::Tls, &["SSLException"]),
    (Cause::Tls, &["SSLPeerUnverifiedException"]),
    (Cause::Tls, &["unable to find valid certification path"]),
    (Cause::Tls, &["non-JRMP server at remote endpoint"]),
    // `Authentication failed! Credentials required`, `… Invalid username or password`;
    // `Authentication error` and the login module's own exceptions where Cassandra's roles are
    // asked.
    (Cause::Login, &["SecurityException"]),
    (Cause::Login, &["LoginException"]),
    (Cause::Login, &["Authentication failed"]),
    (Cause::Login, &["Authentication error"]),
    (Cause::Login, &["AuthenticationException"]),
    (Cause::Starting, &["Server is not initialized yet"]),
    (Cause::Starting, &["Failed to connect to '", "NotBoundException"]),
    (Cause::Starting, &["Failed to connect to '", "NoSuchObjectException"]),
    (Cause::Starting, &["InstanceNotFoundException", "StorageService"]),
    (Cause::Refused, &["Failed to connect to '", "ConnectException", "Connection refused"]),
    (Cause::UnknownHost, &["UnknownHostException"]),
    (Cause::Broken, &["Failed to connect to '", "timed out"]),
    (Cause::Broken, &["Failed to connect to '", "Timeout"]),
    (Cause::Broken, &["Failed to connect to '", "Connection reset"]),
    (Cause::Broken, &["Failed to connect to '", "EOFException"]),
    (Cause::Broken, &["Failed to connect to '", "NoRouteToHost"]),
    (Cause::Broken, &["Failed to connect to '", "unreachable"]),
    (Cause::UnreadableFile, &["error: ", " (No such file or directory)"]),
    (Cause::UnreadableFile, &["error: ", " (Permission denied)"]),
    (Cause::Usage, &["nodetool: Found unexpected parameters: "]),
];

/// What Java's launcher, Cassandra's scripts, and programs before nodetool or cqlsh say.
const LAUNCHERS: [Known; 50] = [
    (Cause::NoJava, &["Unable to find java executable"]),
    (Cause::NoJava, &["java: command not found"]),
    (Cause::NoJava, &["java: not found"]),
    (Cause::NoJava, &["/bin/java: No such file or directory"]),
    (Cause::NoJava, &["JAVA_HOME is not "]),
    (Cause::NoJava, &["JAVA_HOME is set to an invalid directory"]),
    (Cause::OtherJava, &["UnsupportedClassVersionError"]),
    (Cause::OtherJava, &["Unsupported major.minor version"]),
    (Cause::OtherJava, &["Cassandra ", " requires ", "Java "]),
    (Cause::OtherJava, &["Unsupported Java "]),
    (Cause::JvmOption, &["Unrecognized VM option"]),
    (Cause::JvmOption, &["Unrecognized option: "]),
    (Cause::JvmOption, &["Improperly specified VM option"]),
    (Cause::JvmOption, &["Invalid maximum heap size"]),
    (Cause::JvmOption, &["Invalid initial heap size"]),
    (Cause::JvmOption, &["Conflicting collector combinations"]),
    (Cause::JvmOption, &["Error opening zip file or JAR manifest missing"]),
    (Cause::NoMemory, &["There is insufficient memory for the Java Runtime"]),
    (Cause::NoMemory, &["Could not reserve enough space"]),
    (Cause::NoMemory, &["unable to create new native thread"]),
    (Cause::NoMemory, &["unable to create native thread"]),
    (Cause::NoMemory, &["Cannot allocate memory"]),
    (Cause::SmallHeap, &["OutOfMemoryError"]),
    (Cause::NoClasses, &["Could not find or load main class"]),
    (Cause::NoClasses, &["NoClassDefFoundError"]),
    (Cause::NoClasses, &["ClassNotFoundException"]),
    (Cause::NoClasses, &["You must set the CASSANDRA_CONF and CLASSPATH vars"]),
    (Cause::NeedsRoot, &["must be root"]),
    (Cause::NeedsRoot, &["must be run as root"]),
    (Cause::NeedsRoot, &["must run as root"]),
    (Cause::NeedsRoot, &["only be run as root"]),
    (Cause::NeedsRoot, &["run this as root"]),
    (Cause::Sudo, &["sudo: ", "a password is required"]),
    (Cause::Sudo, &["sudo: ", "a terminal is required"]),
    (Cause::Sudo, &["sudo: ", "no tty present"]),
    (Cause::Sudo, &["sudo: ", "you must have a tty"]),
    (Cause::Sudo, &["is not in the sudoers file"]),
    (Cause::Sudo, &["Sorry, user ", " is not allowed to execute "]),
    (Cause::Terminal, &["the input device is not a TTY"]),
    (Cause::NoContainer, &["No such container"]),
    (Cause::NoContainer, &["no container with name or ID"]),
    (Cause::NoContainer, &["Error from server (NotFound): "]),
    (Cause::NoContainer, &["container ", " is not valid for pod "]),
    (Cause::ContainerStopped, &["Error response from daemon: ", "ontainer ", " is not running"]),
    (Cause::ContainerStopped, &["can only create exec sessions on running containers"]),
    (Cause::ContainerStopped, &["unable to upgrade connection: container not found"]),
    (Cause::DaemonDenied, &["permission denied while trying to connect to the "]),
    (Cause::DaemonDenied, &["docker.sock", "permission denied"]),
    (Cause::DaemonDenied, &["Error from server (Forbidden): "]),
    (Cause::NoDaemon, &["Cannot connect to the Docker daemon"]),
];

/// How the lines begin that are messages, the more telling first.
const MESSAGES: [&str; 8] = [
    "nodetool: ",
    "error: ",
    "Connection error: ",
    "Exception in thread ",
    "Error response from daemon: ",
    "OCI runtime exec failed: ",
    "sudo: ",
    "Error: ",
];

/// How the messages begin that are nodetool's own.
const OWN: [&str; 2] = ["nodetool: ", "error: "];

/// What stands before nodetool's stack traces.
const TRACE: &str = "-- StackTrace --";

/// What a program that failed says.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// The line that says most, fit for a terminal.
    pub message: String,
    /// What is known of it.
    pub cause: Option<Cause>,
    /// Whether the line is one of the forms that messages have, and not just the best there is.
    pub is_message: bool,
}

/// What a nodetool that failed says, or where `command` is `cqlsh`, that.
pub fn failure(command: &str, stderr: &str, stdout: &str) -> Failure {
    let telling = |line: &&str| {
        !line.trim().is_empty() && !noise::is_noise(line) && !line.trim_start().starts_with("at ")
    };
    let lines = || stderr.lines().take(LINES).chain(stdout.lines().take(LINES));
    let told = || lines().map(cut).filter(telling);
    let of = |line: &str, cause, is_message| Failure { message: shown(line), cause, is_message };
    if let Some((line, cause)) = reason(command, stderr, stdout) {
        return of(line, cause, true);
    }
    let form = |form: &&str| told().find(|line| line.starts_with(*form));
    if let Some(line) = MESSAGES.iter().find_map(form) {
        return of(line, None, true);
    }
    let first = stderr.lines().take(LINES).map(cut).find(telling);
    let last = || stdout.lines().rev().take(LINES).map(cut).find(telling);
    // Where there is nothing else, what would be passed over says more than nothing.
    let any = || lines().map(cut).find(|line| !line.trim().is_empty());
    match first.or_else(last).or_else(any) {
        Some(line) => of(line, None, false),
        None => of("it printed nothing", None, false),
    }
}

/// The line that says why it failed, and what is known of that; nothing where nothing is known of
/// any line.
fn reason<'a>(command: &str, stderr: &'a str, stdout: &'a str) -> Option<(&'a str, Option<Cause>)> {
    let said = [said(command, stdout), said(command, stderr)].concat();
    if said.iter().all(|(_, cause)| cause.is_none()) {
        return None;
    }
    // The last of those that weigh most.
    let (line, cause) = said.into_iter().max_by_key(|(line, cause)| weight(line, *cause))?;
    // What isn't looked at may say otherwise.
    let whole = [stderr, stdout].iter().all(|text| text.lines().nth(LINES).is_none());
    Some((line, cause.filter(|cause| whole || !cause.may_pass())))
}

/// How much a line counts beside others: what says that a Cassandra starts more than what says that
/// none runs, a nodetool that failed for an unknown reason more than both, and any other known
/// reason most.
fn weight(line: &str, cause: Option<Cause>) -> u8 {
    match cause {
        Some(cause) if !cause.may_pass() => 4,
        None if OWN.iter().any(|form| line.starts_with(form)) && !is_shell_remark(line) => 3,
        Some(cause) if !cause.is_stopped() => 2,
        Some(_) => 1,
        None => 0,
    }
}

/// Returns whether the line comes from the shell that runs the start script, and not from nodetool:
/// `nodetool: line 41: …` from bash, `nodetool: 41: …` from dash.
fn is_shell_remark(line: &str) -> bool {
    let place = line.strip_prefix("nodetool: ").and_then(|rest| rest.split_once(": "));
    place.is_some_and(|(place, _)| place.trim_start_matches("line ").parse::<u32>().is_ok())
}

/// What each line of a stream says. A stack trace belongs to the line before it, and speaks where
/// that says nothing.
fn said<'a>(command: &str, text: &'a str) -> Vec<(&'a str, Option<Cause>)> {
    let mut said: Vec<(&str, Option<Cause>)> = Vec::new();
    // Within what follows `-- StackTrace --`, up to its last frame.
    let (mut traced, mut framed) = (false, false);
    for line in text.lines().take(LINES).map(cut) {
        let start = line.trim_start();
        if start.is_empty() || noise::is_noise(line) {
            continue;
        }
        if start.starts_with(TRACE) {
            (traced, framed) = (true, false);
            continue;
        }
        if start.starts_with("at ") || start.starts_with("... ") {
            framed = true;
            continue;
        }
        let nested = ["Caused by: ", "Suppressed: "].iter().any(|word| start.starts_with(word));
        traced &= !framed && !MESSAGES.iter().any(|form| line.starts_with(form)) || nested;
        let found = (line, cause(command, line));
        match said.last_mut() {
            Some(before) if traced || nested => {
                if before.1.is_none() && found.1.is_some() {
                    *before = found;
                }
            }
            _ => said.push(found),
        }
    }
    said
}

fn cause(command: &str, line: &str) -> Option<Cause> {
    let fits = |(_, texts): &&Known| texts.iter().all(|text| line.contains(text));
    let own = if command == "cqlsh" { &[] } else { &NODETOOL[..] };
    own.iter().chain(&LAUNCHERS).find(fits).map(|(cause, _)| *cause)
}

fn cut(line: &str) -> &str {
    &line[..line.floor_char_boundary(CHARS)]
}

fn shown(line: &str) -> String {
    line.trim().chars().filter(|c| !is_unprintable(*c)).take(LONGEST).collect()
}

/// The program that wasn't found, or couldn't be run, as a shell tells it, `env`, `setsid`, `sudo`
/// or a container's runtime: `docker` of `sh: 1: docker: not found`.
pub fn not_found(stderr: &str, stdout: &str) -> Option<String> {
    let lines = || stderr.lines().take(LINES).chain(stdout.lines().take(LINES)).map(cut);
    let word = lines().filter(|line| !noise::is_noise(line)).find_map(missing)?;
    Some(shown(word)).filter(|word| !word.is_empty())
}

fn missing(line: &str) -> Option<&str> {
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
#[path = "failure_tests.rs"]
mod tests;
