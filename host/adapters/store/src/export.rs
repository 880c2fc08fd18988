//! Writing a job into a file, to go on with it on another machine.
use crate::{
    Home, PinnedComponents, SqliteStore,
    exported::{Line, Name, OutputFile, Writing, components},
    home::storage,
    outputs::directory,
};
use quorate_journal::{Created, Record, Stamped, decode, encode};
use quorate_ports::{JobId, StoreError as Error};
use rusqlite::OptionalExtension;
use std::{
    fs::File,
    io::{self, BufWriter, Write},
    path::Path,
};

/// The tag of [`Record::ComponentReplaced`] in a record's text.
const REPLACED: &str = "\"component-replaced\"";

impl SqliteStore {
    /// The newest record of a job.
    ///
    /// # Errors
    /// There is no such job, or it can't be read.
    pub fn newest(&self, job: &JobId) -> Result<Stamped, Error> {
        let connection = self.connect()?;
        let query = "SELECT body FROM record WHERE job = ?1 ORDER BY seq DESC LIMIT 1";
        let body = connection.query_row(query, [&job.0], |row| row.get(0)).optional();
        let body: Option<String> = body.map_err(self.fault())?;
        let body = body.ok_or_else(|| Error::NoSuchJob(job.0.clone()))?;
        decode(&body).map_err(|error| storage(&self.path, &error))
    }

    /// Writes a job: its journal as it is at one moment, with one more record if that is given, the
    /// components that it runs with, and its outputs if wanted. Those may be newer than the
    /// journal. `name`: where it is written to, for people.
    ///
    /// # Errors
    /// There is no such job, or something can't be read or written.
    pub fn export(
        &self,
        home: &Home,
        job: &JobId,
        more: Option<&Stamped>,
        outputs: bool,
        (to, name): (&mut dyn Write, &Path),
    ) -> Result<(), Error> {
        let fault = |error: io::Error| storage(name, &error);
        // One statement reads as of one moment, whoever appends meanwhile.
        let connection = self.connect()?;
        let mut query = connection
            .prepare("SELECT body FROM record WHERE job = ?1 ORDER BY seq")
            .map_err(self.fault())?;
        let mut rows = query.query([&job.0]).map_err(self.fault())?;
        let mut to = BufWriter::new(to);
        let mut writing = Writing::begin(&mut to, job).map_err(fault)?;
        let mut created: Option<Box<Created>> = None;
        while let Some(row) = rows.next().map_err(self.fault())? {
            let body = row.get_ref(0).map_err(self.fault())?;
            let body = body.as_str().map_err(|error| storage(&self.path, &error))?;
            if created.is_none() {
                let record = decode(body).map_err(|error| storage(&self.path, &error))?;
                let Record::Created(first) = record.record else {
                    return Err(Error::Removing(job.clone()));
                };
                created = Some(first);
            }
            // The search spares decoding every record of a long journal.
            if let Some(created) = created.as_mut().filter(|_| body.contains(REPLACED)) {
                let record = decode(body).map_err(|error| storage(&self.path, &error))?;
                if let Record::ComponentReplaced(replacement) = record.record {
                    replacement.apply_to(created);
                }
            }
            writing.record(body).map_err(fault)?;
        }
        let created = created.ok_or_else(|| Error::NoSuchJob(job.0.clone()))?;
        if let Some(more) = more {
            let body = encode(more).map_err(|error| storage(name, &error))?;
            writing.record(&body).map_err(fault)?;
        }
        let pinned = PinnedComponents::new(home);
        for digest in components(&created) {
            // Where it isn't kept, the quorate that goes on may have it.
            if let Some(bytes) = pinned.read(digest)? {
                writing.line(&Line::Component(digest.clone())).map_err(fault)?;
                writing.data(&*bytes).map_err(fault)?;
            }
        }
        for host in created.hosts.iter().filter(|_| outputs) {
            let dir = home.jobs().join(&job.0).join(directory(&host.key));
            for (file, text) in [(Name::Out, "out"), (Name::Err, "err"), (Name::Status, "status")] {
                let path = dir.join(text);
                let from = match File::open(&path) {
                    Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                    from => from.map_err(|error| storage(&path, &error))?,
                };
                let output = OutputFile { node: host.key.clone(), file };
                writing.line(&Line::Output(output)).map_err(fault)?;
                writing.data(from).map_err(fault)?;
            }
        }
        writing.end().map_err(fault)
    }
}
