//! Authenticates a session with keys and the password, in the configured order. A failure lists
//! what was tried.
use crate::{
    config::{AuthMethod, HostConfig},
    key_candidates::{
        AgentConnection, KeyCandidate, KeyCandidates, SigningSource, collect_candidates,
    },
    key_passphrases::Keyring,
    key_signer::{KeySigner, SignError},
    login_failure_report::{AuthOutcome, LoginAttempts},
    russh_handler::{ClientHandler, CloseReason, HostKeyChange},
    transport_fault::{TransportFault, describe_error, one_line},
};
use quorate_ports::{Secret, TransportErrorKind};
use russh::{
    MethodKind,
    client::{AuthResult, Handle, KeyboardInteractiveAuthResponse},
    keys::{HashAlg, PrivateKeyWithHashAlg},
};
use std::{future::Future, path::Path, time::Duration};
use tokio::time::timeout;

/// Time limit for one step. The operator may have to touch a token or confirm in a dialog.
const STEP_TIMEOUT: Duration = Duration::from_secs(60);
/// Time limit for a step that may prompt for a passphrase.
const PASSPHRASE_TIMEOUT: Duration = Duration::from_secs(600);

/// How many questions a server may have for one login.
const MAX_PROMPT_ROUNDS: usize = 10;

/// sshd's message when `MaxAuthTries` is reached.
const MAX_AUTH_TRIES_MESSAGE: &str = "Too many authentication failures";

/// Credentials for logins, in addition to those that the configuration names.
pub(crate) struct LoginCredentials {
    /// The encrypted keys.
    pub(crate) keyring: Keyring,
    /// The password, if there is one.
    pub(crate) password: Option<Secret>,
}

/// One login.
struct Login<'a> {
    session: &'a mut Handle<ClientHandler>,
    config: &'a HostConfig,
    credentials: &'a LoginCredentials,
    key_change: &'a HostKeyChange,
    /// Keys not yet offered, in reverse order.
    keys: Vec<KeyCandidate>,
    agent: Option<AgentConnection>,
    attempts: LoginAttempts,
}

/// Logs in over a connection whose host key was accepted. If the key is not the known one, no
/// password is sent by either method, as in OpenSSH: an attacker in between could keep it. A
/// signature is of no use to anybody else.
///
/// # Errors
/// Nothing was accepted, or the connection ended meanwhile.
pub(crate) async fn login(
    session: &mut Handle<ClientHandler>,
    config: &HostConfig,
    credentials: &LoginCredentials,
    key_change: &HostKeyChange,
    close_reason: &CloseReason,
) -> Result<(), TransportFault> {
    let binding = session.agent_session_binding().cloned();
    let mut candidates = match config.methods.contains(&AuthMethod::PublicKey) {
        true => collect_candidates(config, &credentials.keyring, binding.as_ref()).await,
        false => KeyCandidates::default(),
    };
    candidates.keys.reverse();
    let attempts = LoginAttempts { notes: candidates.skipped, ..LoginAttempts::default() };
    let KeyCandidates { keys, agent, .. } = KeyCandidates { skipped: Vec::new(), ..candidates };
    let mut login = Login { session, config, credentials, key_change, keys, agent, attempts };
    match login.run().await {
        true => Ok(()),
        false => Err(login.into_fault(close_reason)),
    }
}

impl Login<'_> {
    async fn run(&mut self) -> bool {
        if self.keys.is_empty() {
            // This returns the server's methods, and some servers require none.
            let result =
                with_timeout(STEP_TIMEOUT, self.session.authenticate_none(&self.config.user)).await;
            if matches!(self.attempts.record_result(None, result), AuthOutcome::Success) {
                return true;
            }
        }
        loop {
            let mut needs_more = false;
            for method in self.config.methods.clone() {
                if self.session.is_closed() || !self.attempts.server_accepts(method) {
                    continue;
                }
                tracing::trace!(host = %self.config.host_name, ?method, "trying a login method");
                match self.try_method(method).await {
                    AuthOutcome::Success => return true,
                    // The server decides which methods remain.
                    AuthOutcome::Partial => {
                        needs_more = true;
                        break;
                    }
                    AuthOutcome::Failure => {}
                }
            }
            if !needs_more {
                return false;
            }
        }
    }

    async fn try_method(&mut self, method: AuthMethod) -> AuthOutcome {
        match method {
            AuthMethod::PublicKey => self.offer_keys().await,
            AuthMethod::Password | AuthMethod::KeyboardInteractive => {
                let Some(password) = self.credentials.password.clone() else {
                    return AuthOutcome::Failure;
                };
                if self.config.is_jump {
                    return AuthOutcome::Failure;
                }
                let attempts = &self.attempts;
                let already_sent =
                    attempts.password_refused || attempts.password_accepted_by.contains(&method);
                if already_sent || self.key_change.get().is_some() {
                    return AuthOutcome::Failure;
                }
                let outcome = match method {
                    AuthMethod::Password => self.offer_password(&password).await,
                    _ => self.try_keyboard_interactive(&password).await,
                };
                if matches!(outcome, AuthOutcome::Partial) {
                    self.attempts.password_accepted_by.push(method);
                }
                outcome
            }
        }
    }

    async fn offer_keys(&mut self) -> AuthOutcome {
        while let Some(key) = self.keys.pop() {
            self.attempts.record_method("publickey");
            let limit = if matches!(key.signer, SigningSource::Locked(_)) {
                PASSPHRASE_TIMEOUT
            } else {
                STEP_TIMEOUT
            };
            let result = match timeout(limit, self.offer_key(&key)).await {
                Ok(result) => result,
                Err(_) if self.config.server_directory.is_some() => {
                    Err(format!("no answer in {} s", limit.as_secs()))
                }
                Err(_) => Err(format!(
                    "no answer in {} s; the agent may be waiting for you to confirm, or to touch \
                     a security key",
                    limit.as_secs()
                )),
            };
            match self.attempts.record_result(Some(&key), result) {
                AuthOutcome::Failure
                    if self.session.is_closed()
                        || !self.attempts.server_accepts(AuthMethod::PublicKey) =>
                {
                    break;
                }
                AuthOutcome::Failure => {}
                outcome => return outcome,
            }
        }
        AuthOutcome::Failure
    }

    async fn offer_key(&mut self, key: &KeyCandidate) -> Result<AuthResult, String> {
        let user = self.config.user.as_str();
        let hash = match key.public.algorithm().is_rsa() {
            true => {
                let allowed = self.config.algorithms.rsa_hashes(key.certificate.is_some());
                rsa_hash(self.session, &allowed).await?
            }
            false => None,
        };
        // These signatures are cheap, so the server is not asked first whether it accepts the key.
        // That saves a round trip, and a second lookup of the key on the server.
        if let (SigningSource::File(private), None) = (&key.signer, &key.certificate)
            && (private.algorithm().is_ed25519() || private.algorithm().is_ecdsa())
        {
            let key = PrivateKeyWithHashAlg::new(private.clone(), None);
            let result = self.session.authenticate_publickey_direct(user, key).await;
            return result.map_err(|error| describe_error(&error));
        }
        let mut signer = KeySigner::new(key, self.agent.as_mut(), &self.credentials.keyring);
        let result = match &key.certificate {
            Some(certificate) => {
                let certificate = (**certificate).clone();
                self.session
                    .authenticate_certificate_with(user, certificate, hash, &mut signer)
                    .await
            }
            None => {
                let public = key.public.clone();
                self.session.authenticate_publickey_with(user, public, hash, &mut signer).await
            }
        };
        self.attempts.prompted_passphrase |= signer.prompted_passphrase;
        result.map_err(|SignError(problem)| problem)
    }

    async fn offer_password(&mut self, password: &Secret) -> AuthOutcome {
        self.attempts.record_method("password");
        let Ok(text) = std::str::from_utf8(password.expose()) else { return AuthOutcome::Failure };
        let result =
            with_timeout(STEP_TIMEOUT, self.session.authenticate_password(&self.config.user, text))
                .await;
        let outcome = self.attempts.record_result(None, result);
        self.attempts.password_refused = matches!(outcome, AuthOutcome::Failure);
        outcome
    }

    /// Tries keyboard-interactive. Answers a single prompt without echo, which is taken to ask for
    /// the password.
    async fn try_keyboard_interactive(&mut self, password: &Secret) -> AuthOutcome {
        use KeyboardInteractiveAuthResponse as Response;
        self.attempts.record_method("keyboard-interactive");
        let Ok(text) = std::str::from_utf8(password.expose()) else { return AuthOutcome::Failure };
        let mut answered = false;
        let (user, devices) =
            (self.config.user.clone(), self.config.kbd_interactive_devices.clone());
        let mut response = with_timeout(
            STEP_TIMEOUT,
            self.session.authenticate_keyboard_interactive_start(user, devices),
        )
        .await;
        for _ in 0..=MAX_PROMPT_ROUNDS {
            let answers = match response {
                Ok(Response::Success) => return AuthOutcome::Success,
                Ok(Response::Failure { remaining_methods, partial_success }) => {
                    let result = AuthResult::Failure { remaining_methods, partial_success };
                    let outcome = self.attempts.record_result(None, Ok(result));
                    self.attempts.password_refused =
                        answered && matches!(outcome, AuthOutcome::Failure);
                    return outcome;
                }
                Err(problem) => return self.attempts.record_result(None, Err(problem)),
                Ok(Response::InfoRequest { prompts, .. }) => match prompts.as_slice() {
                    [] => Vec::new(),
                    [prompt] if !prompt.echo && !answered => {
                        answered = true;
                        vec![text.to_owned()]
                    }
                    more => {
                        let prompt_texts: Vec<_> =
                            more.iter().map(|prompt| one_line(&prompt.prompt)).collect();
                        self.attempts.notes.push(format!(
                            "keyboard-interactive: the server asks for more than a password: {}",
                            prompt_texts.join(", ")
                        ));
                        return AuthOutcome::Failure;
                    }
                },
            };
            response = with_timeout(
                STEP_TIMEOUT,
                self.session.authenticate_keyboard_interactive_respond(answers),
            )
            .await;
        }
        let problem =
            format!("keyboard-interactive: the server sent more than {MAX_PROMPT_ROUNDS} prompts");
        self.attempts.record_result(None, Err(problem))
    }

    fn into_fault(self, close_reason: &CloseReason) -> TransportFault {
        let left_out = self.key_change.get().filter(|_| {
            let methods = &self.config.methods;
            methods.contains(&AuthMethod::Password)
                || methods.contains(&AuthMethod::KeyboardInteractive)
        });
        let fault = self.refusal_fault(close_reason);
        match left_out {
            Some(change) if fault.kind == TransportErrorKind::Authentication => TransportFault {
                message: format!(
                    "{}; password and keyboard-interactive were not tried, because {}",
                    fault.message, change.message
                ),
                hint: format!("{}; until then only key login works: {}", change.hint, fault.hint),
                ..fault
            },
            _ => fault,
        }
    }

    fn refusal_fault(self, close_reason: &CloseReason) -> TransportFault {
        let (mut attempts, config) = (self.attempts, self.config);
        if attempts.prompted_passphrase && self.session.is_closed() {
            // sshd's LoginGraceTime. The key is open now, and the next try is quick.
            return TransportFault::new(
                TransportErrorKind::Disconnected,
                format!(
                    "the server closed the connection before the passphrase was entered: {}",
                    close_reason.text()
                ),
            );
        }
        if self.session.is_closed() && attempts.tried_methods.contains(&"publickey") {
            attempts.unoffered_keys = self.keys.iter().rev().map(|key| key.label.clone()).collect();
        }
        if let Some(directory) = &config.server_directory {
            let hint = server_login_hint(config, directory);
            let message = attempts.failure_message(config, close_reason);
            return TransportFault::new(TransportErrorKind::Authentication, message).hint(hint);
        }
        if !attempts.unoffered_keys.is_empty()
            || close_reason.text().contains(MAX_AUTH_TRIES_MESSAGE)
        {
            let hint = format!(
                "select the right key with --ssh-identity-file FILE, or with IdentityFile and \
                 `IdentitiesOnly yes` in the ssh_config for {}; the server limits how many keys \
                 may be tried (MaxAuthTries)",
                config.host_name
            );
            return TransportFault::new(
                TransportErrorKind::Authentication,
                attempts.failure_message(config, close_reason),
            )
            .hint(hint);
        }
        let wants_password = !config.is_jump
            && self.credentials.password.is_none()
            && self.key_change.get().is_none()
            && (attempts.server_methods.as_ref()).is_some_and(|methods| {
                methods.contains(&MethodKind::Password)
                    || methods.contains(&MethodKind::KeyboardInteractive)
            });
        let port = if config.port == 22 { String::new() } else { format!(" -p {}", config.port) };
        let password = match config.is_jump {
            true => {
                "; a jump host needs a key or an agent, because quorate sends the password only \
                 to nodes"
            }
            false if wants_password => ", or use a password (--ask-ssh-password)",
            false => "",
        };
        // The flags apply only to nodes.
        let (user, key) = match config.is_jump {
            true => ("User in the ssh_config", "IdentityFile in the ssh_config"),
            false => ("--ssh-username", "--ssh-identity-file"),
        };
        TransportFault::new(
            TransportErrorKind::Authentication,
            attempts.failure_message(config, close_reason),
        )
        .hint(format!(
            "check the user ({user}) and the key ({key}, ssh-add -l){password}; for details, run: \
             ssh -v{port} {}@{}",
            config.user, config.host_name
        ))
    }
}

/// Builds the hint for a failed login of a server, which has its keys in `directory`.
fn server_login_hint(config: &HostConfig, directory: &Path) -> String {
    // A cluster's settings apply only to nodes.
    let (user, key) = match config.is_jump {
        true => ("User in the ssh_config", "IdentityFile in the ssh_config"),
        false => ("the cluster's ssh-username", "the cluster's ssh-identity-file"),
    };
    format!(
        "check the user ({user}) and the key on the quorate server ({key}; default: {}), and add \
         the public key to authorized_keys of {} on {}",
        directory.join("id_ed25519").display(),
        config.user,
        config.host_name
    )
}

/// Runs one step of a login within `limit`.
async fn with_timeout<T>(
    limit: Duration,
    what: impl Future<Output = Result<T, russh::Error>>,
) -> Result<T, String> {
    match timeout(limit, what).await {
        Ok(result) => result.map_err(|error| describe_error(&error)),
        Err(_) => Err(format!("no answer in {} s", limit.as_secs())),
    }
}

/// The hash for a signature with an RSA key, of those that the configuration allows. SHA-1 is not
/// made any more.
async fn rsa_hash(
    session: &Handle<ClientHandler>,
    allowed: &[HashAlg],
) -> Result<Option<HashAlg>, String> {
    let best = match session.best_supported_rsa_hash().await {
        Ok(Some(Some(hash))) => hash,
        Ok(Some(None)) => {
            return Err(
                "the server accepts RSA signatures only with SHA-1, which is insecure and \
                 disabled in OpenSSH too; use another key type"
                    .to_owned(),
            );
        }
        // The server does not list its algorithms (RFC 8308 is newer than RFC 8332's signatures).
        // Use the more common one.
        Ok(None) => HashAlg::Sha256,
        Err(error) => return Err(describe_error(&error)),
    };
    Ok(allowed.iter().find(|hash| **hash == best).or(allowed.first()).copied())
}
