//! The files of a provider: its program, and the host keys that it reported.
use crate::{
    CatalogError,
    trusted_io::{open_regular, read_trusted, write_atomically},
};
use std::{
    collections::BTreeSet,
    fs::{DirBuilder, File},
    io,
    net::IpAddr,
    os::unix::fs::{DirBuilderExt, PermissionsExt},
    path::{Path, PathBuf},
};

/// Checks that a program is executable, and that only this user or root can have written it.
///
/// # Errors
/// The program is missing, untrusted or not executable.
pub fn check_provider_program(path: &Path) -> Result<(), CatalogError> {
    let metadata = open_regular(path)?.metadata().map_err(|it| CatalogError::in_file(path, it))?;
    match metadata.permissions().mode() & 0o111 {
        0 => Err(CatalogError::in_file(path, "the file is not executable")
            .hint(format!("chmod +x {}", path.display()))),
        _ => Ok(()),
    }
}

/// The directory `machines/TAG` in quorate's home.
#[derive(Clone, Debug)]
pub struct ProviderFiles {
    /// The directory's path.
    pub directory: PathBuf,
}

impl ProviderFiles {
    /// Names the directory of a valid tag. Creates nothing.
    pub fn new(home: &Path, tag: &str) -> Self {
        Self { directory: home.join("machines").join(tag) }
    }

    /// Returns the path of the pinned keys. A line is `ADDRESS TYPE BASE64 MACHINE`.
    pub fn known_hosts(&self) -> PathBuf {
        self.directory.join("known_hosts")
    }

    /// Returns the ids of the machines that the provider has created with this address.
    ///
    /// # Errors
    /// The file cannot be read.
    pub fn machines_at(&self, address: IpAddr) -> Result<BTreeSet<String>, CatalogError> {
        let text = read_trusted(&self.known_hosts())?.unwrap_or_default();
        let lines = text.lines().filter(|line| line.starts_with(&format!("{address} ")));
        Ok(lines.filter_map(machine_of).map(str::to_owned).collect())
    }

    /// Makes `keys` the only keys of a machine and of its `address`. At its `other_addresses` they
    /// replace no keys, because a machine in another network can have the same.
    ///
    /// # Errors
    /// The file cannot be read or written.
    pub fn pin(
        &self,
        machine: &str,
        address: IpAddr,
        other_addresses: &[IpAddr],
        keys: &[String],
    ) -> Result<(), CatalogError> {
        self.replace_lines(machine, |lines| {
            lines.retain(|line| !line.starts_with(&format!("{address} ")));
            for address in [address].iter().chain(other_addresses) {
                lines.extend(keys.iter().map(|key| format!("{address} {key} {machine}")));
            }
        })
    }

    /// Removes a machine's keys. A later machine at the same address keeps its own.
    ///
    /// # Errors
    /// The file cannot be read or written.
    pub fn unpin(&self, machine: &str) -> Result<(), CatalogError> {
        self.replace_lines(machine, |_| {})
    }

    fn replace_lines(
        &self,
        machine: &str,
        edit: impl FnOnce(&mut Vec<String>),
    ) -> Result<(), CatalogError> {
        let fault = |error: io::Error| CatalogError::in_file(&self.directory, error);
        DirBuilder::new().recursive(true).mode(0o700).create(&self.directory).map_err(fault)?;
        let lock = File::open(&self.directory).map_err(fault)?;
        lock.lock().map_err(fault)?;
        let old = read_trusted(&self.known_hosts())?.unwrap_or_default();
        let others = old.lines().filter(|line| machine_of(line) != Some(machine));
        let mut lines = others.map(str::to_owned).collect();
        edit(&mut lines);
        let text: String = lines.into_iter().map(|line| line + "\n").collect();
        write_atomically(&self.known_hosts(), text.as_bytes(), 0o600)?;
        // The directories may be new.
        let mut parents = self.directory.ancestors().skip(1).take(2);
        parents.try_for_each(|parent| File::open(parent)?.sync_all()).map_err(fault)
    }
}

fn machine_of(line: &str) -> Option<&str> {
    line.splitn(4, ' ').nth(3)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_addresses_are_pinned_and_can_be_shared() {
        let home = tempfile::tempdir().unwrap();
        let (files, shared) = (ProviderFiles::new(home.path(), "prod-1"), [127, 0, 0, 9].into());
        for (machine, last) in [("east", 1), ("west", 2)] {
            files.pin(machine, [127, 0, 0, last].into(), &[shared], &["t A".into()]).unwrap();
        }
        assert_eq!(Vec::from_iter(files.machines_at(shared).unwrap()), ["east", "west"]);
        files.unpin("east").unwrap();
        let text = std::fs::read_to_string(files.known_hosts()).unwrap();
        assert_eq!(text, "127.0.0.2 t A west\n127.0.0.9 t A west\n");
    }

    #[test]
    fn reused_address_has_only_the_newest_keys() {
        let home = tempfile::tempdir().unwrap();
        let files = ProviderFiles::new(home.path(), "prod-1");
        let text = || std::fs::read_to_string(files.known_hosts()).unwrap();
        for (machine, last, key) in [("old", 1, "t A"), ("other", 11, "t B"), ("new", 1, "t C")] {
            files.pin(machine, [127, 0, 0, last].into(), &[], &[key.into()]).unwrap();
        }
        let expected = "127.0.0.11 t B other\n127.0.0.1 t C new\n";
        assert_eq!(text(), expected);
        files.unpin("old").unwrap();
        assert_eq!(text(), expected);
        files.unpin("new").unwrap();
        assert_eq!(text(), "127.0.0.11 t B other\n");
    }
}
