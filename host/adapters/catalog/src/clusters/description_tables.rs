//! Converts the tables of a cluster's description into the values of flags.
//!
//! `flags` are the names of the command's arguments, which belong above the first table.
use super::table_reader::TableReader;
use crate::{CatalogError, error::line_at};
use quorate_contract::ArgumentRole;
use quorate_spec::{CommandRoles, SettingValue, check_job_id, shell_quote};
use serde_json::json;
use std::collections::BTreeSet;
use toml_edit::{Item, TableLike, Value};

/// The limit on the entries of a table or a list. A job takes no more new hosts than this.
const MAX_ENTRIES: usize = 1_000;

/// One occurrence of a flag, as a description gives it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DescribedValue {
    /// The flag's name, without dashes.
    pub flag: String,
    /// Its value; `None` for a switch.
    pub text: Option<String>,
    /// `FILE:LINE`.
    pub at: String,
}

/// A value of a table or of one below it.
struct Leaf<'a> {
    dotted_key: String,
    table: &'a dyn TableLike,
    key: &'a str,
    item: &'a Item,
}

/// Refuses a key that was appended to the file, and so became part of its last table.
fn check_place(
    reader: &TableReader<'_>,
    table: &dyn TableLike,
    flags: &[&str],
) -> Result<(), CatalogError> {
    table.iter().try_for_each(|(key, _)| match key != "name" && flags.contains(&key) {
        true => Err(reader.misplaced(table, key)),
        false => reader.check_not_misplaced(table, key),
    })
}

fn leaves<'a>(
    reader: &TableReader<'_>,
    root: &'a dyn TableLike,
    name: &str,
    flags: &[&str],
) -> Result<Vec<Leaf<'a>>, CatalogError> {
    let table = root.get(name).and_then(Item::as_table_like);
    let table =
        table.ok_or_else(|| reader.error(root, name, format!("expected a table: [{name}]")))?;
    check_place(reader, table, flags)?;
    let (mut found, mut tables) = (Vec::new(), vec![(String::new(), table)]);
    while let Some((prefix, table)) = tables.pop() {
        for (key, item) in table.iter() {
            let dotted_key = format!("{prefix}{key}");
            if key.contains('=') {
                return Err(reader.error(table, key, "a key cannot contain `=`"));
            }
            match item.as_table_like() {
                Some(inner) => tables.push((dotted_key + ".", inner)),
                None => found.push(Leaf { dotted_key, table, key, item }),
            }
        }
    }
    match found.len() {
        0..=MAX_ENTRIES => Ok(found),
        _ => Err(reader.error(root, name, format!("it has more than {MAX_ENTRIES} settings"))),
    }
}

/// Formats a value as YAML on one line; `None` for a date.
fn to_yaml(value: &Value) -> Option<String> {
    let quoted = |text: &str| {
        // YAML would read other words as a number, a boolean or null.
        let is_plain = text.starts_with(|c: char| c.is_ascii_alphabetic() || c == '/')
            && text.chars().all(|c| c.is_ascii_alphanumeric() || "_./-".contains(c))
            && !["null", "yes", "no", "on", "off"].contains(&text.to_lowercase().as_str());
        if is_plain { text.to_owned() } else { serde_json::Value::from(text).to_string() }
    };
    Some(match value {
        Value::String(text) => quoted(text.value()),
        Value::Integer(number) => number.value().to_string(),
        Value::Float(number) => format!("{:?}", number.value()),
        Value::Boolean(is_on) => is_on.value().to_string(),
        Value::Datetime(_) => return None,
        Value::Array(items) => {
            format!("[{}]", items.iter().map(to_yaml).collect::<Option<Vec<_>>>()?.join(", "))
        }
        Value::InlineTable(table) => {
            let pairs =
                table.iter().map(|(key, it)| Some(format!("{}: {}", quoted(key), to_yaml(it)?)));
            format!("{{{}}}", pairs.collect::<Option<Vec<_>>>()?.join(", "))
        }
    })
}

/// Returns the name of the argument that gets the values under `key`.
fn flag_for(
    reader: &TableReader<'_>,
    (table, key): (&dyn TableLike, &str),
    roles: &CommandRoles,
    role: ArgumentRole,
) -> Result<String, CatalogError> {
    let missing = || {
        reader.error(
            table,
            key,
            format!("the command has no argument with the role {}", json!(role)),
        )
    };
    roles.argument(role).map(str::to_owned).ok_or_else(missing)
}

/// Returns `[cassandra]` as values of `--set`.
pub(super) fn cassandra_settings(
    reader: &TableReader<'_>,
    root: &dyn TableLike,
    flags: &[&str],
    roles: &CommandRoles,
) -> Result<Vec<DescribedValue>, CatalogError> {
    let convert = |Leaf { dotted_key, table, key, item }| {
        let error =
            reader.error(table, key, "expected a string, a number, true, false or an array");
        let Some(yaml) = item.as_value().and_then(to_yaml) else { return Err(error) };
        Ok(DescribedValue {
            flag: flag_for(reader, (root, "cassandra"), roles, ArgumentRole::Settings)?,
            text: Some(format!("{dotted_key}={yaml}")),
            at: error.at,
        })
    };
    leaves(reader, root, "cassandra", flags)?.into_iter().map(convert).collect()
}

/// Returns `[provider-settings]` as `KEY=VALUE`. The items of an array are joined with commas.
pub(super) fn provider_settings(
    reader: &TableReader<'_>,
    root: &dyn TableLike,
    flags: &[&str],
) -> Result<Vec<String>, CatalogError> {
    let convert = |Leaf { dotted_key, table, key, item }| {
        check_job_id(&dotted_key).map_err(|why| reader.error(table, key, why))?;
        match reader.value(table, key)? {
            _ if item.is_float() => Err(reader.error(table, key, "expected a string in quotes")),
            SettingValue::Switch(is_on) => Ok(format!("{dotted_key}={is_on}")),
            value => Ok(format!("{dotted_key}={}", value.texts().join(","))),
        }
    };
    leaves(reader, root, "provider-settings", flags)?.into_iter().map(convert).collect()
}

/// Returns the `[[data-center]]` tables as values of `--new-machines` or of `--new-host`.
pub(super) fn data_centers(
    reader: &TableReader<'_>,
    root: &dyn TableLike,
    flags: &[&str],
    roles: &CommandRoles,
) -> Result<Vec<DescribedValue>, CatalogError> {
    let tables = root.get("data-center").and_then(Item::as_array_of_tables).ok_or_else(|| {
        reader.error(root, "data-center", "expected [[data-center]], with two pairs of brackets")
    })?;
    let (mut values, mut names) = (Vec::<DescribedValue>::new(), BTreeSet::new());
    for table in tables {
        let line = line_at(reader.text.as_bytes(), table.span().map_or(0, |span| span.start));
        let invalid =
            |why: &str| CatalogError::at_line(reader.path, line, format!("[[data-center]]: {why}"));
        check_place(reader, table, flags)?;
        if let Some((key, _)) =
            table.iter().find(|(key, _)| !["name", "zones", "machines", "hosts"].contains(key))
        {
            return Err(reader
                .error(table, key, "unknown key")
                .hint("a data center has a name, zones, and machines or hosts"));
        }
        let name = table.get("name").and_then(Item::as_str).filter(|name| !name.is_empty());
        let name = name.ok_or_else(|| invalid("it needs a name, such as name = \"dc1\""))?;
        if !names.insert(name) {
            return Err(reader.error(table, "name", "another data center has this name"));
        }
        let (center, zones) = (shell_quote(name), zones(reader, table)?);
        let new = match (table.contains_key("machines"), table.contains_key("hosts")) {
            (true, false) => vec![machines(reader, table, &center, &zones, roles)?],
            (false, true) => hosts(reader, table, &center, &zones, roles)?,
            _ => return Err(invalid("it needs either machines = COUNT or hosts = [\"ADDRESS\"]")),
        };
        if values.first().is_some_and(|first| first.flag != new[0].flag) {
            return Err(invalid("all data centers must have machines, or all must have hosts"));
        }
        values.extend(new);
        if values.len() > MAX_ENTRIES {
            return Err(invalid(&format!("a job can add at most {MAX_ENTRIES} hosts")));
        }
    }
    Ok(values)
}

fn zones<'a>(
    reader: &TableReader<'_>,
    table: &'a dyn TableLike,
) -> Result<Vec<&'a str>, CatalogError> {
    let Some(item) = table.get("zones") else { return Ok(Vec::new()) };
    let name = |it: &'a Value| it.as_str().filter(|name| !name.is_empty() && !name.contains(','));
    let zones: Option<Vec<&str>> = item.as_array().and_then(|all| all.iter().map(name).collect());
    zones.filter(|all| BTreeSet::from_iter(all).len() == all.len()).ok_or_else(|| {
        reader.error(table, "zones", "expected an array of different names: [\"a\", \"b\", \"c\"]")
    })
}

fn machines(
    reader: &TableReader<'_>,
    table: &dyn TableLike,
    center: &str,
    zones: &[&str],
    roles: &CommandRoles,
) -> Result<DescribedValue, CatalogError> {
    let error = reader.error(table, "machines", "expected the number of machines, without quotes");
    let Some(count @ 1..) = table.get("machines").and_then(Item::as_integer) else {
        return Err(error);
    };
    let text = match zones {
        [] => format!("{count} dc={center}"),
        _ => format!("{count} dc={center} zones={}", shell_quote(&zones.join(","))),
    };
    let flag = flag_for(reader, (table, "machines"), roles, ArgumentRole::NewMachines)?;
    Ok(DescribedValue { flag, text: Some(text), at: error.at })
}

/// Returns at least one host. The hosts take the zones in turn.
fn hosts(
    reader: &TableReader<'_>,
    table: &dyn TableLike,
    center: &str,
    zones: &[&str],
    roles: &CommandRoles,
) -> Result<Vec<DescribedValue>, CatalogError> {
    let all = table.get("hosts").and_then(Item::as_array);
    let all = all.filter(|all| (1..=MAX_ENTRIES).contains(&all.len())).ok_or_else(|| {
        reader.error(table, "hosts", format!("expected an array of 1 to {MAX_ENTRIES} hosts"))
    })?;
    if zones.len() > all.len() {
        return Err(reader.error(table, "zones", "there are more zones than hosts"));
    }
    let flag = flag_for(reader, (table, "hosts"), roles, ArgumentRole::NewHost)?;
    let mut racks = zones.iter().cycle().map(|zone| format!(" rack={}", shell_quote(zone)));
    let convert = |host: &Value| {
        let line = line_at(reader.text.as_bytes(), host.span().map_or(0, |span| span.start));
        let what =
            "hosts: expected \"ADDRESS [ssh=HOST]\", with rack=NAME only if there are no zones";
        let error = CatalogError::at_line(reader.path, line, what);
        // A comment or a second line would separate the host from its data center.
        let is_host = |it: &&str| {
            !it.contains(['#', '\n', '\r']) && (zones.is_empty() || !it.contains("rack="))
        };
        let Some(host) = host.as_str().filter(is_host) else { return Err(error) };
        let text = format!("{host} dc={center}{}", racks.next().unwrap_or_default());
        Ok(DescribedValue { flag: flag.clone(), text: Some(text), at: error.at })
    };
    all.iter().map(convert).collect()
}
