//! Checks the references of the manual: links, the index, and the messages that it quotes.
use crate::{files::tracked_files, workspace::root};
use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
};

/// The words that stand for a variable part of a quoted message.
const PLACEHOLDERS: [&str; 9] =
    ["DIR", "FILE", "HOST", "JOB", "KEYSPACE", "N", "NAME", "NODE", "USER"];

fn read(path: &Path) -> String {
    fs::read_to_string(root().join(path)).unwrap()
}

fn has_extension(path: &Path, extensions: &[&str]) -> bool {
    path.extension().is_some_and(|own| extensions.iter().any(|extension| own == *extension))
}

fn pages() -> Vec<PathBuf> {
    tracked_files().into_iter().filter(|path| has_extension(path, &["md"])).collect()
}

fn without_code_blocks(page: &str) -> String {
    page.split("```").step_by(2).collect()
}

/// Returns the targets of a page's links and pictures, except those with a URL scheme.
fn relative_links(page: &str) -> Vec<String> {
    let prose: String = without_code_blocks(page).split('`').step_by(2).collect();
    let targets = prose.split("](").skip(1).filter_map(|rest| Some(rest.split_once(')')?.0));
    targets.filter(|target| !target.contains("://")).map(str::to_owned).collect()
}

/// Returns the anchors that GitHub gives to a page's headings.
fn anchors(page: &str) -> BTreeSet<String> {
    let mut anchors = BTreeSet::new();
    for heading in without_code_blocks(page).lines().filter(|line| line.starts_with('#')) {
        let title = heading.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
        let anchor = title.replace(|c: char| !c.is_alphanumeric() && c != '-' && c != '_', "");
        let (mut unique, mut repeats) = (anchor.clone(), 0);
        while !anchors.insert(unique) {
            repeats += 1;
            unique = format!("{anchor}-{repeats}");
        }
    }
    anchors
}

/// Returns the fixed parts of a quoted message, which lie between its placeholders and `…`.
fn fixed_parts(message: &str) -> Vec<String> {
    let is_separator = |c: char| !c.is_alphanumeric();
    let pieces = message.split_inclusive(is_separator).map(|piece| {
        let word = piece.trim_end_matches(is_separator);
        if PLACEHOLDERS.contains(&word) { piece.replacen(word, "…", 1) } else { piece.into() }
    });
    let marked: String = pieces.collect();
    marked.split('…').map(|part| part.trim().to_owned()).filter(|part| !part.is_empty()).collect()
}

/// Returns a source file without its comments and tests, and with continued strings joined.
fn product_text(source: &str) -> String {
    let product = source.split("#[cfg(test)]\nmod tests {").next().unwrap();
    let lines = product.lines().map(str::trim_start).filter(|line| !line.starts_with("//"));
    Vec::from_iter(lines).join("\n").replace("\\\n", "")
}

#[test]
fn links_anchors_and_message_parts_are_found() {
    let page = "# A `b`: c.d\n[x\ny](e.md#f), [z](https://g), `h[0](i)`\n```\n# j\n[k](l)\n```\n## A b cd\n";
    assert_eq!(relative_links(page), ["e.md#f"]);
    assert_eq!(Vec::from_iter(anchors(page)), ["a-b-cd", "a-b-cd-1"]);
    assert_eq!(fixed_parts("job JOB: SSH to HOST … failed"), ["job", ": SSH to", "failed"]);
    assert_eq!(product_text("// a\n\"b \\\n    c\"\n#[cfg(test)]\nmod tests {d}"), "\"b c\"");
}

#[test]
fn relative_links_resolve() {
    let mut broken = Vec::new();
    for page in pages() {
        for link in relative_links(&read(&page)) {
            let (file, anchor) = link.split_once('#').unwrap_or((link.as_str(), ""));
            let target = if file.is_empty() { page.clone() } else { page.with_file_name(file) };
            let resolves = root().join(&target).exists()
                && (anchor.is_empty() || anchors(&read(&target)).contains(anchor));
            if !resolves {
                broken.push(format!("{}: {link}", page.display()));
            }
        }
    }
    assert!(broken.is_empty(), "these links lead nowhere:\n{}", broken.join("\n"));
}

#[test]
fn index_lists_every_page() {
    let index = Path::new("docs/README.md");
    let listed = relative_links(&read(index)).into_iter().map(|link| index.with_file_name(link));
    let listed = BTreeSet::from_iter(listed);
    let mut missing = pages();
    missing.retain(|page| page.starts_with("docs") && page != index && !listed.contains(page));
    assert!(missing.is_empty(), "add these pages to docs/README.md: {missing:?}");
}

/// The messages are the code spans in the first column of the pages' tables.
#[test]
fn troubleshooting_quotes_real_messages() {
    let is_product = |path: &PathBuf| {
        (path.starts_with("host") || path.starts_with("plugins"))
            && !path.starts_with("host/sim")
            && has_extension(path, &["rs", "sh"])
            && !path.to_string_lossy().contains("tests")
    };
    let files = tracked_files().into_iter().filter(is_product);
    let sources = Vec::from_iter(files.map(|path| product_text(&read(&path))));
    let paths = ["docs/troubleshooting.md", "docs/how-to/job-stuck.md", "docs/how-to/node-down.md"];
    let page = paths.map(|path| read(Path::new(path))).concat();
    let cells = page.lines().filter_map(|line| line.strip_prefix('|')?.split('|').next());
    let mut messages = Vec::from_iter(cells.flat_map(|cell| cell.split('`').skip(1).step_by(2)));
    assert!(messages.len() > 30, "these can't be all messages: {messages:?}");
    messages.retain(|message| {
        let parts = fixed_parts(message);
        !sources.iter().any(|source| parts.iter().all(|part| source.contains(part)))
    });
    assert!(messages.is_empty(), "no source file has these messages: {messages:#?}");
}
