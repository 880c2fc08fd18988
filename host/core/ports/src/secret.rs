//! Secrets: bytes that are never printed, and files that hold them on a node only while a program
//! needs them.
use std::{fmt, sync::Arc};
use zeroize::Zeroizing;

/// A password or other secret. It is never printed, and its memory is overwritten when the last
/// clone is dropped.
#[derive(Clone, PartialEq, Eq)]
pub struct Secret(Arc<Zeroizing<Vec<u8>>>);

impl Secret {
    /// Takes ownership of `bytes`. The caller is responsible for any other copies.
    pub fn new(bytes: impl Into<Vec<u8>>) -> Self {
        Self(Arc::new(Zeroizing::new(bytes.into())))
    }

    /// The bytes, for the one place that needs them.
    pub fn expose(&self) -> &[u8] {
        &self.0
    }

    /// Returns `true` if the secret has no bytes.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

/// Prints neither the content nor the length.
impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(…)")
    }
}

/// A file for a program that takes a secret from a file only. The transport makes it before the
/// program starts, readable by the login alone, and removes it when the program has ended. Its
/// bytes never are an argument, a variable, or in the journal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PrivateFile {
    /// Its name: lower-case letters and dashes.
    pub name: &'static str,
    /// The file's content.
    pub bytes: Secret,
}

impl PrivateFile {
    /// Returns the argument that the transport replaces with the file's path.
    ///
    /// It contains a NUL byte, which no real argument can. So user input is never mistaken for it,
    /// and a command with an unreplaced placeholder cannot run.
    pub fn placeholder(&self) -> String {
        format!("\0private file {}", self.name)
    }

    /// Returns the file whose placeholder is `word`.
    pub fn find_by_placeholder<'a>(files: &'a [Self], word: &str) -> Option<&'a Self> {
        files.iter().find(|file| file.placeholder() == word)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn debug_output_hides_secret() {
        let file = PrivateFile { name: "password", bytes: Secret::new("hunter2") };
        let printed = format!("{file:?} {:?}", file.bytes);
        assert!(!printed.contains("hunter2") && !printed.contains('7'), "{printed}");
        assert_eq!(file.bytes.expose(), b"hunter2");
    }

    #[test]
    fn only_exact_placeholder_matches_file() {
        let files = [PrivateFile { name: "password", bytes: Secret::new("x") }];
        assert_eq!(
            PrivateFile::find_by_placeholder(&files, &files[0].placeholder()),
            Some(&files[0])
        );
        assert_eq!(PrivateFile::find_by_placeholder(&files, "password"), None);
        assert!(files[0].placeholder().contains('\0'));
    }
}
