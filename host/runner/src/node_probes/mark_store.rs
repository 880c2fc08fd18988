//! Reads and writes maintenance marks. They are kept on the lease nodes, so every operator and
//! every server sees them, even while the marked node is powered off.
use quorate_ports::{Leases, NodeHost, SharedDir};
use quorate_ring::{NodeId, Topology};
use quorate_schedule::{MaintenanceMark, MarkEntry};
use std::{collections::BTreeMap, sync::Arc, time::Duration};
use tokio::{
    task::JoinSet,
    time::{Instant, timeout_at},
};

const QUERY_TIMEOUT: Duration = Duration::from_secs(15);
/// The wait for the remaining nodes once most have answered. It is short, because the round that
/// allowed a stop grows old meanwhile.
const STRAGGLER_WAIT: Duration = Duration::from_millis(750);

/// The marks of one cluster.
pub struct MarkStore {
    /// Asks the nodes.
    pub leases: Arc<dyn Leases>,
    /// The directory on the nodes.
    pub shared_dir: SharedDir,
    /// The lease nodes that are not known to be down.
    pub holders: Vec<NodeHost>,
}

impl MarkStore {
    /// Returns the newest entry for each host id.
    ///
    /// # Errors
    /// Fewer than half of the holders have answered, so a mark could be missed.
    pub async fn read(&self) -> Result<BTreeMap<String, MarkEntry>, String> {
        let entries = self.ask(None, self.holders.len().div_ceil(2).max(1)).await;
        let mut entries =
            entries.map_err(|why| format!("cannot read which nodes are in maintenance: {why}"))?;
        entries.sort();
        Ok(entries.into_iter().map(|entry| (entry.host_id.clone(), entry)).collect())
    }

    /// Returns the marks of the ring's members. That of a node which has left no longer counts.
    ///
    /// # Errors
    /// Those of [`Self::read`].
    pub async fn read_members(
        &self,
        topology: &Topology,
    ) -> Result<BTreeMap<NodeId, MaintenanceMark>, String> {
        let mut entries = self.read().await?;
        let mark =
            |id| Some((id, entries.remove(topology.node(id).host_id.as_ref()?.as_str())?.mark?));
        Ok(topology.ids().filter_map(mark).collect())
    }

    /// Stores an entry.
    ///
    /// # Errors
    /// No more than half of the holders have stored it.
    pub async fn write(&self, entry: MarkEntry) -> Result<(), String> {
        let verb = if entry.mark.is_some() { "store" } else { "remove" };
        let stored = self.ask(Some(entry), self.holders.len() / 2 + 1).await;
        stored.map(drop).map_err(|why| format!("cannot {verb} the maintenance mark: {why}"))
    }

    async fn ask(&self, new: Option<MarkEntry>, needed: usize) -> Result<Vec<MarkEntry>, String> {
        let mut queries = JoinSet::new();
        for node in self.holders.clone() {
            let (leases, dir, new) = (self.leases.clone(), self.shared_dir.clone(), new.clone());
            queries.spawn(async move { leases.marks(&node, &dir, new.as_ref()).await });
        }
        let (mut answers, mut deadline) = (Vec::new(), Instant::now() + QUERY_TIMEOUT);
        let mut why = "the nodes that store the cluster lock are down or do not answer".to_owned();
        while let Ok(Some(joined)) = timeout_at(deadline, queries.join_next()).await {
            match joined {
                Ok(Ok(entries)) => answers.push(entries),
                Ok(Err(error)) => why = error.to_string(),
                Err(error) => why = error.to_string(),
            }
            if answers.len() > self.holders.len() / 2 {
                deadline = deadline.min(Instant::now() + STRAGGLER_WAIT);
            }
        }
        if answers.len() >= needed { Ok(answers.concat()) } else { Err(why) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_ports::{
        BoxFuture, Fence, Lease, LeaseIdentity, LeaseResponse, NodeKey, RunningAction,
        TransportError,
    };

    type Answer<'a, T> = BoxFuture<'a, Result<T, TransportError>>;

    fn entry(serial: u64) -> MarkEntry {
        MarkEntry { host_id: "a".into(), serial, mark: None }
    }

    /// A node's name is the serial of its entry. Any other node hangs.
    struct FakeNodes;

    impl Leases for FakeNodes {
        fn marks(
            &self,
            node: &NodeHost,
            _: &SharedDir,
            _: Option<&MarkEntry>,
        ) -> Answer<'_, Vec<MarkEntry>> {
            match node.host.parse() {
                Ok(serial) => Box::pin(async move { Ok(vec![entry(serial)]) }),
                Err(_) => Box::pin(std::future::pending()),
            }
        }
        fn acquire(&self, _: &NodeHost, _: &Lease) -> Answer<'_, LeaseResponse> {
            unreachable!()
        }
        fn release(&self, _: &NodeHost, _: &Lease) -> Answer<'_, ()> {
            unreachable!()
        }
        fn holders(&self, _: &NodeHost, _: &SharedDir) -> Answer<'_, Vec<LeaseIdentity>> {
            unreachable!()
        }
        fn running_actions(
            &self,
            _: &NodeHost,
            _: &SharedDir,
            _: &[String],
            _: bool,
        ) -> Answer<'_, Vec<RunningAction>> {
            unreachable!()
        }
        fn remove_fence(&self, _: &NodeHost, _: &Fence) -> Answer<'_, ()> {
            unreachable!()
        }
    }

    fn store(names: &str) -> MarkStore {
        let host = |name: &str| NodeHost { key: NodeKey(name.into()), host: name.into() };
        MarkStore {
            leases: Arc::new(FakeNodes),
            shared_dir: SharedDir { cluster: "shop".into(), dir: None },
            holders: names.split_whitespace().map(host).collect(),
        }
    }

    #[tokio::test(start_paused = true)]
    async fn newest_entry_counts_despite_a_hanging_holder() {
        let began = Instant::now();
        assert_eq!(store("2 9 3 -").read().await.unwrap()["a"], entry(9));
        assert!(began.elapsed() < 2 * STRAGGLER_WAIT);
    }

    #[tokio::test(start_paused = true)]
    async fn reads_need_half_and_writes_most_holders() {
        for (names, reads, writes) in [
            ("", false, false),
            ("1 - -", false, false),
            ("1 -", true, false),
            ("1 1 -", true, true),
        ] {
            assert_eq!(store(names).read().await.is_ok(), reads, "{names}");
            assert_eq!(store(names).write(entry(2)).await.is_ok(), writes, "{names}");
        }
    }
}
