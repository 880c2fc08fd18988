//! Keeps the newest time of each part of the ring, such as that of its last repair.
use crate::Token;
use alloc::{collections::BTreeMap, vec::Vec};
use core::ops::Bound::{Excluded, Unbounded};

/// A time for each token. In all methods, a span holds the tokens after `start`, up to and
/// including `end`. It may wrap, and equal ends stand for the whole ring.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RingTimes {
    /// The time of the tokens up to each key. The first entry also covers those after the last key.
    times: BTreeMap<Token, Option<u64>>,
}

impl RingTimes {
    /// Raises the time of a span. Parts that have a newer time keep it.
    pub fn raise(&mut self, start: &Token, end: &Token, time: u64) {
        self.times.insert(start.clone(), self.time_at(start));
        for (cut, old) in self.pieces(start, end) {
            self.times.insert(cut, old.max(Some(time)));
        }
    }

    /// Cuts a span where its time may change. Returns the end and the time of each piece, in ring
    /// order. The time is `None` if it was never raised.
    pub fn pieces(&self, start: &Token, end: &Token) -> Vec<(Token, Option<u64>)> {
        let owned = |(cut, time): (&Token, &Option<u64>)| (cut.clone(), *time);
        let mut pieces: Vec<_> = if start < end {
            self.times.range((Excluded(start), Excluded(end))).map(owned).collect()
        } else {
            let high = self.times.range((Excluded(start), Unbounded));
            high.chain(self.times.range(..end)).map(owned).collect()
        };
        pieces.push((end.clone(), self.time_at(end)));
        pieces
    }

    fn time_at(&self, token: &Token) -> Option<u64> {
        *self.times.range(token..).next().or(self.times.first_key_value())?.1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SIZE: i64 = 24;

    fn tokens(start: i64, end: i64) -> impl Iterator<Item = usize> {
        let width = (end - start - 1).rem_euclid(SIZE) + 1;
        (1..=width).map(move |step| ((start + step) % SIZE) as usize)
    }

    #[test]
    fn times_agree_with_one_time_per_token() {
        let mut state = 1_u64;
        let mut next = || {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            (state >> 33) as i64 % SIZE
        };
        for _ in 0..500 {
            let (mut times, mut naive) = (RingTimes::default(), [None; SIZE as usize]);
            for _ in 0..8 {
                let (mut start, end) = (next(), next());
                let expected: Vec<_> = tokens(start, end).map(|token| naive[token]).collect();
                let mut found = Vec::new();
                for (cut, time) in times.pieces(&Token::Number(start), &Token::Number(end)) {
                    let Token::Number(cut) = cut else { panic!("{cut} is no number") };
                    found.extend(tokens(start, cut).map(|_| time));
                    start = cut;
                }
                assert_eq!(found, expected);
                let (start, end, time) = (next(), next(), next() as u64);
                times.raise(&Token::Number(start), &Token::Number(end), time);
                tokens(start, end).for_each(|token| naive[token] = naive[token].max(Some(time)));
            }
        }
    }
}
