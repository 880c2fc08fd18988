//! The arguments and the stages of `restore-node`.
use quorate_backup_store::StoreOptions;
use quorate_lifecycle::{Paths, check_tag};
use quorate_sdk::{
    Args, Argument,
    ArgumentKind::{Flag, Text},
    Failure, Impact, Manifest, NodeFactsExt, PlanContext, PlanDocument, Stage, argument,
};
use quorate_service::Service;

/// Returns the manifest of `restore-node`.
pub fn manifest() -> Manifest {
    let tag = argument("tag", Text, "Tag of the backup; see `quorate backups list`");
    let mut arguments = vec![Argument { required: true, ..tag }];
    arguments.extend(StoreOptions::arguments("off"));
    arguments.extend([
        argument("allow-old-backup", Flag, "Accept a backup older than gc_grace_seconds"),
        argument("other-ring", Flag, "Continue even if nodes joined or left since the backup"),
        argument("no-repair", Flag, "Do not repair the node after its start"),
        Service::argument(),
        Paths::argument(),
    ]);
    let summary = "Restore all data of one stopped node, and start it";
    Manifest {
        arguments,
        lighter_stages: ["check", "download", "clear"].map(Into::into).into(),
        programs: vec!["service".into()],
        ..quorate_sdk::manifest("restore-node", env!("CARGO_PKG_VERSION"), summary, Impact::Down)
    }
}

pub(crate) fn tag(args: &Args) -> Result<&str, Failure> {
    let tag = args.text("tag")?.ok_or_else(|| Failure::usage("restore-node needs --tag"))?;
    check_tag(tag).map(|()| tag)
}

/// Plans the stages `check`, `download`, `install` and `clear`.
///
/// # Errors
/// The arguments are invalid, or the targets are not one stopped node.
pub fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    let args = Args::new(context.arguments.clone());
    tag(&args)?;
    StoreOptions::require(&args)?;
    Service::read(&args)?;
    Paths::check(&args)?;
    if context.targets.len() > 1 {
        return Err(Failure::usage("restore-node restores one node: name it with --host"));
    }
    if let Some(up) =
        context.nodes.iter().find(|it| context.targets.contains(&it.key) && it.is_up())
    {
        return Err(Failure::new(
            "refused",
            format!("{} is up: stop it first, or load tables with `quorate restore`", up.address),
        ));
    }
    let install = Stage {
        no_way_back: Some(
            "The node starts with the data of the backup; its present data is renamed. Until it \
             is repaired, reads may miss newer writes, even at QUORUM"
                .into(),
        ),
        risks_data: true,
        needs_stable_ring: true,
        ..Stage::new("install", "Put the files into place, start the node and repair it")
    };
    let stages = vec![
        Stage::at_once("check", "Check that the backup is this node's, and recent enough"),
        Stage::at_once("download", "Download and verify the files"),
        install,
        Stage::at_once("clear", "Remove the job's directories"),
    ];
    Ok(PlanDocument { stages })
}
