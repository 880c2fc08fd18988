//! What is read of scripts, beside what cstar 0.9.0 reads of them (`cstar.json`, by `as_cstar.py`).

use quorate_script_header::Head;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// Scripts that break cstar off, or that it can't run, and that are read here.
const READ_HERE: [&str; 8] = [
    "a description in Latin-1",
    "another encoding in the body",
    "blanks at the end",
    "a strategy with blanks at the end",
    "no default, and not given",
    "a number",
    // The host knows which strategies there are, and refuses it.
    "an unknown strategy",
    // Blanks behind `true`, which may be those of the web page.
    "puppet-upgrade-cassandra",
];

/// Scripts that cstar runs with less than they ask for, and that are refused here.
const REFUSED_HERE: [&str; 1] = ["an unknown key"];

/// The environment of a script that is called with these words; none where they aren't accepted.
fn called(head: &Head, words: &[&str]) -> Option<Value> {
    let mut given = BTreeMap::new();
    let mut words = words.iter();
    while let Some(word) = words.next() {
        let (option, value) = match word.split_once('=') {
            Some(pair) => pair,
            None => (*word, *words.next()?),
        };
        given.insert(option.trim_start_matches('-').to_owned(), value.to_owned());
    }
    for argument in &head.manifest.arguments {
        if argument.required && !given.contains_key(&argument.name) {
            return None;
        }
        if let Some(default) = &argument.default {
            given.entry(argument.name.clone()).or_insert_with(|| default.clone());
        }
    }
    let value = |name: &str| Ok::<_, ()>(given.get(name).map(String::as_str));
    let variables = head.variables.iter();
    Some(variables.map(|one| (one.name.clone(), one.value(value).unwrap())).collect())
}

/// Whether a script means the same here, with every call of it.
fn is_the_same(name: &str, case: &Value, head: &Head) -> bool {
    let manifest = &head.manifest;
    let said = &case["head"];
    let description = said["description"].as_str();
    assert!(description.is_none_or(|text| text == manifest.summary), "{name}: {manifest:?}");
    let here = json!([manifest.cluster_parallel, manifest.dc_parallel]);
    assert_eq!(here, json!([said["cluster_parallel"], said["dc_parallel"]]), "{name}");
    let mut same = true;
    for call in case["calls"].as_array().unwrap() {
        let words: Vec<&str> =
            call["words"].as_array().unwrap().iter().map(|word| word.as_str().unwrap()).collect();
        let (here, there) = (called(head, &words), &call["end"]);
        match there.get("broke") {
            Some(_) => same &= here.is_none(),
            None => {
                assert_eq!(here.as_ref(), Some(there), "{name} {words:?}");
                let strategy = manifest.strategy.as_deref().unwrap_or("topology");
                assert_eq!(said["strategy"], strategy, "{name}");
            }
        }
    }
    same
}

#[test]
fn what_cstar_reads_and_runs_means_the_same_here() {
    let cases: Vec<Value> = serde_json::from_str(include_str!("../cstar.json")).unwrap();
    assert!(cases.len() > 50);
    let (mut read, mut refused) = (BTreeSet::new(), BTreeSet::new());
    for case in &cases {
        let name = case["name"].as_str().unwrap();
        let text: Vec<u8> = case["octets"].as_str().unwrap().chars().map(|c| c as u8).collect();
        let runs_there = case["calls"]
            .as_array()
            .is_some_and(|calls| calls.iter().any(|call| call["end"].get("broke").is_none()));
        match Head::parse("test", &text) {
            Ok(_) if case.get("broke").is_some() => drop(read.insert(name)),
            Ok(head) if !is_the_same(name, case, &head) => drop(read.insert(name)),
            Err(_) if runs_there => drop(refused.insert(name)),
            Ok(_) | Err(_) => {}
        }
    }
    assert_eq!(read, BTreeSet::from(READ_HERE));
    assert_eq!(refused, BTreeSet::from(REFUSED_HERE));
}
