//! Obtains passwords from the handover state, a file, a reference or a prompt.
use super::secret_sources;
use crate::{Caller, EngineError, SecretRequest};
use quorate_ports::Secret;
use quorate_spec::{PasswordSource, SecretReference};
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
        (Some(PasswordSource::Reference(reference)), _) => {
            let read = read_reference("--ssh-password-from", reference)?;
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
        PasswordNeed::IfNamed => "cannot ask for the SSH password: no terminal",
        PasswordNeed::Required => {
            "the job needs the SSH password again, and there is no terminal to ask for it"
        }
    };
    Err(EngineError::not_started(what)
        .hint("pass --ssh-password-file FILE or --ssh-password-from SOURCE"))
}

/// Reads the password that `flag` refers to. Blocks.
///
/// # Errors
/// The file, the variable or the command gives no password.
pub fn read_reference(flag: &str, from: &SecretReference) -> Result<Secret, EngineError> {
    let read = match from {
        SecretReference::File(path) => return read_password_file(flag, path),
        SecretReference::Env(name) => secret_sources::from_variable(name),
        SecretReference::Exec(line) => secret_sources::from_command(line),
    };
    read.map_err(|why| EngineError::not_started(format!("{flag}: {why}")))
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
        return Err(wrong(format!("other users can read it (mode {mode:o})"))
            .hint(format!("chmod 600 {}", path.display())));
    }
    let mut text = Zeroizing::new(String::with_capacity(MAX_FILE_BYTES as usize + 1));
    file.take(MAX_FILE_BYTES + 1).read_to_string(&mut text).map_err(|error| {
        match error.kind() {
            std::io::ErrorKind::InvalidData => {
                wrong("it is not UTF-8 text".into()).hint("save it as UTF-8")
            }
            _ => wrong(error.to_string()),
        }
    })?;
    let line = text.trim_start_matches('\u{feff}').lines().next().unwrap_or_default();
    if text.len() as u64 > MAX_FILE_BYTES {
        return Err(wrong("it is larger than 4 kB".into()));
    }
    if line.is_empty() {
        return Err(wrong("its first line is empty, and only that line is read".into()));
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
        let (empty, long) = ("first line is empty", "x".repeat(5000));
        for (text, why) in [("", empty), ("\r\nxxxxxx", empty), (long.as_str(), "larger than")] {
            let error = read_written(text, 0o600).unwrap_err().to_string();
            assert!(error.contains(why) && !error.contains("xxxxxx"), "{error}");
        }
    }
}
