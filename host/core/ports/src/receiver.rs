//! The port that delivers a job's notices to a receiver.
use crate::BoxFuture;

/// A notice, ready for delivery.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NoticeMessage {
    /// One JSON object, without a trailing newline.
    pub json: String,
    /// The same data as environment variables: names and values.
    pub variables: Vec<(String, String)>,
}

/// A destination of notices.
pub trait NoticeReceiver: Send + Sync {
    /// Returns a name for the operator. Contains no secrets.
    fn name(&self) -> &str;

    /// Delivers `message` and returns once the receiver has it. Dropping the future abandons the
    /// delivery and ends whatever it started.
    ///
    /// # Errors
    /// A description of the failure, without secrets. The message may have arrived nonetheless.
    fn deliver<'a>(&'a self, message: &'a NoticeMessage) -> BoxFuture<'a, Result<(), String>>;
}
