//! Shows a cancel that was given while no process ran the job, and that its journal lacks.
use quorate_journal::JobView;
use quorate_schedule::{Instruction, IssuedInstruction};

/// Makes the view that of a cancelled job.
pub fn show_as_cancelled(view: &mut JobView) {
    if view.job.cancelled().is_none() {
        let (at, instruction) = (view.last_record_at, Instruction::Cancel { kill: false });
        let issued = IssuedInstruction { id: 0, at, by: String::new(), instruction };
        view.job.apply_offline_instruction(issued, at);
    }
}
