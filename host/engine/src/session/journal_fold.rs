//! Folds a journal while reading it, on blocking threads and a page at a time.
use crate::EngineError;
use quorate_journal::{FoldError, JobView, JournalEntry};
use quorate_ports::{JobId, Store, StoreError};

/// The maximum number of records that are in memory at a time.
pub(crate) const PAGE_SIZE: usize = 1_000;

/// The view of a job after its first `length` records.
pub(crate) struct JournalFold {
    pub(crate) view: JobView,
    pub(crate) length: u64,
}

impl JournalFold {
    /// Folds all records that a job has now. Continues an `earlier` fold, if one is given.
    pub(crate) async fn read(
        store: &dyn Store,
        job: &JobId,
        earlier: Option<Self>,
    ) -> Result<Self, EngineError> {
        let (mut fold, end) = (earlier, store.length(job).await?);
        loop {
            let from_seq = match fold {
                Some(fold) if fold.length >= end => return Ok(fold),
                Some(ref fold) => fold.length,
                None => 0,
            };
            let page = store.read_from(job, from_seq, PAGE_SIZE).await?;
            if page.is_empty() {
                return Err(StoreError::NoSuchJob(job.0.clone()).into());
            }
            let extended = run_blocking(move || Self::extend(fold, &page)).await?;
            fold = Some(extended.map_err(|error| EngineError::from(error).at(job))?);
        }
    }

    fn extend(earlier: Option<Self>, page: &[JournalEntry]) -> Result<Self, FoldError> {
        let Some(Self { mut view, length }) = earlier else {
            return Ok(Self { view: JobView::fold(page)?, length: page.len() as u64 });
        };
        page.iter().try_for_each(|record| view.apply(record))?;
        Ok(Self { view, length: length + page.len() as u64 })
    }
}

/// Runs long or blocking work away from the threads that drive jobs. Passes a panic on.
pub(crate) async fn run_blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, EngineError> {
    match tokio::task::spawn_blocking(work).await {
        Ok(value) => Ok(value),
        Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
        Err(error) => Err(EngineError::unreadable(&error).with_source(error)),
    }
}
