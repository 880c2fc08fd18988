//! Checks the rules that need syntax trees. Each workspace has one test, since parsing is slow.
use crate::{
    command_names, exhaustive_matches, import_cycles, script_impacts, sources::CrateSources,
    statics,
};

#[test]
fn no_import_cycle_catch_all_static_or_bundled_name() {
    let crates = CrateSources::host();
    import_cycles::assert_none(&crates);
    exhaustive_matches::assert_no_catch_all(&crates);
    statics::assert_none_in_engine(&crates);
    command_names::assert_none_in_host(&crates);
}

#[test]
fn plugins_have_no_import_cycle_or_undeclared_script() {
    let crates = CrateSources::plugins();
    import_cycles::assert_none(&crates);
    script_impacts::assert_declared_or_listed(&crates);
}
