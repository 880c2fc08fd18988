//! Files whose names a flag or a configuration gives, read whole: never for ever, and never more
//! than is sensible.
use std::{
    fs::{self, File, FileType, Metadata},
    io::{self, BufReader, Read},
    os::unix::fs::{FileTypeExt, MetadataExt},
    path::Path,
};

/// Of all configuration together: whoever has more has named another file.
pub(crate) const MOST: u64 = 16 << 20;

/// Who names a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Named {
    /// A person, with a flag: `<(command)` makes pipes.
    Given,
    /// Another file: what isn't a file there may never end.
    Mentioned,
}

/// The bytes of a file of at most `most` bytes.
///
/// # Errors
/// It can't be read, isn't a file (but for `/dev/null`), or is longer.
pub(crate) fn read(path: &Path, named: Named, most: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    open(path, named)?.take(most + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > most {
        return Err(io::Error::other(format!("it is longer than {} bytes", most)));
    }
    Ok(bytes)
}

/// Opens a file that is one, or `/dev/null`.
///
/// # Errors
/// It can't be opened, or isn't a file.
pub(crate) fn open(path: &Path, named: Named) -> io::Result<BufReader<File>> {
    // Before it is opened: opening a FIFO waits for somebody who writes to it.
    let metadata = fs::metadata(path)?;
    if let Some(what) = odd(&metadata, named) {
        return Err(io::Error::other(format!("it is {what}, not a file")));
    }
    File::open(path).map(BufReader::new)
}

fn odd(metadata: &Metadata, named: Named) -> Option<&'static str> {
    /// Linux's numbers of `/dev/null`: major 1, minor 3.
    const NULL: u64 = 0x103;
    let kind: FileType = metadata.file_type();
    let device = kind.is_char_device() && metadata.rdev() != NULL;
    match named {
        _ if kind.is_dir() => Some("a directory"),
        _ if kind.is_socket() => Some("a socket"),
        _ if kind.is_block_device() => Some("a device"),
        Named::Mentioned if kind.is_fifo() => Some("a FIFO"),
        Named::Mentioned if device => Some("a device"),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::process::Command;

    #[test]
    fn what_is_no_file_or_never_ends_is_refused() {
        let directory = tempfile::tempdir().unwrap();
        let path = |name: &str| directory.path().join(name);
        fs::write(path("text"), "12345").unwrap();
        assert_eq!(read(&path("text"), Named::Mentioned, 5).unwrap(), b"12345");
        let refused = |path: &Path, named| read(path, named, 4).unwrap_err().to_string();
        assert!(refused(&path("text"), Named::Mentioned).contains("longer than 4 bytes"));
        assert!(Command::new("mkfifo").arg(path("fifo")).status().unwrap().success());
        assert!(refused(&path("fifo"), Named::Mentioned).contains("a FIFO"));
        assert!(refused(directory.path(), Named::Given).contains("a directory"));
        assert!(refused(Path::new("/dev/zero"), Named::Mentioned).contains("a device"));
        assert!(refused(Path::new("/dev/zero"), Named::Given).contains("longer than"));
        assert_eq!(read(Path::new("/dev/null"), Named::Mentioned, 4).unwrap(), b"");
        // A regular file that root can't read either.
        refused(Path::new("/proc/self/mem"), Named::Mentioned);
        assert_eq!(
            read(&path("absent"), Named::Given, 4).unwrap_err().kind(),
            io::ErrorKind::NotFound
        );
    }
}
