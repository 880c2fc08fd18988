//! `jobs/JOB/NODE/{out,err,status}`, laid out as cstar does.
use crate::{
    Home,
    home::{open_private, storage},
    lock::LOCK,
};
use quorate_ports::{Exit, JobId, NodeKey, NodeOutput, Outputs, OutputsError, StoreError, Stream};
use std::{
    fs::{self, File, FileType},
    io::{self, Read, Write},
    os::unix::fs::{DirBuilderExt, symlink},
    path::{Path, PathBuf},
    sync::{Arc, Mutex, PoisonError},
};

/// Outputs in files below the home, or where [`place_outputs`] said.
#[derive(Clone, Debug)]
pub struct FileOutputs {
    root: PathBuf,
}

impl FileOutputs {
    /// Outputs below `HOME/jobs`.
    pub fn new(home: &Home) -> Self {
        Self { root: home.jobs() }
    }
}

/// The file of one stream of a node.
pub fn output_path(home: &Home, job: &JobId, node: &NodeKey, stream: Stream) -> PathBuf {
    let name = match stream {
        Stream::Stdout => "out",
        Stream::Stderr => "err",
    };
    home.jobs().join(&job.0).join(directory(node)).join(name)
}

/// The name of the file of [`job_log`].
pub(crate) const BACKGROUND: &str = "background.log";

/// The file in which a process that runs a job in the background says what it would say on a
/// terminal, opened to be appended to.
///
/// # Errors
/// It can't be made.
pub fn job_log(home: &Home, job: &JobId) -> Result<(File, PathBuf), StoreError> {
    let path = home.jobs().join(&job.0).join(BACKGROUND);
    let file = open_private(File::options().append(true).create(true), &path);
    file.map(|file| (file, path.clone())).map_err(|error| storage(&path, &error))
}

/// The link from a job's directory to the one that its outputs go to instead.
pub(crate) const ELSEWHERE: &str = "outputs";

/// Puts a job's outputs into another directory, which is made where it doesn't exist. The job's own
/// directory gets links to it, so that they are found as any others are.
///
/// # Errors
/// It can't be made, or holds outputs of one of these nodes already: they would be taken for this
/// job's.
pub fn place_outputs<'a>(
    home: &Home,
    job: &JobId,
    dir: &Path,
    nodes: impl Iterator<Item = &'a NodeKey>,
) -> Result<(), StoreError> {
    let fault = |path: &Path| {
        let path = path.to_owned();
        move |error: io::Error| storage(&path, &error)
    };
    fs::DirBuilder::new().recursive(true).mode(0o700).create(dir).map_err(fault(dir))?;
    let dir = fs::canonicalize(dir).map_err(fault(dir))?;
    for node in nodes {
        let place = dir.join(directory(node));
        if fs::symlink_metadata(&place).is_ok() {
            return Err(StoreError::OutputsTaken { path: place.display().to_string() });
        }
    }
    let own = home.jobs().join(&job.0);
    fs::DirBuilder::new().recursive(true).mode(0o700).create(&own).map_err(fault(&own))?;
    symlink(&dir, own.join(ELSEWHERE)).map_err(fault(&own))
}

/// Removes a job's outputs. What `--output-directory` named stays: only the links to it go. So does
/// the job's lock, until [`JobLock::remove`](crate::JobLock::remove).
///
/// # Errors
/// They can't be removed.
pub fn remove_outputs(home: &Home, job: &JobId) -> Result<(), StoreError> {
    for (path, kind) in kept(home, job)? {
        let removed = match kind.is_dir() {
            true => fs::remove_dir_all(&path),
            false => fs::remove_file(&path),
        };
        removed.map_err(|error| storage(&path, &error))?;
    }
    Ok(())
}

/// Makes sure that a new job finds no outputs under its id. Links of one that was never written
/// down go; they lead to outputs elsewhere, if to any.
///
/// # Errors
/// There are outputs of a job that is no more, or the links can't be removed.
pub fn no_outputs(home: &Home, job: &JobId) -> Result<(), StoreError> {
    for (path, kind) in kept(home, job)? {
        if !kind.is_symlink() {
            return Err(StoreError::OutputsTaken { path: path.display().to_string() });
        }
        fs::remove_file(&path).map_err(|error| storage(&path, &error))?;
    }
    Ok(())
}

/// What is in a job's directory beside its lock.
fn kept(home: &Home, job: &JobId) -> Result<Vec<(PathBuf, FileType)>, StoreError> {
    let dir = home.jobs().join(&job.0);
    let fault = |error: io::Error| storage(&dir, &error);
    let entries = match fs::read_dir(&dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries.map_err(fault)?,
    };
    let mut kept = Vec::new();
    for entry in entries {
        let entry = entry.map_err(fault)?;
        if entry.file_name() != LOCK {
            kept.push((entry.path(), entry.file_type().map_err(fault)?));
        }
    }
    Ok(kept)
}

/// A node's directory: its key, with what a file name can't hold replaced.
pub(crate) fn directory(node: &NodeKey) -> String {
    node.0.replace(['/', '\0'], "_")
}

struct NodeFiles {
    dir: PathBuf,
    out: Mutex<Stored>,
    err: Mutex<Stored>,
}

/// A file of outputs.
struct Stored {
    file: File,
    /// It was appended to, and not synced since.
    new: bool,
}

impl NodeFiles {
    /// Does something with both files, or with as many as it takes to fail.
    fn both<T>(&self, act: impl Fn(&mut Stored) -> io::Result<T>) -> Result<[T; 2], OutputsError> {
        let act = |file: &Mutex<Stored>| {
            act(&mut file.lock().unwrap_or_else(PoisonError::into_inner))
                .map_err(trouble(&self.dir))
        };
        Ok([act(&self.out)?, act(&self.err)?])
    }
}

/// Appends all of it or nothing: after an error the same bytes come again.
fn append(file: &mut File, bytes: &[u8]) -> io::Result<()> {
    let before = file.metadata()?.len();
    file.write_all(bytes).map_err(|error| match file.set_len(before) {
        Ok(()) => error,
        Err(kept) => {
            let message = format!("{error}; nor can its beginning be removed again: {kept}");
            io::Error::new(error.kind(), message)
        }
    })
}

/// The beginning of a file as a file of its own, to append to: a process that slept while another
/// took its job over may still have the old one open, and writes there what it is told when it
/// wakes. Where a power cut took some of it, nothing is made up in its place.
fn copied(path: &Path, new: &Path, length: u64) -> io::Result<File> {
    match fs::remove_file(new) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let mut file = open_private(File::options().append(true).create(true), new)?;
    io::copy(&mut File::open(path)?.take(length), &mut file)?;
    Ok(file)
}

fn trouble(path: &Path) -> impl Fn(std::io::Error) -> OutputsError + '_ {
    |e| OutputsError { path: path.display().to_string(), message: e.to_string() }
}

impl Outputs for FileOutputs {
    fn open(&self, job: &JobId, node: &NodeKey) -> Result<Arc<dyn NodeOutput>, OutputsError> {
        let own = self.root.join(&job.0);
        let (dir, elsewhere) = (own.join(directory(node)), own.join(ELSEWHERE));
        if fs::symlink_metadata(&elsewhere).is_ok() {
            let place = elsewhere.join(directory(node));
            fs::DirBuilder::new()
                .recursive(true)
                .mode(0o700)
                .create(&place)
                .map_err(trouble(&place))?;
            match fs::canonicalize(&place).and_then(|place| symlink(place, &dir)) {
                Err(e) if e.kind() != io::ErrorKind::AlreadyExists => return Err(trouble(&dir)(e)),
                _ => {}
            }
        }
        fs::DirBuilder::new().recursive(true).mode(0o700).create(&dir).map_err(trouble(&dir))?;
        let open = |name: &str| {
            let path = dir.join(name);
            let mut options = File::options();
            let file = open_private(options.append(true).create(true), &path);
            file.map(|file| Stored { file, new: false }).map_err(trouble(&path))
        };
        let (out, err) = (Mutex::new(open("out")?), Mutex::new(open("err")?));
        Ok(Arc::new(NodeFiles { dir, out, err }))
    }
}

impl NodeOutput for NodeFiles {
    fn append(&self, stream: Stream, bytes: &[u8]) -> Result<(), OutputsError> {
        let file = match stream {
            Stream::Stdout => &self.out,
            Stream::Stderr => &self.err,
        };
        let mut stored = file.lock().unwrap_or_else(PoisonError::into_inner);
        stored.new = true;
        append(&mut stored.file, bytes).map_err(trouble(&self.dir))
    }

    fn lengths(&self) -> Result<[u64; 2], OutputsError> {
        self.both(|stored| stored.file.metadata().map(|metadata| metadata.len()))
    }

    fn cut(&self, lengths: [u64; 2]) -> Result<(), OutputsError> {
        let cut = |file: &Mutex<Stored>, name: &str, length: u64| {
            let mut stored = file.lock().unwrap_or_else(PoisonError::into_inner);
            let (path, new) = (self.dir.join(name), self.dir.join(format!("{name}.new")));
            let kept = copied(&path, &new, length).map_err(trouble(&new))?;
            // What comes before may be nowhere else any more.
            kept.sync_data().map_err(trouble(&new))?;
            stored.file = kept;
            stored.new = true;
            fs::rename(&new, &path).map_err(trouble(&path))
        };
        cut(&self.out, "out", lengths[0])?;
        cut(&self.err, "err", lengths[1])
    }

    fn sync(&self) -> Result<(), OutputsError> {
        let sync = |stored: &mut Stored| {
            if stored.new {
                stored.file.sync_data()?;
                stored.new = false;
            }
            Ok(())
        };
        self.both(sync).map(drop)
    }

    fn status(&self, exit: Exit) -> Result<(), OutputsError> {
        // As a shell would give it: 128 and the signal's number.
        let status = match exit {
            Exit::Code(code) => code,
            Exit::Signal(signal) => 128 + signal,
        };
        let (next, path) = (self.dir.join("status.new"), self.dir.join("status"));
        let mut options = File::options();
        let file = open_private(options.write(true).create(true).truncate(true), &next);
        let written = file.and_then(|mut file| file.write_all(format!("{status}\n").as_bytes()));
        written.map_err(trouble(&next))?;
        fs::rename(&next, &path).map_err(trouble(&path))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::JobLock;
    use std::os::unix::fs::PermissionsExt;

    #[test]
    fn what_cannot_be_appended_whole_is_not_appended() {
        const ROOM: &str = "QUORATE_OUTPUTS_IN_1_KIB";
        if let Some(path) = std::env::var_os(ROOM) {
            let mut file = File::options().append(true).create(true).open(path).unwrap();
            append(&mut file, &[b'a'; 1000]).unwrap();
            // There is room for 24 of them.
            append(&mut file, &[b'b'; 1000]).unwrap_err();
            return;
        }
        // The same test in a process whose files end after 1 KiB.
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("out");
        let name = "outputs::tests::what_cannot_be_appended_whole_is_not_appended";
        let told = std::process::Command::new("bash")
            .args(["-c", &format!("ulimit -f 1; trap '' XFSZ; exec \"$0\" --exact {name}")])
            .arg(std::env::current_exe().unwrap())
            .env(ROOM, &path)
            .output()
            .unwrap();
        assert!(told.status.success(), "{told:?}");
        assert_eq!(fs::read(path).unwrap(), vec![b'a'; 1000]);
    }

    #[test]
    fn what_is_cut_is_out_of_reach_of_who_had_it_open() {
        let dir = tempfile::tempdir().unwrap();
        let home = Home::open(&dir.path().join("home")).unwrap();
        let (job, node) = (JobId("aa".into()), NodeKey("10.0.0.1".into()));
        let open = || FileOutputs::new(&home).open(&job, &node).unwrap();
        let sleeps = open();
        sleeps.append(Stream::Stdout, b"one\ntw").unwrap();
        assert_eq!(sleeps.lengths(), Ok([6, 0]));
        let goes_on = open();
        // More than there is of the other one: a power cut took it.
        goes_on.cut([4, 9]).unwrap();
        sleeps.append(Stream::Stdout, b"o\n").unwrap();
        goes_on.append(Stream::Stdout, b"two\n").unwrap();
        goes_on.append(Stream::Stderr, b"oops\n").unwrap();
        goes_on.sync().unwrap();
        let read = |stream| fs::read_to_string(output_path(&home, &job, &node, stream)).unwrap();
        assert_eq!(
            (read(Stream::Stdout), read(Stream::Stderr)),
            ("one\ntwo\n".into(), "oops\n".into())
        );
        assert_eq!(goes_on.lengths(), Ok([8, 5]));
    }

    #[test]
    fn outputs_go_where_they_were_sent_and_are_found_as_any_others() {
        let dir = tempfile::tempdir().unwrap();
        let home = Home::open(&dir.path().join("home")).unwrap();
        let (job, node) = (JobId("aa".into()), NodeKey("10.0.0.1".into()));
        let elsewhere = dir.path().join("logs/today");
        place_outputs(&home, &job, &elsewhere, [&node].into_iter()).unwrap();
        // Opened once for each attempt.
        for _ in 0..2 {
            let output = FileOutputs::new(&home).open(&job, &node).unwrap();
            output.append(Stream::Stdout, b"one\n").unwrap();
            output.status(Exit::Code(3)).unwrap();
        }
        for name in ["out", "err", "status"] {
            let file = fs::metadata(elsewhere.join("10.0.0.1").join(name)).unwrap();
            assert_eq!(file.permissions().mode() & 0o777, 0o600, "{name}");
        }
        let read = |path: PathBuf| fs::read_to_string(path).unwrap();
        assert_eq!(read(elsewhere.join("10.0.0.1/out")), "one\none\n");
        assert_eq!(read(elsewhere.join("10.0.0.1/status")), "3\n");
        assert_eq!(read(output_path(&home, &job, &node, Stream::Stdout)), "one\none\n");
        let second = JobId("bb".into());
        let again = place_outputs(&home, &second, &elsewhere, [&node].into_iter()).unwrap_err();
        assert!(again.to_string().contains("outputs of another job"), "{again}");
        let lock = JobLock::take(&home, &job).unwrap();
        remove_outputs(&home, &job).unwrap();
        // Held until nothing is left of the job.
        assert!(JobLock::is_held(&home, &job).unwrap());
        lock.remove(&home, &job).unwrap();
        assert!(!home.jobs().join("aa").exists());
        assert_eq!(read(elsewhere.join("10.0.0.1/out")), "one\none\n");
        remove_outputs(&home, &job).unwrap();
    }

    #[test]
    fn what_an_earlier_job_left_is_never_a_new_ones() {
        let dir = tempfile::tempdir().unwrap();
        let home = Home::open(&dir.path().join("home")).unwrap();
        let (job, node) = (JobId("aa".into()), NodeKey("10.0.0.1".into()));
        no_outputs(&home, &job).unwrap();
        let _lock = JobLock::take(&home, &job).unwrap();
        // A job that couldn't be written down once its outputs had a place.
        for place in ["first", "second"] {
            no_outputs(&home, &job).unwrap();
            let place = dir.path().join(place);
            place_outputs(&home, &job, &place, [&node].into_iter()).unwrap();
        }
        no_outputs(&home, &job).unwrap();
        let output = FileOutputs::new(&home).open(&job, &node).unwrap();
        output.append(Stream::Stdout, b"one\n").unwrap();
        assert!(!dir.path().join("first/10.0.0.1").exists());
        assert!(!dir.path().join("second/10.0.0.1").exists());
        // One whose journal is gone, and its outputs aren't.
        let error = no_outputs(&home, &job).unwrap_err();
        let path = home.jobs().join("aa/10.0.0.1").display().to_string();
        assert_eq!(error, StoreError::OutputsTaken { path });
        assert!(output_path(&home, &job, &node, Stream::Stdout).exists());
        remove_outputs(&home, &job).unwrap();
        no_outputs(&home, &job).unwrap();
    }
}
