//! Recognises the arguments that choose data, by the `value-name` in their manifest.
use quorate_contract::{Argument, Manifest};

/// The value name of an argument that takes keyspaces and tables.
pub const KEYSPACE_OR_TABLE: &str = "KS[.TABLE]";

/// Returns `true` if the argument takes tables as `KEYSPACE.TABLE`.
pub fn takes_tables(argument: &Argument) -> bool {
    matches!(argument.value_name.as_deref(), Some(KEYSPACE_OR_TABLE | "KS.TABLE"))
}

/// Returns `true` if the argument names tables to leave out.
pub fn excludes_tables(argument: &Argument) -> bool {
    argument.value_name.as_deref() == Some("[KS.]TABLE")
}

/// Returns `true` if `argument` takes tables out of the choice of the argument named `other`. A
/// conflict of the two holds only while no whole keyspace is chosen.
pub fn narrows_tables(manifest: &Manifest, argument: &Argument, other: &str) -> bool {
    excludes_tables(argument)
        && manifest.arguments.iter().any(|own| own.name == other && takes_tables(own))
}
