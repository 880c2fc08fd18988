//! What helps where a nodetool gave no answer.
use crate::{Asked, Unread};
use quorate_ring::parse::Cause;

/// Where a word of the command line wasn't found.
pub(crate) fn of_missing(asked: &Asked, word: &str) -> String {
    let version = &asked.version;
    let must = match version.strip_prefix("ssh ") {
        Some(_) => {
            format!("make it findable for a login that isn't interactive: `{version}` must work")
        }
        None => format!("make it findable here: `{version}` must work"),
    };
    match asked.program.as_slice() {
        _ if asked.command == "cqlsh" => must,
        [first, ..] if first == word => format!("name it with --nodetool PATH, or {must}"),
        [first, ..] if asked.program.iter().any(|known| known == word) => {
            format!(
                "is {word} there, and executable, where {first} looks for it? `{version}` must work"
            )
        }
        _ => format!("`{version}` must work"),
    }
}

/// Where the answer can't be read.
pub(crate) fn of_unread(asked: &Asked, unread: Unread) -> String {
    let Asked { command, by_hand, version, .. } = asked;
    match unread {
        Unread::Empty => format!(
            "it printed nothing, and no error: does a wrapper keep its output back? see it: {by_hand}"
        ),
        Unread::Cut => {
            format!("the answer ends too early: try again, and see whether it is whole: {by_hand}")
        }
        Unread::Page => format!(
            "that is a page of a web server or a proxy, not nodetool's answer: what does --nodetool run there? {by_hand}"
        ),
        Unread::Foreign => {
            format!("that is no answer of {command}: what runs there? see it: {by_hand}")
        }
        Unread::Other => {
            format!("this version reads Cassandra 3.0 to 5.0; which one is it? {version}")
        }
    }
}

/// Where it failed for a reason that is known.
pub(crate) fn of_cause(asked: &Asked, cause: Cause) -> String {
    let see = |text: &str| format!("{text}; see it: {}", asked.by_hand);
    match (cause, &asked.user) {
        (Cause::Login, Some(user)) => format!(
            "is {user} right, and its password? --jmx-username, --jmx-password-file (a file here), \
             --jmx-passwordfile (one on the nodes)"
        ),
        (Cause::UnreadableFile, None) => format!("see what it says: {}", asked.by_hand),
        (Cause::Broken | Cause::NoMemory | Cause::NoClasses | Cause::Usage, _) => see(cure(cause)),
        _ => cure(cause).to_owned(),
    }
}

/// Of what nodetool and JMX say.
fn cure(cause: Cause) -> &'static str {
    match cause {
        Cause::Login => {
            "its JMX wants a login: --jmx-username NAME asks for the password, --jmx-password-file FILE reads it"
        }
        Cause::Rights => {
            "give the role readwrite in the node's jmxremote.access, or another one in --jmx-username"
        }
        Cause::Refused => {
            "Cassandra isn't running there, or its JMX listens elsewhere: --jmx-port PORT, --jmx-args '-h ADDRESS'"
        }
        Cause::Starting => "Cassandra is still starting there: try again in a moment",
        Cause::RmiUrl => {
            "newer Javas read such addresses strictly: --jmx-args '-Dcom.sun.jndi.rmiURLParsing=legacy' \
             (Cassandra 3.0.27, 3.11.13, 4.0.4 and 4.1 are the first that need no flag: CASSANDRA-17581)"
        }
        Cause::Broken => {
            "something lets it wait or cuts it off: a firewall, another program on that port (--jmx-port), a \
             Cassandra that hangs"
        }
        Cause::Tls => {
            "its JMX speaks TLS: --jmx-args --ssl, with the stores in ~/.cassandra/nodetool-ssl.properties of \
             whoever runs nodetool"
        }
        Cause::UnknownHost => {
            "a name isn't known where nodetool runs: add it to /etc/hosts there, or give an address: \
             --jmx-args '-h ADDRESS'"
        }
        Cause::UnreadableFile => {
            "the password's file must be there for nodetool, and readable: --jmx-passwordfile names one where \
             nodetool runs (inside the container, for its user), --jmx-password-file one here"
        }
        Cause::Usage => "does its nodetool know every word of --jmx-args?",
        Cause::NoJava
        | Cause::OtherJava
        | Cause::JvmOption
        | Cause::NoMemory
        | Cause::SmallHeap
        | Cause::NoClasses
        | Cause::NeedsRoot
        | Cause::Sudo
        | Cause::Terminal
        | Cause::NoContainer
        | Cause::ContainerStopped
        | Cause::DaemonDenied
        | Cause::NoDaemon => cure_of_launcher(cause),
    }
}

/// Of what Java, Cassandra's scripts, and programs before nodetool say.
fn cure_of_launcher(cause: Cause) -> &'static str {
    match cause {
        Cause::NoJava => {
            "a login that isn't interactive finds no Java: --nodetool 'env JAVA_HOME=PATH nodetool', or JAVA_HOME \
             in the node's cassandra.in.sh"
        }
        Cause::OtherJava => {
            "it runs under a Java that its Cassandra isn't made for: --nodetool 'env JAVA_HOME=PATH nodetool' \
             names another"
        }
        Cause::JvmOption => {
            "its Java can't take an option: look at JAVA_TOOL_OPTIONS, jvm-clients.options and cassandra-env.sh \
             there, and at --jmx-args"
        }
        Cause::NoMemory => "there is no memory left for another JVM: make some free there",
        Cause::SmallHeap => {
            "its heap is too small: --nodetool 'env MAX_HEAP_SIZE=512M nodetool' gives it more"
        }
        Cause::NoClasses => {
            "is that a whole Cassandra? CASSANDRA_HOME and CASSANDRA_CONF say where (--nodetool 'env \
             CASSANDRA_HOME=PATH nodetool')"
        }
        Cause::NeedsRoot => {
            "--sudo runs everything on the nodes as root, --nodetool 'sudo nodetool' nodetool alone"
        }
        Cause::Sudo => {
            "let the login do that without a password: NOPASSWD in sudoers (visudo on the node)"
        }
        Cause::Terminal => "leave -t out of --nodetool: nodetool has no terminal",
        Cause::NoContainer => {
            "is it called so on every node? --nodetool names the container; `docker ps` lists them there"
        }
        Cause::ContainerStopped => "the container of --nodetool doesn't run: start it",
        Cause::DaemonDenied => {
            "the login may not do that: --nodetool 'sudo docker exec …', --sudo, or make it a member of the group \
             docker"
        }
        Cause::NoDaemon => {
            "does it run there, and listen where the login looks for it (DOCKER_HOST)?"
        }
        // [`cure`] tells those.
        Cause::Login
        | Cause::Rights
        | Cause::Refused
        | Cause::Starting
        | Cause::RmiUrl
        | Cause::Broken
        | Cause::Tls
        | Cause::UnknownHost
        | Cause::UnreadableFile
        | Cause::Usage => "see what it says",
    }
}
