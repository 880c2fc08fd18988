//! The words that people read for the phases of a node.
use quorate_schedule::NodePhase;

/// Returns the word for a phase in text output. JSON uses [`NodePhase::as_str`].
pub(crate) fn phase_word(phase: NodePhase) -> &'static str {
    if phase == NodePhase::Confirming { "verifying" } else { phase.as_str() }
}
