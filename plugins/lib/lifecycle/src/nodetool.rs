//! Typed readers of nodetool's outputs, for the bundled commands. An output that a reader does not
//! recognise is an error or `None`, and never an empty answer.
//!
//! `nodetool.sh` has the readers that run on the node. Shell scripts call those directly.
use quorate_sdk::{Call, Failure, Host, NODETOOL_CALL, Node, Nodetool, OnLost, PeerScript, Script};

/// Returns the script that passes the rows of a reader in `nodetool.sh` through an awk program.
macro_rules! script {
    ($reader:literal, $program:literal) => {
        concat!(
            "#!/bin/sh\n# C* impact: none\n",
            include_str!("nodetool.sh"),
            concat!("rows=$(", $reader, " \"$@\") || exit\n"),
            concat!("printf '%s\\n' \"$rows\" | awk '", $program, "'\n"),
        )
    };
}

const STATES: &str = script!(
    "read_status",
    r#"!count[$1]++ { first[$1] = $2 } END { for (it in count) print it, count[it], first[it] }"#
);
const TABLES: &str = script!("read_tables", "$2 !~ /[.]/");

/// A Cassandra that hangs may accept a JMX connection and never answer.
const STATUS_TIMEOUT_MS: u64 = 300_000;

fn unreadable(command: &str) -> Failure {
    Failure::new("nodetool", format!("cannot read the output of nodetool {command}"))
}

fn ask(node: &Node<impl Host + Nodetool>, command: &str) -> Result<String, Failure> {
    node.nodetool([command]).on_lost(OnLost::Again).internal().check()?.stdout.text()
}

/// Runs a script on the run's node.
fn own<'a>(node: &'a Node<impl Host + Script>, script: &str) -> Call<'a> {
    node.script(script, [NODETOOL_CALL]).on_lost(OnLost::Again).internal()
}

/// Parses a script's rows, of which there must be one. The node's shell may print other lines.
fn rows<T>(
    call: Call<'_>,
    command: &str,
    parse: fn(&[&str]) -> Option<T>,
) -> Result<Vec<T>, Failure> {
    let text = call.titled(format!("nodetool {command}")).check()?.stdout.text()?;
    let rows = text.lines().filter_map(|line| parse(&Vec::from_iter(line.split(' '))));
    Some(Vec::from_iter(rows)).filter(|rows| !rows.is_empty()).ok_or_else(|| unreadable(command))
}

/// The states in `nodetool status`, such as `UN`, each with its number of nodes and one address.
pub struct RingStates(Vec<(String, usize, String)>);

impl RingStates {
    pub fn ask(node: &Node<impl Host + Script>) -> Result<Self, Failure> {
        Self::read(own(node, STATES))
    }

    /// Asks the node with this key, without an action.
    pub fn ask_peer(node: &Node<impl Host + PeerScript>, key: &str) -> Result<Self, Failure> {
        Self::read(node.peer_script(key, STATES, [NODETOOL_CALL]))
    }

    fn read(call: Call<'_>) -> Result<Self, Failure> {
        let parse = |row: &[&str]| match *row {
            [state, count, address] => Some((state.into(), count.parse().ok()?, address.into())),
            _ => None,
        };
        rows(call.timeout_ms(Some(STATUS_TIMEOUT_MS)), "status", parse).map(Self)
    }

    pub fn count(&self, matches: fn(&str) -> bool) -> usize {
        self.0.iter().filter(|(state, ..)| matches(state)).map(|(_, count, _)| count).sum()
    }

    /// Returns `ADDRESS is STATE` for one node whose state matches.
    pub fn describe_one(&self, matches: fn(&str) -> bool) -> Option<String> {
        let (state, _, address) = self.0.iter().find(|(state, ..)| matches(state))?;
        Some(format!("{address} is {state}"))
    }
}

/// A table or a view in `nodetool tablestats`.
pub struct TableStats {
    pub keyspace: String,
    pub name: String,
    /// The size of its live SSTables.
    pub bytes: u64,
    /// The repaired share of those bytes; 0 if it is not shown.
    pub percent_repaired: f64,
    /// It has time windows, which only 5.0 and later show.
    pub is_twcs: bool,
    /// The number of its live SSTables; 0 if it is not shown.
    pub sstables: u64,
    /// The size of its largest partition in an SSTable; 0 if it is not shown.
    pub max_partition_bytes: u64,
    /// The most tombstones in one read of the last five minutes; 0 if they are not shown.
    pub max_tombstones: u64,
}

impl TableStats {
    pub fn ask(node: &Node<impl Host + Script>) -> Result<Vec<Self>, Failure> {
        rows(own(node, TABLES), "tablestats", Self::parse)
    }

    pub fn ask_peer(node: &Node<impl Host + PeerScript>, key: &str) -> Result<Vec<Self>, Failure> {
        rows(node.peer_script(key, TABLES, [NODETOOL_CALL]), "tablestats", Self::parse)
    }

    fn parse(row: &[&str]) -> Option<Self> {
        let [keyspace, name, bytes, percent, twcs, sstables, partition, tombstones] = *row else {
            return None;
        };
        let percent = percent.parse().ok().filter(|percent| (0.0..=100.0).contains(percent));
        Some(Self {
            keyspace: keyspace.into(),
            name: name.into(),
            bytes: bytes.parse().ok()?,
            percent_repaired: percent.unwrap_or(0.0),
            is_twcs: twcs == "1",
            sstables: sstables.parse().ok()?,
            max_partition_bytes: partition.parse().ok()?,
            max_tombstones: tombstones.parse().ok()?,
        })
    }
}

/// The output of `nodetool info`. A method returns `None` if that lacks its lines.
pub struct NodeInfo(pub String);

impl NodeInfo {
    /// Returns the host id and the tokens. Only `info -T` on a member of the ring shows those.
    pub fn identity(&self) -> Option<(String, Vec<String>)> {
        let tokens = Vec::from_iter(values(&self.0, "Token").map(String::from));
        // A node without tokens prints a sentence in their place.
        let has_joined = !tokens.is_empty() && !tokens.iter().any(|token| token.contains(' '));
        has_joined.then_some((self.value("ID")?.into(), tokens))
    }

    /// Returns the data center and the rack.
    pub fn location(&self) -> Option<(String, String)> {
        Some((self.value("Data Center")?.into(), self.value("Rack")?.into()))
    }

    pub(crate) fn uptime_s(&self) -> Option<u64> {
        self.value("Uptime (seconds)")?.parse().ok()
    }

    /// Returns `true` only if the node is shown to gossip and to take clients.
    pub(crate) fn shows_serving(&self) -> bool {
        ["Gossip active", "Native Transport active"].iter().all(|it| self.value(it) == Some("true"))
    }

    fn value<'a>(&'a self, name: &'a str) -> Option<&'a str> {
        values(&self.0, name).next()
    }
}

/// Returns the values of the lines `NAME : VALUE`.
fn values<'a>(text: &'a str, name: &'a str) -> impl Iterator<Item = &'a str> {
    let pairs = text.lines().filter_map(|line| line.split_once(':'));
    pairs.filter(move |(key, _)| key.trim() == name).map(|(_, value)| value.trim())
}

/// Returns the release that runs, as nodetool spells it. A failed nodetool has the code `exit`.
pub fn release_version(node: &Node<impl Host + Nodetool>) -> Result<String, Failure> {
    let output = ask(node, "version")?;
    let version = values(&output, "ReleaseVersion").next();
    version.map(String::from).ok_or_else(|| unreadable("version"))
}

/// Returns `true` if `nodetool compactionstats` shows a task of this kind, such as `Scrub`.
pub fn has_task(node: &Node<impl Host + Nodetool>, kind: &str) -> Result<bool, Failure> {
    let output = ask(node, "compactionstats")?;
    if !output.lines().any(|line| line.starts_with("pending tasks")) {
        return Err(unreadable("compactionstats"));
    }
    Ok(output.lines().any(|row| row.split_whitespace().nth(1) == Some(kind)))
}

#[cfg(test)]
mod tests;
