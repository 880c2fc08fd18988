//! The file in which a runbook without a server is stored.
//!
//! Its first line has the definition, and each later one the end of some steps. It is on disk
//! before the first job begins, and fixes the id of each job. So a step runs at most once: its job
//! is launched only if no journal has that id.
use quorate_engine::EngineError;
use quorate_fleet::{StepEnd, TaskRequest};
use quorate_ports::JobId;
use quorate_store::Home;
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    fmt::Display,
    fs::{self, File},
    io::{self, Write},
    os::unix::fs::DirBuilderExt,
    path::{Path, PathBuf},
};

pub(crate) const FORMAT: u32 = 1;

/// The extension of a runbook without open steps. `cleanup-jobs` may then remove its jobs.
const ENDED: &str = "ended";

/// One command of a stored runbook.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct StoredLine {
    pub(crate) request: TaskRequest,
    pub(crate) shown: String,
    /// The digests of its installed plugins and scripts, by name.
    pub(crate) plugins: BTreeMap<String, String>,
    /// The digests of its files, by path.
    pub(crate) files: BTreeMap<String, String>,
}

/// What the operator has started.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Definition {
    pub(crate) format: u32,
    pub(crate) name: String,
    pub(crate) by: String,
    /// Milliseconds since 1970.
    pub(crate) created_at: u64,
    pub(crate) lines: Vec<StoredLine>,
    pub(crate) groups: Vec<Vec<String>>,
    /// The protected clusters that have the operator's consent.
    pub(crate) confirm: Vec<String>,
}

#[derive(Serialize, Deserialize)]
struct EndLine {
    end: StepEnd,
    jobs: Vec<String>,
}

/// A stored runbook, as it was when it was read.
pub(crate) struct RunbookRecord {
    pub(crate) id: String,
    pub(crate) definition: Definition,
    /// The ends of the steps that are not open, by job.
    pub(crate) ends: BTreeMap<String, StepEnd>,
    /// Its path while it has open steps.
    path: PathBuf,
}

fn file_error(path: &Path, why: impl Display) -> EngineError {
    EngineError::unreadable(format!("cannot use the record of a runbook: {why}")).at(path.display())
}

/// Opens a runbook's file. Another process may rename it at any time, but only once.
fn open(path: &Path, options: &fs::OpenOptions) -> io::Result<File> {
    match options.open(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            options.open(path.with_extension(ENDED))
        }
        opened => opened,
    }
}

fn is_id(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_alphanumeric())
}

/// Returns the name of the lock that the process of a runbook holds.
pub(crate) fn lock_name(id: &str) -> JobId {
    JobId(format!("{id}-runbook"))
}

/// Returns the ids of all stored runbooks, newest first, each with `true` if it has ended.
pub(crate) fn stored_ids(home: &Home) -> Result<Vec<(String, bool)>, EngineError> {
    let (directory, mut ids) = (home.runbooks(), BTreeMap::new());
    let entries = match fs::read_dir(&directory) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries.map_err(|why| file_error(&directory, why))?,
    };
    for entry in entries {
        let path = entry.map_err(|why| file_error(&directory, why))?.path();
        let id = path.file_stem().and_then(|stem| stem.to_str()).filter(|stem| is_id(stem));
        ids.extend(id.map(|id| (id.to_owned(), path.extension().is_some())));
    }
    Ok(ids.into_iter().rev().collect())
}

impl RunbookRecord {
    /// Stores a new runbook. Returns its id.
    pub(crate) fn create(home: &Home, definition: &Definition) -> Result<String, EngineError> {
        let directory = home.runbooks();
        let write = || -> io::Result<String> {
            fs::DirBuilder::new().recursive(true).mode(0o700).create(&directory)?;
            let mut file = tempfile::NamedTempFile::new_in(&directory)?;
            file.write_all(&serde_json::to_vec(definition)?)?;
            file.as_file().sync_all()?;
            // The jobs of an earlier runbook with the same id would count as these steps.
            let mut ids = (definition.created_at..).map(|at| quorate_store::new_job_id(at).0);
            let is_free =
                |id: &String| open(&directory.join(id), File::options().read(true)).is_err();
            let id = ids.find(is_free).unwrap_or_default();
            file.persist_noclobber(directory.join(&id))?;
            [&directory, home.root()].iter().try_for_each(|path| File::open(path)?.sync_all())?;
            Ok(id)
        };
        write().map_err(|why| file_error(&directory, why))
    }

    /// Reads the runbook with this id.
    pub(crate) fn read(home: &Home, id: &str) -> Result<Self, EngineError> {
        let path = home.runbooks().join(id);
        let opened = is_id(id).then(|| open(&path, File::options().read(true)));
        let text = match opened.unwrap_or(Err(io::ErrorKind::NotFound.into())) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                let what = format!("there is no runbook '{}' on this machine", id.escape_debug());
                return Err(EngineError::usage(what).hint("list them with `quorate runbook show`"));
            }
            file => file.and_then(io::read_to_string).map_err(|why| file_error(&path, why))?,
        };
        let mut lines = text.lines();
        let first = serde_json::from_str::<serde_json::Value>(lines.next().unwrap_or_default());
        let first = first.map_err(|why| file_error(&path, why))?;
        if first["format"].as_u64().is_some_and(|format| format > FORMAT.into()) {
            return Err(file_error(&path, "a newer quorate wrote it").hint("use that version"));
        }
        let definition = serde_json::from_value(first).map_err(|why| file_error(&path, why))?;
        let mut ends = BTreeMap::new();
        for line in lines {
            match serde_json::from_str(line) {
                Ok(EndLine { end, jobs }) => jobs.into_iter().for_each(|job| {
                    ends.entry(job).or_insert(end);
                }),
                // A crash has cut this line short, so nothing has followed from it.
                Err(error) if error.is_eof() => {}
                Err(why) => return Err(file_error(&path, why)),
            }
        }
        Ok(Self { id: id.into(), definition, ends, path })
    }

    /// Stores the end of steps. The file gets its final name once no step is open.
    pub(crate) fn close(&mut self, end: StepEnd, jobs: Vec<String>) -> Result<(), EngineError> {
        let line = EndLine { end, jobs };
        let append = || -> io::Result<()> {
            let mut file = open(&self.path, File::options().append(true))?;
            // One write, which begins with the line break in case the last line was cut short.
            file.write_all(format!("\n{}", serde_json::to_string(&line)?).as_bytes())?;
            file.sync_all()
        };
        append().map_err(|why| file_error(&self.path, why))?;
        for job in line.jobs {
            self.ends.entry(job).or_insert(end);
        }
        self.mark_if_ended()
    }

    /// Gives the file its final name if no step is open.
    pub(crate) fn mark_if_ended(&self) -> Result<(), EngineError> {
        let Definition { lines, groups, .. } = &self.definition;
        if self.ends.len() < lines.len() * groups.iter().flatten().count() {
            return Ok(());
        }
        match fs::rename(&self.path, self.path.with_extension(ENDED)) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                Err(file_error(&self.path, error))
            }
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SAMPLE: &str = include_str!("../../../../tests/golden/unreleased/runbook.jsonl");

    fn read(home: &Home, text: &str) -> Result<RunbookRecord, EngineError> {
        fs::create_dir_all(home.runbooks()).unwrap();
        fs::write(home.runbooks().join("book"), text).unwrap();
        RunbookRecord::read(home, "book")
    }

    #[test]
    fn sample_opens_whole_wherever_its_last_line_is_cut() {
        let directory = tempfile::tempdir().unwrap();
        let (home, job) = (Home::open(directory.path()).unwrap(), JobId("book-1".into()));
        let whole = read(&home, SAMPLE).unwrap();
        assert_eq!(serde_json::to_string(&whole.definition).ok().as_deref(), SAMPLE.lines().next());
        assert_eq!(whole.ends.len(), 6);
        for length in SAMPLE.rfind('{').unwrap()..SAMPLE.rfind('}').unwrap() {
            let mut record = read(&home, &SAMPLE[..length]).unwrap();
            assert_eq!((record.ends.len(), home.unfinished_runbook_of(&job)), (4, Some("book")));
            record.close(StepEnd::Cancelled, vec!["book-5".into(), "book-6".into()]).unwrap();
            assert_eq!(RunbookRecord::read(&home, "book").unwrap().ends, whole.ends);
            assert_eq!(home.unfinished_runbook_of(&job), None);
        }
    }

    #[test]
    fn newer_or_damaged_record_is_refused() {
        let directory = tempfile::tempdir().unwrap();
        let home = Home::open(directory.path()).unwrap();
        for (old, new, cause) in [(":1,", ":2,", "a newer quorate"), ("cancelled", "?", "variant")]
        {
            let error = read(&home, &SAMPLE.replacen(old, new, 1)).err().unwrap();
            assert!(error.message.contains(cause), "{error}");
        }
    }
}
