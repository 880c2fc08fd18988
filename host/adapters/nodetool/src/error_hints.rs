//! Hints for nodetool calls that gave no usable answer.
use crate::{Invocation, UnreadableKind};
use quorate_ring::parse::FailureCause;

/// Returns the hint for a word of the command line that was not found.
pub(crate) fn for_missing_program(invocation: &Invocation, word: &str) -> String {
    let version = &invocation.version_command;
    let must = match version.strip_prefix("ssh ") {
        Some(_) => {
            format!("make it findable for a login that isn't interactive: `{version}` must work")
        }
        None => format!("make it findable here: `{version}` must work"),
    };
    match invocation.program.as_slice() {
        _ if invocation.command == "cqlsh" => must,
        [first, ..] if first == word => format!("name it with --nodetool PATH, or {must}"),
        [first, ..] if invocation.program.iter().any(|known| known == word) => {
            format!(
                "is {word} there, and executable, where {first} looks for it? `{version}` must work"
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
            "it printed nothing, and no error: does a wrapper keep its output back? see it: {manual_command}"
        ),
        UnreadableKind::Truncated => {
            format!(
                "the answer ends too early: try again, and see whether it is whole: {manual_command}"
            )
        }
        UnreadableKind::WebPage => format!(
            "that is a page of a web server or a proxy, not nodetool's answer: what does --nodetool run there? {manual_command}"
        ),
        UnreadableKind::Unrelated => {
            format!("that is no answer of {command}: what runs there? see it: {manual_command}")
        }
        UnreadableKind::UnknownFormat => {
            format!("this version reads Cassandra 3.0 to 5.0; which one is it? {version_command}")
        }
    }
}

/// Returns the hint for a failure with a known cause.
pub(crate) fn for_cause(invocation: &Invocation, cause: FailureCause) -> String {
    let see = |text: &str| format!("{text}; see it: {}", invocation.manual_command);
    match (cause, &invocation.user) {
        (FailureCause::Login, Some(user)) => format!(
            "is {user} right, and its password? --jmx-username, --jmx-password-file (a file here), \
             --jmx-passwordfile (one on the nodes)"
        ),
        (FailureCause::UnreadableFile, None) => {
            format!("see what it says: {}", invocation.manual_command)
        }
        (
            FailureCause::ConnectionBroken
            | FailureCause::NoMemory
            | FailureCause::NoClasses
            | FailureCause::Usage,
            _,
        ) => see(jmx_hint(cause)),
        _ => jmx_hint(cause).to_owned(),
    }
}

/// Returns the hint for an error from nodetool or JMX.
fn jmx_hint(cause: FailureCause) -> &'static str {
    match cause {
        FailureCause::Login => {
            "its JMX wants a login: --jmx-username NAME asks for the password, --jmx-password-file FILE reads it"
        }
        FailureCause::AccessDenied => {
            "give the role readwrite in the node's jmxremote.access, or another one in --jmx-username"
        }
        FailureCause::ConnectionRefused => {
            "Cassandra isn't running there, or its JMX listens elsewhere: --jmx-port PORT, --jmx-args '-h ADDRESS'"
        }
        FailureCause::Starting => "Cassandra is still starting there: try again in a moment",
        FailureCause::RmiUrl => {
            "newer Javas read such addresses strictly: --jmx-args '-Dcom.sun.jndi.rmiURLParsing=legacy' \
             (Cassandra 3.0.27, 3.11.13, 4.0.4 and 4.1 are the first that need no flag: CASSANDRA-17581)"
        }
        FailureCause::ConnectionBroken => {
            "something lets it wait or cuts it off: a firewall, another program on that port (--jmx-port), a \
             Cassandra that hangs"
        }
        FailureCause::Tls => {
            "its JMX speaks TLS: --jmx-args --ssl, with the stores in ~/.cassandra/nodetool-ssl.properties of \
             whoever runs nodetool"
        }
        FailureCause::UnknownHost => {
            "a name isn't known where nodetool runs: add it to /etc/hosts there, or give an address: \
             --jmx-args '-h ADDRESS'"
        }
        FailureCause::UnreadableFile => {
            "the password's file must be there for nodetool, and readable: --jmx-passwordfile names one where \
             nodetool runs (inside the container, for its user), --jmx-password-file one here"
        }
        FailureCause::Usage => "does its nodetool know every word of --jmx-args?",
        FailureCause::NoJava
        | FailureCause::WrongJava
        | FailureCause::JvmOption
        | FailureCause::NoMemory
        | FailureCause::SmallHeap
        | FailureCause::NoClasses
        | FailureCause::NeedsRoot
        | FailureCause::Sudo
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
            "a login that isn't interactive finds no Java: --nodetool 'env JAVA_HOME=PATH nodetool', or JAVA_HOME \
             in the node's cassandra.in.sh"
        }
        FailureCause::WrongJava => {
            "it runs under a Java that its Cassandra isn't made for: --nodetool 'env JAVA_HOME=PATH nodetool' \
             names another"
        }
        FailureCause::JvmOption => {
            "its Java can't take an option: look at JAVA_TOOL_OPTIONS, jvm-clients.options and cassandra-env.sh \
             there, and at --jmx-args"
        }
        FailureCause::NoMemory => "there is no memory left for another JVM: make some free there",
        FailureCause::SmallHeap => {
            "its heap is too small: --nodetool 'env MAX_HEAP_SIZE=512M nodetool' gives it more"
        }
        FailureCause::NoClasses => {
            "is that a whole Cassandra? CASSANDRA_HOME and CASSANDRA_CONF say where (--nodetool 'env \
             CASSANDRA_HOME=PATH nodetool')"
        }
        FailureCause::NeedsRoot => {
            "--sudo runs everything on the nodes as root, --nodetool 'sudo nodetool' nodetool alone"
        }
        FailureCause::Sudo => {
            "let the login do that without a password: NOPASSWD in sudoers (visudo on the node)"
        }
        FailureCause::NeedsTerminal => "leave -t out of --nodetool: nodetool has no terminal",
        FailureCause::NoContainer => {
            "is it called so on every node? --nodetool names the container; `docker ps` lists them there"
        }
        FailureCause::ContainerStopped => "the container of --nodetool doesn't run: start it",
        FailureCause::DaemonDenied => {
            "the login may not do that: --nodetool 'sudo docker exec …', --sudo, or make it a member of the group \
             docker"
        }
        FailureCause::NoDaemon => {
            "does it run there, and listen where the login looks for it (DOCKER_HOST)?"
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
        | FailureCause::Usage => "see what it says",
    }
}
