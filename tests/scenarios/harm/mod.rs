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
mod runbooks;
mod script;
mod search;
mod sequences;
mod soak;
mod trial;

use script::Script;
use search::{Search, in_lanes};
use std::{env, fs, path::PathBuf, sync::Mutex};
use trial::{Outcome, Trial};

const SCRIPTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/harm/scripts");

/// Runs a sequence for each seed, until the search ends.
fn try_seeds(search: &Search, seeds: impl Iterator<Item = u64> + Send) {
    let seeds = Mutex::new(seeds);
    in_lanes(async || {
        while search.goes_on()
            && let Some(seed) = { seeds.lock().unwrap().next() }
        {
            search.record(&format!("QUORATE_SEED={seed}"), sequences::run(seed).await).await;
        }
    });
}

/// Returns the reason why a trial may not have shown what its script means.
fn flaw(script: &Script, outcome: &Outcome) -> Option<String> {
    let mut done = outcome.script.actions.iter();
    match script.actions.iter().find(|action| done.next() != Some(action)) {
        Some(action) => Some(format!("this line did not happen as written: {action}")),
        None => outcome.ends_badly.then(|| "the last command failed or was refused".into()),
    }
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
            match (&chosen, flaw(&script, &outcome)) {
                (Some(_), Some(flaw)) => println!("{report}no harm was found, but {flaw}"),
                (Some(_), None) => println!("{report}"),
                (None, flaw) => assert_eq!(flaw, None, "{report}"),
            }
        }
    });
}

#[test]
#[ignore = "needs rclone"]
fn steps_of_runbooks_run_and_are_judged() {
    let cases = Mutex::new(vec![
        (
            "A runs until drain on @1: quorate runbook start flush; restart --node @1; flush\n\
             A crashes\n\
             the held step goes on\n\
             A runs: quorate runbook continue RUNBOOK",
            "flush; restart --node @1; flush",
        ),
        (
            "A runs: quorate runbook start run --node @1 --command false; snapshot --tag new\n\
             A follows the hint: quorate runbook continue RUNBOOK --skip JOB",
            "snapshot --tag new",
        ),
        (
            "the server runs until stop on @1: quorate runbook start restart --node @1; flush\n\
             the held step goes on",
            "restart --node @1; flush",
        ),
    ]);
    in_lanes(async || {
        while let Some((actions, judged)) = { cases.lock().unwrap().pop() } {
            let script = Script::parse(&format!("3 nodes of Cassandra 5.0.4\n{actions}"));
            let outcome = Trial::start_patiently(&script).await.finish().await;
            let report = format!("{}\n{}", outcome.script, outcome.transcript);
            assert!(outcome.finding.is_none(), "{report}{:?}", outcome.finding);
            assert_eq!(flaw(&script, &outcome), None, "{report}");
            assert_eq!(outcome.judged_steps.join("; "), judged, "{report}");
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
