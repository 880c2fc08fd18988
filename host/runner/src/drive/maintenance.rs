//! Sets, respects and removes maintenance marks around a job's runs.
//!
//! A new job has checked the marks already. One may appear later, while the job is paused, stopped
//! or outside its window. A job that finds no node down reads none.
use super::{Driver, other_job_actions::FenceConfig};
use crate::{journal_writer::RunnerJournal, node_probes::mark_store::MarkStore};
use quorate_contract::{ArgumentRole, CommandRole};
use quorate_journal::Record;
use quorate_ports::{Outcome, RunInput};
use quorate_ring::{Liveness, NodeId};
use quorate_schedule::{ChangeKind, HoldReason, MaintenanceMark, MarkEntry, OutCause, lease_nodes};
use quorate_views::{maintenance_line, maintenance_text};
use serde_json::Value;
use std::collections::BTreeSet;
use tokio::task::JoinSet;

const FAILURE_CODE: &str = "maintenance";
const MAX_REASON_CHARS: usize = 200;

/// The driver's access to the marks.
pub(super) struct MarkAccess {
    /// `None` if the job never logs in to a node.
    place: Option<FenceConfig>,
    /// The down nodes that caused the last hold.
    explained: BTreeSet<NodeId>,
    reads: JoinSet<()>,
}

impl MarkAccess {
    pub(super) fn new(place: Option<FenceConfig>) -> Self {
        Self { place, explained: BTreeSet::new(), reads: JoinSet::new() }
    }
}

/// A run's effect on a mark.
enum MarkStep {
    /// The mark is written first. An overdue one of a node that is up is not extended.
    Set { reason: Option<String>, length_ms: Option<u64>, by: String, is_up: bool },
    /// The run does not begin on a marked node.
    Respect,
    /// The mark is removed after a success. With `is_purpose`, the run fails if it cannot be.
    Remove { is_purpose: bool },
}

/// The work on a mark that belongs to one run.
pub(super) struct MarkDuty {
    step: MarkStep,
    store: MarkStore,
    host_id: String,
    key: String,
    started_at: u64,
    is_replay: bool,
    journal: RunnerJournal,
}

impl MarkDuty {
    /// Awaits the command's run, with this work around it.
    ///
    /// # Errors
    /// The node is in maintenance, and the run has not begun. Holds the reason to wait.
    pub(super) async fn around(
        self,
        run: impl Future<Output = Outcome>,
    ) -> Result<Outcome, String> {
        let (key, job) = (&self.key, &self.journal.job);
        match &self.step {
            MarkStep::Set { reason, length_ms, by, is_up } => {
                let mark = match self.set(reason.as_deref(), *length_ms, by, *is_up).await {
                    Ok(mark) => mark,
                    Err(why) => return Ok(Outcome::failed(FAILURE_CODE, why)),
                };
                Ok(with_suffix(run.await, &maintenance_text(&mark, self.started_at)))
            }
            MarkStep::Respect => {
                match self.read().await {
                    Ok((_, None)) => {}
                    Ok((_, Some(mark))) => {
                        return Err(format!(
                            "{key} is {}; run `quorate skip {job} {key}`, or pause this job and \
                             run `quorate node start {key}`",
                            maintenance_text(&mark, self.started_at)
                        ));
                    }
                    // A cluster whose lease nodes are all down must still be able to start.
                    Err(text) => self.journal.write_later(Record::Warning { text }),
                }
                Ok(run.await)
            }
            MarkStep::Remove { is_purpose } => {
                let outcome = run.await;
                if !matches!(outcome, Outcome::Done(_)) {
                    return Ok(outcome);
                }
                let text = match self.remove().await {
                    Ok(true) => return Ok(with_suffix(outcome, "its maintenance has ended")),
                    Ok(false) => return Ok(outcome),
                    Err(why) => format!("{why}; to try again, run `quorate node start {key}`"),
                };
                if *is_purpose {
                    return Ok(Outcome::failed(FAILURE_CODE, text));
                }
                self.journal.write_later(Record::Warning { text });
                Ok(outcome)
            }
        }
    }

    /// Returns the serial and the mark of the node's newest entry.
    async fn read(&self) -> Result<(u64, Option<MaintenanceMark>), String> {
        let entry = self.store.read().await?.remove(&self.host_id);
        Ok(entry.map_or((0, None), |entry| (entry.serial, entry.mark)))
    }

    async fn write(&self, after: u64, mark: Option<MaintenanceMark>) -> Result<(), String> {
        let serial = after.saturating_add(1).max(self.started_at);
        self.store.write(MarkEntry { host_id: self.host_id.clone(), serial, mark }).await
    }

    async fn set(
        &self,
        reason: Option<&str>,
        length_ms: Option<u64>,
        by: &str,
        is_up: bool,
    ) -> Result<MaintenanceMark, String> {
        let (serial, old) = self.read().await?;
        let mark = match old {
            // Somebody may have extended it since the run was interrupted.
            Some(old) if self.is_replay && serial >= self.started_at => old,
            old => {
                let old = old.filter(|old| !is_up || !old.is_over(self.started_at));
                MaintenanceMark::new(old.as_ref(), reason, length_ms, by, self.started_at)
            }
        };
        self.write(serial, Some(mark.clone())).await.map(|()| mark)
    }

    /// Returns `true` if there was a mark.
    async fn remove(&self) -> Result<bool, String> {
        let (serial, mark) = self.read().await?;
        // An earlier removal may have reached too few nodes.
        if serial > 0 {
            self.write(serial, None).await?;
        }
        Ok(mark.is_some())
    }
}

fn with_suffix(outcome: Outcome, suffix: &str) -> Outcome {
    let Outcome::Done(text) = outcome else { return outcome };
    Outcome::Done(format!("{text}; {suffix}"))
}

impl Driver {
    /// Returns the store on the lease nodes that are up, or `started`.
    fn mark_store(&self, started: Option<NodeId>) -> Option<MarkStore> {
        let FenceConfig { leases, shared_dir, .. } = self.marks.place.clone()?;
        let mut holders = lease_nodes(self.scheduler.job().topology());
        holders.retain(|node| Some(*node) == started || !self.is_shown_down(*node));
        let holders = holders.into_iter().map(|node| self.locator.target(node)).collect();
        Some(MarkStore { leases, shared_dir, holders })
    }

    fn is_shown_down(&self, node: NodeId) -> bool {
        let job = self.scheduler.job();
        match job.policy().observes() {
            true => job.down().contains(&node),
            false => job.topology().node(node).status.liveness == Liveness::Down,
        }
    }

    /// Returns the work on a mark that this run needs, if any.
    pub(super) fn mark_duty(
        &self,
        node: NodeId,
        input: &RunInput,
        is_replay: bool,
    ) -> Option<Box<MarkDuty>> {
        let (job, roles) = (self.scheduler.job(), self.definition.command.roles());
        let (policy, is_down) = (job.policy(), self.is_shown_down(node));
        let replacement =
            policy.change.as_ref().filter(|change| change.kind == ChangeKind::Replace);
        let (subject, step) = if roles.has(CommandRole::BeginsMaintenance) {
            let value = |role| roles.value(role, &input.context.arguments);
            let reason = value(ArgumentRole::MaintenanceReason).and_then(Value::as_str);
            let step = MarkStep::Set {
                reason: reason.map(|text| text.chars().take(MAX_REASON_CHARS).collect()),
                length_ms: value(ArgumentRole::MaintenanceTime).and_then(Value::as_u64),
                by: self.definition.operator.as_ref().unwrap_or(&self.deps.operator).clone(),
                is_up: !is_down,
            };
            (node, step)
        } else if roles.has(CommandRole::EndsMaintenance) {
            (node, MarkStep::Remove { is_purpose: true })
        } else if let Some(change) = replacement {
            // A replacement at the same address keeps the host id.
            (change.dead?, MarkStep::Remove { is_purpose: false })
        } else if !input.counts_as_out {
            return None;
        } else if policy.takes_over(node, &self.definition.targets) {
            let first = self.definition.topology.nodes.get(node.index())?;
            let was_down = first.status.liveness == Liveness::Down;
            was_down.then_some((node, MarkStep::Remove { is_purpose: false }))?
        } else {
            (is_down && !is_replay).then_some((node, MarkStep::Respect))?
        };
        let started = matches!(step, MarkStep::Remove { .. }).then_some(node);
        Some(Box::new(MarkDuty {
            step,
            store: self.mark_store(started)?,
            host_id: job.topology().node(subject).host_id.as_ref()?.to_string(),
            key: input.node.key.clone(),
            started_at: input.now_ms,
            is_replay,
            journal: self.journal.clone(),
        }))
    }

    /// Journals a warning for each node in maintenance that causes this hold.
    pub(super) fn explain_maintenance(&mut self, reason: &HoldReason) {
        let HoldReason::ReplicaSet(set) = reason else { return };
        let down = set.out.iter().filter(|(_, cause)| matches!(cause, OutCause::Observed(_)));
        let down = BTreeSet::from_iter(down.map(|(node, _)| *node));
        let new = &down - &self.marks.explained;
        self.marks.explained = down;
        if new.is_empty() {
            return;
        }
        let Some(store) = self.mark_store(None) else { return };
        let (topology, journal) = (self.scheduler.job().topology().clone(), self.journal.clone());
        while self.marks.reads.try_join_next().is_some() {}
        self.marks.reads.spawn(async move {
            // Without the marks, the hold still names the down nodes.
            let marks = store.read_members(&topology).await.unwrap_or_default();
            for (node, mark) in marks.iter().filter(|(node, _)| new.contains(node)) {
                let address = topology.node(*node).address.to_string();
                let text = maintenance_line(&address, mark, journal.clock.now());
                journal.write_later(Record::Warning { text });
            }
        });
    }
}
