//! Waits for a join, and notices when it fails. The host shows the streams' progress.
use crate::{
    config_files::{GOSSIPING_SNITCH, snitch},
    installation::Installation,
    rack_check::RackCheck,
    scripts::{BootstrapHost, probe},
};
use quorate_lifecycle::{Paths, ScriptReport};
use quorate_sdk::{Condition, Failure, Node, NodeFacts};

/// The code of a failure after which Cassandra still runs, and may be able to resume.
pub(crate) const STREAM_FAILED: &str = "stream-failed";
/// Cassandra's default for the time that a joining node waits for gossip to spread.
pub(crate) const DEFAULT_RING_DELAY_MS: u64 = 30_000;
const MIN_WAIT_MS: u64 = 2_000;
/// With three calls for each wait, a run's 10,000 calls last for three weeks.
const MAX_WAIT_MS: u64 = 600_000;
/// The time that a service may take to launch its JVM.
const LAUNCH_MS: u64 = 60_000;
/// The number of probes in a row that may fail before the machine counts as lost.
const MAX_FAILED_PROBES: u32 = 3;
/// The number of starts at which Cassandra counts as restarting again and again.
const MAX_STARTS: u64 = 3;
/// The longest wait for the probe that confirms the end of the process.
const CONFIRM_EXIT_MS: u64 = 15_000;
/// The time for which an unknown rack is checked without longer waits. A node without data is a
/// member half a minute after it has announced its rack.
const RACK_WATCH_MS: u64 = 300_000;

/// The events in system.log after a position.
pub(crate) struct LogEvents(ScriptReport);

impl LogEvents {
    /// Reads the log. Without `since`, only its position is known.
    pub(crate) fn read(
        node: &Node<impl BootstrapHost>,
        paths: &Paths,
        since: Option<&str>,
    ) -> Result<Self, Failure> {
        let words = ["log", paths.log.as_deref().unwrap_or_default()];
        probe(node, &[&words, since.as_slice()].concat()).map(Self)
    }

    pub(crate) fn position(&self) -> &str {
        self.0.last_value("position").unwrap_or("0:0")
    }

    pub(crate) fn has_failed_stream(&self) -> bool {
        self.0.last_value("event") == Some("stream-failed")
    }

    fn has_exited(&self) -> bool {
        self.0.last_value("event") == Some("exited")
    }

    fn has_lines(&self) -> bool {
        self.0.number("lines") > Some(0)
    }

    /// Returns whether the last event is a start or a resumed bootstrap.
    pub(crate) fn has_restarted(&self) -> bool {
        self.0.last_value("event") == Some("started")
    }

    pub(crate) fn starts(&self) -> u64 {
        self.0.number("starts").unwrap_or(0)
    }

    pub(crate) fn keeps_restarting(&self) -> bool {
        self.starts() >= MAX_STARTS
    }

    /// Returns `reset` or `resumed` for the last start that found an unfinished bootstrap.
    pub(crate) fn repeated_bootstrap(&self) -> Option<&str> {
        self.0.last_value("repeated")
    }

    /// Returns whether the node has paused or lost sight of a member since it began to join.
    pub(crate) fn has_gossip_gap(&self) -> bool {
        self.0.number("gaps") > Some(0)
    }

    /// Returns the log's time of the last start of the streams.
    pub(crate) fn streams_stamp(&self) -> Option<&str> {
        self.0.last_value("streams")
    }

    /// Creates a failure that quotes the last error of the log.
    pub(crate) fn failure(&self, what: &str) -> Failure {
        let message = match self.0.last_value("cause").or(self.0.last_value("earlier-cause")) {
            Some(cause) => format!("{what}: the log says \"{cause}\""),
            None if !self.has_lines() => {
                format!("{what}, and logged nothing: see the output of its service")
            }
            None => format!("{what}, and its log shows no error"),
        };
        Failure::new("join-failed", message)
    }
}

/// Waits until `goal` holds, the node's streams fail, or its process ends or keeps restarting.
/// One of `peers` is asked for the rack of a node that does not answer.
pub(crate) fn await_join(
    node: &Node<impl BootstrapHost>,
    own: &Installation,
    log_position: &str,
    goal: &Condition,
    peers: &[NodeFacts],
) -> Result<(), Failure> {
    let (mut waited_ms, mut failed_probes, mut was_gone) = (0, 0, false);
    // The file of this snitch was checked before the start.
    let mut knows_rack = snitch(&own.yaml) == GOSSIPING_SNITCH;
    let mut rack_check = RackCheck::new(node.facts(), peers);
    let mut running_paths = None;
    loop {
        let max_wait_ms = if !knows_rack && waited_ms < RACK_WATCH_MS {
            MIN_WAIT_MS
        } else if was_gone {
            CONFIRM_EXIT_MS
        } else {
            MAX_WAIT_MS
        };
        let wait_ms = (waited_ms / 4).clamp(MIN_WAIT_MS, max_wait_ms);
        match node.wait(goal.clone(), Some(wait_ms)) {
            Err(failure) if failure.code == "timed-out" => waited_ms += wait_ms,
            Ok(_) if !knows_rack => return rack_check.confirm(node).map(drop),
            result => return result.map(drop),
        }
        let probed = own.is_running(node).and_then(|is_running| {
            let paths = running_paths.as_ref().unwrap_or(&own.paths);
            Ok((is_running, LogEvents::read(node, paths, Some(log_position))?))
        });
        let (is_running, log) = match probed {
            Err(_) if failed_probes < MAX_FAILED_PROBES => {
                failed_probes += 1;
                continue;
            }
            result => {
                result.map_err(|it| it.because("cannot watch the join, which may continue"))?
            }
        };
        failed_probes = 0;
        if log.has_failed_stream() {
            return Err(Failure { code: STREAM_FAILED.into(), ..log.failure("streaming failed") });
        }
        // The position is not one of a log that was found later, so that may have older starts.
        if running_paths.is_none() && log.keeps_restarting() {
            return Err(
                log.failure(&format!("Cassandra keeps restarting ({} starts)", log.starts()))
            );
        }
        let is_gone = !is_running && (log.has_lines() || waited_ms >= LAUNCH_MS);
        if log.has_exited() || is_gone && was_gone && !own.runs_or_answers(node)? {
            return Err(log.failure("Cassandra exited during the join"));
        }
        was_gone = is_gone;
        // Any sooner, the log that is found could still end with the events of an earlier start.
        if is_running && !log.has_lines() && waited_ms >= LAUNCH_MS && running_paths.is_none() {
            running_paths = find_running_paths(node, &own.paths);
        }
        knows_rack = knows_rack || is_running && rack_check.confirm(node)?;
    }
}

/// Finds the paths again, because only the process shows a log directory that its service sets.
fn find_running_paths(node: &Node<impl BootstrapHost>, assumed: &Paths) -> Option<Paths> {
    let paths = Paths::find_stopped(node, Some(&assumed.conf_dir)).ok()?;
    if paths.log == assumed.log {
        let log = paths.log.as_deref().unwrap_or("system.log");
        node.warn(&format!("{log} has no new lines, so a failed stream may show only as a stall"));
    }
    Some(paths)
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::testing::{Reply, Scripted, printed};

    #[test]
    fn failed_stream_is_found_in_custom_log_directory() {
        let poll = |read: &'static str, log: &str| {
            [
                ("wait healthy", Reply::Error(quorate_sdk::CallError::new("timed-out", "UJ"))),
                ("peer-script n1 [] running /c", printed("yes")),
                (read, printed(log)),
            ]
        };
        let paths = |log: &str| {
            ("script [] paths /c stopped", printed(&format!("conf /c\nyaml /c/y\nlog {log}")))
        };
        let mut calls = vec![paths("/usual")];
        // These polls take a minute.
        calls.extend((0..14).flat_map(|_| poll("peer-script n1 [] log /usual 0:0", "")));
        calls.push(paths("/custom"));
        calls.extend(poll("peer-script n1 [] log /custom 0:0", "lines 9\nevent stream-failed"));
        let node = Scripted::new(calls).node("UJ");
        let own = Installation {
            paths: quorate_lifecycle::Paths::find_stopped(&node, Some("/c")).unwrap(),
            yaml: quorate_confedit::Yaml::parse(&format!("endpoint_snitch: {GOSSIPING_SNITCH}\n"))
                .unwrap(),
        };
        assert_eq!(
            await_join(&node, &own, "0:0", &Condition::Healthy {}, &[]).unwrap_err().code,
            STREAM_FAILED
        );
    }

    #[test]
    fn third_start_fails_with_the_earlier_cause() {
        let mut calls = vec![("script [] paths /c stopped", printed("conf /c\nyaml /c/y\nlog /l"))];
        for starts in 1..=3 {
            let log = format!("lines 9\nevent started\nstarts {starts}\nearlier-cause no heap");
            calls.extend([
                ("wait healthy", Reply::Error(quorate_sdk::CallError::new("timed-out", "UJ"))),
                ("peer-script n1 [] running /c", printed("yes")),
                ("peer-script n1 [] log /l 0:0", printed(&log)),
            ]);
        }
        let node = Scripted::new(calls).node("UJ");
        let yaml = quorate_confedit::Yaml::parse(&format!("endpoint_snitch: {GOSSIPING_SNITCH}\n"));
        let paths = Paths::find_stopped(&node, Some("/c")).unwrap();
        let own = Installation { paths, yaml: yaml.unwrap() };
        assert_eq!(
            await_join(&node, &own, "0:0", &Condition::Healthy {}, &[]).unwrap_err().message,
            "Cassandra keeps restarting (3 starts): the log says \"no heap\""
        );
    }
}
