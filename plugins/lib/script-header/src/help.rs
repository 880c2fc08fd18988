//! The keys of a header that shape the command's help.
use crate::{Problem, lines::Property};
use alloc::{format, string::String};
use quorate_contract::{CommandHelp, HelpGroup};

pub(crate) const KEYS: &[&str] = &["group", "position", "example", "no-canary"];

pub(crate) fn group(property: &Property) -> Result<HelpGroup, Problem> {
    serde_json::from_value(property.value.as_str().into()).map_err(|_| {
        Problem::at(
            property.line,
            "group must be check, nodes, data, measure, sstables or clusters",
        )
    })
}

pub(crate) fn position(property: &Property) -> Result<u32, Problem> {
    let invalid = |_| Problem::at(property.line, "position must be a whole number, 0 or more");
    property.value.parse().map_err(invalid)
}

pub(crate) fn add_example(help: &mut CommandHelp, property: &Property) -> Result<(), Problem> {
    if help.examples.len() == CommandHelp::MAX_EXAMPLES {
        let what = format!("a script can have at most {} examples", CommandHelp::MAX_EXAMPLES);
        return Err(Problem::at(property.line, what));
    }
    help.examples.push(text(property)?);
    Ok(())
}

pub(crate) fn text(Property { line, key, value, .. }: &Property) -> Result<String, Problem> {
    let max = CommandHelp::MAX_TEXT_CHARS;
    if !(1..=max).contains(&value.chars().count()) || value.contains(char::is_control) {
        return Err(Problem::at(*line, format!("{key} must have 1 to {max} printable characters")));
    }
    Ok(value.clone())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Head;

    #[test]
    fn header_declares_bounded_help() {
        let parse = |text: &str| Head::parse("tidy", text.as_bytes()).map(|head| head.manifest);
        let text = "# C* group: data\n# C* position: 5\n# C* example: -c a\n# C* no-canary: why";
        let manifest = parse(text).unwrap();
        assert_eq!(manifest.help, CommandHelp::new(HelpGroup::Data, 5, &["-c a"]));
        assert_eq!(manifest.no_canary.as_deref(), Some("why"));
        assert_eq!(parse(&"# C* example: -c a\n".repeat(4)).unwrap_err().line, Some(4));
        for bad in ["group: mine", "position: -1", "no-canary:", "example: \x1b[2J"] {
            assert!(parse(&format!("# C* {bad}")).is_err(), "{bad}");
        }
    }
}
