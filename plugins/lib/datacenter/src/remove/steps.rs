//! One node's part of each stage that removes a data center.
use super::{clients, stages::leaving_center};
use crate::{
    cluster::{Cluster, DataCenterHost, START_CQL, check_no_thrift},
    factors::{self, Sizes},
    repair::RepairPass,
    replication::{AUTH, Replication},
};
use quorate_bootstrap::edit_yaml;
use quorate_lifecycle::Paths;
use quorate_membership::{seeds, text};
use quorate_sdk::{Failure, NodeFacts, OnLost, Outcome, Stages};

/// The stages that remove a data center, without those of its machines.
#[derive(Clone, Copy, PartialEq, Eq, Stages)]
enum RemoveStage {
    Nodes,
    Keyspaces,
    Recheck,
    Clients,
    Close,
    FinalRepair,
    RemoveSeeds,
    DropReplicas,
    Leave,
    SystemAuth,
    Stop,
}

pub(crate) struct RemoveSteps<'a, H> {
    cluster: &'a Cluster<'a, H>,
    center: &'a str,
    leavers: Vec<&'a NodeFacts>,
    /// The keyspaces that may end with fewer replicas.
    accepted: Vec<String>,
}

impl<'a, H: DataCenterHost> RemoveSteps<'a, H> {
    pub(crate) fn new(
        cluster: &'a Cluster<'a, H>,
        mut accepted: Vec<String>,
    ) -> Result<Self, Failure> {
        let center = leaving_center(cluster.args)?;
        let leavers = cluster.nodes.iter().filter(|node| node.data_center == center).collect();
        accepted.extend(cluster.args.texts("accept-fewer-replicas")?);
        Ok(Self { cluster, center, leavers, accepted })
    }

    pub(crate) fn run(&self) -> Result<Outcome, Failure> {
        let (Cluster { node, args, nodes }, leavers) = (self.cluster, &self.leavers);
        match node.stage()? {
            RemoveStage::Nodes => {
                self.check_node()?;
                quorate_repair::embedded::check_node(node)?;
                Ok(Outcome::done("found no problem"))
            }
            RemoveStage::Keyspaces | RemoveStage::Recheck => self.check_keyspaces(),
            RemoveStage::Clients => clients::check_twice(self.cluster),
            RemoveStage::Close => self.close(),
            RemoveStage::FinalRepair => self.repair().run(),
            RemoveStage::RemoveSeeds => seeds::run_removal(node, args, nodes, leavers),
            RemoveStage::DropReplicas => self.drop_replicas(),
            RemoveStage::Leave => quorate_departure::leave_closed(node, nodes, leavers),
            RemoveStage::SystemAuth => self.forget_center(),
            RemoveStage::Stop => quorate_departure::stop(node, args, nodes, leavers),
        }
    }

    pub(crate) fn check_node(&self) -> Result<(), Failure> {
        let (Cluster { node, args, nodes }, leavers) = (self.cluster, &self.leavers);
        if node.facts().data_center == self.center {
            let own = self.cluster.installation()?;
            check_no_thrift(&own)?;
            if !node.host().stat(&own.paths.yaml)?.is_some_and(|file| file.replaceable) {
                let message = format!("cannot change {} (try --sudo)", own.paths.yaml);
                return Err(Failure::new("refused", message));
            }
            // In `move-dc`, the nodes that will be the seeds of a wiped node have not joined yet.
            let mut planned = nodes.clone();
            planned.iter_mut().for_each(|node| node.state.0 = "UN".into());
            quorate_departure::check_leaver(node, args, &planned, leavers)?;
        } else if !args.flag("keep-seeds")? {
            seeds::preview(node, args, nodes, &seeds::Rule::Without(leavers))?;
        }
        Ok(())
    }

    pub(crate) fn reduce(
        &self,
        keyspace: &Replication,
        sizes: &Sizes,
    ) -> Result<Replication, String> {
        factors::check_strategy(keyspace, &self.cluster.members())?;
        let accepts_fewer = self.accepted.contains(&keyspace.keyspace);
        factors::with_removed(keyspace, self.center, accepts_fewer, sizes)
    }

    fn check_keyspaces(&self) -> Result<Outcome, Failure> {
        let keyspaces = self.cluster.keyspaces(self.center)?;
        let sizes = factors::sizes(&self.cluster.members());
        factors::decide(&keyspaces, &|it| self.reduce(it, &sizes))?;
        let changing = keyspaces.iter().filter(|it| it.options.contains_key(self.center));
        self.cluster.check_alterable(&Vec::from_iter(changing))
    }

    /// Closes CQL, also for a restart. A write that the data center accepted after the repair might
    /// never reach another one.
    fn close(&self) -> Result<Outcome, Failure> {
        let Cluster { node, args, .. } = self.cluster;
        // Without that node the job cannot finish, so it should not close any other.
        self.repair().require_selected(&self.cluster.members_of(self.center))?;
        clients::check_before_close(self.cluster)?;
        edit_yaml(node, &Paths::find(node, args)?.yaml, &|yaml| yaml.set(START_CQL, "false"))?;
        node.nodetool(["disablebinary"]).on_lost(OnLost::Again).check()?;
        if self.cluster.serves(node.facts())? {
            return Err(Failure::new("nodetool", "CQL is still open after nodetool disablebinary"));
        }
        Ok(Outcome::done("accepts no clients"))
    }

    fn repair(&self) -> RepairPass<'_, H> {
        let Self { cluster, center, .. } = *self;
        let restart_hint = format!(
            "When all nodes are up, cancel this job and run `quorate remove-dc --dc {center}`"
        );
        RepairPass { cluster, center, step: "saved", restart_hint }
    }

    fn drop_replicas(&self) -> Result<Outcome, Failure> {
        let (members, repair) = (self.cluster.members(), self.repair());
        let (mut keyspaces, sizes) =
            (self.cluster.keyspaces(self.center)?, factors::sizes(&members));
        let reduced = factors::decide(&keyspaces, &|it| self.reduce(it, &sizes))?;
        keyspaces.retain(|it| !reduced.contains(it));
        if let Some(late) = repair.find_unrepaired(&members, &keyspaces)?
            && let Ok(wanted) = self.reduce(late, &sizes)
        {
            let (name, statement) = (&late.keyspace, wanted.statement());
            let message = format!(
                "keyspace {name} was created or altered after the repair began. Run `quorate \
                 repair --table {name}`, then `{statement}`, and retry"
            );
            return Err(Failure::new("changed", message));
        }
        for leaver in self.cluster.members_of(self.center) {
            if self.cluster.serves(leaver)? {
                return Err(repair.incomplete(&format!("{} accepts clients again", leaver.address)));
            }
        }
        self.cluster.alter(&keyspaces, &|it| self.reduce(it, &sizes))
    }

    fn forget_center(&self) -> Result<Outcome, Failure> {
        let (center, remaining) = (self.center, self.cluster.members_of(self.center));
        if !remaining.is_empty() {
            let message = format!(
                "{center} still has {} in the ring: use `quorate remove-dc` again, or `quorate \
                 remove-node` for a dead node, and then retry",
                text::addresses(&remaining)
            );
            return Err(Failure::new("refused", message));
        }
        let mut keyspaces = self.cluster.keyspaces(center)?;
        keyspaces.retain(|it| it.keyspace == AUTH);
        self.cluster.alter(&keyspaces, &|it| Ok(it.clone().without(center)))
    }
}
