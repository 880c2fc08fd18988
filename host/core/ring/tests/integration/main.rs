//! Integration tests of `quorate-ring`, in one binary so that they link once.
#![allow(clippy::unwrap_used)]

mod cassandra_6;
mod goldens;
mod placement;
mod samples;
mod versions;
