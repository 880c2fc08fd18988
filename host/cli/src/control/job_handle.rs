//! Shared code of the verbs that send an instruction to a job.
use crate::{
    args::DisplayArgs,
    invoked_name::with_server_flag,
    terminal_client::{Passwords, open_session},
    ui::stdout_stderr::{eprint_line, print_line},
};
use quorate_engine::{EngineError, InstructionDelivery, Session};
use quorate_journal::JobView;
use quorate_ports::{Instruction, JobId};
use quorate_spec::shell_quote;

/// A job that receives instructions, with the session that sends them.
pub(crate) struct JobHandle {
    pub(crate) session: Session,
    pub(crate) job: JobId,
}

impl JobHandle {
    /// Finds the job whose id starts with `prefix`.
    pub(crate) async fn find(prefix: &str) -> Result<Self, EngineError> {
        let session = open_session(DisplayArgs::default(), Passwords::default())?;
        let job = session.find_job_to_instruct(prefix, |job| command_line_for(prefix, job)).await?;
        Ok(Self { session, job })
    }

    /// Returns the current view of the job.
    pub(crate) async fn view(&self) -> Result<JobView, EngineError> {
        self.session.view(&self.job).await
    }

    /// Sends an instruction and prints the result: `confirmation` if a process is running the job.
    pub(crate) async fn instruct(
        &self,
        instruction: Instruction,
        confirmation: &str,
    ) -> Result<InstructionDelivery, EngineError> {
        let response = self.session.instruct(&self.job, instruction).await?;
        match response.describe(&self.job) {
            None => print_line(&with_server_flag(confirmation)),
            Some(text) => eprint_line(&with_server_flag(&text)),
        }
        Ok(response)
    }
}

/// Returns this process's command line with `job` in place of the argument `name`. It has no
/// `--server`, which is added to every hint when that is printed.
pub(crate) fn command_line_for(name: &str, job: &JobId) -> String {
    let mut arguments: Vec<String> =
        std::env::args_os().skip(1).map(|argument| argument.to_string_lossy().into()).collect();
    if let Some(at) = arguments.iter().position(|argument| argument == "--server") {
        arguments.drain(at..arguments.len().min(at + 2));
    }
    arguments.retain(|argument| !argument.starts_with("--server="));
    if let Some(argument) = arguments.iter_mut().find(|argument| argument.as_str() == name) {
        argument.clone_from(&job.0);
    }
    let quoted: Vec<String> = arguments.iter().map(|argument| shell_quote(argument)).collect();
    format!("quorate {}", quoted.join(" "))
}
