//! Checks that unit tests and doc tests are on in exactly the libraries that have some. Cargo
//! compiles a library once more for its unit tests, and starts rustdoc for its examples.
use crate::workspace::{member_folders, root};
use std::{fs, path::Path};

/// Returns whether the text of a Rust file, or of one below a directory, meets a condition.
fn any_source(path: &Path, condition: fn(&str) -> bool) -> bool {
    if path.is_dir() {
        return fs::read_dir(path)
            .unwrap()
            .any(|entry| any_source(&entry.unwrap().path(), condition));
    }
    path.extension().is_some_and(|extension| extension == "rs")
        && condition(&fs::read_to_string(path).unwrap())
}

fn has_unit_test(text: &str) -> bool {
    ["#[test]", "#[tokio::test", "#[cfg(test)]"].iter().any(|attribute| text.contains(attribute))
}

/// Returns whether a doc comment has a code block of Rust.
fn has_example(text: &str) -> bool {
    let lines = text.lines().map(str::trim);
    let fences =
        lines.filter_map(|line| line.strip_prefix("/// ```").or(line.strip_prefix("//! ```")));
    fences.step_by(2).any(|language| language != "text")
}

/// Checks the libraries in and below a directory, and returns their number.
fn check_libraries(directory: &Path) -> usize {
    let manifest = directory.join("Cargo.toml");
    let is_library = manifest.is_file() && directory.join("src/lib.rs").is_file();
    if is_library {
        let settings: toml::Table = fs::read_to_string(&manifest).unwrap().parse().unwrap();
        let [examples, tests] =
            [has_example, has_unit_test].map(|has| any_source(&directory.join("src"), has));
        // With `bench` on, `--all-targets` builds the unit tests too.
        for (key, is_needed, what) in [
            ("doctest", examples, "example"),
            ("test", tests, "unit test"),
            ("bench", tests, "unit test"),
        ] {
            let value = settings.get("lib").and_then(|library| library.get(key)?.as_bool());
            assert_eq!(
                value.unwrap_or(true),
                is_needed,
                "{}: set `{key} = false` if, and only if, the library has no {what}",
                manifest.display()
            );
        }
    }
    let paths = fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
    let below = paths.filter(|path| path.is_dir() && !path.ends_with("target"));
    usize::from(is_library) + below.map(|path| check_libraries(&path)).sum::<usize>()
}

#[test]
fn tests_are_on_where_a_library_has_some() {
    for folder in ["host", "plugins", "sdk/rust", "tests/fixtures", "tests/oracle", "wit"] {
        assert!(check_libraries(&root().join(folder)) > 0, "{folder} has no library");
    }
}

#[test]
fn examples_are_only_where_a_suite_runs_them() {
    for (name, folder) in member_folders() {
        assert!(
            !any_source(&folder.join("src"), has_example),
            "{name}: the suite doc-examples runs only those of the workspace `plugins`"
        );
    }
}
