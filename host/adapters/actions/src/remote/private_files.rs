//! Checks the names of private files, and substitutes their paths in argument lists.
use crate::shell_quote;
use quorate_ports::{PrivateFile, TransportErrorKind};
use quorate_ssh::TransportFault;

/// Checks that the files can be written under their names. Their contents may be anything.
///
/// # Errors
/// A name is used twice, or could be special to a shell or a file system.
pub(super) fn check_names(files: &[PrivateFile]) -> Result<(), TransportFault> {
    for (at, file) in files.iter().enumerate() {
        let plain = |byte: u8| byte.is_ascii_lowercase() || byte == b'-';
        let usable = !file.name.is_empty() && file.name.bytes().all(plain);
        let twice = files[..at].iter().any(|earlier| earlier.name == file.name);
        if !usable || file.name.starts_with('-') || twice {
            let message = format!("{:?} is not a valid name for a private file", file.name);
            return Err(TransportFault::new(TransportErrorKind::Configuration, message));
        }
    }
    Ok(())
}

/// A program and its arguments as shell words. `directory` is the shell's word for where the files
/// lie.
///
/// # Errors
/// Those of [`shell_quote::command`].
pub(super) fn command(
    argv: &[String],
    files: &[PrivateFile],
    directory: &str,
) -> Result<String, TransportFault> {
    let mut words = shell_quote::command(&argv[..argv.len().min(1)])?;
    for (at, text) in argv.iter().enumerate().skip(1) {
        words.push(' ');
        words.push_str(&word(&format!("argument {at}"), text, files, directory)?);
    }
    Ok(words)
}

/// Quotes one argument: literally, or as the path of the private file that it stands for.
///
/// # Errors
/// As [`shell_quote::word`], which also rejects a placeholder whose file is missing.
pub(super) fn word(
    what: &str,
    text: &str,
    files: &[PrivateFile],
    directory: &str,
) -> Result<String, TransportFault> {
    match PrivateFile::find_by_placeholder(files, text) {
        Some(file) => Ok(format!("{directory}/{}", file.name)),
        None => shell_quote::word(what, text),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_ports::Secret;

    #[test]
    fn substitutes_only_private_file_placeholders() {
        let files = [PrivateFile { name: "password", bytes: Secret::new("x") }];
        let argv = ["nodetool", "-pwf", &files[0].placeholder(), "private file password"];
        let argv = argv.map(String::from);
        assert_eq!(
            command(&argv, &files, "\"$d\"").unwrap(),
            "'nodetool' '-pwf' \"$d\"/password 'private file password'"
        );
        // Without its file, or in the program's place, nothing runs.
        assert!(
            command(&argv, &[], "").unwrap_err().message.starts_with("argument 2 contains a NUL")
        );
        assert!(command(&argv[2..], &files, "").is_err());
    }

    #[test]
    fn rejects_unsafe_file_names() {
        let file = |name| PrivateFile { name, bytes: Secret::new("SECRET") };
        for names in [["", "a"], ["..", "a"], ["a/b", "a"], ["-a", "a"], ["a", "a"], ["A", "a"]] {
            let fault = check_names(&names.map(file)).unwrap_err();
            assert!(!format!("{fault:?}").contains("SECRET"));
        }
        assert!(check_names(&["a", "jmx-password"].map(file)).is_ok());
    }
}
