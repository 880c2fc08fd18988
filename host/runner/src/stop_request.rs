//! The operator's request to stop a running job, or to detach from it.
use tokio::sync::watch;

/// The operator's request to a running job.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum StopRequest {
    /// Keep running.
    #[default]
    Continue,
    /// Start no further node; wait for those that run.
    StopStarting,
    /// Detach at once. Actions that run on nodes continue there.
    Detach,
}

/// Waits until the operator asks the runner to detach.
pub(crate) async fn wait_for_detach(mut stop: watch::Receiver<StopRequest>) {
    if stop.wait_for(|stop| *stop == StopRequest::Detach).await.is_err() {
        // The sender is gone, so no request can come.
        std::future::pending().await
    }
}
