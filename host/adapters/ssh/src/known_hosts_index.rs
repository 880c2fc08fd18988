//! Indexes `known_hosts` files by host name, and keeps each index until its file changes. Without
//! that, every login would parse the lines of all other hosts.
use crate::{
    bounded_read::{self, PathOrigin},
    known_hosts_parser::{KnownHostEntries, LineNames, line_names, read_lines},
};
use std::{
    collections::{BTreeMap, HashMap},
    fs::{File, Metadata},
    io::{self, BufRead, BufReader},
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, SystemTime, UNIX_EPOCH},
};

/// A file that changed less than this long ago is not cached. File systems round their times, so a
/// second change could go unnoticed.
const SETTLE_TIME: Duration = Duration::from_secs(2);

/// The indexes are shared by the whole process, because a server has many connection pools and one
/// file for all.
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

/// Adds the lines of a file that name a host to `entries`, in the file's order.
///
/// # Errors
/// The file is missing, unreadable, not a regular file, or not text.
pub(crate) fn look_up(file: &Path, name: &str, entries: &mut KnownHostEntries) -> io::Result<()> {
    // Opening it makes NFS fetch its metadata again.
    let mut text = bounded_read::open(file, PathOrigin::Config)?;
    match KnownHostsIndex::of_file(file, &mut text, SystemTime::now())? {
        Some(index) => index.find(file, name, entries),
        None => entries.add_from_file(file, text, name)?,
    }
    Ok(())
}

impl KnownHostsIndex {
    /// Returns the index of an open file. Returns `None`, and reads nothing, if the file has just
    /// changed: it does so at each login while new hosts are learnt.
    fn of_file(
        file: &Path,
        text: &mut BufReader<File>,
        now: SystemTime,
    ) -> io::Result<Option<Arc<Self>>> {
        let version = FileVersion::of(&text.get_ref().metadata()?);
        if now < UNIX_EPOCH + version.changed_at + SETTLE_TIME {
            return Ok(None);
        }
        if let Some((_, index)) = lock(&CACHE).get(file).filter(|(known, _)| *known == version) {
            return Ok(Some(index.clone()));
        }
        let index = Arc::new(Self::parse(text)?);
        lock(&CACHE).insert(file.to_owned(), (version, index.clone()));
        Ok(Some(index))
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
    use std::fs;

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
        for name in ["n1", "n2", "N1", "a", "other"] {
            let mut scanned = KnownHostEntries::default();
            scanned.add_from_file(Path::new("known_hosts"), text.as_bytes(), name).unwrap();
            let scanned: Vec<usize> = scanned.entries.iter().map(|entry| entry.line).collect();
            assert_eq!(line_numbers(&index, name), scanned, "{name}");
        }
    }

    #[test]
    fn file_is_parsed_again_only_after_a_change() {
        let directory = tempfile::tempdir().unwrap();
        let (file, new) = (directory.path().join("known_hosts"), directory.path().join("new"));
        let before = SystemTime::now();
        fs::write(&file, format!("n1 {KEY}\n")).unwrap();
        let later = before + Duration::from_secs(3600);
        let index_at = |now| {
            let mut text = BufReader::new(File::open(&file).unwrap());
            KnownHostsIndex::of_file(&file, &mut text, now).unwrap()
        };
        let index = || index_at(later).unwrap();
        assert!(index_at(before).is_none(), "it has just changed");
        assert!(Arc::ptr_eq(&index(), &index()));

        fs::write(&new, format!("n2 {KEY}\n")).unwrap();
        fs::rename(&new, &file).unwrap();
        assert_eq!(line_numbers(&index(), "n1"), [0; 0]);
        fs::write(&file, format!("n2 {KEY}\nn1 {KEY}\n")).unwrap();
        assert_eq!(line_numbers(&index(), "n1"), [2]);
    }
}
