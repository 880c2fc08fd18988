//! A search for harm: operators, a server and accidents act on a small cluster, and a judge looks
//! at the outcome. README.md says how to run it.
mod advice;
mod by_hand;
mod cluster;
mod commands;
mod invocation;
mod judge;
mod pairs;
mod promises;
mod rows;
mod script;
mod search;
mod sequences;
mod soak;
mod trial;

use script::Script;
use search::{Search, in_lanes};
use std::{env, fs, path::PathBuf, sync::Mutex};
use trial::Trial;

const SCRIPTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/harm/scripts");

/// Runs a sequence for each seed, until the search ends.
fn try_seeds(search: &Search, seeds: impl Iterator<Item = u64> + Send) {
    let seeds = Mutex::new(seeds);
    in_lanes(async || {
        while search.goes_on()
            && let Some(seed) = { seeds.lock().unwrap().next() }
        {
            search.record(sequences::run(seed).await).await;
        }
    });
}

/// With `QUORATE_SCRIPT`, this runs that file instead, and prints what the operators see.
#[test]
#[ignore = "needs rclone"]
fn scripts_of_earlier_findings_do_no_harm() {
    let chosen = env::var_os("QUORATE_SCRIPT").map(PathBuf::from);
    let all = || fs::read_dir(SCRIPTS).unwrap().map(|entry| entry.unwrap().path()).collect();
    let files = Mutex::new(chosen.clone().map_or_else(all, |file| vec![file]));
    in_lanes(async || {
        while let Some(file) = { files.lock().unwrap().pop() } {
            let script = Script::parse(&fs::read_to_string(&file).unwrap());
            let outcome = Trial::start_patiently(&script).await.finish().await;
            let report = format!("{}:\n{}\n{}", file.display(), outcome.script, outcome.transcript);
            assert!(outcome.finding.is_none(), "{report}{:?}", outcome.finding);
            match chosen {
                Some(_) => println!("{report}"),
                // A script that is kept must run whole, and its last line must work.
                None => {
                    let is_whole = outcome.script.actions.starts_with(&script.actions);
                    assert!(is_whole && !outcome.ends_badly, "{report}");
                }
            }
        }
    });
}

#[test]
#[ignore = "needs rclone"]
fn fixed_seeds_do_no_harm() {
    let search = Search::new(3600);
    try_seeds(&search, 0..8);
    search.conclude();
}
