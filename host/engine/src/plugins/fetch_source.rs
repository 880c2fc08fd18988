//! Fetches a component from a file, a directory that holds one, an image layout directory or a
//! registry.
use crate::EngineError;
use quorate_ring::parse::is_unprintable;
use quorate_spec::shell_quote;
use quorate_wasm::check_is_webassembly;
use std::{
    fs::{self, File},
    io::{self, Read},
    path::{self, Path, PathBuf},
};

/// The size limit of a component. One written in Python has 18 MB.
const MAX_COMPONENT_BYTES: u64 = 64 << 20;

/// A component's bytes, with its source and signature.
pub(super) struct FetchedComponent {
    /// The source, in a form that works from any directory.
    pub(super) source: String,
    pub(super) bytes: Vec<u8>,
    /// The text of its signature.
    pub(super) signature: Option<String>,
}

/// Fetches a component from the source that the operator named. `signature` is a file; the default
/// is `FILE.sig`, if it exists.
pub(super) fn fetch_component(
    source: &str,
    signature: Option<&Path>,
) -> Result<FetchedComponent, EngineError> {
    let fault = |error| EngineError::unreadable(error).at(source);
    check_name(source)?;
    let full_source = match source.starts_with("oci:") {
        true => source.to_owned(),
        // Keeps the tag that may follow a layout directory.
        false => path::absolute(source).map_err(fault)?.display().to_string(),
    };
    if let Some(place) = quorate_registry::ComponentSource::parse(&full_source)? {
        let fetched =
            quorate_registry::fetch(&place, &quorate_registry::RegistryAccess::default())?;
        let signature = signature.map(read_signature).transpose()?;
        return Ok(FetchedComponent { source: place.to_string(), bytes: fetched.bytes, signature });
    }
    let path = Path::new(source);
    let fault = |error| EngineError::unreadable(error).at(path.display());
    let path = fs::canonicalize(path).map_err(|error| {
        let is_missing = error.kind() == io::ErrorKind::NotFound;
        let error = fault(error);
        match is_missing && source.ends_with(".wasm") {
            true => error.hint("to build a plugin project, run `quorate plugin build`"),
            false => error,
        }
    })?;
    let path = if path.is_dir() { only_component(&path)? } else { path };
    check_name(&path.display().to_string())?;
    let bytes = read_bounded(&path, MAX_COMPONENT_BYTES)?;
    check_is_webassembly(&bytes).map_err(|what| not_webassembly_error(&what, &path))?;
    let default_signature = PathBuf::from(format!("{}.sig", path.display()));
    let signature = match signature {
        Some(named) => Some(named.to_owned()),
        None => default_signature.exists().then_some(default_signature),
    };
    let signature = signature.as_deref().map(read_signature).transpose()?;
    Ok(FetchedComponent { source: path.display().to_string(), bytes, signature })
}

/// Builds the error for a file of another kind, which is usually a script or a project's source.
fn not_webassembly_error(what: &str, path: &Path) -> EngineError {
    let file = path.display().to_string();
    let wrap = format!("quorate plugin wrap {}", shell_quote(&file));
    EngineError::unreadable(what)
        .at(file)
        .hint(format!("if it is a script, turn it into a plugin first: {wrap}"))
        .hint("if it is the source code of a plugin project, run `quorate plugin build`")
}

/// Refuses a name with unprintable characters, which could forge text above a confirmation prompt.
fn check_name(source: &str) -> Result<(), EngineError> {
    match source.contains(is_unprintable) {
        true => Err(EngineError::unreadable(
            "the file name contains unprintable characters: rename the file",
        )
        .at(source.escape_debug())),
        false => Ok(()),
    }
}

fn read_signature(path: &Path) -> Result<String, EngineError> {
    let none = |_| EngineError::unreadable("not a signature file").at(path.display());
    String::from_utf8(read_bounded(path, 64 << 10)?).map_err(none)
}

/// A failure to fetch a component from a registry or a layout directory.
impl From<quorate_registry::RegistryError> for EngineError {
    fn from(error: quorate_registry::RegistryError) -> Self {
        Self::unreadable(error.message).items(error.items).hint(error.hint)
    }
}

/// Returns the only `.wasm` file of a directory.
fn only_component(directory: &Path) -> Result<PathBuf, EngineError> {
    let fault = |error| EngineError::unreadable(error).at(directory.display());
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
        [] => Err(EngineError::unreadable("this directory contains no plugin (no .wasm file)")
            .at(directory.display())),
        several => {
            let names: Vec<_> = several.iter().map(|path| path.display().to_string()).collect();
            Err(EngineError::unreadable("this directory contains more than one .wasm file")
                .at(directory.display())
                .hint(format!("choose one: {}", names.join(", "))))
        }
    }
}

/// Reads a regular file of at most `max_bytes`. Reading a pipe could block.
fn read_bounded(path: &Path, max_bytes: u64) -> Result<Vec<u8>, EngineError> {
    let fault = |error| EngineError::unreadable(error).at(path.display());
    let metadata = fs::metadata(path).map_err(fault)?;
    if !metadata.is_file() {
        return Err(EngineError::unreadable("not a regular file").at(path.display()));
    }
    let mut bytes = Vec::new();
    File::open(path)
        .and_then(|file| file.take(max_bytes + 1).read_to_end(&mut bytes))
        .map_err(fault)?;
    match bytes.len() as u64 > max_bytes {
        true => {
            Err(EngineError::unreadable(format!("the file is larger than {} MiB", max_bytes >> 20))
                .at(path.display()))
        }
        false => Ok(bytes),
    }
}
