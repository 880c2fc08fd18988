//! Notices that the topology is outdated, and judges a new one.
use super::change_rules::is_absent_by_plan;
use crate::{Guard, HoldReason, Job, NodePhase, RingView, Round, SchemaView};
use alloc::{
    boxed::Box,
    collections::BTreeSet,
    format,
    string::{String, ToString},
    vec::Vec,
};
use quorate_ring::{
    Address, KeyspaceName, NodeId, RingDispute, RingMatch, Topology, find_disputes,
};

/// The result of comparing a round with the topology.
#[derive(Clone, Copy, Debug)]
pub(super) enum TopologyCheck {
    /// The round agrees with the topology.
    Current,
    /// The topology has to be read again.
    Outdated,
    /// A later round, or the read that is under way, has to decide.
    Undecided,
}

/// This process's reads of the topology.
#[derive(Clone, Debug, Default)]
pub(super) struct TopologyReads {
    /// The reason why the topology is outdated.
    outdated: Option<HoldReason>,
    is_reading: bool,
    /// This process has read the topology at least once.
    has_read: bool,
    /// The reads that rounds have asked for since one last agreed with the topology.
    requested_reads: u32,
    /// The error of the last read. Cleared when a read succeeds or none is needed.
    error: Option<String>,
}

impl TopologyReads {
    pub(super) fn is_reading(&self) -> bool {
        self.is_reading
    }

    /// Returns `true` if a read has not helped, as while the nodes disagree on the schema.
    pub(super) fn stays_outdated(&self) -> bool {
        self.requested_reads > 1
    }

    pub(super) fn outdated_hold(&self) -> Option<&HoldReason> {
        self.outdated.as_ref()
    }

    pub(super) fn error(&self) -> Option<&str> {
        self.error.as_deref()
    }

    /// Begins a read. Returns `false` if one is under way already.
    pub(super) fn begin_read(&mut self) -> bool {
        !core::mem::replace(&mut self.is_reading, true)
    }

    pub(super) fn note_read(&mut self) {
        *self = Self { has_read: true, requested_reads: self.requested_reads, ..Self::default() };
    }

    pub(super) fn note_failure(&mut self, reason: String) {
        self.is_reading = false;
        self.outdated = Some(unreadable_reason(&reason));
        self.error = Some(reason);
    }

    /// Compares a round with the ring and schema from which the topology was built.
    pub(super) fn compare(&mut self, job: &Job, round: &Round) -> TopologyCheck {
        // A waiting node may have just started and know only part of the ring. If no other node
        // gave a view, its view still holds starts, but no topology is read because of it.
        let is_own = |view: &RingView| round.subjects.iter().any(|own| own.node == view.observer);
        let own_only = round.views.iter().all(is_own);
        let views = || round.views.iter().filter(|view| own_only || !is_own(view));
        let differs = |shape: &_| job.topology().shape.first_difference(shape);
        let strange = views().find_map(|view| differs(&view.shape));
        let known = |version: &String| job.topology().schema_versions.contains_key(version);
        let schema = round.schema.iter().flat_map(|schema| schema.versions.keys());
        let new_version = schema.filter(|version| !known(version)).min();
        let name = |id: NodeId| job.topology().node(id).address;
        // The topology was read while nodes had several schema versions, so its keyspaces are
        // arbitrary.
        let before = |release: &String| job.schema_before().get(release).copied().unwrap_or(1);
        let counts = || SchemaView::from_topology(job.topology()).versions_per_release();
        let unsettled = job.topology().schema_versions.len() > 1
            && counts().iter().any(|(release, count)| *count > before(release).max(1));
        let members = round.schema.as_ref().and_then(|schema| schema.metadata_members.as_ref());
        let known_members =
            || job.topology().metadata_service.iter().copied().collect::<BTreeSet<_>>();
        let has_other_members = members.is_some_and(|members| *members != known_members());
        let (reason, agreed) = match (strange, new_version) {
            (Some(address), _) => {
                // A count agrees with any single token, so every pair is compared.
                let agreed = views().all(|one| {
                    views().all(|other| one.shape.first_difference(&other.shape).is_none())
                });
                let reason = match agreed {
                    true => HoldReason::TopologyOutdated(format!(
                        "{address} changed its position in the ring"
                    )),
                    false => {
                        let shapes = views().map(|view| (name(view.observer), &view.shape));
                        views_differ_reason(find_disputes(&shapes.collect::<Vec<_>>()), address)
                    }
                };
                (reason, agreed && !own_only)
            }
            (None, Some(version)) => (
                HoldReason::TopologyOutdated(format!("the schema changed to version {version}")),
                true,
            ),
            (None, None) if has_other_members => (
                HoldReason::TopologyOutdated("the members of the metadata service changed".into()),
                true,
            ),
            (None, None) if unsettled => (
                HoldReason::TopologyOutdated(
                    "the nodes disagreed on the schema when it was read".into(),
                ),
                true,
            ),
            // Nodes may have been upgraded since an earlier process read the topology.
            (None, None) if job.policy().change.is_some() && !self.has_read => (
                HoldReason::TopologyOutdated("the Cassandra versions may have changed".into()),
                true,
            ),
            (None, None) if round.schema.is_none() => {
                let silent = || "no node reported the schema version".into();
                let why = round.schema_error.clone().unwrap_or_else(silent);
                (HoldReason::TopologyOutdated(why), false)
            }
            (None, None) if self.is_reading => return TopologyCheck::Undecided,
            (None, None) => {
                self.outdated = None;
                self.error = None;
                self.requested_reads = 0;
                return TopologyCheck::Current;
            }
        };
        // Keep reporting the read error until a read succeeds, so that the reason does not
        // alternate.
        let failed = self.error.as_ref().filter(|_| agreed).map(|reason| unreadable_reason(reason));
        let reason = failed.unwrap_or(reason);
        self.outdated = Some(reason);
        self.requested_reads += u32::from(agreed && !self.is_reading);
        if agreed { TopologyCheck::Outdated } else { TopologyCheck::Undecided }
    }
}

/// Returns an error if this topology belongs to another cluster, which may have the nodes'
/// addresses by now. That does not mean that the nodes have left their cluster.
pub(super) fn foreign_cluster_error(job: &Job, topology: &Topology) -> Option<String> {
    let (own, shown) = (&job.topology().cluster, &topology.cluster);
    if own != shown {
        return Some(format!("it belongs to cluster {shown}, not to {own}"));
    }
    if let Some(first) = job.unread_first_node() {
        let first = job.topology().node(first).address;
        let other = topology.nodes.iter().find(|node| node.address != first)?.address;
        return Some(format!("the new ring should have {first} alone, but it has {other}"));
    }
    let own = job.topology().identity();
    match own.compare(&topology.identity()) {
        RingMatch::Same(_) => None,
        RingMatch::Upgraded(_) => {
            Some("Cassandra 6 gave its nodes other host ids; start a new job".into())
        }
        RingMatch::Other => (!own.members.is_empty())
            .then(|| "it belongs to another cluster: it shares no node with this job".into()),
    }
}

/// Returns a keyspace that tolerates no outage in the new topology but did in the old one, and
/// whose outage is not accepted. The operator has not been warned about it.
pub(super) fn newly_exposed_keyspace(job: &Job, topology: &Topology) -> Option<String> {
    // A later stage needs the operator's consent too.
    let mut policy = job.policy().clone();
    for place in job.stages().len()..policy.stages.len() {
        if !policy.checks_quorum() {
            policy.enter_stage(place);
        }
    }
    if !policy.checks_quorum() {
        return None;
    }
    let exposed_keyspaces = |topology: &Topology| -> BTreeSet<(String, String)> {
        let guard = Guard::new(topology, &policy);
        let costly = guard
            .groups_tolerating_no_outage()
            .into_iter()
            .filter(|(group, _)| !group.is_outage_accepted);
        costly
            .flat_map(|(group, _)| {
                let place = group.data_center.as_ref().map(ToString::to_string);
                let place = place.unwrap_or_default();
                let pair = move |name: &KeyspaceName| (name.to_string(), place.clone());
                group.keyspaces.iter().map(pair).collect::<Vec<_>>()
            })
            .collect()
    };
    let (mut before, now) = (exposed_keyspaces(job.topology()), exposed_keyspaces(topology));
    // The job's own pending replica hides such a keyspace for a while.
    before.extend(job.first_topology().into_iter().flat_map(exposed_keyspaces));
    now.difference(&before).next().map(|(keyspace, _)| keyspace.clone())
}

/// Returns the nodes that have left the topology, and for which the job still waits.
pub(super) fn departed_nodes(job: &Job, now: u64) -> Vec<NodeId> {
    job.topology()
        .gone
        .iter()
        .copied()
        .filter(|id| {
            let run = job.nodes().get(id).filter(|run| !is_absent_by_plan(job, *id, run, now));
            run.filter(|_| job.has_left_ring(*id)).is_some_and(|run| match run.out {
                true => run.phase != NodePhase::Running,
                false => run.phase == NodePhase::Waiting,
            })
        })
        .collect()
}

/// Returns the reason for observers that show different rings, with their views of the first
/// disputed member.
fn views_differ_reason(found: Vec<RingDispute>, address: Address) -> HoldReason {
    let more = found.len().saturating_sub(1) as u32;
    match found.into_iter().next() {
        Some(dispute) => HoldReason::ViewsDiffer { dispute: Box::new(dispute), more },
        None => HoldReason::TopologyOutdated(format!("the polled nodes disagree about {address}")),
    }
}

fn unreadable_reason(reason: &str) -> HoldReason {
    HoldReason::TopologyOutdated(format!("the last attempt failed: {reason}"))
}
