//! Runs the stages of `backup` on one node.
use crate::{
    by_command,
    differential::{self, NodeUpload},
    list, medusa,
    snapshot::NodeSnapshot,
    stages::{Method, label},
};
use quorate_backup_store::Store;
use quorate_lifecycle::{DirectorySettings, Paths, check_tag};
use quorate_node_data::Transfer;
use quorate_sdk::{
    Args, Cql, Failure, Files, Host, Node, Nodetool, Outcome, Replicas, Script, Shell,
};

/// Runs one stage on one node.
///
/// # Errors
/// The step that failed. After a failed upload the snapshot stays, for the next attempt.
pub fn run<H: Host + Nodetool + Replicas + Script + Shell + Files + Cql>(
    node: &Node<H>,
    args: &Args,
) -> Result<Outcome, Failure> {
    let stage = node.context().stage.as_str();
    if stage == "list" {
        return list::print(node);
    }
    // With the job's id in the tag, no job clears another's snapshot or overwrites its backup.
    let tag = format!("{}-{}", label(args)?, node.context().job);
    check_tag(&tag)?;
    match Method::read(args)? {
        Method::Medusa if stage == "snapshot" => medusa::take_snapshot(node, &tag),
        Method::Medusa => medusa::upload(node, &tag),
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

fn run_with_command<H: Host + Nodetool + Replicas + Script + Files>(
    node: &Node<H>,
    args: &Args,
    tag: String,
    command: &str,
) -> Result<Outcome, Failure> {
    let ((snapshot, settings), scope) = (find_snapshot(node, args, tag)?, Transfer::read(args)?);
    match node.context().stage.as_str() {
        "snapshot" => by_command::take_snapshot(&snapshot, &scope, &settings),
        "upload" => snapshot.upload_and_clear(NodeSnapshot::clear, || {
            by_command::upload(&snapshot, command, &scope)
        }),
        // Jobs that were planned before `upload` cleared the snapshot have this stage.
        "clear" => {
            snapshot.clear().map(|()| Outcome::done(format!("backed up as {}", snapshot.tag)))
        }
        other => Err(Failure::usage(format!("backup has no stage '{other}'"))),
    }
}

fn run_with_store<H: Host + Nodetool + Replicas + Script + Files + Cql>(
    store: &Store<'_, H>,
    args: &Args,
    tag: String,
) -> Result<Outcome, Failure> {
    let (node, scope) = (store.node(), Transfer::read(args)?);
    match node.context().stage.as_str() {
        "begin" => differential::begin(store, &tag, &scope),
        stage if !differential::owns_data(node.facts()) => {
            let end =
                if stage == "upload" { differential::finish_node(store, &tag, None)? } else { "" };
            Ok(Outcome::done(format!("the node is joining, and has no part in {tag}{end}")))
        }
        stage => {
            let (snapshot, settings) = find_snapshot(node, args, tag)?;
            let (part, is_full) = (NodeUpload { store, snapshot }, args.flag("full")?);
            match stage {
                "snapshot" => part.take_snapshot(&scope, &settings),
                _ => part.snapshot.upload_and_clear(NodeSnapshot::remove, || part.upload(is_full)),
            }
        }
    }
}
