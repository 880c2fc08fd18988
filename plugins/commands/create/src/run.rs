//! Each stage's run.
use crate::{logins::Logins, plan::seeds_per_dc, system_keyspaces};
use quorate_bootstrap::{BootstrapHost, first_node, join_order, new_cluster, new_dc};
use quorate_membership::{machines, seeds};
use quorate_sdk::{Args, Cql, CqlChange, Failure, Healthy, Machines, Node, Outcome, Stages};

const HEALTH_TIMEOUT_MS: u64 = 600_000;

/// The stages that the plan can have.
#[derive(Clone, Copy, PartialEq, Eq, Stages)]
enum CreateStage {
    Machines,
    Check,
    Install,
    Configure,
    First,
    Secure,
    Join,
    Replication,
    Repair,
    Seeds,
    Lock,
    Restart,
    Open,
    Verify,
}

/// Runs one node's part of a stage.
///
/// # Errors
/// The step that failed.
pub fn run<H>(node: &Node<H>, args: &Args) -> Result<Outcome, Failure>
where
    H: BootstrapHost + Cql + CqlChange + Machines,
{
    let (context, logins) = (node.context(), Logins::new(node, args)?);
    let nodes = || node.host().topology().map(|topology| topology.nodes);
    let stage = node.stage::<CreateStage>()?;
    if matches!(stage, CreateStage::First | CreateStage::Join | CreateStage::Restart) {
        new_cluster::require_authenticator(node, args)?;
    }
    match stage {
        CreateStage::Machines => machines::create(node),
        CreateStage::First => {
            first_node::start(node, args)?;
            Ok(Outcome::done("started, with CQL on loopback only"))
        }
        CreateStage::Secure => logins.secure(),
        CreateStage::Join => new_dc::join(node, args, &nodes()?),
        CreateStage::Replication => system_keyspaces::replicate(node, &logins, &nodes()?),
        CreateStage::Repair => system_keyspaces::repair_roles(node),
        CreateStage::Seeds => {
            let rule = seeds::Rule::Spread { per_dc: seeds_per_dc(args)? };
            seeds::update(node, args, &nodes()?, &rule)
        }
        CreateStage::Lock => logins.confirm_lock(),
        CreateStage::Restart => {
            first_node::open(node, args)?;
            logins.await_login()?;
            Ok(Outcome::done("serves clients"))
        }
        CreateStage::Open => {
            // The first host of the list is also the first in the order of the joins.
            logins.require_lock(context.new_hosts.first().cloned())?;
            new_dc::open(node, args)?;
            Ok(Outcome::done("serves clients"))
        }
        CreateStage::Verify => {
            let summary = logins.verify()?;
            node.wait(Healthy, Some(HEALTH_TIMEOUT_MS))?;
            Ok(Outcome::done(format!("healthy at {}; {summary}", node.facts().address)))
        }
        CreateStage::Check | CreateStage::Install | CreateStage::Configure => {
            new_cluster::prepare(node, args, &join_order(&nodes()?, &context.new_hosts))
        }
    }
}
