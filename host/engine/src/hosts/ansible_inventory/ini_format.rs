//! Parses Ansible inventories in INI format: sections of hosts, of children and of variables.
use crate::hosts::ansible_inventory::{
    ALL_GROUP, Inventory,
    connection_variables::{AnsibleVariables, PORT, value_text as text_of},
};
use std::{collections::BTreeSet, net::Ipv6Addr};

/// The group of hosts that are in no other.
const UNGROUPED: &str = "ungrouped";
/// The maximum number of hosts in one range, such as `node[001:999]`.
const MAX_RANGE_HOSTS: usize = 10_000;

enum InventorySection {
    Hosts(String),
    Children(String),
    Vars(String),
}

/// Parses the groups, hosts and variables of an INI inventory.
///
/// # Errors
/// A line cannot be parsed, or a group has no section of its own.
pub(crate) fn parse_ini(text: &str) -> Result<Inventory, String> {
    let mut inventory = Inventory::default();
    let mut section = InventorySection::Hosts(UNGROUPED.into());
    // The groups that have a section, and each reference to a group with its line.
    let mut own = BTreeSet::from([ALL_GROUP.to_owned(), UNGROUPED.to_owned()]);
    let mut named = Vec::new();
    for (number, line) in (1..).zip(text.lines()) {
        let line = line.trim();
        if line.is_empty() || line.starts_with(['#', ';']) {
            continue;
        }
        let invalid = |what: String| format!(":{number}: {what}");
        if let Some(next) = parse_section_header(line).map_err(|what| invalid(what.into()))? {
            match &next {
                InventorySection::Hosts(group) | InventorySection::Children(group) => {
                    inventory.groups.entry(group.clone()).or_default();
                    own.insert(group.clone());
                }
                InventorySection::Vars(group) => named.push((number, group.clone())),
            }
            section = next;
            continue;
        }
        if let InventorySection::Children(group) = &section {
            let child = parse_child(line).map_err(|what| invalid(what.into()))?;
            named.push((number, child.to_owned()));
            inventory.groups.entry(group.clone()).or_default().children.push(child.to_owned());
        } else {
            inventory.parse_line(&section, line).map_err(invalid)?;
        }
    }
    if let Some((number, group)) = named.iter().find(|(_, group)| !own.contains(group)) {
        return Err(format!(":{number}: there is no section [{group}] or [{group}:children]"));
    }
    let of_groups = inventory
        .groups
        .iter()
        .filter(|(name, _)| ![ALL_GROUP, UNGROUPED].contains(&name.as_str()));
    let grouped: BTreeSet<String> =
        of_groups.flat_map(|(_, group)| group.hosts.iter().cloned()).collect();
    if let Some(ungrouped) = inventory.groups.get_mut(UNGROUPED) {
        ungrouped.hosts.retain(|host| !grouped.contains(host));
    }
    Ok(inventory)
}

impl Inventory {
    /// Parses a line of a section of hosts or variables.
    fn parse_line(&mut self, section: &InventorySection, line: &str) -> Result<(), String> {
        match section {
            InventorySection::Hosts(group) => {
                let words =
                    shlex::split(line).ok_or("a quote is opened and not closed".to_owned())?;
                let Some((pattern, given)) = words.split_first() else { return Ok(()) };
                let vars =
                    parse_assignments(given).ok_or("after a host come NAME=VALUE".to_owned())?;
                for (name, port) in parse_host_pattern(pattern)? {
                    let of_host = self.vars.entry(name.clone()).or_default();
                    of_host.extend(vars.clone());
                    if let Some(port) = port {
                        let held = of_host.entry(PORT[0].into()).or_insert_with(|| port.into());
                        if text_of(held) != port.to_string() {
                            return Err(format!("{name}:{port} and {} differ", PORT[0]));
                        }
                    }
                    self.groups.entry(group.clone()).or_default().hosts.push(name);
                }
            }
            InventorySection::Vars(group) => {
                let (name, value) =
                    line.split_once('=').ok_or("a variable is NAME=VALUE".to_owned())?;
                let value = value.trim().trim_matches(['"', '\'']).to_owned();
                let vars = &mut self.groups.entry(group.clone()).or_default().vars;
                vars.insert(name.trim().into(), value.into());
            }
            InventorySection::Children(_) => {}
        }
        Ok(())
    }
}

/// Returns the section that a line starts; `None` if the line is no header.
fn parse_section_header(line: &str) -> Result<Option<InventorySection>, &'static str> {
    let Some((name, rest)) = line.strip_prefix('[').and_then(|line| line.split_once(']')) else {
        return Ok(None);
    };
    // An address of IPv6 in brackets, with its port.
    if rest.starts_with(':') && name.parse::<Ipv6Addr>().is_ok() {
        return Ok(None);
    }
    if !rest.trim().is_empty() && !rest.trim().starts_with('#') {
        return Err("something follows the section's name");
    }
    let (group, kind) = name.rsplit_once(':').unwrap_or((name, "hosts"));
    let section = match kind {
        "hosts" => InventorySection::Hosts(group.into()),
        "children" => InventorySection::Children(group.into()),
        "vars" => InventorySection::Vars(group.into()),
        _ => return Err("a section is [GROUP], [GROUP:children] or [GROUP:vars]"),
    };
    match is_group_name(group) {
        true => Ok(Some(section)),
        false => Err("a group's name has no spaces and no colons"),
    }
}

/// Returns the group that a line of `:children` names; a comment may follow.
fn parse_child(line: &str) -> Result<&str, &'static str> {
    let (name, rest) = line.split_once(char::is_whitespace).unwrap_or((line, ""));
    let is_remark = rest.trim_start().is_empty() || rest.trim_start().starts_with('#');
    match is_remark && is_group_name(name) {
        true => Ok(name),
        false => Err("a line of :children is the name of one group"),
    }
}

fn is_group_name(name: &str) -> bool {
    !name.is_empty() && !name.contains([':', '[', ']', '#']) && !name.contains(char::is_whitespace)
}

/// Expands `HOST` or `HOST:PORT`, with ranges. An IPv6 address needs brackets if a port follows.
fn parse_host_pattern(pattern: &str) -> Result<Vec<(String, Option<u16>)>, String> {
    let invalid = |text: &str| format!("{text:?} is no host: HOST, HOST:PORT or [IPV6]:PORT");
    let port = |text: &str| match text.parse() {
        Ok(port @ 1..) => Ok(Some(port)),
        _ => Err(invalid(pattern)),
    };
    if let Some((address, number)) =
        pattern.strip_prefix('[').and_then(|rest| rest.split_once("]:"))
        && address.parse::<Ipv6Addr>().is_ok()
    {
        return Ok(vec![(address.to_owned(), port(number)?)]);
    }
    let split = |name: String| match name.split_once(':') {
        None => Ok((name, None)),
        Some((host, number)) if !host.is_empty() && !number.contains(':') => {
            Ok((host.to_owned(), port(number)?))
        }
        Some(_) => {
            let address = name.split('%').next().unwrap_or_default();
            match address.parse::<Ipv6Addr>() {
                Ok(_) => Ok((name, None)),
                Err(_) => Err(invalid(&name)),
            }
        }
    };
    // Ansible treats the rest of such a word as a comment.
    match pattern.contains('#') {
        true => Err(invalid(pattern)),
        false => expand_ranges(pattern)?.into_iter().map(split).collect(),
    }
}

fn parse_assignments(words: &[String]) -> Option<AnsibleVariables> {
    let words = words.iter().take_while(|word| !word.starts_with('#'));
    words.map(|word| word.split_once('=').map(|(k, v)| (k.to_owned(), v.into()))).collect()
}

/// Expands ranges of numbers or letters, as in `name[01:10].example.com`.
fn expand_ranges(pattern: &str) -> Result<Vec<String>, String> {
    let Some((before, rest)) = pattern.split_once('[') else { return Ok(vec![pattern.into()]) };
    let invalid = || "a range is [FIRST:LAST] or [FIRST:LAST:STEP]".to_owned();
    let (range, after) = rest.split_once(']').ok_or_else(invalid)?;
    let bounds: Vec<&str> = range.split(':').collect();
    let step = match bounds.get(2) {
        None => 1,
        Some(step) => step.parse().ok().filter(|step| *step > 0).ok_or_else(invalid)?,
    };
    let (first, last) = match *bounds {
        [first, last] | [first, last, _] => (first, last),
        _ => return Err(invalid()),
    };
    let letter = |text: &str| match text.as_bytes() {
        [letter] if letter.is_ascii_alphabetic() => Some(*letter),
        _ => None,
    };
    let backwards = || format!("the range [{range}] runs backwards: the smaller end comes first");
    let values: Vec<String> = match (first.parse::<usize>(), last.parse::<usize>()) {
        (Ok(from), Ok(to)) if from > to => return Err(backwards()),
        (Ok(from), Ok(to)) if to - from < MAX_RANGE_HOSTS => {
            let width = if first.starts_with('0') { first.len() } else { 0 };
            (from..=to).step_by(step).map(|n| format!("{n:0width$}")).collect()
        }
        (Ok(_), Ok(_)) => {
            return Err(format!(
                "a range is of {MAX_RANGE_HOSTS} hosts at most, and [{range}] is of more"
            ));
        }
        _ => match letter(first).zip(letter(last)) {
            Some((from, to)) if from > to => return Err(backwards()),
            Some((from, to)) => {
                (from..=to).step_by(step).map(|letter| char::from(letter).to_string()).collect()
            }
            None => return Err(invalid()),
        },
    };
    let rests = expand_ranges(after)?;
    let names = values
        .iter()
        .flat_map(|value| rests.iter().map(move |rest| format!("{before}{value}{rest}")));
    Ok(names.collect())
}
