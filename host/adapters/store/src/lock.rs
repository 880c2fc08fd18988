//! The file lock that lets only one process run a job at a time.
use crate::home::{Home, open_private, storage_error};
use quorate_ports::{JobId, StoreError};
use std::{
    fs::{self, File, TryLockError},
    io::{self, Read, Seek, Write},
    os::unix::fs::{DirBuilderExt, MetadataExt},
    path::Path,
    time::Duration,
};

/// The lock's file in the job's directory.
pub(crate) const LOCK_FILE: &str = "lock";

/// How often a lock is tried that nobody is known to hold.
const MAX_TRIES: usize = 200;
/// The pause between two of them.
const RETRY_PAUSE: Duration = Duration::from_millis(10);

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
        Self::take_with_pause(home, job, &mut || std::thread::sleep(RETRY_PAUSE))
    }

    /// Takes the lock from its holder, which may be a suspended process. The journal's epoch keeps
    /// that process from continuing.
    ///
    /// # Errors
    /// The lock's file cannot be replaced.
    pub fn take_over(home: &Home, job: &JobId) -> Result<Self, StoreError> {
        let path = home.jobs().join(&job.0).join(LOCK_FILE);
        if !path.exists() {
            return Self::take(home, job);
        }
        // A concurrent check always finds a held lock: the old one or the new one.
        let next = path.with_extension("next");
        let to_error = |error: io::Error| storage_error(&next, &error);
        let mut options = File::options();
        options.read(true).write(true).create(true).truncate(true);
        let mut file = open_private(&mut options, &next).map_err(to_error)?;
        match file.try_lock() {
            Ok(()) => {}
            Err(TryLockError::Error(error)) => return Err(to_error(error)),
            Err(TryLockError::WouldBlock) => {
                let pid = "(another --take-over)".into();
                return Err(StoreError::Busy { job: job.clone(), pid });
            }
        }
        // On a full disk the lock is still taken.
        let _ = write_holder(&mut file);
        fs::rename(&next, &path).map_err(to_error)?;
        Ok(Self(file))
    }

    /// Takes the lock, calling `pause` between tries. It retries while others hold a shared lock to
    /// check it, and until a new holder has written its pid.
    fn take_with_pause(
        home: &Home,
        job: &JobId,
        pause: &mut dyn FnMut(),
    ) -> Result<Self, StoreError> {
        let dir = home.jobs().join(&job.0);
        let path = dir.join(LOCK_FILE);
        let to_error = |error: io::Error| storage_error(&path, &error);
        for _ in 0..MAX_TRIES {
            let made = fs::DirBuilder::new().recursive(true).mode(0o700).create(&dir);
            made.map_err(|e| storage_error(&dir, &e))?;
            let mut options = File::options();
            options.read(true).write(true).create(true).truncate(false);
            let mut file = match open_private(&mut options, &path) {
                // The job is being removed.
                Err(error) if error.kind() == io::ErrorKind::NotFound => {
                    pause();
                    continue;
                }
                file => file.map_err(to_error)?,
            };
            match file.try_lock() {
                Ok(()) if is_at(&file, &path).map_err(to_error)? => {
                    // Ignore a failure: otherwise a full disk would keep everybody from taking over
                    // a job. The lock is still held; only its holder is unknown to others.
                    let _ = write_holder(&mut file);
                    return Ok(Self(file));
                }
                // The file was removed with its job; the next try locks a new one.
                Ok(()) => {}
                Err(TryLockError::Error(e)) => return Err(to_error(e)),
                Err(TryLockError::WouldBlock) => match file.try_lock_shared() {
                    // Nobody holds it: others were only checking.
                    Ok(()) => {}
                    Err(TryLockError::Error(e)) => return Err(to_error(e)),
                    Err(TryLockError::WouldBlock) => {
                        if let Some(pid) = read_holder(&mut file).map_err(to_error)? {
                            return Err(StoreError::Busy { job: job.clone(), pid });
                        }
                    }
                },
            }
            drop(file);
            pause();
        }
        let pid = "(unknown pid)".into();
        Err(StoreError::Busy { job: job.clone(), pid })
    }

    /// Releases the lock of a removed job, and deletes its file and the job's directory.
    ///
    /// # Errors
    /// They cannot be removed.
    pub fn remove(self, home: &Home, job: &JobId) -> Result<(), StoreError> {
        let dir = home.jobs().join(&job.0);
        let path = dir.join(LOCK_FILE);
        fs::remove_file(&path).map_err(|error| storage_error(&path, &error))?;
        match fs::remove_dir(&dir) {
            // A process that waited for the lock is creating a new job with this id.
            Err(error) if error.kind() == io::ErrorKind::DirectoryNotEmpty => Ok(()),
            removed => removed.map_err(|error| storage_error(&dir, &error)),
        }
    }

    /// Returns `true` if a process runs the job now.
    ///
    /// # Errors
    /// The lock cannot be checked.
    pub fn is_held(home: &Home, job: &JobId) -> Result<bool, StoreError> {
        let path = home.jobs().join(&job.0).join(LOCK_FILE);
        let to_error = |error: io::Error| storage_error(&path, &error);
        loop {
            let file = match File::open(&path) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
                file => file.map_err(to_error)?,
            };
            match file.try_lock_shared() {
                Ok(()) if is_at(&file, &path).map_err(to_error)? => return Ok(false),
                // Somebody has just taken the job over, with another lock.
                Ok(()) => {}
                Err(TryLockError::WouldBlock) => return Ok(true),
                Err(TryLockError::Error(error)) => return Err(to_error(error)),
            }
        }
    }
}

/// Whether the path still leads to this file.
fn is_at(file: &File, path: &Path) -> io::Result<bool> {
    let own = file.metadata()?;
    match fs::metadata(path) {
        Ok(current) => Ok((own.dev(), own.ino()) == (current.dev(), current.ino())),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
        Err(error) => Err(error),
    }
}

/// Writes this process's pid and start time, since pids are reused.
fn write_holder(file: &mut File) -> io::Result<()> {
    let pid = std::process::id();
    let start_time = process_start_time(&pid.to_string()).unwrap_or_default();
    file.set_len(0)?;
    file.rewind()?;
    file.write_all(format!("{pid} {start_time}\n").as_bytes())
}

/// Returns the pid of the lock's holder, or `None` if the file is empty or still names an earlier
/// holder.
fn read_holder(file: &mut File) -> io::Result<Option<String>> {
    let mut text = String::new();
    file.read_to_string(&mut text)?;
    let mut words = text.split_whitespace();
    let Some(pid) = words.next() else { return Ok(None) };
    let is_alive = match (process_start_time(pid), words.next()) {
        (Some(now), Some(then)) => now == then,
        // An earlier version writes no more than the number.
        (is_alive, _) => is_alive.is_some(),
    };
    Ok(is_alive.then(|| pid.to_owned()))
}

/// Returns a process's start time in ticks since boot, or `None` if the process is gone.
fn process_start_time(pid: &str) -> Option<String> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    // The program's name stands in brackets, and may hold anything.
    let (_, rest) = stat.rsplit_once(')')?;
    rest.split_whitespace().nth(19).map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;

    fn test_env() -> (tempfile::TempDir, Home, JobId) {
        let dir = tempfile::tempdir().unwrap();
        let home = Home::open(&dir.path().join("home")).unwrap();
        (dir, home, JobId("aa".into()))
    }

    fn never_pause() {
        panic!("nothing is waited for");
    }

    #[test]
    fn lock_is_exclusive() {
        let (_dir, home, job) = test_env();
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
    fn concurrent_check_does_not_block_taking() {
        let (_dir, home, job) = test_env();
        drop(JobLock::take_with_pause(&home, &job, &mut never_pause).unwrap());
        // As `is_held` has it for a moment.
        let mut looking = Some(File::open(home.jobs().join("aa/lock")).unwrap());
        looking.as_ref().unwrap().try_lock_shared().unwrap();
        JobLock::take_with_pause(&home, &job, &mut || drop(looking.take())).unwrap();
        assert!(looking.is_none());
    }

    #[test]
    fn busy_error_never_names_an_earlier_holder() {
        let (_dir, home, job) = test_env();
        let mut child = std::process::Command::new("true").spawn().unwrap();
        child.wait().unwrap();
        let path = home.jobs().join("aa/lock");
        let me = std::process::id().to_string();
        // Of a process that is gone; and of one whose number was given to this one since.
        for before in [format!("{}\n", child.id()), format!("{me} 1\n")] {
            drop(JobLock::take(&home, &job).unwrap());
            fs::write(&path, before).unwrap();
            // Held by a process that has not written its pid yet.
            let mut held = File::options().read(true).write(true).open(&path).unwrap();
            held.try_lock().unwrap();
            let mut written = 0;
            let mut write = || {
                written += 1;
                write_holder(&mut held).unwrap();
            };
            let busy = JobLock::take_with_pause(&home, &job, &mut write).unwrap_err();
            assert_eq!(busy, StoreError::Busy { job: job.clone(), pid: me.clone() });
            assert_eq!(written, 1);
        }
    }

    #[test]
    fn lock_is_taken_on_full_disk() {
        use rustix::fs::{MemfdFlags, SealFlags, fcntl_add_seals, memfd_create};
        use std::os::{fd::AsRawFd, unix::fs::symlink};
        let (_dir, home, job) = test_env();
        // A file that nothing can be added to, as on a full disk.
        let full = memfd_create("full", MemfdFlags::ALLOW_SEALING).unwrap();
        fcntl_add_seals(&full, SealFlags::GROW).unwrap();
        let dir = home.jobs().join("aa");
        fs::create_dir_all(&dir).unwrap();
        let path = format!("/proc/{}/fd/{}", std::process::id(), full.as_raw_fd());
        symlink(path, dir.join(LOCK_FILE)).unwrap();
        let lock = JobLock::take(&home, &job).unwrap();
        assert!(JobLock::is_held(&home, &job).unwrap());
        let busy = JobLock::take_with_pause(&home, &job, &mut || {}).unwrap_err();
        assert!(matches!(busy, StoreError::Busy { .. }), "{busy}");
        drop(lock);
    }

    #[test]
    fn removal_spares_directory_of_next_job() {
        let (_dir, home, job) = test_env();
        let dir = home.jobs().join("aa");
        JobLock::take(&home, &job).unwrap().remove(&home, &job).unwrap();
        assert!(!dir.exists());
        let lock = JobLock::take(&home, &job).unwrap();
        // Another process has made the job's directory its own between the two steps.
        fs::write(dir.join("next"), "").unwrap();
        lock.remove(&home, &job).unwrap();
        assert!(dir.join("next").exists() && !dir.join(LOCK_FILE).exists());
    }

    #[test]
    fn take_over_displaces_suspended_holder() {
        let (_dir, home, job) = test_env();
        let sleeps = JobLock::take(&home, &job).unwrap();
        let taken = JobLock::take_over(&home, &job).unwrap();
        // The old holder resumes and exits.
        drop(sleeps);
        assert!(matches!(JobLock::take(&home, &job), Err(StoreError::Busy { .. })));
        drop(taken);
        JobLock::take_over(&home, &job).unwrap();
    }

    #[test]
    fn lock_always_appears_held_during_takeover() {
        let (_dir, home, job) = test_env();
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
                let next = JobLock::take_over(&home, &job).unwrap();
                lock = next;
            }
            is_over.store(true, std::sync::atomic::Ordering::Relaxed);
            looks.join().unwrap();
        });
        drop(lock);
    }

    #[test]
    fn lock_of_removed_job_does_not_count() {
        let (_dir, home, job) = test_env();
        let first = JobLock::take(&home, &job).unwrap();
        let path = home.jobs().join("aa/lock");
        let opened = File::open(&path).unwrap();
        fs::remove_dir_all(home.jobs().join("aa")).unwrap();
        assert!(!is_at(&opened, &path).unwrap());
        let second = JobLock::take_with_pause(&home, &job, &mut never_pause).unwrap();
        assert!(JobLock::is_held(&home, &job).unwrap());
        drop((first, second));
    }
}
