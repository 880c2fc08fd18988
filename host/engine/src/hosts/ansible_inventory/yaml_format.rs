//! Reads Ansible inventories in YAML format: groups with `hosts`, `children` and `vars`.
//!
//! Ansible warns of an unknown or duplicate key and drops what is below it. Both are errors here,
//! because a job would leave out the dropped hosts.
use super::{
    Inventory,
    connection_variables::{LIST_HINT, VAULT_KEY},
    host_pattern::{is_group_name, parse_host_pattern},
    variables::Variables,
    yaml_tree::{ExpansionBudget, YamlEntry, YamlError, YamlNode, parse_document},
};
use serde_json::{Value, json};
use std::{borrow::Cow, net::Ipv6Addr, rc::Rc};

/// The keys of a group.
const SECTIONS: [&str; 3] = ["hosts", "children", "vars"];

/// Returns `true` if the first line of content is YAML and cannot be INI.
pub(super) fn begins_yaml(line: &str) -> bool {
    let word = line.split_whitespace().next().unwrap_or_default();
    let content = line.split(" #").next().unwrap_or_default().trim_end();
    let has_key = word.ends_with(':') || content.ends_with(':') && !content.contains('=');
    ["---", "-", "%YAML", "%TAG"].contains(&word)
        || has_key && !line.starts_with(['[', ';']) && word.parse::<Ipv6Addr>().is_err()
}

/// Parses the groups, hosts and variables of a YAML inventory.
pub(super) fn parse_yaml(text: &str) -> Result<Inventory, YamlError> {
    read_groups(text).map_err(|error| explain_no_break_spaces(text, error))
}

/// Adds a hint if the error is near no-break spaces. Text copied from a web page has them, and an
/// editor shows them as spaces.
pub(super) fn explain_no_break_spaces(text: &str, error: YamlError) -> YamlError {
    let mut nearby = text.lines().skip(error.line.saturating_sub(2)).take(3);
    match nearby
        .any(|line| line.contains(":\u{a0}") || line.trim_start_matches(' ').starts_with('\u{a0}'))
    {
        true => error.hint("replace the no-break spaces (U+00A0) near this line with spaces"),
        false => error,
    }
}

fn read_groups(text: &str) -> Result<Inventory, YamlError> {
    let (root, line) = parse_document(text)?;
    let groups: &[YamlEntry] = match &*root {
        YamlNode::Mapping(groups) => groups,
        root if root.is_null() => &[],
        _ => {
            return Err(YamlError::new(line, "not an inventory: expected a mapping of groups")
                .hint("begin the inventory with a group name, such as `all:`"));
        }
    };
    if let Some(plugin) = groups.iter().find(|it| it.key == "plugin" && !it.value.is_null()) {
        let message = "this file configures an inventory plugin, which quorate cannot run";
        return Err(YamlError::new(plugin.line, message).hint(LIST_HINT));
    }
    let mut reader = GroupReader::default();
    for group in groups.iter().filter(|group| !only_holds_anchor(group)) {
        reader.read_group(group)?;
    }
    reader.inventory.assign_ungrouped();
    Ok(reader.inventory)
}

/// Returns `true` for an entry such as `defaults: &defaults {…}`, which is no part of a group.
fn only_holds_anchor(entry: &YamlEntry) -> bool {
    let is_group = matches!(&*entry.value, YamlNode::Mapping(entries)
        if entries.iter().any(|inner| similar_section(&inner.key).is_some()));
    entry.defines_anchor && !is_group && similar_section(&entry.key).is_none()
}

/// Returns the key of a group that `key` is, or is a misspelling of.
fn similar_section(key: &str) -> Option<&'static str> {
    let key = key.to_lowercase();
    let key = match key.as_str() {
        "child" | "childs" | "groups" => "children",
        "variables" => "vars",
        key => key,
    };
    SECTIONS.into_iter().find(|section| strsim::damerau_levenshtein(key, section) <= 1)
}

#[derive(Default)]
struct GroupReader {
    inventory: Inventory,
    budget: ExpansionBudget,
}

impl GroupReader {
    fn read_group(&mut self, group: &YamlEntry) -> Result<(), YamlError> {
        self.budget.spend(group, 1)?;
        let name = name_of(group, "group")?;
        self.inventory.groups.entry(name.to_owned()).or_default();
        for section in mapping(group, "a group must be a mapping with hosts, children or vars")? {
            self.budget.spend(section, 1)?;
            match section.key.as_str() {
                "hosts" => {
                    for host in names_in(section)?.iter() {
                        self.read_host(name, host)?;
                    }
                }
                "children" => {
                    for child in names_in(section)?.iter() {
                        self.read_group(child)?;
                        let parent = self.inventory.groups.entry(name.to_owned()).or_default();
                        parent.children.push(child.key.clone());
                    }
                }
                "vars" => {
                    let vars = self.read_variables(section, 1)?;
                    self.inventory.groups.entry(name.to_owned()).or_default().vars.extend(&vars);
                }
                _ if only_holds_anchor(section) => {}
                key => {
                    let meant = similar_section(key).map(|it| format!("; did you mean {it}?"));
                    let message =
                        format!("unknown key {key:?} in group {name}{}", meant.unwrap_or_default());
                    return Err(YamlError::new(section.line, message)
                        .hint("put hosts under `hosts:`, groups under `children:` and variables under `vars:`"));
                }
            }
        }
        Ok(())
    }

    fn read_host(&mut self, group: &str, host: &YamlEntry) -> Result<(), YamlError> {
        let pattern = name_of(host, "host")?;
        if SECTIONS.contains(&pattern) {
            return Err(YamlError::new(host.line, format!("`{pattern}:` is inside `hosts:`"))
                .hint("indent hosts, children and vars of a group equally"));
        }
        let invalid = |message: String| YamlError::new(host.line, message);
        let hosts = parse_host_pattern(pattern).map_err(invalid)?;
        self.budget.spend(host, hosts.len())?;
        let vars = self.read_variables(host, hosts.len())?;
        self.inventory.add_hosts(group, hosts, &vars, host.line).map_err(invalid)
    }

    /// Reads the variables below `owner`, which will be stored `copies` times.
    fn read_variables(&mut self, owner: &YamlEntry, copies: usize) -> Result<Variables, YamlError> {
        let expected = format!("expected variables (NAME: VALUE) below {:?}", owner.key);
        let mut vars = Variables::default();
        for variable in mapping(owner, &expected)? {
            self.budget.spend(variable, copies)?;
            vars.set(&variable.key, variable_value(variable), variable.line);
        }
        Ok(vars)
    }
}

/// Parses a file of `group_vars` or `host_vars`.
pub(super) fn parse_variable_file(text: &str) -> Result<Variables, YamlError> {
    let (root, line) = parse_document(text)?;
    let (mut vars, mut budget) = (Variables::default(), ExpansionBudget::default());
    let entries: &[YamlEntry] = match &*root {
        YamlNode::Mapping(entries) => entries,
        root if root.is_null() => &[],
        _ => return Err(YamlError::new(line, "expected variables (NAME: VALUE)")),
    };
    for variable in entries {
        budget.spend(variable, 1)?;
        vars.set(&variable.key, variable_value(variable), variable.line);
    }
    Ok(vars)
}

/// Converts a value. No variable that quorate reads is a list or a mapping, so those are emptied.
fn variable_value(variable: &YamlEntry) -> Value {
    match &*variable.value {
        YamlNode::Scalar(value) => value.clone(),
        YamlNode::Encrypted => json!({ VAULT_KEY: "" }),
        YamlNode::List(_) => json!([]),
        YamlNode::Mapping(_) => json!({}),
    }
}

/// Returns the key of an entry as the name of a host or group.
fn name_of<'a>(entry: &'a YamlEntry, kind: &str) -> Result<&'a str, YamlError> {
    if !entry.key_is_text || entry.key.is_empty() {
        return Err(YamlError::new(entry.line, format!("a {kind} name must be a string"))
            .hint("put quotes around a name that YAML reads as a number, a boolean or null"));
    }
    if entry.key.starts_with(char::is_whitespace) {
        return Err(YamlError::new(entry.line, format!("a {kind} name begins with white space")));
    }
    Ok(&entry.key)
}

/// Returns the entries below `entry`; null has none.
fn mapping<'a>(entry: &'a YamlEntry, message: &str) -> Result<&'a [YamlEntry], YamlError> {
    match &*entry.value {
        YamlNode::Mapping(entries) => Ok(entries),
        value if value.is_null() => Ok(&[]),
        YamlNode::List(_) => Err(YamlError::new(entry.line, format!("{message}, found a list"))
            .hint("remove the dashes, and put a colon after each name")),
        _ => Err(YamlError::new(entry.line, message)
            .hint("check the indentation, and put a colon and a space after each name")),
    }
}

/// Returns the entries of `hosts` or `children`. Ansible also takes a single name.
fn names_in(section: &YamlEntry) -> Result<Cow<'_, [YamlEntry]>, YamlError> {
    let is_single = |name: &&str| match section.key.as_str() {
        "hosts" => !name.contains(char::is_whitespace),
        _ => is_group_name(name),
    };
    match section.value.as_text().filter(is_single) {
        Some(name) => Ok(Cow::Owned(vec![YamlEntry {
            key: name.to_owned(),
            value: Rc::new(YamlNode::Scalar(Value::Null)),
            ..section.clone()
        }])),
        None => mapping(section, &format!("{} must be a mapping", section.key)).map(Cow::Borrowed),
    }
}
