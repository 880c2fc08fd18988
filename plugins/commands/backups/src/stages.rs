//! The manifest and the stages of `backups`.
use crate::{
    options::{self, Action, Options},
    purge, report, verify,
};
use quorate_sdk::{
    AfterFailure, Args, Failure, Files, Host, Impact, Manifest, Node, Outcome, PlanContext,
    PlanDocument, Script, Select, Stage,
};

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
        ..quorate_sdk::manifest("backups", env!("CARGO_PKG_VERSION"), summary, Impact::None)
    }
}

/// Plans the stages of the action.
///
/// # Errors
/// The arguments are invalid.
pub fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    let args = Args::new(context.arguments.clone());
    // The host of `--on-host` is not in a ring, so only its key selects it.
    let keys = Some(context.new_hosts.clone()).filter(|keys| !keys.is_empty());
    let select = Select { keys, ..Select::default() };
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
        Action::Purge { is_dry_run: true, .. } => {
            vec![on_one("expire", "Print the backups that a purge would remove")]
        }
        Action::Purge { .. } => vec![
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
pub fn run<H: Host + Script + Files>(node: &Node<H>, args: &Args) -> Result<Outcome, Failure> {
    let options = Options::read(args)?;
    let store = options.store.open(node, options.cluster_name.unwrap_or(&node.context().cluster));
    match &options.action {
        Action::List => report::list(&store, options.is_json),
        Action::Show { is_schema } => report::show(&store, &options, *is_schema),
        Action::Verify { is_quick } => verify::run(&store, &options, *is_quick),
        Action::Purge { target, .. } if node.context().stage == "sweep" => {
            purge::sweep(&store, target)
        }
        Action::Purge { target, is_dry_run } => {
            purge::expire(&store, target, *is_dry_run, options.is_json)
        }
    }
}
