//! Gives a stopped Cassandra's directories to its account, which may have any name.
use crate::{installation::Installation, scripts::STORAGE};
use quorate_lifecycle::ScriptReport;
use quorate_sdk::{Args, Failure, Host, Node, OnLost, Script};
use quorate_service::Service;

const CREATING: &str = "creating the directories";

/// Creates the missing directories, and hands over those of root. The donor's account counts if
/// the host has it, and shows no other.
pub(crate) fn create(
    node: &Node<impl Host + Script>,
    own: &Installation,
    donor_account: Option<&str>,
) -> Result<(), Failure> {
    run_step(node, own, CREATING, &["create", donor_account.unwrap_or_default()])
}

/// Checks that this login can fill the directories with files of Cassandra's account.
pub(crate) fn check_restorable(
    node: &Node<impl Host + Script>,
    own: &Installation,
) -> Result<(), Failure> {
    run_step(node, own, "checking the directories", &["restorable"])
}

/// Runs [`check_restorable`] and [`create`] in one action.
pub(crate) fn prepare_restore(
    node: &Node<impl Host + Script>,
    own: &Installation,
) -> Result<(), Failure> {
    run_step(node, own, CREATING, &["prepare-restore"])
}

fn run_step(
    node: &Node<impl Host + Script>,
    own: &Installation,
    title: &str,
    words: &[&str],
) -> Result<(), Failure> {
    let directories = own.directories()?;
    let service = Service::read(&Args::new(node.context().arguments.clone()))?.argv("start");
    let unit = service.iter().rfind(|word| *word != "start" && !word.starts_with('-'));
    let call = node
        .script(STORAGE, words.iter().copied().chain(directories.iter().map(String::as_str)))
        .env("UNIT", unit.and_then(|word| word.rsplit('/').next()).unwrap_or_default())
        .env("LOG", own.paths.log.as_deref().unwrap_or_default())
        .env("CONF_DIR", &own.paths.conf_dir);
    let output = call.titled(title).on_lost(OnLost::Again).internal().check()?.stdout.text()?;
    if ScriptReport(output).last_value("account").is_some() {
        node.warn("found no account for Cassandra: chown its directories, unless it runs as root");
    }
    Ok(())
}
