//! Checks that each row of docs/contributing/faults.md and docs/contributing/hostile-plugins.md
//! names a test, and that those tests exist.
use crate::workspace::root;
use std::{collections::BTreeSet, fs};
use syn::{Attribute, Item};

/// A file, and the name of a test in it.
type TestRef = (String, String);

/// The rows of the page's tables, without their heads.
fn rows(text: &str) -> Vec<&str> {
    let lines: Vec<&str> = text.lines().collect();
    let is_row = |at: &usize| {
        let is_line = |line: &&str| line.starts_with("| ---");
        lines[*at].starts_with('|')
            && !is_line(&lines[*at])
            && !lines.get(at + 1).is_some_and(is_line)
    };
    (0..lines.len()).filter(is_row).map(|at| lines[at]).collect()
}

/// The tests in a row's last cell: each file is followed by those that it has.
fn tests_in_row(row: &str) -> Vec<TestRef> {
    let last = row.trim_end_matches(['|', ' ']).rsplit(" | ").next().unwrap_or_default();
    let mut file = None;
    let mut tests = Vec::new();
    for span in last.split('`').skip(1).step_by(2) {
        match span.contains('/') {
            true => file = Some(span),
            false => tests.push((file.unwrap_or_default().to_owned(), span.to_owned())),
        }
    }
    tests
}

/// The names of a file's tests, also of those in its modules.
fn tests(items: &[Item]) -> BTreeSet<String> {
    let is_test = |attribute: &Attribute| {
        attribute.path().segments.last().is_some_and(|last| last.ident == "test")
    };
    let mut found = BTreeSet::new();
    for item in items {
        match item {
            Item::Fn(item) if item.attrs.iter().any(is_test) => {
                found.insert(item.sig.ident.to_string());
            }
            Item::Mod(item) => found.extend(item.content.iter().flat_map(|(_, of)| tests(of))),
            _ => {}
        }
    }
    found
}

/// The names in a script's list of tests.
fn python_tests(script: &str) -> BTreeSet<String> {
    let lines = script.lines().skip_while(|line| *line != "TESTS = [").skip(1);
    let names = lines.take_while(|line| *line != "]");
    names.map(|line| line.trim().trim_end_matches(',').to_owned()).collect()
}

#[test]
fn rows_and_their_tests_are_found() {
    let text = "|what|test|\n| --- | --- |\n| `a/b` | `x/y.rs`: `one`, `two`; `z/w.rs`: `three` |\n| c | none |\n";
    let found: Vec<_> = rows(text).into_iter().map(tests_in_row).collect();
    let of = |file: &str, test: &str| (file.to_owned(), test.to_owned());
    let first = vec![of("x/y.rs", "one"), of("x/y.rs", "two"), of("z/w.rs", "three")];
    assert_eq!(found, [first, vec![]]);
    let file = syn::parse_file(
        "fn no() {} mod tests { #[test] fn yes() {} #[tokio::test(a)] async fn too() {} }",
    );
    assert_eq!(tests(&file.unwrap().items), ["too", "yes"].map(str::to_owned).into());
    let script = "def no():\n    pass\nTESTS = [\n    yes,\n    too,\n]\nother,\n";
    assert_eq!(python_tests(script), ["too", "yes"].map(str::to_owned).into());
}

#[test]
fn every_documented_fault_has_a_test() {
    for page in ["docs/contributing/faults.md", "docs/contributing/hostile-plugins.md"] {
        assert_rows_name_tests(page);
    }
}

fn assert_rows_name_tests(page: &str) {
    let text = fs::read_to_string(root().join(page)).unwrap();
    let rows = rows(&text);
    assert!(rows.len() > 20, "{page}: these can't be all rows: {rows:#?}");
    for row in rows {
        let named = tests_in_row(row);
        assert!(!named.is_empty(), "{page}: this row names no test:\n{row}");
        for (file, test) in named {
            let source = fs::read_to_string(root().join(&file));
            let source = source.unwrap_or_else(|error| panic!("{page}: {file}: {error}"));
            let known = match file.ends_with(".py") {
                true => python_tests(&source),
                false => tests(&syn::parse_file(&source).unwrap().items),
            };
            assert!(known.contains(&test), "{page}: {file} has no test {test}");
        }
    }
}
