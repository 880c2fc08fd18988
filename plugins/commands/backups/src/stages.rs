//! The manifest and the stages of `backups`.
use crate::{
    options::{self, Action, Options},
    purge, report, verify,
};
use quorate_sdk::{
    AfterFailure, Args, Backups, CommandHelp, Failure, Files, HelpGroup, Host, Impact, Manifest,
    Node, NodeFactsExt, Nodetool, Outcome, Permission, PlanContext, PlanDocument, Script, Select,
    Stage,
};
use std::collections::BTreeSet;

/// The most nodes that read from or delete in the store at one time.
const MAX_CONCURRENCY: u32 = 8;

/// Returns the manifest of `backups`.
pub fn manifest() -> Manifest {
    let summary = "List, show, verify or purge the backups in a store";
    Manifest {
        arguments: options::arguments(),
        dc_parallel: true,
        optional_ring: true,
        report: true,
        permissions: vec![Permission::ReportBackups],
        help: help(),
        no_canary: Some("it changes no node".into()),
        roles: Some(Vec::new()),
        ..quorate_sdk::manifest("backups", env!("CARGO_PKG_VERSION"), summary, Impact::None)
    }
}

fn help() -> CommandHelp {
    let examples = [
        "list -c prod --store s3://backups/cassandra",
        "verify -c prod --tag nightly-2rwq63lq",
        "purge -c prod --keep-last 7 --keep-within 30d",
    ];
    CommandHelp::new(HelpGroup::Data, 40, &examples)
}

/// Returns the keys of the nodes that divide the work, or `None` for all targets. Any node reaches
/// the whole store, so those that are down get no share.
fn working_nodes(context: &PlanContext) -> Result<Option<Vec<String>>, Failure> {
    // The host of `--machine` is not in a ring, so only its key selects it.
    if !context.new_hosts.is_empty() {
        return Ok(Some(context.new_hosts.clone()));
    }
    let targets = BTreeSet::from_iter(&context.targets);
    let up = context.nodes.iter().filter(|node| node.is_up() && targets.contains(&node.key));
    let up = Vec::from_iter(up.map(|node| node.key.clone()));
    match up.len() {
        count if count == targets.len() => Ok(None),
        0 => Err(Failure::new("refused", "no target is up: name a machine with --machine")),
        _ => Ok(Some(up)),
    }
}

/// Plans the stages of the action.
///
/// # Errors
/// The arguments are invalid.
pub fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    let args = Args::new(context.arguments.clone());
    let select = Select { keys: working_nodes(context)?, ..Select::default() };
    let on_one = |name, summary| Stage {
        select: select.clone(),
        once: true,
        ..Stage::at_once(name, summary)
    };
    let on_all = |name, summary| Stage {
        select: select.clone(),
        max_concurrency: Some(MAX_CONCURRENCY),
        after_failure: AfterFailure::GoOn,
        ..Stage::at_once(name, summary)
    };
    let stages = match Options::read(&args)?.action {
        Action::List => vec![on_one("list", "List the backups")],
        Action::Show { .. } => vec![on_one("show", "Describe the backup")],
        Action::Verify { .. } => vec![on_all("verify", "Read the backup's files from the store")],
        Action::Purge(purge) if purge.is_dry_run => {
            vec![on_one("expire", "Print the backups that a purge would remove")]
        }
        Action::Purge(_) => vec![
            on_one("expire", "Remove the backups from the store's index"),
            on_all("sweep", "Delete the files that no backup needs"),
        ],
    };
    Ok(PlanDocument { stages })
}

/// Runs one stage on one node.
///
/// # Errors
/// The store cannot be read or changed, or the backup is damaged.
pub fn run<H: Host + Script + Files + Nodetool + Backups>(
    node: &Node<H>,
    args: &Args,
) -> Result<Outcome, Failure> {
    let options = Options::read(args)?;
    let store = options.store.open(node, options.cluster_name.unwrap_or(&node.context().cluster));
    match &options.action {
        Action::List => report::list(&store, options.is_json),
        Action::Show { is_schema } => report::show(&store, &options, *is_schema)
            .inspect_err(|failure| store.report_damage_after(failure)),
        Action::Verify { is_quick } => verify::run(&store, &options, *is_quick),
        Action::Purge(purge) if node.context().stage == "sweep" => {
            purge::clear_snapshots(&store, &purge.target, args);
            purge::sweep(&store, &purge.target)
        }
        Action::Purge(purge) => purge::expire(&store, purge, options.is_json),
    }
}
