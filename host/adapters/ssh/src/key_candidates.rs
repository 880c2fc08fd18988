//! Collects the keys to offer to a host, from files, certificates and the agent, in the order of
//! offering.
use crate::{
    config::{AgentSetting, HostConfig},
    key_file::{KeyFile, PrivateKeyState, certificate, read_key_file},
    key_passphrases::Keyring,
};
use russh::keys::{
    Algorithm, Error as KeyError, HashAlg, PrivateKey, PublicKey,
    agent::{AgentIdentity, AgentSessionBinding, client::AgentClient},
    ssh_key::{
        certificate::{CertType, Certificate},
        public::KeyData,
    },
};
use std::{
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};
use tokio::{net::UnixStream, time::timeout};

/// A key to offer, and the source of its signatures.
#[derive(Clone, Debug)]
pub(crate) struct KeyCandidate {
    /// Its name in errors: a path or a comment, and the fingerprint.
    pub(crate) label: String,
    /// Its public half.
    pub(crate) public: PublicKey,
    /// The certificate that is offered instead of the key.
    pub(crate) certificate: Option<Box<Certificate>>,
    /// The source of its signatures.
    pub(crate) signer: SigningSource,
}

/// The source of signatures for a key.
#[derive(Clone, Debug)]
pub(crate) enum SigningSource {
    /// A private key read from a file.
    File(Arc<PrivateKey>),
    /// An encrypted key file. Its passphrase is requested once the server accepts the key.
    Locked(PathBuf),
    /// The agent, with the key.
    Agent,
    /// The agent, with the certificate that it holds.
    AgentCertificate,
}

/// The connection to the agent.
pub(crate) type AgentConnection = AgentClient<UnixStream>;

/// The keys to offer to one host.
#[derive(Default)]
pub(crate) struct KeyCandidates {
    /// In the order in which they are offered.
    pub(crate) keys: Vec<KeyCandidate>,
    /// Keys that can't be used and why, for errors.
    pub(crate) skipped: Vec<String>,
    /// The agent connection, for signing.
    pub(crate) agent: Option<AgentConnection>,
}

/// Time limit for an agent to list its keys. Signing may wait for the operator and is not bounded
/// by this.
const AGENT_TIMEOUT: Duration = Duration::from_secs(5);

/// Collects the keys for a host. Certificates come first, as in OpenSSH; then the keys of named
/// files, whoever signs with them: a server counts failures, and an agent may hold many keys. The
/// agent's others follow, then the default files.
pub(crate) async fn collect_candidates(
    config: &HostConfig,
    keyring: &Keyring,
    binding: Option<&AgentSessionBinding>,
) -> KeyCandidates {
    let mut candidates = KeyCandidates::default();
    let mut agent_keys = Vec::new();
    if let AgentSetting::Socket(path) = &config.agent {
        match agent(path, binding).await {
            Ok((agent, identities)) => {
                candidates.agent = Some(agent);
                agent_keys = identities;
            }
            Err(problem) => candidates.skipped.push(format!("agent {}: {problem}", path.display())),
        }
    }
    let mut files: Vec<_> =
        config.identities.iter().filter_map(|identity| read_key_file(identity, keyring)).collect();
    for file in &mut files {
        // Old formats do not expose the public key, so the passphrase is needed before the key can
        // be offered.
        if matches!(file.private, PrivateKeyState::Encrypted) && file.public.is_none() {
            file.private = match keyring.unlock(&file.path).await {
                Ok(key) => {
                    file.public = Some(key.public_key().clone());
                    PrivateKeyState::Loaded(key)
                }
                Err(problem) => PrivateKeyState::Unusable(problem),
            };
        }
    }
    candidates.add_certificates(config, &files, &agent_keys);
    let (named, default): (Vec<_>, Vec<_>) = files.into_iter().partition(|file| file.is_explicit);
    candidates.add_key_files(named, &agent_keys);
    if !config.identities_only {
        for identity in &agent_keys {
            if !candidates.contains_key(identity.public_key().key_data())
                || matches!(identity, AgentIdentity::Certificate { .. })
            {
                candidates.keys.push(from_agent(identity));
            }
        }
    }
    candidates.add_key_files(default, &agent_keys);
    candidates.retain_allowed(config);
    candidates
}

impl KeyCandidates {
    /// Drops the keys that the configuration does not allow, because a server counts every offer.
    fn retain_allowed(&mut self, config: &HostConfig) {
        let keys = std::mem::take(&mut self.keys);
        for key in keys {
            match rejection_reason(&key, config) {
                Some(why) => self.skipped.push(format!("{}: {why}", key.label)),
                None => self.keys.push(key),
            }
        }
    }

    /// Whether a key itself, not a certificate of it, is offered already.
    fn contains_key(&self, key: &KeyData) -> bool {
        self.keys.iter().any(|known| known.certificate.is_none() && known.public.key_data() == key)
    }

    /// Adds certificates from files: those that the configuration names, and those next to key
    /// files.
    fn add_certificates(
        &mut self,
        config: &HostConfig,
        files: &[KeyFile],
        agent_keys: &[AgentIdentity],
    ) {
        let mut found = Vec::new();
        for path in &config.certificates {
            let read = certificate(path).unwrap_or_else(|| Err("file not found".into()));
            found.push((path.display().to_string(), read));
        }
        found.extend(files.iter().filter_map(|file| {
            Some((format!("{}-cert.pub", file.label()), file.certificate.clone()?))
        }));
        for (name, read) in found {
            let certificate = match read {
                Ok(certificate) => certificate,
                Err(problem) => {
                    self.skipped.push(format!("{name}: {problem}"));
                    continue;
                }
            };
            if certificate.cert_type() != CertType::User {
                self.skipped.push(format!("{name}: is a host certificate, not a user certificate"));
                continue;
            }
            let key = certificate.public_key();
            let signer = signer(
                files.iter().find(|file| {
                    file.public.as_ref().is_some_and(|public| public.key_data() == key)
                }),
                key,
                agent_keys,
            );
            let Some(signer) = signer else {
                self.skipped.push(format!("{name}: its private key was not found"));
                continue;
            };
            let public = PublicKey::new(key.clone(), "");
            let label =
                format!("certificate {:?} of {}", certificate.key_id(), key_label(&name, &public));
            let certificate = Some(Box::new(certificate));
            self.keys.push(KeyCandidate { label, public, certificate, signer });
        }
    }

    fn add_key_files(&mut self, files: Vec<KeyFile>, agent_keys: &[AgentIdentity]) {
        for file in files {
            let label = file.label();
            let Some(public) = file.public.clone() else {
                if let PrivateKeyState::Unusable(problem) = file.private {
                    self.skipped.push(format!("{label}: {problem}"));
                }
                continue;
            };
            if self.contains_key(public.key_data()) {
                continue;
            }
            match signer(Some(&file), public.key_data(), agent_keys) {
                Some(signer) => {
                    let name = match signer {
                        SigningSource::Agent => format!("{label} via the agent"),
                        _ => label,
                    };
                    let label = key_label(&name, &public);
                    self.keys.push(KeyCandidate { label, public, certificate: None, signer });
                }
                None => {
                    if let PrivateKeyState::Unusable(problem) = file.private {
                        self.skipped.push(format!("{label}: {problem}"));
                    }
                }
            }
        }
    }
}

/// Returns the reason why a key must not be used, if any.
fn rejection_reason(key: &KeyCandidate, config: &HostConfig) -> Option<String> {
    let (algorithms, algorithm) = (&config.algorithms, key.public.algorithm());
    if algorithm == Algorithm::Dsa {
        return Some(
            "is a DSA key, which is insecure and disabled in OpenSSH too; create a new key with \
             `ssh-keygen -t ed25519`"
                .into(),
        );
    }
    let is_certificate = key.certificate.is_some();
    let allowed = match key.public.key_data().rsa() {
        Some(rsa) if rsa.key_size() < algorithms.min_rsa_bits => {
            return Some(format!(
                "has {} bits, but at least {} are required (RequiredRSASize); create a new key \
                 with `ssh-keygen -t ed25519`",
                rsa.key_size(),
                algorithms.min_rsa_bits
            ));
        }
        Some(_) => !algorithms.rsa_hashes(is_certificate).is_empty(),
        None => algorithms.allows(&algorithm, is_certificate),
    };
    (!allowed).then(|| "its key type is not allowed by PubkeyAcceptedAlgorithms".into())
}

/// Chooses the source of signatures for a key. The agent comes before a file, which may be
/// encrypted.
fn signer(
    file: Option<&KeyFile>,
    key: &KeyData,
    agent_keys: &[AgentIdentity],
) -> Option<SigningSource> {
    let holds = |identity: &AgentIdentity| matches!(identity, AgentIdentity::PublicKey { key: agent_keys, .. } if agent_keys.key_data() == key);
    if agent_keys.iter().any(holds) {
        return Some(SigningSource::Agent);
    }
    match &file?.private {
        PrivateKeyState::Loaded(key) => Some(SigningSource::File(key.clone())),
        PrivateKeyState::Encrypted => Some(SigningSource::Locked(file?.path.clone())),
        PrivateKeyState::Unusable(_) => None,
    }
}

fn key_label(name: &str, public: &PublicKey) -> String {
    format!("{name} ({} {})", public.algorithm(), public.fingerprint(HashAlg::Sha256))
}

fn from_agent(identity: &AgentIdentity) -> KeyCandidate {
    let public = identity.public_key().into_owned();
    let comment = crate::transport_fault::one_line(identity.comment());
    let (kind, certificate, signer) = match identity {
        AgentIdentity::PublicKey { .. } => ("agent key", None, SigningSource::Agent),
        AgentIdentity::Certificate { certificate, .. } => {
            let certificate = Some(Box::new(certificate.clone()));
            ("agent certificate", certificate, SigningSource::AgentCertificate)
        }
    };
    let label = key_label(&format!("{kind} {comment:?}"), &public);
    KeyCandidate { label, public, certificate, signer }
}

async fn agent(
    path: &Path,
    binding: Option<&AgentSessionBinding>,
) -> Result<(AgentConnection, Vec<AgentIdentity>), String> {
    let connected = timeout(AGENT_TIMEOUT, async {
        let mut agent = AgentClient::connect_uds(path).await?;
        // Keys that are constrained to destinations need it. Other agents than OpenSSH's don't know
        // it.
        if let Some(binding) = binding {
            match agent.bind_session(binding, false).await {
                Ok(()) | Err(KeyError::AgentFailure) => {}
                Err(error) => return Err(error),
            }
        }
        let identities = agent.request_identities().await?;
        Ok((agent, identities))
    });
    match connected.await {
        Ok(Ok(connected)) => Ok(connected),
        Ok(Err(error)) => Err(error.to_string()),
        Err(_) => Err(format!("no answer in {} s", AGENT_TIMEOUT.as_secs())),
    }
}
