//! What a login has tried, and how its failure is told.
use crate::{
    client::Farewell,
    config::{HostConfig, Method},
    identity::Candidate,
};
use russh::{MethodKind, MethodSet, client::AuthResult};

/// What was tried so far.
#[derive(Default)]
pub(crate) struct Attempts {
    /// Keys that the server refused, in order.
    pub(crate) refused: Vec<String>,
    /// What else is worth telling.
    pub(crate) notes: Vec<String>,
    /// What the server said that it takes.
    pub(crate) methods: Option<MethodSet>,
    /// What was accepted, and the server wanted more.
    pub(crate) partial: Vec<String>,
    /// The methods that something was offered for.
    pub(crate) tried: Vec<&'static str>,
    /// The password was refused: it isn't tried as the answer to a question as well, or accounts
    /// get locked.
    pub(crate) password_refused: bool,
    /// Methods by which the password was accepted, and the server wanted more: it isn't given twice
    /// by one.
    pub(crate) given: Vec<Method>,
    /// A passphrase was asked for meanwhile.
    pub(crate) asked: bool,
    /// Keys that the server's patience didn't last for.
    pub(crate) left: Vec<String>,
}

/// What came of a method.
pub(crate) enum Outcome {
    /// The login succeeded.
    In,
    /// The server took it and wants another method as well.
    Partial,
    /// It didn't.
    Out,
}

impl Attempts {
    /// Keeps in mind that something is offered for a method.
    pub(crate) fn tries(&mut self, method: &'static str) {
        if !self.tried.contains(&method) {
            self.tried.push(method);
        }
    }

    /// Whether the server takes a method, as far as it has said.
    pub(crate) fn takes(&self, method: Method) -> bool {
        let kind = match method {
            Method::PublicKey => MethodKind::PublicKey,
            Method::KeyboardInteractive => MethodKind::KeyboardInteractive,
            Method::Password => MethodKind::Password,
        };
        self.methods.as_ref().is_none_or(|methods| methods.contains(&kind))
    }

    /// Takes a result in.
    pub(crate) fn note(
        &mut self,
        key: Option<&Candidate>,
        result: Result<AuthResult, String>,
    ) -> Outcome {
        match result {
            Ok(AuthResult::Success) => return Outcome::In,
            Ok(AuthResult::Failure { remaining_methods, partial_success }) => {
                // The end of the connection arrives as a failure with nothing left.
                if !remaining_methods.is_empty() {
                    self.methods = Some(remaining_methods);
                }
                if partial_success {
                    let what = key.map(|key| key.label.clone());
                    self.partial.push(what.unwrap_or_else(|| {
                        self.tried.last().copied().unwrap_or("none").to_owned()
                    }));
                    return Outcome::Partial;
                }
                self.refused.extend(key.map(|key| key.label.clone()));
            }
            Err(problem) => self.notes.push(match key {
                Some(key) => format!("{}: {problem}", key.label),
                None => problem,
            }),
        }
        Outcome::Out
    }

    /// The message of a login that failed.
    pub(crate) fn told(self, config: &HostConfig, farewell: &Farewell) -> String {
        let offered = match self.refused.len() {
            0 if !self.partial.is_empty() => "no other key could be used".to_owned(),
            0 if self.tried.contains(&"publickey") => "no key could be used".to_owned(),
            0 => "no key could be offered".to_owned(),
            n => format!(
                "{n} key{} refused: {}",
                if n == 1 { " was" } else { "s were" },
                self.refused.join(", ")
            ),
        };
        let tried = match self.tried.as_slice() {
            [] => "no method could be tried".to_owned(),
            [one] => format!("method tried: {one}"),
            more => format!("methods tried: {}", more.join(", ")),
        };
        let mut message = format!("login as {} failed; {tried}; {offered}", config.user);
        if !self.left.is_empty() {
            message.push_str(&format!(
                "; never offered, because the server ended the login before: {}",
                self.left.join(", ")
            ));
        }
        if self.password_refused {
            message.push_str("; the password was refused");
        }
        if !self.partial.is_empty() {
            message.push_str(&format!(
                "; {} was accepted, and the server wants another method as well",
                self.partial.join(", ")
            ));
        }
        if let Some(methods) = &self.methods {
            let names: Vec<String> = methods.iter().map(String::from).collect();
            message.push_str(&format!("; the server takes: {}", names.join(", ")));
        }
        let has = |way: &&&str| {
            let methods = self.methods.iter().flat_map(|methods| methods.iter());
            methods.map(String::from).any(|method| method == ***way)
        };
        if let Some(way) = config.other_ways.iter().find(has) {
            message.push_str(&format!(
                "; the ssh_config has {way} as well, which quorate does not speak"
            ));
        }
        if !self.notes.is_empty() {
            message.push_str(&format!("; not used: {}", self.notes.join(", ")));
        }
        let said = farewell.text();
        if !said.is_empty() {
            message.push_str(&format!("; {said}"));
        }
        message
    }
}
