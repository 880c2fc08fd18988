//! The creation of clusters from templates, and their deletion.
pub(crate) mod creation;
pub(crate) mod deletion;
pub(crate) mod progress;
pub(crate) mod state;
mod templates;
