//! Paces segments in a stage that cannot lock replicas, because it takes a node down or changes the
//! ring. Only the run's node is watched: it takes part in every segment, and gets the streams.
use crate::options::RepairPace;
use quorate_sdk::{Condition, Failure, Host, Node};
use std::cell::Cell;

/// How long a check of the node stays valid. Each starts up to three JVMs.
const CHECK_TTL_MS: u64 = 300_000;
/// Later waits are not reported, because a run may log only 10,000 lines.
const MAX_REPORTED_WAITS: u32 = 1000;

/// The waits between the segments of one run.
#[derive(Default)]
pub(crate) struct SoloPacer {
    /// The pause before the next segment. None follows the last one.
    pub(crate) rest_ms: Cell<u64>,
    next_check_ms: Cell<u64>,
    waits: Cell<u32>,
    /// Pending compactions have outlasted `--max-wait`, and have not been few since.
    has_backlog: Cell<bool>,
}

impl SoloPacer {
    /// Waits until the next segment may start.
    pub(crate) fn wait(
        &self,
        node: &Node<impl Host>,
        pace: &RepairPace,
        is_tiny: bool,
    ) -> Result<(), Failure> {
        if let rest_ms @ 1.. = self.rest_ms.take() {
            node.sleep_ms(rest_ms);
        }
        // The repair of an earlier attempt may still be running.
        let is_harmless = is_tiny && node.context().attempt == 1;
        if is_harmless || node.host().now_ms() < self.next_check_ms.get() {
            return Ok(());
        }
        if !is_tiny {
            self.await_compactions(node, pace)?;
        }
        self.report(node, "waiting for other repairs");
        let blocked = "another repair is in the way; pause Reaper, or restart the node to end it";
        node.wait(Condition::NoRepair {}, Some(pace.hung_after_ms())).map_err(|error| {
            if error.code == "timed-out" { error.because(blocked) } else { error }
        })?;
        self.next_check_ms.set(node.host().now_ms() + CHECK_TTL_MS);
        Ok(())
    }

    fn report(&self, node: &Node<impl Host>, wait: &str) {
        if self.waits.replace(self.waits.get() + 1) < MAX_REPORTED_WAITS {
            node.progress(wait);
        }
    }

    fn await_compactions(&self, node: &Node<impl Host>, pace: &RepairPace) -> Result<(), Failure> {
        self.report(node, "waiting for pending compactions");
        let had_backlog = self.has_backlog.take();
        let few = Condition::PendingCompactions { below: pace.compaction_limit() };
        match node.wait(few, Some(if had_backlog { 0 } else { pace.max_wait_ms() })) {
            Err(failure) if failure.code == "timed-out" => {
                self.has_backlog.set(true);
                if !had_backlog {
                    node.warn(&format!("repairing anyway after --max-wait: {failure}"));
                }
                Ok(())
            }
            waited => waited.map(drop),
        }
    }
}
