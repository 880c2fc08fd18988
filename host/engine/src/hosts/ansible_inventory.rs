//! Reads Ansible inventories: the hosts of a group, and how each is reached. Supports INI and YAML
//! files, and the JSON that `ansible-inventory --list` prints for any other source.
pub(crate) mod connection_variables;
mod host_pattern;
mod ini_format;
mod json_format;
mod misspelled_variables;
mod variable_files;
#[cfg(test)]
mod variable_files_tests;
mod variables;
mod yaml_format;
mod yaml_scalar;
#[cfg(test)]
mod yaml_tests;
mod yaml_tree;

use crate::{
    Caller, EngineError,
    hosts::ansible_inventory::{
        connection_variables::{
            HOST, HostRefusal, LIST_HINT, LoginFlags, NODE, PORT, PRIORITY, USER, check_priority,
            find_unused, is_encrypted, is_template, value_text,
        },
        ini_format::parse_ini,
        json_format::{has_yaml_structure, parse_json},
        variable_files::{VAULT_HEADER, VariableFiles},
        variables::Variables,
        yaml_format::{begins_yaml, parse_yaml},
    },
};
use serde_json::Value;
use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

/// The group of all hosts.
const ALL_GROUP: &str = "all";
/// The group of hosts that are in no other.
const UNGROUPED: &str = "ungrouped";

/// A host of an inventory.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct InventoryHost {
    /// Its name in the inventory.
    pub(crate) name: String,
    /// `quorate_node`: the node's address or host id, if neither the name nor `ansible_host`
    /// identifies it.
    pub(crate) node: Option<String>,
    /// `ansible_host`.
    pub(crate) host: Option<String>,
    /// `ansible_user`.
    pub(crate) user: Option<String>,
    /// `ansible_port`.
    pub(crate) port: Option<u16>,
    /// Why it can't be reached as the inventory says.
    pub(crate) refused: Option<HostRefusal>,
    /// Connection variables that a flag overrides.
    pub(crate) overridden: Vec<String>,
}

/// A group's own hosts, children and variables.
#[derive(Default)]
struct InventoryGroup {
    /// Its hosts.
    hosts: Vec<String>,
    /// The child groups, whose hosts belong to this group too.
    children: Vec<String>,
    /// Its variables.
    vars: Variables,
}

/// A parsed inventory.
#[derive(Default)]
struct Inventory {
    /// Its groups.
    groups: BTreeMap<String, InventoryGroup>,
    /// The variables of each host itself.
    vars: BTreeMap<String, Variables>,
    /// The variables of `group_vars` and `host_vars` are included, as in the output of
    /// `ansible-inventory --list`.
    includes_var_files: bool,
    /// The contents of `group_vars`.
    group_files: VariableFiles,
    /// The contents of `host_vars`.
    host_files: VariableFiles,
}

/// The membership of hosts in groups, and of groups in each other.
#[derive(Default)]
struct GroupTree<'a> {
    /// The groups that name a host.
    groups_of_host: BTreeMap<&'a str, BTreeSet<&'a str>>,
    /// The groups that name a group.
    parents_of_group: BTreeMap<&'a str, BTreeSet<&'a str>>,
    /// The length of the longest path from `all` to each group.
    depth: BTreeMap<&'a str, usize>,
}

/// Reads the hosts of one group of an inventory, or all hosts.
///
/// # Errors
/// A file cannot be read or parsed, or the group does not exist.
pub(crate) fn read(
    caller: &Caller,
    path: &Path,
    group: Option<&str>,
    login_flags: LoginFlags,
) -> Result<Vec<InventoryHost>, EngineError> {
    Inventory::load(caller, path)?.hosts(group, login_flags, &path.display().to_string())
}

/// Returns warnings of misspelled connection variables, and of encrypted files of variables.
///
/// # Errors
/// The file can't be read, or is no inventory.
pub(crate) fn warnings(caller: &Caller, path: &Path) -> Result<Vec<String>, EngineError> {
    let (text, inventory) =
        (caller.read_file("--inventory", path)?, Inventory::load(caller, path)?);
    let own = misspelled_variables::warnings(&text, inventory.variable_lines());
    let mut all = Vec::from_iter(own.iter().map(|warning| format!("{}{warning}", path.display())));
    for files in [inventory.group_files, inventory.host_files] {
        all.extend(files.misspellings);
        let which = match &files.encrypted[..] {
            [] => continue,
            [file] => file.clone(),
            [file, more @ ..] => format!("{file} and {} more", more.len()),
        };
        all.push(format!("{which}: variables that are encrypted with Ansible Vault are ignored"));
    }
    Ok(all)
}

/// Reports the variables that are ignored because a flag overrides them.
pub(crate) fn report_overridden(caller: &Caller, hosts: &[InventoryHost], file_name: &str) {
    let mut of: BTreeMap<&str, usize> = BTreeMap::new();
    let names = hosts.iter().flat_map(|host| &host.overridden);
    names.for_each(|name| *of.entry(name).or_default() += 1);
    for (name, count) in of {
        let hosts = if count == 1 { "1 host".to_owned() } else { format!("{count} hosts") };
        caller.report(&format!(
            "--inventory {file_name}: {name} is ignored for {hosts}: a flag overrides it"
        ));
    }
}

impl Inventory {
    /// Reads an inventory, and the files of variables beside it.
    fn load(caller: &Caller, path: &Path) -> Result<Self, EngineError> {
        let text = caller.read_file("--inventory", path)?;
        let mut inventory = Self::parse(&text, &path.display().to_string())?;
        if !inventory.includes_var_files && path != Path::new("-") {
            let read =
                |name, owners| VariableFiles::read(caller, &path.with_file_name(name), owners);
            let groups = inventory.groups.keys().cloned().chain([ALL_GROUP.to_owned()]);
            inventory.group_files = read("group_vars", groups.collect())?;
            inventory.host_files = read("host_vars", inventory.members(None).unwrap_or_default())?;
        }
        Ok(inventory)
    }

    fn parse(text: &str, file_name: &str) -> Result<Self, EngineError> {
        let invalid = |what: String| EngineError::usage(format!("--inventory: {file_name}{what}"));
        let mut lines = text.split(['\n', '\r']).map(str::trim);
        let first = lines.find(|line| !line.is_empty() && !line.starts_with('#'));
        let first = first.unwrap_or_default();
        if first.starts_with(VAULT_HEADER) {
            return Err(
                invalid(":1: the file is encrypted with Ansible Vault".into()).hint(LIST_HINT)
            );
        }
        let has_brace = first.starts_with('{');
        let is_yaml = if has_brace { has_yaml_structure(text) } else { begins_yaml(first) };
        if is_yaml {
            return parse_yaml(text).map_err(|error| {
                invalid(format!(":{}: {}", error.line, error.message)).hint(error.hint)
            });
        }
        if has_brace { parse_json(text) } else { parse_ini(text) }.map_err(invalid)
    }

    /// Adds the hosts of one pattern, each with its port if it has one, to a group.
    fn add_hosts(
        &mut self,
        group: &str,
        hosts: Vec<(String, Option<u16>)>,
        vars: &Variables,
        line: usize,
    ) -> Result<(), String> {
        for (name, port) in hosts {
            let of_host = self.vars.entry(name.clone()).or_default();
            of_host.extend(vars);
            match (port, of_host.values.get(PORT[0]).map(value_text)) {
                (Some(port), None) => of_host.set(PORT[0], port.into(), line),
                (Some(port), Some(other)) if other != port.to_string() => {
                    return Err(format!("{name}:{port} and {} differ", PORT[0]));
                }
                _ => {}
            }
            self.groups.entry(group.to_owned()).or_default().hosts.push(name);
        }
        Ok(())
    }

    /// Makes `ungrouped` the group of exactly those hosts that are in no other group but `all`.
    fn assign_ungrouped(&mut self) {
        let groups = self.groups.iter();
        let groups = groups.filter(|(name, _)| ![ALL_GROUP, UNGROUPED].contains(&name.as_str()));
        let grouped: BTreeSet<&String> = groups.flat_map(|(_, group)| &group.hosts).collect();
        let hosts: Vec<String> =
            self.vars.keys().filter(|host| !grouped.contains(host)).cloned().collect();
        if !hosts.is_empty() || self.groups.contains_key(UNGROUPED) {
            self.groups.entry(UNGROUPED.to_owned()).or_default().hosts = hosts;
        }
    }

    fn hosts(
        &self,
        group: Option<&str>,
        login_flags: LoginFlags,
        file_name: &str,
    ) -> Result<Vec<InventoryHost>, EngineError> {
        let invalid = |what: String| EngineError::usage(format!("--inventory: {file_name}{what}"));
        let tree = self.build_tree().map_err(invalid)?;
        let names = self.members(group).map_err(invalid)?;
        let host = |name: String| self.resolve_host(name, &tree, login_flags).map_err(invalid);
        names.into_iter().map(host).collect()
    }

    /// Returns the name of each variable, with the first line that sets it if that is known.
    fn variable_lines(&self) -> BTreeMap<&str, Option<usize>> {
        let mut lines = BTreeMap::new();
        for vars in self.groups.values().map(|group| &group.vars).chain(self.vars.values()) {
            for name in vars.values.keys() {
                let line = vars.lines.get(name).copied();
                let first = lines.entry(name.as_str()).or_insert(line);
                *first = line.min(*first);
            }
        }
        lines
    }

    fn members(&self, group: Option<&str>) -> Result<BTreeSet<String>, String> {
        let mut names = BTreeSet::new();
        match group {
            None | Some(ALL_GROUP) => {
                names.extend(self.vars.keys().cloned());
                names.extend(self.groups.values().flat_map(|group| group.hosts.iter().cloned()));
            }
            Some(name) if !self.groups.contains_key(name) => {
                let known: Vec<&str> = self.groups.keys().map(String::as_str).collect();
                return Err(format!(
                    ": there is no group {name}; the groups are: {}",
                    known.join(", ")
                ));
            }
            Some(name) => {
                let (mut open, mut seen) = (vec![name], BTreeSet::from([name]));
                while let Some(group) = open.pop().and_then(|name| self.groups.get(name)) {
                    names.extend(group.hosts.iter().cloned());
                    let children = group.children.iter().map(String::as_str);
                    open.extend(
                        children
                            .filter(|child| self.groups.contains_key(*child) && seen.insert(child)),
                    );
                }
            }
        }
        match names.is_empty() {
            true => Err(": no hosts found".into()),
            false => Ok(names),
        }
    }

    fn build_tree(&self) -> Result<GroupTree<'_>, String> {
        let mut tree = GroupTree::default();
        for (name, group) in &self.groups {
            for host in &group.hosts {
                tree.groups_of_host.entry(host).or_default().insert(name);
            }
            for child in &group.children {
                if child == ALL_GROUP {
                    return Err(format!(
                        ": {name}: the group all cannot be a child of another group"
                    ));
                }
                tree.parents_of_group.entry(child).or_default().insert(name);
            }
        }
        // Visit each group after all its parents.
        let mut left: BTreeMap<&str, usize> =
            tree.parents_of_group.iter().map(|(child, groups)| (*child, groups.len())).collect();
        let mut ready: Vec<&str> = self
            .groups
            .keys()
            .map(String::as_str)
            .filter(|name| !left.contains_key(name))
            .collect();
        while let Some(name) = ready.pop() {
            let depth = *tree.depth.entry(name).or_insert(usize::from(name != ALL_GROUP));
            let children = self.groups.get(name).map(|group| &group.children);
            let children: BTreeSet<&str> =
                children.into_iter().flatten().map(String::as_str).collect();
            for child in children {
                let deepest = tree.depth.entry(child).or_default();
                *deepest = (*deepest).max(depth + 1);
                if let Some(count) = left.get_mut(child) {
                    *count -= 1;
                    if *count == 0 {
                        left.remove(child);
                        ready.push(child);
                    }
                }
            }
        }
        // A remaining group is in a cycle or below one; walking upwards ends in the cycle.
        if let Some(mut name) = left.keys().next().copied() {
            for _ in 0..left.len() {
                let above =
                    tree.parents_of_group[name].iter().find(|name| left.contains_key(*name));
                name = above.copied().unwrap_or(name);
            }
            return Err(format!(": the group {name} contains itself"));
        }
        Ok(tree)
    }

    /// Builds a host from its own variables and those of its groups. The deeper group wins; at
    /// equal depth, the last by name. Any file of a group wins over all groups of the inventory.
    fn resolve_host(
        &self,
        name: String,
        tree: &GroupTree<'_>,
        login_flags: LoginFlags,
    ) -> Result<InventoryHost, String> {
        let of_host = tree.groups_of_host.get(name.as_str());
        let mut open: Vec<&str> = of_host.into_iter().flatten().copied().collect();
        let mut groups = BTreeSet::from([(0, ALL_GROUP)]);
        while let Some(group) = open.pop() {
            if groups.insert((tree.depth.get(group).copied().unwrap_or_default(), group)) {
                open.extend(tree.parents_of_group.get(group).into_iter().flatten());
            }
        }
        let (mut vars, mut refused) = (Variables::default(), None);
        for &(_, group) in &groups {
            let Some(of_group) = self.groups.get(group).map(|group| &group.vars) else { continue };
            if let Some(priority) = of_group.values.get(PRIORITY) {
                refused = refused.or(check_priority(group, priority));
            }
            vars.extend(of_group);
        }
        let of_groups = groups.iter().filter_map(|(_, group)| self.group_files.by_name.get(*group));
        for layer in of_groups.chain(self.vars.get(&name)).chain(self.host_files.by_name.get(&name))
        {
            vars.extend(layer);
        }
        let refused = refused.or(remove_unreadable_login(&mut vars));
        let unused = find_unused(&vars.values, login_flags);
        let place = unused.refused_name.and_then(|name| vars.place(&name));
        let unsupported = unused.refused.map(|refusal| match place {
            Some(place) => {
                HostRefusal { message: format!("{} ({place})", refusal.message), ..refusal }
            }
            None => refusal,
        });
        let invalid = |keys: &[&'static str], what: &str| {
            let key = keys.iter().find(|key| vars.values.contains_key(**key)).unwrap_or(&keys[0]);
            format!("{}: {name}: {key} {what}", vars.line_suffix(key))
        };
        let take = |keys: &[&'static str]| -> Result<Option<String>, String> {
            let Some(value) = keys.iter().find_map(|key| vars.values.get(*key)) else {
                return Ok(None);
            };
            let text = value_text(value);
            let what = match value {
                _ if is_encrypted(value) => "is encrypted with Ansible Vault; write it unencrypted",
                Value::Bool(_) => "must be a string or a number, not a boolean",
                Value::Array(_) | Value::Object(_) => "must be a string or a number",
                _ if is_template(&text) => {
                    "is a Jinja template, which quorate cannot expand; write the value itself"
                }
                _ => return Ok(Some(text).filter(|text| !text.is_empty())),
            };
            Err(invalid(keys, what))
        };
        let port = take(&PORT)?.map(|port| match port.parse() {
            Ok(port @ 1..) => Ok(port),
            _ => Err(invalid(&PORT, "must be a number from 1 to 65535")),
        });
        Ok(InventoryHost {
            node: take(&[NODE])?,
            host: take(&HOST)?,
            user: take(&USER)?,
            port: port.transpose()?,
            refused: unsupported.or(refused),
            overridden: unused.overridden,
            name,
        })
    }
}

/// Removes a user or port that `group_vars` or `host_vars` give as a template or encrypted, and
/// returns the refusal. Those files also serve other machines, which must not stop a job.
fn remove_unreadable_login(vars: &mut Variables) -> Option<HostRefusal> {
    let is_unreadable = |value: &Value| is_encrypted(value) || is_template(&value_text(value));
    let mut refusal = None;
    for name in USER.into_iter().chain(PORT) {
        if vars.files.contains_key(name) && vars.values.get(name).is_some_and(is_unreadable) {
            vars.values.remove(name);
            let message = format!("{name} is a template or is encrypted ({})", vars.place(name)?);
            refusal = Some(HostRefusal { message, hint: "write the value itself" });
        }
    }
    refusal
}

#[cfg(test)]
mod tests;
