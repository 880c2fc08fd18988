//! Verifies a host against the keys that a provider reported when it created the machine. They
//! override `known_hosts`, because a cloud gives the address of a deleted machine to a new one.
use super::{HostKeyVerifier, KeyAcceptance, unreadable_line_fault};
use crate::{
    known_hosts_index::look_up,
    known_hosts_parser::{KeyRole, KnownHostEntries, same_type},
    transport_fault::TransportFault,
};
use quorate_ports::TransportErrorKind;
use russh::keys::{Algorithm, HashAlg, PublicKey, PublicKeyOrCertificate};
use std::{io, path::Path};

impl HostKeyVerifier {
    /// Adds the keys that `file` has for the first of `names` that it lists.
    ///
    /// # Errors
    /// The file exists, but it or a line for the host cannot be read.
    pub(crate) fn with_pinned_keys(
        self,
        file: &Path,
        names: &[String],
    ) -> Result<Self, TransportFault> {
        for name in names {
            let mut found = KnownHostEntries::default();
            if let Err(error) = look_up(file, name, &mut found)
                && error.kind() != io::ErrorKind::NotFound
            {
                let what = format!("cannot read the host keys in {}: {error}", file.display());
                return Err(TransportFault::new(TransportErrorKind::Configuration, what));
            }
            if let Some((location, _)) = found.unreadable.first() {
                return Err(unreadable_line_fault(location));
            }
            if !found.entries.is_empty() {
                return Ok(Self { pinned: found.entries, ..self });
            }
        }
        Ok(self)
    }

    /// Returns the allowed algorithms, those of the pinned keys first.
    pub(super) fn pinned_algorithms(&self) -> Vec<Algorithm> {
        let mut offered = self.algorithms.host_keys.clone();
        offered
            .sort_by_key(|it| !self.pinned.iter().any(|pin| same_type(&pin.key.algorithm(), it)));
        offered
    }

    pub(super) fn verify_pinned(
        &self,
        presented: &PublicKeyOrCertificate,
    ) -> Result<KeyAcceptance, TransportFault> {
        let key = match presented {
            PublicKeyOrCertificate::PublicKey { key, .. } => key.clone(),
            PublicKeyOrCertificate::Certificate(it) => PublicKey::new(it.public_key().clone(), ""),
        };
        self.refuse_short(&key)?;
        let (named, plain) = self.entries_with_and_without_port()?;
        self.refuse_revoked(&named, &key)?;
        self.refuse_revoked(&plain, &key)?;
        if self.pinned.iter().any(|pin| pin.has_key(KeyRole::Host, key.key_data())) {
            return Ok(KeyAcceptance::Known);
        }
        if let Some(machine) = &self.reporting_machine {
            let what = format!(
                "the host key {} is not one with which machine {machine} checked in",
                key.fingerprint(HashAlg::Sha256)
            );
            return Err(TransportFault::new(TransportErrorKind::HostKey, what).hint(format!(
                "if the host was reinstalled, run `quorate check-in forget {machine}`, and let it \
                 check in with a new join token"
            )));
        }
        let what = format!(
            "the host key {} is not one that the provider reported for this address; another \
             machine may have the address now",
            key.fingerprint(HashAlg::Sha256)
        );
        let lines: Vec<String> = self.pinned.iter().map(|pin| pin.location()).collect();
        Err(TransportFault::new(TransportErrorKind::HostKey, what).hint(format!(
            "if the host was reinstalled, verify the fingerprint on the host itself, then remove \
             these lines: {}",
            lines.join(", ")
        )))
    }
}
