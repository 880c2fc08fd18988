//! Cassandra's service on a node: how commands take it down and bring it up again.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod block;
mod start_check;
#[cfg(not(target_family = "wasm"))]
pub mod testing;

pub use block::ServiceBlock;
pub use quorate_sdk::words::split;
pub use start_check::check_may_start;

use quorate_sdk::{
    Args, Argument, Condition, Failure, Finished, Host, Node, NodeFacts, NodeFactsExt, Nodetool,
    OnLost, PeerScript, ServiceCommand, Shell,
};

/// Closes clients' connections at once; a drain of 5.0 first refuses requests on them for a tenth
/// of a second.
const CLOSE: [&str; 2] = ["disablebinary", "--force"];
/// The first release with `--force`; in those before, a drain closes the connections at once.
const CLOSE_SINCE: u32 = 5;
/// How long a Cassandra may still answer after its service was told to stop.
const STOP_MS: u64 = 120_000;
/// How long one wait for the stop lasts before the node is asked what still answers.
const STOP_STEP_MS: u64 = 5_000;
/// Words by which systemd, init scripts and the kernel refuse a login, in lower case.
const DENIALS: [&str; 6] = [
    "access denied",
    "authentication required",
    "permission denied",
    "not permitted",
    "be root",
    "as root",
];

/// The code of a failure that another `--service`, or `--sudo`, can fix.
pub const REFUSED: &str = "service";

/// The argument `--service`, split into words.
#[derive(Clone)]
pub struct Service(ServiceCommand);

impl From<ServiceCommand> for Service {
    fn from(command: ServiceCommand) -> Self {
        Self(command)
    }
}

impl Service {
    /// What `--help` says of it.
    pub fn argument() -> Argument {
        ServiceCommand::argument()
    }

    /// Reads it from a command's arguments.
    ///
    /// # Errors
    /// A quote that isn't closed, or no `{verb}`.
    pub fn read(args: &Args) -> Result<Self, Failure> {
        ServiceCommand::from_args(args).map(Self)
    }

    /// How it is told this: `stop` or `start`.
    pub fn argv(&self, verb: &str) -> Vec<String> {
        self.0.argv(verb)
    }

    /// Checks that this login can stop and start the service on the node: the program exists, the
    /// login may run it, and the unit or init script exists. Changes nothing.
    ///
    /// The host makes the check, with the job's `--service`, so a command needs no grant for it.
    ///
    /// # Errors
    /// The stop or the start is certain to fail (code [`REFUSED`]), or the node can't be reached.
    pub fn check<H: Host>(&self, node: &Node<H>) -> Result<(), Failure> {
        match node.host().wait(&Condition::ServiceControllable {}, None) {
            Ok(_) => Ok(()),
            Err(error) if error.code == REFUSED => Err(error.into()),
            Err(error) if error.code == "invalid" => {
                node.warn("this quorate is too old to check the service before it is stopped");
                Ok(())
            }
            Err(error) => Err(Failure::from(error).because("cannot check the service")),
        }
    }

    /// Checks the service, stops the node's Cassandra, and verifies that it is gone. A node that is
    /// up is drained first if `drains` says so. A stop that fails is only logged if Cassandra is
    /// gone all the same, so that the caller starts it again.
    ///
    /// # Errors
    /// The step that failed. After the drain, the message says that the node is drained.
    pub fn take_down<H: Host + Nodetool + Shell>(
        &self,
        node: &Node<H>,
        drains: bool,
    ) -> Result<(), Failure> {
        self.check(node)?;
        if !(drains && node.facts().is_up()) {
            return self.stop(node, false);
        }
        drain(node)?;
        let what = "Cassandra is drained on this node and serves no requests until it is restarted";
        self.stop(node, true).map_err(|failure| failure.because(what))
    }

    fn stop<H: Host + Shell>(&self, node: &Node<H>, drained: bool) -> Result<(), Failure> {
        let is_up = drained || node.facts().is_up();
        node.progress(if is_up { "stopping" } else { "making sure that no old process runs" });
        let line = self.argv("stop").join(" ");
        // A service that is told twice to stop, or to start, does it once: what got lost may be
        // repeated.
        let stopped = node.shell(self.argv("stop")).on_lost(OnLost::Again).finish()?;
        if stopped.succeeded() {
            return verify_stop(node, &line, drained);
        }
        let what = stopped.describe();
        if !node.facts().is_up() {
            // A node that an earlier attempt drained is down too, and its process still runs.
            let mode = node.refresh().ok().and_then(|facts| facts.live?.mode);
            if mode.as_deref() != Some("DRAINED") {
                node.warn(&format!(
                    "the node was already down, and stopping its service failed: {what}"
                ));
                return Ok(());
            }
        } else if node.wait(Condition::Stopped {}, Some(0)).is_ok() {
            node.warn(&format!("Cassandra has stopped, although {line} failed: {what}"));
            return Ok(());
        }
        Err(failed(&line, &stopped))
    }

    /// Starts the node's Cassandra; one that runs goes on.
    ///
    /// # Errors
    /// The start's, with the words that Cassandra is stopped.
    pub fn bring_up<H: Host + Shell>(&self, node: &Node<H>) -> Result<(), Failure> {
        node.progress("starting");
        let start = node.shell(self.argv("start")).on_lost(OnLost::Again);
        let failure = match start.finish() {
            Ok(started) if started.succeeded() => return Ok(()),
            Ok(started) => failed(&self.argv("start").join(" "), &started),
            Err(failure) => failure,
        };
        Err(failure.because("Cassandra is stopped on this node"))
    }

    /// Stops a Cassandra that may run, be half started or be dead, without a drain. Some services
    /// refuse to stop what is dead, so what counts is that no Cassandra answers afterwards.
    ///
    /// # Errors
    /// The node can't be reached, or its Cassandra still answers after two minutes.
    pub fn halt<H: Host + Shell>(&self, node: &Node<H>) -> Result<(), Failure> {
        let stopped = self.send_stop(node)?;
        self.await_stop(node, &stopped)
    }

    /// Like [`halt`](Self::halt), for a node whose nodetool may be unable to run. If nodetool does
    /// not confirm the stop soon, `is_gone` may: it returns `true` if no Cassandra process exists.
    ///
    /// # Errors
    /// Those of `halt` and of `is_gone`.
    pub fn halt_or_confirm<H: Host + Shell>(
        &self,
        node: &Node<H>,
        is_gone: impl FnOnce() -> Result<bool, Failure>,
    ) -> Result<(), Failure> {
        let stopped = self.send_stop(node)?;
        if node.wait(Condition::Stopped {}, Some(STOP_STEP_MS)).is_ok() || is_gone()? {
            return Ok(());
        }
        self.await_stop(node, &stopped)
    }

    /// Keeps the service from starting at boot. The manifest must name the program `systemctl`.
    ///
    /// # Errors
    /// `systemctl` fails, or `--service` is the operator's own program.
    pub fn disable<H: Host + Shell>(&self, node: &Node<H>) -> Result<(), Failure> {
        self.run_systemctl(node, "disable")
    }

    /// Makes the service start at boot. The manifest must name the program `systemctl`.
    ///
    /// # Errors
    /// Those of [`disable`](Self::disable).
    pub fn enable<H: Host + Shell>(&self, node: &Node<H>) -> Result<(), Failure> {
        self.run_systemctl(node, "enable")
    }

    /// Returns whether the service starts at boot on the node with this key. Returns `None` if
    /// systemd does not decide that.
    ///
    /// # Errors
    /// The node can't be reached.
    pub fn is_enabled_on<H: Host + PeerScript>(
        &self,
        node: &Node<H>,
        key: &str,
    ) -> Result<Option<bool>, Failure> {
        let Some(mut argv) = self.systemctl_argv("is-enabled") else { return Ok(None) };
        // The query needs no privilege, and a sudo rule may allow only the stop and the start.
        let program = argv.iter().position(|word| word != "sudo" && !word.starts_with('-'));
        if let Some(program) = program.filter(|at| argv[*at].ends_with("systemctl")) {
            argv.drain(..program);
        }
        let query = node.peer_script(key, "#!/bin/sh\nexec \"$@\"\n", argv);
        Ok(match query.finish()?.stdout.last_line().as_deref() {
            Some("enabled") => Some(true),
            Some("disabled") => Some(false),
            _ => None,
        })
    }

    fn run_systemctl<H: Host + Shell>(&self, node: &Node<H>, verb: &str) -> Result<(), Failure> {
        let unknown = || Failure::new(REFUSED, "--service uses neither systemctl nor service");
        let argv = self.systemctl_argv(verb).ok_or_else(unknown)?;
        node.shell(argv).on_lost(OnLost::Again).internal().check().map(drop)
    }

    /// Returns `None` for an operator's own program, which need only know `stop` and `start`.
    fn systemctl_argv(&self, verb: &str) -> Option<Vec<String>> {
        let argv = self.argv(verb);
        let words: Vec<_> = argv.iter().map(String::as_str).collect();
        match words[..] {
            [ref prefix @ .., "service" | "/sbin/service" | "/usr/sbin/service", name, last]
                if last == verb =>
            {
                Some(prefix.iter().chain(&["systemctl", verb, name]).map(|&it| it.into()).collect())
            }
            _ => words
                .iter()
                .any(|word| word.rsplit('/').next() == Some("systemctl"))
                .then_some(argv),
        }
    }

    fn send_stop<H: Host + Shell>(&self, node: &Node<H>) -> Result<Finished, Failure> {
        node.progress("stopping");
        let stopped = node.shell(self.argv("stop")).on_lost(OnLost::Again).finish()?;
        if !stopped.succeeded() {
            node.warn(&format!("stopping the service failed: {}", stopped.describe()));
        }
        Ok(stopped)
    }

    fn await_stop<H: Host>(&self, node: &Node<H>, stopped: &Finished) -> Result<(), Failure> {
        match node.wait(Condition::Stopped {}, Some(STOP_MS)) {
            Err(failure) if !stopped.succeeded() => {
                Err(failure.because(failed(&self.argv("stop").join(" "), stopped)))
            }
            waited => waited.map(drop),
        }
    }
}

/// Waits until the process is gone, after a stop that reported success. Fails only if the old
/// process certainly still runs.
fn verify_stop<H: Host>(node: &Node<H>, line: &str, drained: bool) -> Result<(), Failure> {
    for _ in 0..STOP_MS / STOP_STEP_MS {
        let unconfirmed = match node.wait(Condition::Stopped {}, Some(STOP_STEP_MS)) {
            Err(failure) if failure.code == "timed-out" => failure,
            waited => return waited.map(drop),
        };
        // A nodetool that runs in Cassandra's container is gone with it, and never says "stopped".
        let Ok(facts) = node.refresh() else {
            node.warn(&format!("Cassandra no longer answers, but may still run: {unconfirmed}"));
            return Ok(());
        };
        // A drained process never serves again: a supervisor has started a new one.
        if drained && facts.live.is_some_and(|live| live.serving == Some(true)) {
            return Ok(());
        }
    }
    let message = format!(
        "{line} reported success, but Cassandra still runs after {} s. If it was started by hand \
         or by another service, stop it that way, or name that service with --service",
        STOP_MS / 1000
    );
    Err(Failure::new(REFUSED, message))
}

/// Describes a stop or start that failed, with the fix if the login wasn't allowed to run it.
fn failed(line: &str, finished: &Finished) -> Failure {
    let what = finished.describe();
    let lower = what.to_lowercase();
    if DENIALS.iter().any(|denial| lower.contains(denial)) {
        let hint = "this account may not control the service: try --sudo";
        return Failure::new(REFUSED, format!("{line}: {what} ({hint})"));
    }
    Failure::new("exit", format!("{line}: {what}"))
}

/// Whether a node's drain would refuse requests on connections that it still holds open.
fn refuses_while_draining(facts: &NodeFacts) -> bool {
    let major = facts.version.as_deref().and_then(|version| version.split('.').next());
    major.and_then(|major| major.parse().ok()).is_some_and(|major: u32| major >= CLOSE_SINCE)
}

/// Takes a node out of service: clients' connections first, where that spares them refusals.
///
/// # Errors
/// The drain's. Clients can connect to the node again then, or the message says that they may not.
pub fn drain<H: Host + Nodetool>(node: &Node<H>) -> Result<(), Failure> {
    let close = refuses_while_draining(node.facts());
    if close {
        node.progress("closing client connections");
        if let Err(failure) = node.nodetool(CLOSE).check() {
            node.warn(&format!("cannot close client connections before the drain: {failure}"));
        }
    }
    node.progress("draining");
    let Err(failure) = node.nodetool(["drain"]).check() else {
        return Ok(());
    };
    if !close {
        return Err(failure);
    }
    // Also where closing failed: it may have come about all the same.
    node.progress("accepting client connections again");
    Err(match node.nodetool(["enablebinary"]).check() {
        Ok(_) => failure,
        Err(closed) => failure.because(format!("clients may be unable to connect ({closed})")),
    })
}

quorate_sdk::instantiate![
    Service::bring_up::<Real>,
    Service::check::<Real>,
    Service::halt::<Real>,
    Service::is_enabled_on::<Real>,
    Service::take_down::<Real>,
    check_may_start as fn(&Node<Real>) -> _,
];

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::testing::args;

    #[test]
    fn disables_only_through_systemctl() {
        for (template, expected) in [
            ("sudo -n service c4 {verb}", Some("sudo -n systemctl disable c4")),
            ("/bin/systemctl --user {verb} c", Some("/bin/systemctl --user disable c")),
            ("docker {verb} cassandra", None),
        ] {
            let service = Service::read(&args([("service", template.into())])).unwrap();
            assert_eq!(
                service.systemctl_argv("disable").map(|it| it.join(" ")).as_deref(),
                expected
            );
        }
    }
}
