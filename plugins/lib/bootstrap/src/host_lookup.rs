//! Finds a job's new hosts, and the installation on each of them.
use crate::{installation::Installation, scripts::BootstrapHost};
use quorate_install::Installer;
use quorate_lifecycle::Paths;
use quorate_membership::nodes;
use quorate_sdk::{Args, Failure, Node, NodeFacts};
use std::collections::BTreeMap;

/// Orders the new hosts so that racks take turns, and otherwise as the operator listed them.
pub fn join_order<'a>(nodes: &'a [NodeFacts], new_hosts: &[String]) -> Vec<&'a NodeFacts> {
    let mut by_key = BTreeMap::new();
    by_key.extend(nodes.iter().map(|node| (&node.key, node)));
    nodes::racks_in_turn(new_hosts.iter().filter_map(|key| by_key.get(key).copied()))
}

/// Finds the installation of a host whose Cassandra may never have run.
pub fn find_installation(
    node: &Node<impl BootstrapHost>,
    args: &Args,
) -> Result<Installation, Failure> {
    Installation::read(node, find_paths(node, args)?)
}

pub(crate) fn find_paths(node: &Node<impl BootstrapHost>, args: &Args) -> Result<Paths, Failure> {
    Paths::find_stopped(node, conf_dir(args)?.as_deref())
}

/// Returns the configuration directory of new hosts, or `None` if it has to be detected.
pub(crate) fn conf_dir(args: &Args) -> Result<Option<String>, Failure> {
    let unpacked = Installer::read(args)?.tarball_link().map(|link| format!("{link}/conf"));
    Ok(args.text("conf-dir")?.map(str::to_owned).or(unpacked))
}

/// Describes a host on which [`find_installation`] has found nothing.
pub(crate) fn not_installed(why: &Failure) -> String {
    format!("Cassandra is not installed, see --install, --install-script and --tarball ({why})")
}
