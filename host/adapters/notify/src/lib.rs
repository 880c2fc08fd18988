//! Receivers of a job's notices: local command lines, and webhooks.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod command;
mod webhook;

pub use command::CommandReceiver;
pub use webhook::WebhookReceiver;
