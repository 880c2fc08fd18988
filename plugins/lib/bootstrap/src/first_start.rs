//! Checks of the settings that decide where and how a node joins. They run before the host is
//! changed, and some again before its start. No input or output.
use crate::{
    config_edits::{GOSSIP_KEYS, JOIN_PROPERTIES, NEUTRAL, is_true, setting},
    installation::{Installation, in_file},
};
use quorate_confedit::{Yaml, properties};
use quorate_lifecycle::ScriptReport;
use quorate_membership::endpoint::{Endpoint, same};
use quorate_sdk::{Failure, NodeFacts};

pub(crate) fn name_problem(own: &Installation, cluster: &str) -> Option<String> {
    (setting(&own.yaml, "cluster_name").unwrap_or("Test Cluster") != cluster)
        .then(|| format!("cluster_name in {} is not this cluster's, {cluster:?}", own.paths.yaml))
}

/// Describes the seeds that are not among the `safe` ones.
pub(crate) fn seed_problems(own: &Installation, safe: &[String]) -> Result<Vec<String>, Failure> {
    let path = &own.paths.yaml;
    let describe = |seed| {
        format!(
            "the seed {seed} in {path} is this node, the replaced one or an unknown name; a node \
             that is its own seed joins without its data"
        )
    };
    let seeds = own.yaml.seeds().map_err(in_file(path))?.into_iter();
    Ok(seeds.filter(|seed| !safe.iter().any(|other| other == seed)).map(describe).collect())
}

pub(crate) fn bootstrap_problem(own: &Installation) -> Option<String> {
    let path = &own.paths.yaml;
    setting(&own.yaml, "auto_bootstrap")
        .filter(|value| !is_true(value))
        .map(|_| format!("auto_bootstrap is off in {path}, so the node would join empty"))
}

/// Checks the text of the rack file at `path`.
pub(crate) fn rack_problems(
    path: &str,
    text: &str,
    host: &NodeFacts,
) -> Result<Vec<String>, Failure> {
    let mut problems = Vec::new();
    for (key, planned) in [("dc", &host.data_center), ("rack", &host.rack)] {
        if properties::get(text, key).map_err(in_file(path))?.as_ref() != Some(planned) {
            problems.push(format!("{path} must have {key}={planned}"));
        }
    }
    Ok(problems)
}

/// Returns the name and the file of each system property that changes the join, from the output of
/// `probe.sh options`. `is_closed` adds those that would let clients in.
pub(crate) fn join_properties(options: &ScriptReport, is_closed: bool) -> Vec<(&str, &str)> {
    let opens = |name| is_closed && matches!(name, "start_native_transport" | "start_rpc");
    let properties = options.values("property").filter_map(|line| line.split_once(' '));
    properties.filter(|(name, _)| JOIN_PROPERTIES.contains(name) || opens(*name)).collect()
}

pub(crate) fn property_problem((name, file): (&str, &str)) -> String {
    let cure = if name == "initial_token" { "move it to cassandra.yaml" } else { "remove it" };
    format!("{file} sets -Dcassandra.{name} ({cure})")
}

/// The address that a host's own cassandra.yaml has for gossip.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum ConfiguredAddress {
    /// One of the host's addresses, a host name, or none.
    Own,
    /// `localhost` or the like.
    Stock,
    /// The address of another machine, as in an image of that machine.
    Foreign,
}

impl ConfiguredAddress {
    /// `listing` is the host's output of `probe.sh configuration`.
    pub(crate) fn of(yaml: &Yaml, host: &NodeFacts, listing: &ScriptReport) -> Self {
        match GOSSIP_KEYS.iter().find_map(|key| setting(yaml, key)) {
            Some(address) if same(address, &host.address) => Self::Own,
            Some(address) if NEUTRAL.contains(&address) => Self::Stock,
            // A cloud snitch may broadcast another address than the one in the file.
            Some(address) if listing.values("name").any(|own| same(own, address)) => Self::Own,
            Some(address) if Endpoint::parse(address).ip().is_some() => Self::Foreign,
            _ => Self::Own,
        }
    }
}

/// Returns a setting, or the class that it names without its package.
pub(crate) fn short_value<'a>(yaml: &'a Yaml, key: &str) -> Option<&'a str> {
    setting(yaml, key).or_else(|| setting(yaml, &format!("{key}.class_name")))?.rsplit('.').next()
}
