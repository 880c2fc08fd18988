//! The argument `--service`: the command line that stops and starts Cassandra.
use crate::{
    Args, Argument, ArgumentKind, ArgumentValue, Condition, Failure, Host, Node, OnLost, Shell,
    argument, words::split,
};

const DEFAULT: &str = "service cassandra {verb}";
const VERB: &str = "{verb}";
/// The time for which Cassandra may still answer after its service has stopped.
const STOP_MS: u64 = 120_000;

/// The command line that stops and starts Cassandra. A cluster's saved `service` fills it in.
///
/// As a field of [`Arguments`](trait@crate::Arguments), it must be named `service`. A manifest with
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
        let line = args.text("service")?.unwrap_or(DEFAULT);
        let words =
            split(line).map_err(|what| Failure::usage(format!("--service '{line}': {what}")))?;
        if !words.iter().any(|word| word.contains(VERB)) {
            return Err(Failure::usage(format!(
                "--service '{line}' must contain {VERB}, which is replaced by stop or start"
            )));
        }
        Ok(Self(words))
    }

    /// Returns the program and its arguments for a verb.
    pub fn argv(&self, verb: &str) -> Vec<String> {
        self.0.iter().map(|word| word.replace(VERB, verb)).collect()
    }

    /// Checks that the login can stop and start the service. Call it before a drain.
    ///
    /// # Errors
    /// Code `service`: the stop or the start is certain to fail.
    pub fn check<H: Host>(&self, node: &Node<H>) -> Result<(), Failure> {
        node.wait(Condition::ServiceControllable {}, None).map(drop)
    }

    /// Stops the service, and waits up to two minutes for Cassandra to end. A nodetool inside
    /// Cassandra's container cannot confirm that, so a timeout is only a warning: give the command
    /// the gate `new-process`.
    ///
    /// # Errors
    /// The service's command fails, or the node cannot be reached.
    pub fn stop<H: Host + Shell>(&self, node: &Node<H>) -> Result<(), Failure> {
        node.shell(self.argv("stop")).on_lost(OnLost::Again).check()?;
        match node.wait(Condition::Stopped {}, Some(STOP_MS)) {
            Err(failure) if failure.code == "timed-out" => {
                node.warn("cannot confirm that Cassandra has stopped");
                Ok(())
            }
            waited => waited.map(drop),
        }
    }

    /// Starts the service.
    ///
    /// # Errors
    /// The service's command fails, or the node cannot be reached.
    pub fn start<H: Host + Shell>(&self, node: &Node<H>) -> Result<(), Failure> {
        node.shell(self.argv("start")).on_lost(OnLost::Again).check().map(drop)
    }
}

impl ArgumentValue for ServiceCommand {
    fn describe(name: &str, help: &str) -> Argument {
        let default = Some(DEFAULT.into());
        Argument { default, program: true, ..argument(name, ArgumentKind::Text, help) }
    }

    fn read(args: &Args, name: &str) -> Result<Self, Failure> {
        if name != "service" {
            return Err(Failure::usage(format!("the argument {name} must be named service")));
        }
        Self::from_args(args)
    }
}
