//! Strict parsing of a component's requests. An unknown member is an error, unless the component
//! has marked it as optional.
use serde::de::DeserializeOwned;
use serde_json::{Error, Value};

/// The member that holds the requests which a host may ignore.
const OPTIONAL: &str = "optional";

/// Parses a document from a component. Any object in it may have a member `optional`: an object
/// with requests that the component can do without. A host honours those that it knows, and this
/// host knows none yet.
///
/// # Errors
/// The text is not a valid `T`, or has an unknown member.
pub fn read<T: DeserializeOwned>(text: &str) -> Result<T, Error> {
    if !text.contains(OPTIONAL) {
        return serde_json::from_str(text);
    }
    let mut document: Value = serde_json::from_str(text)?;
    remove_optional(&mut document);
    serde_json::from_value(document)
}

fn remove_optional(value: &mut Value) {
    match value {
        Value::Object(members) => {
            if members.get(OPTIONAL).is_some_and(Value::is_object) {
                members.remove(OPTIONAL);
            }
            members.values_mut().for_each(remove_optional);
        }
        Value::Array(values) => values.iter_mut().for_each(remove_optional),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{ActionOptions, Manifest, Proposal};

    #[test]
    fn ignores_only_optional_members() {
        let proposal =
            r#"{"groups": [{"nodes": [1], "optional": {"soak-ms": 5}}], "optional": {"a": 1}}"#;
        assert_eq!(read::<Proposal>(proposal).unwrap().groups[0].nodes, [1]);
        let manifest = r#"{"name": "a", "version": "1.0.0", "summary": "s", "impact": "none",
            "optional": {"pausable": true}, "arguments": [
                {"name": "optional", "kind": "text", "help": "optional", "optional": {"hint": "x"}}]}"#;
        assert_eq!(read::<Manifest>(manifest).unwrap().arguments[0].name, "optional");
        let variables = r#"{"env": {"optional": "yes"}}"#;
        assert_eq!(read::<ActionOptions>(variables).unwrap().env["optional"], "yes");
        for wrong in [r#"{"groups": [], "optional": 1}"#, r#"{"groups": [], "option": {}}"#] {
            assert!(read::<Proposal>(wrong).is_err(), "{wrong}");
        }
    }
}
