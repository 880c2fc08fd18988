//! Describes a page by the pieces that it shares with the page before it.
//!
//! A piece is the text between two `<`. A patch is a list: `[START, COUNT]` stands for pieces of
//! the old page, and a string for new ones. Joined by `<`, they are the new page.
use serde_json::{Value, json};
use std::collections::HashMap;

/// A shorter match is not worth a jump to another part of the old page.
const MIN_JUMP_BYTES: usize = 16;

enum Step {
    Copy { start: usize, count: usize },
    Insert(String),
}

pub(super) fn diff(old: &str, new: &str) -> Value {
    let old: Vec<&str> = old.split('<').collect();
    let long = old.iter().enumerate().rev().filter(|(_, piece)| piece.len() >= MIN_JUMP_BYTES);
    let first_index: HashMap<&str, usize> = long.map(|(index, piece)| (*piece, index)).collect();
    let (mut steps, mut next) = (Vec::new(), 0);
    for piece in new.split('<') {
        let is_next = old.get(next) == Some(&piece);
        let found = if is_next { Some(next) } else { first_index.get(piece).copied() };
        match (found, steps.last_mut()) {
            (Some(at), Some(Step::Copy { start, count })) if *start + *count == at => *count += 1,
            (Some(start), _) => steps.push(Step::Copy { start, count: 1 }),
            (None, Some(Step::Insert(text))) => text.extend(["<", piece]),
            (None, _) => steps.push(Step::Insert(piece.into())),
        }
        // A new piece usually replaces an old one.
        next = found.unwrap_or(next) + 1;
    }
    let to_json = |step| match step {
        Step::Copy { start, count } => json!([start, count]),
        Step::Insert(text) => Value::String(text),
    };
    steps.into_iter().map(to_json).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn apply(old: &str, patch: &Value) -> String {
        let old: Vec<&str> = old.split('<').collect();
        let text = |step: &Value| match step.as_str() {
            Some(text) => text.to_owned(),
            None => {
                let [start, count] = [0, 1].map(|at| step[at].as_u64().unwrap() as usize);
                old[start..start + count].join("<")
            }
        };
        patch.as_array().unwrap().iter().map(text).collect::<Vec<_>>().join("<")
    }

    fn rows(names: impl Iterator<Item = usize>) -> String {
        names.map(|it| format!("<tr id=\"cluster-{it}\"><td>üp</td></tr>")).collect()
    }

    #[test]
    fn patch_rebuilds_the_new_page() {
        let pages = ["", "<", "text", "<a><a><a>", &rows(0..9), &rows((0..9).rev()), &rows(4..20)];
        for (old, new) in pages.iter().flat_map(|old| pages.map(|new| (old, new))) {
            assert_eq!(apply(old, &diff(old, new)), new);
        }
    }

    #[test]
    fn moved_row_makes_a_small_patch() {
        let moved = rows([700].into_iter().chain(0..700).chain(701..1_000));
        assert!(diff(&rows(0..1_000), &moved).to_string().len() < 60);
    }
}
