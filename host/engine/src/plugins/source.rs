//! Where a component is taken from: a file, a directory that holds one, or a registry.
use crate::Error;
use quorate_ring::parse::is_unprintable;
use std::{
    fs::{self, File},
    io::{self, Read},
    path::{self, Path, PathBuf},
};

/// The largest component that is taken. One of Python has 18 MB.
const LARGEST: u64 = 64 << 20;

/// What was taken from a source.
pub(super) struct Taken {
    /// The source, as another process finds it again.
    pub(super) source: String,
    pub(super) bytes: Vec<u8>,
    /// The text of its signature.
    pub(super) signature: Option<String>,
}

/// Takes a component from where a person says that it is. `signature` is a file; without it
/// `FILE.sig` counts, where there is one.
pub(super) fn take(source: &str, signature: Option<&Path>) -> Result<Taken, Error> {
    let fault = |error| Error::unreadable(error).at(source);
    check_name(source)?;
    let whole = match source.starts_with("oci:") {
        true => source.to_owned(),
        // With the tag that may follow a layout directory.
        false => path::absolute(source).map_err(fault)?.display().to_string(),
    };
    if let Some(place) = quorate_registry::Source::named(&whole)? {
        let fetched = quorate_registry::fetch(&place, &quorate_registry::Access::default())?;
        let signature = signature.map(read_signature).transpose()?;
        return Ok(Taken { source: place.to_string(), bytes: fetched.bytes, signature });
    }
    let path = Path::new(source);
    let fault = |error| Error::unreadable(error).at(path.display());
    let path = fs::canonicalize(path).map_err(|error| {
        let is_missing = error.kind() == io::ErrorKind::NotFound;
        let error = fault(error);
        match is_missing && source.ends_with(".wasm") {
            true => error.hint("`quorate plugin build` makes the component of a project"),
            false => error,
        }
    })?;
    let path = if path.is_dir() { only_component(&path)? } else { path };
    check_name(&path.display().to_string())?;
    let bytes = read(&path, LARGEST)?;
    let beside = PathBuf::from(format!("{}.sig", path.display()));
    let signature = match signature {
        Some(named) => Some(named.to_owned()),
        None => beside.exists().then_some(beside),
    };
    let signature = signature.as_deref().map(read_signature).transpose()?;
    Ok(Taken { source: path.display().to_string(), bytes, signature })
}

/// Refuses a name that could write what it likes above a question.
fn check_name(source: &str) -> Result<(), Error> {
    match source.contains(is_unprintable) {
        true => Err(Error::unreadable("its name has characters that can't be printed: rename it")
            .at(source.escape_debug())),
        false => Ok(()),
    }
}

fn read_signature(path: &Path) -> Result<String, Error> {
    let none = |_| Error::unreadable("it is no signature").at(path.display());
    String::from_utf8(read(path, 64 << 10)?).map_err(none)
}

/// A component that a registry or a layout directory doesn't give.
impl From<quorate_registry::Error> for Error {
    fn from(error: quorate_registry::Error) -> Self {
        Self::unreadable(error.what).items(error.items).hint(error.hint)
    }
}

/// The one file of a directory that ends as components do.
fn only_component(directory: &Path) -> Result<PathBuf, Error> {
    let fault = |error| Error::unreadable(error).at(directory.display());
    let mut found = Vec::new();
    for entry in fs::read_dir(directory).map_err(fault)? {
        let path = entry.map_err(fault)?.path();
        if path.extension().is_some_and(|extension| extension == "wasm") {
            found.push(path);
        }
    }
    found.sort();
    match found.as_slice() {
        [only] => Ok(only.clone()),
        [] => Err(Error::unreadable(
            "no component is in this directory: no file there ends with .wasm",
        )
        .at(directory.display())),
        several => {
            let names: Vec<_> = several.iter().map(|path| path.display().to_string()).collect();
            Err(Error::unreadable("several components are in this directory")
                .at(directory.display())
                .hint(format!("name one: {}", names.join(", "))))
        }
    }
}

/// Reads a regular file that isn't larger than this. A pipe would be waited for.
fn read(path: &Path, largest: u64) -> Result<Vec<u8>, Error> {
    let fault = |error| Error::unreadable(error).at(path.display());
    let metadata = fs::metadata(path).map_err(fault)?;
    if !metadata.is_file() {
        return Err(Error::unreadable("it isn't a regular file").at(path.display()));
    }
    let mut bytes = Vec::new();
    File::open(path)
        .and_then(|file| file.take(largest + 1).read_to_end(&mut bytes))
        .map_err(fault)?;
    match bytes.len() as u64 > largest {
        true => Err(Error::unreadable(format!("it is larger than {} MiB", largest >> 20))
            .at(path.display())),
        false => Ok(bytes),
    }
}
