//! Work that goes on when nobody waits for it any more.

/// Does this to its end in a task of its own. Whoever waits may stop waiting: what comes of it is
/// dropped then.
pub(crate) async fn detached<T: Send + 'static>(
    work: impl Future<Output = T> + Send + 'static,
) -> T {
    match tokio::spawn(work).await {
        Ok(done) => done,
        Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
        // The runtime ends, and whoever waits with it.
        Err(_) => std::future::pending().await,
    }
}
