//! The operator's own health checks: their definitions, and the names that `--gate` takes.
use crate::{PrometheusQuery, SecretReference, WebAddress, check_job_id};
use quorate_schedule::{Gate, UnknownGate};
use serde::{Deserialize, Serialize};
use std::{fmt, str::FromStr};

/// The setting with a cluster's own health checks, each `NAME=DEFINITION`.
pub const HEALTH_CHECK_SETTING: &str = "health-check";

/// The word before a saved definition that applies only to jobs that name it in `--gate`.
const ON_REQUEST: &str = "on-request";

/// The word that begins a query, in place of a command's name.
const PROMETHEUS: &str = "prometheus";

const MAX_DEFINITION_BYTES: usize = 4096;

/// The limit of checks in a request, and in a cluster.
const MAX_CHECKS: usize = 20;

/// The way in which a check judges the nodes.
#[derive(Clone, Debug, PartialEq)]
pub enum CheckSource {
    /// A command of quorate that only reads. It fails by a finding or a failed node.
    Command {
        /// The command's name.
        name: String,
        /// Its arguments, as on a command line.
        words: Vec<String>,
    },
    /// A query with a limit.
    Prometheus(PrometheusQuery),
}

/// One of the operator's own health checks. It is stored as it was typed.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct HealthCheck {
    /// Its name, for `--gate`, `--no-gate` and messages.
    pub name: String,
    /// If it is saved, it applies only to jobs that name it.
    pub is_on_request: bool,
    /// The way in which it judges.
    pub source: CheckSource,
    text: String,
}

fn is_built_in(name: &str) -> bool {
    Gate::ALWAYS.iter().chain(&Gate::OPTIONAL).any(|gate| gate.name() == name)
}

/// Returns the text after its first word, if that is `word`.
fn after_word<'a>(text: &'a str, word: &str) -> Option<&'a str> {
    let rest = text.strip_prefix(word)?;
    (rest.is_empty() || rest.starts_with(char::is_whitespace)).then(|| rest.trim_start())
}

/// Returns the first character outside quotes that only a shell would act on.
fn shell_operator(line: &str) -> Option<char> {
    let (mut quote, mut characters) = (None, line.chars());
    while let Some(character) = characters.next() {
        match (quote, character) {
            (None | Some('"'), '\\') => _ = characters.next(),
            (None, '\'' | '"') => quote = Some(character),
            (None, '|' | '&' | ';' | '<' | '>' | '$' | '`') => return Some(character),
            _ if quote == Some(character) => quote = None,
            _ => {}
        }
    }
    None
}

impl FromStr for HealthCheck {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text.len() > MAX_DEFINITION_BYTES {
            return Err(format!("a definition may have {MAX_DEFINITION_BYTES} bytes"));
        }
        let usage = "expected NAME=COMMAND, or NAME=prometheus QUERY < LIMIT";
        let (name, definition) = text.split_once('=').ok_or(usage)?;
        let (name, definition) = (name.trim(), definition.trim());
        check_job_id(name).map_err(|why| format!("{usage}; invalid name before `=`: {why}"))?;
        if is_built_in(name) {
            return Err(format!("{name} is the name of a built-in health check"));
        }
        let requested = after_word(definition, ON_REQUEST);
        let line = requested.unwrap_or(definition);
        let source = match after_word(line, PROMETHEUS) {
            Some(query) => CheckSource::Prometheus(query.parse()?),
            None => {
                let mut words = shlex::split(line).ok_or("a quote is not closed")?.into_iter();
                let command = words.next().ok_or(usage)?;
                check_job_id(&command).map_err(|_| {
                    "expected a command of quorate after `=`; for a program on the nodes, write \
                     NAME=run -- PROGRAM"
                })?;
                // Otherwise the rest of a pipeline is ignored, and the check passes.
                if let Some(operator) = shell_operator(line) {
                    return Err(format!(
                        "no shell reads the {operator} in this check; for a shell line, write \
                         {name}=run --command 'LINE'"
                    ));
                }
                CheckSource::Command { name: command, words: words.collect() }
            }
        };
        let text = format!("{name}={definition}");
        Ok(Self { name: name.into(), is_on_request: requested.is_some(), source, text })
    }
}

impl fmt::Display for HealthCheck {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl TryFrom<String> for HealthCheck {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<HealthCheck> for String {
    fn from(check: HealthCheck) -> Self {
        check.text
    }
}

/// A value of `--gate`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GateChoice {
    /// One of quorate's health checks.
    BuiltIn(Gate),
    /// The name of a saved check, or of a command with the role `health-check`.
    Named(String),
}

impl FromStr for GateChoice {
    type Err = UnknownGate;

    fn from_str(text: &str) -> Result<Self, UnknownGate> {
        match text.parse() {
            Err(_) if check_job_id(text).is_ok() && !is_built_in(text) => {
                Ok(Self::Named(text.into()))
            }
            parsed => parsed.map(Self::BuiltIn),
        }
    }
}

/// The settings of a request's own health checks.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields, default)]
pub struct CheckSettings {
    /// The request's own definitions. All apply.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub given: Vec<HealthCheck>,
    /// The named cluster's definitions. They are separate because `continue` reads them again.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub saved: Vec<HealthCheck>,
    /// The names in `--gate` that are not built in.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub requested: Vec<String>,
    /// The address of Prometheus, without a login.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub prometheus_url: Option<String>,
    /// The source of `USER:PASSWORD`, or of a bearer token.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub prometheus_login: Option<SecretReference>,
}

impl CheckSettings {
    /// Returns the definition of this name. The request's own hides a saved one.
    pub fn find(&self, name: &str) -> Option<&HealthCheck> {
        self.given.iter().chain(&self.saved).find(|check| check.name == name)
    }

    /// Returns the names that the request itself has asked for.
    pub fn explicit_names(&self) -> impl Iterator<Item = &str> {
        let given = self.given.iter().map(|check| &check.name);
        given.chain(&self.requested).map(String::as_str)
    }

    /// Checks what the parser of a single definition cannot.
    pub(crate) fn validate(&self) -> Result<(), String> {
        for checks in [&self.given, &self.saved] {
            if checks.len() > MAX_CHECKS {
                return Err(format!("--health-check: the maximum is {MAX_CHECKS} checks"));
            }
            let is_repeated =
                |check: &&HealthCheck| checks.iter().filter(|it| it.name == check.name).count() > 1;
            if let Some(check) = checks.iter().find(is_repeated) {
                return Err(format!("--health-check: {} is defined twice", check.name));
            }
        }
        let Some(url) = &self.prometheus_url else { return Ok(()) };
        WebAddress::new(url).map_err(|why| format!("--prometheus-url: {why}"))?;
        if url.contains(['@', '?', '#']) {
            return Err("--prometheus-url: the URL is stored, so it cannot have a login or a \
                        query; use --prometheus-login-from"
                .into());
        }
        Ok(())
    }
}

impl crate::Spec {
    /// Stores the values of `--gate`.
    pub fn set_gates(&mut self, choices: impl IntoIterator<Item = GateChoice>) {
        for choice in choices {
            match choice {
                GateChoice::BuiltIn(gate) => self.gates.push(gate),
                GateChoice::Named(name) => self.checks.requested.push(name),
            }
        }
    }

    /// Returns the values of `--gate`, as they are typed.
    pub fn gate_texts(&self) -> Vec<String> {
        self.gates.iter().map(Gate::to_string).chain(self.checks.requested.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn definition_is_split_like_a_command_line() {
        let check: HealthCheck =
            " disk = on-request run --command 'df | grep a=b'".parse().unwrap();
        let words = ["--command", "df | grep a=b"].map(String::from).into();
        assert_eq!(check.source, CheckSource::Command { name: "run".into(), words });
        assert!(check.is_on_request && check.name == "disk");
        assert_eq!(check.to_string().parse(), Ok(check));
        assert!(r#"a=run -- grep "it's \" |" \; 'x\' b"#.parse::<HealthCheck>().is_ok());
    }

    #[test]
    fn invalid_definition_names_its_fault() {
        for (text, why) in [
            ("run -- true", "NAME=COMMAND"),
            ("run --command a=b", "invalid name"),
            ("disk=", "NAME=COMMAND"),
            ("disk=on-request", "NAME=COMMAND"),
            ("disk=/usr/bin/check", "NAME=run -- PROGRAM"),
            ("disk=run 'a", "not closed"),
            ("disk=run -- df|grep ok", "reads the |"),
            ("disk=run -- test 'a' && false", "reads the &"),
            ("disk=run -- test -n $A", "reads the $"),
            ("latency=run -- true", "built-in"),
            ("p99=prometheus up", "LIMIT"),
        ] {
            assert!(text.parse::<HealthCheck>().unwrap_err().contains(why), "{text}");
        }
    }

    #[test]
    fn built_in_gate_without_its_limit_is_no_name() {
        assert_eq!("mine".parse(), Ok(GateChoice::Named("mine".into())));
        assert_eq!("new-process".parse(), Ok(GateChoice::BuiltIn(Gate::NewProcess)));
        for text in ["hints", "latency", "mine<3", "../mine"] {
            assert!(text.parse::<GateChoice>().is_err(), "{text}");
        }
    }

    #[test]
    fn url_with_a_login_is_refused_without_echo() {
        let prometheus_url = Some("https://ann:hunter2@metrics".to_owned());
        let error = CheckSettings { prometheus_url, ..CheckSettings::default() }.validate();
        assert!(error.is_err_and(|why| why.contains("login-from") && !why.contains("hunter2")));
    }
}
