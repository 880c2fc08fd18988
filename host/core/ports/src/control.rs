//! The port through which a running job receives instructions from other processes.
use crate::{BoxFuture, JobId, StoreError};
use quorate_schedule::IssuedInstruction;

/// The queue of instructions that operators leave for jobs.
pub trait InstructionSource: Send + Sync {
    /// Waits for a job's instructions with numbers greater than `above` and returns them in order.
    /// An instruction is stored until its job is removed.
    ///
    /// # Errors
    /// The instructions cannot be read.
    fn next_instructions<'a>(
        &'a self,
        job: &'a JobId,
        above: u64,
    ) -> BoxFuture<'a, Result<Vec<IssuedInstruction>, StoreError>>;
}
