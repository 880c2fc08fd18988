//! Imports a job that another machine has exported.
use crate::{
    FileOutputs, Home, JobLock, PinnedComponents, SqliteStore,
    export_format::{
        ExportItem, ExportLine, OutputFile, OutputKind, ValidatedExport, copy_and_validate,
        decode_data, read_item,
    },
    home::{open_private, storage_error},
    journal_owner::job_exists,
    output_files::{ensure_no_outputs, remove_outputs},
};
use quorate_journal::{JobView, JournalEntry, Record, decode, encode};
use quorate_ports::{Exit, JobId, NodeOutput, OutputStream, Outputs, OutputsError, StoreError};
use rusqlite::{OptionalExtension, Transaction, TransactionBehavior, params};
use serde::Deserialize;
use std::{
    fs::{self, File},
    io::{BufReader, BufWriter, Read, Seek, SeekFrom},
    path::{Path, PathBuf},
    sync::Arc,
};

/// A validated private copy of an exported job. Nothing is imported until [`Import::commit`], and
/// dropping it leaves nothing behind.
pub struct Import {
    /// The job.
    pub view: JobView,
    /// Its last record.
    pub last_entry: JournalEntry,
    copy: File,
    name: PathBuf,
}

/// When a record was written.
#[derive(Deserialize)]
struct RecordTime {
    at: u64,
}

impl Import {
    /// Reads and validates a file or a pipe. `name` names the source in errors.
    ///
    /// # Errors
    /// The input is incomplete, is not what `export` writes, or cannot be copied to the home
    /// directory.
    pub fn read(home: &Home, from: &mut dyn Read, name: &Path) -> Result<Self, StoreError> {
        let path = home.root().join(format!("import.{}", std::process::id()));
        let to_error = |error: std::io::Error| storage_error(&path, &error);
        let mut options = File::options();
        options.read(true).write(true).create(true).truncate(true);
        let copy = open_private(&mut options, &path).map_err(to_error)?;
        // It has no name from here on, and is gone with this process.
        fs::remove_file(&path).map_err(to_error)?;
        let mut to = BufWriter::new(copy);
        let ValidatedExport { view, last_entry } =
            copy_and_validate(&mut BufReader::new(from), &mut to, name)?;
        let copy = to.into_inner().map_err(|error| storage_error(&path, error.error()))?;
        Ok(Self { view, last_entry, copy, name: name.to_owned() })
    }

    fn lines(&mut self) -> Result<BufReader<&File>, StoreError> {
        self.copy.seek(SeekFrom::Start(0)).map_err(|error| storage_error(&self.name, &error))?;
        Ok(BufReader::new(&self.copy))
    }

    /// Imports the job, whose lock the caller holds: components, outputs, and finally the journal
    /// followed by `extra`, all or nothing. If the job exists here and was handed over, only its
    /// new parts are added.
    ///
    /// # Errors
    /// The job exists here and was not handed over, the returning job is a different one, or
    /// something cannot be written.
    pub fn commit(
        mut self,
        home: &Home,
        store: &SqliteStore,
        _lock: &JobLock,
        extra: &JournalEntry,
    ) -> Result<(), StoreError> {
        let job = self.view.definition.job.clone();
        let is_returning = store.contains_blocking(&job)?;
        match is_returning {
            // A rejected file must not change anything of the local job.
            true => self.check_returning_job(store, &job)?,
            false => ensure_no_outputs(home, &job)?,
        }
        let result =
            self.import_files(home, &job).and_then(|()| self.import_journal(store, &job, extra));
        if result.is_err() && !is_returning {
            // The first error says more. The lock's file goes with the lock.
            let _ = remove_outputs(home, &job);
        }
        result
    }

    /// Imports components and outputs. Existing outputs get only their new bytes.
    fn import_files(&mut self, home: &Home, job: &JobId) -> Result<(), StoreError> {
        let (name, outputs) = (self.name.clone(), FileOutputs::new(home));
        let pinned = PinnedComponents::new(home);
        let mut lines = self.lines()?;
        let (mut component, mut output) = (None::<(String, Vec<u8>)>, None::<OutputAppender>);
        while let Some((part, _)) = read_item(&mut lines, &name)? {
            match part {
                ExportItem::Record(_)
                | ExportItem::Other(ExportLine::Job(_) | ExportLine::End(_)) => {}
                ExportItem::Other(ExportLine::Data(data)) => {
                    let bytes = decode_data(&data, &name)?;
                    match (&mut output, &mut component) {
                        (Some(output), _) => output.add(&bytes).map_err(outputs_error)?,
                        (None, Some((_, content))) => content.extend(bytes),
                        (None, None) => {}
                    }
                }
                ExportItem::Other(ExportLine::Component(digest)) => {
                    if let Some((digest, bytes)) = component.replace((digest, Vec::new())) {
                        pinned.store(&digest, &bytes)?;
                    }
                }
                ExportItem::Other(ExportLine::Output(OutputFile { node, file })) => {
                    let opened = outputs.open(job, &node).map_err(outputs_error)?;
                    let next = OutputAppender::new(opened, file).map_err(outputs_error)?;
                    if let Some(appender) = output.replace(next) {
                        appender.finish().map_err(outputs_error)?;
                    }
                }
            }
        }
        if let Some((digest, bytes)) = component {
            pinned.store(&digest, &bytes)?;
        }
        output.map_or(Ok(()), OutputAppender::finish).map_err(outputs_error)
    }

    /// Fails unless the local job was handed over, and this is the same job with more records.
    fn check_returning_job(&mut self, store: &SqliteStore, job: &JobId) -> Result<(), StoreError> {
        let mut connection = store.connect()?;
        let transaction = connection.transaction().map_err(store.error_mapper())?;
        self.for_each_new_record(store, &transaction, job, |_, _| Ok(())).map(drop)
    }

    fn import_journal(
        &mut self,
        store: &SqliteStore,
        job: &JobId,
        extra: &JournalEntry,
    ) -> Result<(), StoreError> {
        let name = self.name.clone();
        let mut connection = store.connect()?;
        let transaction = connection
            .transaction_with_behavior(TransactionBehavior::Immediate)
            .map_err(store.error_mapper())?;
        let mut insert = transaction
            .prepare("INSERT INTO record (job, seq, at, body) VALUES (?1, ?2, ?3, ?4)")
            .map_err(store.error_mapper())?;
        let mut write = |seq: i64, at: u64, body: &str| {
            let written = insert.execute(params![job.0, seq, at as i64, body]);
            written.map(drop).map_err(store.error_mapper())
        };
        let seq = self.for_each_new_record(store, &transaction, job, |seq, body| {
            let RecordTime { at } =
                serde_json::from_str(body).map_err(|e| storage_error(&name, &e))?;
            write(seq, at, body)
        })?;
        write(seq, extra.at, &encode(extra).map_err(|error| storage_error(&name, &error))?)?;
        drop(insert);
        let own = "INSERT INTO owner (job, epoch) VALUES (?1, 1)
                   ON CONFLICT (job) DO UPDATE SET epoch = epoch + 1";
        transaction.execute(own, [&job.0]).map_err(store.error_mapper())?;
        transaction.commit().map_err(store.error_mapper())
    }

    /// Calls `each` with the sequence number and body of every record that is not stored here.
    /// Returns the next sequence number.
    ///
    /// # Errors
    /// The local job was not handed over, or is a different one.
    fn for_each_new_record(
        &mut self,
        store: &SqliteStore,
        transaction: &Transaction<'_>,
        job: &JobId,
        mut each: impl FnMut(i64, &str) -> Result<(), StoreError>,
    ) -> Result<i64, StoreError> {
        let name = self.name.clone();
        let mut lines = self.lines()?;
        let local_count = local_record_count(transaction, job, store)?;
        let mut seq = 0;
        let mut known = transaction
            .prepare("SELECT body = ?3 FROM record WHERE job = ?1 AND seq = ?2")
            .map_err(store.error_mapper())?;
        while let Some((part, _)) = read_item(&mut lines, &name)? {
            match part {
                ExportItem::Record(body) if seq < local_count => {
                    let same = known.query_row(params![job.0, seq, body], |row| row.get(0));
                    if !same.map_err(store.error_mapper())? {
                        return Err(storage_error(
                            &name,
                            &format!(
                                "record {seq} of job {job} differs from the one on this machine"
                            ),
                        ));
                    }
                }
                ExportItem::Record(body) => each(seq, &body)?,
                ExportItem::Other(ExportLine::Job(_)) => continue,
                ExportItem::Other(_) => break,
            }
            seq += 1;
        }
        if seq < local_count {
            return Err(storage_error(
                &name,
                &format!("the file is older than job {job} on this machine"),
            ));
        }
        Ok(seq)
    }
}

/// Returns how many records of a returning job are stored here; 0 for a new job.
fn local_record_count(
    transaction: &Transaction<'_>,
    job: &JobId,
    store: &SqliteStore,
) -> Result<i64, StoreError> {
    if !job_exists(transaction, job).map_err(store.error_mapper())? {
        return Ok(0);
    }
    let query = "SELECT seq, body FROM record
                 WHERE job = ?1 AND NOT EXISTS (SELECT 1 FROM owner WHERE job = ?1 AND removing = 1)
                 ORDER BY seq DESC LIMIT 1";
    let row = |row: &rusqlite::Row<'_>| Ok((row.get(0)?, row.get(1)?));
    let newest = transaction.query_row(query, [&job.0], row).optional();
    let newest: Option<(i64, String)> = newest.map_err(store.error_mapper())?;
    let handed_over = newest.filter(|(_, body)| {
        decode(body).is_ok_and(|record| matches!(record.record, Record::HandedOver))
    });
    handed_over.map(|(seq, _)| seq + 1).ok_or_else(|| StoreError::Exists(job.clone()))
}

fn outputs_error(error: OutputsError) -> StoreError {
    storage_error(Path::new(&error.path), &error.message)
}

/// Appends to an output file the bytes that it does not have yet.
struct OutputAppender {
    output: Arc<dyn NodeOutput>,
    file: OutputKind,
    /// The bytes of the input that the file has already.
    bytes_to_skip: u64,
    status: Vec<u8>,
}

impl OutputAppender {
    fn new(output: Arc<dyn NodeOutput>, file: OutputKind) -> Result<Self, OutputsError> {
        let [out, err] = output.lengths()?;
        let bytes_to_skip = match file {
            OutputKind::Out => out,
            OutputKind::Err => err,
            OutputKind::Status => 0,
        };
        Ok(Self { output, file, bytes_to_skip, status: Vec::new() })
    }

    fn add(&mut self, bytes: &[u8]) -> Result<(), OutputsError> {
        let known = self.bytes_to_skip.min(bytes.len() as u64);
        self.bytes_to_skip -= known;
        let new = &bytes[known as usize..];
        match self.file {
            OutputKind::Out => self.output.append(OutputStream::Stdout, new),
            OutputKind::Err => self.output.append(OutputStream::Stderr, new),
            OutputKind::Status => {
                // A status is only a number, so longer input is cut.
                self.status.extend(&new[..new.len().min(16)]);
                Ok(())
            }
        }
    }

    fn finish(self) -> Result<(), OutputsError> {
        let status =
            std::str::from_utf8(&self.status).ok().and_then(|text| text.trim().parse().ok());
        if let Some(code) = status {
            self.output.set_status(Exit::Code(code))?;
        }
        self.output.sync()
    }
}

#[cfg(test)]
#[path = "import_tests.rs"]
mod tests;
