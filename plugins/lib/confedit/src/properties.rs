//! Files that `java.util.Properties` reads, such as `cassandra-rackdc.properties`. Escapes and
//! continued lines are refused wherever they might concern the key.
use crate::{Refusal, lines::Lines, spelling};

const BLANKS: [char; 2] = [' ', '\t'];

/// A key's value, without the blanks at its end, which Cassandra's snitches drop too. Of two
/// lines with the key, the last counts.
///
/// # Errors
/// The key is written with escapes or over several lines.
pub fn get(text: &str, key: &str) -> Result<Option<String>, Refusal> {
    let lines = as_java_reads(text);
    let last = find_all(&lines, key)?.pop();
    Ok(last.map(|at| split(lines.get(at)).1.trim_end_matches(BLANKS).into()))
}

/// Reports the lines whose key is almost one of the known ones. Cassandra ignores such a line.
pub fn near_misses(text: &str, known: &[&str]) -> Vec<Refusal> {
    let lines = as_java_reads(text);
    let near_miss = |at: usize| {
        let key = split(lines.get(at)).0;
        let visible = key.replace(|c: char| !c.is_ascii_graphic(), "");
        let meant = spelling::closest(&visible, known.iter().copied())?;
        let why = format!("Cassandra ignores this key; did you mean {meant}?");
        (!known.contains(&key)).then(|| Refusal::at(at, why))
    };
    entries(&lines).into_iter().filter_map(near_miss).collect()
}

/// Java also ends a line at a carriage return, and takes a form feed for a blank.
fn as_java_reads(text: &str) -> Lines {
    Lines::new(&text.replace("\r\n", "\n").replace('\r', "\n").replace('\u{c}', " "))
}

/// Replaces a key's value, or adds the key: behind its commented default, else at the end.
///
/// # Errors
/// The value would need an escape; or as [`unset`].
pub fn set(text: &str, key: &str, value: &str) -> Result<String, Refusal> {
    if value.trim() != value || !value.chars().all(|c| c == ' ' || is_bare(c)) {
        return Err(Refusal::of_request("the value of the property would need an escape"));
    }
    let mut lines = Lines::checked(text)?;
    match find(&lines, key)? {
        Some(at) if split(lines.get(at)).1.trim_end_matches(BLANKS) == value => {}
        Some(at) => lines.replace(at, format!("{key}={value}")),
        None => {
            let is_default = |text: &str| text.contains('=') && split(text).0 == key;
            let at = lines.after_comments(is_default).last().unwrap_or(lines.len());
            if at > 0 && is_continued(lines.get(at - 1)) {
                return Err(Refusal::at(at - 1, "the line ends in a backslash"));
            }
            lines.insert(at, format!("{key}={value}"));
        }
    }
    Ok(lines.text())
}

/// Removes a key.
///
/// # Errors
/// The key is set twice, or is written with escapes or over several lines.
pub fn unset(text: &str, key: &str) -> Result<String, Refusal> {
    let mut lines = Lines::checked(text)?;
    if let Some(at) = find(&lines, key)? {
        lines.remove(at);
    }
    Ok(lines.text())
}

fn is_bare(c: char) -> bool {
    c.is_ascii_graphic() && c != '\\'
}

fn is_continued(line: &str) -> bool {
    line.chars().rev().take_while(|c| *c == '\\').count() % 2 == 1
}

/// A line's key and value.
fn split(line: &str) -> (&str, &str) {
    let line = line.trim_start_matches(BLANKS);
    let (key, rest) = line.split_at(line.find([' ', '\t', '=', ':']).unwrap_or(line.len()));
    let rest = rest.trim_start_matches(BLANKS);
    (key, rest.strip_prefix(['=', ':']).unwrap_or(rest).trim_start_matches(BLANKS))
}

/// Returns the index of each line that begins an entry.
fn entries(lines: &Lines) -> Vec<usize> {
    let (mut found, mut continues) = (Vec::new(), false);
    for (at, line) in lines.iter().enumerate() {
        if continues || split(line).0.starts_with(['#', '!']) {
            continues &= is_continued(line);
            continue;
        }
        continues = is_continued(line);
        found.push(at);
    }
    found
}

fn find_all(lines: &Lines, key: &str) -> Result<Vec<usize>, Refusal> {
    if key.is_empty() || !key.chars().all(|c| is_bare(c) && !"=:#!".contains(c)) {
        return Err(Refusal::of_request("the key of the property would need an escape"));
    }
    let mut found = Vec::new();
    for at in entries(lines) {
        let line = lines.get(at);
        let name = split(line).0;
        let may_be_key = name.split_once('\\').is_some_and(|(start, _)| key.starts_with(start));
        if may_be_key || (name == key && line.contains('\\')) {
            return Err(Refusal::at(at, "the line has an escape, or is continued"));
        }
        found.extend((name == key).then_some(at));
    }
    Ok(found)
}

fn find(lines: &Lines, key: &str) -> Result<Option<usize>, Refusal> {
    match find_all(lines, key)?[..] {
        [] => Ok(None),
        [at] => Ok(Some(at)),
        [first, second, ..] => Err(Refusal::twice(key, first, second)),
    }
}
