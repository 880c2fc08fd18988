//! Logging in: keys, then the password, in the order that the configuration wants; an error that
//! says what was tried.
use crate::{
    attempts::{Attempts, Outcome},
    client::{ChangedKey, Client, Farewell},
    config::{HostConfig, Method},
    fault::{Fault, one_line},
    identity::{AgentConnection, Candidate, Candidates, Signer, candidates},
    keyring::Keyring,
    sign::{Hand, Unsigned},
};
use quorate_ports::{FaultKind, Secret};
use russh::{
    MethodKind,
    client::{AuthResult, Handle, KeyboardInteractiveAuthResponse},
    keys::{HashAlg, PrivateKeyWithHashAlg},
};
use std::{future::Future, time::Duration};
use tokio::time::timeout;

/// For one step. A person may have to touch a token or confirm in a dialog.
const STEP: Duration = Duration::from_secs(60);
/// For a step in which somebody may be asked for a passphrase.
const PERSON: Duration = Duration::from_secs(600);

/// How many questions a server may have for one login.
const QUESTIONS: usize = 10;

/// sshd's words when `MaxAuthTries` is reached.
const TOO_MANY: &str = "Too many authentication failures";

/// What logins are made with, beside what the configuration names.
pub(crate) struct Means {
    /// The encrypted keys.
    pub(crate) keyring: Keyring,
    /// The password, where there is one.
    pub(crate) password: Option<Secret>,
}

/// One login.
struct Login<'a> {
    session: &'a mut Handle<Client>,
    config: &'a HostConfig,
    means: &'a Means,
    changed: &'a ChangedKey,
    /// Not offered yet, the first one last.
    keys: Vec<Candidate>,
    agent: Option<AgentConnection>,
    attempts: Attempts,
}

/// Logs in over a connection whose host key was accepted. Where it isn't the known one no password
/// is sent, by either method, as in OpenSSH: whoever is in between could keep it. A signature is of
/// no use to anybody else.
///
/// # Errors
/// Nothing was accepted, or the connection ended meanwhile.
pub(crate) async fn login(
    session: &mut Handle<Client>,
    config: &HostConfig,
    means: &Means,
    changed: &ChangedKey,
    farewell: &Farewell,
) -> Result<(), Fault> {
    let binding = session.agent_session_binding().cloned();
    let mut candidates = match config.methods.contains(&Method::PublicKey) {
        true => candidates(config, &means.keyring, binding.as_ref()).await,
        false => Candidates::default(),
    };
    candidates.keys.reverse();
    let attempts = Attempts { notes: candidates.skipped, ..Attempts::default() };
    let Candidates { keys, agent, .. } = Candidates { skipped: Vec::new(), ..candidates };
    let mut login = Login { session, config, means, changed, keys, agent, attempts };
    match login.run().await {
        true => Ok(()),
        false => Err(login.fault(farewell)),
    }
}

impl Login<'_> {
    async fn run(&mut self) -> bool {
        if self.keys.is_empty() {
            // Tells which methods there are; and some servers want none.
            let result = step(STEP, self.session.authenticate_none(&self.config.user)).await;
            if matches!(self.attempts.note(None, result), Outcome::In) {
                return true;
            }
        }
        loop {
            let mut further = false;
            for method in self.config.methods.clone() {
                if self.session.is_closed() || !self.attempts.takes(method) {
                    continue;
                }
                tracing::trace!(host = %self.config.host_name, ?method, "trying a login method");
                match self.try_method(method).await {
                    Outcome::In => return true,
                    // Which methods are left is for the server to say.
                    Outcome::Partial => {
                        further = true;
                        break;
                    }
                    Outcome::Out => {}
                }
            }
            if !further {
                return false;
            }
        }
    }

    async fn try_method(&mut self, method: Method) -> Outcome {
        match method {
            Method::PublicKey => self.offer_keys().await,
            Method::Password | Method::KeyboardInteractive => {
                let Some(password) = self.means.password.clone() else { return Outcome::Out };
                if self.config.is_jump {
                    return Outcome::Out;
                }
                let attempts = &self.attempts;
                let was_told = attempts.password_refused || attempts.given.contains(&method);
                if was_told || self.changed.get().is_some() {
                    return Outcome::Out;
                }
                let outcome = match method {
                    Method::Password => self.offer_password(&password).await,
                    _ => self.answer(&password).await,
                };
                if matches!(outcome, Outcome::Partial) {
                    self.attempts.given.push(method);
                }
                outcome
            }
        }
    }

    async fn offer_keys(&mut self) -> Outcome {
        while let Some(key) = self.keys.pop() {
            self.attempts.tries("publickey");
            let limit = if matches!(key.signer, Signer::Locked(_)) { PERSON } else { STEP };
            let result = match timeout(limit, self.offer_key(&key)).await {
                Ok(result) => result,
                Err(_) => Err(format!(
                    "no answer in {} s; does an agent wait for a confirmation or a touch?",
                    limit.as_secs()
                )),
            };
            match self.attempts.note(Some(&key), result) {
                Outcome::Out
                    if self.session.is_closed() || !self.attempts.takes(Method::PublicKey) =>
                {
                    break;
                }
                Outcome::Out => {}
                outcome => return outcome,
            }
        }
        Outcome::Out
    }

    async fn offer_key(&mut self, key: &Candidate) -> Result<AuthResult, String> {
        let user = self.config.user.as_str();
        let hash = match key.public.algorithm().is_rsa() {
            true => {
                let allowed = self.config.algorithms.rsa_hashes(key.certificate.is_some());
                rsa_hash(self.session, &allowed).await?
            }
            false => None,
        };
        if let (Signer::File(private), None) = (&key.signer, &key.certificate) {
            let key = PrivateKeyWithHashAlg::new(private.clone(), hash);
            let result = self.session.authenticate_publickey(user, key).await;
            return result.map_err(|error| one_line(&error.to_string()));
        }
        let mut hand = Hand::new(key, self.agent.as_mut(), &self.means.keyring);
        let result = match &key.certificate {
            Some(certificate) => {
                let certificate = (**certificate).clone();
                self.session.authenticate_certificate_with(user, certificate, hash, &mut hand).await
            }
            None => {
                let public = key.public.clone();
                self.session.authenticate_publickey_with(user, public, hash, &mut hand).await
            }
        };
        self.attempts.asked |= hand.asked;
        result.map_err(|Unsigned(problem)| problem)
    }

    async fn offer_password(&mut self, password: &Secret) -> Outcome {
        self.attempts.tries("password");
        let Ok(text) = std::str::from_utf8(password.expose()) else { return Outcome::Out };
        let result = step(STEP, self.session.authenticate_password(&self.config.user, text)).await;
        let outcome = self.attempts.note(None, result);
        self.attempts.password_refused = matches!(outcome, Outcome::Out);
        outcome
    }

    /// Answers the server's question, if it has one and doesn't let the answer be seen: it is for
    /// the password then.
    async fn answer(&mut self, password: &Secret) -> Outcome {
        use KeyboardInteractiveAuthResponse as Response;
        self.attempts.tries("keyboard-interactive");
        let Ok(text) = std::str::from_utf8(password.expose()) else { return Outcome::Out };
        let mut answered = false;
        let (user, devices) = (self.config.user.clone(), self.config.devices.clone());
        let mut response =
            step(STEP, self.session.authenticate_keyboard_interactive_start(user, devices)).await;
        for _ in 0..=QUESTIONS {
            let answers = match response {
                Ok(Response::Success) => return Outcome::In,
                Ok(Response::Failure { remaining_methods, partial_success }) => {
                    let result = AuthResult::Failure { remaining_methods, partial_success };
                    let outcome = self.attempts.note(None, Ok(result));
                    self.attempts.password_refused = answered && matches!(outcome, Outcome::Out);
                    return outcome;
                }
                Err(problem) => return self.attempts.note(None, Err(problem)),
                Ok(Response::InfoRequest { prompts, .. }) => match prompts.as_slice() {
                    [] => Vec::new(),
                    [prompt] if !prompt.echo && !answered => {
                        answered = true;
                        vec![text.to_owned()]
                    }
                    more => {
                        let asked: Vec<_> =
                            more.iter().map(|prompt| one_line(&prompt.prompt)).collect();
                        self.attempts.notes.push(format!(
                            "keyboard-interactive: the server asks for more than a password: {}",
                            asked.join(", ")
                        ));
                        return Outcome::Out;
                    }
                },
            };
            response =
                step(STEP, self.session.authenticate_keyboard_interactive_respond(answers)).await;
        }
        let problem =
            format!("keyboard-interactive: the server has more than {QUESTIONS} questions");
        self.attempts.note(None, Err(problem))
    }

    fn fault(self, farewell: &Farewell) -> Fault {
        let left_out = self.changed.get().filter(|_| {
            let methods = &self.config.methods;
            methods.contains(&Method::Password) || methods.contains(&Method::KeyboardInteractive)
        });
        let fault = self.refusal(farewell);
        match left_out {
            Some(change) if fault.kind == FaultKind::Authentication => Fault {
                message: format!(
                    "{}; password and keyboard-interactive were left out, because {}",
                    fault.message, change.message
                ),
                hint: format!("{}; until then only keys lead in: {}", change.hint, fault.hint),
                ..fault
            },
            _ => fault,
        }
    }

    fn refusal(self, farewell: &Farewell) -> Fault {
        let (mut attempts, config) = (self.attempts, self.config);
        if attempts.asked && self.session.is_closed() {
            // sshd's LoginGraceTime. The key is open now, and the next try is quick.
            return Fault::new(
                FaultKind::Disconnected,
                format!("the server did not wait for the passphrase: {}", farewell.text()),
            );
        }
        if self.session.is_closed() && attempts.tried.contains(&"publickey") {
            attempts.left = self.keys.iter().rev().map(|key| key.label.clone()).collect();
        }
        if !attempts.left.is_empty() || farewell.text().contains(TOO_MANY) {
            let hint = format!(
                "the server lets only so many keys be tried (MaxAuthTries in its sshd_config): name the right one with --ssh-identity-file, which offers it first, or with IdentityFile and `IdentitiesOnly yes` in the ssh_config for {}",
                config.host_name
            );
            return Fault::new(FaultKind::Authentication, attempts.told(config, farewell))
                .hint(hint);
        }
        let wants_password = !config.is_jump
            && self.means.password.is_none()
            && self.changed.get().is_none()
            && (attempts.methods.as_ref()).is_some_and(|methods| {
                methods.contains(&MethodKind::Password)
                    || methods.contains(&MethodKind::KeyboardInteractive)
            });
        let port = if config.port == 22 { String::new() } else { format!(" -p {}", config.port) };
        let password = match config.is_jump {
            true => {
                "; a jump host gets no password from quorate, because that is the nodes': give it a key, or an agent that has one"
            }
            false if wants_password => ", or a password (--ask-ssh-password)",
            false => "",
        };
        // Flags are about nodes.
        let (user, key) = match config.is_jump {
            true => ("User in the ssh_config", "IdentityFile there"),
            false => ("--ssh-username", "--ssh-identity-file"),
        };
        Fault::new(FaultKind::Authentication, attempts.told(config, farewell)).hint(format!(
            "check the user ({user}) and the key ({key}, ssh-add -l){password}; more: ssh -v{port} {}@{}",
            config.user, config.host_name
        ))
    }
}

/// One step of a login within its time.
async fn step<T>(
    limit: Duration,
    what: impl Future<Output = Result<T, russh::Error>>,
) -> Result<T, String> {
    match timeout(limit, what).await {
        Ok(result) => result.map_err(|error| one_line(&error.to_string())),
        Err(_) => Err(format!("no answer in {} s", limit.as_secs())),
    }
}

/// The hash for a signature with an RSA key, of those that the configuration allows. SHA-1 is not
/// made any more.
async fn rsa_hash(
    session: &Handle<Client>,
    allowed: &[HashAlg],
) -> Result<Option<HashAlg>, String> {
    let best = match session.best_supported_rsa_hash().await {
        Ok(Some(Some(hash))) => hash,
        Ok(Some(None)) => {
            return Err("the server takes RSA signatures with SHA-1 only, which is not safe, and OpenSSH has switched off; use a key of another type".to_owned());
        }
        // It doesn't tell (RFC 8308 came later than RFC 8332's signatures did): the more common
        // one.
        Ok(None) => HashAlg::Sha256,
        Err(error) => return Err(one_line(&error.to_string())),
    };
    Ok(allowed.iter().find(|hash| **hash == best).or(allowed.first()).copied())
}
