//! Reads the remedy and the argument at fault from a command's failure.
use quorate_contract::{Argument, Remedy};
use quorate_ports::ArgumentFault;
use serde::Deserialize;
use serde_json::Value;

/// Leaves room for the output of an action, which a command may pass on.
const MAX_EXTRA_BYTES: usize = 1 << 20;

/// Parses the member `extra` of a failure. An invalid part is left out, because the operator needs
/// the failure itself more than an error about its advice.
pub(crate) fn parse_extra(
    extra: &str,
    arguments: &[Argument],
) -> (Option<Remedy>, Option<ArgumentFault>) {
    if extra.len() > MAX_EXTRA_BYTES {
        return (None, None);
    }
    let extra: Value = serde_json::from_str(extra).unwrap_or_default();
    let argument = arguments.iter().find(|argument| extra["argument"] == argument.name);
    let fault = argument.map(|argument| ArgumentFault {
        name: argument.name.clone(),
        value: extra["value"].as_str().map(str::to_owned),
    });
    (Remedy::deserialize(&extra["remedy"]).ok(), fault)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keeps_only_known_remedies_and_declared_arguments() {
        let set = [serde_json::from_str(r#"{"name": "set", "kind": "text", "help": ""}"#).unwrap()];
        let parse = |extra| parse_extra(extra, &set);
        let fault = Some(ArgumentFault { name: "set".into(), value: Some("a".into()) });
        assert_eq!(parse(r#"{"remedy": "wait", "argument": "set", "value": "a"}"#), (None, fault));
        let other = parse(r#"{"remedy": "new-job", "argument": "sudo"}"#);
        assert_eq!(other, (Some(Remedy::NewJob), None));
        for extra in ["", "[]", "{"] {
            assert_eq!(parse(extra), (None, None));
        }
    }
}
