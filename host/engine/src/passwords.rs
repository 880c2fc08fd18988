//! The password that nodes are logged in to with.
use crate::{Caller, Error, Wanted};
use quorate_ports::Secret;
use quorate_spec::PasswordFrom;
use std::{fs::File, io::Read, os::unix::fs::PermissionsExt, path::Path};
use zeroize::Zeroizing;

/// A password is a line; what is longer is some other file.
const LONGEST: u64 = 4096;

/// Whether there must be a password.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Needed {
    /// Where one was named.
    IfNamed,
    /// The job that goes on logged in with one.
    ByTheJob,
}

/// The password that nodes are logged in to with, if one is wanted.
pub(crate) fn ssh(
    caller: &Caller,
    from: Option<&PasswordFrom>,
    needed: Needed,
) -> Result<Option<Secret>, Error> {
    if let Some(known) = caller.heritage.secret(Wanted::SshPassword) {
        return Ok(Some(known));
    }
    match (from, needed) {
        (Some(PasswordFrom::File(path)), _) => {
            let read = from_file("--ssh-password-file", path)?;
            caller.heritage.learn(Wanted::SshPassword, &read);
            return Ok(Some(read));
        }
        (None, Needed::IfNamed) => return Ok(None),
        (Some(PasswordFrom::Asked), _) | (None, Needed::ByTheJob) => {}
    }
    if let Some(password) = caller.secret(Wanted::SshPassword) {
        return Ok(Some(password));
    }
    let what = match needed {
        Needed::IfNamed => "--ask-ssh-password: nobody can be asked here",
        Needed::ByTheJob => {
            "the job logged in to its nodes with a password, which isn't written down, and nobody can be asked for it here"
        }
    };
    Err(Error::not_started(what).hint("name a file with --ssh-password-file"))
}

/// The first line of a file that nobody else can read.
pub(crate) fn from_file(flag: &str, path: &Path) -> Result<Secret, Error> {
    let wrong =
        |problem: String| Error::not_started(format!("{flag}: {}: {problem}", path.display()));
    let file = File::open(path).map_err(|error| wrong(error.to_string()))?;
    let about = file.metadata().map_err(|error| wrong(error.to_string()))?;
    let mode = about.permissions().mode() & 0o777;
    if about.is_file() && mode & 0o077 != 0 {
        return Err(wrong(format!("its mode {mode:o} lets others read it"))
            .hint(format!("chmod 600 {}", path.display())));
    }
    let mut text = Zeroizing::new(String::with_capacity(LONGEST as usize + 1));
    file.take(LONGEST + 1).read_to_string(&mut text).map_err(|error| wrong(error.to_string()))?;
    let line = text.trim_start_matches('\u{feff}').lines().next().unwrap_or_default();
    if line.is_empty() || text.len() as u64 > LONGEST {
        return Err(wrong("its first line is not a password".into()));
    }
    Ok(Secret::new(line.as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    fn written(text: &str, mode: u32) -> Result<Secret, Error> {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("password");
        fs::write(&path, text).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(mode)).unwrap();
        from_file("--file", &path)
    }

    #[test]
    fn a_password_is_the_first_line_of_a_file_of_ones_own() {
        assert_eq!(written("open sesame \nrest", 0o600).unwrap().expose(), b"open sesame ");
        assert_eq!(written("x\r\n", 0o400).unwrap().expose(), b"x");
        let error = written("open sesame", 0o644).unwrap_err();
        assert!(error.what.contains("644") && error.hints[0].contains("chmod 600"), "{error}");
        for text in ["", "\n", &"x".repeat(5000)] {
            assert!(!written(text, 0o600).unwrap_err().to_string().contains("xxx"));
        }
    }
}
