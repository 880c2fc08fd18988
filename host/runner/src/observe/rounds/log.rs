//! The log event of a finished round.
use quorate_schedule::Round;

/// Logs the result of [`super::RoundRunner::run_round`]. Leaves out the text of a failure, which
/// may quote a node's output.
pub(crate) fn log_round<E>(result: &Result<Option<Round>, E>) {
    match result {
        Ok(Some(round)) => {
            let ms = round.ended_at.saturating_sub(round.started_at);
            let (views, subjects) = (round.views.len(), round.subjects.len());
            tracing::debug!(views, subjects, ms, "status poll ended");
        }
        Ok(None) => tracing::debug!("status poll aborted"),
        Err(_) => tracing::warn!("status poll failed"),
    }
}
