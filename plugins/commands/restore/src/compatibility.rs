//! Checks whether a backup belongs on a node.
use crate::stages::RestoreOptions;
use quorate_lifecycle::Release;
use quorate_node_data::{BackupManifest, FileList, Origin};
use quorate_sdk::Failure;

/// Refuses a backup that isn't whole, or isn't this node's. `list` sums up the downloaded list.
pub(crate) fn check(
    manifest: &BackupManifest,
    list: &FileList,
    current: &Origin,
    options: &RestoreOptions<'_>,
) -> Result<(), Failure> {
    let recorded = &manifest.origin;
    let why = if manifest.files.as_ref() != Some(list) {
        "is incomplete or damaged: files.txt isn't the list that its manifest names".into()
    } else if manifest.tag != options.tag {
        format!("has the tag {:?}: does --download heed $REMOTE_DIR?", manifest.tag)
    } else if recorded.cluster != options.from_cluster.unwrap_or(&current.cluster) {
        format!("is of the cluster {:?}: see --from-cluster", recorded.cluster)
    } else if recorded.identity.tokens != current.identity.tokens {
        format!("was taken on {:?} with other tokens than this node has", recorded.address)
    } else if recorded.identity.host_id != current.identity.host_id && !options.other_host_ids {
        format!(
            "is of the host id {:?}, which had this node's tokens: --other-host-ids accepts that",
            recorded.identity.host_id
        )
    } else if Release::parse(&recorded.release)?.line() > Release::parse(&current.release)?.line() {
        format!("is of Cassandra {:?}, which is too new for {}", recorded.release, current.release)
    } else {
        return Ok(());
    };
    Err(Failure::new("manifest", format!("the backup {why}")))
}

/// How the ring around the node differs from that of the backup, if the two are known to differ.
pub(crate) fn ring_change(recorded: &Origin, current: &Origin) -> Option<String> {
    recorded.predecessors.iter().find_map(|(token, old)| {
        let new = current.predecessors.get(token).filter(|new| *new != old)?;
        Some(format!(
            "nodes have left or joined the ring since the backup (the range up to {token} began at \
             {old:?}, and begins at {new:?}), so nodes may own rows that their backups lack"
        ))
    })
}

/// Refuses a data directory whose name the start script of nodetool would split or expand.
pub(crate) fn check_importable(directory: &str) -> Result<(), Failure> {
    if !directory.contains([' ', '\t', '*', '?', '[']) {
        return Ok(());
    }
    let message = format!("nodetool import can't take a path below {directory:?}");
    Err(Failure::new("refused", message))
}
