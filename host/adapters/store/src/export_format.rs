//! A job as a file: lines of JSON, each an object with one member, whose name says what it is.
//!
//! ```text
//! {"job":{"format":1,"id":"2rwq63lq"}}
//! {"record":{…}}                              the journal, in order, each record as it is kept
//! {"component":"DIGEST"}                      what the job began with; its bytes follow
//! {"output":{"node":"10.0.0.1","file":"out"}} out, err or status of a node; its bytes follow
//! {"data":"BASE64"}                           a piece of what was named last
//! {"end":"DIGEST"}                            SHA-256 of all lines before
//! ```
use crate::digest::Sha256Writer;
use crate::{
    home::storage_error,
    lock::LOCK_FILE,
    output_files::{BACKGROUND_LOG, OUTPUTS_LINK, node_directory},
};
use data_encoding::BASE64;
use quorate_journal::{JobDefinition, JobView, JournalEntry, Record, decode};
use quorate_ports::{JobId, NodeKey, StoreError};
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeSet,
    io::{self, BufRead, Read, Write},
    path::Path,
};

/// The format version that is written, and the newest that is read.
const FORMAT: u32 = 1;

/// The longest line. The topology of a job with 3,000 nodes takes 23 MB.
const MAX_LINE_BYTES: u64 = 256 << 20;

/// Bytes of one line of data.
pub(crate) const CHUNK_BYTES: usize = 48 << 10;

/// The largest component.
const MAX_COMPONENT_BYTES: u64 = 64 << 20;

/// The prefix and suffix of a record's line.
const RECORD_AFFIXES: (&str, &str) = ("{\"record\":", "}");

/// The first line.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ExportHeader {
    format: u32,
    id: JobId,
}

/// One output file of one node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct OutputFile {
    pub(crate) node: NodeKey,
    pub(crate) file: OutputKind,
}

/// The kinds of output file that a node has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum OutputKind {
    Out,
    Err,
    Status,
}

/// Any line but a record's.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum ExportLine {
    Job(ExportHeader),
    Component(String),
    Output(OutputFile),
    Data(String),
    End(String),
}

/// Writes an export file, and computes its checksum.
pub(crate) struct ExportWriter<'a> {
    to: &'a mut dyn Write,
    hash: Sha256Writer,
}

impl<'a> ExportWriter<'a> {
    pub(crate) fn begin(to: &'a mut dyn Write, job: &JobId) -> io::Result<Self> {
        let mut writer = Self { to, hash: Sha256Writer::default() };
        writer.line(&ExportLine::Job(ExportHeader { format: FORMAT, id: job.clone() }))?;
        Ok(writer)
    }

    fn text(&mut self, parts: [&str; 3]) -> io::Result<()> {
        for part in parts.into_iter().chain(["\n"]) {
            self.hash.update(part.as_bytes());
            self.to.write_all(part.as_bytes())?;
        }
        Ok(())
    }

    pub(crate) fn line(&mut self, line: &ExportLine) -> io::Result<()> {
        let line = serde_json::to_string(line).map_err(io::Error::other)?;
        self.text([&line, "", ""])
    }

    /// Writes a record in its stored form.
    pub(crate) fn record(&mut self, body: &str) -> io::Result<()> {
        self.text([RECORD_AFFIXES.0, body, RECORD_AFFIXES.1])
    }

    /// Writes the bytes of the component or output that was named last.
    pub(crate) fn data(&mut self, mut from: impl Read) -> io::Result<()> {
        let mut chunk = Vec::with_capacity(CHUNK_BYTES);
        loop {
            chunk.clear();
            if from.by_ref().take(CHUNK_BYTES as u64).read_to_end(&mut chunk)? == 0 {
                return Ok(());
            }
            self.line(&ExportLine::Data(BASE64.encode(&chunk)))?;
        }
    }

    pub(crate) fn end(mut self) -> io::Result<()> {
        let digest = std::mem::take(&mut self.hash).finish();
        self.line(&ExportLine::End(digest))?;
        self.to.flush()
    }
}

/// One parsed line of an export file.
pub(crate) enum ExportItem {
    Record(String),
    Other(ExportLine),
}

/// Reads the next line, and returns it parsed and as raw bytes. Returns `None` at the end.
pub(crate) fn read_item(
    from: &mut dyn BufRead,
    name: &Path,
) -> Result<Option<(ExportItem, Vec<u8>)>, StoreError> {
    let invalid = |what: &dyn std::fmt::Display| storage_error(name, what);
    let mut text = Vec::new();
    from.take(MAX_LINE_BYTES).read_until(b'\n', &mut text).map_err(|e| invalid(&e))?;
    if text.is_empty() {
        return Ok(None);
    }
    if text.last() != Some(&b'\n') {
        return Err(invalid(&"the file is truncated, or has a line that is too long"));
    }
    let line = std::str::from_utf8(&text[..text.len() - 1]).map_err(|e| invalid(&e))?;
    let record =
        line.strip_prefix(RECORD_AFFIXES.0).and_then(|rest| rest.strip_suffix(RECORD_AFFIXES.1));
    let part = match record {
        Some(body) => ExportItem::Record(body.to_owned()),
        None => ExportItem::Other(serde_json::from_str(line).map_err(|error| {
            invalid(&format!("not a file from `quorate jobs export`: {error}"))
        })?),
    };
    Ok(Some((part, text)))
}

/// Decodes the bytes of a data line.
pub(crate) fn decode_data(data: &str, name: &Path) -> Result<Vec<u8>, StoreError> {
    BASE64.decode(data.as_bytes()).map_err(|error| storage_error(name, &error))
}

/// The item to which the following data lines belong.
enum DataOwner {
    Nothing,
    Component { digest: String, hash: Box<Sha256Writer>, length: u64 },
    Output,
}

/// Validates each line of an export file before anything is imported.
struct ExportValidator<'a> {
    name: &'a Path,
    job: JobId,
    view: Option<JobView>,
    last_entry: Option<JournalEntry>,
    data_owner: DataOwner,
    seen_outputs: BTreeSet<OutputFile>,
    seen_components: BTreeSet<String>,
}

/// The job in a valid export file.
pub(crate) struct ValidatedExport {
    pub(crate) view: JobView,
    /// Its last record.
    pub(crate) last_entry: JournalEntry,
}

/// Copies an export file line by line, and validates it: it is complete, its records form this job,
/// components match their digests, and outputs belong to nodes of the job.
pub(crate) fn copy_and_validate(
    from: &mut dyn BufRead,
    to: &mut dyn Write,
    name: &Path,
) -> Result<ValidatedExport, StoreError> {
    let invalid = |what: &dyn std::fmt::Display| storage_error(name, what);
    let head = match read_item(from, name)? {
        Some((ExportItem::Other(ExportLine::Job(head)), text)) => (head, text),
        _ => return Err(invalid(&"not a file from `quorate jobs export`")),
    };
    let (ExportHeader { format, id: job }, text) = head;
    if format > FORMAT {
        let what =
            format!("written by a newer quorate (format {format}; this version reads {FORMAT})");
        return Err(invalid(&what));
    }
    // It becomes the name of a directory.
    quorate_journal::check_job_id(&job.0)
        .map_err(|what| invalid(&format!("invalid job id: {what}")))?;
    let mut validator = ExportValidator {
        name,
        job,
        view: None,
        last_entry: None,
        data_owner: DataOwner::Nothing,
        seen_outputs: BTreeSet::new(),
        seen_components: BTreeSet::new(),
    };
    let mut hash = Sha256Writer::default();
    hash.update(&text);
    to.write_all(&text).map_err(|e| invalid(&e))?;
    loop {
        let Some((part, text)) = read_item(from, name)? else {
            return Err(invalid(&"the file is truncated: its checksum is missing"));
        };
        if let ExportItem::Other(ExportLine::End(digest)) = &part {
            if *digest != hash.finish() {
                return Err(invalid(&"checksum mismatch: the file was changed or damaged"));
            }
            if read_item(from, name)?.is_some() {
                return Err(invalid(&"unexpected data after the checksum"));
            }
            return validator.end();
        }
        hash.update(&text);
        validator.add_item(part)?;
        to.write_all(&text).map_err(|e| invalid(&e))?;
    }
}

impl ExportValidator<'_> {
    fn invalid(&self, what: &dyn std::fmt::Display) -> StoreError {
        storage_error(self.name, what)
    }

    fn add_item(&mut self, part: ExportItem) -> Result<(), StoreError> {
        match part {
            ExportItem::Record(body) => self.add_record(&body),
            ExportItem::Other(ExportLine::Data(data)) => {
                let bytes = decode_data(&data, self.name)?;
                match &mut self.data_owner {
                    DataOwner::Nothing => {
                        Err(self.invalid(&"unexpected data before any plugin or output"))
                    }
                    DataOwner::Output => Ok(()),
                    DataOwner::Component { hash, length, .. } => {
                        hash.update(&bytes);
                        *length += bytes.len() as u64;
                        let is_large = *length > MAX_COMPONENT_BYTES;
                        if is_large {
                            Err(self.invalid(&"a plugin in the file is too large"))
                        } else {
                            Ok(())
                        }
                    }
                }
            }
            // Data that follows would be taken for an output's.
            ExportItem::Other(ExportLine::Component(_)) if !self.seen_outputs.is_empty() => {
                Err(self.invalid(&"unexpected plugin after the outputs"))
            }
            ExportItem::Other(ExportLine::Component(digest)) => {
                self.verify_component()?;
                let known = self.view.as_ref().is_some_and(|view| {
                    component_digests(&view.definition).any(|named| *named == digest)
                });
                if !known || !self.seen_components.insert(digest.clone()) {
                    return Err(
                        self.invalid(&"the file contains a plugin that the job does not use")
                    );
                }
                self.data_owner = DataOwner::Component { digest, hash: Box::default(), length: 0 };
                Ok(())
            }
            ExportItem::Other(ExportLine::Output(output)) => {
                self.verify_component()?;
                let nodes = self.view.iter().flat_map(|view| &view.definition.hosts);
                let is_known = nodes.into_iter().any(|host| host.key == output.node);
                if !is_known || !self.seen_outputs.insert(output) {
                    return Err(
                        self.invalid(&"the file contains output of a node that is not in the job")
                    );
                }
                self.data_owner = DataOwner::Output;
                Ok(())
            }
            ExportItem::Other(ExportLine::Job(_) | ExportLine::End(_)) => {
                Err(self.invalid(&"the file contains two jobs"))
            }
        }
    }

    fn add_record(&mut self, body: &str) -> Result<(), StoreError> {
        if !matches!(self.data_owner, DataOwner::Nothing) {
            return Err(self.invalid(&"unexpected record after the end of the journal"));
        }
        let record = decode(body).map_err(|e| self.invalid(&e))?;
        let folded = match &mut self.view {
            Some(view) => view.apply(&record),
            none => JobView::new(&record).map(|view| *none = Some(view)),
        };
        folded.map_err(|e| self.invalid(&e))?;
        if let Record::Created(created) = &record.record {
            let is_path = |host: &quorate_ports::NodeHost| !is_valid_directory_name(&host.key);
            if created.job != self.job || created.hosts.iter().any(is_path) {
                return Err(
                    self.invalid(&"the journal belongs to another job, or has invalid node names")
                );
            }
        }
        self.last_entry = Some(record);
        Ok(())
    }

    /// Ends the current data. If it was a component's, verifies its digest.
    fn verify_component(&mut self) -> Result<(), StoreError> {
        let DataOwner::Component { digest, hash, .. } =
            std::mem::replace(&mut self.data_owner, DataOwner::Nothing)
        else {
            return Ok(());
        };
        match hash.finish() == digest {
            true => Ok(()),
            false => Err(self.invalid(&format!("plugin {digest} does not match its digest"))),
        }
    }

    fn end(mut self) -> Result<ValidatedExport, StoreError> {
        self.verify_component()?;
        match (self.view.take(), self.last_entry.take()) {
            (Some(view), Some(last_entry)) => Ok(ValidatedExport { view, last_entry }),
            _ => Err(self.invalid(&"the file contains no journal")),
        }
    }
}

/// Returns the digests of the components that a job names.
pub(crate) fn component_digests(created: &JobDefinition) -> impl Iterator<Item = &String> {
    let strategy = created.strategy.iter().map(|strategy| &strategy.digest);
    std::iter::once(&created.command.digest).chain(strategy)
}

/// Returns `true` if a node's key can name a directory next to the job's other files.
fn is_valid_directory_name(node: &NodeKey) -> bool {
    let name = node_directory(node);
    !name.is_empty()
        && ![".", "..", LOCK_FILE, OUTPUTS_LINK, BACKGROUND_LOG].contains(&name.as_str())
}
