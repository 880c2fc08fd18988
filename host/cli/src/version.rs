//! The version that `--version` prints.

/// The version, with the commit and its date if the source is a git checkout:
/// `0.1.0 (c0ad3702 2026-12-26)`. The build script sets it.
pub(crate) const VERSION: &str = env!("QUORATE_VERSION");
