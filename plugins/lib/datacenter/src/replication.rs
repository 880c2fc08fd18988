//! Reads and changes the replication of keyspaces over CQL.
use quorate_sdk::{
    Condition, Cql, CqlChange, CqlOptions, CqlRows, Failure, Host, Node,
    cql::{quote_name, quote_string},
};
use std::collections::BTreeMap;

/// The keyspace of roles and permissions.
pub const AUTH: &str = "system_auth";
/// Cassandra's own keyspaces that have replicas.
pub const SYSTEM: [&str; 3] = [AUTH, "system_distributed", "system_traces"];

const NETWORK_TOPOLOGY: &str = "NetworkTopologyStrategy";
const SELECT: &str =
    "SELECT keyspace_name, durable_writes, replication FROM system_schema.keyspaces";
const SCHEMA_TIMEOUT_MS: u64 = 300_000;
const MAX_TRIES: u32 = 12;
const RETRY_MS: u64 = 5000;

/// The replication of one keyspace.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Replication {
    /// The keyspace's name, without quotes.
    pub keyspace: String,
    /// The strategy, without Cassandra's package name.
    pub class: String,
    /// The strategy's options as Cassandra stores them. `3/1` has one transient replica.
    pub options: BTreeMap<String, String>,
    /// The keyspace's `durable_writes`.
    pub durable_writes: bool,
}

impl Replication {
    /// Reads a keyspace's `replication` map, which has no `durable_writes`: that becomes `true`.
    /// Returns `None` if the map has no class.
    pub fn from_map(keyspace: &str, mut options: BTreeMap<String, String>) -> Option<Self> {
        let class = options.remove("class")?.replace("org.apache.cassandra.locator.", "");
        Some(Self { keyspace: keyspace.into(), class, options, durable_writes: true })
    }

    /// Returns `true` for `NetworkTopologyStrategy`.
    pub fn is_per_data_center(&self) -> bool {
        self.class == NETWORK_TOPOLOGY
    }

    /// Returns `true` for the keyspaces of [`SYSTEM`].
    pub fn is_system(&self) -> bool {
        SYSTEM.contains(&self.keyspace.as_str())
    }

    /// Returns the replicas in a data center, transient ones included. Other strategies have 0.
    pub fn factor(&self, data_center: &str) -> usize {
        self.number(data_center).filter(|_| self.is_per_data_center()).unwrap_or(0)
    }

    /// Returns the factor of `SimpleStrategy`, or `None` for another strategy.
    pub fn simple_factor(&self) -> Option<usize> {
        self.number("replication_factor").filter(|_| self.class == "SimpleStrategy")
    }

    fn number(&self, option: &str) -> Option<usize> {
        self.options.get(option)?.split('/').next()?.trim().parse().ok()
    }

    /// Sets one data center's factor. Any other strategy becomes `NetworkTopologyStrategy`.
    #[must_use]
    pub fn with(mut self, data_center: &str, factor: usize) -> Self {
        if !self.is_per_data_center() {
            self.class = NETWORK_TOPOLOGY.into();
            self.options.clear();
        }
        self.options.insert(data_center.into(), factor.to_string());
        self
    }

    /// Removes a data center. Other strategies are unchanged.
    #[must_use]
    pub fn without(mut self, data_center: &str) -> Self {
        if self.is_per_data_center() {
            self.options.remove(data_center);
        }
        self
    }

    /// Returns the `ALTER KEYSPACE` that sets this replication.
    pub fn statement(&self) -> String {
        let mut map = format!("'class': {}", quote_string(&self.class));
        for (name, value) in &self.options {
            map += &format!(", {}: {}", quote_string(name), quote_string(value));
        }
        format!("ALTER KEYSPACE {} WITH replication = {{{map}}}", quote_name(&self.keyspace))
    }

    /// Describes the steps of a change of strategy that moves replicas. `alter` is the text for
    /// the step that sets this replication. The cleanup keeps deleted rows from returning.
    pub fn conversion_steps(&self, alter: &str) -> String {
        let name = &self.keyspace;
        let risk = match name == AUTH {
            true => "logins can fail, and no node may start,",
            false => "reads can miss rows",
        };
        format!(
            "take a backup, check the free space and pause the writes. Then run `quorate repair \
             --table {name}`, `quorate cleanup --table {name}`, {alter} and the repair again; \
             {risk} until it ends"
        )
    }
}

/// Reads all keyspaces except each node's local ones, ordered by name.
///
/// # Errors
/// The query fails, or its answer has another shape.
pub fn read(node: &Node<impl Host + Cql>, via: &CqlOptions) -> Result<Vec<Replication>, Failure> {
    select(node, via, SELECT)
}

/// Reads one keyspace. Returns `None` if it does not exist, or is local to each node.
///
/// # Errors
/// Those of [`read`].
pub fn read_one(
    node: &Node<impl Host + Cql>,
    via: &CqlOptions,
    keyspace: &str,
) -> Result<Option<Replication>, Failure> {
    let query = format!("{SELECT} WHERE keyspace_name = {}", quote_string(keyspace));
    Ok(select(node, via, &query)?.pop())
}

/// Applies `change` to a keyspace's present replication, and waits until the schema has spread.
/// Returns `false` if there was nothing to change, or the keyspace does not exist.
///
/// # Errors
/// Cassandra refuses the statement, or the nodes do not agree on the schema.
pub fn alter(
    node: &Node<impl Host + Cql + CqlChange>,
    via: &CqlOptions,
    keyspace: &str,
    change: impl FnOnce(Replication) -> Replication,
) -> Result<bool, Failure> {
    // The statement replaces the whole map, so an older reading could undo somebody's change.
    let Some(old) = read_one(node, via, keyspace)? else { return Ok(false) };
    let new = change(old.clone());
    if new != old {
        execute(node, via, &new.statement())?;
        node.info(&new.statement());
    }
    // An earlier attempt may have made the change, and failed in this wait.
    await_schema(node)?;
    Ok(new != old)
}

/// Proves that the login may alter a keyspace, with a statement that leaves it as it is.
///
/// # Errors
/// Cassandra refuses the statement.
pub fn check_alterable(
    node: &Node<impl Host + CqlChange>,
    via: &CqlOptions,
    keyspace: &Replication,
) -> Result<(), Failure> {
    let (name, durable) = (quote_name(&keyspace.keyspace), keyspace.durable_writes);
    execute(node, via, &format!("ALTER KEYSPACE {name} WITH durable_writes = {durable}"))
}

/// Waits until the run's node shows that all nodes agree on the schema.
///
/// # Errors
/// They do not agree within five minutes.
pub fn await_schema(node: &Node<impl Host>) -> Result<(), Failure> {
    node.wait(Condition::SchemaAgreed {}, Some(SCHEMA_TIMEOUT_MS)).map(drop)
}

fn execute(
    node: &Node<impl Host + CqlChange>,
    via: &CqlOptions,
    statement: &str,
) -> Result<(), Failure> {
    let result = retrying(node, &|| Ok(node.host().execute(statement, via)?));
    result.map(drop).map_err(|failure| failure.because(statement))
}

fn select(
    node: &Node<impl Host + Cql>,
    via: &CqlOptions,
    query: &str,
) -> Result<Vec<Replication>, Failure> {
    let via = CqlOptions { consistency: Some("ONE".into()), ..via.clone() };
    retrying(node, &|| Ok(node.host().query(query, &via)?))
        .and_then(|rows| parse(&rows).ok_or_else(|| Failure::new("cql", "unexpected columns")))
        .map_err(|failure| failure.because("cannot read system_schema.keyspaces"))
}

/// Repeats a call after a timeout, and while gossip has a node that has just joined or left.
fn retrying(
    node: &Node<impl Host>,
    call: &dyn Fn() -> Result<CqlRows, Failure>,
) -> Result<CqlRows, Failure> {
    for _ in 1..MAX_TRIES {
        match call() {
            Err(it)
                if it.code == "cql-unavailable" || it.message.contains("not in normal state") =>
            {
                node.sleep_ms(RETRY_MS);
            }
            result => return result,
        }
    }
    call()
}

fn parse(rows: &CqlRows) -> Option<Vec<Replication>> {
    let mut keyspaces: Vec<Replication> = Vec::new();
    for row in &rows.rows {
        let [name, durable_writes, map] = row.as_slice() else { return None };
        let mut options = BTreeMap::new();
        for (key, value) in map.as_object()? {
            options.insert(key.clone(), value.as_str()?.to_owned());
        }
        let durable_writes = durable_writes.as_bool()?;
        let found =
            Replication { durable_writes, ..Replication::from_map(name.as_str()?, options)? };
        if found.class != "LocalStrategy" {
            let index = keyspaces.partition_point(|other| other.keyspace < found.keyspace);
            keyspaces.insert(index, found);
        }
    }
    Some(keyspaces)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn alter_keeps_transient_factors_and_odd_names() {
        let class = "org.apache.cassandra.locator.NetworkTopologyStrategy";
        let rows = vec![
            vec![json!("Shop"), json!(true), json!({"class": class, "o'hare 1": "3/1", "x": "2"})],
            vec![json!("system"), json!(true), json!({"class": "LocalStrategy"})],
        ];
        let [shop] = &parse(&CqlRows { rows, ..CqlRows::default() }).unwrap()[..] else { panic!() };
        assert_eq!(shop.factor("o'hare 1"), 3);
        assert_eq!(
            shop.clone().without("x").with("y", 1).statement(),
            "ALTER KEYSPACE \"Shop\" WITH replication = \
             {'class': 'NetworkTopologyStrategy', 'o''hare 1': '3/1', 'y': '1'}"
        );
    }
}
