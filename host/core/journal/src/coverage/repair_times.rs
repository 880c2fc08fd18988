//! The time of the newest repair of every token, as a step function over the ring.
use quorate_ring::{Partitioner, Token};
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    ops::{
        Bound::{self, Excluded, Included, Unbounded},
        Range,
    },
};

/// The time of a token that was never repaired.
const NEVER: u64 = 0;

/// The largest token of `RandomPartitioner`.
const MAX_RANDOM: u128 = 1 << 127;

/// A boundary between tokens.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Position {
    /// The partitioner's minimum, which no key has.
    Start,
    After(Token),
    /// After the largest token.
    End,
}

impl Position {
    /// Reads one end of a range. Returns `None` if it is no token of this partitioner.
    pub(super) fn parse(partitioner: Partitioner, text: &str) -> Option<Self> {
        if let (Partitioner::Random, "-1") | (Partitioner::ByteOrdered, "") = (partitioner, text) {
            return Some(Self::Start);
        }
        Some(match partitioner.parse_token(text)? {
            Token::Number(i64::MIN) => Self::Start,
            Token::Number(i64::MAX) | Token::Large(MAX_RANDOM) => Self::End,
            token => Self::After(token),
        })
    }

    fn token(&self) -> Option<&Token> {
        if let Self::After(token) = self { Some(token) } else { None }
    }
}

/// Returns the part of the ring that lies before a token, from 0 to 1.
fn fraction(token: &Token) -> f64 {
    match token {
        Token::Number(number) => *number as f64 / 2_f64.powi(64) + 0.5,
        Token::Large(number) => *number as f64 / MAX_RANDOM as f64,
        Token::Bytes(bytes) => {
            bytes.iter().rfold(0.0, |rest, byte| (rest + f64::from(*byte)) / 256.0)
        }
    }
}

/// The repaired part of a ring.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Extent {
    /// Its size, rounded down. It is 100 only if no token is missing.
    pub(super) percent: u8,
    /// The oldest time in it.
    pub(super) oldest: u64,
}

impl Extent {
    /// Returns the time as of which the whole ring is repaired.
    pub(super) fn complete_as_of(self) -> Option<u64> {
        (self.percent == 100).then_some(self.oldest)
    }
}

/// A time for every token. Neighbouring steps always differ.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct RepairTimes {
    /// The time of the tokens up to the first step.
    first: u64,
    /// The time of the tokens after each key.
    steps: BTreeMap<Token, u64>,
}

impl RepairTimes {
    /// Raises the times of `(start, end]`. As in Cassandra, the range wraps unless `start < end`.
    pub(super) fn raise(&mut self, start: &Position, end: &Position, time: u64) {
        if start < end {
            return self.raise_between(start.token(), end.token(), time);
        }
        if *start != Position::End {
            self.raise_between(start.token(), None, time);
        }
        if *end != Position::Start {
            self.raise_between(None, end.token(), time);
        }
    }

    /// Returns the time of the last step that is within a bound.
    fn time_up_to(&self, bound: Bound<&Token>) -> u64 {
        self.steps
            .range::<Token, _>((Unbounded, bound))
            .next_back()
            .map_or(self.first, |(_, time)| *time)
    }

    /// Raises a range that does not wrap. `None` stands for the ring's start or end.
    fn raise_between(&mut self, start: Option<&Token>, end: Option<&Token>, time: u64) {
        for token in [start, end].into_iter().flatten() {
            self.steps.insert(token.clone(), self.time_up_to(Included(token)));
        }
        if start.is_none() {
            self.first = self.first.max(time);
        }
        let mut previous = start.map_or(self.first, |token| self.time_up_to(Excluded(token)));
        let bounds = (start.map_or(Unbounded, Included), end.map_or(Unbounded, Included));
        let mut redundant = Vec::new();
        for (token, step) in self.steps.range_mut::<Token, _>(bounds) {
            if Some(token) != end {
                *step = time.max(*step);
            }
            if std::mem::replace(&mut previous, *step) == *step {
                redundant.push(token.clone());
            }
        }
        for token in &redundant {
            self.steps.remove(token);
        }
    }

    fn intervals(&self) -> impl Iterator<Item = (Option<&Token>, Option<&Token>, u64)> {
        let starts = self.steps.iter().map(|(token, time)| (Some(token), *time));
        let ends = self.steps.keys().map(Some).chain([None]);
        let starts = [(None, self.first)].into_iter().chain(starts);
        starts.zip(ends).map(|((start, time), end)| (start, end, time))
    }

    /// Makes the tokens with a later time count as never repaired.
    pub(super) fn forget_after(&mut self, limit: u64) {
        let times = self.steps.values_mut().chain([&mut self.first]);
        times.filter(|time| **time > limit).for_each(|time| *time = NEVER);
        let mut previous = self.first;
        self.steps.retain(|_, time| std::mem::replace(&mut previous, *time) != *time);
    }

    pub(super) fn newest(&self) -> u64 {
        self.steps.values().copied().fold(self.first, u64::max)
    }
}

/// Several step functions over one division of the ring into cells. That makes it cheap to merge
/// another choice of them for each table.
pub(super) struct TimeGrid {
    /// The part of the ring that lies before each cell, and then 1.
    fractions: Vec<f64>,
    /// The repaired cells of each function, with their times.
    layers: Vec<Vec<(Range<usize>, u64)>>,
}

impl TimeGrid {
    pub(super) fn new(all: &[&RepairTimes]) -> Self {
        let mut tokens = Vec::from_iter(all.iter().flat_map(|times| times.steps.keys()));
        tokens.sort();
        tokens.dedup();
        let after = |token: &Token| tokens.partition_point(|other| *other <= token);
        let layers = all.iter().map(|times| {
            let repaired = times.intervals().filter(|(.., time)| *time != NEVER);
            Vec::from_iter(repaired.map(|(start, end, time)| {
                (start.map_or(0, after)..end.map_or(tokens.len() + 1, after), time)
            }))
        });
        let inner = tokens.iter().copied().map(fraction);
        let fractions = [0.0].into_iter().chain(inner).chain([1.0]).collect();
        Self { fractions, layers: layers.collect() }
    }

    /// Returns the extent of the functions with these indexes, and the indexes of those that have
    /// the newest time of some token.
    pub(super) fn merge(&self, indexes: &[usize]) -> (Extent, Vec<usize>) {
        let mut times = vec![NEVER; self.fractions.len() - 1];
        for (cells, time) in indexes.iter().flat_map(|index| &self.layers[*index]) {
            times[cells.clone()].iter_mut().for_each(|newest| *newest = (*newest).max(*time));
        }
        let is_newest = |index: &usize| {
            self.layers[*index].iter().any(|(cells, time)| times[cells.clone()].contains(time))
        };
        (self.extent(&times), indexes.iter().copied().filter(is_newest).collect())
    }

    fn extent(&self, times: &[u64]) -> Extent {
        let (mut share, mut start) = (0.0, 0);
        for run in times.chunk_by(|left, right| (*left == NEVER) == (*right == NEVER)) {
            if run[0] != NEVER {
                share += self.fractions[start + run.len()] - self.fractions[start];
            }
            start += run.len();
        }
        let percent = if times.contains(&NEVER) { ((share * 100.0) as u8).min(99) } else { 100 };
        let oldest = times.iter().copied().filter(|time| *time != NEVER).min();
        Extent { percent, oldest: oldest.unwrap_or(NEVER) }
    }
}
