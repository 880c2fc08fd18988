//! Verifies a host's key or certificate against the `known_hosts` files, and records new keys if
//! the policy allows.
mod pinned_keys;
mod reported_keys;

use crate::{
    config::{Algorithms, HostConfig, HostKeyPolicy},
    known_hosts_index::{look_up, look_up_opened},
    known_hosts_parser::{KeyRole, KnownHostEntries, KnownHostEntry, hash_name, same_type},
    revoked_keys::refuse_revoked,
    transport_fault::TransportFault,
};
use quorate_ports::TransportErrorKind;
use russh::keys::{Algorithm, HashAlg, PublicKey, PublicKeyOrCertificate};
use std::{
    fs::{self, OpenOptions},
    io::{self, Read, Seek, SeekFrom, Write},
    path::{Path, PathBuf},
};

/// Verifies one host's keys: holds the name to look up, the files, and the policy for other keys.
#[derive(Clone, Debug)]
pub(crate) struct HostKeyVerifier {
    /// `host`, `[host]:port`, or the alias.
    name: String,
    /// The name without the port, if that differs. OpenSSH accepts a key that is known for the host
    /// on its usual port.
    name_without_port: Option<String>,
    /// The name that a certificate must be for: the name without a port, or the alias.
    pub(crate) principal: String,
    /// `RevokedHostKeys`
    revoked_files: Vec<PathBuf>,
    /// The algorithms allowed for keys and certificates.
    algorithms: Algorithms,
    /// `NoHostAuthenticationForLocalhost`, at such an address: any key passes that isn't revoked.
    skip_verification: bool,
    policy: HostKeyPolicy,
    user_files: Vec<PathBuf>,
    global_files: Vec<PathBuf>,
    hash_names: bool,
    /// The files are a server's, so a login with `ssh` does not add to them.
    is_isolated: bool,
    /// The keys that a provider reported for the host. If there are any, no other key passes.
    pinned: Vec<KnownHostEntry>,
    /// The machine whose check-in brought the pinned keys; `None` if a provider reported them.
    reporting_machine: Option<String>,
}

/// The ground on which a host's key was accepted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum KeyAcceptance {
    /// It was known.
    Known,
    /// It was unknown and is accepted, with this message for the operator.
    New(String),
    /// Another key is known, and this one is accepted anyway. No password may be sent to the host.
    Changed {
        /// The fault that describes the change, with its hint.
        change: TransportFault,
        /// The message for the operator; `None` if the configuration asks for silence.
        warning: Option<String>,
    },
}

impl HostKeyVerifier {
    /// Creates the verifier for a host. `skip_verification` means that the configuration requires
    /// no proof at the host's address.
    pub(crate) fn new(config: &HostConfig, skip_verification: bool) -> Self {
        let host = config.host_name.to_lowercase();
        let (name, name_without_port) = match &config.key_alias {
            Some(alias) => (alias.to_lowercase(), None),
            None if config.port == 22 => (host, None),
            None => (format!("[{host}]:{}", config.port), Some(host)),
        };
        let principal = config.key_alias.as_ref().unwrap_or(&config.host_name).to_lowercase();
        Self {
            principal,
            revoked_files: config.revoked_key_files.clone(),
            algorithms: config.algorithms.clone(),
            skip_verification,
            name,
            name_without_port,
            policy: config.host_key_policy,
            user_files: config.user_known_hosts.clone(),
            global_files: config.global_known_hosts.clone(),
            hash_names: config.hash_known_hosts,
            is_isolated: config.server_directory.is_some(),
            pinned: Vec::new(),
            reporting_machine: None,
        }
    }

    /// Returns the algorithms to offer for host keys and for certificates. Those of known keys come
    /// first, so that a server with several keys presents one that can be verified. There are none
    /// for certificates unless a line names an authority for the host; otherwise the server would
    /// present one that nobody vouches for.
    ///
    /// # Errors
    /// A `known_hosts` file cannot be read.
    pub(crate) fn preferred_algorithms(
        &self,
    ) -> Result<(Vec<Algorithm>, Vec<Algorithm>), TransportFault> {
        if !self.pinned.is_empty() {
            return Ok((self.pinned_algorithms(), Vec::new()));
        }
        let (named, plain) = self.entries_with_and_without_port()?;
        let certified = !self.skip_verification
            && named
                .entries
                .iter()
                .chain(&plain.entries)
                .any(|known| known.role == KeyRole::Authority);
        let is_host = |known: &&KnownHostEntry| known.role == KeyRole::Host;
        let named_it = named.entries.iter().any(|known| known.role == KeyRole::Host);
        let known = if named_it { named.entries } else { plain.entries };
        let mut offered = self.algorithms.host_keys.clone();
        let certificates =
            if certified { self.algorithms.host_certificates.clone() } else { Vec::new() };
        // As in OpenSSH, an order that was given stays.
        if !self.algorithms.host_key_order_configured {
            offered.sort_by_key(|algorithm| {
                !known
                    .iter()
                    .filter(is_host)
                    .any(|known| same_type(&known.key.algorithm(), algorithm))
            });
        }
        Ok((offered, certificates))
    }

    /// Verifies the key or certificate that the host presented, and records a new key if the policy
    /// allows.
    ///
    /// # Errors
    /// The key is revoked, too short, different from the known one, or unknown under a strict
    /// policy; the certificate is invalid; or a file cannot be read.
    pub(crate) fn verify(
        &self,
        presented: &PublicKeyOrCertificate,
    ) -> Result<KeyAcceptance, TransportFault> {
        if !self.pinned.is_empty() {
            return self.verify_pinned(presented);
        }
        match presented {
            PublicKeyOrCertificate::PublicKey { key, .. } => {
                self.refuse_short(key)?;
                match self.skip_verification {
                    true => self.verify_trusted(key),
                    false => self.verify_key(key),
                }
            }
            PublicKeyOrCertificate::Certificate(certificate) => {
                let (mut known, plain) = self.entries_with_and_without_port()?;
                known.entries.extend(plain.entries);
                known.unreadable.extend(plain.unreadable);
                let key = PublicKey::new(certificate.public_key().clone(), "");
                let authority = PublicKey::new(certificate.signature_key().clone(), "");
                for key in [&key, &authority] {
                    self.refuse_short(key)?;
                    self.refuse_revoked(&known, key)?;
                }
                let vouches = |known: &&KnownHostEntry| {
                    known.has_key(KeyRole::Authority, certificate.signature_key())
                };
                match known.entries.iter().find(vouches) {
                    Some(authority) => crate::host_certificate::check_certificate(
                        certificate,
                        authority,
                        &self.principal,
                        self.algorithms.authorities.as_deref(),
                    )
                    .map(|()| KeyAcceptance::Known),
                    // As in OpenSSH, only the key counts if the certificate's authority is unknown.
                    None => self.verify_key(&key),
                }
            }
        }
    }

    /// Returns the entries for the host with its port, and those without.
    fn entries_with_and_without_port(
        &self,
    ) -> Result<(KnownHostEntries, KnownHostEntries), TransportFault> {
        let plain = self
            .name_without_port
            .as_deref()
            .map_or_else(|| Ok(KnownHostEntries::default()), |plain| self.read_entries(plain));
        Ok((self.read_entries(&self.name)?, plain?))
    }

    /// Refuses an RSA key that is shorter than `RequiredRSASize`.
    fn refuse_short(&self, key: &PublicKey) -> Result<(), TransportFault> {
        let (Some(rsa), min_bits) = (key.key_data().rsa(), self.algorithms.min_rsa_bits) else {
            return Ok(());
        };
        let bits = rsa.key_size();
        if bits >= min_bits {
            return Ok(());
        }
        Err(TransportFault::new(
            TransportErrorKind::HostKey,
            format!(
                "the host's RSA key has {bits} bits, but at least {min_bits} are required \
                 (RequiredRSASize)"
            ),
        )
        .hint(
            "create a longer key or another key type on the host with `ssh-keygen -A`, and add it \
             to sshd_config as HostKey",
        ))
    }

    fn refuse_revoked(
        &self,
        known: &KnownHostEntries,
        key: &PublicKey,
    ) -> Result<(), TransportFault> {
        for file in &self.revoked_files {
            refuse_revoked(file, key)?;
        }
        if let Some(revoked) =
            known.entries.iter().find(|known| known.has_key(KeyRole::Revoked, key.key_data()))
        {
            return Err(self.revoked_key_fault(revoked, key));
        }
        // An unreadable line may refer to this key.
        match known.unreadable.iter().find(|(_, role)| *role != KeyRole::Host) {
            Some((location, _)) => Err(unreadable_line_fault(location)),
            None => Ok(()),
        }
    }

    /// Verifies a key at an address where the configuration requires no proof. Apart from
    /// revocation, this only decides whether a password may be sent.
    fn verify_trusted(&self, key: &PublicKey) -> Result<KeyAcceptance, TransportFault> {
        self.refuse_revoked(&KnownHostEntries::default(), key)?;
        Ok(match self.detect_change(&self.read_entries(&self.name)?, key) {
            // No warning: the directive exists to suppress warnings about changed keys.
            Some(change) => KeyAcceptance::Changed { change, warning: None },
            None => KeyAcceptance::Known,
        })
    }

    fn verify_key(&self, key: &PublicKey) -> Result<KeyAcceptance, TransportFault> {
        let (known, plain) = self.entries_with_and_without_port()?;
        if let Some(accepted) = self.check_entries(&known, key)? {
            return Ok(accepted);
        }
        if self.name_without_port.is_some() {
            self.refuse_revoked(&plain, key)?;
            if plain.entries.iter().any(|known| known.has_key(KeyRole::Host, key.key_data())) {
                return Ok(KeyAcceptance::Known);
            }
        }
        match self.policy {
            HostKeyPolicy::Strict => Err(self.unknown_key_fault(key)),
            HostKeyPolicy::AcceptNew | HostKeyPolicy::Off => self.learn(key),
        }
    }

    /// Checks a key against entries. Returns `None` if they have no key for the host.
    fn check_entries(
        &self,
        known: &KnownHostEntries,
        key: &PublicKey,
    ) -> Result<Option<KeyAcceptance>, TransportFault> {
        self.refuse_revoked(known, key)?;
        if !known.entries.iter().any(|known| known.role == KeyRole::Host) {
            // A host whose only line is unreadable is not new, so no key is learnt for it. A strict
            // policy admits no unknown host anyway.
            return match known.unreadable.first() {
                Some((location, _)) if self.policy != HostKeyPolicy::Strict => {
                    Err(unreadable_line_fault(location))
                }
                _ => Ok(None),
            };
        }
        match (self.detect_change(known, key), self.policy) {
            (None, _) => Ok(Some(KeyAcceptance::Known)),
            (Some(change), HostKeyPolicy::Off) => {
                let message = format!(
                    "{}; accepted because StrictHostKeyChecking is no, but no password is sent to \
                     this host",
                    change.message
                );
                Ok(Some(KeyAcceptance::Changed { change, warning: Some(message) }))
            }
            (Some(change), _) => Err(change),
        }
    }

    /// Returns a fault if the host has known keys and this is not one of them. Known types are
    /// negotiated first, so a host that presents another type no longer has the known key.
    fn detect_change(&self, known: &KnownHostEntries, key: &PublicKey) -> Option<TransportFault> {
        let hosts: Vec<_> =
            known.entries.iter().filter(|known| known.role == KeyRole::Host).collect();
        let changed = !hosts.is_empty()
            && !hosts.iter().any(|known| known.has_key(KeyRole::Host, key.key_data()));
        changed.then(|| self.changed_key_fault(&hosts, key))
    }

    /// Reads the entries for `name` from all files. A missing file counts as empty.
    fn read_entries(&self, name: &str) -> Result<KnownHostEntries, TransportFault> {
        let mut found = KnownHostEntries::default();
        for file in self.user_files.iter().chain(&self.global_files) {
            match look_up(file, name, &mut found) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => {
                    return Err(TransportFault::new(
                        TransportErrorKind::Configuration,
                        format!("cannot read the known_hosts file {}: {error}", file.display()),
                    )
                    .hint(
                        "fix the file, or set other files with UserKnownHostsFile and \
                         GlobalKnownHostsFile; host keys cannot be verified without it",
                    ));
                }
                _ => {}
            }
        }
        Ok(found)
    }

    fn learn(&self, key: &PublicKey) -> Result<KeyAcceptance, TransportFault> {
        let presented = format!("{} key {}", key.algorithm(), key.fingerprint(HashAlg::Sha256));
        let Some(file) = self.user_files.first() else {
            return Ok(KeyAcceptance::New(format!(
                "{}: accepted {presented}; not saved, because no known_hosts file is configured",
                self.name
            )));
        };
        let message = match self.append(file, key) {
            Ok(Some(known)) => match self.check_entries(&known, key)? {
                Some(accepted) => return Ok(accepted),
                None => format!("{}: accepted {presented}", self.name),
            },
            Ok(None) => {
                format!("{}: accepted {presented}, saved in {}", self.name, file.display())
            }
            Err(error) => format!(
                "{}: accepted {presented}, but cannot save it in {}: {error}",
                self.name,
                file.display()
            ),
        };
        Ok(KeyAcceptance::New(message))
    }

    /// Appends the key while holding a lock on the file. If the host has become known meanwhile,
    /// returns its entries instead.
    fn append(&self, path: &Path, key: &PublicKey) -> io::Result<Option<KnownHostEntries>> {
        if let Some(parent) = path.parent() {
            create_private_dir(parent)?;
        }
        let mut file = OpenOptions::new().read(true).append(true).create(true).open(path)?;
        if !file.metadata()?.is_file() {
            // /dev/null: keys are not to be stored.
            return Ok(None);
        }
        // Excludes other connections, of this process and of others.
        file.lock()?;
        let mut known = KnownHostEntries::default();
        look_up_opened(path, &file, &self.name, &mut known)?;
        if known.entries.iter().any(|known| known.role == KeyRole::Host) {
            return Ok(Some(known));
        }
        let name = if self.hash_names { hash_name(&self.name) } else { self.name.clone() };
        let mut line = String::new();
        let mut last_byte = *b"\n";
        if file.metadata()?.len() > 0 {
            file.seek(SeekFrom::End(-1))?;
            file.read_exact(&mut last_byte)?;
        }
        if last_byte != *b"\n" {
            line.push('\n');
        }
        // The comment of a key that came over the wire is empty.
        let key =
            PublicKey::new(key.key_data().clone(), "").to_openssh().map_err(io::Error::other)?;
        line.push_str(&format!("{name} {}\n", key.trim_end()));
        file.write_all(line.as_bytes())?;
        // Not synced, as ssh doesn't either: what a power cut takes away is learnt again.
        Ok(None)
    }

    fn unknown_key_fault(&self, key: &PublicKey) -> TransportFault {
        let host = self.name_without_port.as_deref().unwrap_or(&self.name);
        // A comment from the host is not to be copied.
        let line = PublicKey::new(key.key_data().clone(), "").to_openssh();
        let fix = match (self.is_isolated, self.user_files.first(), line) {
            (false, ..) => {
                format!("log in once to accept it: ssh -o StrictHostKeyChecking=ask {host}")
            }
            (true, Some(file), Ok(line)) => format!(
                "add this line to {} on the quorate server: {} {}",
                file.display(),
                self.name,
                line.trim_end()
            ),
            (true, ..) => "add the key to a UserKnownHostsFile on the quorate server".to_owned(),
        };
        TransportFault::new(
            TransportErrorKind::HostKey,
            format!(
                "the host key is not known ({} {}), and StrictHostKeyChecking is yes",
                key.algorithm(),
                key.fingerprint(HashAlg::Sha256)
            ),
        )
        .hint(format!("verify the fingerprint on the host itself, then {fix}"))
    }

    fn changed_key_fault(&self, known: &[&KnownHostEntry], key: &PublicKey) -> TransportFault {
        let nearest = known
            .iter()
            .find(|known| same_type(&known.key.algorithm(), &key.algorithm()))
            .or(known.first())
            .expect("only called where something is known");
        TransportFault::new(
            TransportErrorKind::HostKey,
            format!(
                "the host key has CHANGED: {} has {} {}, but the host sent {} {}. This may be a \
                 man-in-the-middle attack",
                nearest.location(),
                nearest.key.algorithm(),
                nearest.key.fingerprint(HashAlg::Sha256),
                key.algorithm(),
                key.fingerprint(HashAlg::Sha256)
            ),
        )
        .hint(format!(
            "if the host was reinstalled, verify the fingerprint on the host itself, then run{}: \
             ssh-keygen -R '{}' -f '{}'",
            if self.is_isolated { " on the quorate server" } else { "" },
            self.name,
            nearest.file.display()
        ))
    }

    fn revoked_key_fault(&self, known: &KnownHostEntry, key: &PublicKey) -> TransportFault {
        TransportFault::new(
            TransportErrorKind::HostKey,
            format!(
                "the host key {} is revoked in {}",
                key.fingerprint(HashAlg::Sha256),
                known.location()
            ),
        )
        .hint("create a new host key on the host; a revoked key may have been stolen")
    }
}

fn unreadable_line_fault(location: &str) -> TransportFault {
    TransportFault::new(
        TransportErrorKind::HostKey,
        format!("{location} matches this host, but has an invalid key or marker"),
    )
    .hint("fix or remove that line; until then the host key cannot be verified")
}

/// Makes `~/.ssh` as `ssh` would.
fn create_private_dir(directory: &Path) -> io::Result<()> {
    use std::os::unix::fs::DirBuilderExt;
    if directory.as_os_str().is_empty() || directory.is_dir() {
        return Ok(());
    }
    fs::DirBuilder::new().recursive(true).mode(0o700).create(directory)
}

#[cfg(test)]
#[path = "host_key_verifier_tests.rs"]
mod tests;
