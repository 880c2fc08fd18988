//! The manifest, the stages, and the checks before a job starts.
use crate::{
    finish, forward, matrix,
    options::{STORAGE_MODE, STORAGE_MODES, UpgradeOptions},
    permissions::UpgradeHost,
    prepare, rollback,
};
use quorate_lifecycle::Release;
use quorate_repair::embedded;
use quorate_sdk::{
    Args, CommandHelp, Failure, HelpGroup, Impact, Manifest, Node, Outcome, Permission,
    PlanContext, PlanDocument, STAYS_OUT, Select, Stage,
};
use std::collections::BTreeSet;

/// Returns the manifest of `upgrade`.
pub fn manifest() -> Manifest {
    Manifest {
        arguments: [UpgradeOptions::arguments(), embedded::basic_arguments()].concat(),
        permissions: vec![Permission::ReportRepairs],
        dry_run_stages: vec!["preview".into()],
        lighter_stages: ["check", "fetch", "snapshot", "settle", "sstables"].map(Into::into).into(),
        programs: vec!["date".into(), "service".into()],
        optional_cql: true,
        help: help(),
        no_canary: Some("an upgrade always does one node first, and then pauses".into()),
        roles: Some(vec![quorate_sdk::CommandRole::ChangesConfiguration]),
        ..quorate_sdk::manifest(
            "upgrade",
            env!("CARGO_PKG_VERSION"),
            "Upgrade Cassandra, with a canary and automatic rollback",
            Impact::Down,
        )
    }
}

fn help() -> CommandHelp {
    let labels = [
        ("to", "Cassandra version"),
        ("install", "Package manager"),
        ("tarball-url", "URL of a tarball"),
        ("sha256", "Checksum of the tarball"),
        ("sstables", "Rewrite the SSTables"),
        ("back", "Roll back the last upgrade"),
    ];
    let examples =
        ["-c prod --to 5.0.5 --install apt", "-c prod --to 5.0.5 --install-script ./install.sh"];
    CommandHelp::new(HelpGroup::Nodes, 40, &examples).with_labels(&labels)
}

/// The stages that the arguments ask for.
///
/// # Errors
/// The arguments make no sense, or no single upgrade leads from the cluster's releases to `--to`.
pub fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    let args = Args::new(context.arguments.clone());
    let options = UpgradeOptions::read(&args)?;
    embedded::check_plan(context)?;
    if context.dry_run && !options.back {
        let summary = "Check that every node is ready, without a trial of the new release";
        return Ok(PlanDocument { stages: vec![Stage::at_once("preview", summary)] });
    }
    let mut stages = vec![Stage::at_once("check", "Check that every node is ready")];
    if options.back {
        options.installer.require()?;
        let summary = format!("Roll the nodes back to {}", options.to);
        stages.push(Stage { select: checked_nodes(), ..replace_stage(&options, "back", &summary) });
    } else {
        check_cluster(context, &options)?;
        stages.extend(install_stages(&options));
    }
    let settle = Stage::at_once("settle", "Wait for schema agreement and check the versions");
    // To skip the node on which `settle` has refused only hands the stage to another node.
    stages.push(Stage {
        once: true,
        again_elsewhere: options.is_irreversible(),
        refresh: true,
        ..settle
    });

    let mut last = irreversible_stages(&options);
    let is_there = |node| Release::of(node).as_ref() == Ok(&options.to);
    if let Some(first) = last.first_mut()
        && !context.nodes.iter().all(is_there)
    {
        first.soak_ms = args.duration_ms("soak-time")?.unwrap_or_default();
    }
    stages.extend(last);
    Ok(PlanDocument { stages })
}

/// Does one stage's work on one node.
///
/// # Errors
/// The step that failed, and in which state the node is left.
pub fn run<H: UpgradeHost>(node: &Node<H>, args: &Args) -> Result<Outcome, Failure> {
    let options = &UpgradeOptions::read(args)?;
    let stage = node.context().stage.as_str();
    quorate_service::check_may_start(node).map_err(|failure| match stage {
        // An earlier attempt may have put the snapshot back.
        "back" if node.context().attempt > 1 => Failure { code: STAYS_OUT.into(), ..failure },
        _ => failure,
    })?;
    match stage {
        "check" if options.back => rollback::check(node, options),
        "check" | "preview" => prepare::check(node, options),
        "fetch" => prepare::fetch(node, options),
        "snapshot" => prepare::snapshot(node, options),
        "canary" | "roll" => forward::upgrade(node, options),
        "back" => rollback::run(node, options),
        "settle" => finish::settle(node, options),
        "scm-1" => finish::set_storage_mode(node, options, 1),
        "scm-2" => finish::set_storage_mode(node, options, 2),
        "sstables" => finish::upgrade_sstables(node, options),
        other => Err(Failure::usage(format!("upgrade has no stage {other}"))),
    }
}

fn check_cluster(context: &PlanContext, options: &UpgradeOptions) -> Result<(), Failure> {
    let (to, targets) = (&options.to, context.targets.iter().collect::<BTreeSet<_>>());
    let mut lines = BTreeSet::from([to.line()]);
    for node in &context.nodes {
        let refuse = |why: &str| Err(Failure::usage(format!("{} {why}", node.address)));
        let is_target = targets.contains(&node.key);
        if node.state.0.ends_with(['J', 'L', 'M']) {
            return refuse("is joining, leaving or moving: wait until that has finished");
        }
        if !is_target && options.storage_mode > 0 {
            return refuse("is not a target, but --storage-mode must run on every node");
        }
        // The stage `check` asks a target whose release the map lacks.
        if node.version.is_none() {
            if !is_target && options.sstables {
                return refuse(
                    "is not a target and its version is unknown, but --sstables needs it",
                );
            }
            continue;
        }
        let from = Release::of(node)?;
        lines.insert(from.line());
        if is_target || from.line() != to.line() {
            matrix::check(&from, to).map_err(|failure| failure.because(&node.address))?;
        }
        if from != *to && is_target {
            options.installer.require()?;
        } else if from != *to && options.sstables {
            return refuse(&format!("stays on {from}, but --sstables needs {to} on every node"));
        }
    }
    if lines.len() > 2 {
        let what = format!(
            "with {to} the cluster would run three major versions: finish the previous upgrade \
             first"
        );
        return Err(Failure::usage(what));
    }
    Ok(())
}

/// The nodes for which `check` has found something to do.
fn checked_nodes() -> Select {
    Select { done_of: Some("check".into()), ..Select::default() }
}

fn restart_stage(name: &str, summary: &str) -> Stage {
    Stage { gates: vec!["new-process".into()], ..Stage::new(name, summary) }
}

/// A stage that replaces a node's release, and with `--from-snapshot` maybe its data.
fn replace_stage(options: &UpgradeOptions, name: &str, summary: &str) -> Stage {
    let warning = match options.from_snapshot {
        true => "; until a node on its snapshot is repaired, even QUORUM reads may miss writes",
        false => "",
    };
    Stage {
        risks_data: options.from_snapshot,
        // An earlier job may have left a node on its snapshot.
        all_ranges: true,
        ..restart_stage(name, &format!("{summary}{warning}"))
    }
}

fn install_stages(options: &UpgradeOptions) -> impl Iterator<Item = Stage> {
    let to = &options.to;
    let ahead =
        |name, summary: &str| Stage { select: checked_nodes(), ..Stage::at_once(name, summary) };
    let fetch = options.installer.fetches().then(|| ahead("fetch", &format!("Download {to}")));
    let rules = format!(
        "Until every node runs {to}, do not change the schema, run repairs, or add or remove nodes"
    );
    // Without the pause, the canary's stage has to tell these rules.
    let (warning, pause) = match options.canary_soak_ms {
        Some(_) => (format!(". {rules}"), None),
        None => (String::new(), Some(format!("Check the canary's log and its clients. {rules}"))),
    };
    fetch.into_iter().chain([
        ahead("snapshot", "Take a snapshot of every keyspace"),
        Stage {
            select: Select { first: Some(1), ..checked_nodes() },
            ..replace_stage(options, "canary", &format!("Upgrade one node to {to}{warning}"))
        },
        Stage {
            select: Select { rest_of: Some("canary".into()), ..checked_nodes() },
            refresh: true,
            pause,
            soak_ms: options.canary_soak_ms.unwrap_or_default(),
            ..replace_stage(options, "roll", &format!("Upgrade the other nodes to {to}"))
        },
    ])
}

fn irreversible_stages(options: &UpgradeOptions) -> Vec<Stage> {
    let modes = (1..=options.storage_mode).map(|index| {
        let summary = format!("Restart with {STORAGE_MODE}: {}", STORAGE_MODES[index]);
        Stage {
            refresh: true,
            no_way_back: (index == 1).then(|| "nodes write files that 4.x can't read".into()),
            ..restart_stage(&format!("scm-{index}"), &summary)
        }
    });
    let sstables = options.sstables.then(|| Stage {
        impact: Some(Impact::Load),
        gates: vec!["pending-compactions<20".into()],
        refresh: true,
        no_way_back: Some("afterwards only the snapshot has SSTables in the old format".into()),
        ..Stage::new("sstables", "Rewrite SSTables in the new format")
    });
    modes.chain(sstables).collect()
}
