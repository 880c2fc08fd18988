//! Exports a job to a file, so that it can continue on another machine.
use crate::{
    Home, PinnedComponents, SqliteStore,
    export_format::{ExportLine, ExportWriter, OutputFile, OutputKind, component_digests},
    home::storage_error,
    output_files::node_directory,
};
use quorate_journal::{JobDefinition, JournalEntry, Record, decode, encode};
use quorate_ports::{JobId, StoreError as Error};
use std::{
    fs::File,
    io::{self, BufWriter, Write},
    path::Path,
};

/// The tag of [`Record::ComponentReplaced`] in a record's text.
const COMPONENT_REPLACED_TAG: &str = "\"component-replaced\"";

impl SqliteStore {
    /// Exports a job: a snapshot of its journal followed by `extra` if given, its components, and
    /// its outputs if wanted. The outputs may be newer than the journal. `name` names the
    /// destination in errors.
    ///
    /// # Errors
    /// There is no such job, or something cannot be read or written.
    pub fn export(
        &self,
        home: &Home,
        job: &JobId,
        extra: Option<&JournalEntry>,
        outputs: bool,
        (to, name): (&mut dyn Write, &Path),
    ) -> Result<(), Error> {
        let to_error = |error: io::Error| storage_error(name, &error);
        // A single statement reads a consistent snapshot, even during appends.
        let connection = self.connect()?;
        let mut query = connection
            .prepare("SELECT body FROM record WHERE job = ?1 ORDER BY seq")
            .map_err(self.error_mapper())?;
        let mut rows = query.query([&job.0]).map_err(self.error_mapper())?;
        let mut to = BufWriter::new(to);
        let mut writer = ExportWriter::begin(&mut to, job).map_err(to_error)?;
        let mut created: Option<Box<JobDefinition>> = None;
        while let Some(row) = rows.next().map_err(self.error_mapper())? {
            let body = row.get_ref(0).map_err(self.error_mapper())?;
            let body = body.as_str().map_err(|error| storage_error(&self.path, &error))?;
            if created.is_none() {
                let record = decode(body).map_err(|error| storage_error(&self.path, &error))?;
                let Record::Created(first) = record.record else {
                    return Err(Error::Removing(job.clone()));
                };
                created = Some(first);
            }
            // The search spares decoding every record of a long journal.
            if let Some(created) =
                created.as_mut().filter(|_| body.contains(COMPONENT_REPLACED_TAG))
            {
                let record = decode(body).map_err(|error| storage_error(&self.path, &error))?;
                if let Record::ComponentReplaced(replacement) = record.record {
                    replacement.apply_to(created);
                }
            }
            writer.record(body).map_err(to_error)?;
        }
        let created = created.ok_or_else(|| Error::NoSuchJob(job.0.clone()))?;
        if let Some(extra) = extra {
            let body = encode(extra).map_err(|error| storage_error(name, &error))?;
            writer.record(&body).map_err(to_error)?;
        }
        let pinned = PinnedComponents::new(home);
        for digest in component_digests(&created) {
            // If it is not stored, the importing quorate may have it.
            if let Some(bytes) = pinned.read(digest)? {
                writer.line(&ExportLine::Component(digest.clone())).map_err(to_error)?;
                writer.data(&*bytes).map_err(to_error)?;
            }
        }
        for host in created.hosts.iter().filter(|_| outputs) {
            let dir = home.jobs().join(&job.0).join(node_directory(&host.key));
            for (file, text) in
                [(OutputKind::Out, "out"), (OutputKind::Err, "err"), (OutputKind::Status, "status")]
            {
                let path = dir.join(text);
                let from = match File::open(&path) {
                    Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                    from => from.map_err(|error| storage_error(&path, &error))?,
                };
                let output = OutputFile { node: host.key.clone(), file };
                writer.line(&ExportLine::Output(output)).map_err(to_error)?;
                writer.data(from).map_err(to_error)?;
            }
        }
        writer.end().map_err(to_error)
    }
}
