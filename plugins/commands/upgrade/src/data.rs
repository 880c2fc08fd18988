//! Checks which release can read a node's SSTables, and replaces them with the snapshot's.
use crate::{matrix, permissions::UpgradeHost, record::UpgradeRecord};
use quorate_lifecycle::{Line, Release};
use quorate_sdk::{Failure, Node, OnLost};

const SCRIPT: &str = concat!(
    include_str!("../../../lib/install/src/strict.sh"),
    include_str!("../../../lib/lifecycle/src/volumes.sh"),
    include_str!("data.sh")
);

/// Says which formats of live SSTables a release can't read, if there are any.
pub(crate) fn describe_unreadable(
    node: &Node<impl UpgradeHost>,
    record: &UpgradeRecord,
    release: &Release,
) -> Result<Option<String>, Failure> {
    if !record.crosses_lines() {
        return Ok(None);
    }
    let output = formats(node, record)?;
    let formats: Vec<_> =
        output.lines().filter(|format| !matrix::can_read(release, format)).collect();
    Ok((!formats.is_empty())
        .then(|| format!("{release} cannot read SSTables in format {}", formats.join(", "))))
}

/// Fails where SSTables have UUIDs in their names, and the old yaml doesn't ask for such names:
/// Cassandra wouldn't start.
pub(crate) fn require_old_names(
    node: &Node<impl UpgradeHost>,
    record: &UpgradeRecord,
) -> Result<(), Failure> {
    if !record.has_new_uuids(node)? || !formats(node, record)?.contains("+uuid") {
        return Ok(());
    }
    let what = format!(
        "SSTables have UUIDs in their names: first add `uuid_sstable_identifiers_enabled: true` \
         to the old cassandra.yaml, ~/.quorate-upgrade/HOST_ID/{}/yaml",
        record.tag
    );
    Err(Failure::new("not-ready", what))
}

/// Whether live SSTables have the format `oa`, which 5.0 writes from the mode UPGRADING on.
pub(crate) fn has_formats_of_5(
    node: &Node<impl UpgradeHost>,
    record: &UpgradeRecord,
) -> Result<bool, Failure> {
    let formats = script(node, "listing SSTables", "formats", record, &record.layout.data)?;
    Ok(formats.lines().any(|format| format.starts_with('o')))
}

/// Returns a text for each directory that is the same for every path that leads there.
pub(crate) fn directory_identities(
    node: &Node<impl UpgradeHost>,
    record: &UpgradeRecord,
    dirs: &[String],
) -> Result<Vec<String>, Failure> {
    let lines = script(node, "resolving directories", "identify", record, dirs)?;
    Ok(lines.lines().map(str::to_owned).collect())
}

/// Describes each data directory, and each link or mount point in one, that is almost full.
pub(crate) fn describe_full_disks(
    node: &Node<impl UpgradeHost>,
    record: &UpgradeRecord,
) -> Result<Vec<String>, Failure> {
    let output = script(node, "checking free disk space", "full", record, &record.layout.data)?;
    let full = output.lines().filter_map(|line| line.strip_prefix("full "));
    Ok(full.map(|dir| format!("less than 1 GiB is free in {dir}")).collect())
}

/// Names the tables that use the compaction strategy that 5.0 has removed, going by the snapshot.
pub(crate) fn describe_date_tiered(
    node: &Node<impl UpgradeHost>,
    record: &UpgradeRecord,
) -> Result<Option<String>, Failure> {
    if !record.crosses_lines() || record.to.line() < Line(5, 0) {
        return Ok(None);
    }
    let title = "reading the table definitions";
    let tables = script(node, title, "date-tiered", record, &record.layout.data)?;
    let (to, tables) = (&record.to, tables.lines().collect::<Vec<_>>().join(", "));
    Ok((!tables.is_empty()).then(|| {
        format!(
            "{to} does not support DateTieredCompactionStrategy: change {tables} to \
             TimeWindowCompactionStrategy first"
        )
    }))
}

/// The formats of the live SSTables, one a line.
fn formats(node: &Node<impl UpgradeHost>, record: &UpgradeRecord) -> Result<String, Failure> {
    let output = script(node, "listing SSTables", "formats", record, &record.layout.data)?;
    // Every node has SSTables of `system.local`: without any, the directories are the wrong ones.
    if output.is_empty() {
        let what = format!("no SSTables found in {}", record.layout.data.join(", "));
        return Err(Failure::new("sstables", what));
    }
    Ok(output)
}

/// Names the tables of 2.1's logins that hold data. `StartupChecks` of 4.0 refuses those tables.
pub(crate) fn describe_legacy_auth(
    node: &Node<impl UpgradeHost>,
    record: &UpgradeRecord,
) -> Result<Option<String>, Failure> {
    let output = script(node, "listing system_auth", "legacy-auth", record, &record.layout.data)?;
    let (to, tables) = (&record.to, output.lines().collect::<Vec<_>>().join(", "));
    Ok((!tables.is_empty()).then(|| {
        format!(
            "{to} does not support {tables}: check that every user exists as a role, then drop \
             these tables"
        )
    }))
}

/// Fails where the record's snapshot was cleared.
pub(crate) fn require_snapshot(
    node: &Node<impl UpgradeHost>,
    record: &UpgradeRecord,
) -> Result<(), Failure> {
    script(node, "looking for the snapshot", "has-snapshot", record, &record.layout.data).map(drop)
}

/// Makes the snapshot the live data of a stopped node, and sets everything newer aside.
pub(crate) fn restore(
    node: &Node<impl UpgradeHost>,
    record: &UpgradeRecord,
) -> Result<(), Failure> {
    node.progress("restoring the snapshot");
    script(node, "moving the commit log aside", "empty", record, &record.layout.others)?;
    script(node, "restoring the snapshot", "restore", record, &record.layout.data).map(drop)
}

fn script(
    node: &Node<impl UpgradeHost>,
    title: &str,
    verb: &str,
    record: &UpgradeRecord,
    dirs: &[String],
) -> Result<String, Failure> {
    let words = [verb, &record.tag].into_iter().chain(dirs.iter().map(String::as_str));
    let call = node.script(SCRIPT, words).titled(title).on_lost(OnLost::Again);
    call.internal().check()?.stdout.text()
}
