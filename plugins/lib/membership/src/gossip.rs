//! The state of single endpoints in a node's gossip.
use crate::{
    endpoint::{Endpoint, same},
    probe,
};
use quorate_lifecycle::beans::{self, BeanReader};
use quorate_sdk::{Failure, Host, NODETOOL_CALL, Node, NodeFacts, PeerScript, Script};

/// Long enough for a heartbeat, which rises every second, to reach an observer.
const HEARTBEAT_WAIT_MS: u64 = 5000;
/// JMX has gossip only as a whole, with about 600 bytes for each endpoint, and the journal keeps
/// every answer. In a larger ring, nodetool's output is filtered on the node instead.
const MAX_JMX_ENDPOINTS: u64 = 64;

/// One endpoint in `nodetool gossipinfo`. After a restart of the whole cluster, most fields of a
/// dead node are absent.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GossipState {
    /// `NORMAL`, `LEFT`, `hibernate`, `removing`, `removed`, …; empty if gossip has none.
    pub status: String,
    /// The time at which gossip drops an endpoint that has left, in milliseconds since 1970.
    pub expires_ms: Option<u64>,
    /// The host id.
    pub host_id: Option<String>,
    /// The size of the node's SSTables.
    pub load_bytes: Option<u64>,
    /// A number that rises with each start of the node.
    pub generation: Option<u64>,
    /// A number that rises while the node runs.
    pub heartbeat: Option<u64>,
    /// The address of another node that is replacing this one.
    pub replaced_by: Option<String>,
    /// The host id of the node that coordinates this one's removal.
    pub removed_by: Option<String>,
}

impl GossipState {
    /// Returns `true` if the endpoint was decommissioned, removed or assassinated.
    pub fn has_left(&self) -> bool {
        self.status == "LEFT" || self.status == "removed"
    }

    fn parse(lines: &[String], address: &str) -> Option<Self> {
        let entries = || lines.iter().filter_map(|line| line.split_once(' '));
        let (_, fields) = entries().find(|entry| same(entry.0, address))?;
        let replacement = entries().find(|entry| {
            status(entry.1).strip_prefix("BOOT_REPLACE,").is_some_and(|old| same(old, address))
        });
        let number = |name| field(fields, name)?.parse().ok();
        let remover = versioned(fields, "REMOVAL_COORDINATOR").and_then(|it| it.split_once(','));
        let mut status = status(fields).split(',');
        Some(Self {
            status: status.next().unwrap_or_default().into(),
            expires_ms: status.nth(1).and_then(|time| time.parse().ok()),
            host_id: versioned(fields, "HOST_ID").map(Into::into),
            load_bytes: versioned(fields, "LOAD")
                .and_then(|it| Some(it.parse::<f64>().ok()? as u64)),
            generation: number("generation"),
            heartbeat: number("heartbeat"),
            replaced_by: replacement.map(|entry| Endpoint::parse(entry.0).host),
            removed_by: remover.map(|(_, host_id)| host_id.into()),
        })
    }
}

fn field<'a>(fields: &'a str, name: &str) -> Option<&'a str> {
    fields.split(' ').find_map(|field| field.strip_prefix(name)?.strip_prefix(':'))
}

/// Returns the value of `NAME:VERSION:VALUE`.
fn versioned<'a>(fields: &'a str, name: &str) -> Option<&'a str> {
    Some(field(fields, name)?.split_once(':')?.1)
}

fn status(fields: &str) -> &str {
    versioned(fields, "STATUS_WITH_PORT").or(versioned(fields, "STATUS")).unwrap_or_default()
}

/// Reads several endpoints with one read of gossip on `peer`, which may be the run's node. An
/// endpoint that is not in its gossip is `None`.
///
/// # Errors
/// The peer cannot be reached, or nodetool fails.
pub fn states_of<H: Host + Script + PeerScript>(
    node: &Node<H>,
    peer: &NodeFacts,
    addresses: &[&str],
) -> Result<Vec<Option<GossipState>>, Failure> {
    let lines = read_lines(node, peer, addresses)?;
    Ok(addresses.iter().map(|address| GossipState::parse(&lines, address)).collect())
}

fn read_lines<H: Host + Script + PeerScript>(
    node: &Node<H>,
    peer: &NodeFacts,
    addresses: &[&str],
) -> Result<Vec<String>, Failure> {
    if let Some(lines) = read_over_jmx(BeanReader::peer(node, &peer.key)) {
        return Ok(lines);
    }
    let wanted: Vec<_> = addresses.iter().map(|it| Endpoint::parse(it).java_host()).collect();
    probe::on(node, peer, "nodetool gossipinfo", &["gossip", &wanted.join(" "), NODETOOL_CALL])
}

fn read_over_jmx(reader: BeanReader<'_>) -> Option<Vec<String>> {
    reader.endpoint_count().filter(|count| *count <= MAX_JMX_ENDPOINTS)?;
    let lines = endpoint_lines(&reader.text(beans::FAILURE_DETECTOR, "AllEndpointStates")?);
    // Text that is no gossip must not show every endpoint as gone.
    lines.iter().any(|line| field(line, "generation").is_some()).then_some(lines)
}

/// Turns the text of `gossipinfo` into a line for each endpoint, like those of `probe.sh`.
fn endpoint_lines(text: &str) -> Vec<String> {
    let mut lines = Vec::<String>::new();
    for row in text.lines() {
        if row.contains('/') && !row.contains(' ') {
            lines.push(Endpoint::parse(row).java_host());
        } else if let Some(line) = lines.last_mut().filter(|_| row.starts_with(' ')) {
            line.extend([" ", &row.trim_start().replace(' ', "\t")]);
        }
    }
    lines
}

/// The place that an endpoint's snitch has announced.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct GossipLocation {
    /// The data center.
    pub data_center: String,
    /// The rack.
    pub rack: String,
    /// The rest of the endpoint's state.
    pub state: GossipState,
}

/// Reads an endpoint's place from `peer`. Returns `None` if its gossip has none yet.
///
/// # Errors
/// Those of [`states_of`].
pub fn location_of<H: Host + Script + PeerScript>(
    node: &Node<H>,
    peer: &NodeFacts,
    address: &str,
) -> Result<Option<GossipLocation>, Failure> {
    let lines = read_lines(node, peer, &[address])?;
    let mut entries = lines.iter().filter_map(|line| line.split_once(' '));
    Ok(entries.find(|entry| same(entry.0, address)).and_then(|(_, fields)| {
        Some(GossipLocation {
            data_center: versioned(fields, "DC")?.replace('\t', " "),
            rack: versioned(fields, "RACK")?.replace('\t', " "),
            state: GossipState::parse(&lines, address)?,
        })
    }))
}

/// Reads one endpoint, like [`states_of`].
///
/// # Errors
/// Those of [`states_of`].
pub fn state_of<H: Host + Script + PeerScript>(
    node: &Node<H>,
    peer: &NodeFacts,
    address: &str,
) -> Result<Option<GossipState>, Failure> {
    Ok(states_of(node, peer, &[address])?.pop().flatten())
}

/// Returns the load that a node, which may be dead, last reported to `peer`.
///
/// # Errors
/// Those of [`states_of`].
pub fn load_bytes<H: Host + Script + PeerScript>(
    node: &Node<H>,
    peer: &NodeFacts,
    of: &NodeFacts,
) -> Result<Option<u64>, Failure> {
    Ok(state_of(node, peer, &of.address)?.and_then(|state| state.load_bytes))
}

/// Waits five seconds. Returns `true` if `peer` has had a heartbeat since `before`.
///
/// # Errors
/// Those of [`states_of`].
pub fn has_new_heartbeat<H: Host + Script + PeerScript>(
    node: &Node<H>,
    peer: &NodeFacts,
    address: &str,
    before: &GossipState,
) -> Result<bool, Failure> {
    node.sleep_ms(HEARTBEAT_WAIT_MS);
    // An assassination raises the generation too.
    let now = state_of(node, peer, address)?.filter(|state| !state.has_left());
    Ok(now.is_some_and(|it| (it.generation, it.heartbeat) != (before.generation, before.heartbeat)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[cfg(target_os = "linux")]
    fn whole_text_gives_the_states_of_the_script() {
        let samples = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/cassandra/samples");
        for (sample, address) in [
            ("3.11.17/normal", "127.0.0.2"),
            ("4.1.9/left_and_stopped", "127.0.0.5"),
            ("5.0.4/replacing", "127.0.0.4"),
        ] {
            let path = format!("{sample}/gossipinfo.txt");
            let output = probe::tests::run(&["gossip", address], &format!("cat {path}")).unwrap();
            let filtered = Vec::from_iter(output.lines().map(|line| line[2..].to_owned()));
            let text = std::fs::read_to_string(format!("{samples}/{path}")).unwrap();
            let expected = GossipState::parse(&filtered, address).unwrap();
            assert_eq!(GossipState::parse(&endpoint_lines(&text), address), Some(expected));
        }
        let lines = endpoint_lines("db/[0:0:0:0:0:0:0:1]:7000\n  DC:1:us east\n");
        assert_eq!(lines, ["0:0:0:0:0:0:0:1 DC:1:us\teast"]);
    }

    #[test]
    fn parses_status_load_and_replacement() {
        let lines = [
            "192.0.2.1 STATUS:1:NORMAL,5 STATUS_WITH_PORT:9:LEFT,-5,1700 LOAD:3:1.25E10",
            "0:0:0:0:0:0:0:2 generation:0 heartbeat:7 HOST_ID:2:id2",
            "0:0:0:0:0:0:0:3 STATUS_WITH_PORT:9:BOOT_REPLACE,[0:0:0:0:0:0:0:2]:7000",
        ]
        .map(String::from);
        let left = GossipState::parse(&lines, "192.0.2.1").unwrap();
        assert!(left.has_left() && left.replaced_by.is_none());
        assert_eq!((left.expires_ms, left.load_bytes), (Some(1700), Some(12_500_000_000)));
        let dead = GossipState::parse(&lines, "::2").unwrap();
        assert_eq!((dead.status.as_str(), dead.heartbeat), ("", Some(7)));
        assert_eq!([dead.host_id.unwrap(), dead.replaced_by.unwrap()], ["id2", "::3"]);
        assert_eq!(GossipState::parse(&lines, "192.0.2.9"), None);
    }
}
