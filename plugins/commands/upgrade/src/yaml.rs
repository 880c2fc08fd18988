//! Checks cassandra.yaml against the requirements of the new release.
use crate::{
    data,
    findings::StartupFinding,
    options::{STORAGE_MODE, STORAGE_MODES},
    permissions::UpgradeHost,
    record::{DirectoryLayout, UpgradeRecord},
};
use quorate_confedit::Yaml;
use quorate_lifecycle::{
    Directories, Line, Paths, Release,
    start_obstacles::{ConfigFile, NodeIdentity, ObstacleKind, StartFacts, StartObstacle},
};
use quorate_node_data::Identity;
use quorate_sdk::{Failure, Node, NodeFacts};

const ENCRYPTION: &str = "server_encryption_options";
/// The names that 4.0 and 4.1 have for the switch; 4.1 takes both.
const LEGACY_PORT: [&str; 2] =
    ["enable_legacy_ssl_storage_port", "legacy_ssl_storage_port_enabled"];

/// Reads and parses a cassandra.yaml, or a copy of it.
pub(crate) fn read(
    node: &Node<impl UpgradeHost>,
    record: &UpgradeRecord,
    path: &str,
) -> Result<Yaml, Failure> {
    let paths = Paths { yaml: path.into(), ..record.paths.clone() };
    parse(&paths.read_yaml(node)?.0, &paths)
}

/// Parses the text of a node's cassandra.yaml.
pub(crate) fn parse(text: &str, paths: &Paths) -> Result<Yaml, Failure> {
    Yaml::parse(text).map_err(|refusal| refused(paths, refusal))
}

/// Makes the failure for a fault in a node's cassandra.yaml.
pub(crate) fn refused(paths: &Paths, why: impl ToString) -> Failure {
    Failure::new("yaml", why.to_string()).because(&paths.yaml)
}

/// Returns the storage mode in which 5.0 starts with this yaml.
pub(crate) fn storage_mode<'a>(yaml: &'a Yaml, paths: &Paths) -> Result<&'a str, Failure> {
    let mode = yaml.scalar(STORAGE_MODE).map_err(|why| refused(paths, why))?;
    Ok(mode.unwrap_or(STORAGE_MODES[0]))
}

/// Fails if the old yaml has the mode `CASSANDRA_4`, in which 5.0 refuses its own SSTable format.
pub(crate) fn require_old_mode(
    node: &Node<impl UpgradeHost>,
    record: &UpgradeRecord,
) -> Result<(), Failure> {
    if !record.from.has_storage_mode() || !data::has_formats_of_5(node, record)? {
        return Ok(());
    }
    let path = record.old_yaml(node)?;
    if storage_mode(&read(node, record, &path)?, &record.paths)? != STORAGE_MODES[0] {
        return Ok(());
    }
    let what = format!(
        "Cassandra {} cannot read SSTables in format oa in mode {}, which the old cassandra.yaml \
         sets: first set {STORAGE_MODE} in {path} to the node's current mode",
        record.from, STORAGE_MODES[0]
    );
    Err(Failure::new("not-ready", what))
}

/// Reads the identity of a serving node. Its yaml may already hold values for the new release, so
/// it gives only what the node and the ring do not tell.
pub(crate) fn read_identity(
    node: &Node<impl UpgradeHost>,
    record: &UpgradeRecord,
) -> Result<NodeIdentity, Failure> {
    let live = read(node, record, &record.paths.yaml);
    let written = live.map(|yaml| NodeIdentity::from_yaml(&yaml)).unwrap_or_default();
    let tokens = Identity::ask(node).map(|identity| identity.tokens.len());
    let tokens = tokens.inspect_err(|failure| {
        node.warn(&format!("taking the number of tokens from cassandra.yaml: {failure}"));
    });
    Ok(NodeIdentity {
        release: Some(record.from.clone()),
        cluster_name: Some(node.host().topology()?.cluster),
        tokens: tokens.ok().or(written.tokens),
        partitioner: written.partitioner,
        ..NodeIdentity::from_facts(node.facts())
    })
}

/// Returns the obstacles to the start of the new release with this yaml. `facts` has the rest.
pub(crate) fn obstacles(
    facts: &StartFacts,
    record: &UpgradeRecord,
    new: &Yaml,
) -> Vec<StartObstacle> {
    let yaml = Some(ConfigFile::changed("cassandra.yaml", new.text()));
    let facts = StartFacts { yaml, next_release: Some(record.to.clone()), ..facts.clone() };
    // The trial runs the JVM with its options, which tells more.
    facts.obstacles().into_iter().filter(|it| it.kind != ObstacleKind::JvmOptions).collect()
}

/// Lists what is wrong with the yaml that the new release would start with.
pub(crate) fn findings(
    node: &Node<impl UpgradeHost>,
    record: &UpgradeRecord,
    facts: &StartFacts,
    (old, new): (&Yaml, &Yaml),
) -> Result<Vec<StartupFinding>, Failure> {
    let facts = StartFacts { earlier_yaml: Some(old.clone()), ..facts.clone() };
    let mut found = Vec::from_iter(obstacles(&facts, record, new).into_iter().map(Into::into));
    found.extend(describe_harm(node, record, new)?.map(StartupFinding::certain));
    found.extend(closed_ssl_port(node, record, old, new)?.map(StartupFinding::certain));
    if record.from.has_storage_mode()
        && storage_mode(new, &record.paths)? == STORAGE_MODES[0]
        && data::has_formats_of_5(node, record)?
    {
        found.push(StartupFinding::certain(format!(
            "{} doesn't start on SSTables in format oa with {STORAGE_MODE}: {}, the default",
            record.to, STORAGE_MODES[0]
        )));
    }
    Ok(found)
}

/// Says why a start with this yaml would succeed and do harm, if it would.
pub(crate) fn describe_harm(
    node: &Node<impl UpgradeHost>,
    record: &UpgradeRecord,
    new: &Yaml,
) -> Result<Option<String>, Failure> {
    let (old, now) =
        (&record.layout, DirectoryLayout::from(Directories::of(new.text(), &record.paths)?));
    if now != *old {
        let identify = |dirs| data::directory_identities(node, record, dirs);
        let sorted = |mut dirs: Vec<String>| {
            dirs.sort();
            dirs
        };
        if sorted(identify(&now.data)?) != sorted(identify(&old.data)?)
            || identify(&now.others)? != identify(&old.others)?
        {
            return Ok(Some(
                "the directories have changed: the node would not find its data".into(),
            ));
        }
    }
    let is_first_start = record.to.has_storage_mode() && record.crosses_lines();
    let is_too_early = is_first_start && storage_mode(new, &record.paths)? != STORAGE_MODES[0];
    Ok(is_too_early
        .then(|| format!("{STORAGE_MODE} must be {} for the first start of 5.0", STORAGE_MODES[0])))
}

/// Says why the nodes that still run 3.x couldn't reach this one, if they couldn't. They send
/// encrypted traffic to `ssl_storage_port`, which 4.x opens only on request.
pub(crate) fn closed_ssl_port(
    node: &Node<impl UpgradeHost>,
    record: &UpgradeRecord,
    old: &Yaml,
    new: &Yaml,
) -> Result<Option<String>, Failure> {
    fn value<'a>(yaml: &'a Yaml, key: &str) -> Option<&'a str> {
        yaml.scalar(key).ok().flatten()
    }
    let is_on = |name: &&str| {
        let value = value(new, &format!("{ENCRYPTION}.{name}")).unwrap_or_default();
        quorate_confedit::is_true(value)
    };
    let port = value(old, "ssl_storage_port").unwrap_or("7001");
    if !record.leaves_3()
        || LEGACY_PORT.iter().any(is_on)
        || value(new, "storage_port").unwrap_or("7000") == port
    {
        return Ok(None);
    }
    let (own, scope) = (node.facts(), value(old, &format!("{ENCRYPTION}.internode_encryption")));
    let encrypts = |peer: &NodeFacts| match scope {
        Some("all") => true,
        Some("dc") => peer.data_center != own.data_center,
        Some("rack") => peer.data_center != own.data_center || peer.rack != own.rack,
        _ => false,
    };
    let runs_3 = |peer: &NodeFacts| Release::of(peer).is_ok_and(|it| it.line() < Line(4, 0));
    let nodes = node.host().topology()?.nodes;
    let peer = nodes.iter().find(|peer| peer.key != own.key && encrypts(peer) && runs_3(peer));
    Ok(peer.map(|peer| {
        format!(
            "{} runs 3.x and encrypts to port {port}, which {} opens only with `{}: true` in \
             {ENCRYPTION}",
            peer.address, record.to, LEGACY_PORT[0]
        )
    }))
}
