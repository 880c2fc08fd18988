//! Checks the rules that need syntax trees. They share one test, since parsing takes seconds.
use crate::{exhaustive_matches, import_cycles, sources::CrateSources, statics};

#[test]
fn no_import_cycle_catch_all_or_engine_static() {
    let crates = CrateSources::all();
    import_cycles::assert_none(&crates);
    exhaustive_matches::assert_no_catch_all(&crates);
    statics::assert_none_in_engine(&crates);
}
