//! The manifest, the plan, and each stage's run.
use quorate_bootstrap::{
    BootstrapHost, Join, JoinKind, keep_out_on_retry, prepare, temporary_seed,
};
use quorate_membership::{flags, nodes, repair, seeds};
use quorate_sdk::{
    Args, Argument, ArgumentKind, ChangeKind, Failure, Impact, Manifest, Node, NodeFacts,
    NodeFactsExt, Outcome, PeerFiles, PlanContext, PlanDocument, RingChange, Stage, argument,
};

/// Returns the manifest of `replace`.
pub fn manifest() -> Manifest {
    let node = argument("node", ArgumentKind::Text, "The dead node: its address or host id");
    let mut arguments = vec![Argument { required: true, ..node }];
    arguments.extend(prepare::arguments());
    arguments.extend([
        argument("no-repair", ArgumentKind::Flag, "At another address, leave the repair to you"),
        flags::also_dead(),
        flags::accept_loss(),
        flags::assume_stopped(),
        flags::keep_seeds(),
        flags::stall_after(),
    ]);
    let summary = "Replace a dead node, at the same or another address";
    let lighter_stages = ["check", "seeds", "install", "configure", "seeds-again"];
    Manifest {
        arguments,
        lighter_stages: lighter_stages.map(Into::into).into(),
        programs: vec!["service".into()],
        ..quorate_sdk::manifest("replace", env!("CARGO_PKG_VERSION"), summary, Impact::Load)
    }
}

/// Plans the preparation of the host and its join, between two updates of the seed lists.
///
/// # Errors
/// The arguments are invalid.
pub fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    let args = Args::new(context.arguments.clone());
    nodes::require_all_targets(context)?;
    let dead = (!context.nodes.is_empty()).then(|| find_dead(&context.nodes, &args)).transpose()?;
    let host = dead.map(|dead| choose_host(context, &args, dead)).transpose()?;
    if args.flag("no-repair")? && dead.is_some() && host == dead {
        return Err(Failure::usage(
            "--no-repair needs a new host: at its own address, a node misses all writes while it \
             streams",
        ));
    }
    let mut stages = prepare::stages(&args, &nodes::select(host))?;
    // The job must not wait for consent with a configured host, which a reboot would make join.
    if let Some(configure) = stages.last_mut() {
        configure.no_way_back = Some(
            "the join follows at once. Writes that only the dead node has are lost, and it must \
             never start with its old data again"
                .into(),
        );
    }
    let change = flags::ring_change(ChangeKind::Replace, context)?;
    stages.push(Stage {
        select: nodes::select(host),
        change: Some(RingChange { dead: dead.map(|dead| dead.key.clone()), ..change }),
        risks_data: true,
        if_stopped: Some(
            "the join continues without quorate, but the node may miss writes until it is \
             repaired, and cassandra-env.sh keeps the replace flag; `quorate continue JOB \
             --retry-failed` finishes both"
                .into(),
        ),
        ..Stage::new("join", "Stream the dead node's data, and repair it")
    });
    if !args.flag("keep-seeds")? {
        let [before, after] = match host == dead {
            true => temporary_seed::stages(&context.nodes, dead),
            false => seed_stages(&context.nodes, host),
        };
        stages.insert(1, before);
        stages.push(after);
    }
    Ok(PlanDocument { stages })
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
            Err(Failure::usage("--node must name the dead member, not the new host"))
        }
        (Some(host), None) => Ok(host),
        (None, _) if !prepare::lists_hosts(args)? && args.text("new-hosts")?.is_some() => {
            Err(Failure::usage("--new-hosts lists no host; omit it to keep the node's address"))
        }
        (None, _) => Ok(dead),
        (Some(_), Some(_)) => Err(Failure::usage("replace takes one new host")),
    }
}

/// Runs one node's part of a stage.
///
/// # Errors
/// The step that failed, and how the node is left.
pub fn run<H: BootstrapHost + PeerFiles>(node: &Node<H>, args: &Args) -> Result<Outcome, Failure> {
    let nodes = node.host().topology()?.nodes;
    let dead = || find_dead(&nodes, args);
    match node.context().stage.as_str() {
        "seeds" | "seeds-again" if node.context().new_hosts.is_empty() => {
            temporary_seed::run(node, args, &nodes, dead()?)
        }
        "seeds" => seeds::update(node, args, &nodes, &seeds::Rule::Without(&[dead()?])),
        "seeds-again" => seeds::update(node, args, &nodes, &seeds::Rule::Spread { per_dc: None }),
        "join" => join_and_repair(node, args, &nodes, dead()?),
        _ => prepare::run(node, args, &nodes, Some(dead()?)),
    }
}

fn join_and_repair(
    node: &Node<impl BootstrapHost>,
    args: &Args,
    nodes: &[NodeFacts],
    dead: &NodeFacts,
) -> Result<Outcome, Failure> {
    let mut join = prepare::find_installation(node, args)
        .and_then(|own| Join::open(node, args, nodes, JoinKind::Replace(dead), own))
        .map_err(|failure| keep_out_on_retry(node, failure))?;
    join.run().map_err(|failure| join.keep_out(failure))?;
    // At another address the node gets none of the old one's hints, and at the same address no
    // writes while it streams. So a short downtime does not make the repair needless.
    let mut summary = if args.flag("no-repair")? {
        format!("replaced {}; it may miss writes until you run `quorate repair`", dead.address)
    } else {
        let repaired = repair::all_keyspaces(node).map_err(|failure| join.keep_out(failure))?;
        format!("replaced {} and {repaired}", dead.address)
    };
    if !join.moved_data().is_empty() {
        summary += &format!("; the data of the failed join is in {}", join.moved_data());
    }
    Ok(Outcome::done(summary))
}
