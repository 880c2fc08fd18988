//! Shared code of the verbs that send an instruction to a job.
use crate::{
    args::DisplayArgs,
    terminal_client::{Passwords, open_session},
    ui::stdout_stderr::{eprint_line, print_line},
};
use quorate_engine::{EngineError, InstructionDelivery, Session};
use quorate_journal::JobView;
use quorate_ports::{Instruction, JobId};

/// A job that receives instructions, with the session that sends them.
pub(crate) struct JobHandle {
    pub(crate) session: Session,
    pub(crate) job: JobId,
}

impl JobHandle {
    /// Finds the job whose id starts with `prefix`.
    pub(crate) fn find(prefix: &str) -> Result<Self, EngineError> {
        let session = open_session(DisplayArgs::default(), Passwords::default())?;
        let job = session.store.find(prefix)?;
        Ok(Self { session, job })
    }

    /// Returns the current view of the job.
    pub(crate) fn view(&self) -> Result<JobView, EngineError> {
        self.session.view(&self.job)
    }

    /// Sends an instruction and prints the result: `confirmation` if a process is running the job.
    pub(crate) async fn instruct(
        &self,
        instruction: Instruction,
        confirmation: &str,
    ) -> Result<InstructionDelivery, EngineError> {
        let response = self.session.instruct(&self.job, instruction).await?;
        match response.describe(&self.job) {
            None => print_line(confirmation),
            Some(text) => eprint_line(&text),
        }
        Ok(response)
    }
}
