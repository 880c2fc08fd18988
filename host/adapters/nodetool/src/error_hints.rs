//! Hints for nodetool calls that gave no usable answer.
use crate::{Invocation, UnreadableKind};
use quorate_ring::parse::FailureCause;

/// Returns the hint for a word of the command line that was not found.
pub(crate) fn for_missing_program(invocation: &Invocation, word: &str) -> String {
    let version = &invocation.version_command;
    let must = match version.strip_prefix("ssh ") {
        Some(_) => {
            format!("add it to the PATH of non-interactive logins: `{version}` must work")
        }
        None => format!("add it to the PATH on this machine: `{version}` must work"),
    };
    match invocation.program.as_slice() {
        _ if invocation.command == "cqlsh" => must,
        [first, ..] if first == word => format!("pass its path with --nodetool PATH, or {must}"),
        [first, ..] if invocation.program.iter().any(|known| known == word) => {
            format!(
                "check that {word} exists and is executable where {first} looks for it: \
                 `{version}` must work"
            )
        }
        _ => format!("`{version}` must work"),
    }
}

/// Returns the hint for output that cannot be parsed.
pub(crate) fn for_unreadable(invocation: &Invocation, kind: UnreadableKind) -> String {
    let Invocation { command, manual_command, version_command, .. } = invocation;
    match kind {
        UnreadableKind::Empty => format!(
            "nodetool printed no output and no error: check if a wrapper hides its output; to \
             reproduce: {manual_command}"
        ),
        UnreadableKind::Truncated => {
            format!(
                "the output is truncated: try again, and check that it is complete: \
                 {manual_command}"
            )
        }
        UnreadableKind::WebPage => format!(
            "this is a page from a web server or proxy, not nodetool output: check what \
             --nodetool runs: {manual_command}"
        ),
        UnreadableKind::Unrelated => {
            format!(
                "this is not the output of {command}: check what runs on the node: \
                 {manual_command}"
            )
        }
        UnreadableKind::UnknownFormat => {
            format!(
                "quorate supports Cassandra 3.0 to 5.0; check the node's version: \
                 {version_command}"
            )
        }
    }
}

/// Returns the hint for a failure with a known cause.
pub(crate) fn for_cause(invocation: &Invocation, cause: FailureCause) -> String {
    let see = |text: &str| format!("{text}; to reproduce: {}", invocation.manual_command);
    match (cause, &invocation.user) {
        (FailureCause::Login, Some(user)) => format!(
            "check the JMX user {user} and its password: --jmx-username, --jmx-password-file (a \
             local file), --jmx-remote-password-file (a file on the nodes)"
        ),
        (FailureCause::UnreadableFile, None) => {
            format!("to see the full error, run: {}", invocation.manual_command)
        }
        (
            FailureCause::ConnectionBroken
            | FailureCause::NoMemory
            | FailureCause::NoClasses
            | FailureCause::Usage,
            _,
        ) => see(jmx_hint(cause)),
        (FailureCause::Sudo(denial), _) => {
            denial.hint("SSH_USER").unwrap_or_else(|| jmx_hint(cause).to_owned())
        }
        _ => jmx_hint(cause).to_owned(),
    }
}

/// Returns the hint for an error from nodetool or JMX.
fn jmx_hint(cause: FailureCause) -> &'static str {
    match cause {
        FailureCause::Login => {
            "JMX requires a login: add --jmx-username NAME, then type the password or pass \
             --jmx-password-file FILE"
        }
        FailureCause::AccessDenied => {
            "give the role readwrite in the node's jmxremote.access, or use another role with \
             --jmx-username"
        }
        FailureCause::ConnectionRefused => {
            "check that Cassandra is running on the node; if JMX listens elsewhere, set \
             --jmx-port PORT or --jmx-args '-h ADDRESS' (not with --jmx require); \
             `quorate node show` says why a node is down"
        }
        FailureCause::Starting => "Cassandra is still starting on the node: try again in a moment",
        FailureCause::RmiUrl => {
            "newer Java versions reject this address: add --jmx-args \
             '-Dcom.sun.jndi.rmiURLParsing=legacy' (fixed in Cassandra 3.0.27, 3.11.13, 4.0.4 and \
             4.1: CASSANDRA-17581)"
        }
        FailureCause::ConnectionBroken => {
            "the JMX connection hangs or is dropped: check for a firewall, another program on \
             that port (--jmx-port), or a hung Cassandra"
        }
        FailureCause::Tls => {
            "JMX requires TLS: add --jmx-args --ssl, and list the stores in \
             ~/.cassandra/nodetool-ssl.properties of the user who runs nodetool"
        }
        FailureCause::UnknownHost => {
            "nodetool cannot resolve a host name: add it to /etc/hosts where nodetool runs, or \
             pass an address with --jmx-args '-h ADDRESS' (not with --jmx require)"
        }
        FailureCause::UnreadableFile => {
            "make sure that nodetool can read the password file: --jmx-remote-password-file is a path \
             where nodetool runs (inside the container, readable by its user), \
             --jmx-password-file is a local path"
        }
        FailureCause::Usage => {
            "check that the node's nodetool accepts every argument in --jmx-args"
        }
        FailureCause::NoJava
        | FailureCause::WrongJava
        | FailureCause::JvmOption
        | FailureCause::NoMemory
        | FailureCause::SmallHeap
        | FailureCause::NoClasses
        | FailureCause::NeedsRoot
        | FailureCause::Sudo(_)
        | FailureCause::NeedsTerminal
        | FailureCause::NoContainer
        | FailureCause::ContainerStopped
        | FailureCause::DaemonDenied
        | FailureCause::NoDaemon => launcher_hint(cause),
    }
}

/// Returns the hint for an error from Java, Cassandra's scripts or a wrapper of nodetool.
fn launcher_hint(cause: FailureCause) -> &'static str {
    match cause {
        FailureCause::NoJava => {
            "non-interactive logins cannot find Java: use --nodetool 'env JAVA_HOME=PATH \
             nodetool', or set JAVA_HOME in the node's cassandra.in.sh"
        }
        FailureCause::WrongJava => {
            "this Cassandra does not support this Java version: choose another with --nodetool \
             'env JAVA_HOME=PATH nodetool'"
        }
        FailureCause::JvmOption => {
            "Java rejects an option: check --jmx-args, and JAVA_TOOL_OPTIONS, jvm-clients.options \
             and cassandra-env.sh on the node"
        }
        FailureCause::NoMemory => "not enough memory for another JVM: free some memory on the node",
        FailureCause::SmallHeap => {
            "nodetool's heap is too small: raise it with --nodetool 'env MAX_HEAP_SIZE=512M \
             nodetool'"
        }
        FailureCause::NoClasses => {
            "check that the Cassandra installation is complete, and that CASSANDRA_HOME and \
             CASSANDRA_CONF point to it (--nodetool 'env CASSANDRA_HOME=PATH nodetool')"
        }
        FailureCause::NeedsRoot => {
            "add --sudo to run everything on the nodes as root, or --nodetool 'sudo nodetool' for \
             nodetool only"
        }
        FailureCause::Sudo(_) => {
            "allow the SSH user to run it without a password: add NOPASSWD to sudoers (run visudo \
             on the node)"
        }
        FailureCause::NeedsTerminal => {
            "remove -t from --nodetool: nodetool runs without a terminal"
        }
        FailureCause::NoContainer => {
            "check that the container in --nodetool has this name on every node: run `docker ps` \
             there"
        }
        FailureCause::ContainerStopped => "the container in --nodetool is not running: start it",
        FailureCause::DaemonDenied => {
            "the SSH user lacks permission: use --nodetool 'sudo docker exec …' or --sudo, or add \
             the user to the docker group"
        }
        FailureCause::NoDaemon => {
            "check that the Docker daemon is running on the node, and that DOCKER_HOST points to \
             it"
        }
        // [`jmx_hint`] handles these.
        FailureCause::Login
        | FailureCause::AccessDenied
        | FailureCause::ConnectionRefused
        | FailureCause::Starting
        | FailureCause::RmiUrl
        | FailureCause::ConnectionBroken
        | FailureCause::Tls
        | FailureCause::UnknownHost
        | FailureCause::UnreadableFile
        | FailureCause::Usage => "read nodetool's full error",
    }
}
