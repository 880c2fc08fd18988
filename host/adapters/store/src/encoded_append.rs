//! An append in its stored form, and the identity of its writer.
use crate::{home::storage_error, id::new_nonce};
use quorate_journal::{JournalEntry, Record, RecordError, encode};
use quorate_ports::{JobId, NumberedAppend, StoreError};
use std::path::Path;

/// The identity of a writer.
#[derive(Clone)]
pub(crate) struct WriterIdentity {
    pub(crate) job: JobId,
    /// The epoch of the takeover; `None` if the writer creates the job.
    pub(crate) epoch: Option<i64>,
    /// Distinguishes writers that want to create the same job, and so expect the same epoch.
    pub(crate) id: u64,
}

impl WriterIdentity {
    pub(crate) fn new(job: &JobId, epoch: Option<i64>) -> Result<Self, StoreError> {
        Ok(Self { job: job.clone(), epoch, id: new_nonce()?.0 })
    }
}

pub(crate) struct EncodedAppend {
    pub(crate) number: u64,
    /// The first record creates the job.
    pub(crate) creates: bool,
    /// The time and the text of each record.
    pub(crate) lines: Vec<(u64, String)>,
}

impl EncodedAppend {
    /// Encodes an append. `database` names the store in errors.
    pub(crate) fn new(
        job: &JobId,
        NumberedAppend { number, records }: &NumberedAppend,
        database: &Path,
    ) -> Result<Self, StoreError> {
        let is_creation = |entry: &JournalEntry| matches!(entry.record, Record::Created(_));
        if records.iter().skip(1).any(is_creation) {
            return Err(StoreError::Exists(job.clone()));
        }
        let lines = records.iter().map(|entry| Ok((entry.at, encode(entry)?)));
        let lines = lines.collect::<Result<_, RecordError>>();
        Ok(Self {
            number: *number,
            creates: records.first().is_some_and(is_creation),
            lines: lines.map_err(|error| storage_error(database, &error))?,
        })
    }

    /// Returns the bytes of all records.
    pub(crate) fn size(&self) -> usize {
        self.lines.iter().map(|(_, body)| body.len()).sum()
    }
}
