//! What a node was asked, and how a person asks the same.
use crate::NodetoolCall;
use quorate_ports::NodeHost;

/// What was asked, and how a person asks the same.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Asked {
    /// The node.
    pub host: String,
    /// The command, without what stands before it: `nodetool status`, `cqlsh`.
    pub command: String,
    /// The program, or the command line that ends in it.
    pub(crate) program: Vec<String>,
    /// The JMX user that was given.
    pub(crate) user: Option<String>,
    /// What a person types to see the same.
    pub(crate) by_hand: String,
    /// The same for the program's version.
    pub(crate) version: String,
}

/// What an answer that can't be read looks like.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unread {
    /// Nothing came.
    Empty,
    /// It ends too early.
    Cut,
    /// A page of a web server or a proxy.
    Page,
    /// Nothing of it is an answer.
    Foreign,
    /// An answer, of another version perhaps.
    Other,
}

impl Asked {
    pub(crate) fn nodetool(call: &NodetoolCall, target: &NodeHost, args: &[&str]) -> Box<Self> {
        let host = &target.host;
        Box::new(Self {
            host: host.clone(),
            command: format!("nodetool {}", args.join(" ")),
            program: call.program.clone(),
            user: call.user.as_ref().map(|user| user.name.clone()),
            by_hand: call.by_hand(host, args),
            version: call.by_hand(host, &["version"]),
        })
    }

    pub(crate) fn cqlsh(call: &NodetoolCall, target: &NodeHost) -> Box<Self> {
        let (host, program) = (&target.host, call.cqlsh());
        let version = [program.as_slice(), &["--version".into()]].concat();
        Box::new(Self {
            host: host.clone(),
            command: "cqlsh".into(),
            by_hand: call.typed(host, &program),
            version: call.typed(host, &version),
            user: None,
            program,
        })
    }

    /// What helps where no answer comes.
    pub(crate) fn late_hint(&self) -> String {
        format!("see what keeps it: {}; --nodetool-timeout gives it longer", self.by_hand)
    }

    /// The command's own word: `status`, `cqlsh`.
    pub(crate) fn word(&self) -> &str {
        let mut words = self.command.split(' ');
        let first = words.next().unwrap_or_default();
        words.next().unwrap_or(first)
    }
}
