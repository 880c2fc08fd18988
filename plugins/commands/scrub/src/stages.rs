//! The manifest, the plan, and what is checked before any node is touched.
use crate::{
    delete,
    options::{Mode, Options},
    rewrite,
    table::Table,
};
use quorate_lifecycle::Paths;
use quorate_sdk::{
    Args, Arguments, Failure, Files, Host, Impact, Manifest, Node, Nodetool, Outcome, PlanContext,
    PlanDocument, Replicas, Script, Shell, Stage,
};
use quorate_service::Service;

/// What `scrub` says of itself.
pub fn manifest() -> Manifest {
    let summary = "Rewrite a table's damaged SSTables, or put them aside and repair the table";
    Manifest {
        arguments: [Options::describe(), vec![Service::argument(), Paths::argument()]].concat(),
        lighter_stages: vec!["check".into(), "online".into()],
        programs: vec!["service".into()],
        ..quorate_sdk::manifest("scrub", env!("CARGO_PKG_VERSION"), summary, Impact::Down)
    }
}

/// A stage that is named as the mode, and before one that stops nodes the stage `check`.
///
/// # Errors
/// With what is wrong with the arguments.
pub fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    let args = Args::new(context.arguments.clone());
    let options = Options::checked(&args)?;
    Service::read(&args)?;
    Paths::check(&args)?;
    if !options.sstable.is_empty() && context.targets.len() > 1 {
        return Err(Failure::usage(
            "--sstable needs exactly one --host: on other nodes the same name is another file",
        ));
    }
    let check = Stage::at_once("check", "find the table's files, and all that the work needs");
    let stages = match options.mode()? {
        Mode::Online => {
            vec![Stage { impact: Some(Impact::Load), ..Stage::new("online", "nodetool scrub") }]
        }
        Mode::Offline => vec![check, Stage::new("offline", "drain, stop, sstablescrub, start")],
        Mode::Delete => {
            let revived = match options.all_sstables {
                true => "",
                false => "; deleted rows come back where only these files still had the tombstones",
            };
            let delete = Stage {
                strategy: Some("one".into()),
                max_concurrency: Some(1),
                refresh: true,
                risks_data: true,
                no_way_back: Some(format!(
                    "writes to {} that reached no other replica leave the table, and reads may \
                     miss rows until the node is repaired{revived}",
                    options.name()
                )),
                ..Stage::new("delete", "drain, stop, move SSTables into quarantine, start, repair")
            };
            vec![check, delete]
        }
    };
    Ok(PlanDocument { stages })
}

/// One node's part of a stage.
///
/// # Errors
/// The step that failed, and how the node is left.
pub fn run<H: Host + Nodetool + Shell + Script + Files + Replicas>(
    node: &Node<H>,
    args: &Args,
) -> Result<Outcome, Failure> {
    let options = Options::checked(args)?;
    match (options.mode()?, node.context().stage.as_str()) {
        (Mode::Online, _) => rewrite::online(node, &options),
        (Mode::Offline, "check") => {
            Table::find(node, args, &options)?.ask("tool")?;
            Service::read(args)?.check(node)?;
            Ok(Outcome::done("the table and sstablescrub are there"))
        }
        (Mode::Offline, _) => rewrite::offline(node, args, &options),
        (Mode::Delete, "check") => {
            delete::check_sources(node, &options)?;
            Table::find(node, args, &options)?.ask("names")?;
            Service::read(args)?.check(node)?;
            Ok(Outcome::done("the files are there, and all other nodes are up"))
        }
        (Mode::Delete, _) => delete::run(node, args, &options),
    }
}
