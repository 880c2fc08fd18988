//! The writer of one journal on PostgreSQL.
use super::{
    append_queue::AppendRequest,
    files::SharedFile,
    store::{Fence, PostgresStore},
};
use crate::{
    encoded_append::{EncodedAppend, WriterIdentity},
    export_format::component_digests,
};
use quorate_journal::{JournalEntry, Record};
use quorate_ports::{JobId, JournalWriter, NumberedAppend, StoreError, StoreFuture};
use std::{
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

pub(super) struct PostgresWriter {
    store: PostgresStore,
    identity: WriterIdentity,
    next_number: AtomicU64,
    /// The number of records that the journal is known to have.
    length: Arc<AtomicU64>,
}

impl PostgresWriter {
    /// Returns the writer of this epoch, for a journal of this length. Without them, it creates
    /// the job.
    pub(super) fn open(
        store: &PostgresStore,
        job: &JobId,
        taken_over: Option<(i64, u64)>,
    ) -> Result<Arc<dyn JournalWriter>, StoreError> {
        let (epoch, length) = taken_over.unzip();
        Ok(Arc::new(Self {
            store: store.clone(),
            identity: WriterIdentity::new(job, epoch)?,
            next_number: AtomicU64::new(0),
            length: Arc::new(AtomicU64::new(length.unwrap_or(0))),
        }))
    }
}

/// Returns the digests of the components that a record names.
pub(super) fn components_of(entry: &JournalEntry) -> Vec<String> {
    if let Record::ComponentReplaced(replacement) = &entry.record {
        return vec![replacement.digest.clone()];
    }
    let Record::Created(created) = &entry.record else { return Vec::new() };
    component_digests(created).cloned().collect()
}

impl JournalWriter for PostgresWriter {
    fn number(&self, records: Vec<JournalEntry>) -> NumberedAppend {
        NumberedAppend { number: self.next_number.fetch_add(1, Ordering::Relaxed), records }
    }

    fn write<'a>(&'a self, append: &'a NumberedAppend) -> StoreFuture<'a, ()> {
        Box::pin(async move {
            let Self { store, identity, length, .. } = self;
            let Fence { pool, instance, term } = store.fence()?.clone();
            let components = Vec::from_iter(append.records.iter().flat_map(components_of));
            // A successor must find each component that the journal names.
            for digest in &components {
                store.upload(SharedFile::component(store.home(), digest)).await?;
            }
            let database = Path::new(store.shared.queries.name());
            let request = AppendRequest {
                fence: (pool, Some(instance), term),
                writer: identity.clone(),
                known_length: length.clone(),
                append: EncodedAppend::new(&identity.job, append, database)?,
                components,
            };
            let outcome = store.shared.appends.commit(request).await;
            outcome.ok_or_else(|| store.error(&"the journal's writer has stopped"))?.map(drop)
        })
    }
}
