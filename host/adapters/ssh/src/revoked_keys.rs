//! Checks a host key against a `RevokedHostKeys` file.
use crate::{
    bounded_read::{self, PathOrigin},
    transport_fault::TransportFault,
};
use quorate_ports::TransportErrorKind;
use russh::keys::{HashAlg, PublicKey};
use std::path::Path;

/// How OpenSSH's own binary lists begin (PROTOCOL.krl).
const KRL: &[u8] = b"SSHKRL\n\0";

/// Refuses a key that a file lists, one public key a line.
///
/// # Errors
/// The key is listed; or the file can't be read as a list: every key is refused then, as in
/// OpenSSH.
pub(crate) fn refuse_revoked(file: &Path, key: &PublicKey) -> Result<(), TransportFault> {
    let wrong = |message: String| {
        TransportFault::new(
            TransportErrorKind::Configuration,
            format!("RevokedHostKeys {}: {message}", file.display()),
        )
    };
    let bytes = bounded_read::read(file, PathOrigin::Config, bounded_read::MAX_CONFIG_BYTES)
        .map_err(|error| wrong(error.to_string()))?;
    if bytes.starts_with(KRL) {
        return Err(wrong("binary key revocation lists (KRL) are not supported".into()).hint(
            "list the keys as text, one public key per line, or as @revoked lines in known_hosts",
        ));
    }
    if bytes.contains(&0) {
        return Err(wrong("the file contains NUL bytes: it may be UTF-16".into()));
    }
    // Comments may be in any encoding; keys are ASCII.
    let bytes = bytes.strip_prefix(b"\xef\xbb\xbf".as_slice()).unwrap_or(&bytes);
    let text = String::from_utf8_lossy(bytes);
    for (at, line) in text.lines().enumerate() {
        let line = line.trim();
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        let listed: PublicKey =
            line.parse().map_err(|_| wrong(format!("line {} is not a public key", at + 1)))?;
        if listed.key_data() == key.key_data() {
            return Err(TransportFault::new(
                TransportErrorKind::HostKey,
                format!(
                    "the host key {} is revoked in {}:{}",
                    key.fingerprint(HashAlg::Sha256),
                    file.display(),
                    at + 1
                ),
            )
            .hint("create a new host key on the host; a revoked key may have been stolen"));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    const ONE: &str =
        "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJdD7y3aLq454yWBdwLWbieU1ebz9/cu7/QEXn9OIeZJ";
    const OTHER: &str =
        "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIA6rWI3G1sz07DnfFlrouTcysQlj2P+jpNSOEWD9OJ3X";

    #[test]
    fn rejects_listed_key_and_unreadable_list() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("revoked");
        let kind = |text: &[u8], key: &str| {
            fs::write(&file, text).unwrap();
            refuse_revoked(&file, &key.parse().unwrap()).map_err(|fault| fault.kind)
        };
        let list = format!("# stolen\n\n{ONE} a host\n");
        assert_eq!(kind(list.as_bytes(), OTHER), Ok(()));
        assert_eq!(kind(list.as_bytes(), ONE), Err(TransportErrorKind::HostKey));
        let latin = [b"# K\xf6ln\r\n", ONE.as_bytes(), b" K\xf6ln\r\n"].concat();
        assert_eq!(kind(&latin, OTHER), Ok(()));
        assert_eq!(kind(&latin, ONE), Err(TransportErrorKind::HostKey));
        assert_eq!(
            kind(&[b"\xef\xbb\xbf", ONE.as_bytes()].concat(), ONE),
            Err(TransportErrorKind::HostKey)
        );
        assert_eq!(kind(b"\xff\xfes\0s\0h\0", OTHER), Err(TransportErrorKind::Configuration));
        assert_eq!(kind(b"garbage", OTHER), Err(TransportErrorKind::Configuration));
        assert_eq!(kind(b"SSHKRL\n\0\0\0", OTHER), Err(TransportErrorKind::Configuration));
        let absent = refuse_revoked(&directory.path().join("absent"), &ONE.parse().unwrap());
        assert_eq!(absent.unwrap_err().kind, TransportErrorKind::Configuration);
    }
}
