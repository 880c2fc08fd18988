//! Indexes the repairs of a job by token, and subtracts them from ranges.
use quorate_contract::{RepairQuery, RepairedRanges};
use quorate_ring::{Partitioner, RingTimes, Token};

/// The start times of a job's repairs, for each kind of repair.
#[derive(Default)]
pub(super) struct RepairLedger {
    /// A kind is a record without its time and ranges.
    kinds: Vec<(RepairedRanges, RingTimes)>,
}

/// Parses the ranges of a record.
///
/// # Errors
/// A token is not one of the partitioner, or a range has equal ends.
pub(super) fn parse_spans(
    partitioner: Partitioner,
    repaired: &RepairedRanges,
) -> Result<Vec<(Token, Token)>, String> {
    let token = |text: &str| {
        let token = partitioner.parse_token(text);
        token.ok_or_else(|| format!("{text:?} is not a token of {}", partitioner.class()))
    };
    let spans = repaired.ranges.iter().map(|span| match (token(&span.start)?, token(&span.end)?) {
        (start, end) if start == end => Err(format!("a range starts and ends at {end}")),
        ends => Ok(ends),
    });
    spans.collect()
}

fn satisfies(kind: &RepairedRanges, query: &RepairQuery) -> bool {
    kind.keyspace == query.keyspace
        && (kind.data_center.is_none() || kind.data_center == query.data_center)
        && (query.incremental || !kind.incremental)
        && match query.tables.is_empty() {
            true => kind.tables.is_empty() && kind.excluded_tables.is_empty(),
            false => query.tables.iter().all(|table| kind.covers_table(table)),
        }
}

impl RepairLedger {
    /// Adds a record. `spans` are its parsed ranges.
    pub(super) fn add(&mut self, repaired: RepairedRanges, spans: &[(Token, Token)]) {
        let began_ms = repaired.began_ms;
        let kind = RepairedRanges { began_ms: 0, ranges: Vec::new(), ..repaired };
        let index = self.kinds.iter().position(|(known, _)| *known == kind).unwrap_or_else(|| {
            self.kinds.push((kind, RingTimes::default()));
            self.kinds.len() - 1
        });
        spans.iter().for_each(|(start, end)| self.kinds[index].1.raise(start, end, began_ms));
    }

    /// Returns a function that gives the longest parts of a span that no matching repair covers.
    pub(super) fn subtraction<'a>(
        &'a self,
        query: &'a RepairQuery,
    ) -> impl Fn(&Token, &Token) -> Vec<(Token, Token)> + 'a {
        let matching: Vec<_> = self.kinds.iter().filter(|it| satisfies(&it.0, query)).collect();
        move |start, end| {
            matching.iter().fold(vec![(start.clone(), end.clone())], |left, (_, times)| {
                left.into_iter().flat_map(|span| older_parts(times, span, query.since_ms)).collect()
            })
        }
    }
}

fn older_parts(times: &RingTimes, span: (Token, Token), since_ms: u64) -> Vec<(Token, Token)> {
    let (mut start, mut parts) = (span.0, Vec::<(Token, Token)>::new());
    for (end, time) in times.pieces(&start, &span.1) {
        if time < Some(since_ms) {
            match parts.last_mut().filter(|last| last.1 == start) {
                Some(last) => last.1 = end.clone(),
                None => parts.push((start, end.clone())),
            }
        }
        start = end;
    }
    parts
}
