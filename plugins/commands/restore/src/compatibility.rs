//! Checks whether a backup belongs on a node.
use crate::stages::RestoreOptions;
use quorate_lifecycle::{DirectorySettings, Release};
use quorate_node_data::{BackupManifest, FileList, Origin, is_counter_host_id};
use quorate_sdk::Failure;

/// Refuses a backup that isn't whole, or isn't this node's. `list` sums up the downloaded list.
pub(crate) fn check(
    manifest: &BackupManifest,
    list: &FileList,
    current: &Origin,
    options: &RestoreOptions<'_>,
    accepts_other_ring: bool,
) -> Result<(), Failure> {
    let recorded = &manifest.origin;
    let why = if manifest.files.as_ref() != Some(list) {
        "is incomplete or damaged: files.txt does not match its manifest".into()
    } else if manifest.tag != options.tag {
        format!("has the tag {:?}: check that --download uses $REMOTE_DIR", manifest.tag)
    } else if recorded.cluster != options.from_cluster.unwrap_or(&current.cluster) {
        format!("is from the cluster {:?}: use --from-cluster to accept it", recorded.cluster)
    } else if recorded.identity.tokens != current.identity.tokens {
        format!("was taken on {:?} with different tokens than this node has", recorded.address)
    } else if !accepts_other_ring && ring_change(recorded, current).is_some() {
        return Err(options.ring_refusal());
    } else if recorded.identity.host_id != current.identity.host_id && !options.other_host_ids {
        format!(
            "is from host ID {:?}, which had this node's tokens: use --other-host-ids to accept it",
            recorded.identity.host_id
        )
    } else if is_counter_host_id(&recorded.identity.host_id)
        && recorded.address != current.address
        && !options.other_host_ids
    {
        // A clone of a cluster has the same tokens, and from 6.0 on the same host ids too.
        format!(
            "is from {:?}, which had this node's tokens: use --other-host-ids to accept it",
            recorded.address
        )
    } else if Release::parse(&recorded.release)?.line() > Release::parse(&current.release)?.line() {
        format!(
            "is from Cassandra {:?}, which is too new for {}",
            recorded.release, current.release
        )
    } else {
        return Ok(());
    };
    Err(Failure::new("manifest", format!("the backup {why}")))
}

/// Refuses SSTables of another partitioner, at which Cassandra and sstableloader exit.
pub(crate) fn check_partitioner(
    manifest: &BackupManifest,
    settings: &DirectorySettings,
) -> Result<(), Failure> {
    let [old, own] = [manifest.partitioner.as_deref(), settings.partitioner()?]
        .map(|class| class.and_then(|name| name.rsplit('.').next()));
    match old.zip(own).filter(|(old, own)| old != own) {
        Some((old, own)) => {
            Err(Failure::new("format", format!("the backup has {old}, but this ring {own}")))
        }
        None => Ok(()),
    }
}

/// How the ring around the node differs from that of the backup, if the two are known to differ.
pub(crate) fn ring_change(recorded: &Origin, current: &Origin) -> Option<String> {
    recorded.predecessors.iter().find_map(|(token, old)| {
        let new = current.predecessors.get(token).filter(|new| *new != old)?;
        Some(format!(
            "nodes have left or joined the ring since the backup, so a node may own rows that are \
             not in its backup (the range ending at {token} started at {old:?}, now at {new:?})"
        ))
    })
}

/// Refuses a data directory whose name the start script of nodetool would split or expand.
pub(crate) fn check_importable(directory: &str) -> Result<(), Failure> {
    if !directory.contains([' ', '\t', '*', '?', '[']) {
        return Ok(());
    }
    let message = format!(
        "nodetool import cannot read from {directory:?}: the path has a space or a wildcard"
    );
    Err(Failure::new("refused", message))
}
