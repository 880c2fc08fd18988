//! The manifest and the stages of `backups`.
use crate::{
    drill,
    options::{self, Action, Options},
    purge, report, verify,
};
use quorate_backup_store::{
    LATEST_STAGE, LATEST_TAG, Purge, chosen_tag, latest_stage, plan_latest, with_chosen_tag,
};
use quorate_sdk::{
    AfterFailure, Args, Backups, CommandHelp, Failure, FieldContent, Files, FormField, HelpGroup,
    Host, Impact, Manifest, Node, NodeFactsExt, Nodetool, Outcome, Permission, PlanContext,
    PlanDocument, Purpose, Results, Script, Select, Stage,
};
use std::collections::BTreeSet;

/// The most nodes that read from the store at one time, unless `--bandwidth` limits each.
const MAX_CONCURRENCY: u32 = 8;
/// The stage in which a dry run of `list` reports the backups to the host.
const PREVIEW_STAGE: &str = "preview";

/// Returns the manifest of `backups`.
pub fn manifest() -> Manifest {
    let summary = "List, show, pin, verify, drill or purge backups";
    Manifest {
        arguments: options::arguments(),
        dc_parallel: true,
        dry_run_stages: vec![PREVIEW_STAGE.into()],
        optional_ring: true,
        report: true,
        permissions: vec![Permission::ReportBackups, Permission::RemoteSecrets],
        help: help(),
        no_canary: Some("it changes no node".into()),
        roles: Some(Vec::new()),
        ..quorate_sdk::manifest("backups", env!("CARGO_PKG_VERSION"), summary, Impact::None)
    }
}

fn help() -> CommandHelp {
    let fields = [
        FormField::new("action", "Action")
            .with_menu(&["list", "show", "pin", "unpin", "verify", "drill", "purge"]),
        FormField::new("tag", "Backup")
            .with_content(FieldContent::Backup)
            .when("action", &["show", "pin", "unpin", "verify", "drill", "purge"]),
        FormField::new("label", "Label"),
        FormField::new("store", "Backup store"),
        FormField::new("schema", "Show the schema").when("action", &["show"]),
        FormField::new("quick", "Check only the sizes").when("action", &["verify"]),
        FormField::new("on-host", "Machine or spare host"),
        FormField::new("from", "Node to restore")
            .with_content(FieldContent::Node)
            .when("action", &["drill"]),
        FormField::new("query", "Queries to run").when("action", &["drill"]),
        FormField::new("require-rows", "Each query must find rows").when("action", &["drill"]),
        FormField::new("keep-last", "Newest backups to keep").when("action", &["purge"]),
        FormField::new("keep-daily", "Daily backups to keep").when("action", &["purge"]),
        FormField::new("keep-weekly", "Weekly backups to keep").when("action", &["purge"]),
        FormField::new("keep-monthly", "Monthly backups to keep").when("action", &["purge"]),
        FormField::new("keep-within", "Keep backups up to this age").when("action", &["purge"]),
        FormField::new("dry-run", "Only show what would be removed").when("action", &["purge"]),
        FormField::new("keep-incomplete", "Keep unfinished backups for")
            .when("action", &["purge"])
            .rare(),
        FormField::new("all-rings", "Include other rings").when("action", &["purge"]).rare(),
        FormField::new("allow-last", "Allow removing the last backup")
            .when("action", &["purge"])
            .rare(),
    ];
    let examples = [
        "list -c prod --store s3://backups/cassandra",
        "verify -c prod --tag nightly-2rwq63lq",
        "purge -c prod --keep-daily 7 --keep-monthly 12",
    ];
    CommandHelp::new(HelpGroup::Data, 40, &examples)
        .with_fields(fields)
        .with_offer(Purpose::ListBackups, &["action=list"])
        .with_offer(Purpose::ShowBackup, &["action=show"])
        .with_offer(Purpose::PinBackup, &["action=pin"])
        .with_offer(Purpose::UnpinBackup, &["action=unpin"])
        .with_offer(Purpose::VerifyBackup, &["action=verify"])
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
    let is_paced = !args.flag("quick")? && args.text("bandwidth")?.is_some_and(|it| it != "off");
    let on_all = |name, summary| Stage {
        select: select.clone(),
        max_concurrency: (!is_paced).then_some(MAX_CONCURRENCY),
        after_failure: AfterFailure::GoOn,
        needs_all_nodes: true,
        ..Stage::at_once(name, summary)
    };
    let options = Options::read(&args)?;
    let mut stages = match &options.action {
        // A drill has a single run, which chooses the backup itself.
        Action::Drill => return Ok(PlanDocument { stages: vec![drill::stage(context)?] }),
        Action::List if context.dry_run => vec![on_one(PREVIEW_STAGE, "Read the store")],
        Action::List => vec![on_one("list", "List the backups")],
        Action::Show { .. } => vec![on_one("show", "Describe the backup")],
        Action::Verify { .. } => vec![on_all("verify", "Read the backup's files from the store")],
        Action::Purge(purge) if purge.is_dry_run => {
            vec![on_one("expire", "Print the backups that a purge would remove")]
        }
        Action::Purge(_) => Purge::stages(&select).into(),
        Action::Pin(_) => vec![on_one("pin", "Protect the backup from every purge")],
        Action::Unpin(_) => vec![on_one("unpin", "Let a purge remove the backup again")],
    };
    if matches!(options.action, Action::Verify { .. }) && !options.store.is_single() {
        stages.insert(0, on_one(verify::ASSIGN_STAGE, "Choose the nodes that read each store"));
    }
    plan_latest(&args, &mut stages)?;
    if verifies_newest(&options) {
        stages.insert(0, latest_stage(select));
    }
    Ok(PlanDocument { stages })
}

/// Returns `true` for `verify` without a tag. One node then chooses the backup for all.
fn verifies_newest(options: &Options<'_>) -> bool {
    matches!(options.action, Action::Verify { .. }) && options.tag.is_none()
}

/// Runs one stage on one node.
///
/// # Errors
/// The store cannot be read or changed, or the backup is damaged.
pub fn run<H: Host + Script + Files + Nodetool + Backups + Results>(
    node: &Node<H>,
    args: &Args,
) -> Result<Outcome, Failure> {
    dispatch(node, args).map_err(quorate_backup_store::with_argument_remedy)
}

fn dispatch<H: Host + Script + Files + Nodetool + Backups + Results>(
    node: &Node<H>,
    args: &Args,
) -> Result<Outcome, Failure> {
    let is_choosing = node.context().stage == LATEST_STAGE;
    let is_drill = matches!(Options::read(args)?.action, Action::Drill);
    let args = &if is_choosing || is_drill { args.clone() } else { with_chosen_tag(node, args)? };
    let options = Options::read(args)?;
    let store = options.store.open(node, options.cluster_name.unwrap_or(&node.context().cluster));
    match &options.action {
        Action::Verify { .. } if is_choosing && verifies_newest(&options) => {
            let tag = report::choose(&store, &options)?.start.tag;
            node.set_value(&tag)?;
            Ok(Outcome::done(format!("the newest finished backup is {tag}")))
        }
        Action::Verify { .. } if node.context().stage == verify::ASSIGN_STAGE => {
            store.assign_nodes().map(|()| Outcome::done("chose the nodes that read each store"))
        }
        _ if is_choosing => store.choose_latest_of_label(options.label),
        Action::Drill => drill::run(store, args),
        Action::List if node.context().stage == PREVIEW_STAGE => report::preview(&store, &options),
        Action::List => report::list(&store, &options),
        Action::Pin(tag) => report::pin(&store, tag, true, options.is_json),
        Action::Unpin(tag) => report::pin(&store, tag, false, options.is_json),
        Action::Show { is_schema } => report::show(&store, &options, *is_schema)
            .inspect_err(|failure| store.report_damage_after(failure)),
        &Action::Verify { is_quick } => {
            let tag = chosen_tag(node, options.tag.unwrap_or(LATEST_TAG))?;
            verify::run(&store, &Options { tag: Some(&tag), ..options }, is_quick)
        }
        Action::Purge(purge) if node.context().stage == "sweep" => {
            purge::clear_snapshots(&store, &purge.target, args);
            store.sweep(purge)
        }
        Action::Purge(purge) => {
            purge::check_restores(&store, purge, args)?;
            purge::expire(&store, purge, options.is_json)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bandwidth_alone_limits_a_full_verify() {
        let cases = [("50M", false, None), ("off", false, Some(8)), ("50M", true, Some(8))];
        for (bandwidth, quick, limit) in cases {
            let given = serde_json::json!({
                "action": "verify", "store": "s3://b", "bandwidth": bandwidth, "quick": quick,
            });
            let arguments = serde_json::from_value(given).unwrap_or_default();
            let planned = plan(&PlanContext { arguments, ..Default::default() }).ok();
            let verify = planned.and_then(|mut document| document.stages.pop());
            assert_eq!(verify.map(|stage| stage.max_concurrency), Some(limit));
        }
    }
}
