//! Formats a count with its noun in the singular or plural.

/// Formats a count: `1 node`, `3 nodes`.
pub fn counted(count: usize, noun: &str) -> String {
    match count {
        1 => format!("1 {noun}"),
        _ => format!("{count} {noun}s"),
    }
}
