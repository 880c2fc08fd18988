//! The manifest, the plan, and the choice of the rule.
use quorate_lifecycle::Paths;
use quorate_membership::{
    nodes::{self, is_normal},
    seeds::{self, Rule},
    text,
};
use quorate_sdk::{
    Args, Arguments, CommandHelp, Failure, Files, HelpGroup, Host, Impact, Manifest, Node,
    NodeFacts, NodeFactsExt, Nodetool, Outcome, PlanContext, PlanDocument, Script, Stage, Stages,
};

#[derive(Arguments)]
struct SeedsOptions {
    /// Make exactly these nodes the seeds (address or host id).
    #[argument(role = Identifier, role = ChoosesSeeds, value_name = "NODE")]
    seed: Vec<String>,
    /// Seeds in each data center (default: one per rack, up to 3).
    #[argument(conflicts = "seed", role = ChoosesSeeds)]
    per_dc: Option<u32>,
    /// Show each node's present and new list, and change nothing.
    #[argument(role = OnlyReads)]
    dry_run: bool,
}

/// Returns the manifest of `seeds`.
pub fn manifest() -> Manifest {
    let summary = "Set the seed lists, without a restart";
    Manifest {
        arguments: [SeedsOptions::describe(), vec![Paths::argument()]].concat(),
        dc_parallel: true,
        help: help(),
        roles: Some(Vec::new()),
        ..quorate_sdk::manifest("seeds", env!("CARGO_PKG_VERSION"), summary, Impact::None)
    }
}

fn help() -> CommandHelp {
    let labels = [
        ("seed", "Seed nodes"),
        ("per-dc", "Seeds in each data center"),
        ("dry-run", "Only show the changes"),
    ];
    let examples = ["-c prod --dry-run", "-c prod --seed 10.0.0.1 --seed 10.0.0.2"];
    CommandHelp::new(HelpGroup::Clusters, 70, &examples).with_labels(&labels)
}

/// Plans to check all nodes that are up, and then to change them. A dry run only checks.
///
/// # Errors
/// The arguments are invalid, or would leave a data center without a live seed.
pub fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    let args = Args::new(context.arguments.clone());
    let options = SeedsOptions::read(&args)?;
    Paths::check(&args)?;
    nodes::require_all_targets(context)?;
    if options.per_dc == Some(0) {
        return Err(Failure::usage("--per-dc must be 1 or more").for_argument("per-dc"));
    }
    if !context.nodes.is_empty() && !options.seed.is_empty() {
        check_seeds(&context.nodes, &nodes::resolve_all(&context.nodes, "seed", &options.seed)?)?;
    }
    let (up, down): (Vec<_>, Vec<_>) = context.nodes.iter().partition(|node| node.is_up());
    let except = match down.is_empty() {
        true => String::new(),
        false => format!(", except on down nodes ({})", text::addresses(&down)),
    };
    let stage = |name, summary, if_stopped: &str| Stage {
        select: nodes::select(up.iter().copied()),
        if_stopped: Some(if_stopped.into()),
        ..Stage::at_once(name, &format!("{summary}{except}"))
    };
    let mut stages = vec![stage("check", "Compute each node's new list", "Nothing was changed.")];
    if !options.dry_run {
        let if_stopped = "Seed lists may differ between nodes, which is harmless. To undo, run \
                          `quorate seeds` with one --seed for each of the old seeds.";
        stages.push(stage("seeds", "Write the list and reload it", if_stopped));
    }
    Ok(PlanDocument { stages })
}

fn check_seeds(nodes: &[NodeFacts], seeds: &[&NodeFacts]) -> Result<(), Failure> {
    if let Some(seed) = seeds.iter().find(|seed| !is_normal(seed)) {
        let message = format!("--seed {} is {}, but a seed must be UN", seed.address, seed.state.0);
        return Err(Failure::new("refused", message));
    }
    let has_seed = |node: &NodeFacts| seeds.iter().any(|it| it.data_center == node.data_center);
    if let Some(node) = nodes.iter().find(|node| is_normal(node) && !has_seed(node)) {
        let message = format!(
            "data center {} would have no seed: add one, such as --seed {}",
            node.data_center, node.address
        );
        return Err(Failure::new("refused", message));
    }
    Ok(())
}

/// The stages that the plan can have.
#[derive(Clone, Copy, PartialEq, Eq, Stages)]
enum SeedsStage {
    Check,
    Seeds,
}

/// Checks or changes the list of one node.
///
/// # Errors
/// The list cannot be edited or reloaded.
pub fn run<H: Host + Script + Files + Nodetool>(
    node: &Node<H>,
    args: &Args,
) -> Result<Outcome, Failure> {
    let options = SeedsOptions::read(args)?;
    let all = node.host().topology()?.nodes;
    let named = nodes::resolve_all(&all, "seed", &options.seed)?;
    let rule = match named.is_empty() {
        true => Rule::Spread { per_dc: options.per_dc.map(|count| count as usize) },
        false => Rule::Exactly(&named),
    };
    match node.stage()? {
        SeedsStage::Check => seeds::preview(node, args, &all, &rule),
        SeedsStage::Seeds => seeds::update_and_reload(node, args, &all, &rule),
    }
}
