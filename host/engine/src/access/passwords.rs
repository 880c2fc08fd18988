//! Obtains passwords from the handover state, a file or a prompt.
use crate::{Caller, EngineError, SecretRequest};
use quorate_ports::Secret;
use quorate_spec::PasswordSource;
use std::{fs::File, io::Read, os::unix::fs::PermissionsExt, path::Path};
use zeroize::Zeroizing;

/// A password is one line; a larger file is the wrong one.
const MAX_FILE_BYTES: u64 = 4096;

/// Whether an SSH password is required.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PasswordNeed {
    /// Only if a flag names its source.
    IfNamed,
    /// The continued job logged in with one.
    Required,
}

/// Returns the SSH password; `None` if none is needed.
pub(crate) fn ssh_password(
    caller: &Caller,
    from: Option<&PasswordSource>,
    needed: PasswordNeed,
) -> Result<Option<Secret>, EngineError> {
    if let Some(known) = caller.handover.inherited_secret(SecretRequest::SshPassword) {
        return Ok(Some(known));
    }
    match (from, needed) {
        (Some(PasswordSource::File(path)), _) => {
            let read = read_password_file("--ssh-password-file", path)?;
            caller.handover.set_secret(SecretRequest::SshPassword, &read);
            return Ok(Some(read));
        }
        (None, PasswordNeed::IfNamed) => return Ok(None),
        (Some(PasswordSource::Prompt), _) | (None, PasswordNeed::Required) => {}
    }
    if let Some(password) = caller.secret(SecretRequest::SshPassword) {
        return Ok(Some(password));
    }
    let what = match needed {
        PasswordNeed::IfNamed => "--ask-ssh-password: nobody can be asked here",
        PasswordNeed::Required => {
            "the job logged in to its nodes with a password, which isn't written down, and nobody can be asked for it here"
        }
    };
    Err(EngineError::not_started(what).hint("name a file with --ssh-password-file"))
}

/// Reads the first line of a file that other users cannot read.
pub(crate) fn read_password_file(flag: &str, path: &Path) -> Result<Secret, EngineError> {
    let wrong = |problem: String| {
        EngineError::not_started(format!("{flag}: {}: {problem}", path.display()))
    };
    let file = File::open(path).map_err(|error| wrong(error.to_string()))?;
    let metadata = file.metadata().map_err(|error| wrong(error.to_string()))?;
    let mode = metadata.permissions().mode() & 0o777;
    if metadata.is_file() && mode & 0o077 != 0 {
        return Err(wrong(format!("its mode {mode:o} lets others read it"))
            .hint(format!("chmod 600 {}", path.display())));
    }
    let mut text = Zeroizing::new(String::with_capacity(MAX_FILE_BYTES as usize + 1));
    file.take(MAX_FILE_BYTES + 1)
        .read_to_string(&mut text)
        .map_err(|error| wrong(error.to_string()))?;
    let line = text.trim_start_matches('\u{feff}').lines().next().unwrap_or_default();
    if line.is_empty() || text.len() as u64 > MAX_FILE_BYTES {
        return Err(wrong("its first line is not a password".into()));
    }
    Ok(Secret::new(line.as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    fn read_written(text: &str, mode: u32) -> Result<Secret, EngineError> {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("password");
        fs::write(&path, text).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(mode)).unwrap();
        read_password_file("--file", &path)
    }

    #[test]
    fn password_is_first_line_of_private_file() {
        assert_eq!(read_written("open sesame \nrest", 0o600).unwrap().expose(), b"open sesame ");
        assert_eq!(read_written("x\r\n", 0o400).unwrap().expose(), b"x");
        let error = read_written("open sesame", 0o644).unwrap_err();
        assert!(error.message.contains("644") && error.hints[0].contains("chmod 600"), "{error}");
        for text in ["", "\n", &"x".repeat(5000)] {
            assert!(!read_written(text, 0o600).unwrap_err().to_string().contains("xxx"));
        }
    }
}
