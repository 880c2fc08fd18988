//! The route that lists a cluster's backups.
use super::call::Call;
use crate::{
    http::reply::Reply, live::backup_list::CheckedBackup, problem::Problem, requests::readings,
};
use quorate_rest::{StoredBackup, StoredBackups, word};
use quorate_views::Timestamp;

pub(super) async fn list(call: Call) -> Result<Reply, Problem> {
    let (state, cluster, _slot) = (&call.state, call.led_cluster()?, call.inspection_slot()?);
    if call.query.switch("refresh") == Some(true) {
        state.live.backup_lists.expire(&cluster.name);
    }
    // This may join a read that began before the last change. The second call then reads again.
    readings::backups(state, &cluster).finished().await?;
    let (list, read_at) = readings::backups(state, &cluster).finished().await?;
    let history = readings::history(state, &cluster).await?;
    let backups = list.checked(&history).into_iter().map(to_json).collect();
    Ok(Reply::json(&StoredBackups { read: Timestamp::new(read_at), backups }))
}

fn to_json(CheckedBackup { listed, state, verified_at }: CheckedBackup<'_>) -> StoredBackup {
    StoredBackup {
        tag: listed.tag.clone(),
        began: (listed.created_ms > 0).then(|| Timestamp::new(listed.created_ms)),
        state: word(state),
        bytes: listed.bytes,
        tables: listed.tables.clone(),
        pinned: listed.pinned,
        other_ring: listed.other_ring,
        verified: verified_at.map(Timestamp::new),
    }
}
