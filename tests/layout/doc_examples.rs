//! Checks that doc tests are on in exactly the libraries that have examples. Cargo starts rustdoc
//! for each such library, which takes about a second.
use crate::workspace::{DependencyGraph, root};
use std::{fs, path::Path};

/// Returns whether a file, or one in a directory, has a code block of Rust in a doc comment.
fn has_example(path: &Path) -> bool {
    if path.is_dir() {
        return fs::read_dir(path).unwrap().any(|entry| has_example(&entry.unwrap().path()));
    }
    if path.extension().is_none_or(|extension| extension != "rs") {
        return false;
    }
    let text = fs::read_to_string(path).unwrap();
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
        assert_ne!(
            fs::read_to_string(&manifest).unwrap().contains("doctest = false"),
            has_example(&directory.join("src")),
            "{}: set `doctest = false` if, and only if, the library has no example",
            manifest.display()
        );
    }
    let paths = fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
    let below = paths.filter(|path| path.is_dir() && !path.ends_with("target"));
    usize::from(is_library) + below.map(|path| check_libraries(&path)).sum::<usize>()
}

#[test]
fn doc_tests_are_on_where_examples_are() {
    for folder in ["host", "plugins", "sdk/rust", "tests/fixtures", "tests/oracle", "wit"] {
        assert!(check_libraries(&root().join(folder)) > 0, "{folder} has no library");
    }
}

#[test]
fn examples_are_only_where_a_suite_runs_them() {
    for package in DependencyGraph::load().members() {
        assert!(
            !has_example(&package.manifest.with_file_name("src")),
            "{}: the suite doc-examples runs only those of the workspace `plugins`",
            package.name
        );
    }
}
