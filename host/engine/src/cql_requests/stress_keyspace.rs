//! Creates and drops the keyspace of `stress`.
//!
//! It stays between runs: the end of a run may fall into a rolling restart, which is no time for a
//! schema change, and each `DROP` leaves snapshots. The comment of its only table proves that it is
//! quorate's.
use super::coordinators::{Coordinators, not_started};
use crate::EngineError;
use quorate_cql::{ConsistencyLevel, Statement, StatementSession};
use quorate_ring::{DataCenter, Replication, Topology};
use std::{collections::BTreeMap, time::Duration};

pub(super) const KEYSPACE: &str = "quorate_stress";
pub(super) const TABLE: &str = "probes";
const COMMENT: &str = "Created by quorate stress";

/// The time after which a row expires.
pub(super) const TTL: Duration = Duration::from_secs(3_600);

const MAX_REPLICAS: usize = 3;

const SCHEMA_CHANGE_TIMEOUT: Duration = Duration::from_secs(60);

/// The keyspace as it was found, and a session that can change it.
pub(super) struct StressKeyspace<'a> {
    nodes: &'a Coordinators,
    session: StatementSession,
    /// `None` if the keyspace does not exist.
    replication: Option<Replication>,
}

fn replicas(topology: &Topology) -> BTreeMap<&DataCenter, usize> {
    let mut factors = BTreeMap::new();
    for node in &topology.nodes {
        let factor = factors.entry(&node.data_center).or_default();
        *factor = MAX_REPLICAS.min(*factor + 1);
    }
    factors
}

/// Returns a warning for each data center in which a restart must cost requests.
pub(super) fn small_data_centers(topology: &Topology) -> Vec<String> {
    let small = replicas(topology).into_iter().filter(|(_, factor)| *factor < MAX_REPLICAS);
    let warning = |(name, factor): (&DataCenter, usize)| {
        format!(
            "{KEYSPACE} has RF {factor} in {name}, so its quorum tolerates no unavailable node \
             there; jobs warn about that until you run `quorate stress --remove`"
        )
    };
    small.map(warning).collect()
}

impl<'a> StressKeyspace<'a> {
    /// Looks the keyspace up. Fails if one of that name is not quorate's.
    pub(super) async fn find(nodes: &'a Coordinators) -> Result<Self, EngineError> {
        let (session, _) = nodes.connect(SCHEMA_CHANGE_TIMEOUT).await?;
        let found = session.keyspace(KEYSPACE).await.map_err(not_started)?;
        if found.as_ref().is_some_and(|(_, tables)| *tables != [[TABLE, COMMENT]]) {
            let what = format!("keyspace {KEYSPACE} exists, but is not as quorate creates it");
            return Err(EngineError::not_started(what).hint(format!(
                "check whose it is; if nobody needs it, run `DROP KEYSPACE {KEYSPACE}` with \
                 `quorate cql`"
            )));
        }
        Ok(Self { nodes, session, replication: found.map(|(keyspace, _)| keyspace.replication) })
    }

    /// Creates the keyspace if it does not exist. Returns `true` if it did that.
    pub(super) async fn ensure(self) -> Result<bool, EngineError> {
        let factors = replicas(self.nodes.topology());
        if let Some(replication) = &self.replication {
            let fits = matches!(replication, Replication::NetworkTopology(found)
                if found.iter().map(|(name, it)| (name, it.total as usize)).eq(factors));
            let what = format!("the replication of {KEYSPACE} does not fit the data centers");
            let hint = "run `quorate stress --remove` first";
            return fits.then_some(false).ok_or_else(|| EngineError::not_started(what).hint(hint));
        }
        self.check_settled("create").await?;
        let factor = |(name, factor): (&DataCenter, usize)| {
            format!(", '{}': {factor}", name.as_str().replace('\'', "''"))
        };
        let factors: String = factors.into_iter().map(factor).collect();
        // Without IF NOT EXISTS: a keyspace that has appeared meanwhile is somebody else's.
        let keyspace = format!(
            "CREATE KEYSPACE {KEYSPACE} WITH replication = \
             {{'class': 'NetworkTopologyStrategy'{factors}}}"
        );
        let table = format!(
            "CREATE TABLE {KEYSPACE}.{TABLE} (id int PRIMARY KEY, value bigint) \
             WITH comment = '{COMMENT}' AND default_time_to_live = {}",
            TTL.as_secs()
        );
        self.change(&keyspace, "create the keyspace").await?;
        let created = self.change(&table, "create the table in").await;
        let hint =
            format!("before the next run, run `DROP KEYSPACE {KEYSPACE}` with `quorate cql`");
        created.map_err(|error| error.others_started().hint(hint))?;
        let agreed = self.nodes.await_schema(&self.session).await;
        let late =
            |why| EngineError::lost(format!("created {KEYSPACE}, but {why}")).others_started();
        agreed.map(|()| true).map_err(late)
    }

    /// Drops the keyspace. Returns `false` if there is none.
    pub(super) async fn remove(self) -> Result<bool, EngineError> {
        if self.replication.is_none() {
            return Ok(false);
        }
        self.check_settled("drop").await?;
        self.change(&format!("DROP KEYSPACE {KEYSPACE}"), "drop the keyspace").await?;
        let agreed = self.nodes.await_schema(&self.session).await;
        let late =
            |why| EngineError::lost(format!("dropped {KEYSPACE}, but {why}")).others_started();
        agreed.map(|()| true).map_err(late)
    }

    /// Checks that a schema change can reach every node now.
    async fn check_settled(&self, verb: &str) -> Result<(), EngineError> {
        let mut nodes = self.nodes.topology().nodes.iter();
        let why = match nodes.find(|node| !node.status.is_up_normal()) {
            Some(node) => format!("{} is {}", node.address, node.status),
            None if self.nodes.is_schema_agreed(&self.session).await.map_err(not_started)? => {
                return Ok(());
            }
            None => "the nodes do not agree on the schema".into(),
        };
        Err(EngineError::not_started(format!("cannot {verb} the keyspace {KEYSPACE} now: {why}"))
            .hint("run this before or after a restart, when `quorate health` finds no problem"))
    }

    async fn change(&self, text: &str, operation: &str) -> Result<(), EngineError> {
        let consistency = ConsistencyLevel::LOCAL_QUORUM;
        let statement = Statement { text, consistency, max_rows: 1, page_rows: None };
        self.session.execute(statement).await.map(drop).map_err(|error| {
            let what = format!("cannot {operation} {KEYSPACE}: {}", error.message);
            match error.cause {
                "unauthorized" => EngineError::not_started(what)
                    .hint("use a role that may create keyspaces, with --cql-username"),
                _ if error.is_refusal => EngineError::not_started(what),
                _ => EngineError::lost(format!("{what}; the result is unknown")),
            }
        })
    }
}
