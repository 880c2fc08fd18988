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
use crate::{
    home::storage,
    lock::LOCK,
    outputs::{BACKGROUND, ELSEWHERE, directory},
};
use data_encoding::BASE64;
use quorate_journal::{Created, JobView, Record, Stamped, decode};
use quorate_ports::{JobId, NodeKey, StoreError};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::{
    collections::BTreeSet,
    io::{self, BufRead, Read, Write},
    path::Path,
};

/// The version of such files that is written, and the newest that is read.
const FORMAT: u32 = 1;

/// The longest line. The map that a job of 3,000 nodes begins with takes 23 MB.
const LONGEST: u64 = 256 << 20;

/// Bytes of one line of data.
pub(crate) const PIECE: usize = 48 << 10;

/// The largest component.
const COMPONENT: u64 = 64 << 20;

/// What a line of a record begins with, and how it ends.
const RECORD: (&str, &str) = ("{\"record\":", "}");

/// The first line.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Head {
    format: u32,
    id: JobId,
}

/// Which file of which node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct OutputFile {
    pub(crate) node: NodeKey,
    pub(crate) file: Name,
}

/// The files of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Name {
    Out,
    Err,
    Status,
}

/// Any line but a record's.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Line {
    Job(Head),
    Component(String),
    Output(OutputFile),
    Data(String),
    End(String),
}

/// Writes such a file.
pub(crate) struct Writing<'a> {
    to: &'a mut dyn Write,
    hash: Sha256,
}

impl<'a> Writing<'a> {
    pub(crate) fn begin(to: &'a mut dyn Write, job: &JobId) -> io::Result<Self> {
        let mut writing = Self { to, hash: Sha256::new() };
        writing.line(&Line::Job(Head { format: FORMAT, id: job.clone() }))?;
        Ok(writing)
    }

    fn text(&mut self, parts: [&str; 3]) -> io::Result<()> {
        for part in parts.into_iter().chain(["\n"]) {
            self.hash.update(part);
            self.to.write_all(part.as_bytes())?;
        }
        Ok(())
    }

    pub(crate) fn line(&mut self, line: &Line) -> io::Result<()> {
        let line = serde_json::to_string(line).map_err(io::Error::other)?;
        self.text([&line, "", ""])
    }

    /// A record as it is kept.
    pub(crate) fn record(&mut self, body: &str) -> io::Result<()> {
        self.text([RECORD.0, body, RECORD.1])
    }

    /// The bytes of what was named last.
    pub(crate) fn data(&mut self, mut from: impl Read) -> io::Result<()> {
        let mut piece = Vec::with_capacity(PIECE);
        loop {
            piece.clear();
            if from.by_ref().take(PIECE as u64).read_to_end(&mut piece)? == 0 {
                return Ok(());
            }
            self.line(&Line::Data(BASE64.encode(&piece)))?;
        }
    }

    pub(crate) fn end(mut self) -> io::Result<()> {
        let digest = format!("{:x}", self.hash.finalize_reset());
        self.line(&Line::End(digest))?;
        self.to.flush()
    }
}

/// A line of a file that was checked.
pub(crate) enum Part {
    Record(String),
    Other(Line),
}

/// The next line, and its text; none at the end.
pub(crate) fn next(
    from: &mut dyn BufRead,
    name: &Path,
) -> Result<Option<(Part, Vec<u8>)>, StoreError> {
    let broken = |what: &dyn std::fmt::Display| storage(name, what);
    let mut text = Vec::new();
    from.take(LONGEST).read_until(b'\n', &mut text).map_err(|e| broken(&e))?;
    if text.is_empty() {
        return Ok(None);
    }
    if text.last() != Some(&b'\n') {
        return Err(broken(&"it was cut, or has a line that is too long"));
    }
    let line = std::str::from_utf8(&text[..text.len() - 1]).map_err(|e| broken(&e))?;
    let record = line.strip_prefix(RECORD.0).and_then(|rest| rest.strip_suffix(RECORD.1));
    let part = match record {
        Some(body) => Part::Record(body.to_owned()),
        None => Part::Other(serde_json::from_str(line).map_err(|error| {
            broken(&format!("it isn't a job that `quorate jobs export` wrote: {error}"))
        })?),
    };
    Ok(Some((part, text)))
}

/// The bytes of a line of data.
pub(crate) fn bytes(data: &str, name: &Path) -> Result<Vec<u8>, StoreError> {
    BASE64.decode(data.as_bytes()).map_err(|error| storage(name, &error))
}

/// What data belongs to.
enum Open {
    Nothing,
    Component { digest: String, hash: Sha256, length: u64 },
    Output,
}

/// Looks at each line of such a file before anything is made of it.
struct Check<'a> {
    name: &'a Path,
    job: JobId,
    view: Option<JobView>,
    newest: Option<Stamped>,
    open: Open,
    seen: BTreeSet<OutputFile>,
    components: BTreeSet<String>,
}

/// A job that such a file holds.
pub(crate) struct Checked {
    pub(crate) view: JobView,
    /// Its last record.
    pub(crate) newest: Stamped,
}

/// Copies a file, line by line, and looks at all of it: that it is whole, that its records make
/// this job, that components are what their names say, and that outputs are of nodes of the job.
pub(crate) fn check(
    from: &mut dyn BufRead,
    to: &mut dyn Write,
    name: &Path,
) -> Result<Checked, StoreError> {
    let broken = |what: &dyn std::fmt::Display| storage(name, what);
    let head = match next(from, name)? {
        Some((Part::Other(Line::Job(head)), text)) => (head, text),
        _ => return Err(broken(&"it isn't a job that `quorate jobs export` wrote")),
    };
    let (Head { format, id: job }, text) = head;
    if format > FORMAT {
        let what = format!("a newer quorate wrote it (format {format}, this one reads {FORMAT})");
        return Err(broken(&what));
    }
    // It becomes the name of a directory.
    quorate_journal::check_job_id(&job.0).map_err(|what| broken(&format!("its id: {what}")))?;
    let mut check = Check {
        name,
        job,
        view: None,
        newest: None,
        open: Open::Nothing,
        seen: BTreeSet::new(),
        components: BTreeSet::new(),
    };
    let mut hash = Sha256::new_with_prefix(&text);
    to.write_all(&text).map_err(|e| broken(&e))?;
    loop {
        let Some((part, text)) = next(from, name)? else {
            return Err(broken(&"it was cut: its end is missing"));
        };
        if let Part::Other(Line::End(digest)) = &part {
            if *digest != format!("{:x}", hash.finalize()) {
                return Err(broken(&"it was changed: its checksum is another"));
            }
            if next(from, name)?.is_some() {
                return Err(broken(&"something stands behind its end"));
            }
            return check.end();
        }
        hash.update(&text);
        check.part(part)?;
        to.write_all(&text).map_err(|e| broken(&e))?;
    }
}

impl Check<'_> {
    fn broken(&self, what: &dyn std::fmt::Display) -> StoreError {
        storage(self.name, what)
    }

    fn part(&mut self, part: Part) -> Result<(), StoreError> {
        match part {
            Part::Record(body) => self.record(&body),
            Part::Other(Line::Data(data)) => {
                let bytes = bytes(&data, self.name)?;
                match &mut self.open {
                    Open::Nothing => Err(self.broken(&"data belongs to nothing")),
                    Open::Output => Ok(()),
                    Open::Component { hash, length, .. } => {
                        hash.update(&bytes);
                        *length += bytes.len() as u64;
                        let is_large = *length > COMPONENT;
                        if is_large {
                            Err(self.broken(&"a component is too large"))
                        } else {
                            Ok(())
                        }
                    }
                }
            }
            // Data that follows would be taken for an output's.
            Part::Other(Line::Component(_)) if !self.seen.is_empty() => {
                Err(self.broken(&"a component stands behind outputs"))
            }
            Part::Other(Line::Component(digest)) => {
                self.close()?;
                let known = self
                    .view
                    .as_ref()
                    .is_some_and(|view| components(&view.created).any(|named| *named == digest));
                if !known || !self.components.insert(digest.clone()) {
                    return Err(self.broken(&"it holds a component that the job doesn't name"));
                }
                self.open = Open::Component { digest, hash: Sha256::new(), length: 0 };
                Ok(())
            }
            Part::Other(Line::Output(output)) => {
                self.close()?;
                let nodes = self.view.iter().flat_map(|view| &view.created.hosts);
                let is_known = nodes.into_iter().any(|host| host.key == output.node);
                if !is_known || !self.seen.insert(output) {
                    return Err(
                        self.broken(&"it holds outputs of a node that the job doesn't have")
                    );
                }
                self.open = Open::Output;
                Ok(())
            }
            Part::Other(Line::Job(_) | Line::End(_)) => Err(self.broken(&"it holds two jobs")),
        }
    }

    fn record(&mut self, body: &str) -> Result<(), StoreError> {
        if !matches!(self.open, Open::Nothing) {
            return Err(self.broken(&"a record stands behind the journal's end"));
        }
        let record = decode(body).map_err(|e| self.broken(&e))?;
        let folded = match &mut self.view {
            Some(view) => view.apply(&record),
            none => JobView::new(&record).map(|view| *none = Some(view)),
        };
        folded.map_err(|e| self.broken(&e))?;
        if let Record::Created(created) = &record.record {
            let is_path = |host: &quorate_ports::NodeHost| !is_directory(&host.key);
            if created.job != self.job || created.hosts.iter().any(is_path) {
                return Err(self.broken(&"its records are of another job, or name no nodes"));
            }
        }
        self.newest = Some(record);
        Ok(())
    }

    /// Whatever data was for is whole.
    fn close(&mut self) -> Result<(), StoreError> {
        let Open::Component { digest, hash, .. } = std::mem::replace(&mut self.open, Open::Nothing)
        else {
            return Ok(());
        };
        match format!("{:x}", hash.finalize()) == digest {
            true => Ok(()),
            false => Err(self.broken(&format!("component {digest} isn't what its name says"))),
        }
    }

    fn end(mut self) -> Result<Checked, StoreError> {
        self.close()?;
        match (self.view.take(), self.newest.take()) {
            (Some(view), Some(newest)) => Ok(Checked { view, newest }),
            _ => Err(self.broken(&"it holds no journal")),
        }
    }
}

/// The digests of the components that a job names.
pub(crate) fn components(created: &Created) -> impl Iterator<Item = &String> {
    let strategy = created.strategy.iter().map(|strategy| &strategy.digest);
    std::iter::once(&created.command.digest).chain(strategy)
}

/// Whether a node's outputs can have a directory of its name beside what else is there.
fn is_directory(node: &NodeKey) -> bool {
    let name = directory(node);
    !name.is_empty() && ![".", "..", LOCK, ELSEWHERE, BACKGROUND].contains(&name.as_str())
}
