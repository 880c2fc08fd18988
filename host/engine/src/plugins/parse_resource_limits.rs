//! Parses the resource limits of components.
use crate::EngineError;
use quorate_wasm::GuestLimits;

/// Returns the default limits, overridden by `given` (`NAME=VALUE`). A job stores all of them, so
/// that later changes of the defaults do not affect it.
///
/// # Errors
/// An assignment is not a valid limit.
pub(crate) fn parse_plugin_limits(given: &[String]) -> Result<GuestLimits, EngineError> {
    let mut limits = GuestLimits::default();
    for limit in given {
        limits.set(limit).map_err(EngineError::usage)?;
    }
    Ok(limits)
}
