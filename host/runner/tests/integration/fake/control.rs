//! The port `InstructionSource`: instructions that a test issues.
use quorate_ports::{BoxFuture, InstructionSource, JobId, StoreError};
use quorate_schedule::{Instruction, IssuedInstruction};
use std::sync::Mutex;
use tokio::sync::Notify;

/// The operator's instructions for the job.
#[derive(Default)]
pub struct FakeOperator {
    instructions: Mutex<Vec<IssuedInstruction>>,
    more: Notify,
}

impl FakeOperator {
    pub fn instruct(&self, instruction: Instruction) {
        let mut given = self.instructions.lock().unwrap();
        let id = given.len() as u64 + 1;
        given.push(IssuedInstruction { id, at: 0, by: "anna@bastion".into(), instruction });
        self.more.notify_one();
    }
}

impl InstructionSource for FakeOperator {
    fn next_instructions<'a>(
        &'a self,
        _: &'a JobId,
        above: u64,
    ) -> BoxFuture<'a, Result<Vec<IssuedInstruction>, StoreError>> {
        Box::pin(async move {
            loop {
                let given = self.instructions.lock().unwrap()[above as usize..].to_vec();
                if !given.is_empty() {
                    return Ok(given);
                }
                self.more.notified().await;
            }
        })
    }
}
