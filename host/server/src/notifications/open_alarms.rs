//! The file with the alarms whose end a webhook has not been told. The next process reads it.
use quorate_rest as rest;
use std::{
    fs::{self, DirBuilder, File},
    io::{self, Write},
    os::unix::fs::{DirBuilderExt, OpenOptionsExt},
    path::Path,
};

/// The file is padded to this size and overwritten in place, so that a full disk's alarm fits.
const RESERVED_BYTES: u64 = 32 << 10;

pub(super) fn read(path: &Path) -> io::Result<Vec<rest::Alarm>> {
    match fs::read(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        bytes => Ok(serde_json::from_slice(&bytes?)?),
    }
}

pub(super) fn write(path: &Path, alarms: &[rest::Alarm]) -> io::Result<()> {
    if let Some(directory) = path.parent() {
        DirBuilder::new().recursive(true).mode(0o700).create(directory)?;
    }
    let mut file =
        File::options().write(true).create(true).truncate(false).mode(0o600).open(path)?;
    let size = usize::try_from(file.metadata()?.len().max(RESERVED_BYTES));
    let mut bytes = serde_json::to_vec(alarms)?;
    bytes.resize(size.map_err(io::Error::other)?.max(bytes.len()), b' ');
    file.write_all(&bytes)?;
    file.sync_data()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_keeps_its_space_and_only_the_last_list() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("new/file");
        assert!(read(&path).unwrap().is_empty());
        let sizes = [0, 2, 1_000, 1].map(|count| {
            write(&path, &vec![rest::Alarm::default(); count]).unwrap();
            assert_eq!(read(&path).unwrap().len(), count);
            path.metadata().unwrap().len()
        });
        assert!(sizes[0] == sizes[1] && sizes[1] < sizes[2], "{sizes:?}");
    }
}
