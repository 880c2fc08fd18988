//! `known_hosts`: looking keys up, deciding, learning.
use crate::{
    config::{Algorithms, HostConfig, HostKeyPolicy},
    fault::Fault,
    known_lines::{Known, KnownLines, Role, hashed, same_type},
    revoked_keys::refuse_revoked,
    source::{self, Named},
};
use quorate_ports::FaultKind;
use russh::keys::{Algorithm, HashAlg, PublicKey, PublicKeyOrCertificate};
use std::{
    fs::{self, OpenOptions},
    io::{self, Read, Seek, SeekFrom, Write},
    path::{Path, PathBuf},
};

/// Under which name a host's keys are known, where, and what to do with others.
#[derive(Clone, Debug)]
pub(crate) struct HostKeys {
    /// `host`, `[host]:port`, or the alias.
    name: String,
    /// Without the port, where that differs: OpenSSH accepts a key that is known for the host on
    /// its usual port.
    plain: Option<String>,
    /// Which a certificate must be for: the name without a port, or the alias.
    pub(crate) principal: String,
    /// `RevokedHostKeys`
    revoked_files: Vec<PathBuf>,
    /// What its keys and certificates may be.
    algorithms: Algorithms,
    /// `NoHostAuthenticationForLocalhost`, at such an address: any key passes that isn't revoked.
    trusts: bool,
    policy: HostKeyPolicy,
    user_files: Vec<PathBuf>,
    global_files: Vec<PathBuf>,
    hash_names: bool,
}

/// How a key that a host showed was received.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Accepted {
    /// It was known.
    Known,
    /// It was not, and is let through; what to tell.
    Told(String),
    /// Another one is known, and it is let through all the same: no password may be sent there.
    Changed {
        /// What changed, and the cure.
        change: Fault,
        /// What to tell, where the configuration doesn't ask for silence.
        told: Option<String>,
    },
}

impl HostKeys {
    /// For a host as it is configured. `trusts`: the configuration wants no proof at the address
    /// that it has.
    pub(crate) fn new(config: &HostConfig, trusts: bool) -> Self {
        let host = config.host_name.to_lowercase();
        let (name, plain) = match &config.key_alias {
            Some(alias) => (alias.to_lowercase(), None),
            None if config.port == 22 => (host, None),
            None => (format!("[{host}]:{}", config.port), Some(host)),
        };
        let principal = config.key_alias.as_ref().unwrap_or(&config.host_name).to_lowercase();
        Self {
            principal,
            revoked_files: config.revoked.clone(),
            algorithms: config.algorithms.clone(),
            trusts,
            name,
            plain,
            policy: config.policy,
            user_files: config.user_known_hosts.clone(),
            global_files: config.global_known_hosts.clone(),
            hash_names: config.hash_known_hosts,
        }
    }

    /// Algorithms to offer, those of known keys first, so that a server with several keys shows one
    /// that can be judged. And those for certificates: none where no line names an authority for
    /// the host, or the server would show what nobody vouches for.
    ///
    /// # Errors
    /// A `known_hosts` file that can't be read.
    pub(crate) fn preferred(&self) -> Result<(Vec<Algorithm>, Vec<Algorithm>), Fault> {
        let (named, plain) = self.both()?;
        let certified = !self.trusts
            && named.known.iter().chain(&plain.known).any(|known| known.role == Role::Authority);
        let is_host = |known: &&Known| known.role == Role::Host;
        let named_it = named.known.iter().any(|known| known.role == Role::Host);
        let known = if named_it { named.known } else { plain.known };
        let mut offered = self.algorithms.host_keys.clone();
        let certificates =
            if certified { self.algorithms.host_certificates.clone() } else { Vec::new() };
        // As in OpenSSH, an order that was given stays.
        if !self.algorithms.host_keys_given {
            offered.sort_by_key(|algorithm| {
                !known
                    .iter()
                    .filter(is_host)
                    .any(|known| same_type(&known.key.algorithm(), algorithm))
            });
        }
        Ok((offered, certificates))
    }

    /// Judges what the host has proved to be, and learns a key where the policy says so.
    ///
    /// # Errors
    /// A key that is revoked, too short, differs from the known one, or is unknown under a strict
    /// policy; a certificate that isn't valid; a file that can't be read.
    pub(crate) fn judge(&self, shown: &PublicKeyOrCertificate) -> Result<Accepted, Fault> {
        match shown {
            PublicKeyOrCertificate::PublicKey { key, .. } => {
                self.refuse_short(key)?;
                match self.trusts {
                    true => self.judge_trusted(key),
                    false => self.judge_key(key),
                }
            }
            PublicKeyOrCertificate::Certificate(certificate) => {
                let (mut known, plain) = self.both()?;
                known.known.extend(plain.known);
                known.unread.extend(plain.unread);
                let key = PublicKey::new(certificate.public_key().clone(), "");
                let authority = PublicKey::new(certificate.signature_key().clone(), "");
                for key in [&key, &authority] {
                    self.refuse_short(key)?;
                    self.refuse_revoked(&known, key)?;
                }
                let vouches =
                    |known: &&Known| known.is(Role::Authority, certificate.signature_key());
                match known.known.iter().find(vouches) {
                    Some(authority) => crate::host_certificate::check(
                        certificate,
                        authority,
                        &self.principal,
                        self.algorithms.authorities.as_deref(),
                    )
                    .map(|()| Accepted::Known),
                    // As OpenSSH does where it knows no authority of the certificate's: the key
                    // alone counts.
                    None => self.judge_key(&key),
                }
            }
        }
    }

    /// What is known of the host with its port, and without.
    fn both(&self) -> Result<(KnownLines, KnownLines), Fault> {
        let plain = self
            .plain
            .as_deref()
            .map_or_else(|| Ok(KnownLines::default()), |plain| self.known(plain));
        Ok((self.known(&self.name)?, plain?))
    }

    /// Refuses an RSA key that is shorter than `RequiredRSASize`.
    fn refuse_short(&self, key: &PublicKey) -> Result<(), Fault> {
        let (Some(rsa), least) = (key.key_data().rsa(), self.algorithms.rsa_bits) else {
            return Ok(());
        };
        let bits = rsa.key_size();
        if bits >= least {
            return Ok(());
        }
        Err(Fault::new(
            FaultKind::HostKey,
            format!("its RSA key has {bits} bits, and at least {least} are required (RequiredRSASize)"),
        )
        .hint("give the host a longer key, or one of another type: ssh-keygen -A, and a HostKey line in its sshd_config"))
    }

    fn refuse_revoked(&self, known: &KnownLines, key: &PublicKey) -> Result<(), Fault> {
        for file in &self.revoked_files {
            refuse_revoked(file, key)?;
        }
        if let Some(revoked) =
            known.known.iter().find(|known| known.is(Role::Revoked, key.key_data()))
        {
            return Err(self.revoked(revoked, key));
        }
        // Which key it means can't be known: it may be this one.
        match known.unread.iter().find(|(_, role)| *role != Role::Host) {
            Some((place, _)) => Err(unread(place)),
            None => Ok(()),
        }
    }

    /// Judges a key at an address where the configuration wants no proof: only whether a password
    /// may be sent there is open.
    fn judge_trusted(&self, key: &PublicKey) -> Result<Accepted, Fault> {
        self.refuse_revoked(&KnownLines::default(), key)?;
        Ok(match self.change(&self.known(&self.name)?, key) {
            // Nothing is told: warnings of changed keys are what the directive is set against.
            Some(change) => Accepted::Changed { change, told: None },
            None => Accepted::Known,
        })
    }

    fn judge_key(&self, key: &PublicKey) -> Result<Accepted, Fault> {
        let (known, plain) = self.both()?;
        if let Some(accepted) = self.verdict(&known, key)? {
            return Ok(accepted);
        }
        if self.plain.is_some() {
            self.refuse_revoked(&plain, key)?;
            if plain.known.iter().any(|known| known.is(Role::Host, key.key_data())) {
                return Ok(Accepted::Known);
            }
        }
        match self.policy {
            HostKeyPolicy::Strict => Err(self.unknown(key)),
            HostKeyPolicy::AcceptNew | HostKeyPolicy::Off => self.learn(key),
        }
    }

    /// `None`: nothing is known of the host.
    fn verdict(&self, known: &KnownLines, key: &PublicKey) -> Result<Option<Accepted>, Fault> {
        self.refuse_revoked(known, key)?;
        if !known.known.iter().any(|known| known.role == Role::Host) {
            // A host whose only line can't be read isn't a new one; and no unknown one is let in
            // where all must be known.
            return match known.unread.first() {
                Some((place, _)) if self.policy != HostKeyPolicy::Strict => Err(unread(place)),
                _ => Ok(None),
            };
        }
        match (self.change(known, key), self.policy) {
            (None, _) => Ok(Some(Accepted::Known)),
            (Some(change), HostKeyPolicy::Off) => {
                let told = format!(
                    "{}; accepted because StrictHostKeyChecking is no, and no password is sent there",
                    change.message
                );
                Ok(Some(Accepted::Changed { change, told: Some(told) }))
            }
            (Some(change), _) => Err(change),
        }
    }

    /// The fault of a key where others are known, and it isn't among them. Known types are
    /// negotiated first: a host that shows another one no longer has the key that is known.
    fn change(&self, known: &KnownLines, key: &PublicKey) -> Option<Fault> {
        let hosts: Vec<_> = known.known.iter().filter(|known| known.role == Role::Host).collect();
        let changed =
            !hosts.is_empty() && !hosts.iter().any(|known| known.is(Role::Host, key.key_data()));
        changed.then(|| self.changed(&hosts, key))
    }

    /// The lines that name the host, in all files. A file that isn't there knows nothing.
    fn known(&self, name: &str) -> Result<KnownLines, Fault> {
        let mut found = KnownLines::default();
        for file in self.user_files.iter().chain(&self.global_files) {
            let read =
                source::open(file, Named::Mentioned).and_then(|text| found.add(file, text, name));
            match read {
                Err(error) if error.kind() != io::ErrorKind::NotFound => {
                    return Err(Fault::new(
                        FaultKind::Configuration,
                        format!("the known_hosts file {} can't be read: {error}", file.display()),
                    )
                    .hint("without it nobody knows which keys are the host's, or revoked: mend it, or name others with UserKnownHostsFile and GlobalKnownHostsFile"));
                }
                _ => {}
            }
        }
        Ok(found)
    }

    fn learn(&self, key: &PublicKey) -> Result<Accepted, Fault> {
        let shown = format!("{} key {}", key.algorithm(), key.fingerprint(HashAlg::Sha256));
        let Some(file) = self.user_files.first() else {
            return Ok(Accepted::Told(format!(
                "{}: accepted {shown}; no known_hosts file remembers it",
                self.name
            )));
        };
        let told = match self.append(file, key) {
            Ok(Some(known)) => match self.verdict(&known, key)? {
                Some(accepted) => return Ok(accepted),
                None => format!("{}: accepted {shown}", self.name),
            },
            Ok(None) => {
                format!("{}: accepted {shown}, remembered in {}", self.name, file.display())
            }
            Err(error) => format!(
                "{}: accepted {shown}, which can't be remembered in {}: {error}",
                self.name,
                file.display()
            ),
        };
        Ok(Accepted::Told(told))
    }

    /// Appends the key under a lock of the file, unless the host has become known meanwhile: its
    /// lines then.
    fn append(&self, path: &Path, key: &PublicKey) -> io::Result<Option<KnownLines>> {
        if let Some(parent) = path.parent() {
            make_private(parent)?;
        }
        let mut file = OpenOptions::new().read(true).append(true).create(true).open(path)?;
        if !file.metadata()?.is_file() {
            // /dev/null: nobody wants to remember.
            return Ok(None);
        }
        // Connections of this process and of others.
        file.lock()?;
        let mut bytes = Vec::new();
        file.seek(SeekFrom::Start(0))?;
        file.read_to_end(&mut bytes)?;
        let mut known = KnownLines::default();
        known.add(path, bytes.as_slice(), &self.name)?;
        if known.known.iter().any(|known| known.role == Role::Host) {
            return Ok(Some(known));
        }
        let name = if self.hash_names { hashed(&self.name) } else { self.name.clone() };
        let mut line = String::new();
        if bytes.last().is_some_and(|&last| last != b'\n') {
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

    fn unknown(&self, key: &PublicKey) -> Fault {
        let host = self.plain.as_deref().unwrap_or(&self.name);
        Fault::new(
            FaultKind::HostKey,
            format!(
                "its host key is not known ({} {}), and StrictHostKeyChecking is yes",
                key.algorithm(),
                key.fingerprint(HashAlg::Sha256)
            ),
        )
        .hint(format!("compare the fingerprint on the host itself, then log in once by hand: ssh -o StrictHostKeyChecking=ask {host}"))
    }

    fn changed(&self, known: &[&Known], key: &PublicKey) -> Fault {
        let nearest = known
            .iter()
            .find(|known| same_type(&known.key.algorithm(), &key.algorithm()))
            .or(known.first())
            .expect("only called where something is known");
        Fault::new(
            FaultKind::HostKey,
            format!(
                "its host key has CHANGED: {} has {} {}, the host shows {} {}. Somebody may be in between",
                nearest.place(),
                nearest.key.algorithm(),
                nearest.key.fingerprint(HashAlg::Sha256),
                key.algorithm(),
                key.fingerprint(HashAlg::Sha256)
            ),
        )
        .hint(format!(
            "if the host was reinstalled, compare the fingerprint on the host itself, then: ssh-keygen -R '{}' -f '{}'",
            self.name,
            nearest.file.display()
        ))
    }

    fn revoked(&self, known: &Known, key: &PublicKey) -> Fault {
        Fault::new(
            FaultKind::HostKey,
            format!(
                "its host key {} is revoked by {}",
                key.fingerprint(HashAlg::Sha256),
                known.place()
            ),
        )
        .hint("a key is revoked when it may have been stolen: give the host a new one")
    }
}

fn unread(place: &str) -> Fault {
    Fault::new(
        FaultKind::HostKey,
        format!("{place} names the host, and its key or marker can't be read"),
    )
    .hint("mend the line, or take it out: until then nobody knows which key it is about")
}

/// Makes `~/.ssh` as `ssh` would.
fn make_private(directory: &Path) -> io::Result<()> {
    use std::os::unix::fs::DirBuilderExt;
    if directory.as_os_str().is_empty() || directory.is_dir() {
        return Ok(());
    }
    fs::DirBuilder::new().recursive(true).mode(0o700).create(directory)
}

#[cfg(test)]
#[path = "known_hosts_tests.rs"]
mod tests;
