//! Misspelt names, for "did you mean".

/// Counts the insertions, deletions, replacements and swaps of neighbours that turn one name into
/// the other. Case is ignored, and `-` equals `_`.
pub fn distance(one: &str, other: &str) -> usize {
    let fold = |name: &str| name.to_ascii_lowercase().replace('-', "_").into_bytes();
    let (one, other) = (fold(one), fold(other));
    let mut before_last: Vec<usize> = Vec::new();
    let mut last: Vec<usize> = (0..=other.len()).collect();
    for (i, a) in one.iter().enumerate() {
        let mut row = vec![i + 1];
        for (j, b) in other.iter().enumerate() {
            let mut cost = (last[j] + usize::from(a != b)).min(last[j + 1] + 1).min(row[j] + 1);
            if i > 0 && j > 0 && *a == other[j - 1] && one[i - 1] == *b {
                cost = cost.min(before_last[j - 1] + 1);
            }
            row.push(cost);
        }
        before_last = core::mem::replace(&mut last, row);
    }
    last[other.len()]
}

/// Returns the known name nearest to `name`, if one is near enough to be what was meant.
pub fn closest<'a>(name: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let max = (name.len() / 4).clamp(1, 3);
    let similar = known.into_iter().filter(|it| it.len().abs_diff(name.len()) <= max);
    let best = similar.map(|it| (distance(name, it), it)).min();
    best.filter(|(distance, _)| *distance <= max).map(|(_, it)| it)
}
