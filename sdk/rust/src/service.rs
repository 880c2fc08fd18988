//! The argument `--service`: the command line that stops and starts Cassandra.
use crate::{
    Args, Argument, ArgumentKind, ArgumentRole, ArgumentValue, Failure, argument, words::split,
};

const DEFAULT: &str = "service cassandra {verb}";
const VERB: &str = "{verb}";

/// The command line that stops and starts Cassandra. A cluster's saved `service` fills it in.
/// A command that uses [`ServiceControl`](crate::ServiceControl) gets this argument from quorate.
///
/// As a field of [`Arguments`](trait@crate::Arguments), it may have any name. A manifest with
/// `programs` must list `service`, the default's program.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServiceCommand(Vec<String>);

impl ServiceCommand {
    /// Describes `--service` for the manifest.
    pub fn argument() -> Argument {
        Self::describe("service", "Command to control Cassandra; {verb} becomes stop or start")
    }

    /// Reads `--service`.
    ///
    /// # Errors
    /// Code `usage`: a quote is not closed, or `{verb}` is missing.
    pub fn from_args(args: &Args) -> Result<Self, Failure> {
        Self::read(args, "service")
    }

    /// Returns the program and its arguments for a verb.
    pub fn argv(&self, verb: &str) -> Vec<String> {
        self.0.iter().map(|word| word.replace(VERB, verb)).collect()
    }
}

impl ArgumentValue for ServiceCommand {
    fn describe(name: &str, help: &str) -> Argument {
        let default = Some(DEFAULT.into());
        Argument { default, program: true, ..argument(name, ArgumentKind::Text, help) }
            .with_role(ArgumentRole::Service)
    }

    fn read(args: &Args, name: &str) -> Result<Self, Failure> {
        let line = args.text(name)?.unwrap_or(DEFAULT);
        let words = split(line).map_err(|what| {
            Failure::usage(format!("--{name} '{line}': {what}")).for_argument(name)
        })?;
        if !words.iter().any(|word| word.contains(VERB)) {
            return Err(Failure::usage(format!(
                "--{name} '{line}' must contain {VERB}, which is replaced by stop or start"
            ))
            .for_argument(name));
        }
        Ok(Self(words))
    }
}
