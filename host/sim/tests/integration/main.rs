//! Integration tests of `quorate-sim`, in one binary so that they link once.
#![allow(clippy::unwrap_used)]

mod life;
mod ssh;
mod sshd;
