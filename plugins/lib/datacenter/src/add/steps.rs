//! One node's part of each stage that adds a data center.
use super::options::Addition;
use crate::{
    cluster::{Cluster, DataCenterHost, START_CQL, check_no_thrift, names, setting},
    factors::{self, Sizes},
    rebuild,
    record::{WorkRecord, keyspace_line},
    repair::RepairPass,
    replication::Replication,
};
use quorate_bootstrap::{ENV_FILE, Installation, edit_file, new_dc, prepare};
use quorate_confedit::env;
use quorate_lifecycle::{Line, Release};
use quorate_membership::{machines, seeds};
use quorate_sdk::{Args, Failure, NodeFacts, Outcome, PeerFiles, Stages};

/// Marks the line in cassandra-env.sh. It is not the job's id, since another job may remove it.
const ENV_MARK: &str = "add-dc";
const VERIFIED: &str = "verified";
const SEED_RULE: seeds::Rule = seeds::Rule::Spread { per_dc: None };

/// The stages that add a data center on existing machines.
#[derive(Clone, Copy, PartialEq, Eq, Stages)]
pub(crate) enum AddStage {
    Nodes,
    Keyspaces,
    Check,
    Install,
    Configure,
    SystemKeyspaces,
    Join,
    Replicate,
    Rebuild,
    Repair,
    LateReplicate,
    LateRepair,
    Verify,
    Open,
    Seeds,
}

pub(crate) struct AddSteps<'a, H> {
    cluster: &'a Cluster<'a, H>,
    pub(crate) addition: Addition,
}

impl<'a, H: DataCenterHost + PeerFiles> AddSteps<'a, H> {
    pub(crate) fn new(cluster: &'a Cluster<'a, H>) -> Result<Self, Failure> {
        let run = cluster.node.context();
        // `move-dc` does not declare --finish.
        let args = Args::new(run.arguments.clone());
        Ok(Self { cluster, addition: Addition::read(&args, &cluster.nodes, &run.new_hosts)? })
    }

    pub(crate) fn run(&self) -> Result<Outcome, Failure> {
        let (cluster, Cluster { node, args, nodes }) = (self.cluster, self.cluster);
        let members = cluster.members();
        match node.stage()? {
            AddStage::Nodes => self.check_node(),
            AddStage::Keyspaces => self.check_keyspaces(&|_| Ok(())),
            AddStage::Configure => self.configure(),
            AddStage::SystemKeyspaces => {
                let (keyspaces, has_logins) = (self.keyspaces()?, self.has_logins()?);
                cluster.alter(&keyspaces, &|it| self.before_joins(it, has_logins))
            }
            AddStage::Join => new_dc::join(node, args, nodes),
            AddStage::Replicate | AddStage::LateReplicate => self.replicate(),
            AddStage::Rebuild => self.rebuild(),
            AddStage::Repair | AddStage::LateRepair => self.repair().run(),
            AddStage::Verify => {
                self.check_repaired(&members)?;
                WorkRecord::append(node, VERIFIED)?;
                Ok(Outcome::done("all ranges are repaired"))
            }
            AddStage::Open => self.open(),
            AddStage::Seeds => seeds::update(node, args, nodes, &SEED_RULE),
            AddStage::Check | AddStage::Install => {
                new_dc::prepare(node, args, nodes, &self.addition.source)
            }
        }
    }

    fn keyspaces(&self) -> Result<Vec<Replication>, Failure> {
        self.cluster.keyspaces(&self.addition.center)
    }

    fn check_node(&self) -> Result<Outcome, Failure> {
        let Cluster { node, args, nodes } = self.cluster;
        let own = self.cluster.installation()?;
        let snitch = setting(&own, "endpoint_snitch").rsplit('.').next().unwrap_or_default();
        let needs_addresses = snitch == "PropertyFileSnitch" && machines::are_requested(args)?;
        if snitch == "SimpleSnitch" || needs_addresses {
            let message = format!(
                "{snitch} cannot put the new nodes into {}: first change all nodes to \
                 GossipingPropertyFileSnitch, with their present data center and rack",
                self.addition.center
            );
            return Err(Failure::new("refused", message));
        }
        if node.facts().data_center == self.addition.center {
            self.check_closed(&own)?;
        } else if node.facts().data_center == self.addition.source {
            check_no_thrift(&own)?;
        }
        if !args.flag("keep-seeds")? {
            seeds::preview(node, args, nodes, &SEED_RULE)?;
        }
        quorate_repair::embedded::check_node(node)?;
        Ok(Outcome::done("found no problem"))
    }

    /// Checks all changes of the job in advance. `check_result` gets the final replication.
    pub(crate) fn check_keyspaces(
        &self,
        check_result: &dyn Fn(&[Replication]) -> Result<(), Failure>,
    ) -> Result<Outcome, Failure> {
        let (old, has_logins) = (self.keyspaces()?, self.has_logins()?);
        for (name, _) in &self.addition.chosen {
            if old.iter().all(|it| it.keyspace != *name) {
                return Err(Failure::usage(format!("--replication: keyspace {name} not found"))
                    .for_argument("replication"));
            }
        }
        let sizes = factors::sizes(&Vec::from_iter(&self.cluster.nodes));
        let new =
            factors::decide(&old, &|it| self.extend(&self.before_joins(it, has_logins)?, &sizes))?;
        check_result(&new)?;
        let center = &self.addition.center;
        let absent =
            Vec::from_iter(new.iter().filter(|it| !it.is_system() && it.factor(center) == 0));
        if !absent.is_empty() {
            self.cluster.node.warn(&format!("{center} gets no replica of {}", names(&absent)));
        }
        let mut changing = Vec::from_iter(old.iter().filter(|it| !new.contains(it)));
        // Since 4.1, Cassandra refuses every ALTER of system_auth that leaves a data center out.
        if !self.cluster.members_of(center).is_empty() {
            changing.retain(|it| !it.is_system());
        }
        self.cluster.check_alterable(&changing)
    }

    fn has_logins(&self) -> Result<bool, Failure> {
        let own = self.cluster.installation()?;
        let allows_all = |key| setting(&own, key).ends_with("AllowAllAuthenticator");
        let keys = ["authenticator", "authenticator.class_name"];
        Ok(own.yaml.has("authenticator") && !keys.into_iter().any(allows_all))
    }

    fn before_joins(&self, keyspace: &Replication, logins: bool) -> Result<Replication, String> {
        let members = self.cluster.members();
        factors::check_strategy(keyspace, &members)?;
        factors::convert_system(keyspace, &members, logins)
    }

    fn extend(&self, keyspace: &Replication, sizes: &Sizes) -> Result<Replication, String> {
        let Addition { center, source, .. } = &self.addition;
        factors::check_strategy(keyspace, &self.cluster.members())?;
        let chosen = self.addition.chosen_factor(&keyspace.keyspace);
        factors::with_added(keyspace, (source, center), chosen, sizes)
    }

    fn configure(&self) -> Result<Outcome, Failure> {
        let Cluster { node, args, nodes } = self.cluster;
        let outcome = new_dc::prepare(node, args, nodes, &self.addition.source)?;
        if nodes.iter().any(|it| Release::of(it).is_ok_and(|it| it.line() >= Line(5, 0))) {
            let path = env_file(&prepare::find_installation(node, args)?);
            edit_file(node, &path, &|text| env::mark(text, ENV_MARK, rebuild::RESUME_OPTION))?;
        }
        Ok(outcome)
    }

    fn replicate(&self) -> Result<Outcome, Failure> {
        for member in self.cluster.members_of(&self.addition.center) {
            if self.cluster.serves(member)? {
                return Err(opened_early(member));
            }
        }
        let sizes = factors::sizes(&self.cluster.members());
        self.cluster.alter(&self.keyspaces()?, &|it| self.extend(it, &sizes))
    }

    /// Fails if the run's node accepts clients, or would after a restart.
    fn check_closed(&self, own: &Installation) -> Result<(), Failure> {
        let facts = self.cluster.node.facts();
        if !quorate_confedit::is_false(setting(own, START_CQL)) || self.cluster.serves(facts)? {
            return Err(opened_early(facts));
        }
        Ok(())
    }

    fn rebuild(&self) -> Result<Outcome, Failure> {
        let (node, Addition { center, source, .. }) = (self.cluster.node, &self.addition);
        self.check_closed(&self.cluster.installation()?)?;
        let (record, keyspaces) = (WorkRecord::read(node, node.facts())?, self.keyspaces()?);
        let mut rebuilt = Vec::new();
        for (keyspace, done) in keyspaces.iter().zip(0..).filter(|it| it.0.factor(center) > 0) {
            let mut sources = [source].into_iter().chain(keyspace.options.keys());
            let Some(source) = sources.find(|it| *it != center && keyspace.factor(it) > 0) else {
                continue;
            };
            let (name, line) = (&keyspace.keyspace, keyspace_line("rebuilt", keyspace));
            if !record.has(&line) {
                node.progress_of(&format!("rebuilding {name}"), done, keyspaces.len() as u64);
                rebuild::keyspace(node, name, source)?;
                WorkRecord::append(node, &line)?;
            }
            rebuilt.push(keyspace);
        }
        Ok(Outcome::done(format!("rebuilt {}", names(&rebuilt))))
    }

    fn repair(&self) -> RepairPass<'_, H> {
        let center = &self.addition.center;
        let restart_hint = format!(
            "When all nodes are up, cancel this job and run `quorate add-dc --finish {center}` \
             with the same --source-dc and --replication"
        );
        RepairPass { cluster: self.cluster, center, step: "filled", restart_hint }
    }

    /// Fails unless these nodes have repaired all keyspaces that belong in the new data center.
    fn check_repaired(&self, members: &[&NodeFacts]) -> Result<(), Failure> {
        let (sizes, repair) = (factors::sizes(&self.cluster.members()), self.repair());
        let present = self.keyspaces()?;
        let wanted = factors::decide(&present, &|it| self.extend(it, &sizes))?;
        let missing = wanted.iter().find(|it| !present.contains(it));
        match missing.or(repair.find_unrepaired(members, &present)?) {
            Some(it) => Err(repair.incomplete(&format!("keyspace {} has changed", it.keyspace))),
            None => Ok(()),
        }
    }

    fn open(&self) -> Result<Outcome, Failure> {
        let Cluster { node, args, .. } = self.cluster;
        if !self.is_verified()? {
            return Err(self.repair().incomplete("the stage verify has not passed"));
        }
        // The job may have been stopped for days since that stage.
        self.check_repaired(&[node.facts()])?;
        let path = env_file(&self.cluster.installation()?);
        edit_file(node, &path, &|text| Ok(env::unmark(text, ENV_MARK)))?;
        new_dc::open(node, args)?;
        Ok(Outcome::done(format!("accepts clients at {}", node.facts().address)))
    }

    fn is_verified(&self) -> Result<bool, Failure> {
        for member in self.cluster.members_of(&self.addition.center) {
            if WorkRecord::read(self.cluster.node, member)?.has(VERIFIED) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

fn env_file(own: &Installation) -> String {
    format!("{}/{ENV_FILE}", own.paths.conf_dir)
}

fn opened_early(node: &NodeFacts) -> Failure {
    let message = format!(
        "{} must not accept clients while it may lack data: set `{START_CQL}: false` there, and \
         run `nodetool disablebinary`",
        node.address
    );
    Failure::new("refused", message)
}
