//! Reads key and certificate files, as far as possible without a passphrase.
use crate::{
    bounded_read::{self, PathOrigin},
    config::IdentityFile,
    key_passphrases::{Keyring, MAX_KEY_FILE_BYTES, read_private_key_text},
};
use russh::keys::{
    Error as KeyError, PrivateKey, PublicKey, decode_secret_key,
    ssh_key::{self, certificate::Certificate},
};
use std::{
    ffi::OsString,
    io,
    path::{Path, PathBuf},
    sync::Arc,
};

/// A key file.
pub(crate) struct KeyFile {
    /// Where it is.
    pub(crate) path: PathBuf,
    /// It was named explicitly.
    pub(crate) is_explicit: bool,
    /// The public half.
    pub(crate) public: Option<PublicKey>,
    /// The private half.
    pub(crate) private: PrivateKeyState,
    /// `KEY-cert.pub`, where it is there; or why it can't be read.
    pub(crate) certificate: Option<Result<Certificate, String>>,
}

/// The state of a key's private half.
pub(crate) enum PrivateKeyState {
    /// It is ready to sign.
    Loaded(Arc<PrivateKey>),
    /// It needs its passphrase.
    Encrypted,
    /// It can't be used, and why.
    Unusable(String),
}

impl KeyFile {
    /// Returns its name in errors.
    pub(crate) fn label(&self) -> String {
        self.path.display().to_string()
    }
}

fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = OsString::from(path);
    name.push(suffix);
    name.into()
}

/// Reads a key file with its `.pub` and `-cert.pub` files. Returns `None` for a default file that
/// does not exist.
pub(crate) fn read_key_file(identity: &IdentityFile, keyring: &Keyring) -> Option<KeyFile> {
    let path = &identity.path;
    // A public key alone may stand for one that the agent holds.
    let public = read_public_key(&with_suffix(path, ".pub")).or_else(|| read_public_key(path));
    let mut file = KeyFile {
        path: path.clone(),
        is_explicit: identity.is_explicit,
        public,
        private: PrivateKeyState::Encrypted,
        certificate: certificate(&with_suffix(path, "-cert.pub")),
    };
    if let Some(key) = keyring.unlocked(path) {
        file.public = Some(key.public_key().clone());
        file.private = PrivateKeyState::Loaded(key);
        return Some(file);
    }
    let text = match read_private_key_text(path) {
        Ok(text) => text,
        Err(error)
            if error.kind() == io::ErrorKind::NotFound
                && file.public.is_none()
                && !identity.is_explicit =>
        {
            return None;
        }
        Err(error) => {
            file.private = PrivateKeyState::Unusable(format!("can't be read: {error}"));
            return Some(file);
        }
    };
    // OpenSSH's own format has the public key in clear even where the private one is encrypted.
    let key = PrivateKey::from_openssh(text.as_bytes()).or_else(|_| decode_secret_key(&text, None));
    file.private = match key {
        Ok(key) => {
            file.public = Some(key.public_key().clone());
            match key.is_encrypted() {
                true => PrivateKeyState::Encrypted,
                false => PrivateKeyState::Loaded(Arc::new(key)),
            }
        }
        Err(KeyError::KeyIsEncrypted | KeyError::SshKey(ssh_key::Error::Encrypted)) => {
            PrivateKeyState::Encrypted
        }
        Err(_) if text.contains("ENCRYPTED") => PrivateKeyState::Encrypted,
        // The decoder's message could leak parts of the file.
        Err(_) => {
            PrivateKeyState::Unusable("is not a private key in a supported format".to_owned())
        }
    };
    Some(file)
}

/// Reads a file as lossy text. Keys are ASCII, but their comments may be in any encoding.
fn read_text(path: &Path) -> io::Result<String> {
    let bytes = bounded_read::read(path, PathOrigin::Config, MAX_KEY_FILE_BYTES)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// The first key of a file of public keys.
fn read_public_key(path: &Path) -> Option<PublicKey> {
    let text = read_text(path).ok()?;
    let line =
        text.lines().map(str::trim).find(|line| !line.is_empty() && !line.starts_with('#'))?;
    let mut words = line.split_ascii_whitespace();
    format!("{} {}", words.next()?, words.next()?).parse().ok()
}

/// The certificate in a file; `None`: there is no such file.
pub(crate) fn certificate(path: &Path) -> Option<Result<Certificate, String>> {
    match read_text(path) {
        Ok(text) => Some(
            Certificate::from_openssh(text.trim())
                .map_err(|_| "is not a valid certificate".to_owned()),
        ),
        Err(error) if error.kind() == io::ErrorKind::NotFound => None,
        Err(error) => Some(Err(format!("can't be read: {error}"))),
    }
}

/// Whether a key file is there, encrypted, and not opened yet.
pub(crate) fn is_locked(identity: &IdentityFile, keyring: &Keyring) -> bool {
    read_key_file(identity, keyring)
        .is_some_and(|file| matches!(file.private, PrivateKeyState::Encrypted))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{fs, os::unix::fs::PermissionsExt, process::Command};

    fn keygen(path: &Path, kind: &str, more: &[&str]) {
        let output = Command::new("ssh-keygen")
            .args(["-q", "-t", kind, "-C", "c", "-f"])
            .arg(path)
            .args(more)
            .output()
            .unwrap();
        assert!(output.status.success(), "{output:?}");
    }

    fn identity(path: PathBuf) -> IdentityFile {
        IdentityFile { path, is_explicit: true }
    }

    #[test]
    fn reads_every_key_type_and_format() {
        let directory = tempfile::tempdir().unwrap();
        for (name, kind, more) in [
            ("ed", "ed25519", &["-N", ""][..]),
            ("ec", "ecdsa", &["-b", "384", "-N", ""]),
            ("rsa", "rsa", &["-b", "2048", "-N", ""]),
            ("rsa-pem", "rsa", &["-b", "2048", "-N", "", "-m", "PEM"]),
            ("ec-pkcs8", "ecdsa", &["-N", "", "-m", "PKCS8"]),
        ] {
            let path = directory.path().join(name);
            keygen(&path, kind, more);
            let file = read_key_file(&identity(path), &Keyring::default()).unwrap();
            assert!(matches!(file.private, PrivateKeyState::Loaded(_)), "{name}");
        }
    }

    /// ssh-keygen writes one such key in 512. This one was made for the test, and opens nothing.
    #[test]
    fn reads_ecdsa_key_with_leading_zero_byte() {
        let body = "\
            b3BlbnNzaC1rZXktdjEAAAAABG5vbmUAAAAEbm9uZQAAAAAAAAABAAAAaAAAABNlY2RzYS\n\
            1zaGEyLW5pc3RwMjU2AAAACG5pc3RwMjU2AAAAQQTsdF1Z6u3hGX9IKhStPLaOn2ClLIwv\n\
            Co/uwBSemEHdkRXqQtrJiR5K+H9uKwPPXRYclyogtjXREinEYqr3Y8YCAAAAmK9lLJmvZS\n\
            yZAAAAE2VjZHNhLXNoYTItbmlzdHAyNTYAAAAIbmlzdHAyNTYAAABBBOx0XVnq7eEZf0gq\n\
            FK08to6fYKUsjC8Kj+7AFJ6YQd2RFepC2smJHkr4f24rA89dFhyXKiC2NdESKcRiqvdjxg\n\
            IAAAAfXeHCZmyhiP6EmZMUbuf54og9sbP6p703AKk3vzOaoQAAAAFj";
        let kind = "OPENSSH PRIVATE KEY";
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, format!("-----BEGIN {kind}-----\n{body}\n-----END {kind}-----\n"))
            .unwrap();
        assert_eq!(problem(file.path().to_owned()), "open");
    }

    fn problem(path: PathBuf) -> String {
        match read_key_file(&identity(path), &Keyring::default()).unwrap().private {
            PrivateKeyState::Unusable(problem) => problem,
            PrivateKeyState::Loaded(_) => "open".into(),
            PrivateKeyState::Encrypted => "locked".into(),
        }
    }

    #[test]
    fn unusable_key_reports_its_reason() {
        let directory = tempfile::tempdir().unwrap();
        for (name, more) in [
            ("new", &["-N", "secret", "-b", "2048"][..]),
            ("pem", &["-N", "secret", "-b", "2048", "-m", "PEM"]),
        ] {
            let path = directory.path().join(name);
            keygen(&path, "rsa", more);
            assert!(
                read_key_file(&identity(path.clone()), &Keyring::default())
                    .unwrap()
                    .public
                    .is_some()
            );
            assert_eq!(problem(path), "locked", "{name}");
        }
        let open = directory.path().join("open");
        keygen(&open, "ed25519", &["-N", ""]);
        fs::set_permissions(&open, fs::Permissions::from_mode(0o644)).unwrap();
        assert!(problem(open).contains("chmod 600"));

        let absent = directory.path().join("absent");
        assert!(problem(absent.clone()).contains("can't be read"));
        assert!(
            read_key_file(&IdentityFile { path: absent, is_explicit: false }, &Keyring::default())
                .is_none()
        );

        let garbage = directory.path().join("garbage");
        fs::write(&garbage, "SECRETSECRET").unwrap();
        fs::set_permissions(&garbage, fs::Permissions::from_mode(0o600)).unwrap();
        let problem = problem(garbage);
        assert!(problem.contains("not a private key") && !problem.contains("SECRET"));
    }
}
