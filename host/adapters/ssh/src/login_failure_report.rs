//! Records what a login has tried, and builds the message for its failure.
use crate::{
    config::{AuthMethod, HostConfig},
    key_candidates::KeyCandidate,
    russh_handler::CloseReason,
};
use russh::{MethodKind, MethodSet, client::AuthResult};

/// The keys and methods that one login has tried so far.
#[derive(Default)]
pub(crate) struct LoginAttempts {
    /// Keys that the server refused, in order.
    pub(crate) refused_keys: Vec<String>,
    /// Other problems to mention in the error.
    pub(crate) notes: Vec<String>,
    /// The methods that the server says it accepts.
    pub(crate) server_methods: Option<MethodSet>,
    /// Keys and methods that were accepted, after which the server required more.
    pub(crate) partial_successes: Vec<String>,
    /// The methods that something was offered for.
    pub(crate) tried_methods: Vec<&'static str>,
    /// The password was refused. It is not retried by keyboard-interactive, because that could lock
    /// the account.
    pub(crate) password_refused: bool,
    /// Methods by which the password was accepted, after which the server required more. None of
    /// them is used twice.
    pub(crate) password_accepted_by: Vec<AuthMethod>,
    /// A passphrase was requested during this login.
    pub(crate) prompted_passphrase: bool,
    /// Keys that were not offered because the server ended the login first.
    pub(crate) unoffered_keys: Vec<String>,
}

/// The result of one authentication method.
pub(crate) enum AuthOutcome {
    /// The login succeeded.
    Success,
    /// The server accepted it and requires another method as well.
    Partial,
    /// The method failed.
    Failure,
}

impl LoginAttempts {
    /// Records that `method` is being tried.
    pub(crate) fn record_method(&mut self, method: &'static str) {
        if !self.tried_methods.contains(&method) {
            self.tried_methods.push(method);
        }
    }

    /// Whether the server accepts `method`. `true` if it has not listed its methods yet.
    pub(crate) fn server_accepts(&self, method: AuthMethod) -> bool {
        let kind = match method {
            AuthMethod::PublicKey => MethodKind::PublicKey,
            AuthMethod::KeyboardInteractive => MethodKind::KeyboardInteractive,
            AuthMethod::Password => MethodKind::Password,
        };
        self.server_methods.as_ref().is_none_or(|methods| methods.contains(&kind))
    }

    /// Records the result of an attempt and returns its outcome.
    pub(crate) fn record_result(
        &mut self,
        key: Option<&KeyCandidate>,
        result: Result<AuthResult, String>,
    ) -> AuthOutcome {
        match result {
            Ok(AuthResult::Success) => return AuthOutcome::Success,
            Ok(AuthResult::Failure { remaining_methods, partial_success }) => {
                // The end of the connection arrives as a failure with nothing left.
                if !remaining_methods.is_empty() {
                    self.server_methods = Some(remaining_methods);
                }
                if partial_success {
                    let what = key.map(|key| key.label.clone());
                    self.partial_successes.push(what.unwrap_or_else(|| {
                        self.tried_methods.last().copied().unwrap_or("none").to_owned()
                    }));
                    return AuthOutcome::Partial;
                }
                self.refused_keys.extend(key.map(|key| key.label.clone()));
            }
            Err(problem) => self.notes.push(match key {
                Some(key) => format!("{}: {problem}", key.label),
                None => problem,
            }),
        }
        AuthOutcome::Failure
    }

    /// Builds the message for a failed login.
    pub(crate) fn failure_message(self, config: &HostConfig, close_reason: &CloseReason) -> String {
        let offered = match self.refused_keys.len() {
            0 if !self.partial_successes.is_empty() => "no other key could be used".to_owned(),
            0 if self.tried_methods.contains(&"publickey") => "no key could be used".to_owned(),
            0 => "no key could be offered".to_owned(),
            n => format!(
                "{n} key{} refused: {}",
                if n == 1 { " was" } else { "s were" },
                self.refused_keys.join(", ")
            ),
        };
        let tried = match self.tried_methods.as_slice() {
            [] => "no method could be tried".to_owned(),
            [one] => format!("method tried: {one}"),
            more => format!("methods tried: {}", more.join(", ")),
        };
        let mut message = format!("login as {} failed; {tried}; {offered}", config.user);
        if !self.unoffered_keys.is_empty() {
            message.push_str(&format!(
                "; keys not tried, because the server ended the login first: {}",
                self.unoffered_keys.join(", ")
            ));
        }
        if self.password_refused {
            message.push_str("; the password was refused");
        }
        if !self.partial_successes.is_empty() {
            message.push_str(&format!(
                "; {} was accepted, but the server requires another method too",
                self.partial_successes.join(", ")
            ));
        }
        if let Some(methods) = &self.server_methods {
            let names: Vec<String> = methods.iter().map(String::from).collect();
            message.push_str(&format!("; the server accepts: {}", names.join(", ")));
        }
        let has = |name: &&&str| {
            let methods = self.server_methods.iter().flat_map(|methods| methods.iter());
            methods.map(String::from).any(|method| method == ***name)
        };
        if let Some(name) = config.unsupported_methods.iter().find(has) {
            message.push_str(&format!(
                "; the ssh_config also enables {name}, which quorate does not support"
            ));
        }
        if !self.notes.is_empty() {
            message.push_str(&format!("; not used: {}", self.notes.join(", ")));
        }
        let reason = close_reason.text();
        if !reason.is_empty() {
            message.push_str(&format!("; {reason}"));
        }
        message
    }
}
