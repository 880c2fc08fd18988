//! Repairs of the whole ring, in which each node takes its primary ranges. Their stage needs
//! `claims`, and all nodes.
use super::{
    flags::scope,
    segment_limit::{self, MAX_SEGMENTS},
    sizes::{DataSizes, SegmentHost},
    start_time,
};
use crate::{
    options::RepairScope,
    repairer::{RunPart, SegmentRepairer},
    rounds,
    segments::KeyspaceWork,
    stages, survey,
    table_facts::{own_sizes, peer_sizes},
};
use quorate_lifecycle::TableChoice;
use quorate_sdk::{
    Failure, Host, Keyspace, Node, Nodetool, Outcome, PeerScript, Range, Repairs, Replicas,
    Tunables,
};
use std::cell::OnceCell;

/// Checks that nothing else repairs the run's node.
///
/// # Errors
/// A repair is running, or auto repair is enabled.
pub fn check_node<H: Host + Nodetool + Replicas>(node: &Node<H>) -> Result<(), Failure> {
    let scope = scope(&node.context().arguments)?;
    stages::check_no_other_repair(node, &scope, &node.host().keyspaces()?).map(drop)
}

/// Repairs the node's primary ranges in all keyspaces but Cassandra's traces and repair history.
/// Every earlier repair of the job counts.
///
/// # Errors
/// Some segments are not repaired.
pub fn all_primary_ranges(node: &Node<impl SegmentHost>) -> Result<Outcome, Failure> {
    primary_ranges_of(node, &[])
}

/// Like [`all_primary_ranges`], for each `KEYSPACE` or `KEYSPACE.TABLE`. No name means all.
///
/// # Errors
/// A keyspace is unknown, or some segments are not repaired.
pub fn primary_ranges_of(
    node: &Node<impl SegmentHost>,
    tables: &[String],
) -> Result<Outcome, Failure> {
    let (host, mut scope) = (node.host(), scope(&node.context().arguments)?);
    let choice = TableChoice::parse(&[], tables)?;
    let named = choice.keyspaces();
    scope.table = choice.names().into_iter().filter(|name| name.contains('.')).collect();
    // The job may have created a keyspace since it read the ring.
    let ring = host.ring(!named.is_empty())?.id;
    let repairer = SegmentRepairer::new(node, &scope, ring);
    let mut sizes = DataSizes::read(node, &scope, &|by_table| vec![own_sizes(node, by_table)]);
    sizes.keep_chosen(&scope);
    let mut keyspaces = host.keyspaces()?;
    if let Some(name) = named.iter().find(|name| keyspaces.iter().all(|one| one.name != **name)) {
        return Err(Failure::new("ring", format!("cannot repair {name}: keyspace not found")));
    }
    keyspaces.retain(|keyspace| named.is_empty() || named.contains(&keyspace.name));
    let mut work = Vec::new();
    for keyspace in keyspaces.iter().filter(|it| quorate_membership::repair::covers(it)) {
        work.push(primary_work(host, keyspace, &scope, &sizes)?);
    }
    segment_limit::apply(node, &mut work, MAX_SEGMENTS);
    let work = work.into_iter().map(|(work, _)| work).collect();
    let list_tables = |_: Option<&String>| own_sizes(node, true);
    rounds::repair_remaining(repairer, work, RunPart::WHOLE, &|_| {}, Some(&list_tables))
}

/// Repairs the node's primary ranges in one keyspace, without running a script. Unlike
/// [`PrimaryRepair`], it therefore knows no size, and no earlier repair counts.
///
/// # Errors
/// Some segments are not repaired.
pub fn primary_ranges<H: Host + Nodetool + Repairs + Replicas + Tunables>(
    node: &Node<H>,
    keyspace: &Keyspace,
    part: RunPart,
) -> Result<(), Failure> {
    let (host, scope) = (node.host(), scope(&node.context().arguments)?);
    let repairer = SegmentRepairer::new(node, &scope, host.ring(false)?.id);
    let mut work = part_work(node, keyspace, &scope, &DataSizes::default(), part)?;
    work.query.since_ms = host.now_ms();
    rounds::repair_remaining(repairer, vec![work], part, &|_| {}, None).map(drop)
}

fn primary_work(
    host: &impl Replicas,
    keyspace: &Keyspace,
    scope: &RepairScope,
    sizes: &DataSizes,
) -> Result<(KeyspaceWork, Vec<Range>), Failure> {
    let ranges = host.ranges(&keyspace.name)?;
    let mut work = survey::plain_work(&keyspace.name, &ranges, scope);
    sizes.divide(&mut work, scope, keyspace.replicas).map(|()| (work, ranges))
}

/// Returns the work in one of a run's keyspaces, within its share of `--max-segments`.
fn part_work(
    node: &Node<impl Host + Replicas>,
    keyspace: &Keyspace,
    scope: &RepairScope,
    sizes: &DataSizes,
    part: RunPart,
) -> Result<KeyspaceWork, Failure> {
    let mut all = [primary_work(node.host(), keyspace, scope, sizes)?];
    let limit = f64::from(scope.max_segments) * sizes.share(&keyspace.name, part.count);
    segment_limit::apply(node, &mut all, limit.max(1.0));
    let [(work, _)] = all;
    Ok(work)
}

/// One run's repairs in a job that changes the replication, one keyspace after the other.
pub struct PrimaryRepair<'a, H> {
    node: &'a Node<H>,
    old_replica: Option<&'a str>,
    began_ms: u64,
    sizes: OnceCell<DataSizes>,
}

impl<'a, H: SegmentHost + PeerScript> PrimaryRepair<'a, H> {
    /// Begins the repairs, after the replication was read. `old_replica` is the key of a target
    /// that is measured too, because the run's node may still lack data.
    pub fn new(node: &'a Node<H>, old_replica: Option<&'a str>) -> Self {
        Self { node, old_replica, began_ms: node.host().now_ms(), sizes: OnceCell::new() }
    }

    /// Repairs one keyspace. A retry keeps the finished segments if `pass`, one word, is the same.
    /// So that word must change with the replication.
    ///
    /// # Errors
    /// Some segments are not repaired.
    pub fn run(&self, keyspace: &Keyspace, pass: &str, part: RunPart) -> Result<(), Failure> {
        let (node, scope) = (self.node, scope(&self.node.context().arguments)?);
        let measure = |by_table| {
            let mut all = vec![own_sizes(node, by_table)];
            all.extend(self.old_replica.map(|key| peer_sizes(node, key, by_table)));
            all
        };
        let repairer = SegmentRepairer::new(node, &scope, node.host().ring(false)?.id);
        let sizes = self.sizes.get_or_init(|| DataSizes::read(node, &scope, &measure));
        let mut work = part_work(node, keyspace, &scope, sizes, part)?;
        work.query.since_ms = match work.is_small || scope.whole {
            true => self.began_ms,
            false => start_time::recall(node, pass, self.began_ms)?,
        };
        let list_tables = |_: Option<&String>| own_sizes(node, true);
        rounds::repair_remaining(repairer, vec![work], part, &|_| {}, Some(&list_tables)).map(drop)
    }
}
