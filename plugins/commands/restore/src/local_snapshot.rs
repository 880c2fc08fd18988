//! Describes a snapshot on the node as a backup, for `--snapshot`.
use crate::{
    node_restore::{NodeRestore, RestoreHost, as_paths},
    ring_digest::ring_line,
};
use quorate_node_data::{BackupManifest, FileList, Origin, answer};
use quorate_sdk::{Failure, ResultNote};

/// Writes the list and the manifest. Returns the times of the oldest and the newest table's
/// snapshot, in seconds since 1970.
pub(crate) fn describe(
    restore: &NodeRestore<'_, impl RestoreHost>,
    now: &Origin,
) -> Result<(u64, u64), Failure> {
    let (node, options) = (restore.node, &restore.options);
    let call = restore.step("list_snapshot").env("WANTED", as_paths(options.saved_names()));
    let output = answer(call)?;
    let lines =
        |prefix: &'static str| output.lines().filter_map(move |line| line.strip_prefix(prefix));
    let (live, mut is_compared) = (node.host().keyspaces()?, false);
    for saved in lines("ring ") {
        let Some(keyspace) = live.iter().find(|it| saved.split(' ').next() == Some(&it.name))
        else {
            continue;
        };
        is_compared = true;
        if ring_line(node.host(), &keyspace.name)? != saved {
            if !options.other_ring {
                return Err(options.ring_refusal());
            }
            node.note(ResultNote::partial(
                "the ring has changed, so rows that have moved are not restored",
            ));
        }
    }
    if !is_compared && node.context().target_index == 0 {
        node.warn(
            "this snapshot does not record the ring: if a node has left or the replication has \
             changed since, some rows may not come back",
        );
    }
    let times = || lines("time ").filter_map(|seconds| seconds.parse::<u64>().ok());
    let (oldest, newest) = times().min().zip(times().max()).unwrap_or_default();
    let origin = Origin { time_ms: oldest.saturating_mul(1000), ..now.clone() };
    let mut manifest = BackupManifest::new(options.tag, origin);
    manifest.files = Some(FileList::parse(&answer(restore.step("sum_up"))?)?);
    answer(restore.step("write_manifest").stdin(manifest.to_json()?))?;
    Ok((oldest, newest))
}
