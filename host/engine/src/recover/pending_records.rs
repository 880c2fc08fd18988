//! Buffers the records that recovery produces before it is certain that the job continues.
use crate::EngineError;
use quorate_journal::{JobView, JournalEntry, Record};

/// Records that are applied to a job's view and not yet journalled.
#[derive(Debug, Default)]
pub(crate) struct PendingRecords(pub(crate) Vec<JournalEntry>);

impl PendingRecords {
    /// Applies records to `view` with the time `at`, and buffers them.
    ///
    /// # Errors
    /// A record is inconsistent with the view.
    pub(crate) fn apply(
        &mut self,
        at: u64,
        view: &mut JobView,
        records: Vec<Record>,
    ) -> Result<(), EngineError> {
        for record in records {
            let stamped = JournalEntry { at, record };
            view.apply(&stamped)?;
            self.0.push(stamped);
        }
        Ok(())
    }
}
