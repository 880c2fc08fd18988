//! Checks the rules that need syntax trees. Each workspace has one test, since parsing is slow.
use crate::{command_names, exhaustive_matches, import_cycles, sources::CrateSources, statics};

#[test]
fn no_import_cycle_catch_all_static_or_bundled_name() {
    let crates = CrateSources::host();
    import_cycles::assert_none(&crates);
    exhaustive_matches::assert_no_catch_all(&crates);
    statics::assert_none_in_engine(&crates);
    command_names::assert_none_in_host(&crates);
}

#[test]
fn plugins_and_sdk_have_no_import_cycle() {
    import_cycles::assert_none(&CrateSources::plugins());
}
