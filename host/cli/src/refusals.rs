//! Turns a refusal by the fleet's rules into an error of the command line.
use quorate_engine::EngineError;
use quorate_fleet::Refusal;

/// Returns the error for a request that is wrong in itself.
pub(crate) fn usage_error(refusal: Refusal) -> EngineError {
    EngineError::usage(refusal.message).hint(refusal.hint)
}

/// Returns the error for a valid request that cannot begin now.
pub(crate) fn not_started_error(refusal: Refusal) -> EngineError {
    EngineError::not_started(refusal.message).hint(refusal.hint)
}
