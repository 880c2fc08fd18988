//! A trial as text: a cluster, and one action in each line.
use quorate_sim::SimRelease;
use std::fmt;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Script {
    pub nodes: usize,
    pub version: SimRelease,
    pub actions: Vec<Action>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Actor {
    A,
    B,
    /// An operator who works through the server.
    Server,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    Run(Actor, String, Hold),
    /// Runs a command line only if quorate has printed it.
    Follow(Actor, String),
    /// Kills the actor's processes. A server starts again.
    Crash(Actor),
    Schedule(String),
    Heal,
    Release,
    ByHand(Event, usize),
}

/// The step at which a job waits until [`Action::Release`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Hold {
    Never,
    At(String, usize),
    /// After this many steps. The trial records the step's name.
    After(usize),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event {
    Kill,
    Boot,
    SwitchOff,
    SwitchOn,
    SwapDisk,
    CopyFiles,
    RewriteConfiguration,
    Truncate,
    HoursPass,
    DaysPass,
}

pub const EVENTS: [(Event, &str); 10] = [
    (Event::Kill, "Cassandra dies on @N"),
    (Event::Boot, "Cassandra starts at boot on @N"),
    (Event::SwitchOff, "@N is switched off"),
    (Event::SwitchOn, "@N is switched on"),
    (Event::SwapDisk, "@N gets an empty disk"),
    (Event::CopyFiles, "@N has its files copied to a new disk"),
    (Event::RewriteConfiguration, "@N gets its first configuration back"),
    (Event::Truncate, "the table is truncated"),
    (Event::HoursPass, "four hours pass"),
    (Event::DaysPass, "eleven days pass"),
];

const ACTORS: [(Actor, &str); 3] =
    [(Actor::A, "A"), (Actor::B, "B"), (Actor::Server, "the server")];

/// Replaces `@N` with a node.
pub fn on_node(text: &str, node: usize) -> String {
    text.replace("@N", &format!("@{node}"))
}

impl Action {
    pub fn parse(line: &str) -> Self {
        let mut events = EVENTS.iter().flat_map(|event| (0..10).map(move |node| (event, node)));
        if let Some(((event, _), node)) = events.find(|(it, node)| on_node(it.1, *node) == line) {
            return Self::ByHand(*event, node);
        }
        if line == "the held step goes on" {
            return Self::Release;
        }
        let by = |(actor, name): &(Actor, &str)| Some((*actor, line.strip_prefix(name)?));
        // A line without an actor has no verb either.
        let (actor, rest) = ACTORS.iter().find_map(by).unwrap_or((Actor::A, ""));
        let (verb, command) = rest.split_once(": quorate ").unwrap_or((rest, ""));
        match (verb, verb.strip_prefix(" runs until ").and_then(|at| at.split_once(" on @"))) {
            (_, Some((step, node))) => {
                Self::Run(actor, command.into(), Hold::At(step.into(), node.parse().unwrap()))
            }
            (" runs", _) => Self::Run(actor, command.into(), Hold::Never),
            (" follows the hint", _) => Self::Follow(actor, command.into()),
            (" crashes", _) => Self::Crash(actor),
            (" schedules", _) => Self::Schedule(command.into()),
            (" heals", _) => Self::Heal,
            _ => panic!("`{line}` is not an action; see the lines in harm/script.rs"),
        }
    }
}

impl Script {
    /// Reads a script. Lines that begin with `#` are comments.
    pub fn parse(text: &str) -> Self {
        let mut lines = text.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
        let (nodes, version) = lines.next().unwrap().split_once(" nodes of Cassandra ").unwrap();
        let actions = lines.map(Action::parse).collect();
        Self { nodes: nodes.parse().unwrap(), version: version.parse().unwrap(), actions }
    }
}

impl fmt::Display for Actor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(ACTORS.iter().find(|(actor, _)| actor == self).unwrap().1)
    }
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Run(actor, line, Hold::At(step, node)) => {
                write!(f, "{actor} runs until {step} on @{node}: quorate {line}")
            }
            Self::Run(actor, line, _) => write!(f, "{actor} runs: quorate {line}"),
            Self::Follow(actor, line) => write!(f, "{actor} follows the hint: quorate {line}"),
            Self::Crash(actor) => write!(f, "{actor} crashes"),
            Self::Schedule(line) => write!(f, "the server schedules: quorate {line}"),
            Self::Heal => f.write_str("the server heals"),
            Self::Release => f.write_str("the held step goes on"),
            Self::ByHand(event, node) => {
                f.write_str(&on_node(EVENTS.iter().find(|it| it.0 == *event).unwrap().1, *node))
            }
        }
    }
}

impl fmt::Display for Script {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{} nodes of Cassandra {}", self.nodes, self.version)?;
        self.actions.iter().try_for_each(|action| writeln!(f, "{action}"))
    }
}
