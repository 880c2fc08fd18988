//! `--node`: the plan and the runs that replace one dead node.
use crate::{join, old_machine};
use quorate_bootstrap::{BootstrapHost, prepare, temporary_seed};
use quorate_membership::{machines, nodes, seeds, start_block};
use quorate_repair::embedded::SegmentHost;
use quorate_sdk::{
    Args, Failure, Machines, Node, NodeFacts, NodeFactsExt, Outcome, PeerFiles, PlanContext,
    PlanDocument, Stage, Stages,
};

const CONSEQUENCE: &str =
    "Writes that only the dead node has are lost, and it must never start with its old data again";

/// Plans the preparation of the host and its join, between two updates of the seed lists.
pub(crate) fn plan(context: &PlanContext, args: &Args) -> Result<PlanDocument, Failure> {
    let dead = (!context.nodes.is_empty()).then(|| find_dead(&context.nodes, args)).transpose()?;
    if let Some(dead) = dead
        && args.flag("new-machine")?
        && context.new_hosts.is_empty()
    {
        return Ok(machines::request_successors(&[dead]));
    }
    let host = dead.map(|dead| choose_host(context, args, dead)).transpose()?;
    if args.flag("no-repair")? && dead.is_some() && host == dead {
        return Err(Failure::usage(
            "--no-repair needs a new host: at its own address, a node misses all writes while it \
             streams",
        )
        .for_argument("no-repair"));
    }
    let uses_provider = args.flag("new-machine")? || args.flag("delete-machines")?;
    let is_in_place = dead.is_some() && host == dead;
    if uses_provider && is_in_place {
        return Err(Failure::usage("--delete-machines needs a new host at another address")
            .for_argument("delete-machines"));
    }
    let mut stages = prepare::stages(args, &nodes::select(host))?;
    let configure = stages.len() - 1;
    if uses_provider {
        stages[0].if_stopped =
            Some("the ring, the dead node and the new host are unchanged".into());
        let power_off = provider_stage(
            context,
            dead,
            Stage::at_once(
                "power-off",
                "Power off the dead node's machine, if the cluster owns it",
            ),
            "the ring is unchanged, but the dead node may be blocked from starting and powered off",
        );
        // A script may bring the service and the files that `configure` then checks.
        let index = configure + usize::from(args.text("config-script")?.is_some());
        stages.splice(index..index, [block_stage(dead), power_off]);
    } else {
        // The job must not wait for consent with a configured host, which a reboot would make join.
        stages[configure].no_way_back = Some(format!("the join follows at once. {CONSEQUENCE}"));
        stages.extend((!is_in_place).then(|| block_stage(dead)));
    }
    stages.push(join::stage(context, args, host, dead)?);
    if !args.flag("keep-seeds")? {
        let [before, after] = match host == dead {
            true => temporary_seed::stages(&context.nodes, dead),
            false => seed_stages(&context.nodes, host),
        };
        stages.insert(1, before);
        stages.push(after);
    }
    if uses_provider {
        if args.flag("new-machine")? {
            stages.insert(0, machines::creation(nodes::select(host)));
        }
        // One consent covers the cost of the new machine and the loss of the old one.
        let fate =
            if args.flag("delete-machines")? { ", and deleted after the repair" } else { "" };
        stages[0].no_way_back = Some(format!(
            "once the new host has passed its checks, the dead node's machine is powered \
             off{fate}. Powering off can erase its local disks. {CONSEQUENCE}"
        ));
        let find =
            Stage::at_once(machines::FIND, "Check that the node is dead, and find its machine");
        stages.insert(0, provider_stage(context, dead, find, "nothing has changed"));
    }
    Ok(PlanDocument { stages })
}

/// Completes a stage in which a live member calls the provider about the dead node's machine.
fn provider_stage(
    context: &PlanContext,
    dead: Option<&NodeFacts>,
    stage: Stage,
    if_stopped: &str,
) -> Stage {
    Stage {
        select: dead.map(|dead| nodes::coordinator(&context.nodes, dead)).unwrap_or_default(),
        needs_provider: true,
        if_stopped: Some(if_stopped.into()),
        ..stage
    }
}

fn block_stage(dead: Option<&NodeFacts>) -> Stage {
    Stage {
        if_stopped: Some(format!(
            "the ring is unchanged. To keep the dead node instead, cancel the job, keep Cassandra \
             on the new host from starting, remove {} from the dead node's cassandra.yaml, and \
             enable its service",
            start_block::KEY
        )),
        ..start_block::stage(dead)
    }
}

/// Plans the stages before and after a join at another address.
fn seed_stages(nodes: &[NodeFacts], host: Option<&NodeFacts>) -> [Stage; 2] {
    let live = || nodes.iter().filter(|it| it.is_up());
    let before = Stage {
        select: nodes::select(live()),
        if_stopped: Some("the ring is unchanged; `quorate seeds` sets the seed lists again".into()),
        ..Stage::at_once("seeds", "Remove the dead node from the seed lists")
    };
    let after = Stage {
        select: nodes::select(live().chain(host)),
        refresh: true,
        if_stopped: Some("the node is replaced; `quorate seeds` updates the seed lists".into()),
        ..Stage::at_once("seeds-again", "Give each rack a seed")
    };
    [before, after]
}

fn find_dead<'a>(nodes: &'a [NodeFacts], args: &Args) -> Result<&'a NodeFacts, Failure> {
    nodes::resolve(nodes, "node", args.text("node")?.unwrap_or_default())
        .map_err(|failure| nodes::if_already_gone(failure, "run `quorate repair`"))
}

/// Returns the new host, or the dead node if it is replaced at its own address.
fn choose_host<'a>(
    context: &'a PlanContext,
    args: &Args,
    dead: &'a NodeFacts,
) -> Result<&'a NodeFacts, Failure> {
    let mut new = context.nodes.iter().filter(|it| context.new_hosts.contains(&it.key));
    match (new.next(), new.next()) {
        (Some(host), None) if host.key == dead.key => {
            Err(Failure::usage("--node must name the dead member, not the new host")
                .for_argument("node"))
        }
        (Some(host), None) => Ok(host),
        (None, _) if !prepare::lists_hosts(args)? && args.text("new-hosts")?.is_some() => {
            Err(Failure::usage("--new-hosts lists no host; omit it to keep the node's address")
                .for_argument("new-hosts"))
        }
        (None, _) => Ok(dead),
        (Some(_), Some(_)) => Err(Failure::usage("replace takes one new host")),
    }
}

/// The stages that need the ring.
#[derive(Clone, Copy, PartialEq, Eq, Stages)]
enum ReplaceStage {
    FindMachines,
    Check,
    Seeds,
    Install,
    BlockOld,
    PowerOff,
    Configure,
    Join,
    SeedsAgain,
}

pub(crate) fn run<H: BootstrapHost + PeerFiles + Machines + SegmentHost>(
    node: &Node<H>,
    args: &Args,
) -> Result<Outcome, Failure> {
    if node.context().stage == machines::CREATE {
        return machines::create(node);
    }
    let nodes = node.host().topology()?.nodes;
    let dead = || find_dead(&nodes, args);
    match node.stage()? {
        ReplaceStage::Seeds | ReplaceStage::SeedsAgain if node.context().new_hosts.is_empty() => {
            temporary_seed::run(node, args, &nodes, dead()?)
        }
        ReplaceStage::Seeds => seeds::update(node, args, &nodes, &seeds::Rule::Without(&[dead()?])),
        ReplaceStage::SeedsAgain => {
            seeds::update(node, args, &nodes, &seeds::Rule::Spread { per_dc: None })
        }
        ReplaceStage::FindMachines => {
            old_machine::check_dead(node, args, dead()?)?;
            machines::find_dead(node, dead()?, args.flag("delete-machines")?)
        }
        ReplaceStage::BlockOld => old_machine::block_start(node, args),
        ReplaceStage::PowerOff => old_machine::power_off(node, args, dead()?),
        ReplaceStage::Join => join::run(node, args, &nodes, dead()?),
        ReplaceStage::Check | ReplaceStage::Install | ReplaceStage::Configure => {
            prepare::run(node, args, &nodes, Some(dead()?))
        }
    }
}

#[cfg(test)]
mod tests {
    use quorate_membership::testing::plan_context;
    use quorate_sdk::testing::args;

    fn stages_with_machine() -> Vec<quorate_sdk::Stage> {
        let args = args([("node", "n2".into()), ("new-machine", true.into())]);
        let mut context = plan_context(&["UN", "DN", "--"]);
        context.new_hosts.push("n3".into());
        super::plan(&context, &args).unwrap().stages
    }

    #[test]
    fn power_off_follows_all_checks() {
        assert_eq!(
            Vec::from_iter(stages_with_machine().into_iter().map(|stage| stage.name)).join(" "),
            "find-machines machines check seeds block-old power-off configure join seeds-again"
        );
    }

    #[test]
    fn power_off_follows_a_config_script() {
        let script = ("config-script", "#!/bin/sh\ntrue\n".into());
        let args = args([("node", "n2".into()), ("new-machine", true.into()), script]);
        let mut context = plan_context(&["UN", "DN", "--"]);
        context.new_hosts.push("n3".into());
        let stages = super::plan(&context, &args).unwrap().stages;
        let names = Vec::from_iter(stages.into_iter().map(|stage| stage.name)).join(" ");
        assert!(names.contains("configure block-old power-off join"), "{names}");
    }

    #[test]
    fn consent_to_power_off_names_the_disks() {
        let stages = stages_with_machine();
        assert!(stages[1].no_way_back.as_ref().unwrap().contains("erase its local disks"));
    }
}
