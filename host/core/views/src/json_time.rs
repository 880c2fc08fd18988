//! Times in JSON objects.
use crate::{parse_date_time, timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A time in UTC.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(inline, extend("format" = "date-time"))]
pub struct Timestamp(pub String);

impl Timestamp {
    /// Converts milliseconds since 1970.
    pub fn new(ms: u64) -> Self {
        Self(timestamp(ms))
    }

    /// Returns the milliseconds since 1970; `None` if the text is not a time.
    pub fn to_ms(&self) -> Option<u64> {
        parse_date_time(&self.0)
    }
}
