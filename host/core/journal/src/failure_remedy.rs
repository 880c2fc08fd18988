//! Finds the remedy of a journalled failure.
use crate::JobCommand;
use quorate_contract::Remedy;
use quorate_schedule::Outcome;
use quorate_spec::legacy_names;

/// Returns the remedy that a failure declares, or else the one that its code implies. Returns
/// `None` if there is neither, or the run has not failed.
pub fn remedy_of(command: &JobCommand, outcome: &Outcome) -> Option<Remedy> {
    let Outcome::Failed { code, message, advice } = outcome else { return None };
    advice.remedy.or_else(|| match code.as_str() {
        "usage" => Some(Remedy::CorrectArgument),
        "no-retry" => Some(Remedy::Manual),
        _ if command.declares_roles() => None,
        _ => legacy_names::remedy(code, message),
    })
}
