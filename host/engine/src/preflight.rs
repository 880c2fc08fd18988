//! The look at the nodes before a job: what would break it refuses it, the rest is told.
mod downtime;
mod long_down;

use crate::{Caller, Error, descriptors::ready_for, lease::shared_place, remembered::spec_of};
use quorate_journal::{Created, NodeHost, Place};
use quorate_ports::{Cluster, Logins, NodeKey};
use quorate_ring::{Liveness, NodeId, Topology};
use quorate_runner::{Looking, look};
use quorate_schedule::{Impact, Look, Policy, ServiceIssueKind, Trouble, troubles};
use quorate_views::trouble_line;
use std::{
    collections::BTreeSet,
    hash::{BuildHasher, Hasher, RandomState},
    sync::Arc,
    time::Duration,
};

/// A shell that is asked for a few facts has answered by then, or hangs.
const BRIEF: Duration = Duration::from_secs(60);

/// The command that reboots the machines of its nodes.
const REBOOT: &str = "reboot";

/// What identifies this machine since its last start, where it has such a thing.
fn own_boot() -> Option<String> {
    let boot = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()?;
    Some(boot.trim().to_owned()).filter(|boot| !boot.is_empty())
}

/// The checks that depend on what is left of a job.
pub(crate) struct Checks {
    /// A stage is left that takes nodes down, and so may stop and start them.
    pub(crate) restarts: bool,
    /// `--allow-long-down`.
    pub(crate) allow_long_down: bool,
    /// Nodes that run even if they are down and the job has `--ignore-down-nodes`.
    pub(crate) never_skipped: BTreeSet<NodeId>,
}

/// Returns `true` if the job has a service command and `--impact` is below `down`. That flag
/// changes the scheduling, but the command still starts nodes.
pub(crate) fn hides_restarts(created: &Created) -> Result<bool, Error> {
    let impact = spec_of(created)?.and_then(|spec| spec.impact);
    let service = created.command.arguments.get("service").and_then(|value| value.as_str());
    Ok(impact.is_some_and(|impact| impact != Impact::Down)
        && service.is_some_and(|service| service.contains("{verb}")))
}

/// Returns `true` if the job was started with `--allow-long-down`.
pub(crate) fn allows_long_down(created: &Created) -> Result<bool, Error> {
    Ok(spec_of(created)?.is_some_and(|spec| spec.order.allow_long_down))
}

/// Where the look happens.
#[derive(Clone)]
pub(crate) struct Ground<'a> {
    pub(crate) caller: &'a Caller,
    pub(crate) transport: &'a Arc<dyn Logins>,
    pub(crate) cluster: &'a Arc<dyn Cluster>,
    pub(crate) topology: &'a Topology,
    /// How each node is called and reached.
    pub(crate) hosts: &'a [NodeHost],
    /// `--lease-dir`.
    pub(crate) lease_dir: Option<String>,
    /// The nodes that are down, where that was seen since the ring was read.
    pub(crate) down: Option<BTreeSet<NodeId>>,
}

impl Ground<'_> {
    /// What each node is called.
    pub(crate) fn keys(&self) -> Vec<NodeKey> {
        self.hosts.iter().map(|host| host.key.clone()).collect()
    }

    fn down(&self) -> BTreeSet<NodeId> {
        if let Some(down) = &self.down {
            return down.clone();
        }
        let down = |id: &NodeId| self.topology.node(*id).status.liveness == Liveness::Down;
        self.topology.ids().filter(down).collect()
    }

    /// Looks at these nodes.
    ///
    /// # Errors
    /// This process may not hold so many connections.
    pub(crate) async fn look(
        &self,
        nodes: &BTreeSet<NodeId>,
        thorough: bool,
        service: Option<&str>,
    ) -> Result<Look, Error> {
        let hosts = nodes.iter().map(|id| self.hosts[id.index()].host.clone()).collect();
        ready_for(self.caller, &**self.transport, hosts).await?;
        let target = |id: &NodeId| (*id, self.hosts[id.index()].clone());
        let looking = Looking {
            name: format!("{:016x}", RandomState::new().build_hasher().finish()),
            thorough,
            cluster: self.cluster.clone(),
            place: shared_place(self.topology, self.lease_dir.as_deref()),
            service: service.map(str::to_owned),
            timeout: BRIEF,
        };
        let targets = nodes.iter().map(target).collect();
        let nodes = look(self.transport.clone(), targets, looking).await;
        Ok(Look { nodes, down: self.down(), job: None, own_boot: None })
    }

    /// Checks the targets of a new job. Returns warnings.
    ///
    /// # Errors
    /// Some of them can't take the job: each is named, with the fix.
    pub(crate) async fn before_job(
        &self,
        created: &Created,
        policy: &Policy,
        nodes: BTreeSet<NodeId>,
    ) -> Result<Vec<String>, Error> {
        let restarts = policy.impact == Impact::Down;
        let allow_long_down = allows_long_down(created)?;
        let checks = Checks { restarts, allow_long_down, never_skipped: BTreeSet::new() };
        self.check(created, nodes, checks).await
    }

    /// Checks the nodes that a job will still touch. Returns warnings.
    ///
    /// # Errors
    /// Some of them can't take the job: each is named, with the fix.
    pub(crate) async fn check(
        &self,
        created: &Created,
        mut nodes: BTreeSet<NodeId>,
        Checks { restarts, allow_long_down, never_skipped }: Checks,
    ) -> Result<Vec<String>, Error> {
        if created.policy.ignore_down_nodes {
            let down = self.down();
            nodes.retain(|node| !down.contains(node));
        }
        let mut warnings = Vec::new();
        let service = created.command.arguments.get("service").and_then(|value| value.as_str());
        let mut service = service.filter(|_| restarts);
        if let Some(name) = created.variables.iter().find(|name| Looking::affects_service(name))
            && service.take().is_some()
        {
            warnings.push(format!("--service is not checked, since --hosts-variables sets {name}"));
        }
        warnings.extend(self.probe(created, &nodes, service).await?);
        if restarts || hides_restarts(created)? {
            nodes.extend(never_skipped);
            warnings.extend(self.check_downtime(created, &nodes, allow_long_down).await?);
        }
        Ok(warnings)
    }

    /// Probes the nodes' shells, if the job may hurt them.
    async fn probe(
        &self,
        created: &Created,
        nodes: &BTreeSet<NodeId>,
        service: Option<&str>,
    ) -> Result<Vec<String>, Error> {
        let policy = &created.policy;
        // What runs here needs nothing on the nodes but what looks at them.
        if !policy.observes() || !policy.needs_lease() || created.place != Place::Node {
            return Ok(Vec::new());
        }
        if nodes.len() > 1 {
            self.caller.tell(&format!("looking at {} nodes", nodes.len()));
        }
        let mut look = Look {
            job: Some(created.job.0.clone()),
            own_boot: if created.command.name == REBOOT { own_boot() } else { None },
            ..self.look(nodes, false, service).await?
        };
        // A half-installed node may lack its unit until the job has put it back. It is down, so
        // nothing is drained there.
        for checked in look.nodes.iter_mut().filter(|checked| look.down.contains(&checked.node)) {
            let issues = checked.probe.iter_mut().flat_map(|probe| &mut probe.service);
            for issue in issues.filter(|issue| issue.kind == ServiceIssueKind::Missing) {
                issue.kind = ServiceIssueKind::Unchecked;
            }
        }
        let found = troubles(&look);
        let keys = self.keys();
        let (breaking, bearable): (Vec<Trouble>, Vec<Trouble>) =
            found.into_iter().partition(|trouble| trouble.breaks);
        if breaking.is_empty() {
            let told =
                |trouble: &Trouble| format!("{}; {}", trouble_line(trouble, &keys), trouble.cure);
            return Ok(bearable.iter().map(told).collect());
        }
        Err(refusal(&breaking, &keys, nodes.len()))
    }
}

fn refusal(breaking: &[Trouble], keys: &[NodeKey], all: usize) -> Error {
    let nodes: BTreeSet<NodeId> =
        breaking.iter().flat_map(|trouble| &trouble.nodes).copied().collect();
    let what = match all {
        1 => "the node can't take the job".to_owned(),
        _ => format!("{} of {all} nodes can't take the job", nodes.len()),
    };
    let causes = breaking.iter().map(|trouble| trouble_line(trouble, keys));
    let mut cures: Vec<&str> = Vec::new();
    for trouble in breaking {
        if !trouble.cure.is_empty() && !cures.contains(&trouble.cure.as_str()) {
            cures.push(&trouble.cure);
        }
    }
    cures.push("quorate doctor looks at everything; a new job with --host leaves nodes out");
    Error::not_started(what).causes(causes).hints(cures)
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_fixtures::{Cluster, created};
    use quorate_journal::Asked;
    use quorate_spec::{Spec, Targets};

    #[test]
    fn lowered_impact_keeps_the_downtime_check() {
        let service = Some("service cassandra {verb}");
        for (impact, service, expected) in [
            (Some(Impact::Load), service, true),
            (Some(Impact::None), service, true),
            (Some(Impact::Load), None, false),
            (None, service, false),
        ] {
            let mut job = created(Cluster::new("dc1 r1 3").topology(), Policy::default());
            let spec = Spec { impact, ..Spec::new("restart", Targets::default()) };
            job.spec = Some(Asked::Known(Box::new(spec)));
            job.command.arguments.extend(service.map(|line| ("service".into(), line.into())));
            assert_eq!(hides_restarts(&job).unwrap(), expected, "{impact:?} {service:?}");
        }
    }
}
