//! Delivers operators' instructions to the running job, and prepares nodes that are to run again.
use super::Driver;
use crate::host_calls::DriverMessage;
use quorate_journal::Record;
use quorate_ring::NodeId;
use quorate_schedule::{Instruction, IssuedInstruction, JobEvent, NodePhase, StopCause};
use std::time::Duration;
use tokio::task::AbortHandle;

/// How often to check whether an aborted run has finished.
pub(super) const ABORT_POLL_INTERVAL: Duration = Duration::from_millis(5);

/// The pause after instructions couldn't be read.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

impl Driver {
    /// Starts the task that forwards instructions to the loop.
    pub(super) fn listen_for_instructions(&self) {
        let (control, messages) = (self.deps.control.clone(), self.messages.clone());
        let (journal, mut last_id) =
            (self.journal.clone(), self.scheduler.job().last_instruction_id());
        let listener = async move {
            let mut last_warning = String::new();
            loop {
                match control.next_instructions(&journal.job, last_id).await {
                    Ok(instructions) => {
                        for instructed in instructions {
                            last_id = last_id.max(instructed.id);
                            let _ = messages
                                .send(DriverMessage::Event(JobEvent::Instructed(instructed)));
                        }
                    }
                    Err(error) => {
                        let text = format!(
                            "cannot read the job's control requests (pause, stop, …): {error}"
                        );
                        if text != last_warning {
                            journal.write_later(Record::Warning { text: text.clone() });
                            last_warning = text;
                        }
                        tokio::time::sleep(RETRY_PAUSE).await;
                    }
                }
            }
        };
        let messages = self.messages.clone();
        tokio::spawn(async move {
            tokio::select! {
                () = listener => {}
                // The loop is over.
                () = messages.closed() => {}
            }
        });
    }

    /// Returns `true` if the operator has already asked that no further node be started.
    pub(super) fn is_stop_requested(&self) -> bool {
        matches!(
            self.scheduler.job().stopping(),
            Some(StopCause::Requested | StopCause::Cancelled(_))
        )
    }

    /// Returns the stop instruction that a signal stands for.
    pub(super) fn signal_stop_event(&self) -> JobEvent {
        let by = self.deps.operator.clone();
        JobEvent::Instructed(IssuedInstruction {
            id: 0,
            at: self.now(),
            by,
            instruction: Instruction::Stop,
        })
    }

    /// Aborts the node's previous run and flushes its records, so that none is journalled after the
    /// next run starts.
    pub(super) async fn finish_previous_run(&mut self, node: NodeId) {
        let last = self.cancelled_runs.remove(&node).inspect(AbortHandle::abort);
        while last.as_ref().is_some_and(|last| !last.is_finished()) {
            tokio::time::sleep(ABORT_POLL_INTERVAL).await;
        }
        // A run's last answers, if written after the node's next start, would be replayed to the
        // next run.
        self.journal.flush().await;
    }

    /// Returns the node that waits again after this event, and that may still have actions of an
    /// earlier run. That run journals nothing from here on.
    pub(super) async fn prepare_requeue(&mut self, event: &JobEvent) -> Option<NodeId> {
        match event {
            JobEvent::Requeued(node) | JobEvent::Fenced(node, _) => Some(*node),
            JobEvent::Instructed(IssuedInstruction {
                instruction: Instruction::Retry(node),
                ..
            }) => {
                let phase = self.scheduler.job().nodes().get(node)?.phase;
                if !matches!(phase, NodePhase::Failed | NodePhase::Skipped) {
                    return None;
                }
                self.finish_previous_run(*node).await;
                self.unsettled.get(node)?.end_run();
                Some(*node)
            }
            _ => None,
        }
    }
}
