//! Taking a job in that another machine has exported.
use crate::{
    FileOutputs, Home, JobLock, PinnedComponents, SqliteStore,
    exported::{Checked, Line, Name, OutputFile, Part, bytes, check, next},
    home::{open_private, storage},
    outputs::{no_outputs, remove_outputs},
    owners::is_known,
};
use quorate_journal::{JobView, Record, Stamped, decode, encode};
use quorate_ports::{Exit, JobId, NodeOutput, Outputs, OutputsError, StoreError, Stream};
use rusqlite::{OptionalExtension, Transaction, TransactionBehavior, params};
use serde::Deserialize;
use std::{
    fs::{self, File},
    io::{BufReader, BufWriter, Read, Seek, SeekFrom},
    path::{Path, PathBuf},
    sync::Arc,
};

/// A job that was exported, looked at as a whole and copied, so that nobody changes it any more.
/// Nothing is made of it yet, and nothing is left of it once this is gone.
pub struct Import {
    /// The job.
    pub view: JobView,
    /// Its last record.
    pub newest: Stamped,
    copy: File,
    name: PathBuf,
}

/// When a record was written.
#[derive(Deserialize)]
struct At {
    at: u64,
}

impl Import {
    /// Reads a file, or a pipe. `name` is for people.
    ///
    /// # Errors
    /// It isn't whole, isn't what `export` writes, or can't be copied to the home directory.
    pub fn read(home: &Home, from: &mut dyn Read, name: &Path) -> Result<Self, StoreError> {
        let path = home.root().join(format!("import.{}", std::process::id()));
        let fault = |error: std::io::Error| storage(&path, &error);
        let mut options = File::options();
        options.read(true).write(true).create(true).truncate(true);
        let copy = open_private(&mut options, &path).map_err(fault)?;
        // It has no name from here on, and is gone with this process.
        fs::remove_file(&path).map_err(fault)?;
        let mut to = BufWriter::new(copy);
        let Checked { view, newest } = check(&mut BufReader::new(from), &mut to, name)?;
        let copy = to.into_inner().map_err(|error| storage(&path, error.error()))?;
        Ok(Self { view, newest, copy, name: name.to_owned() })
    }

    fn lines(&mut self) -> Result<BufReader<&File>, StoreError> {
        self.copy.seek(SeekFrom::Start(0)).map_err(|error| storage(&self.name, &error))?;
        Ok(BufReader::new(&self.copy))
    }

    /// Takes the job in, whose lock is held: components, outputs, and at last the journal with one
    /// more record, all of it or nothing. A job that is here already and was handed over comes
    /// back: what is new of it is added.
    ///
    /// # Errors
    /// There is such a job, which was not handed over, or the one that comes back isn't it; or
    /// something can't be written.
    pub fn take_in(
        mut self,
        home: &Home,
        store: &SqliteStore,
        _lock: &JobLock,
        more: &Stamped,
    ) -> Result<(), StoreError> {
        let job = self.view.created.job.clone();
        let is_back = store.contains(&job)?;
        match is_back {
            // A file that is refused must not have changed anything of the job that is here.
            true => self.comes_back(store, &job)?,
            false => no_outputs(home, &job)?,
        }
        let taken = self.files(home, &job).and_then(|()| self.journal(store, &job, more));
        if taken.is_err() && !is_back {
            // The first error says more. The lock's file goes with the lock.
            let _ = remove_outputs(home, &job);
        }
        taken
    }

    /// Components and outputs. Of outputs that are here, only what is new is added.
    fn files(&mut self, home: &Home, job: &JobId) -> Result<(), StoreError> {
        let (name, outputs) = (self.name.clone(), FileOutputs::new(home));
        let pinned = PinnedComponents::new(home);
        let mut lines = self.lines()?;
        let (mut component, mut output) = (None::<(String, Vec<u8>)>, None::<Filled>);
        while let Some((part, _)) = next(&mut lines, &name)? {
            match part {
                Part::Record(_) | Part::Other(Line::Job(_) | Line::End(_)) => {}
                Part::Other(Line::Data(data)) => {
                    let bytes = bytes(&data, &name)?;
                    match (&mut output, &mut component) {
                        (Some(output), _) => output.add(&bytes).map_err(unkept)?,
                        (None, Some((_, kept))) => kept.extend(bytes),
                        (None, None) => {}
                    }
                }
                Part::Other(Line::Component(digest)) => {
                    if let Some((digest, bytes)) = component.replace((digest, Vec::new())) {
                        pinned.keep(&digest, &bytes)?;
                    }
                }
                Part::Other(Line::Output(OutputFile { node, file })) => {
                    let opened = outputs.open(job, &node).map_err(unkept)?;
                    let next = Filled::new(opened, file).map_err(unkept)?;
                    if let Some(filled) = output.replace(next) {
                        filled.end().map_err(unkept)?;
                    }
                }
            }
        }
        if let Some((digest, bytes)) = component {
            pinned.keep(&digest, &bytes)?;
        }
        output.map_or(Ok(()), Filled::end).map_err(unkept)
    }

    /// Whether the job that is here was handed over, and this is the same with more records.
    fn comes_back(&mut self, store: &SqliteStore, job: &JobId) -> Result<(), StoreError> {
        let mut connection = store.connect()?;
        let transaction = connection.transaction().map_err(store.fault())?;
        self.new_records(store, &transaction, job, |_, _| Ok(())).map(drop)
    }

    fn journal(
        &mut self,
        store: &SqliteStore,
        job: &JobId,
        more: &Stamped,
    ) -> Result<(), StoreError> {
        let name = self.name.clone();
        let mut connection = store.connect()?;
        let transaction = connection
            .transaction_with_behavior(TransactionBehavior::Immediate)
            .map_err(store.fault())?;
        let mut insert = transaction
            .prepare("INSERT INTO record (job, seq, at, body) VALUES (?1, ?2, ?3, ?4)")
            .map_err(store.fault())?;
        let mut write = |seq: i64, at: u64, body: &str| {
            let written = insert.execute(params![job.0, seq, at as i64, body]);
            written.map(drop).map_err(store.fault())
        };
        let seq = self.new_records(store, &transaction, job, |seq, body| {
            let At { at } = serde_json::from_str(body).map_err(|e| storage(&name, &e))?;
            write(seq, at, body)
        })?;
        write(seq, more.at, &encode(more).map_err(|error| storage(&name, &error))?)?;
        drop(insert);
        let own = "INSERT INTO owner (job, epoch) VALUES (?1, 1)
                   ON CONFLICT (job) DO UPDATE SET epoch = epoch + 1";
        transaction.execute(own, [&job.0]).map_err(store.fault())?;
        transaction.commit().map_err(store.fault())
    }

    /// Gives each record that isn't here, with its place, and then the place behind the last.
    ///
    /// # Errors
    /// The job that is here wasn't handed over, or isn't the same.
    fn new_records(
        &mut self,
        store: &SqliteStore,
        transaction: &Transaction<'_>,
        job: &JobId,
        mut each: impl FnMut(i64, &str) -> Result<(), StoreError>,
    ) -> Result<i64, StoreError> {
        let name = self.name.clone();
        let mut lines = self.lines()?;
        let here = here(transaction, job, store)?;
        let mut seq = 0;
        let mut known = transaction
            .prepare("SELECT body = ?3 FROM record WHERE job = ?1 AND seq = ?2")
            .map_err(store.fault())?;
        while let Some((part, _)) = next(&mut lines, &name)? {
            match part {
                Part::Record(body) if seq < here => {
                    let same = known.query_row(params![job.0, seq, body], |row| row.get(0));
                    if !same.map_err(store.fault())? {
                        return Err(storage(
                            &name,
                            &format!("record {seq} of job {job} is another here"),
                        ));
                    }
                }
                Part::Record(body) => each(seq, &body)?,
                Part::Other(Line::Job(_)) => continue,
                Part::Other(_) => break,
            }
            seq += 1;
        }
        if seq < here {
            return Err(storage(&name, &format!("job {job} is further here than it was there")));
        }
        Ok(seq)
    }
}

/// How many records of a job that comes back are here; none of one that is new.
fn here(
    transaction: &Transaction<'_>,
    job: &JobId,
    store: &SqliteStore,
) -> Result<i64, StoreError> {
    if !is_known(transaction, job).map_err(store.fault())? {
        return Ok(0);
    }
    let query = "SELECT seq, body FROM record
                 WHERE job = ?1 AND NOT EXISTS (SELECT 1 FROM owner WHERE job = ?1 AND removing = 1)
                 ORDER BY seq DESC LIMIT 1";
    let row = |row: &rusqlite::Row<'_>| Ok((row.get(0)?, row.get(1)?));
    let newest = transaction.query_row(query, [&job.0], row).optional();
    let newest: Option<(i64, String)> = newest.map_err(store.fault())?;
    let handed_over = newest.filter(|(_, body)| {
        decode(body).is_ok_and(|record| matches!(record.record, Record::HandedOver))
    });
    handed_over.map(|(seq, _)| seq + 1).ok_or_else(|| StoreError::Exists(job.clone()))
}

fn unkept(error: OutputsError) -> StoreError {
    storage(Path::new(&error.path), &error.message)
}

/// A file of outputs that gets what it doesn't have yet.
struct Filled {
    output: Arc<dyn NodeOutput>,
    file: Name,
    /// Bytes that are there.
    there: u64,
    status: Vec<u8>,
}

impl Filled {
    fn new(output: Arc<dyn NodeOutput>, file: Name) -> Result<Self, OutputsError> {
        let [out, err] = output.lengths()?;
        let there = match file {
            Name::Out => out,
            Name::Err => err,
            Name::Status => 0,
        };
        Ok(Self { output, file, there, status: Vec::new() })
    }

    fn add(&mut self, bytes: &[u8]) -> Result<(), OutputsError> {
        let known = self.there.min(bytes.len() as u64);
        self.there -= known;
        let new = &bytes[known as usize..];
        match self.file {
            Name::Out => self.output.append(Stream::Stdout, new),
            Name::Err => self.output.append(Stream::Stderr, new),
            Name::Status => {
                // More than a number is none.
                self.status.extend(&new[..new.len().min(16)]);
                Ok(())
            }
        }
    }

    fn end(self) -> Result<(), OutputsError> {
        let status =
            std::str::from_utf8(&self.status).ok().and_then(|text| text.trim().parse().ok());
        if let Some(code) = status {
            self.output.status(Exit::Code(code))?;
        }
        self.output.sync()
    }
}

#[cfg(test)]
#[path = "import_tests.rs"]
mod tests;
