//! Parses the JSON that `ansible-inventory --list` and inventory scripts print.
use super::{Inventory, InventoryGroup, variables::Variables};
use crate::hosts::strict_json::OrderedJson;
use serde_json::Value;

/// Returns `true` if text that begins with `{` has the structure of a YAML inventory. Ansible reads
/// that from files in YAML's flow style, and from JSON files.
pub(super) fn has_yaml_structure(text: &str) -> bool {
    let Ok(Value::Object(groups)) = serde_json::from_str::<Value>(text) else {
        let first_key = text.trim_start().trim_start_matches('{').trim_start();
        return !first_key.starts_with(['"', '}']);
    };
    let has_mapping = |group: &Value| group["hosts"].is_object() || group["children"].is_object();
    !groups.contains_key("_meta")
        && (groups.values().any(has_mapping) || groups.get("plugin").is_some_and(Value::is_string))
}

/// Parses the output of `ansible-inventory --list`.
pub(super) fn parse_json(text: &str) -> Result<Inventory, String> {
    let json: OrderedJson =
        serde_json::from_str(text).map_err(|error| format!(": invalid JSON: {error}"))?;
    let value = json.into_value().map_err(|twice| format!(": duplicate key {twice}"))?;
    let mut inventory = Inventory::default();
    for (name, group) in value.as_object().into_iter().flatten() {
        if name == "_meta" {
            let Some(hosts) = group.get("hostvars") else { continue };
            let hosts = hosts.as_object().ok_or(": _meta: hostvars must be an object")?;
            for (host, vars) in hosts {
                let vars = parse_variables(vars)
                    .ok_or_else(|| format!(": {host}: the variables must be an object"))?;
                inventory.vars.insert(host.clone(), vars);
            }
            inventory.includes_var_files = true;
            continue;
        }
        let invalid = |what: &str| format!(": {name}: {what}");
        let list = |member: &str| match group.get(member) {
            None => Ok(Vec::new()),
            Some(list) => parse_names(list)
                .ok_or_else(|| invalid(&format!("{member} must be a list of names"))),
        };
        // Scripts may print a group as the bare list of its hosts.
        let group = match parse_names(group) {
            Some(hosts) => InventoryGroup { hosts, ..InventoryGroup::default() },
            None if !group.is_object() => {
                return Err(invalid("a group must be an object or a list"));
            }
            None if group
                .as_object()
                .into_iter()
                .flatten()
                .any(|(key, _)| !["hosts", "children", "vars"].contains(&key.as_str())) =>
            {
                return Err(invalid("a group may only have hosts, children and vars"));
            }
            None => InventoryGroup {
                hosts: list("hosts")?,
                children: list("children")?,
                vars: match group.get("vars") {
                    None => Variables::default(),
                    Some(vars) => {
                        parse_variables(vars).ok_or_else(|| invalid("vars must be an object"))?
                    }
                },
            },
        };
        inventory.groups.insert(name.clone(), group);
    }
    Ok(inventory)
}

fn parse_names(list: &Value) -> Option<Vec<String>> {
    list.as_array()?.iter().map(|name| unwrap_unsafe(name).as_str().map(str::to_owned)).collect()
}

fn parse_variables(object: &Value) -> Option<Variables> {
    let values = object.as_object()?.iter();
    let values = values.map(|(name, value)| (name.clone(), unwrap_unsafe(value).clone()));
    Some(Variables { values: values.collect(), ..Variables::default() })
}

/// Ansible wraps text that must not be expanded as a template: `!unsafe` values, and those from
/// inventory plugins.
fn unwrap_unsafe(value: &Value) -> &Value {
    value.get("__ansible_unsafe").unwrap_or(value)
}
