//! From a request to the engine: who asks, the spec they ask for, and the session that runs it.
pub(crate) mod clients;
pub(crate) mod previews;
pub(crate) mod readings;
pub(crate) mod specs;
pub(crate) mod tokens;
