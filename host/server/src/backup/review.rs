//! Holds back the loops that must not run before a restore is reviewed.
use crate::{alarms::AlarmKind, state::State};
use quorate_views::date_time;

/// Keeps the alarm up until a restore is reviewed. No restore can happen while a server runs.
pub(crate) async fn wait_for_review(state: &State) {
    let mut head = state.head.subscribe();
    loop {
        let text = state.fleet().unreviewed_restore().map(|restore| {
            format!(
                "the server was restored from its backup of {} UTC, and runs nothing; run \
                 `quorate server review` with the new token in server/admin-token",
                date_time(restore.copied_at)
            )
        });
        state.set_alarm(AlarmKind::Restored, text.clone());
        if text.is_none() || head.changed().await.is_err() {
            return;
        }
    }
}
