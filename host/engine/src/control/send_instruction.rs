//! Sends an instruction to an existing job through the store, whichever process runs the job.
use crate::{EngineError, Session, recover::pending_records::PendingRecords};
use quorate_journal::{JobView, JournalEntry, Record};
use quorate_ports::{Instruction, IssuedInstruction, JobId};
use quorate_ring::NodeId;
use quorate_schedule::{JobEnd, JobSetting, Transition};
use quorate_store::JobLock;
use quorate_views::job_state_word;
use std::time::{Duration, Instant};

/// The time that the job's process has to answer; it may be writing to a slow disk.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);
/// The interval at which the journal and the job's lock are polled.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The reason why a job that does not run cannot be stopped.
const NOT_RUNNING: &str = "the job is not running; use `quorate cancel` to end it for good";

/// The result of an instruction that was not refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InstructionDelivery {
    /// The process that runs the job follows it.
    Followed,
    /// No process runs the job; the instruction applies when the job is continued.
    Stored,
    /// A process has the job, and hasn't answered yet: it may be stopped, or hang.
    Unanswered,
}

impl InstructionDelivery {
    /// Explains the result to the operator; `None` if the instruction is followed at once.
    pub fn describe(self, job: &JobId) -> Option<String> {
        match self {
            Self::Followed => None,
            Self::Stored => Some(format!(
                "job {job} is not running; the request takes effect with `quorate continue {job}`"
            )),
            Self::Unanswered => Some(format!(
                "the process of job {job} is not responding; the request takes effect when it does"
            )),
        }
    }
}

impl Session {
    /// Finds a node of a job by its key.
    ///
    /// # Errors
    /// The job has no such node.
    pub fn find_node(view: &JobView, name: &str) -> Result<NodeId, EngineError> {
        let job = &view.definition.job;
        view.by_key(name).ok_or_else(|| {
            EngineError::usage(format!("{name} is not a node of job {job}"))
                .hint(format!("list its nodes with `quorate show {job}`"))
        })
    }

    /// Sends an instruction to a job. If a process runs the job, waits for its answer.
    ///
    /// # Errors
    /// The job cannot follow the instruction.
    pub async fn instruct(
        &self,
        job: &JobId,
        instruction: Instruction,
    ) -> Result<InstructionDelivery, EngineError> {
        let mut view = self.view(job)?;
        let is_running = JobLock::is_held(&self.home, job)?;
        if !is_running {
            if view.handed_over {
                return Err(exported_error(&view, instruction));
            }
            // Earlier pending instructions apply first.
            self.apply_pending_instructions(
                &mut view,
                &mut PendingRecords::default(),
                self.clock.now(),
            )?;
        }
        if !is_running && view.job.end() == Some(&JobEnd::Completed) {
            return Err(instruction_error(&view, instruction, "the job is done"));
        }
        if !is_running && instruction == Instruction::Stop {
            return Err(instruction_error(&view, instruction, NOT_RUNNING));
        }
        if !is_running && instruction == Instruction::Resume && view.job.paused().is_none() {
            return Err(not_paused_error(&view));
        }
        // If no process runs the job, `continue` makes the same check.
        if is_running && instruction == Instruction::Resume {
            self.components
                .check_may_continue(&view)
                .map_err(|error| error.hint(format!("stop the job with `quorate stop {job}`")))?;
        }
        if let Instruction::Set(JobSetting::Windows(windows)) = &instruction {
            self.check_windows(windows)?;
        }
        let by = self.caller.operator();
        let request = IssuedInstruction {
            id: 0,
            at: self.clock.now(),
            by: by.clone(),
            instruction: instruction.clone(),
        };
        if let Transition::Instructed { refused: Some(why), .. } =
            view.job.answer_instruction(request)
        {
            return Err(instruction_error(&view, instruction, &why));
        }
        let stored = self.store.instruct(
            job,
            view.job.last_instruction_id(),
            &by,
            self.clock.now(),
            instruction,
        )?;
        if !is_running {
            return Ok(InstructionDelivery::Stored);
        }
        self.wait_for_answer(&view, &stored).await
    }

    /// Waits until no process runs a job, and returns its view.
    ///
    /// # Errors
    /// The journal cannot be read.
    pub async fn wait_until_released(&self, job: &JobId) -> Result<JobView, EngineError> {
        while JobLock::is_held(&self.home, job)? {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        self.view(job)
    }

    /// Waits for the job's process to answer a stored instruction.
    async fn wait_for_answer(
        &self,
        view: &JobView,
        stored: &IssuedInstruction,
    ) -> Result<InstructionDelivery, EngineError> {
        let job = &view.definition.job;
        let mut journal = self.store.follow(job)?;
        let (started, mut is_exported) = (Instant::now(), view.handed_over);
        loop {
            // Check the lock before the journal, so that the last record of an ending process is
            // not missed.
            let is_running = JobLock::is_held(&self.home, job)?;
            for record in journal.read_new()? {
                match answer_to(stored, &record) {
                    Some(None) => return Ok(InstructionDelivery::Followed),
                    Some(Some(why)) => {
                        return Err(instruction_error(view, stored.instruction.clone(), &why));
                    }
                    None => {}
                }
                if let Record::HandedOver | Record::Adopted { .. } = record.record {
                    is_exported = record.record == Record::HandedOver;
                }
            }
            match is_running {
                true if started.elapsed() > ANSWER_TIMEOUT => {
                    return Ok(InstructionDelivery::Unanswered);
                }
                true => tokio::time::sleep(POLL_INTERVAL).await,
                false if is_exported => {
                    return Err(exported_error(view, stored.instruction.clone()));
                }
                false if stored.instruction == Instruction::Stop => {
                    return Err(instruction_error(view, stored.instruction.clone(), NOT_RUNNING));
                }
                false => return Ok(InstructionDelivery::Stored),
            }
        }
    }
}

/// Returns `None` unless `record` answers the instruction. The inner value is the reason for a
/// refusal.
fn answer_to(stored: &IssuedInstruction, record: &JournalEntry) -> Option<Option<String>> {
    let Record::Step(Transition::Instructed { issued, refused }) = &record.record else {
        return None;
    };
    (issued.id == stored.id).then(|| refused.clone())
}

/// Builds the error for an instruction to an exported job, which this machine no longer controls.
fn exported_error(view: &JobView, instruction: Instruction) -> EngineError {
    let job = &view.definition.job;
    instruction_error(view, instruction, "the job was exported to another machine")
        .hint("repeat this on the machine that imported it")
        .hint(format!(
            "if it runs nowhere else, undo the export with `quorate continue {job} --take-over`"
        ))
}

/// Builds the error for `resume` of a job that has ended or was interrupted.
fn not_paused_error(view: &JobView) -> EngineError {
    let (job, state) = (&view.definition.job, job_state_word(view, false));
    let flag = match view.job.end() {
        _ if view.job.cancelled().is_some() => " --reopen",
        Some(JobEnd::Failed { left: 0, .. }) => " --retry-failed",
        _ => "",
    };
    EngineError::unreadable(format!("cannot resume job {job}: it is not paused (state: {state})"))
        .hint(format!("run `quorate continue {job}{flag}`"))
}

/// Builds the error for a refused instruction.
pub(crate) fn instruction_error(
    view: &JobView,
    instruction: Instruction,
    why: &str,
) -> EngineError {
    let job = &view.definition.job;
    let at = match instruction.node() {
        Some(node) => format!("{}, job {job}", view.key(node)),
        None => format!("job {job}"),
    };
    EngineError::unreadable(format!("cannot apply `{instruction}`: {why}"))
        .at(at)
        .hint(format!("see the job's state with `quorate show {job}`"))
}
