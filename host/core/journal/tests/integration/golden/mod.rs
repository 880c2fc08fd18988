//! The journals in `tests/golden`: they still open, lose nothing, and hold every variant.
#[path = "../../../../../../tests/golden/samples.rs"]
mod samples;

use quorate_journal::{JobView, JournalEntry, Record, StoredSpec, decode, encode};
use quorate_spec::Spec;
use samples::{differences, journals, json_lines, text};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

const SPEC: &str = "/record/created/spec";

#[test]
fn released_journals_open_and_lose_no_member() {
    for path in journals() {
        let mut records: Vec<JournalEntry> = Vec::new();
        for (index, old) in json_lines(&text(&path)).iter().enumerate() {
            let at = format!("{}:{}", path.display(), index + 1);
            let record = decode(&old.to_string()).unwrap_or_else(|error| panic!("{at}: {error}"));
            let new = serde_json::from_str(&encode(&record).unwrap()).unwrap();
            assert_eq!(differences(old, &new, &[]), [""; 0], "{at}");
            // A spec that isn't understood survives a round trip, but its job can't continue.
            if let Record::Created(created) = &record.record {
                assert!(!matches!(created.spec, Some(StoredSpec::Newer(_))), "{at}: unknown spec");
            }
            records.push(record);
        }
        JobView::fold(&records).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    }
}

/// The names that occur in samples, by the names that the type accepts.
///
/// No list of types or variants is kept here: each part of a sample is replaced by an unknown name,
/// and serde's error then lists the variants of the enum there, or the members of a struct that
/// denies unknown ones.
#[derive(Default)]
struct Coverage {
    seen: BTreeMap<Vec<String>, BTreeSet<String>>,
    probed: BTreeSet<(String, Vec<String>)>,
}

impl Coverage {
    fn add(&mut self, root: &Value, pointer: &str, error_of: &dyn Fn(Value) -> Option<String>) {
        let value = root.pointer(pointer).unwrap();
        let (names, children): (Vec<String>, Vec<String>) = match value {
            Value::String(name) => (vec![name.clone()], Vec::new()),
            Value::Object(map) => (map.keys().cloned().collect(), map.keys().cloned().collect()),
            Value::Array(all) => (Vec::new(), (0..all.len()).map(|it| it.to_string()).collect()),
            Value::Null | Value::Bool(_) | Value::Number(_) => return,
        };
        let position = pointer.replace(|c: char| c.is_ascii_digit(), "");
        if !names.is_empty() && self.probed.insert((position, names.clone())) {
            for probe in [json!("?"), json!({"?": null})] {
                let mut changed = root.clone();
                *changed.pointer_mut(pointer).unwrap() = probe;
                let error = error_of(changed).unwrap_or_default();
                if let Some((_, accepted)) = error.split_once("`?`, expected ") {
                    let accepted = accepted.split('`').skip(1).step_by(2).map(str::to_owned);
                    self.seen.entry(accepted.collect()).or_default().extend(names.clone());
                }
            }
        }
        for child in children {
            let child = child.replace('~', "~0").replace('/', "~1");
            self.add(root, &format!("{pointer}/{child}"), error_of);
        }
    }
}

#[test]
fn every_variant_and_spec_member_has_a_sample() {
    let of_record = |line: Value| decode(&line.to_string()).err().map(|error| error.to_string());
    let of_spec = |spec| serde_json::from_value::<Spec>(spec).err().map(|error| error.to_string());
    let mut coverage = Coverage::default();
    for line in journals().iter().flat_map(|path| json_lines(&text(path))) {
        coverage.add(&line, "", &of_record);
        if let Some(spec) = line.pointer(SPEC) {
            coverage.add(spec, "", &of_spec);
        }
    }
    // One name each of records, transitions, reasons and specs: the probes reach them.
    for name in ["handed-over", "taken-up", "neighbour-runs", "hosts-variables"] {
        assert!(coverage.seen.keys().flatten().any(|known| known == name), "{name} wasn't found");
    }
    // `after-failure: stop` is the default, and is never written.
    let after_failure = ["stop", "go-on"].map(str::to_owned);
    coverage.seen.get_mut(&after_failure[..]).unwrap().insert("stop".into());
    let mut missing = Vec::new();
    for (accepted, seen) in &coverage.seen {
        let unseen = accepted.iter().filter(|name| !seen.contains(*name));
        missing.extend(unseen.map(|name| format!("`{name}` (beside `{}`)", accepted[0])));
    }
    assert_eq!(missing, [""; 0], "add samples to tests/golden/unreleased/journals");
}
