//! Integration tests of `quorate-schedule`, in one binary so that they link once.
#![allow(clippy::unwrap_used)]

mod calendar;
mod claims;
mod cut_off;
mod exact;
mod gates;
mod guard;
mod idle;
mod instructions;
mod leases;
mod lookout;
mod maps;
mod order;
mod outages;
mod random;
mod retry;
mod rounds;
mod stages;
mod textbook;
mod waves;
mod windows;
mod world;
