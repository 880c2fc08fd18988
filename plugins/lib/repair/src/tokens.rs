//! Cuts token ranges into pieces of equal width.
use quorate_sdk::Range;

/// The tokens of a partitioner.
#[derive(Clone, Copy)]
struct TokenSpace {
    min: i128,
    size: u128,
}

const MURMUR3: TokenSpace = TokenSpace { min: i64::MIN as i128, size: 1 << 64 };
const RANDOM: TokenSpace = TokenSpace { min: 0, size: 1 << 127 };

impl TokenSpace {
    /// Returns a token's distance from the minimum, or `None` if the token is outside this space.
    fn offset(self, token: &str) -> Option<u128> {
        let offset = token.parse::<i128>().ok()?.checked_sub(self.min)?;
        u128::try_from(offset).ok().filter(|offset| *offset < self.size)
    }

    fn token(self, offset: u128) -> String {
        ((offset % self.size) as i128 + self.min).to_string()
    }
}

/// Returns the token space, the start's offset and the width. The space matters only for the range
/// that wraps. That range starts at the cluster's greatest token, whose size identifies the space.
fn measure(range: &Range) -> Option<(TokenSpace, u128, u128)> {
    [MURMUR3, RANDOM].into_iter().find_map(|ring| {
        let (start, end) = (ring.offset(&range.start)?, ring.offset(&range.end)?);
        Some((ring, start, if end > start { end - start } else { ring.size - start + end }))
    })
}

/// Returns about how many tokens a range has; 1 where the tokens aren't numbers.
pub(crate) fn width(range: &Range) -> f64 {
    measure(range).map_or(1.0, |(_, _, width)| width as f64)
}

pub(crate) fn total_width(ranges: &[Range]) -> f64 {
    ranges.iter().map(width).sum()
}

/// Returns the ranges' fraction of the ring; `None` if the tokens aren't numbers.
pub(crate) fn ring_share(ranges: &[Range]) -> Option<f64> {
    let share = |range| measure(range).map(|(ring, _, width)| width as f64 / ring.size as f64);
    ranges.iter().map(share).sum()
}

/// Splits a range into at least one and at most `pieces` pieces. No piece is empty, since equal
/// ends would mean the whole ring. A range whose tokens aren't numbers stays whole.
pub(crate) fn split(range: &Range, pieces: u32) -> Vec<Range> {
    let mut ends = vec![range.start.clone()];
    if let Some((ring, start, width)) = measure(range) {
        let pieces = u128::from(pieces).clamp(1, width);
        let behind = |piece: u128| width / pieces * piece + piece.min(width % pieces);
        ends.extend((1..pieces).map(|piece| ring.token(start + behind(piece))));
    }
    ends.push(range.end.clone());
    let piece = |pair: &[String]| Range {
        start: pair[0].clone(),
        end: pair[1].clone(),
        replicas: range.replicas.clone(),
    };
    ends.windows(2).map(piece).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Cassandra's `Range.contains`, which knows no ring size.
    fn holds(span: &Range, token: i128) -> bool {
        let (start, end): (i128, i128) = (span.start.parse().unwrap(), span.end.parse().unwrap());
        if start < end { start < token && token <= end } else { start < token || token <= end }
    }

    #[test]
    fn pieces_partition_the_range_exactly() {
        let mut state = 1_u128;
        let mut next = || {
            state = state.wrapping_mul(0x2360_ed05_1fc6_5da4_4385_df64_9fcc_f645).wrapping_add(1);
            state.rotate_left(64)
        };
        for ring in [MURMUR3, RANDOM].repeat(1000) {
            let start = [next() % ring.size, ring.size - 1 - next() % 9][next() as usize % 2];
            let width = [next() % ring.size, next() % 30][next() as usize % 2];
            let span = Range {
                start: ring.token(start),
                end: ring.token(start + width),
                replicas: vec![],
            };
            let asked = 1 + next() % 12;
            let pieces = split(&span, asked as u32);
            assert_eq!(pieces.len() as u128, if width == 0 { asked } else { asked.min(width) });
            // What holds a token changes only at the ends of pieces.
            let ends = pieces.iter().chain([&span]).flat_map(|it| [&it.start, &it.end]);
            for offset in ends.map(|end| ring.offset(end).unwrap()).flat_map(|at| [at, at + 1]) {
                let token = ring.token(offset).parse().unwrap();
                let holders = pieces.iter().filter(|piece| holds(piece, token)).count();
                assert_eq!(holders, usize::from(holds(&span, token)), "{token} of {span:?}");
            }
        }
    }

    #[test]
    fn non_numeric_tokens_are_not_split() {
        let span = Range { start: "0a".into(), end: "ff".into(), replicas: vec![] };
        assert_eq!(split(&span, 4), [span]);
    }
}
