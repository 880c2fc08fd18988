//! Check-in: machines report themselves, so that the server knows their host keys and its spares.
//!
//! A report is a claim by whoever has a join token. It starts nothing, and it never takes an
//! address from a member or from an earlier machine.
pub(crate) mod admission;
pub(crate) mod machine;
pub(crate) mod record;
mod roles;
