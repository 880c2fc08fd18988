//! An object from a server, which may be older or newer than this client.
use quorate_engine::EngineError;
use serde::{Serialize, Serializer, de::DeserializeOwned};
use serde_json::Value;
use std::ops::Deref;

/// An object with the JSON that it was read from. It is serialized as that JSON, so `--output json`
/// has exactly the server's keys.
#[derive(Clone, Debug)]
pub(crate) struct Received<T> {
    object: Box<T>,
    pub(crate) json: Value,
}

impl<T: DeserializeOwned> Received<T> {
    pub(crate) fn read(json: Value) -> Result<Self, EngineError> {
        let object = T::deserialize(&json).map_err(|error| {
            EngineError::unreadable(format!("cannot read the server's answer: {error}"))
                .hint("use the same version of quorate as the server")
        })?;
        Ok(Self { object: Box::new(object), json })
    }

    pub(crate) fn into_object(self) -> T {
        *self.object
    }
}

impl<T> Deref for Received<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.object
    }
}

impl<T> Serialize for Received<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.json.serialize(serializer)
    }
}

#[cfg(test)]
pub(super) fn received<T: DeserializeOwned>(json: Value) -> Received<T> {
    Received::read(json).unwrap()
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_rest::{Schedule, Task};
    use serde_json::json;

    #[test]
    fn answer_of_another_version_is_read_and_printed_unchanged() {
        let request = json!({ "command": "repair", "impact": "new", "new": 1 });
        let json = json!({ "id": "t1", "state": "new", "request": request, "new": [1] });
        let task: Received<Task> = received(json.clone());
        assert_eq!((task.state.as_str(), task.front), ("new", false));
        assert_eq!(json!(task), json);

        let json = json!({ "definition": { "request": request, "overlap": "new", "new": 1 } });
        let schedule: Received<Schedule> = received(json.clone());
        assert_eq!(schedule.definition.overlap, "new");
        assert_eq!(json!(schedule), json);
    }

    #[test]
    fn value_of_wrong_type_is_an_error() {
        let error = Received::<Task>::read(json!({ "state": 1 })).unwrap_err();
        assert!(error.message.starts_with("cannot read the server's answer"), "{error}");
    }
}
