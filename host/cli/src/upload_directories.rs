//! Replaces a directory with its files, in an argument that takes several uploads.
use quorate_contract::{ArgumentKind, Manifest};
use quorate_engine::EngineError;
use quorate_spec::{ArgumentValue, Spec};
use std::{fs, path::Path};

/// Each file stays open while the job runs, and every run gets the whole list.
const MAX_FILES: usize = 600;

/// Expands the directories among the uploads of `spec`.
///
/// # Errors
/// A directory cannot be read, has no file, or has too many.
pub(crate) fn expand(spec: &mut Spec, manifest: &Manifest) -> Result<(), EngineError> {
    let arguments = manifest.arguments.iter();
    for argument in arguments.filter(|it| it.kind == ArgumentKind::Upload && it.repeated) {
        let Some(ArgumentValue::Texts(texts)) = spec.arguments.get_mut(&argument.name) else {
            continue;
        };
        for text in std::mem::take(texts) {
            if !Path::new(&text).is_dir() {
                texts.push(text);
                continue;
            }
            let flag = argument.shown_name();
            let refusal = |why| EngineError::usage(format!("--{flag}: {text}: {why}"));
            texts.extend(files_in(Path::new(&text)).map_err(refusal)?);
        }
    }
    Ok(())
}

/// Returns the paths of the regular files in a directory that are not hidden, in order.
fn files_in(directory: &Path) -> Result<Vec<String>, String> {
    let mut paths = Vec::new();
    for entry in fs::read_dir(directory).map_err(|error| error.to_string())? {
        let entry = entry.map_err(|error| error.to_string())?;
        if entry.file_name().as_encoded_bytes().starts_with(b".") || entry.path().is_dir() {
            continue;
        }
        let path = entry.path().into_os_string().into_string().ok();
        paths.push(path.filter(|path| !path.contains(':')).ok_or_else(|| {
            format!("the name {} has a colon, or is not UTF-8", entry.file_name().display())
        })?);
        if paths.len() > MAX_FILES {
            return Err(format!("the directory has more than {MAX_FILES} files"));
        }
    }
    paths.sort();
    if paths.is_empty() { Err("the directory has no file".into()) } else { Ok(paths) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn directory_stands_for_its_visible_files() {
        let directory = tempfile::tempdir().unwrap();
        let path = |name: &str| directory.path().join(name).display().to_string();
        fs::create_dir(path("old")).unwrap();
        fs::write(path(".DS_Store"), "").unwrap();
        assert!(files_in(directory.path()).unwrap_err().contains("no file"));
        ["b", "a"].iter().for_each(|name| fs::write(path(name), "").unwrap());
        assert_eq!(files_in(directory.path()).unwrap(), ["a", "b"].map(path));
        fs::write(path("c:d"), "").unwrap();
        assert!(files_in(directory.path()).unwrap_err().contains("c:d has a colon"));
    }
}
