//! Measures a node's requests as the difference of two reads of its counters.
//!
//! Cassandra's percentiles would not do: they decay for minutes, and read as perfect on a node that
//! has just started.
use quorate_sdk::{Failure, Host, Jmx, JmxOptions, Node};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The beans that [`measure`] reads.
pub(crate) const BEANS: [&str; 2] = [
    "org.apache.cassandra.metrics:type=ClientRequest,*",
    "org.apache.cassandra.metrics:type=Table,name=*Latency",
];

/// The requests that a node coordinates for clients: their name, and their scope in JMX.
const CLIENT_KINDS: [(&str, &str); 5] = [
    ("reads", "Read"),
    ("writes", "Write"),
    ("range reads", "RangeSlice"),
    ("serial reads", "CASRead"),
    ("conditional writes", "CASWrite"),
];

/// A node's work as a replica. Quorums and the dynamic snitch may hide a slow one from clients.
const REPLICA_KINDS: [(&str, &str); 2] = [("replica reads", "Read"), ("replica writes", "Write")];

const CLIENT_COUNTERS: [&str; 5] =
    ["Latency", "TotalLatency", "Timeouts", "Unavailables", "Failures"];

/// The requests of one kind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Requests {
    pub(crate) count: u64,
    /// The sum of their latencies.
    pub(crate) micros: u64,
    pub(crate) errors: u64,
}

impl Requests {
    /// Returns 0 without a request.
    pub(crate) fn mean_ms(self) -> f64 {
        self.micros as f64 / self.count.max(1) as f64 / 1000.0
    }

    pub(crate) fn error_percent(self) -> f64 {
        100.0 * self.errors as f64 / self.count.max(self.errors).max(1) as f64
    }

    /// Returns `None` if a counter has gone back.
    fn since(self, earlier: Self) -> Option<Self> {
        Some(Self {
            count: self.count.checked_sub(earlier.count)?,
            micros: self.micros.checked_sub(earlier.micros)?,
            errors: self.errors.checked_sub(earlier.errors)?,
        })
    }
}

/// A node's requests by the name of their kind.
pub(crate) type Traffic = BTreeMap<String, Requests>;

/// Returns the number of requests that the node has coordinated.
pub(crate) fn client_requests(traffic: &Traffic) -> u64 {
    CLIENT_KINDS.iter().filter_map(|(kind, _)| traffic.get(*kind)).map(|it| it.count).sum()
}

fn read_counters<H: Host + Jmx>(node: &Node<H>) -> Result<Traffic, Failure> {
    let domain = "org.apache.cassandra.metrics";
    let client = CLIENT_KINDS.map(|(kind, scope)| {
        let bean = |name| format!("{domain}:type=ClientRequest,scope={scope},name={name}");
        (kind, CLIENT_COUNTERS.map(bean).to_vec())
    });
    let replica = REPLICA_KINDS.map(|(kind, prefix)| {
        let bean = |name| format!("{domain}:type=Table,name={prefix}{name}");
        (kind, ["Latency", "TotalLatency"].map(bean).to_vec())
    });
    let kinds = Vec::from_iter(client.into_iter().chain(replica));
    let beans = kinds.iter().flat_map(|(_, beans)| beans);
    let wanted = Vec::from_iter(beans.map(|bean| (bean.as_str(), "Count")));
    let mut values = node.host().read_attributes(&wanted, &JmxOptions::default())?.into_iter();
    let (mut traffic, mut has_beans) = (Traffic::new(), false);
    for (kind, beans) in &kinds {
        let mut counts = Vec::new();
        for (bean, value) in beans.iter().zip(&mut values) {
            has_beans |= value.is_ok();
            counts.push(match value {
                // Cassandra registers the beans of client requests at the first such request.
                Err(error) if error.code == "no-bean" => 0,
                value => value?.as_u64().ok_or_else(|| {
                    Failure::new("jmx", format!("the count of {bean} is no number"))
                })?,
            });
        }
        if let [count, micros, ref errors @ ..] = counts[..] {
            traffic.insert((*kind).into(), Requests { count, micros, errors: errors.iter().sum() });
        }
    }
    match has_beans {
        true => Ok(traffic),
        false => Err(Failure::new("no-bean", "the node has no metrics of requests")),
    }
}

/// Returns the node's requests of the next `window_ms`. Kinds without any are left out.
pub(crate) fn measure<H: Host + Jmx>(node: &Node<H>, window_ms: u64) -> Result<Traffic, Failure> {
    let first = read_counters(node)?;
    node.sleep_ms(window_ms);
    let mut traffic = Traffic::new();
    for (kind, last) in read_counters(node)? {
        let requests = last.since(first.get(&kind).copied().unwrap_or_default());
        let requests = requests.ok_or_else(|| {
            Failure::new("restarted", "Cassandra restarted during the measurement")
        })?;
        traffic.extend((requests != Requests::default()).then_some((kind, requests)));
    }
    Ok(traffic)
}
