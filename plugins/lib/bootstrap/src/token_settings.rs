//! The settings from which a node gets its tokens. They act only at its first start.
use crate::{
    config_edits::setting,
    installation::Installation,
    scripts::{BootstrapHost, probe_peer},
};
use quorate_confedit::{Refusal, Yaml};
use quorate_lifecycle::{Paths, beans::BeanReader};
use quorate_membership::{nodes, start_block};
use quorate_sdk::{Failure, NODETOOL_CALL, Node, NodeFacts};
use std::collections::BTreeSet;

pub(crate) const BY_FACTOR_KEY: &str = "allocate_tokens_for_local_replication_factor";
pub(crate) const BY_KEYSPACE_KEY: &str = "allocate_tokens_for_keyspace";
const KEY: &str = "initial_token";
/// The most new hosts with which one compares its tokens. Each pair takes two calls.
const MAX_COMPARED: usize = 30;
/// The comment by which a retry or a later job tells a job's tokens from the operator's.
const JOB_MARK: &str = "# quorate has set the tokens that begin with ";

/// Returns the tokens of `initial_token`.
pub(crate) fn listed(yaml: &Yaml) -> Vec<&str> {
    let tokens = setting(yaml, KEY).unwrap_or_default().split(',').map(str::trim);
    tokens.filter(|token| !token.is_empty()).collect()
}

/// Returns the listed tokens, unless they are those of a job or of a removed node.
pub(crate) fn chosen(yaml: &Yaml) -> Vec<&str> {
    if are_from_job(yaml) || yaml.has(start_block::KEY) { Vec::new() } else { listed(yaml) }
}

/// Returns whether a job has set the listed tokens, and has not opened the node since.
pub(crate) fn are_from_job(yaml: &Yaml) -> bool {
    let marked = yaml.text().lines().find_map(|line| line.strip_prefix(JOB_MARK));
    marked.is_some_and(|token| listed(yaml).first() == Some(&token))
}

/// Takes the [`chosen`] tokens from the host's `own` file.
pub(crate) fn keep_chosen(yaml: &mut Yaml, own: &Yaml) -> Result<(), Refusal> {
    let tokens = own.one_line(KEY)?.filter(|_| !chosen(own).is_empty());
    tokens.map_or(Ok(()), |tokens| yaml.set(KEY, &tokens))
}

/// Sets tokens that the job has computed, or has read from a backup.
pub(crate) fn set_for_job(yaml: &mut Yaml, tokens: &[String]) -> Result<(), Refusal> {
    yaml.set(KEY, &format!("'{}'", tokens.join(",")))?;
    set_mark(yaml, tokens.first())
}

pub(crate) fn remove(yaml: &mut Yaml) -> Result<(), Refusal> {
    yaml.unset(KEY)?;
    set_mark(yaml, None)
}

fn set_mark(yaml: &mut Yaml, first_token: Option<&String>) -> Result<(), Refusal> {
    let lines = yaml.text().split_inclusive('\n');
    let mut text: String = lines.filter(|line| !line.starts_with(JOB_MARK)).collect();
    if let Some(token) = first_token {
        let end = if text.contains("\r\n") { "\r\n" } else { "\n" };
        let start = if text.ends_with('\n') { "" } else { end };
        text.extend([start, JOB_MARK, token, end]);
    }
    *yaml = Yaml::parse(&text)?;
    Ok(())
}

pub(crate) fn count(yaml: &Yaml) -> &str {
    setting(yaml, "num_tokens").unwrap_or("1")
}

/// Asks `peer` for the number of tokens of a member. Returns `None` if that has no host id.
pub(crate) fn count_in_ring(
    node: &Node<impl BootstrapHost>,
    peer: &NodeFacts,
    member: &NodeFacts,
) -> Result<Option<String>, Failure> {
    let Some(id) = &member.host_id else { return Ok(None) };
    if let Some(count) = count_over_jmx(BeanReader::peer(node, &peer.key), id) {
        return Ok(Some(count.to_string()));
    }
    let report = probe_peer(node, &peer.key, &["tokens", id, NODETOOL_CALL])?;
    let unlisted = || Failure::new("nodetool", format!("nodetool status shows no tokens of {id}"));
    Ok(Some(report.number("count").ok_or_else(unlisted)?.to_string()))
}

fn count_over_jmx(reader: BeanReader<'_>, host_id: &str) -> Option<usize> {
    let [ids, owners] = reader.in_small_ring(["EndpointToHostId", "TokenToEndpointMap"])?;
    let (address, _) = ids.as_object()?.iter().find(|(_, id)| *id == host_id)?;
    let count = owners.as_object()?.values().filter(|owner| *owner == address).count();
    (count > 0).then_some(count)
}

/// Describes a `num_tokens` with which the node would join, and then refuse every restart.
pub(crate) fn count_problem(own: &Installation, wanted: &str) -> Option<String> {
    let path = &own.paths.yaml;
    (count(&own.yaml) != wanted)
        .then(|| format!("{path} must have num_tokens: {wanted}, since it takes that many tokens"))
}

/// Describes an `initial_token` with which Cassandra would not start.
pub(crate) fn list_problem(planned: &Installation) -> Option<String> {
    let (tokens, count) = (listed(&planned.yaml), count(&planned.yaml));
    let partitioner = setting(&planned.yaml, "partitioner").unwrap_or_default();
    let is_valid = |token: &str| match partitioner.rsplit('.').next() {
        Some("Murmur3Partitioner") => token.parse::<i64>().is_ok(),
        Some("RandomPartitioner") => token.parse::<u128>().is_ok_and(|token| token <= 1 << 127),
        _ => true,
    };
    let fault = if !tokens.iter().all(|token| is_valid(token)) {
        format!("has a value that is no token of {partitioner}")
    } else if BTreeSet::from_iter(&tokens).len() < tokens.len() {
        "has a token twice".into()
    } else if !tokens.is_empty() && tokens.len().to_string() != count {
        format!("lists {}, but num_tokens will be {count}", tokens.len())
    } else {
        return None;
    };
    Some(format!("{KEY} in {} {fault} (correct or remove it)", planned.paths.yaml))
}

/// Describes a chosen token that a member has already.
pub(crate) fn taken_problem(
    node: &Node<impl BootstrapHost>,
    peer: &NodeFacts,
    planned: &Installation,
) -> Result<Option<String>, Failure> {
    let tokens = chosen(&planned.yaml).join(",");
    if tokens.is_empty() {
        return Ok(None);
    }
    let report = probe_peer(node, &peer.key, &["ring", &tokens, NODETOOL_CALL])?;
    let path = &planned.paths.yaml;
    let describe = |owner| format!("{KEY} in {path} has a token of {owner} (correct or remove it)");
    Ok(report.last_value("owner").map(describe))
}

/// Describes a chosen token that another of the new `hosts` lists too.
pub(crate) fn shared_problem(
    node: &Node<impl BootstrapHost>,
    hosts: &[&NodeFacts],
    conf_dir: Option<&str>,
    planned: &Installation,
) -> Option<String> {
    let tokens = chosen(&planned.yaml).join(",");
    if tokens.is_empty() {
        return None;
    }
    let others =
        hosts.iter().filter(|host| host.key != node.facts().key && !nodes::is_member(host));
    let other = others.take(MAX_COMPARED).find(|host| {
        // A host that has no file yet makes this comparison itself once it has one.
        Paths::find_stopped_on_peer(node, &host.key, conf_dir)
            .and_then(|paths| probe_peer(node, &host.key, &[KEY, &paths.yaml, &tokens]))
            .inspect_err(|why| node.info(&format!("cannot read the tokens of {}: {why}", host.key)))
            .is_ok_and(|report| report.number("shared") > Some(0))
    })?;
    let (path, address) = (&planned.paths.yaml, &other.address);
    Some(format!("{KEY} in {path} has a token of the new host {address} (correct one of them)"))
}

/// Says why Cassandra would fail to pick the tokens of the run's node, or would pick a bad one.
/// `source` names the file from which the settings come.
pub(crate) fn allocation_problem(
    node: &Node<impl BootstrapHost>,
    ring: &[NodeFacts],
    order: &[&NodeFacts],
    planned: &Installation,
    source: &str,
) -> Result<Option<String>, Failure> {
    let (host, yaml) = (node.facts(), &planned.yaml);
    if !listed(yaml).is_empty() {
        return Ok(None);
    }
    if let Some(name) = setting(yaml, BY_KEYSPACE_KEY) {
        let known = node.host().keyspaces()?;
        let is_absent = !known.is_empty() && known.iter().all(|keyspace| keyspace.name != name);
        return Ok((is_absent && !name.starts_with("system_"))
            .then(|| format!("{BY_KEYSPACE_KEY} in {source} names the unknown keyspace {name}")));
    }
    let Some(factor) = setting(yaml, BY_FACTOR_KEY).and_then(|factor| factor.parse().ok()) else {
        let path = &planned.paths.yaml;
        return Ok((count(yaml) == "1")
            .then(|| format!("the node's only token would be random: set {KEY} in {path}")));
    };
    let earlier = order.iter().copied().take_while(|other| other.key != host.key);
    let members = ring.iter().filter(|other| nodes::is_member(other)).chain(earlier);
    let neighbours = members.filter(|other| other.data_center == host.data_center);
    let racks = BTreeSet::from_iter(neighbours.map(|other| &other.rack));
    // The allocator does not count the racks for the first node of a rack.
    Ok((racks.contains(&host.rack) && (2..factor).contains(&racks.len())).then(|| {
        format!(
            "Cassandra cannot allocate tokens for {factor} replicas in {0} racks: set \
             {BY_FACTOR_KEY} to {0} in {source}",
            racks.len()
        )
    }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_lifecycle::beans;
    use quorate_sdk::{
        BeanValue,
        testing::{Scripted, attribute_values},
    };

    #[test]
    fn tokens_are_counted_over_jmx_in_a_small_ring() {
        let count = |endpoints: u64, host_id| {
            let (storage, gossip) = (beans::STORAGE_SERVICE, beans::FAILURE_DETECTOR);
            let ids = BeanValue::from_iter([("a", "id1"), ("b", "id2"), ("c", "id3")]);
            let owners = BeanValue::from_iter([("1", "b"), ("2", "a"), ("3", "b")]);
            let read = |words: String, values: &[_]| {
                (&*format!("jmx read {words}").leak(), attribute_values(values))
            };
            let host = Scripted::new([
                read(format!("{storage} Tokens"), &[Ok(vec!["2"].into())]),
                read(
                    format!("{gossip} UpEndpointCount {gossip} DownEndpointCount"),
                    &[Ok(endpoints.into()), Ok(1.into())],
                ),
                read(
                    format!("{storage} EndpointToHostId {storage} TokenToEndpointMap"),
                    &[Ok(ids), Ok(owners)],
                ),
            ]);
            count_over_jmx(BeanReader::own(&host.node("UN").with_jmx()), host_id)
        };
        assert_eq!([count(2, "id2"), count(2, "id3"), count(4096, "id2")], [Some(2), None, None]);
    }
}
