//! Describes a snapshot on the node as a backup, for `--snapshot`.
use crate::{
    node_restore::{NodeRestore, RestoreHost, as_paths},
    ring_digest::ring_lines,
};
use quorate_node_data::{BackupManifest, FileList, Origin, answer};
use quorate_sdk::{Failure, Remedy, ResultNote};

/// Writes the list and the manifest. Returns the times of the oldest and the newest table's
/// snapshot, in seconds since 1970.
pub(crate) fn describe(
    restore: &NodeRestore<'_, impl RestoreHost>,
    now: &Origin,
) -> Result<(u64, u64), Failure> {
    let options = &restore.options;
    let call = restore.step("list_snapshot").env("WANTED", as_paths(options.saved_names()));
    let output = answer(call)?;
    let lines =
        |prefix: &'static str| output.lines().filter_map(move |line| line.strip_prefix(prefix));
    compare_rings(restore, &Vec::from_iter(lines("ring ")))?;
    let times = || lines("time ").filter_map(|seconds| seconds.parse::<u64>().ok());
    let (oldest, newest) = times().min().zip(times().max()).unwrap_or_default();
    let origin = Origin { time_ms: oldest.saturating_mul(1000), ..now.clone() };
    let mut manifest = BackupManifest::new(options.tag, origin);
    manifest.files = Some(FileList::parse(&answer(restore.step("sum_up"))?)?);
    answer(restore.step("write_manifest").stdin(manifest.to_json()?))?;
    Ok((oldest, newest))
}

/// `saved` has the snapshots' lines `KEYSPACE DIGEST`, and `-` if a snapshot has none.
fn compare_rings(
    restore: &NodeRestore<'_, impl RestoreHost>,
    saved: &[&str],
) -> Result<(), Failure> {
    let (node, options) = (restore.node, &restore.options);
    let is_of = |line: &str, keyspace: &str| line.split(' ').next() == Some(keyspace);
    let mut live =
        Vec::from_iter(node.host().keyspaces()?.into_iter().map(|keyspace| keyspace.name));
    live.retain(|name| saved.iter().any(|line| is_of(line, name)));
    let (known, unknown): (Vec<&str>, Vec<&str>) =
        saved.iter().partition(|line| live.iter().any(|name| is_of(line, name)));
    let now = ring_lines(node.host(), &live)?;
    if known.iter().any(|line| now.iter().all(|own| own != line)) {
        if options.rolls_back || !options.other_ring {
            return Err(options.ring_refusal());
        }
        let text = "the ring has changed, so rows that have moved are not restored";
        node.note(ResultNote::partial(text));
    }
    if unknown.is_empty() {
        return Ok(());
    }
    let risk = "the snapshot cannot be compared with the ring: if a node has left or the \
                replication has changed since, some rows may not come back";
    if options.rolls_back && !options.other_ring {
        let why = format!("{risk}. If neither has happened, add --other-ring");
        return Err(Failure::new("ring", why).with_remedy(Remedy::NewJob));
    }
    if node.context().target_index == 0 {
        node.warn(risk);
    }
    Ok(())
}
