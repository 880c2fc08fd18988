//! The arguments and the stages of `flatten`.
use quorate_lifecycle::Paths;
use quorate_sdk::{
    Args, ArgumentKind, Failure, Impact, Manifest, PlanContext, PlanDocument, Select, Stage,
    argument,
};
use quorate_service::Service;

/// Returns the manifest of `flatten`.
pub fn manifest() -> Manifest {
    Manifest {
        arguments: vec![
            argument(
                "into",
                ArgumentKind::Text,
                "The one of data_file_directories that stays; the first without it",
            ),
            argument(
                "wait-timeout",
                ArgumentKind::Duration,
                "Fail where the node isn't healthy so long after its start command has ended",
            ),
            Service::argument(),
            Paths::argument(),
        ],
        lighter_stages: vec!["check".into()],
        gates: vec!["new-process".into()],
        programs: vec!["service".into()],
        ..quorate_sdk::manifest(
            "flatten",
            env!("CARGO_PKG_VERSION"),
            "Move each node's data from several data directories into one",
            Impact::Down,
        )
    }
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
        return Err(Failure::usage("--into takes an absolute path"));
    }
    let stages = vec![
        Stage::at_once("check", "look for room, and for names that collide"),
        Stage {
            select: Select { done_of: Some("check".into()), ..Select::default() },
            risks_data: true,
            ..Stage::new("flatten", "drain, stop, move the data, edit cassandra.yaml, start")
        },
    ];
    Ok(PlanDocument { stages })
}
