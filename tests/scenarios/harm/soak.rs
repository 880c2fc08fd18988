//! The long searches, which CI leaves out.
use super::{pairs, search::Search, sequences::has_runbooks, try_seeds};
use quorate_fixtures::{env_number, test_seeds};
use std::{fs, thread};
use tempfile::NamedTempFile;

#[test]
#[ignore = "takes hours"]
fn all_pairs_do_no_harm() {
    let search = Search::new(4 * 3600);
    let done = search.directory.join("pairs-done.txt");
    let left = pairs::run(&search, &done);
    search.conclude();
    assert_eq!(left, 0, "pairs are left: run the test again");
    fs::remove_file(done).unwrap();
}

#[test]
#[ignore = "takes 30 minutes"]
fn fresh_seeds_do_no_harm() {
    let search = Search::new(30 * 60);
    let only_runbooks = env_number("QUORATE_RUNBOOKS") == Some(1);
    try_seeds(&search, test_seeds(1_000_000).filter(|seed| !only_runbooks || has_runbooks(*seed)));
    search.conclude();
}

/// Runs both searches side by side. `tests/mutations/harm.py` measures this one.
#[test]
#[ignore = "takes 30 minutes"]
fn sample_of_both_does_no_harm() {
    let (search, done) = (Search::new(30 * 60), NamedTempFile::new().unwrap());
    thread::scope(|scope| {
        let pairs = scope.spawn(|| pairs::run(&search, done.path()));
        // After a panic of the pairs, the seeds alone would use up the time.
        scope.spawn(|| pairs.join().inspect_err(|_| search.end()).expect("the pairs have failed"));
        try_seeds(&search, test_seeds(1_000_000));
    });
    search.conclude();
}
