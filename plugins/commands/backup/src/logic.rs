//! Runs the stages of `backup` on one node.
use crate::{
    by_command,
    differential::{self, NodeUpload},
    list, medusa, preview, purge, ring,
    snapshot::NodeSnapshot,
    stages::{Method, label},
};
use quorate_backup_store::{OldSnapshots, Store, check_restores};
use quorate_lifecycle::{DirectorySettings, Paths, check_tag};
use quorate_node_data::Transfer;
use quorate_sdk::{
    Args, BackupReport, Backups, Cql, Failure, Files, Host, Node, Nodetool, Outcome, Replicas,
    ResultNote, Results, Script, Shell, Stages,
};

/// The stages of a backup with Medusa.
#[derive(Clone, Copy, PartialEq, Eq, Stages)]
enum MedusaStage {
    Snapshot,
    Medusa,
}

/// The stages in which a node puts its part into a store.
#[derive(Clone, Copy, PartialEq, Eq, Stages)]
enum PartStage {
    Snapshot,
    Upload,
}

/// Runs one stage on one node.
///
/// # Errors
/// The step that failed. After a failed upload the snapshot stays, for the next attempt.
pub fn run<H: Host + Nodetool + Replicas + Script + Shell + Files + Cql + Backups + Results>(
    node: &Node<H>,
    args: &Args,
) -> Result<Outcome, Failure> {
    dispatch(node, args).map_err(quorate_backup_store::with_argument_remedy)
}

fn dispatch<H: Host + Nodetool + Replicas + Script + Shell + Files + Cql + Backups + Results>(
    node: &Node<H>,
    args: &Args,
) -> Result<Outcome, Failure> {
    let stage = node.context().stage.as_str();
    if stage == "list" {
        return list::print(node);
    }
    if let Some(known) = ring::planned_size(stage) {
        return ring::run(node, known);
    }
    // With the job's id in the tag, no job clears another's snapshot or overwrites its backup.
    let tag = format!("{}-{}", label(args)?, node.context().job);
    check_tag(&tag)?;
    let method = Method::read(args)?;
    if stage == "preview" {
        return preview::run(&find_snapshot(node, args, tag)?.0, &Transfer::read(args)?, &method);
    }
    // In a store, the node that finishes the backup knows whether it is complete.
    if stage == "snapshot"
        && node.context().target_index == 0
        && !matches!(method, Method::Store(_))
    {
        let complete = Transfer::read(args)?.keyspaces.is_empty();
        node.host().report_backups(&BackupReport::Made { complete })?;
    }
    match method {
        Method::Medusa => {
            let check = || check_for_medusa(node, args, &tag);
            match node.stage()? {
                MedusaStage::Snapshot => medusa::take_snapshot(node, &tag, &check),
                MedusaStage::Medusa => medusa::upload(node, &tag, &check),
            }
        }
        Method::Command(command) => run_with_command(node, args, tag, command),
        Method::Store(store) => {
            run_with_store(&store.open(node, &node.context().cluster), args, tag)
        }
    }
}

fn find_snapshot<'a, H: Host + Script + Files>(
    node: &'a Node<H>,
    args: &Args,
    tag: String,
) -> Result<(NodeSnapshot<'a, H>, DirectorySettings), Failure> {
    let settings = Paths::find(node, args)?.directory_settings(node)?;
    let settings = settings.with_working_directory(node)?;
    Ok((NodeSnapshot { node, tag, directories: settings.sstables()? }, settings))
}

/// Makes the check of restores for Medusa, which works even if quorate finds no paths.
fn check_for_medusa<H: Host + Script + Files + Backups>(
    node: &Node<H>,
    args: &Args,
    tag: &str,
) -> Result<(), Failure> {
    let warning = match find_snapshot(node, args, tag.into()) {
        Ok((snapshot, _)) => check_restores(node, &snapshot.directories, &[])?,
        Err(failure) => Some(format!("cannot look for an unfinished restore: {failure}")),
    };
    warning.iter().for_each(|text| node.warn(text));
    Ok(())
}

/// Clears the snapshots of abandoned backups, and names those that stay. No backup fails over them.
fn clear_old_snapshots<H: Host + Nodetool + Script + Files + Backups>(
    own: &NodeSnapshot<'_, H>,
    store: Option<&Store<'_, H>>,
) {
    match OldSnapshots::new(own.node, &own.directories, store).clear_abandoned(None) {
        Ok(kept) => {
            let others = kept.iter().filter(|(tag, _)| *tag != own.tag);
            others.for_each(|(_, text)| own.node.warn(text));
        }
        Err(failure) => own.node.warn(&format!("cannot look for abandoned snapshots: {failure}")),
    }
}

fn run_with_command<H: Host + Nodetool + Replicas + Script + Files + Cql + Backups>(
    node: &Node<H>,
    args: &Args,
    tag: String,
    command: &str,
) -> Result<Outcome, Failure> {
    let ((snapshot, settings), scope) = (find_snapshot(node, args, tag)?, Transfer::read(args)?);
    match node.context().stage.as_str() {
        "snapshot" => {
            clear_old_snapshots(&snapshot, None);
            by_command::take_snapshot(&snapshot, &scope, &settings)
        }
        "upload" => snapshot.upload_and_clear(NodeSnapshot::clear, || {
            by_command::upload(&snapshot, command, &scope)
        }),
        // Jobs that were planned before `upload` cleared the snapshot have this stage.
        "clear" => {
            snapshot.clear()?;
            let product = format!("backed up as {}", snapshot.tag);
            node.note(ResultNote::product(&product));
            Ok(Outcome::done(product))
        }
        other => Err(Failure::usage(format!("backup has no stage '{other}'"))),
    }
}

fn run_with_store<H: Host + Nodetool + Replicas + Script + Files + Cql + Backups + Results>(
    store: &Store<'_, H>,
    args: &Args,
    tag: String,
) -> Result<Outcome, Failure> {
    let (node, scope) = (store.node(), Transfer::read(args)?);
    match node.context().stage.as_str() {
        "begin" => differential::begin(store, &tag, label(args)?, &scope),
        stage if purge::STAGES.contains(&stage) => purge::run(store, args, &tag),
        stage if !ring::owns_data(node.facts()) => {
            let end = if stage == "upload" {
                differential::finish_node(store, &tag, None, &[])?
            } else {
                ""
            };
            Ok(Outcome::done(format!("the node is joining, and has no part in {tag}{end}")))
        }
        _ => {
            let (snapshot, settings) = find_snapshot(node, args, tag)?;
            let (part, is_full) =
                (NodeUpload { store, own_store: store.own()?, snapshot }, args.flag("full")?);
            match node.stage()? {
                PartStage::Snapshot => {
                    clear_old_snapshots(&part.snapshot, Some(store));
                    part.take_snapshot(&scope, &settings)
                }
                PartStage::Upload => {
                    part.snapshot.upload_and_clear(NodeSnapshot::remove, || part.upload(is_full))
                }
            }
        }
    }
}
