//! One process runs a job at a time.
use crate::home::{Home, open_private, storage};
use quorate_ports::{JobId, StoreError};
use std::{
    fs::{self, File, TryLockError},
    io::{self, Read, Seek, Write},
    os::unix::fs::{DirBuilderExt, MetadataExt},
    path::Path,
    time::Duration,
};

/// The lock's file in the job's directory.
pub(crate) const LOCK: &str = "lock";

/// How often a lock is tried that nobody is known to hold.
const TRIES: usize = 200;
/// The pause between two of them.
const PAUSE: Duration = Duration::from_millis(10);

/// Held while a process runs a job; the system frees it however the process ends.
#[derive(Debug)]
pub struct JobLock(File);

impl Drop for JobLock {
    fn drop(&mut self) {
        // A program that this process is about to start has the file open for a moment, too, and
        // with it the lock.
        let _ = self.0.unlock();
    }
}

impl JobLock {
    /// Takes the lock.
    ///
    /// # Errors
    /// [`StoreError::Busy`] where another process has it.
    pub fn take(home: &Home, job: &JobId) -> Result<Self, StoreError> {
        Self::take_after(home, job, &mut || std::thread::sleep(PAUSE))
    }

    /// Takes the lock from whoever has it, which may be a process that sleeps. What keeps that one
    /// from going on is the journal's epoch.
    ///
    /// # Errors
    /// The lock's file can't be replaced.
    pub fn take_from(home: &Home, job: &JobId) -> Result<Self, StoreError> {
        let path = home.jobs().join(&job.0).join(LOCK);
        if !path.exists() {
            return Self::take(home, job);
        }
        // Whoever looks meanwhile finds a lock that is held: the old one, or the new one.
        let next = path.with_extension("next");
        let fault = |error: io::Error| storage(&next, &error);
        let mut options = File::options();
        options.read(true).write(true).create(true).truncate(true);
        let mut file = open_private(&mut options, &next).map_err(fault)?;
        match file.try_lock() {
            Ok(()) => {}
            Err(TryLockError::Error(error)) => return Err(fault(error)),
            Err(TryLockError::WouldBlock) => {
                let pid = "(which is taking it over as well)".into();
                return Err(StoreError::Busy { job: job.clone(), pid });
            }
        }
        // On a full disk it has the lock all the same.
        let _ = write_holder(&mut file);
        fs::rename(&next, &path).map_err(fault)?;
        Ok(Self(file))
    }

    /// The same. `pause` comes between two tries: while others only look at the lock, which shares
    /// it for a moment, and until who has just taken it has written who it is.
    fn take_after(home: &Home, job: &JobId, pause: &mut dyn FnMut()) -> Result<Self, StoreError> {
        let dir = home.jobs().join(&job.0);
        let path = dir.join(LOCK);
        let fault = |error: io::Error| storage(&path, &error);
        for _ in 0..TRIES {
            let made = fs::DirBuilder::new().recursive(true).mode(0o700).create(&dir);
            made.map_err(|e| storage(&dir, &e))?;
            let mut options = File::options();
            options.read(true).write(true).create(true).truncate(false);
            let mut file = match open_private(&mut options, &path) {
                // The job is being removed.
                Err(error) if error.kind() == io::ErrorKind::NotFound => {
                    pause();
                    continue;
                }
                file => file.map_err(fault)?,
            };
            match file.try_lock() {
                Ok(()) if is_at(&file, &path).map_err(fault)? => {
                    // On a full disk nobody could take a job over that runs well: it has the lock
                    // all the same, and whoever asks doesn't hear whose it is.
                    let _ = write_holder(&mut file);
                    return Ok(Self(file));
                }
                // It was removed with its job, and who comes next locks another.
                Ok(()) => {}
                Err(TryLockError::Error(e)) => return Err(fault(e)),
                Err(TryLockError::WouldBlock) => match file.try_lock_shared() {
                    // Nobody has it: others only looked.
                    Ok(()) => {}
                    Err(TryLockError::Error(e)) => return Err(fault(e)),
                    Err(TryLockError::WouldBlock) => {
                        if let Some(pid) = read_holder(&mut file).map_err(fault)? {
                            return Err(StoreError::Busy { job: job.clone(), pid });
                        }
                    }
                },
            }
            drop(file);
            pause();
        }
        let pid = "(which one can't be told)".into();
        Err(StoreError::Busy { job: job.clone(), pid })
    }

    /// Frees the lock of a job that is no more, and removes its file and the job's directory.
    ///
    /// # Errors
    /// They can't be removed.
    pub fn remove(self, home: &Home, job: &JobId) -> Result<(), StoreError> {
        let dir = home.jobs().join(&job.0);
        let path = dir.join(LOCK);
        fs::remove_file(&path).map_err(|error| storage(&path, &error))?;
        match fs::remove_dir(&dir) {
            // Whoever waited for it makes a new job of this id.
            Err(error) if error.kind() == io::ErrorKind::DirectoryNotEmpty => Ok(()),
            removed => removed.map_err(|error| storage(&dir, &error)),
        }
    }

    /// Whether a process runs the job now.
    ///
    /// # Errors
    /// The lock can't be looked at.
    pub fn is_held(home: &Home, job: &JobId) -> Result<bool, StoreError> {
        let path = home.jobs().join(&job.0).join(LOCK);
        let fault = |error: io::Error| storage(&path, &error);
        loop {
            let file = match File::open(&path) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
                file => file.map_err(fault)?,
            };
            match file.try_lock_shared() {
                Ok(()) if is_at(&file, &path).map_err(fault)? => return Ok(false),
                // Somebody has just taken the job over, with another lock.
                Ok(()) => {}
                Err(TryLockError::WouldBlock) => return Ok(true),
                Err(TryLockError::Error(error)) => return Err(fault(error)),
            }
        }
    }
}

/// Whether the path still leads to this file.
fn is_at(file: &File, path: &Path) -> io::Result<bool> {
    let own = file.metadata()?;
    match fs::metadata(path) {
        Ok(there) => Ok((own.dev(), own.ino()) == (there.dev(), there.ino())),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
        Err(error) => Err(error),
    }
}

/// Writes this process's number, and when it began: numbers are given again.
fn write_holder(file: &mut File) -> io::Result<()> {
    let pid = std::process::id();
    let began = began(&pid.to_string()).unwrap_or_default();
    file.set_len(0)?;
    file.rewind()?;
    file.write_all(format!("{pid} {began}\n").as_bytes())
}

/// The number of the process that holds the lock; none where it hasn't written it yet, and what is
/// there is of one before.
fn read_holder(file: &mut File) -> io::Result<Option<String>> {
    let mut text = String::new();
    file.read_to_string(&mut text)?;
    let mut words = text.split_whitespace();
    let Some(pid) = words.next() else { return Ok(None) };
    let lives = match (began(pid), words.next()) {
        (Some(now), Some(then)) => now == then,
        // An earlier version writes no more than the number.
        (lives, _) => lives.is_some(),
    };
    Ok(lives.then(|| pid.to_owned()))
}

/// When a process began, in ticks since the machine did; none where it isn't there any more.
fn began(pid: &str) -> Option<String> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    // The program's name stands in brackets, and may hold anything.
    let (_, rest) = stat.rsplit_once(')')?;
    rest.split_whitespace().nth(19).map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;

    fn place() -> (tempfile::TempDir, Home, JobId) {
        let dir = tempfile::tempdir().unwrap();
        let home = Home::open(&dir.path().join("home")).unwrap();
        (dir, home, JobId("aa".into()))
    }

    fn never() {
        panic!("nothing is waited for");
    }

    #[test]
    fn a_job_is_run_by_one_process_at_a_time() {
        let (_dir, home, job) = place();
        assert!(!JobLock::is_held(&home, &job).unwrap());
        let lock = JobLock::take(&home, &job).unwrap();
        assert!(JobLock::is_held(&home, &job).unwrap());
        let second = JobLock::take(&home, &job).unwrap_err();
        let me = std::process::id().to_string();
        assert_eq!(second, StoreError::Busy { job: job.clone(), pid: me });
        drop(lock);
        JobLock::take(&home, &job).unwrap();
        let path = home.jobs().join("aa/lock");
        assert_eq!(fs::metadata(path).unwrap().permissions().mode() & 0o777, 0o600);
    }

    #[test]
    fn who_only_looks_keeps_nobody_from_taking_it() {
        let (_dir, home, job) = place();
        drop(JobLock::take_after(&home, &job, &mut never).unwrap());
        // As `is_held` has it for a moment.
        let mut looking = Some(File::open(home.jobs().join("aa/lock")).unwrap());
        looking.as_ref().unwrap().try_lock_shared().unwrap();
        JobLock::take_after(&home, &job, &mut || drop(looking.take())).unwrap();
        assert!(looking.is_none());
    }

    #[test]
    fn the_process_that_is_told_is_never_one_before() {
        let (_dir, home, job) = place();
        let mut child = std::process::Command::new("true").spawn().unwrap();
        child.wait().unwrap();
        let path = home.jobs().join("aa/lock");
        let me = std::process::id().to_string();
        // Of a process that is gone; and of one whose number was given to this one since.
        for before in [format!("{}\n", child.id()), format!("{me} 1\n")] {
            drop(JobLock::take(&home, &job).unwrap());
            fs::write(&path, before).unwrap();
            // Held by somebody who hasn't come to write its number.
            let mut held = File::options().read(true).write(true).open(&path).unwrap();
            held.try_lock().unwrap();
            let mut written = 0;
            let mut write = || {
                written += 1;
                write_holder(&mut held).unwrap();
            };
            let busy = JobLock::take_after(&home, &job, &mut write).unwrap_err();
            assert_eq!(busy, StoreError::Busy { job: job.clone(), pid: me.clone() });
            assert_eq!(written, 1);
        }
    }

    #[test]
    fn where_nothing_more_can_be_written_a_lock_is_taken_all_the_same() {
        use rustix::fs::{MemfdFlags, SealFlags, fcntl_add_seals, memfd_create};
        use std::os::{fd::AsRawFd, unix::fs::symlink};
        let (_dir, home, job) = place();
        // A file that nothing can be added to, as on a full disk.
        let full = memfd_create("full", MemfdFlags::ALLOW_SEALING).unwrap();
        fcntl_add_seals(&full, SealFlags::GROW).unwrap();
        let dir = home.jobs().join("aa");
        fs::create_dir_all(&dir).unwrap();
        let path = format!("/proc/{}/fd/{}", std::process::id(), full.as_raw_fd());
        symlink(path, dir.join(LOCK)).unwrap();
        let lock = JobLock::take(&home, &job).unwrap();
        assert!(JobLock::is_held(&home, &job).unwrap());
        let busy = JobLock::take_after(&home, &job, &mut || {}).unwrap_err();
        assert!(matches!(busy, StoreError::Busy { .. }), "{busy}");
        drop(lock);
    }

    #[test]
    fn a_lock_that_goes_with_its_job_leaves_that_of_who_comes_next() {
        let (_dir, home, job) = place();
        let dir = home.jobs().join("aa");
        JobLock::take(&home, &job).unwrap().remove(&home, &job).unwrap();
        assert!(!dir.exists());
        let lock = JobLock::take(&home, &job).unwrap();
        // Another process has made the job's directory its own between the two steps.
        fs::write(dir.join("next"), "").unwrap();
        lock.remove(&home, &job).unwrap();
        assert!(dir.join("next").exists() && !dir.join(LOCK).exists());
    }

    #[test]
    fn a_lock_is_taken_from_a_process_that_sleeps() {
        let (_dir, home, job) = place();
        let sleeps = JobLock::take(&home, &job).unwrap();
        let taken = JobLock::take_from(&home, &job).unwrap();
        // Whoever had it wakes and ends.
        drop(sleeps);
        assert!(matches!(JobLock::take(&home, &job), Err(StoreError::Busy { .. })));
        drop(taken);
        JobLock::take_from(&home, &job).unwrap();
    }

    #[test]
    fn a_job_that_is_taken_over_is_never_seen_without_a_process() {
        let (_dir, home, job) = place();
        let mut lock = JobLock::take(&home, &job).unwrap();
        let is_over = std::sync::atomic::AtomicBool::new(false);
        std::thread::scope(|scope| {
            let looks = scope.spawn(|| {
                while !is_over.load(std::sync::atomic::Ordering::Relaxed) {
                    assert!(JobLock::is_held(&home, &job).unwrap());
                }
            });
            for _ in 0..300 {
                // The process before ends a little later.
                let next = JobLock::take_from(&home, &job).unwrap();
                lock = next;
            }
            is_over.store(true, std::sync::atomic::Ordering::Relaxed);
            looks.join().unwrap();
        });
        drop(lock);
    }

    #[test]
    fn a_lock_that_was_removed_with_its_job_is_no_lock() {
        let (_dir, home, job) = place();
        let first = JobLock::take(&home, &job).unwrap();
        let path = home.jobs().join("aa/lock");
        let opened = File::open(&path).unwrap();
        fs::remove_dir_all(home.jobs().join("aa")).unwrap();
        assert!(!is_at(&opened, &path).unwrap());
        let second = JobLock::take_after(&home, &job, &mut never).unwrap();
        assert!(JobLock::is_held(&home, &job).unwrap());
        drop((first, second));
    }
}
