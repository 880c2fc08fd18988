//! Indexes `known_hosts` files by host name, and keeps each index until its file changes. Without
//! that, every login would parse the lines of all other hosts.
use crate::{
    bounded_read::{self, PathOrigin},
    known_hosts_parser::{KnownHostEntries, LineNames, line_names, read_lines},
};
use std::{
    collections::{BTreeMap, HashMap},
    fs::{self, Metadata},
    io::{self, BufRead},
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, SystemTime, UNIX_EPOCH},
};

/// A file that changed less than this long ago is not cached. File systems round their times, so a
/// second change could go unnoticed.
const SETTLE_TIME: Duration = Duration::from_secs(2);

/// The indexes are shared by the whole process, because a server has a connection pool for each
/// cluster and one file for all.
static CACHE: Mutex<BTreeMap<PathBuf, (FileVersion, Arc<KnownHostsIndex>)>> =
    Mutex::new(BTreeMap::new());

/// The metadata that changes whenever a file is replaced, written or given other permissions.
#[derive(Clone, Copy, PartialEq, Eq)]
struct FileVersion {
    device: u64,
    inode: u64,
    size: u64,
    changed_at: Duration,
}

impl FileVersion {
    fn of(metadata: &Metadata) -> Self {
        let changed_at = Duration::new(
            metadata.ctime().try_into().unwrap_or(0),
            metadata.ctime_nsec().try_into().unwrap_or(0),
        );
        Self { device: metadata.dev(), inode: metadata.ino(), size: metadata.len(), changed_at }
    }
}

/// The lines of one `known_hosts` file.
#[derive(Default)]
pub(crate) struct KnownHostsIndex {
    /// The lines that name any host, by line number.
    lines: BTreeMap<usize, String>,
    /// The line numbers for each plain name, in lower case.
    plain: HashMap<String, Vec<usize>>,
    /// The lines that have to be tested against a name.
    others: Vec<(usize, LineNames)>,
    /// The results of those tests so far. Each hashed line costs an HMAC.
    matches: Mutex<HashMap<String, Vec<usize>>>,
}

impl KnownHostsIndex {
    /// Returns the index of a file as it is now.
    ///
    /// # Errors
    /// It is missing, unreadable, not a file, or not text.
    pub(crate) fn of_file(file: &Path) -> io::Result<Arc<Self>> {
        Self::of_file_at(file, SystemTime::now())
    }

    fn of_file_at(file: &Path, now: SystemTime) -> io::Result<Arc<Self>> {
        let version = FileVersion::of(&fs::metadata(file)?);
        if let Some((_, index)) = lock(&CACHE).get(file).filter(|(known, _)| *known == version) {
            return Ok(index.clone());
        }
        let index = Arc::new(Self::parse(bounded_read::open(file, PathOrigin::Config)?)?);
        if UNIX_EPOCH + version.changed_at + SETTLE_TIME < now {
            lock(&CACHE).insert(file.to_owned(), (version, index.clone()));
        }
        Ok(index)
    }

    /// Indexes the text of a file.
    ///
    /// # Errors
    /// It cannot be read to its end, or is not text.
    pub(crate) fn parse(text: impl BufRead) -> io::Result<Self> {
        let mut index = Self::default();
        read_lines(text, |number, line| {
            match line_names(line) {
                None => return,
                Some(LineNames::Plain(names)) => {
                    names
                        .into_iter()
                        .for_each(|name| index.plain.entry(name).or_default().push(number));
                }
                Some(names) => index.others.push((number, names)),
            }
            index.lines.insert(number, line.to_owned());
        })?;
        Ok(index)
    }

    /// Adds the lines that name a host to `entries`, in the file's order. `file` is for errors.
    pub(crate) fn find(&self, file: &Path, name: &str, entries: &mut KnownHostEntries) {
        let tested = lock(&self.matches).get(name).cloned();
        let mut numbers = tested.unwrap_or_else(|| self.test_others(name));
        numbers.extend(self.plain.get(&name.to_ascii_lowercase()).into_iter().flatten());
        numbers.sort_unstable();
        numbers.dedup();
        for number in numbers {
            entries.add_line(file, number, &self.lines[&number]);
        }
    }

    fn test_others(&self, name: &str) -> Vec<usize> {
        let matching = self.others.iter().filter(|(_, names)| names.contains(name));
        let numbers: Vec<usize> = matching.map(|(number, _)| *number).collect();
        lock(&self.matches).insert(name.to_owned(), numbers.clone());
        numbers
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::known_hosts_parser::hash_name;

    const KEY: &str =
        "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJdD7y3aLq454yWBdwLWbieU1ebz9/cu7/QEXn9OIeZJ";

    fn line_numbers(index: &KnownHostsIndex, name: &str) -> Vec<usize> {
        let mut found = KnownHostEntries::default();
        index.find(Path::new("known_hosts"), name, &mut found);
        found.entries.iter().map(|entry| entry.line).collect()
    }

    #[test]
    fn finds_each_line_once_in_file_order() {
        let names = ["n*", "N1,n1", "n2", &hash_name("n1"), "# n1", "n?,!n1", "a,n1"];
        let text = names.map(|names| format!("{names} {KEY}\n")).concat();
        let index = KnownHostsIndex::parse(text.as_bytes()).unwrap();
        for _ in 0..2 {
            assert_eq!(line_numbers(&index, "n1"), [1, 2, 4, 7]);
            assert_eq!(line_numbers(&index, "n2"), [1, 3, 6]);
        }
    }

    #[test]
    fn file_is_parsed_again_only_after_a_change() {
        let directory = tempfile::tempdir().unwrap();
        let (file, new) = (directory.path().join("known_hosts"), directory.path().join("new"));
        fs::write(&file, format!("n1 {KEY}\n")).unwrap();
        let later = SystemTime::now() + 2 * SETTLE_TIME;
        let index_at = |now| KnownHostsIndex::of_file_at(&file, now).unwrap();
        assert!(!Arc::ptr_eq(&index_at(UNIX_EPOCH), &index_at(UNIX_EPOCH)), "it has just changed");
        assert!(Arc::ptr_eq(&index_at(later), &index_at(later)));

        fs::write(&new, format!("n2 {KEY}\n")).unwrap();
        fs::rename(&new, &file).unwrap();
        assert_eq!(line_numbers(&index_at(later), "n1"), [0; 0]);
        fs::write(&file, format!("n2 {KEY}\nn1 {KEY}\n")).unwrap();
        assert_eq!(line_numbers(&index_at(later), "n1"), [2]);
        fs::remove_file(&file).unwrap();
        assert!(KnownHostsIndex::of_file_at(&file, later).is_err());
    }
}
