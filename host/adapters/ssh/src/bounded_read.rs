//! Reads files that a flag or a configuration names, with a size limit. Rejects special files that
//! might never end.
use std::{
    fs::{self, File, FileType, Metadata},
    io::{self, BufReader, Read},
    os::unix::fs::{FileTypeExt, MetadataExt},
    path::Path,
};

/// Limit for all configuration files together. More than this means that the wrong file was named.
pub(crate) const MAX_CONFIG_BYTES: u64 = 16 << 20;

/// The origin of a path, which decides whether it may be a pipe.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PathOrigin {
    /// The operator gave it with a flag. It may be a pipe, as `<(command)` makes.
    Flag,
    /// Another file names it. It must be a regular file, since anything else may never end.
    Config,
}

/// Reads a file of at most `max_bytes`.
///
/// # Errors
/// It is unreadable, too long, or not a file (`/dev/null` is allowed).
pub(crate) fn read(path: &Path, origin: PathOrigin, max_bytes: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    open(path, origin)?.take(max_bytes + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > max_bytes {
        return Err(io::Error::other(format!("it is longer than {} bytes", max_bytes)));
    }
    Ok(bytes)
}

/// Opens a file, or `/dev/null`.
///
/// # Errors
/// It cannot be opened, or is not a file.
pub(crate) fn open(path: &Path, origin: PathOrigin) -> io::Result<BufReader<File>> {
    // Before it is opened: opening a FIFO waits for somebody who writes to it.
    let metadata = fs::metadata(path)?;
    if let Some(what) = rejected_file_type(&metadata, origin) {
        return Err(io::Error::other(format!("it is {what}, not a file")));
    }
    File::open(path).map(BufReader::new)
}

fn rejected_file_type(metadata: &Metadata, origin: PathOrigin) -> Option<&'static str> {
    /// Linux's numbers of `/dev/null`: major 1, minor 3.
    const NULL: u64 = 0x103;
    let kind: FileType = metadata.file_type();
    let device = kind.is_char_device() && metadata.rdev() != NULL;
    match origin {
        _ if kind.is_dir() => Some("a directory"),
        _ if kind.is_socket() => Some("a socket"),
        _ if kind.is_block_device() => Some("a device"),
        PathOrigin::Config if kind.is_fifo() => Some("a FIFO"),
        PathOrigin::Config if device => Some("a device"),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::process::Command;

    #[test]
    fn rejects_special_and_oversized_files() {
        let directory = tempfile::tempdir().unwrap();
        let path = |name: &str| directory.path().join(name);
        fs::write(path("text"), "12345").unwrap();
        assert_eq!(read(&path("text"), PathOrigin::Config, 5).unwrap(), b"12345");
        let refused = |path: &Path, origin| read(path, origin, 4).unwrap_err().to_string();
        assert!(refused(&path("text"), PathOrigin::Config).contains("longer than 4 bytes"));
        assert!(Command::new("mkfifo").arg(path("fifo")).status().unwrap().success());
        assert!(refused(&path("fifo"), PathOrigin::Config).contains("a FIFO"));
        assert!(refused(directory.path(), PathOrigin::Flag).contains("a directory"));
        assert!(refused(Path::new("/dev/zero"), PathOrigin::Config).contains("a device"));
        assert!(refused(Path::new("/dev/zero"), PathOrigin::Flag).contains("longer than"));
        assert_eq!(read(Path::new("/dev/null"), PathOrigin::Config, 4).unwrap(), b"");
        // A regular file that root can't read either.
        refused(Path::new("/proc/self/mem"), PathOrigin::Config);
        assert_eq!(
            read(&path("absent"), PathOrigin::Flag, 4).unwrap_err().kind(),
            io::ErrorKind::NotFound
        );
    }
}
