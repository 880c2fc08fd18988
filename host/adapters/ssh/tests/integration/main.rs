//! Integration tests of `quorate-ssh`, in one binary so that they link once.
#![allow(clippy::unwrap_used)]

mod abandoned;
mod channels;
mod endless_logins;
mod isolated;
mod server;
mod silence;
