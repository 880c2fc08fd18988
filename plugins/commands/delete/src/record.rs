//! The record that the stage `check` leaves on a node, in `~/.quorate-delete`.
//!
//! A stopped node shows neither its host id nor its paths. So later stages take the paths from the
//! record, and a marker file in the keyspace `system` proves that the data is still the same.
use quorate_bootstrap::{BootstrapHost, Installation};
use quorate_lifecycle::{Paths, ScriptReport};
use quorate_sdk::{Failure, Node, OnLost};

pub(crate) const SCRIPT: &str = concat!(
    "#!/bin/sh\n",
    include_str!("../../../lib/lifecycle/src/volumes.sh"),
    include_str!("record.sh")
);

/// Records the paths, and marks the data.
pub(crate) fn write(node: &Node<impl BootstrapHost>, own: &Installation) -> Result<(), Failure> {
    let Paths { conf_dir, yaml, storage_dir, .. } = &own.paths;
    let mut lines = vec![format!("conf {conf_dir}"), format!("yaml {yaml}")];
    lines.extend(storage_dir.iter().map(|path| format!("storage {path}")));
    lines.extend(own.directories()?.iter().map(|path| format!("directory {path}")));
    if let Some(line) = lines.iter().find(|line| line.contains(char::is_control)) {
        return Err(Failure::new("paths", format!("a path has a control character: {line:?}")));
    }
    run_step(node, "marking the data", "write", &lines).map(drop)
}

/// Returns the installation that was checked, or fails if the machine or its data is another.
pub(crate) fn verified_installation(
    node: &Node<impl BootstrapHost>,
) -> Result<Installation, Failure> {
    let record = verify(node)?;
    let path = |name| record.last_value(name).map(str::to_owned);
    let damaged = || Failure::new("refused", "the job's record in ~/.quorate-delete has no paths");
    let (conf_dir, yaml) = path("conf").zip(path("yaml")).ok_or_else(damaged)?;
    let paths = Paths { conf_dir, yaml, home: None, log: None, storage_dir: path("storage") };
    let own = Installation::read(node, paths)?;
    if !own.directories()?.iter().eq(record.values("directory")) {
        let message = format!("the directories in {} have changed since the check", own.paths.yaml);
        return Err(Failure::new("refused", message));
    }
    Ok(own)
}

/// Lists the directories into which any attempt of this job has moved data.
pub(crate) fn renamed_directories(node: &Node<impl BootstrapHost>) -> Result<String, Failure> {
    Ok(Vec::from_iter(verify(node)?.values("renamed")).join(", "))
}

/// Removes the renamed data, and lists the directories in which something else remains.
pub(crate) fn purge(node: &Node<impl BootstrapHost>) -> Result<String, Failure> {
    let report = run_step(node, "purging the data", "purge", &[])?;
    Ok(Vec::from_iter(report.values("kept")).join(", "))
}

/// Fails with the code `exit` if the node has data again. Does not wait for an unreachable node.
pub(crate) fn require_unused(node: &Node<impl BootstrapHost>) -> Result<(), Failure> {
    let key = &node.facts().key;
    let call = node.peer_script(key, SCRIPT, ["unused", &node.context().job, key]);
    call.titled("checking that the machine is unused").check().map(drop)
}

fn verify(node: &Node<impl BootstrapHost>) -> Result<ScriptReport, Failure> {
    run_step(node, "verifying the node", "verify", &[])
}

fn run_step(
    node: &Node<impl BootstrapHost>,
    title: &str,
    step: &str,
    lines: &[String],
) -> Result<ScriptReport, Failure> {
    let words = [step, &node.context().job, &node.facts().key];
    let call = node.script(SCRIPT, words.into_iter().chain(lines.iter().map(String::as_str)));
    call.titled(title).on_lost(OnLost::Again).internal().check()?.stdout.text().map(ScriptReport)
}
