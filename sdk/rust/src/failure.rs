//! The error type of commands and strategies.
use core::fmt;
use quorate_contract::{ErrorExtra, Remedy, latest};

/// The reason why a run failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// A machine-readable code: `exit`, `usage`, …
    pub code: String,
    /// A description for the operator.
    pub message: String,
    /// The details of a failed call to the host. [`Failure::details`] also has the remedy.
    pub extra: Box<ErrorExtra>,
}

impl Failure {
    /// Creates a failure from a code and a message.
    pub fn new(code: impl Into<String>, message: impl Into<String>) -> Self {
        Self { code: code.into(), message: message.into(), extra: Box::default() }
    }

    /// Creates the failure for invalid arguments: code `usage`.
    pub fn usage(message: impl Into<String>) -> Self {
        Self::new("usage", message)
    }

    /// Creates the failure for a stage that the command cannot run: code `unknown-stage`.
    pub fn unknown_stage(name: &str) -> Self {
        Self::new("unknown-stage", format!("the command has no code for the stage '{name}'"))
            .with_remedy(Remedy::NewJob)
    }

    /// Returns the details as the host gets them, with the remedy and the argument at fault.
    pub fn details(&self) -> latest::ErrorExtra {
        (*self.extra).clone().into()
    }

    /// Sets the step that the host advises at the end of the job.
    #[must_use]
    pub fn with_remedy(mut self, remedy: Remedy) -> Self {
        *self.extra = latest::ErrorExtra { remedy: Some(remedy), ..self.details() }.into();
        self
    }

    /// Names the argument at fault, so that the host can show where its value came from.
    #[must_use]
    pub fn for_argument(mut self, name: &str) -> Self {
        *self.extra = latest::ErrorExtra { argument: Some(name.into()), ..self.details() }.into();
        self
    }

    /// Names the value of a repeated argument that is at fault. Of `KEY=VALUE`, the key is enough.
    #[must_use]
    pub fn for_value(mut self, name: &str, value: &str) -> Self {
        *self.extra = latest::ErrorExtra { value: Some(value.into()), ..self.details() }.into();
        self.for_argument(name)
    }

    /// Prefixes the message with context.
    #[must_use]
    pub fn because(mut self, what: impl fmt::Display) -> Self {
        self.message = format!("{what}: {}", self.message);
        self
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl core::error::Error for Failure {}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn advice_adds_up_and_survives_a_new_message() {
        let failure = Failure::usage("no").with_remedy(Remedy::NewJob).for_value("set", "a");
        let failure = Failure { message: "never".into(), ..failure };
        let document = json!({"remedy": "new-job", "argument": "set", "value": "a"});
        assert_eq!(json!(failure.extra), document);
    }
}
