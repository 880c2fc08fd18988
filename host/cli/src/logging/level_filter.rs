//! The choice of events to log, from `QUORATE_LOG` or the number of `-v` flags.
use quorate_engine::EngineError;
use tracing_subscriber::filter::{LevelFilter, Targets};

/// The environment variable that overrides the flags.
pub(super) const VARIABLE: &str = "QUORATE_LOG";

/// The prefix of all our targets.
const ALL: &str = "quorate";

/// The crates that emit events.
const CRATES: [&str; 7] = [
    "quorate_actions",
    "quorate_cql",
    "quorate_engine",
    "quorate_jmx",
    "quorate_nodetool",
    "quorate_runner",
    "quorate_ssh",
];

/// Returns `true` if the target is a module of quorate.
pub(super) fn is_ours(target: &str) -> bool {
    target.starts_with(ALL)
}

/// Returns the enabled targets, or `None` if no log is requested. An empty `variable` counts as
/// unset.
///
/// # Errors
/// `variable` names an unknown level or target.
pub(super) fn targets(variable: &str, verbosity: u8) -> Result<Option<Targets>, EngineError> {
    if !variable.trim().is_empty() {
        return variable.split(',').map(directive).collect::<Result<_, _>>().map(Some);
    }
    let level = match verbosity {
        0 | 1 => return Ok(None),
        2 => LevelFilter::INFO,
        3 => LevelFilter::DEBUG,
        4.. => LevelFilter::TRACE,
    };
    Ok(Some(Targets::new().with_target(ALL, level)))
}

/// Parses `LEVEL` or `TARGET=LEVEL`. The parser of [`Targets`] would take a mistyped level for a
/// target, and log nothing.
fn directive(text: &str) -> Result<(&str, LevelFilter), EngineError> {
    let (target, level) = text.split_once('=').unwrap_or((ALL, text));
    let (target, level) = (target.trim(), level.trim());
    // `LevelFilter` also accepts numbers and the empty string.
    let is_word = level.starts_with(char::is_alphabetic);
    let Some(level) = level.parse().ok().filter(|_| is_word) else {
        return Err(EngineError::usage(format!("invalid {VARIABLE}: unknown level {level:?}"))
            .hint("the levels are off, error, warn, info, debug and trace")
            .hint(format!("for example: {VARIABLE}=debug, or {VARIABLE}=info,quorate_ssh=trace")));
    };
    let krate = target.split("::").next().unwrap_or(target);
    if target != ALL && !CRATES.contains(&krate) {
        return Err(EngineError::usage(format!("invalid {VARIABLE}: unknown target {target:?}"))
            .hint(format!("the targets are {}", CRATES.join(", "))));
    }
    Ok((target, level))
}

#[cfg(test)]
mod tests {
    use super::*;
    use tracing::Level;

    #[test]
    fn longest_target_decides() {
        let targets = targets("WARN, quorate_ssh=trace,quorate_ssh::login=off", 4);
        let targets = targets.unwrap().unwrap();
        assert!(targets.would_enable("quorate_ssh::connections", &Level::TRACE));
        assert!(!targets.would_enable("quorate_ssh::login", &Level::ERROR));
        assert!(targets.would_enable("quorate_cql", &Level::WARN));
        assert!(!targets.would_enable("quorate_cql", &Level::INFO));
    }

    #[test]
    fn never_enables_dependencies() {
        for (variable, verbosity) in [("trace", 0), ("", 9)] {
            let targets = targets(variable, verbosity).unwrap().unwrap();
            assert!(!targets.would_enable("wasmtime_wasi::p2", &Level::ERROR));
        }
        assert!(targets("wasmtime_wasi=trace", 0).is_err());
    }

    #[test]
    fn rejects_malformed_directives() {
        for variable in ["loud", "3", "info,", "quorate_ssh", "quorate_ssh=", "=info", "a=b=c"] {
            assert!(targets(variable, 0).is_err(), "{variable}");
        }
    }
}
