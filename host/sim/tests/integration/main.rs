//! Integration tests of `quorate-sim`, in one binary so that they link once.
#![allow(clippy::unwrap_used)]

mod jmx;
mod life;
mod lifecycle;
mod ring_departures;
mod ring_helpers;
mod ring_joins;
mod ssh;
mod sshd;
