//! The superusers' passwords of the clusters that a server creates.
//!
//! A password is derived from the file `password-key` and from its own file's name. So every server
//! with that key can write the same file, and no password passes through the database.
use data_encoding::HEXLOWER;
use ring::{
    hmac,
    rand::{SecureRandom, SystemRandom},
};
use std::{
    fs::{self, File},
    io::{self, Write},
    os::unix::fs::{DirBuilderExt, PermissionsExt},
    path::Path,
};

pub(crate) const KEY_FILE: &str = "password-key";
const MIN_KEY_BYTES: usize = 32;

/// The beginning of the passwords' directory. The rest of its name identifies the key.
const DIRECTORY_PREFIX: &str = "derived-passwords-";

struct PasswordKey(hmac::Key);

impl PasswordKey {
    fn read(secrets: &Path) -> Result<Self, String> {
        let path = secrets.join(KEY_FILE);
        let read = || {
            let bytes = fs::read(&path)?;
            if fs::metadata(&path)?.permissions().mode() & 0o077 != 0 {
                return Err(io::Error::other("it needs mode 0600"));
            }
            if bytes.trim_ascii().len() < MIN_KEY_BYTES {
                return Err(io::Error::other(format!("it has less than {MIN_KEY_BYTES} bytes")));
            }
            Ok(Self(hmac::Key::new(hmac::HMAC_SHA256, bytes.trim_ascii())))
        };
        read().map_err(|error| format!("cannot use {}: {error}", path.display()))
    }

    fn sign(&self, text: &str) -> String {
        HEXLOWER.encode(hmac::sign(&self.0, text.as_bytes()).as_ref())
    }

    fn directory(&self) -> String {
        format!("{DIRECTORY_PREFIX}{:.8}", self.sign(KEY_FILE))
    }
}

/// Writes a file that only this user can read, unless it exists.
fn write_new(directory: &Path, name: &str, line: &str) -> io::Result<()> {
    fs::DirBuilder::new().recursive(true).mode(0o700).create(directory)?;
    let mut file = tempfile::NamedTempFile::new_in(directory)?;
    writeln!(file, "{line}")?;
    file.as_file().sync_all()?;
    match file.persist_noclobber(directory.join(name)) {
        Err(failure) if failure.error.kind() != io::ErrorKind::AlreadyExists => Err(failure.error),
        Ok(_) | Err(_) => File::open(directory)?.sync_all(),
    }
}

/// Makes a key unless there is one. Servers that share a database must get theirs from an admin.
pub(crate) fn create_key(secrets: &Path) -> io::Result<()> {
    if secrets.join(KEY_FILE).exists() {
        return Ok(());
    }
    let mut bytes = [0; MIN_KEY_BYTES];
    SystemRandom::new().fill(&mut bytes).map_err(|_| io::Error::other("no random numbers"))?;
    write_new(secrets, KEY_FILE, &HEXLOWER.encode(&bytes))
}

/// Returns the directory, within `secrets`, for the passwords of the present key.
pub(crate) fn directory(secrets: &Path) -> Result<String, String> {
    Ok(PasswordKey::read(secrets)?.directory())
}

/// Writes the secret of this name, if it is a derived password and is missing. Refuses one that
/// was edited, because a standby or a restored server would derive the old value.
pub(super) fn provide(secrets: &Path, name: &str) -> Result<(), String> {
    let is_derived = |(directory, tag): &(&str, &str)| {
        directory.starts_with(DIRECTORY_PREFIX) && quorate_spec::check_job_id(tag).is_ok()
    };
    let Some((directory, tag)) = name.split_once('/').filter(is_derived) else { return Ok(()) };
    let password = PasswordKey::read(secrets).and_then(|key| {
        if key.directory() != directory {
            let path = secrets.join(KEY_FILE);
            return Err(format!("{} is not the key that made this password", path.display()));
        }
        Ok(format!("{:.32}", key.sign(name)))
    });
    let path = secrets.join(name);
    if !path.exists() {
        return write_new(&secrets.join(directory), tag, &password?).map_err(|error| {
            format!("cannot write the password into {}: {error}", secrets.display())
        });
    }
    // After a change of the key, the file is the only source.
    let Ok(password) = password else { return Ok(()) };
    match fs::read(&path) {
        Ok(stored) if stored.trim_ascii_end() == password.as_bytes() => Ok(()),
        Ok(_) => Err(format!(
            "{} was edited, but a standby or a restored server would derive the old password; \
             copy it to secrets/FILE on all servers, and run \
             `quorate cluster set CLUSTER --cql-password-from file:FILE`",
            path.display()
        )),
        Err(error) => Err(format!("cannot read {}: {error}", path.display())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn edited_password_is_refused_while_its_key_exists() {
        let home = tempfile::tempdir().unwrap();
        let secrets = home.path();
        create_key(secrets).unwrap();
        let name = format!("{}/a", directory(secrets).unwrap());
        provide(secrets, &name).unwrap();
        assert_eq!(provide(secrets, &name), Ok(()));
        fs::write(secrets.join(&name), "hunter2\n").unwrap();
        let error = provide(secrets, &name).unwrap_err();
        assert!(error.contains("was edited") && !error.contains("hunter2"), "{error}");
        fs::write(secrets.join(KEY_FILE), "0f".repeat(32)).unwrap();
        assert_eq!(provide(secrets, &name), Ok(()));
    }

    #[test]
    fn only_the_same_key_gives_the_password_again() {
        let homes = [(); 3].map(|()| tempfile::tempdir().unwrap());
        let [leader, standby, other] = homes.each_ref().map(|home| home.path());
        create_key(leader).unwrap();
        let password = |secrets: &Path, tag: &str| {
            let name = format!("{}/{tag}", directory(leader).unwrap());
            provide(secrets, &name).map(|()| fs::read_to_string(secrets.join(name)).unwrap())
        };
        let first = password(leader, "a").unwrap();
        assert_eq!(first.trim().len(), 32);
        assert_ne!(password(leader, "b").unwrap(), first);
        assert!(password(standby, "a").unwrap_err().contains(KEY_FILE));
        fs::copy(leader.join(KEY_FILE), standby.join(KEY_FILE)).unwrap();
        create_key(standby).unwrap();
        assert_eq!(password(standby, "a"), Ok(first));
        create_key(other).unwrap();
        assert!(password(other, "a").unwrap_err().contains("not the key"));
        fs::write(other.join(KEY_FILE), "short").unwrap();
        assert!(directory(other).unwrap_err().contains("less than 32"));
    }
}
