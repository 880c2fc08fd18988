//! `jvm.options` and its successors. Cassandra's start script takes the lines that begin with `-`,
//! and splits them at blanks.
use crate::{Refusal, lines::Lines};

/// Options whose value follows without a sign between.
const SIZES: [&str; 4] = ["-Xmx", "-Xms", "-Xmn", "-Xss"];
/// Options whose value follows the first `=`.
const VALUED: [&str; 5] = ["-D", "-XX:", "-javaagent:", "-agentlib:", "-agentpath:"];

/// What an option shares with those that it replaces: `-Xmx` of `-Xmx8G`, `-XX:UseG1GC` of
/// `-XX:+UseG1GC`, `-Dkey` of `-Dkey=value`. An option that may be repeated is its own name.
pub fn name(option: &str) -> String {
    if let Some(size) = SIZES.into_iter().find(|size| option.starts_with(size)) {
        return size.into();
    }
    if let Some(switch) = option.strip_prefix("-XX:").and_then(|o| o.strip_prefix(['+', '-'])) {
        return format!("-XX:{switch}");
    }
    match option.split_once('=') {
        Some(("-XX:CompileCommand", _)) => option.into(),
        Some((name, _)) if VALUED.iter().any(|start| name.starts_with(start)) => name.into(),
        _ => option.into(),
    }
}

/// Returns the words that the start script passes to the JVM, in their order.
pub fn options(text: &str) -> impl Iterator<Item = &str> {
    text.lines().filter(|line| line.starts_with('-')).flat_map(str::split_ascii_whitespace)
}

/// Whether the option unlocks others, which the JVM accepts only after it.
pub fn is_unlock(option: &str) -> bool {
    option.starts_with("-XX:+Unlock")
}

/// Reports the lines that look like options, and that the start script ignores or garbles.
pub fn near_misses(text: &str) -> Vec<Refusal> {
    let fault = |line: &str| {
        let content = line.trim_start_matches('\u{feff}').trim();
        if content.is_empty() || content.starts_with('#') {
            None
        } else if !content.starts_with('-') {
            Some("Cassandra ignores the line, because it doesn't begin with -")
        } else if !line.starts_with('-') {
            Some("Cassandra ignores the line, because its - isn't the first character")
        } else if line.ends_with('\r') {
            Some("the line ends in a carriage return, which the JVM gets as part of the option")
        } else if line.split_ascii_whitespace().any(|word| word.starts_with('#')) {
            Some("the JVM gets the comment as arguments; move it to a line of its own")
        } else if line.contains(|c: char| c.is_whitespace() && !c.is_ascii()) {
            Some("the line has a non-ASCII space, which the JVM gets as part of the option")
        } else if line.split_ascii_whitespace().any(has_wrong_case) {
            Some("the option has the wrong upper or lower case: write -X, -XX: or -D")
        } else {
            None
        }
    };
    let lines = text.split('\n').enumerate();
    lines.filter_map(|(at, line)| Some(Refusal::at(at, fault(line)?))).collect()
}

/// Whether the option is a common one but for its case, such as `-xmx8G`.
pub fn has_wrong_case(option: &str) -> bool {
    let differs = |known: &&str| {
        let start = option.get(..known.len());
        start.is_some_and(|start| start != *known && start.eq_ignore_ascii_case(known))
    };
    let is_property = option.starts_with("-d") && option.contains('=');
    is_property || SIZES.iter().chain(&["-XX:"]).any(differs)
}

/// Whether the file sets an option of the same [`name`].
pub fn has(text: &str, option: &str) -> bool {
    text.lines().any(|line| sets(line, option))
}

/// Replaces the option of the same [`name`], or adds the option: behind its commented default,
/// else at the end. A new `-XX:` option comes after every unlock option, and a new unlock option
/// before every `-XX:` option.
///
/// # Errors
/// As [`unset`].
pub fn set(text: &str, option: &str) -> Result<String, Refusal> {
    let mut lines = Lines::new(text);
    match find(&lines, option)? {
        Some(at) if lines.get(at).trim_ascii_end() == option => {}
        Some(at) => lines.replace(at, option.into()),
        None => {
            let default = lines.after_comments(|text| sets(text.trim_start(), option)).last();
            let mut at = default.unwrap_or(lines.len());
            if is_unlock(option) {
                let is_advanced = |line: &str| options(line).any(|it| it.starts_with("-XX:"));
                at = at.min(lines.iter().position(is_advanced).unwrap_or(at));
            } else if option.starts_with("-XX:")
                && lines.iter().skip(at).any(|line| options(line).any(is_unlock))
            {
                at = lines.len();
            }
            lines.insert(at, option.into());
        }
    }
    Ok(lines.text())
}

/// Removes the option of the same [`name`].
///
/// # Errors
/// The option isn't one word that begins with `-`, is set twice, or shares its line.
pub fn unset(text: &str, option: &str) -> Result<String, Refusal> {
    let mut lines = Lines::new(text);
    if let Some(at) = find(&lines, option)? {
        lines.remove(at);
    }
    Ok(lines.text())
}

fn sets(line: &str, option: &str) -> bool {
    options(line).any(|word| name(word) == name(option))
}

fn find(lines: &Lines, option: &str) -> Result<Option<usize>, Refusal> {
    if option.len() < 2 || !option.starts_with('-') || !option.chars().all(|c| c.is_ascii_graphic())
    {
        return Err(Refusal::of_request(
            "a JVM option must begin with - and be ASCII without spaces",
        ));
    }
    let mut found = (0..lines.len()).filter(|at| sets(lines.get(*at), option));
    match (found.next(), found.next()) {
        (Some(first), Some(second)) => Err(Refusal::twice("the option", first, second)),
        (Some(at), _) if lines.get(at).split_ascii_whitespace().count() > 1 => {
            Err(Refusal::at(at, "the option is not alone on its line"))
        }
        (at, _) => Ok(at),
    }
}
