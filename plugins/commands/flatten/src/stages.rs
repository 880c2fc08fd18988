//! The arguments and the stages of `flatten`.
use quorate_lifecycle::Paths;
use quorate_sdk::{
    Args, ArgumentKind, CommandHelp, Failure, HelpGroup, Impact, Manifest, PlanContext,
    PlanDocument, Select, Stage, argument,
};
use quorate_service::Service;

/// Returns the manifest of `flatten`.
pub fn manifest() -> Manifest {
    Manifest {
        arguments: vec![
            argument(
                "into",
                ArgumentKind::Text,
                "Data directory to keep (default: the first in cassandra.yaml)",
            )
            .with_value_name("DIR"),
            argument(
                "wait-timeout",
                ArgumentKind::Duration,
                "Fail if a node is not healthy this long after startup",
            ),
            Service::argument(),
            Paths::argument(),
        ],
        dry_run_stages: vec!["preview".into()],
        lighter_stages: vec!["check".into()],
        gates: vec!["new-process".into()],
        programs: vec!["service".into()],
        help: help(),
        roles: Some(Vec::new()),
        ..quorate_sdk::manifest(
            "flatten",
            env!("CARGO_PKG_VERSION"),
            "Merge each node's data directories into one",
            Impact::Down,
        )
    }
}

fn help() -> CommandHelp {
    let labels = [("into", "Data directory to keep")];
    let examples = ["-c prod --into /data/one --dry-run", "-c prod --into /data/one --canary"];
    CommandHelp::new(HelpGroup::Sstables, 90, &examples).with_labels(&labels)
}

/// Plans the stages `check` and `flatten`.
///
/// # Errors
/// The arguments are invalid.
pub fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    let args = Args::new(context.arguments.clone());
    Service::read(&args)?;
    Paths::check(&args)?;
    if args.text("into")?.is_some_and(|into| !into.starts_with('/')) {
        return Err(Failure::usage("--into takes an absolute path").for_argument("into"));
    }
    if context.dry_run {
        let summary = "Check free space and file name conflicts";
        return Ok(PlanDocument { stages: vec![Stage::at_once("preview", summary)] });
    }
    let stages = vec![
        Stage::at_once("check", "Check free space and file name conflicts"),
        Stage {
            select: Select { done_of: Some("check".into()), ..Select::default() },
            risks_data: true,
            ..Stage::new("flatten", "Drain, stop, move the data, edit cassandra.yaml, start")
        },
    ];
    Ok(PlanDocument { stages })
}
