//! Checks comments and docs: the width of lines, the length of the README, and that the files they
//! name exist.
use crate::{files::tracked_files, workspace::root};
use std::{fs, path::Path};

/// Columns of a line that is all comment.
const MAX_COMMENT_COLUMNS: usize = 100;

/// Columns of a line of prose.
const MAX_PROSE_COLUMNS: usize = 120;

/// Lines of the README.
const MAX_README_LINES: usize = 60;

/// What a line of comment begins with, by the file's extension; none of them is a shell script
/// without one, or a list of what to ignore.
fn comment_prefix(path: &Path) -> Option<&'static str> {
    match path.extension()?.to_str()? {
        "rs" | "wit" => Some("//"),
        "sh" | "py" | "toml" => Some("#"),
        _ => None,
    }
}

/// The numbers and widths of lines that are too wide, but for those of examples.
fn too_wide(text: &str, max_columns: usize, is_read: impl Fn(&str) -> bool) -> Vec<(usize, usize)> {
    let mut example = false;
    let mut wide = Vec::new();
    for (i, line) in text.lines().enumerate() {
        if line.trim_start_matches(['/', '!', ' ']).starts_with("```") {
            example = !example;
        }
        let width = line.chars().count();
        if width > max_columns && !example && is_read(line) {
            wide.push((i + 1, width));
        }
    }
    wide
}

/// A line of a script's head can't be cut.
fn wide_comments(text: &str, begin: &str) -> Vec<(usize, usize)> {
    too_wide(text, MAX_COMMENT_COLUMNS, |line| {
        line.trim_start().starts_with(begin) && !line.starts_with("# C* ")
    })
}

/// A table has lines as wide as they are, and a word can't be cut.
fn wide_prose(text: &str) -> Vec<(usize, usize)> {
    too_wide(text, MAX_PROSE_COLUMNS, |line| !line.starts_with('|') && line.trim().contains(' '))
}

#[test]
fn tables_and_examples_may_be_wide() {
    let words = "word ".repeat(30);
    assert_eq!(wide_prose(&format!("|{words}|\n```\n{words}\n```\n{words}\n")), [(5, 150)]);
    assert_eq!(wide_comments(&format!("let a = \"{words}\";\n  // {words}"), "//"), [(2, 155)]);
    assert_eq!(wide_comments(&format!("//! ```\n//! {words}\n//! ```"), "//"), []);
}

#[test]
fn comments_and_prose_fit_column_limits() {
    let mut wide = Vec::new();
    for path in tracked_files() {
        let lines = match comment_prefix(&path) {
            Some(begin) => {
                let text = fs::read_to_string(root().join(&path)).unwrap();
                wide_comments(&text, begin)
            }
            None if path.extension().is_some_and(|extension| extension == "md") => {
                wide_prose(&fs::read_to_string(root().join(&path)).unwrap())
            }
            None => Vec::new(),
        };
        let named = |(line, width)| format!("{}:{line}: {width} columns", path.display());
        wide.extend(lines.into_iter().map(named));
    }
    assert!(
        wide.is_empty(),
        "a comment has {MAX_COMMENT_COLUMNS} columns at most, prose {MAX_PROSE_COLUMNS}:\n{}",
        wide.join("\n")
    );
}

#[test]
fn readme_fits_line_limit() {
    let lines = fs::read_to_string(root().join("README.md")).unwrap().lines().count();
    assert!(
        lines <= MAX_README_LINES,
        "README.md has {lines} lines, {MAX_README_LINES} are the limit: what can go to docs/?"
    );
}

/// Every `path/to/something` between backticks whose first folder is one of ours.
fn named_paths(text: &str) -> Vec<&str> {
    let folders = ["host/", "plugins/", "sdk/", "tests/", "wit/", "docs/"];
    let spans = text.split('`').skip(1).step_by(2);
    let is_path = |span: &&str| {
        folders.iter().any(|folder| span.starts_with(folder))
            && !span.contains([' ', '*', '{', '<', '$', '…'])
    };
    spans.filter(is_path).collect()
}

#[test]
fn paths_are_found_in_prose() {
    let text = "see `host/core/ring`, `a b`, `tests/x.rs` and `host/*/src`";
    assert_eq!(named_paths(text), ["host/core/ring", "tests/x.rs"]);
}

#[test]
fn the_architecture_names_files_that_exist() {
    let text = fs::read_to_string(root().join("docs/ARCHITECTURE.md")).unwrap();
    let named = named_paths(&text);
    assert!(named.len() > 50, "these can't be all paths: {named:?}");
    for path in named {
        assert!(root().join(path).exists(), "docs/ARCHITECTURE.md names {path}, which isn't there");
    }
}
