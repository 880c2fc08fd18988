//! The numbers of the appends that a writer has written, so that a repeated append is ignored.
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The written appends of one writer: all below `next`, except the `missing` ones. Concurrent
/// appends arrive in any order, so the highest number alone would not do.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct AppendReceipts {
    /// The writer's random id.
    pub(crate) writer: u64,
    next: u64,
    missing: BTreeSet<u64>,
}

impl AppendReceipts {
    pub(crate) fn new(writer: u64) -> Self {
        Self { writer, next: 0, missing: BTreeSet::new() }
    }

    /// Adds an append. Returns `false` if it was written before.
    pub(crate) fn insert(&mut self, number: u64) -> bool {
        if number < self.next {
            return self.missing.remove(&number);
        }
        self.missing.extend(self.next..number);
        self.next = number + 1;
        true
    }
}
