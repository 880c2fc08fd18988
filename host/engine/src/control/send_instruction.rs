//! Sends an instruction to an existing job through the store, whichever process runs the job.
use crate::{
    EngineError, JobStatus, Session,
    recover::pending_records::PendingRecords,
    session::{
        job_status::refusal,
        journal_fold::{JournalFold, PAGE_SIZE},
    },
};
use quorate_journal::{JobView, JournalEntry, Record};
use quorate_ports::{Instruction, IssuedInstruction, JobId};
use quorate_ring::NodeId;
use quorate_schedule::{JobEnd, JobSetting, Transition};
use quorate_store::JobLock;
use std::time::{Duration, Instant};

/// The time that the job's process has to answer; it may be writing to a slow disk.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);
/// The interval at which the job's lock is polled.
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

/// A job as an instruction finds it.
struct Addressee {
    status: JobStatus,
    is_running: bool,
    /// The reason why the job would refuse the instruction.
    refusal: Option<String>,
    /// The location for errors.
    at: String,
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
        let Addressee { status, is_running, refusal, at } =
            self.addressee(job, &instruction).await?;
        let refused = |why: &str| refusal_error(job, &at, &instruction, why);
        if !is_running && status.handed_over {
            return Err(exported_error(job, &at, &instruction));
        }
        if !is_running && status.is_done() {
            return Err(refused("the job is done"));
        }
        if !is_running && instruction == Instruction::Stop {
            return Err(refused(NOT_RUNNING));
        }
        if !is_running && instruction == Instruction::Resume && !status.is_paused {
            return Err(not_paused_error(&status));
        }
        // If no process runs the job, `continue` makes the same check.
        if is_running && instruction == Instruction::Resume {
            let JobStatus { command, strategy, grants, summary, .. } = &status;
            self.components
                .check_components_allowed(command, strategy.as_ref(), grants, &summary.cluster)
                .map_err(|error| error.hint(format!("stop the job with `quorate stop {job}`")))?;
        }
        if let Instruction::Set(JobSetting::Windows(windows)) = &instruction {
            self.check_windows(windows)?;
        }
        if let Some(why) = refusal {
            return Err(refused(&why));
        }
        self.check_protected_limit(job, &instruction, None).await?;
        let (by, now) = (self.caller.operator(), self.clock.now());
        let stored =
            self.store.instruct(job, status.last_instruction_id, &by, now, instruction).await?;
        if !is_running {
            return Ok(InstructionDelivery::Stored);
        }
        self.wait_for_answer(&status, &at, &stored).await
    }

    /// Reads a job for an instruction. Folds the journal only if the stored status cannot decide:
    /// the instruction depends on nodes or stages, or earlier ones are pending.
    async fn addressee(
        &self,
        job: &JobId,
        instruction: &Instruction,
    ) -> Result<Addressee, EngineError> {
        use Instruction::{Cancel, Pause, Resume, Stop};
        if matches!(instruction, Pause | Resume | Stop | Cancel { .. }) {
            let status = self.job_status(job).await?;
            let is_running = JobLock::is_held(&self.home, job)?;
            if is_running
                || self.store.instructions(job, status.last_instruction_id).await?.is_empty()
            {
                let refusal = status.resume_refusal.clone().filter(|_| *instruction == Resume);
                return Ok(Addressee { status, is_running, refusal, at: format!("job {job}") });
            }
        }
        let mut fold = JournalFold::read(&*self.store, job, None).await?;
        let is_running = JobLock::is_held(&self.home, job)?;
        if !is_running && !fold.view.handed_over {
            // Earlier pending instructions apply first.
            let (pending, now) = (&mut PendingRecords::default(), self.clock.now());
            self.apply_pending_instructions(&mut fold.view, pending, now).await?;
        }
        Ok(Addressee {
            status: JobStatus::new(&fold),
            is_running,
            refusal: refusal(&fold.view.job, instruction.clone()),
            at: error_location(&fold.view, instruction),
        })
    }

    /// Waits until no process runs a job, and returns its view.
    ///
    /// # Errors
    /// The journal cannot be read.
    pub async fn wait_until_released(&self, job: &JobId) -> Result<JobView, EngineError> {
        while JobLock::is_held(&self.home, job)? {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        self.view(job).await
    }

    /// Waits for the job's process to answer a stored instruction. Reads only the records that
    /// follow `status`, which is older than the instruction.
    async fn wait_for_answer(
        &self,
        status: &JobStatus,
        at: &str,
        stored: &IssuedInstruction,
    ) -> Result<InstructionDelivery, EngineError> {
        let (job, mut next_seq) = (&status.summary.job, status.length);
        let (started, mut is_exported) = (Instant::now(), status.handed_over);
        loop {
            // Check the lock before the journal, so that the last record of an ending process is
            // not missed.
            let is_running = JobLock::is_held(&self.home, job)?;
            let page = self.store.read_from(job, next_seq, PAGE_SIZE).await?;
            let has_more = page.len() == PAGE_SIZE;
            next_seq += page.len() as u64;
            for record in page {
                match answer_to(stored, &record) {
                    Some(None) => return Ok(InstructionDelivery::Followed),
                    Some(Some(why)) => {
                        return Err(refusal_error(job, at, &stored.instruction, &why));
                    }
                    None => {}
                }
                if let Record::HandedOver | Record::Adopted { .. } = record.record {
                    is_exported = record.record == Record::HandedOver;
                }
            }
            match is_running {
                _ if has_more => {}
                true if started.elapsed() > ANSWER_TIMEOUT => {
                    return Ok(InstructionDelivery::Unanswered);
                }
                true => {
                    let next = self.store.wait_for_record(job, next_seq);
                    tokio::time::timeout(POLL_INTERVAL, next).await.unwrap_or(Ok(()))?;
                }
                false if is_exported => {
                    return Err(exported_error(job, at, &stored.instruction));
                }
                false if stored.instruction == Instruction::Stop => {
                    return Err(refusal_error(job, at, &stored.instruction, NOT_RUNNING));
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
fn exported_error(job: &JobId, at: &str, instruction: &Instruction) -> EngineError {
    refusal_error(job, at, instruction, "the job was exported to another machine")
        .hint("repeat this on the machine that imported it")
        .hint(format!(
            "if it runs nowhere else, undo the export with `quorate continue {job} --take-over`"
        ))
}

/// Builds the error for `resume` of a job that has ended or was interrupted.
fn not_paused_error(status: &JobStatus) -> EngineError {
    let (job, state) = (&status.summary.job, status.summary.state(false));
    let flag = match status.end {
        _ if status.is_cancelled => " --reopen",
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
    refusal_error(&view.definition.job, &error_location(view, &instruction), &instruction, why)
}

fn error_location(view: &JobView, instruction: &Instruction) -> String {
    let job = &view.definition.job;
    match instruction.node() {
        Some(node) => format!("{}, job {job}", view.key(node)),
        None => format!("job {job}"),
    }
}

fn refusal_error(job: &JobId, at: &str, instruction: &Instruction, why: &str) -> EngineError {
    EngineError::unreadable(format!("cannot apply `{instruction}`: {why}"))
        .at(at)
        .hint(format!("see the job's state with `quorate show {job}`"))
}
