//! Who is told of a job without watching it.
use crate::BoxFuture;

/// What somebody is told.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// One JSON object, without a line's end.
    pub json: String,
    /// The same for a program's environment: names and values.
    pub variables: Vec<(String, String)>,
}

/// Somebody who is told.
pub trait Receiver: Send + Sync {
    /// Who it is, for people; nothing secret.
    fn name(&self) -> &str;

    /// Tells it. When this returns it has the message. Dropped, it is given up, and whatever it has
    /// started is ended.
    ///
    /// # Errors
    /// Why it doesn't have the message, in words and without anything secret. It may have it all
    /// the same.
    fn tell<'a>(&'a self, message: &'a Message) -> BoxFuture<'a, Result<(), String>>;
}
