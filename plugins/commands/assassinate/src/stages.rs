//! The manifest and the plan. The endpoint is a dead member, or a *ghost*: an entry in gossip
//! that is not in the ring, and that perhaps only some nodes have.
use crate::{check, steps};
use quorate_departure::dead_cleanup;
use quorate_lifecycle::Paths;
use quorate_membership::{
    MembershipHost, cleanup, dead::check_also_dead, endpoint::Endpoint, flags, nodes, start_block,
};
use quorate_sdk::{
    Args, Arguments, ChangeKind, CommandHelp, Failure, HelpGroup, Impact, Manifest, Node,
    NodeFacts, NodeFactsExt, Outcome, Permission, PlanContext, PlanDocument, ResultNote,
    RingChange, Select, Stage, Stages,
};

/// The most nodes from which a ghost is assassinated again.
const MAX_RETRIES: u32 = 5;

#[derive(Arguments)]
struct AssassinateOptions {
    /// Address of the endpoint.
    #[argument(role = Identifier, value_name = "NODE")]
    node: String,
    /// For a node that still owns data, which is then lost: its host id.
    #[argument(role = Identifier, role = AcceptDataLoss)]
    #[argument(shown_as = "confirm-host-id", value_name = "ID")]
    accept_data_loss: Option<String>,
}

/// Returns the manifest of `assassinate`.
pub fn manifest() -> Manifest {
    let mut arguments = AssassinateOptions::describe();
    arguments.push(cleanup::departure_flag());
    arguments.extend([flags::also_dead(), flags::accept_loss(), flags::allow_rack_change()]);
    arguments.push(flags::accept_fewer_replicas());
    arguments.extend([flags::assume_stopped(), Paths::argument()]);
    let summary = "Force a dead endpoint out of gossip";
    Manifest {
        arguments,
        dc_parallel: true,
        dry_run_stages: vec!["check".into()],
        lighter_stages: ["check", cleanup::STAGE, start_block::STAGE, "survey", "verify"]
            .map(Into::into)
            .into(),
        permissions: vec![Permission::ChangeRing],
        help: help(),
        roles: Some(Vec::new()),
        ..quorate_sdk::manifest("assassinate", env!("CARGO_PKG_VERSION"), summary, Impact::Load)
    }
}

fn help() -> CommandHelp {
    let labels = [
        ("node", "Node to forget"),
        ("accept-data-loss", "Host id, to accept the loss of its data"),
    ];
    let examples = ["-c prod --node 10.0.0.9", "-c prod --node 10.0.0.9 --yes-through assassinate"];
    CommandHelp::new(HelpGroup::Clusters, 60, &examples).with_labels(&labels)
}

/// Plans the stages `check`, `assassinate` and `verify`. A member also has `cleanup` and
/// `block-old`, and a ghost `survey` and `retry`.
///
/// # Errors
/// The arguments are invalid, the endpoint is up, or its data would be lost without consent.
pub fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    let all = &context.nodes;
    let args = Args::new(context.arguments.clone());
    let options = AssassinateOptions::read(&args)?;
    Paths::check(&args)?;
    nodes::require_all_targets(context)?;
    let member = if all.is_empty() { None } else { dead_member(all, &options)? };
    let live = nodes::select(all.iter().filter(|node| nodes::is_normal(node)));
    let done_of =
        |stage: &str, first| Select { done_of: Some(stage.into()), first, ..live.clone() };
    let (checked, no_way_back, if_stopped) = match member {
        Some(dead) => (
            nodes::coordinator(all, dead),
            "its ranges go to nodes that do not have the data, so reads miss rows until a repair",
            "The node may be out of the ring, which cannot be undone. If it is, run `quorate \
             repair` at once, and then `quorate seeds`.",
        ),
        None => (
            live.clone(),
            "gossip shows it as LEFT for the next 72 hours",
            "No data has moved, and there is nothing to undo. Some nodes may still have the old \
             gossip entry.",
        ),
    };
    let actor = member.map_or(done_of("check", Some(1)), |_| checked.clone());
    let check = Stage {
        select: checked,
        if_stopped: Some("Nothing was changed.".into()),
        ..Stage::at_once("check", "Check that the endpoint is dead, and did not leave recently")
    };
    let change = RingChange {
        dead: member.map(|dead| dead.key.clone()),
        ..flags::ring_change(ChangeKind::Assassinate, context)?
    };
    let fewer_replicas = flags::fewer_replicas(&args)?;
    let acting = |name, summary, select| Stage {
        select,
        change: Some(change.clone()),
        accept_fewer_replicas: fewer_replicas.clone(),
        if_stopped: Some(if_stopped.into()),
        ..Stage::new(name, summary)
    };
    let reading = |name, summary, select| Stage {
        select,
        if_stopped: Some(if_stopped.into()),
        ..Stage::at_once(name, summary)
    };
    let verify = |select| reading("verify", "Check that no node has the old entry", select);
    let mut stages = vec![check];
    stages.extend(member.map(|dead| start_block::stage(Some(dead))));
    stages.push(acting("assassinate", "Run nodetool assassinate", actor));
    stages[1].no_way_back = Some(format!("{} is forced out: {no_way_back}", options.node));
    if let Some(dead) = member {
        let (cleanup, block) = (cleanup::departure_stage(&args, all, &[dead])?, stages.remove(1));
        stages.splice(1..1, cleanup::with_one_consent(cleanup, block, dead_cleanup::KEEP_COPIES));
    }
    match member {
        Some(_) => stages.push(Stage {
            notes: vec![ResultNote::next_step("run `quorate repair` now, then `quorate seeds`")],
            ..verify(live.clone())
        }),
        None => stages.extend([
            reading("survey", "Find nodes that still have the old entry", done_of("check", None)),
            acting("retry", "Run it again on those nodes", done_of("survey", Some(MAX_RETRIES))),
            verify(done_of("survey", None)),
        ]),
    }
    Ok(PlanDocument { stages })
}

/// Returns the member that `--node` names, or `None` for a ghost.
fn dead_member<'a>(
    all: &'a [NodeFacts],
    options: &AssassinateOptions,
) -> Result<Option<&'a NodeFacts>, Failure> {
    let (name, consent) = (&options.node, options.accept_data_loss.as_deref());
    let Some(member) = nodes::find(all, name) else {
        let fix = match (Endpoint::parse(name).ip(), consent) {
            (Some(_), None) => return Ok(None),
            (Some(_), Some(_)) => "check the address, or leave out --confirm-host-id",
            (None, _) => "give the IP address that `nodetool gossipinfo` shows",
        };
        return Err(
            Failure::usage(format!("--node {name} is not in the ring: {fix}")).for_argument("node")
        );
    };
    let address = &member.address;
    let id = member.host_id.as_ref().unwrap_or(address);
    let message = if member.is_up() {
        format!("{address} is up: use `quorate shrink` to remove a live node")
    } else if consent.is_none_or(|consent| !consent.eq_ignore_ascii_case(id)) {
        format!(
            "{address} still owns data, and assassinate streams none of it: use `quorate \
             remove-node`, or if that fails, add --confirm-host-id {id}"
        )
    } else {
        return Ok(Some(member));
    };
    Err(Failure::new("refused", message))
}

/// The stages that the plan can have.
#[derive(Clone, Copy, PartialEq, Eq, Stages)]
enum AssassinateStage {
    Check,
    Cleanup,
    BlockOld,
    Assassinate,
    Survey,
    Retry,
    Verify,
}

/// Runs one node's part of a stage.
///
/// # Errors
/// The endpoint must not be assassinated, or is still in gossip afterwards.
pub fn run<H: MembershipHost>(node: &Node<H>, args: &Args) -> Result<Outcome, Failure> {
    let options = AssassinateOptions::read(args)?;
    // The plan allows this flag exactly for a member.
    let member = match options.accept_data_loss {
        Some(_) => {
            Some(nodes::resolve(&node.host().topology()?.nodes, "node", &options.node)?.clone())
        }
        None => None,
    };
    let member = member.as_ref();
    let address = Endpoint::parse(member.map_or(&options.node, |it| &it.address)).to_string();
    let stage = node.stage::<AssassinateStage>()?;
    if stage == AssassinateStage::Assassinate && !args.texts("also-dead")?.is_empty() {
        check_also_dead(node, args, &node.host().topology()?.nodes)?;
    }
    match stage {
        AssassinateStage::Assassinate | AssassinateStage::Retry => {
            steps::assassinate(node, args, &address, member)
        }
        AssassinateStage::BlockOld => start_block::block_dead(node, args),
        AssassinateStage::Cleanup => dead_cleanup::clean(node, args),
        AssassinateStage::Survey => steps::survey(node, &address),
        AssassinateStage::Verify => steps::verify(node, &address),
        AssassinateStage::Check => check::run(node, args, &address, member),
    }
}
