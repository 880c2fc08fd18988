//! Typed access to a command's arguments.
use crate::{Argument, Failure, Upload};
use serde_json::Value;
use std::collections::BTreeMap;

/// The arguments by name. An argument with neither a value nor a default is absent.
///
/// The host has checked the values against the manifest. An undeclared name or a wrong type
/// therefore means that manifest and code disagree, and is a [`Failure`] with the code `usage`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Args {
    values: BTreeMap<String, Value>,
    /// The names that the manifest declares. `None` allows any name, as in tests.
    declared: Option<Vec<String>>,
}

impl Args {
    /// Wraps the arguments from the host's context.
    pub fn new(arguments: BTreeMap<String, Value>) -> Self {
        Self { values: arguments, declared: None }
    }

    /// Restricts lookups to the arguments that the manifest declares.
    #[must_use]
    pub fn declared(self, manifest: &[Argument]) -> Self {
        let names = manifest.iter().map(|one| one.name.clone()).collect();
        Self { declared: Some(names), ..self }
    }

    /// Returns a text argument, or the content of a file argument.
    ///
    /// # Errors
    /// The value has another type.
    pub fn text(&self, name: &str) -> Result<Option<&str>, Failure> {
        self.read(name, "text", Value::as_str)
    }

    /// Returns the texts of a repeated argument, or an empty list if none was given.
    ///
    /// # Errors
    /// The value has another type.
    pub fn texts(&self, name: &str) -> Result<Vec<String>, Failure> {
        self.read_all(name, "a list of strings", |one| one.as_str().map(ToOwned::to_owned))
    }

    /// Returns `true` if the flag was given.
    ///
    /// # Errors
    /// The value has another type.
    pub fn flag(&self, name: &str) -> Result<bool, Failure> {
        Ok(self.read(name, "a flag", Value::as_bool)?.unwrap_or(false))
    }

    /// Returns an integer argument.
    ///
    /// # Errors
    /// The value has another type.
    pub fn integer(&self, name: &str) -> Result<Option<i64>, Failure> {
        self.read(name, "an integer", Value::as_i64)
    }

    /// Returns the integers of a repeated argument, or an empty list if none was given.
    ///
    /// # Errors
    /// The value has another type.
    pub fn integers(&self, name: &str) -> Result<Vec<i64>, Failure> {
        self.read_all(name, "a list of integers", Value::as_i64)
    }

    /// Returns a duration in milliseconds.
    ///
    /// # Errors
    /// The value has another type.
    pub fn duration_ms(&self, name: &str) -> Result<Option<u64>, Failure> {
        self.read(name, "a duration", Value::as_u64)
    }

    /// Returns the durations of a repeated argument in milliseconds, or an empty list if none was
    /// given.
    ///
    /// # Errors
    /// The value has another type.
    pub fn durations_ms(&self, name: &str) -> Result<Vec<u64>, Failure> {
        self.read_all(name, "a list of durations", Value::as_u64)
    }

    /// Returns a file from the operator's machine that may be sent to nodes.
    ///
    /// # Errors
    /// The value has another type.
    pub fn upload(&self, name: &str) -> Result<Option<Upload>, Failure> {
        self.read(name, "an upload", |one| serde_json::from_value(one.clone()).ok())
    }

    /// Returns the uploads of a repeated argument, or an empty list if none was given.
    ///
    /// # Errors
    /// The value has another type.
    pub fn uploads(&self, name: &str) -> Result<Vec<Upload>, Failure> {
        self.read_all(name, "a list of uploads", |one| serde_json::from_value(one.clone()).ok())
    }

    fn read_all<T>(
        &self,
        name: &str,
        what: &str,
        read: impl Fn(&Value) -> Option<T>,
    ) -> Result<Vec<T>, Failure> {
        let all = |value: &Value| value.as_array()?.iter().map(&read).collect();
        Ok(self.read(name, what, all)?.unwrap_or_default())
    }

    fn read<'a, T>(
        &'a self,
        name: &str,
        what: &str,
        read: impl FnOnce(&'a Value) -> Option<T>,
    ) -> Result<Option<T>, Failure> {
        if let Some(names) = &self.declared
            && !names.iter().any(|one| one == name)
        {
            let has = if names.is_empty() { "none".into() } else { names.join(", ") };
            let message = format!("argument {name} is not in the manifest (declared: {has})");
            return Err(Failure::usage(message));
        }
        match self.values.get(name) {
            None | Some(Value::Null) => Ok(None),
            Some(value) => match read(value) {
                Some(value) => Ok(Some(value)),
                None => Err(Failure::usage(format!("argument {name} is not {what}"))),
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn args(value: Value) -> Args {
        Args::new(serde_json::from_value(value).unwrap())
    }

    #[test]
    fn reads_typed_and_absent_values() {
        let args = args(json!({"t": "x", "l": ["a", "b"], "f": true, "n": -3, "d": 1500}));
        assert_eq!(args.text("t"), Ok(Some("x")));
        assert_eq!(args.texts("l"), Ok(vec!["a".into(), "b".into()]));
        assert_eq!(args.flag("f"), Ok(true));
        assert_eq!(args.integer("n"), Ok(Some(-3)));
        assert_eq!(args.duration_ms("d"), Ok(Some(1500)));
        assert_eq!(args.text("none"), Ok(None));
        assert_eq!(args.texts("none"), Ok(vec![]));
        assert_eq!(args.flag("none"), Ok(false));
    }

    #[test]
    fn type_error_names_the_argument() {
        let failure = args(json!({"d": "90s"})).duration_ms("d").unwrap_err();
        assert_eq!(failure, Failure::usage("argument d is not a duration"));
        assert!(args(json!({"l": ["a", 1]})).texts("l").is_err());
    }

    #[test]
    fn rejects_undeclared_argument() {
        let days = crate::argument("days", crate::ArgumentKind::Integer, "h");
        let args = args(json!({"days": 3})).declared(&[days]);
        assert_eq!(args.integer("days"), Ok(Some(3)));
        let message = "argument day is not in the manifest (declared: days)";
        assert_eq!(args.integer("day"), Err(Failure::usage(message)));
    }

    #[test]
    fn repeated_arguments_are_lists_of_their_kind() {
        let args = args(json!({"ints": [1, -9_007_199_254_740_991_i64], "times": [0, 1500]}));
        assert_eq!(args.integers("ints"), Ok(vec![1, -9_007_199_254_740_991]));
        assert_eq!(args.durations_ms("times"), Ok(vec![0, 1500]));
        assert_eq!(args.integers("none"), Ok(vec![]));
        let failure = args.durations_ms("ints").unwrap_err();
        assert_eq!(failure, Failure::usage("argument ints is not a list of durations"));
    }
}
