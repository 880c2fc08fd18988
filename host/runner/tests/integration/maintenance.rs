//! The store of maintenance marks, and the marks' effect on a running job.
use crate::{
    fake::{RunnerEnv, topology},
    fake_leases::{leased_job, mine},
};
use quorate_ports::{
    BoxFuture, Fence, KnownWork, Lease, LeaseIdentity, LeaseResponse, Leases, MaintenanceMark,
    MarkEntry, NodeHost, SharedDir, TransportError,
};
use quorate_ring::NodeId;
use quorate_runner::MarkStore;
use quorate_schedule::JobEnd;
use std::{
    collections::BTreeMap,
    future::{pending, ready},
    sync::{Arc, Mutex},
    time::Duration,
};
use tokio::time::{Instant, sleep};

type Answer<'a, T> = BoxFuture<'a, Result<T, TransportError>>;

/// Lease nodes, by the last number of their address.
#[derive(Default)]
struct Holders {
    entries: Mutex<BTreeMap<u8, Vec<MarkEntry>>>,
    /// The nodes on which a request for marks hangs.
    silent: Mutex<Vec<u8>>,
    requests: Mutex<usize>,
}

fn number(node: &NodeHost) -> u8 {
    node.key.0.rsplit('.').next().unwrap().parse().unwrap()
}

impl Holders {
    fn silence(&self, nodes: &[u8]) {
        *self.silent.lock().unwrap() = nodes.into();
    }
}

impl Leases for Holders {
    fn marks(
        &self,
        node: &NodeHost,
        _: &SharedDir,
        new: Option<&MarkEntry>,
    ) -> Answer<'_, Vec<MarkEntry>> {
        *self.requests.lock().unwrap() += 1;
        if self.silent.lock().unwrap().contains(&number(node)) {
            return Box::pin(pending());
        }
        let mut all = self.entries.lock().unwrap();
        let entries = all.entry(number(node)).or_default();
        entries.extend(new.cloned());
        Box::pin(ready(Ok(entries.clone())))
    }
    fn running_actions(
        &self,
        node: &NodeHost,
        _: &SharedDir,
        _: &[String],
        _: bool,
    ) -> Answer<'_, KnownWork> {
        let marks = self.entries.lock().unwrap().get(&number(node)).cloned().unwrap_or_default();
        Box::pin(ready(Ok(KnownWork { marks, ..KnownWork::default() })))
    }
    fn acquire(&self, node: &NodeHost, _: &Lease) -> Answer<'_, LeaseResponse> {
        Box::pin(ready(mine(number(node))))
    }
    fn release(&self, _: &NodeHost, _: &Lease) -> Answer<'_, ()> {
        Box::pin(ready(Ok(())))
    }
    fn holders(&self, _: &NodeHost, _: &SharedDir) -> Answer<'_, Vec<LeaseIdentity>> {
        unreachable!()
    }
    fn remove_fence(&self, _: &NodeHost, _: &Fence) -> Answer<'_, ()> {
        Box::pin(ready(Ok(())))
    }
}

fn cluster(nodes: u8) -> (RunnerEnv, Arc<Holders>, MarkStore) {
    let (mut env, holders) = (leased_job(nodes, Box::new(mine)).0, Arc::new(Holders::default()));
    let config = env.deps.lease_config.as_mut().unwrap();
    config.leases = holders.clone();
    let (dir, job) = (config.lease.shared_dir.clone(), &env.view.definition);
    let store = MarkStore::of_ring(holders.clone(), dir, &job.topology, &job.hosts);
    (env, holders, store)
}

/// Returns the mark of 10.0.0.3.
fn marked() -> MarkEntry {
    let host_id = topology(3).node(NodeId(2)).host_id.as_ref().unwrap().to_string();
    MarkEntry { host_id, serial: 1, mark: Some(MaintenanceMark::new(None, None, None, "ann", 0)) }
}

fn ended() -> MarkEntry {
    MarkEntry { serial: 2, mark: None, ..marked() }
}

async fn read(store: &MarkStore) -> Option<Vec<MarkEntry>> {
    Some(store.read().await.ok()?.into_values().collect())
}

async fn assert_waits(env: &RunnerEnv, text: &str) {
    sleep(Duration::from_secs(300)).await;
    assert!(env.trace.has(text), "{:#?}", env.trace.all());
    assert_eq!(env.trace.starting_with("act "), [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn read_finds_every_write_or_fails() {
    for count in 3..=5 {
        let nodes = Vec::from_iter(1..=count);
        let (first, rest) = nodes.split_at(nodes.len() / 2);
        let (_, holders, store) = cluster(count);
        holders.silence(rest);
        assert!(store.write(marked()).await.is_err());
        holders.silence(&rest[1..]);
        store.write(marked()).await.unwrap();
        holders.silence(&nodes[..=first.len()]);
        assert_eq!(read(&store).await, None);
        holders.silence(first);
        let began = Instant::now();
        assert_eq!(read(&store).await, Some(vec![marked()]));
        // Exactly half of the holders are enough only after the full wait for the others.
        assert_eq!(began.elapsed() < Duration::from_secs(1), count != 4);
    }
}

#[tokio::test(start_paused = true)]
async fn read_carries_an_end_to_a_holder_that_missed_it() {
    let (_, holders, store) = cluster(3);
    store.write(marked()).await.unwrap();
    holders.silence(&[3]);
    store.write(ended()).await.unwrap();
    holders.silence(&[]);
    assert_eq!(read(&store).await, Some(vec![ended()]));
    holders.entries.lock().unwrap().retain(|node, _| *node == 3);
    assert_eq!(read(&store).await, Some(vec![ended()]));
}

#[tokio::test(start_paused = true)]
async fn ordinary_job_sends_no_request_for_marks() {
    let (env, holders, _) = cluster(3);
    holders.entries.lock().unwrap().insert(1, vec![marked(), ended()]);
    assert_eq!(env.drive().await, Ok(Some(JobEnd::Completed)));
    assert_eq!(*holders.requests.lock().unwrap(), 0);
}

#[tokio::test(start_paused = true)]
async fn marked_up_node_holds_the_job_through_reboots() {
    let (env, holders, store) = cluster(3);
    store.write(marked()).await.unwrap();
    holders.silence(&[1, 2]);
    let meanwhile = async {
        assert_waits(&env, "1 of 3 lock nodes answered").await;
        holders.silence(&[]);
        for node in 1..=3 {
            holders.entries.lock().unwrap().remove(&node);
            assert_waits(&env, "quorate node start 10.0.0.3").await;
        }
        store.write(ended()).await.unwrap();
    };
    assert_eq!(tokio::join!(env.drive(), meanwhile).0, Ok(Some(JobEnd::Completed)));
}

/// The node is marked while the job waits for it, and then starts at boot.
#[tokio::test(start_paused = true)]
async fn down_node_waits_for_readable_marks() {
    let (env, holders, store) = cluster(3);
    env.cluster.down.lock().unwrap().insert(3);
    holders.silence(&[1, 2]);
    let meanwhile = async {
        assert_waits(&env, "--accept-missing-leases").await;
        holders.silence(&[]);
        store.write(marked()).await.unwrap();
        assert_waits(&env, "when that work is done").await;
        env.cluster.down.lock().unwrap().clear();
        assert_waits(&env, "\"maintenance\"").await;
        store.write(ended()).await.unwrap();
    };
    assert_eq!(tokio::join!(env.drive(), meanwhile).0, Ok(Some(JobEnd::Completed)));
}

#[tokio::test(start_paused = true)]
async fn accepted_missing_holders_let_a_down_node_start() {
    let (mut env, holders, _) = cluster(3);
    env.deps.lease_config.as_mut().unwrap().accepts_missing = true;
    env.cluster.down.lock().unwrap().insert(3);
    holders.silence(&[1, 2]);
    let meanwhile = async {
        env.trace.wait_for("act ").await;
        env.cluster.down.lock().unwrap().clear();
    };
    assert_eq!(tokio::join!(env.drive(), meanwhile).0, Ok(Some(JobEnd::Completed)));
}
