//! A start that may fail, for commands that take their change back then.
use crate::{Paths, paths::look};
use quorate_sdk::{Condition, Failure, Healthy, Host, Node, OnLost, Script, Shell, WaitResult};
use quorate_service::Service;

/// The least time between two looks at a starting node. Later looks lie further apart.
const LOOK_MS: u64 = 15_000;
/// How long a service may work after its start command until it has a JVM.
const LAUNCH_MS: u64 = 60_000;
/// What `CassandraDaemon.activate` logs before it ends the process.
const GAVE_UP: &str = "Exception encountered during startup";

/// How a start ended.
#[derive(Clone, Debug, PartialEq)]
pub enum Started {
    /// Every gate of the node holds.
    Healthy(WaitResult),
    /// The start command failed, Cassandra ended, or the node wasn't healthy in time. Its Cassandra
    /// may run. The message has the log's last ERROR, if that line is of this start.
    Not(Failure),
}

/// How many of the wanted milliseconds a start gets. The host begins nothing after `--timeout`, so
/// two starts and their stops have to fit into it.
pub fn start_limit_ms<H: Host>(node: &Node<H>, wanted_ms: u64) -> u64 {
    node.context().timeout_ms.map_or(wanted_ms, |timeout| wanted_ms.min(timeout.div_ceil(3)))
}

/// Starts a stopped Cassandra, and waits until the node is healthy or the process has ended. The
/// start command and the wait each have [`start_limit_ms`].
///
/// # Errors
/// Nothing is known of the node, since it can't be reached, say. That is no reason to take a change
/// back.
pub fn try_start<H: Host + Script + Shell>(
    node: &Node<H>,
    service: &Service,
    paths: &Paths,
    wanted_ms: u64,
) -> Result<Started, Failure> {
    let limit_ms = start_limit_ms(node, wanted_ms);
    let watch = Watch { node, paths, old_error: paths.last_error(node) };
    node.progress("starting");
    let start = node.shell(service.argv("start")).on_lost(OnLost::Again).timeout_ms(Some(limit_ms));
    match start.check().and_then(|_| watch.until_healthy(limit_ms)) {
        Ok(healthy) => Ok(Started::Healthy(healthy)),
        Err(mut failure) if matches!(failure.code.as_str(), "exit" | "timed-out") => {
            // The host quotes the log itself if it has noticed the end first.
            if let Some(line) = watch.new_error().filter(|line| !failure.message.contains(line)) {
                failure.message = format!("the log says \"{line}\" ({failure})");
            }
            Ok(Started::Not(failure))
        }
        Err(failure) => Err(failure),
    }
}

struct Watch<'a, H> {
    node: &'a Node<H>,
    paths: &'a Paths,
    /// What [`Paths::last_error`] told before the start.
    old_error: Option<String>,
}

impl<H: Host + Script> Watch<'_, H> {
    /// Adds up its waits and reads no clock: the time in which quorate didn't run mustn't count.
    fn until_healthy(&self, limit_ms: u64) -> Result<WaitResult, Failure> {
        let node = self.node;
        node.progress("waiting until healthy");
        let (mut waited_ms, mut was_gone) = (0, false);
        loop {
            let slice_ms = LOOK_MS.max(waited_ms / 2).min(limit_ms - waited_ms);
            let failure = match node.wait(Healthy, Some(slice_ms)) {
                Ok(end) => return Ok(WaitResult { waited_ms: waited_ms + end.waited_ms, ..end }),
                Err(failure) if failure.code == "timed-out" => failure,
                Err(failure) => return Err(failure),
            };
            if waited_ms + slice_ms == limit_ms {
                let before = format!("not healthy for {} s, and then", waited_ms / 1000);
                return Err(if waited_ms == 0 { failure } else { failure.because(before) });
            }
            waited_ms += slice_ms;
            // An action voids the round that is under way, so a node that answers gets none.
            let is_silent = node.wait(Condition::Stopped {}, Some(0)).is_ok();
            let gave_up = is_silent && self.new_error().is_some_and(|line| line.contains(GAVE_UP));
            let is_gone = is_silent && !gave_up && self.has_no_process();
            if gave_up || (is_gone && was_gone && waited_ms >= LAUNCH_MS) {
                return Err(Failure::new("exit", "Cassandra exited during startup"));
            }
            was_gone = is_gone;
        }
    }

    fn new_error(&self) -> Option<String> {
        let old = self.old_error.as_ref()?;
        self.paths.last_error(self.node).filter(|line| !line.is_empty() && line != old)
    }

    /// A JVM that refuses an option logs nothing. The service's `status` doesn't help: systemd
    /// shows the init script of Cassandra's packages as active when the process is long gone.
    fn has_no_process(&self) -> bool {
        let told = look(self.node, "looking for Cassandra's process", ["process"]);
        told.is_ok_and(|told| told.trim() == "none")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::{
        CallError, RunContext,
        testing::{Reply, Scripted, args, exit, facts, ok, printed},
    };

    type Calls = Vec<(&'static str, Reply)>;
    const LOG: &str = "script [] last-error /log";

    fn late(call: &'static str) -> (&'static str, Reply) {
        (call, Reply::Error(CallError::timed_out(1)))
    }

    /// Looks at a node that doesn't answer, one for each word of `processes`.
    fn silent(log: &str, processes: &str) -> Calls {
        let each = processes.split(' ').map(|process| {
            let stopped = ("wait stopped", Reply::Node(facts("DN")));
            let process = ("script [] process", printed(process));
            [late("wait healthy"), stopped, (LOG, printed(log)), process]
        });
        each.flatten().collect()
    }

    /// A start with `--timeout 5m`, which has to make exactly these calls; and its waits' sum.
    fn start(old_log: Reply, calls: Calls, last: (&'static str, Reply)) -> (String, u64) {
        let first = [(LOG, old_log), ("shell service cassandra start", ok())];
        let host = Scripted::new(first.into_iter().chain(calls).chain([last]));
        let context = RunContext { timeout_ms: Some(300_000), ..host.node("DN").context().clone() };
        let node = Node::new(host.clone(), facts("DN"), context);
        let (conf_dir, yaml, log) = ("/c".into(), "/y".into(), Some("/log".into()));
        let paths = Paths { conf_dir, yaml, log, home: None, storage_dir: None };
        let end = try_start(&node, &Service::read(&args([])).unwrap(), &paths, 600_000).unwrap();
        host.assert_finished();
        let end = if let Started::Not(failure) = end { failure.message } else { "healthy".into() };
        (end, host.limits().into_iter().flatten().sum())
    }

    #[test]
    fn a_cassandra_that_logs_its_end_is_noticed_at_the_first_look() {
        let (end, ms) = start(ok(), silent(GAVE_UP, "")[..3].into(), (LOG, printed(GAVE_UP)));
        assert!(end.contains(GAVE_UP) && ms == LOOK_MS, "{end}");
    }

    #[test]
    fn a_jvm_that_ends_without_a_word_is_noticed_and_no_old_error_is_told() {
        let calls = silent("old", "none none none none");
        let end = start(printed("old"), calls, (LOG, printed("old")));
        assert_eq!(end, ("Cassandra exited during startup".into(), 67_500));
    }

    #[test]
    fn neither_an_old_error_nor_one_look_without_a_process_ends_the_wait() {
        let healthy = || ("wait healthy", Reply::Node(facts("UN")));
        let mut calls = silent(GAVE_UP, "none none maybe none");
        assert_eq!(start(printed(GAVE_UP), calls.clone(), healthy()).0, "healthy");
        calls.retain(|call| call.0 != LOG);
        assert_eq!(start(exit(1, ""), calls, healthy()).0, "healthy");
    }

    #[test]
    fn a_node_that_answers_gets_a_third_of_the_timeout_and_no_action() {
        let calls = ["wait healthy", "wait stopped"].into_iter().cycle().take(9).map(late);
        assert_eq!(start(ok(), calls.collect(), (LOG, ok())).1, 100_000);
    }
}
