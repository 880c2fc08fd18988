//! Resolves `Include` lines and reads their files. An absent file is ignored, as in OpenSSH; an
//! unreadable one is an error.
use super::{ConfigFile, ConfigLine, IncludeContext};
use crate::{bounded_read::PathOrigin, transport_fault::TransportFault};
use std::{
    env, fs, io,
    iter::Peekable,
    path::{Component, Path, PathBuf},
    str::Chars,
};

/// OpenSSH's limit for nested includes.
pub(super) const MAX_INCLUDE_DEPTH: usize = 16;

/// Reads the files that an `Include` names.
pub(super) fn read_includes(
    line: &ConfigLine,
    from: IncludeContext<'_>,
) -> Result<Vec<ConfigFile>, TransportFault> {
    if !line.is_utf8 {
        return Err(line.fault("the file name after Include is not valid UTF-8"));
    }
    if from.depth >= MAX_INCLUDE_DEPTH {
        return Err(line.fault(format!(
            "Include loop: files are nested more than {MAX_INCLUDE_DEPTH} levels deep"
        )));
    }
    let mut files = Vec::new();
    for argument in &line.arguments {
        let pattern = absolute_pattern(argument, from).map_err(|message| line.fault(message))?;
        let is_pattern = pattern.to_string_lossy().contains(['*', '?', '[']);
        let unread = |path: &Path, error: &io::Error| {
            line.fault(format!("cannot include {}: {error}", path.display()))
        };
        let found = expand_glob(&pattern).map_err(|(path, error)| {
            unread(&path, &error).hint(
                "make the path readable, or remove it from the Include line; ssh would ignore it \
                 silently",
            )
        })?;
        for path in found {
            if path.is_dir() && is_pattern {
                // A directory that a pattern matches was not meant to be included.
                let note = format!(
                    "{}:{}: ignoring {} because it is a directory",
                    line.file.display(),
                    line.number,
                    path.display()
                );
                from.state.notes.borrow_mut().push(note);
                continue;
            }
            let bytes = from.state.read_file(&path, PathOrigin::Config).map_err(|error| {
                let hint = match path.is_dir() {
                    true => format!("include the files in it: Include {}/*", path.display()),
                    false => "fix the file, or remove it from the Include line".to_owned(),
                };
                unread(&path, &error).hint(hint)
            })?;
            files.push(ConfigFile::parse(
                &path,
                &bytes,
                IncludeContext { depth: from.depth + 1, ..from },
            )?);
        }
    }
    Ok(files)
}

/// Expands an argument's variables and makes it an absolute path.
fn absolute_pattern(argument: &str, from: IncludeContext<'_>) -> Result<PathBuf, String> {
    if argument.is_empty() {
        return Err("Include has an empty file name".into());
    }
    let mut text = String::new();
    let mut rest = argument;
    while let Some(at) = rest.find(['$', '%']) {
        text.push_str(&rest[..at]);
        let tail = &rest[at..];
        if let Some(tail) = tail.strip_prefix("%%") {
            (rest, _) = (tail, text.push('%'));
        } else if let Some(tail) = tail.strip_prefix("%d") {
            (rest, _) = (tail, text.push_str(&from.home.to_string_lossy()));
        } else if tail.starts_with('%') {
            return Err(format!("{argument}: Include supports only the tokens %d and %%"));
        } else if let Some((name, tail)) =
            tail.strip_prefix("${").and_then(|tail| tail.split_once('}'))
        {
            let value = env::var(name)
                .map_err(|_| format!("{argument}: the variable {name} is not set"))?;
            (rest, _) = (tail, text.push_str(&value));
        } else {
            (rest, _) = (&tail[1..], text.push('$'));
        }
    }
    text.push_str(rest);
    match text.strip_prefix('~') {
        // OpenSSH takes no `~` in the system's file.
        Some(_) if from.system => {
            Err(format!("{argument}: ~ is not allowed in an Include of the system-wide ssh_config"))
        }
        Some("") => Ok(from.home.to_owned()),
        Some(rest) if rest.starts_with('/') => Ok(from.home.join(&rest[1..])),
        Some(_) => Err(format!("{argument}: ~USER is not supported; write the full path")),
        None => Ok(from.base_dir.join(text)),
    }
}

/// Returns the existing paths that match `pattern`, in order. Any component may be a glob.
///
/// # Errors
/// A directory that the pattern needs is unreadable, or a matching path cannot be inspected.
fn expand_glob(pattern: &Path) -> Result<Vec<PathBuf>, (PathBuf, io::Error)> {
    let mut found = vec![PathBuf::new()];
    for component in pattern.components() {
        let name = component.as_os_str().to_string_lossy();
        if !matches!(component, Component::Normal(_)) || !name.contains(['*', '?', '[', '\\']) {
            for path in &mut found {
                path.push(component);
            }
            continue;
        }
        let mut next = Vec::new();
        for directory in found {
            let entries = match fs::read_dir(&directory) {
                Ok(entries) => entries,
                Err(error) if is_absent(&error) => continue,
                Err(error) => return Err((directory, error)),
            };
            for entry in entries {
                let entry_name = entry.map_err(|error| (directory.clone(), error))?.file_name();
                let text = entry_name.to_string_lossy();
                // As in a shell, a pattern doesn't name what is hidden.
                let hidden = text.starts_with('.') && !name.starts_with('.');
                if !hidden && glob_matches(name.chars().peekable(), text.chars()) {
                    next.push(directory.join(&entry_name));
                }
            }
        }
        next.sort();
        found = next;
    }
    let mut existing = Vec::new();
    for path in found {
        // A dangling link counts as present: it was put there to be read.
        match fs::symlink_metadata(&path) {
            Ok(_) => existing.push(path),
            Err(error) if is_absent(&error) => {}
            Err(error) => return Err((path, error)),
        }
    }
    Ok(existing)
}

fn is_absent(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory)
}

/// Whether a file's name matches a pattern of glob(7): `*`, `?`, `[a-z]`, `[!a-z]`, and `\` in
/// front of any of these.
fn glob_matches(mut pattern: Peekable<Chars<'_>>, mut name: Chars<'_>) -> bool {
    loop {
        let Some(wanted) = pattern.next() else { return name.next().is_none() };
        match wanted {
            '*' => {
                while pattern.next_if_eq(&'*').is_some() {}
                loop {
                    if glob_matches(pattern.clone(), name.clone()) {
                        return true;
                    }
                    if name.next().is_none() {
                        return false;
                    }
                }
            }
            '?' if name.next().is_some() => {}
            '[' => {
                let Some(c) = name.next() else { return false };
                let mut class = pattern.clone();
                match in_class(&mut class, c) {
                    Some(false) => return false,
                    Some(true) => pattern = class,
                    // It isn't closed: a bracket like any character.
                    None if c == '[' => {}
                    None => return false,
                }
            }
            '?' => return false,
            c => {
                let c = if c == '\\' { pattern.next().unwrap_or(c) } else { c };
                if name.next() != Some(c) {
                    return false;
                }
            }
        }
    }
}

/// Whether a character is of the class whose inside begins here; `None`: it has no end.
fn in_class(class: &mut Peekable<Chars<'_>>, c: char) -> Option<bool> {
    let negated = class.next_if(|c| matches!(c, '!' | '^')).is_some();
    let (mut first, mut is_in) = (true, false);
    loop {
        let from = match class.next()? {
            ']' if !first => return Some(is_in != negated),
            '\\' => class.next()?,
            from => from,
        };
        first = false;
        let mut ahead = class.clone();
        let to = match (ahead.next(), ahead.next()) {
            (Some('-'), Some(to)) if to != ']' => {
                *class = ahead;
                to
            }
            _ => from,
        };
        is_in |= (from..=to).contains(&c);
    }
}

#[cfg(test)]
#[path = "include_tests.rs"]
mod tests;
