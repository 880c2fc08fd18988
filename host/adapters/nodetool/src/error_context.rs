//! Describes one call of nodetool or cqlsh for error messages and hints.
use crate::NodetoolCall;
use quorate_ports::NodeHost;

/// One call of nodetool or cqlsh, and the command with which the operator can repeat it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Invocation {
    /// The node.
    pub host: String,
    /// The command, without what stands before it: `nodetool status`, `cqlsh`.
    pub command: String,
    /// The program, or the command line that ends in it.
    pub(crate) program: Vec<String>,
    /// The JMX user that was given.
    pub(crate) user: Option<String>,
    /// The command line that repeats the call by hand.
    pub(crate) manual_command: String,
    /// The command line that prints the program's version.
    pub(crate) version_command: String,
}

/// Classification of output that cannot be parsed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UnreadableKind {
    /// No output.
    Empty,
    /// It ends too early.
    Truncated,
    /// A page of a web server or a proxy.
    WebPage,
    /// Output that has nothing to do with the command.
    Unrelated,
    /// An answer, of another version perhaps.
    UnknownFormat,
}

impl Invocation {
    pub(crate) fn nodetool(call: &NodetoolCall, target: &NodeHost, args: &[&str]) -> Box<Self> {
        let host = &target.host;
        Box::new(Self {
            host: host.clone(),
            command: format!("nodetool {}", args.join(" ")),
            program: call.program.clone(),
            user: call.user.as_ref().map(|user| user.name.clone()),
            manual_command: call.manual_command(host, args),
            version_command: call.manual_command(host, &["version"]),
        })
    }

    pub(crate) fn cqlsh(call: &NodetoolCall, target: &NodeHost) -> Box<Self> {
        let (host, program) = (&target.host, call.cqlsh_argv());
        let version = [program.as_slice(), &["--version".into()]].concat();
        Box::new(Self {
            host: host.clone(),
            command: "cqlsh".into(),
            manual_command: call.shell_line(host, &program),
            version_command: call.shell_line(host, &version),
            user: None,
            program,
        })
    }

    /// Returns the hint for a call that timed out.
    pub(crate) fn timeout_hint(&self) -> String {
        format!("raise --nodetool-timeout, or find out why this is slow: {}", self.manual_command)
    }

    /// Returns the subcommand, such as `status`, or `cqlsh`.
    pub(crate) fn subcommand(&self) -> &str {
        let mut words = self.command.split(' ');
        let first = words.next().unwrap_or_default();
        words.next().unwrap_or(first)
    }
}
