//! Reads Ansible inventories: the hosts of a group, and how each is reached. Supports INI files,
//! and the JSON that `ansible-inventory --list` prints for any other format.
pub(crate) mod connection_variables;
mod ini_format;
mod misspelled_variables;

use crate::{
    Caller, EngineError,
    hosts::{
        ansible_inventory::{
            connection_variables::{
                AnsibleVariables, HOST, HostRefusal, LoginFlags, NODE, PORT, PRIORITY, USER,
                check_priority, find_unused, is_template, value_text,
            },
            ini_format::parse_ini,
        },
        strict_json::OrderedJson,
    },
};
use serde_json::Value;
use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    path::Path,
};

/// The group of all hosts.
pub(crate) const ALL_GROUP: &str = "all";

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
pub(crate) struct InventoryGroup {
    /// Its hosts.
    pub(crate) hosts: Vec<String>,
    /// The child groups, whose hosts belong to this group too.
    pub(crate) children: Vec<String>,
    /// Its variables.
    pub(crate) vars: AnsibleVariables,
}

/// A parsed inventory.
#[derive(Default)]
pub(crate) struct Inventory {
    /// Its groups.
    pub(crate) groups: BTreeMap<String, InventoryGroup>,
    /// The variables of each host itself.
    pub(crate) vars: BTreeMap<String, AnsibleVariables>,
    /// The variables of `group_vars` and `host_vars` are included, as in the output of
    /// `ansible-inventory --list`.
    includes_var_files: bool,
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
/// A line cannot be parsed; directories beside the file hold variables; the group does not exist.
pub(crate) fn read(
    caller: &Caller,
    path: &Path,
    group: Option<&str>,
    login_flags: LoginFlags,
) -> Result<Vec<InventoryHost>, EngineError> {
    let (text, file_name) = (caller.read_file("--inventory", path)?, path.display().to_string());
    let inventory = Inventory::parse(&text, &file_name)?;
    if !inventory.includes_var_files {
        reject_var_directories(path)?;
    }
    inventory.hosts(group, login_flags, &file_name)
}

/// Warns of variables whose names are almost those of variables that are read.
///
/// # Errors
/// The file can't be read, or is no inventory.
pub(crate) fn warn_of_misspellings(caller: &Caller, path: &Path) -> Result<(), EngineError> {
    let (text, file_name) = (caller.read_file("--inventory", path)?, path.display().to_string());
    let inventory = Inventory::parse(&text, &file_name)?;
    let of_groups = inventory.groups.values().map(|group| &group.vars);
    let names = of_groups.chain(inventory.vars.values()).flat_map(AnsibleVariables::keys);
    for warning in misspelled_variables::warnings(&text, names.map(String::as_str).collect()) {
        caller.report(&format!("warning: {file_name}{warning}"));
    }
    Ok(())
}

/// Fails if `group_vars` or `host_vars` beside the inventory has files: Ansible would read them,
/// and quorate does not.
fn reject_var_directories(path: &Path) -> Result<(), EngineError> {
    for name in ["group_vars", "host_vars"] {
        let directory = path.parent().unwrap_or(Path::new("")).join(name);
        let invalid = |what: &str| {
            EngineError::usage(format!(
                "--inventory: {}: {}{what}",
                path.display(),
                directory.display()
            ))
        };
        let unreadable = |error: io::Error| invalid(&format!(" can't be read: {error}"));
        let entries = match fs::read_dir(&directory) {
            Ok(entries) => entries,
            Err(error)
                if matches!(
                    error.kind(),
                    io::ErrorKind::NotFound | io::ErrorKind::NotADirectory
                ) =>
            {
                continue;
            }
            Err(error) => return Err(unreadable(error)),
        };
        for entry in entries {
            // Ansible ignores hidden files.
            if !entry.map_err(unreadable)?.file_name().as_encoded_bytes().starts_with(b".") {
                return Err(invalid(" has variables of its hosts, and isn't read").hint(
                    "ansible-inventory -i FILE --list prints both as JSON: give that with --inventory",
                ));
            }
        }
    }
    Ok(())
}

/// Reports the variables that are ignored because a flag overrides them.
pub(crate) fn report_overridden(caller: &Caller, hosts: &[InventoryHost], file_name: &str) {
    let mut of: BTreeMap<&str, usize> = BTreeMap::new();
    let names = hosts.iter().flat_map(|host| &host.overridden);
    names.for_each(|name| *of.entry(name).or_default() += 1);
    for (name, count) in of {
        let hosts = if count == 1 { "1 host".to_owned() } else { format!("{count} hosts") };
        caller.report(&format!(
            "--inventory {file_name}: {name} of {hosts} isn't read: a flag that was given wins over it"
        ));
    }
}

impl Inventory {
    fn parse(text: &str, file_name: &str) -> Result<Self, EngineError> {
        let invalid = |what: String| EngineError::usage(format!("--inventory: {file_name}{what}"));
        let begins =
            text.lines().map(str::trim).find(|line| !line.is_empty() && !line.starts_with('#'));
        let first = begins.unwrap_or_default();
        let is_json = first.starts_with('{');
        let is_key = first.ends_with(':') && !first.contains(char::is_whitespace);
        if first == "---" || is_key && !is_json {
            return Err(invalid(": YAML isn't read".into()).hint(
                "ansible-inventory -i FILE --list prints it as JSON: give that with --inventory",
            ));
        }
        if is_json { parse_json(text) } else { parse_ini(text) }.map_err(invalid)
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

    fn members(&self, group: Option<&str>) -> Result<BTreeSet<String>, String> {
        let mut names = BTreeSet::new();
        match group {
            None | Some(ALL_GROUP) => {
                names.extend(self.vars.keys().cloned());
                names.extend(self.groups.values().flat_map(|group| group.hosts.iter().cloned()));
            }
            Some(name) if !self.groups.contains_key(name) => {
                let known: Vec<&str> = self.groups.keys().map(String::as_str).collect();
                return Err(format!(": there is no group {name}; there are: {}", known.join(", ")));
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
            true => Err(": it names no host".into()),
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
                    return Err(format!(": {name}: all holds every group, and is no child of one"));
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
            return Err(format!(": the group {name} holds itself"));
        }
        Ok(tree)
    }

    /// Builds a host from its own variables and those of its groups. The deeper group wins; at
    /// equal depth, the last by name.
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
        let (mut vars, mut refused) = (AnsibleVariables::new(), None);
        for (_, group) in groups {
            for (key, value) in self.groups.get(group).into_iter().flat_map(|group| &group.vars) {
                if key == PRIORITY {
                    refused = refused.or(check_priority(group, value));
                } else {
                    vars.insert(key.clone(), value.clone());
                }
            }
        }
        vars.extend(self.vars.get(&name).cloned().unwrap_or_default());
        let unused = find_unused(&vars, login_flags);
        let take = |keys: &[&str]| -> Result<Option<String>, String> {
            let Some((key, value)) = keys.iter().find_map(|key| Some((key, vars.get(*key)?)))
            else {
                return Ok(None);
            };
            if !matches!(value, Value::String(_) | Value::Number(_) | Value::Null) {
                return Err(format!(": {name}: {key} is no text"));
            }
            let value = value_text(value);
            match is_template(&value) {
                true => Err(format!(
                    ": {name}: {key} is a template, which ansible-inventory --list doesn't fill in either"
                )),
                false => Ok(Some(value).filter(|value| !value.is_empty())),
            }
        };
        let port = take(&PORT)?;
        let port = port.map(|port| match port.parse() {
            Ok(port @ 1..) => Ok(port),
            _ => Err(format!(": {name}: ansible_port is {port:?}")),
        });
        Ok(InventoryHost {
            node: take(&[NODE])?,
            host: take(&HOST)?,
            user: take(&USER)?,
            port: port.transpose()?,
            refused: unused.refused.or(refused),
            overridden: unused.overridden,
            name,
        })
    }
}

/// Parses the output of `ansible-inventory --list`.
fn parse_json(text: &str) -> Result<Inventory, String> {
    let json: OrderedJson = serde_json::from_str(text).map_err(|error| format!(": {error}"))?;
    let value = json.into_value().map_err(|twice| format!(": {twice} is there twice"))?;
    let mut inventory = Inventory::default();
    for (name, group) in value.as_object().into_iter().flatten() {
        if name == "_meta" {
            let Some(hosts) = group.get("hostvars") else { continue };
            let hosts = hosts.as_object().ok_or(": _meta: hostvars is no object")?;
            for (host, vars) in hosts {
                let vars = parse_variables(vars)
                    .ok_or_else(|| format!(": {host}: its variables are no object"))?;
                inventory.vars.insert(host.clone(), vars);
            }
            inventory.includes_var_files = true;
            continue;
        }
        let invalid = |what: &str| format!(": {name}: {what}");
        let list = |member: &str| match group.get(member) {
            None => Ok(Vec::new()),
            Some(list) => {
                parse_names(list).ok_or_else(|| invalid(&format!("{member} is no list of names")))
            }
        };
        // Scripts may print a group as the bare list of its hosts.
        let group = match parse_names(group) {
            Some(hosts) => InventoryGroup { hosts, ..InventoryGroup::default() },
            None if !group.is_object() => return Err(invalid("a group is an object or a list")),
            None if group
                .as_object()
                .into_iter()
                .flatten()
                .any(|(key, _)| !["hosts", "children", "vars"].contains(&key.as_str())) =>
            {
                return Err(invalid("a group has hosts, children and vars, and nothing else"));
            }
            None => InventoryGroup {
                hosts: list("hosts")?,
                children: list("children")?,
                vars: match group.get("vars") {
                    None => AnsibleVariables::default(),
                    Some(vars) => {
                        parse_variables(vars).ok_or_else(|| invalid("vars is no object"))?
                    }
                },
            },
        };
        inventory.groups.insert(name.clone(), group);
    }
    Ok(inventory)
}

fn parse_names(list: &Value) -> Option<Vec<String>> {
    list.as_array()?.iter().map(|name| name.as_str().map(str::to_owned)).collect()
}

fn parse_variables(object: &Value) -> Option<AnsibleVariables> {
    Some(object.as_object()?.iter().map(|(name, value)| (name.clone(), value.clone())).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::session::client::tests::silent_caller;

    const INI: &str = "# of all\n\
        bastion.example.com\n\
        [cassandra_dc1]\n\
        cass[01:03].example.com ansible_user=ops\n\
        cass04 ansible_host=10.1.0.4 ansible_port=2222 quorate_node='10.0.0.4' # the odd one\n\
        [cassandra:children]\n\
        cassandra_dc1\n\
        cassandra_dc2\n\
        [cassandra_dc2]\n\
        db-[a:b] ansible_host=\"db.example.com\"\n\
        [cassandra_dc1:vars]\n\
        ansible_user = deploy\n\
        [cassandra:vars]\n\
        ansible_user=nobody\n\
        ansible_port=22022\n\
        [all:vars]\n\
        ansible_user=root\n";

    fn hosts(
        text: &str,
        file_name: &str,
        group: Option<&str>,
        login_flags: LoginFlags,
    ) -> Result<Vec<InventoryHost>, EngineError> {
        Inventory::parse(text, file_name)?.hosts(group, login_flags, file_name)
    }

    fn find(text: &str, group: Option<&str>, name: &str) -> InventoryHost {
        let hosts = hosts(text, "hosts", group, LoginFlags::default()).unwrap();
        hosts.into_iter().find(|host| host.name == name).unwrap()
    }

    #[test]
    fn reads_ini_groups_ranges_and_variables() {
        let names = |group| {
            let hosts = hosts(INI, "hosts", group, LoginFlags::default()).unwrap();
            hosts.into_iter().map(|host| host.name).collect::<Vec<_>>().join(" ")
        };
        let dc1 = "cass01.example.com cass02.example.com cass03.example.com cass04";
        assert_eq!(names(Some("cassandra_dc1")), dc1);
        assert_eq!(names(Some("cassandra")), format!("{dc1} db-a db-b"));
        assert_eq!(names(None), format!("bastion.example.com {dc1} db-a db-b"));
        assert_eq!(
            find(INI, None, "cass04"),
            InventoryHost {
                name: "cass04".into(),
                node: Some("10.0.0.4".into()),
                host: Some("10.1.0.4".into()),
                user: Some("deploy".into()),
                port: Some(2222),
                ..InventoryHost::default()
            }
        );
        // Precedence: host, group, parent group, `all`.
        let user = |name| find(INI, None, name).user.unwrap();
        assert_eq!(user("cass01.example.com"), "ops");
        assert_eq!(user("db-a"), "nobody");
        assert_eq!(user("bastion.example.com"), "root");
        assert_eq!(find(INI, None, "db-a").port, Some(22022));
    }

    #[test]
    fn reads_ansible_inventory_json() {
        let text = r#"{"_meta": {"hostvars": {
            "n1": {"ansible_host": "10.1.0.1", "ansible_port": 2222, "other": {"x": 1}},
            "n2": {"ansible_ssh_user": "ops"}}},
            "all": {"children": ["ungrouped", "ring"]}, "ring": {"hosts": ["n1", "n2"]}}"#;
        let n1 = find(text, Some("ring"), "n1");
        assert_eq!((n1.host.as_deref(), n1.port), (Some("10.1.0.1"), Some(2222)));
        assert_eq!(find(text, None, "n2").user.as_deref(), Some("ops"));
    }

    #[test]
    fn unsupported_variable_refuses_only_its_host() {
        let text = "n1 ansible_ssh_common_args='-o ProxyJump=b'\nlocalhost ansible_connection=local\nn2\n\
                    [ring]\nn3\n[ring:vars]\nansible_ssh_pass=s3cret\n";
        let refused = |name| find(text, None, name).refused.map(|refusal| refusal.message);
        assert!(refused("n1").unwrap().contains("ProxyJump"));
        assert!(refused("localhost").unwrap().contains("local"));
        assert_eq!(refused("n2"), None);
        let message = refused("n3").unwrap();
        assert!(message.contains("ansible_ssh_pass") && !message.contains("s3cret"), "{message}");
    }

    /// Regression: the comment became part of the group's name, so its hosts were left out.
    #[test]
    fn comment_may_follow_child_group() {
        let text = "[cass:children]\ndc1\ndc2   # the second one\n[dc1]\nn1\n[dc2] # b\nn2\nn3\n";
        let names = |group| {
            let hosts = hosts(text, "hosts", Some(group), LoginFlags::default()).unwrap();
            hosts.into_iter().map(|host| host.name).collect::<Vec<_>>()
        };
        assert_eq!(names("cass"), ["n1", "n2", "n3"]);
        // A host that is in another group isn't ungrouped, wherever it stands.
        let text = "n1\nn2\n[a]\nn1\n";
        let ungrouped = hosts(text, "hosts", Some("ungrouped"), LoginFlags::default()).unwrap();
        assert_eq!(ungrouped.iter().map(|host| &host.name).collect::<Vec<_>>(), ["n2"]);
    }

    #[test]
    fn rejects_var_directories_unless_included() {
        let home = tempfile::tempdir().unwrap();
        let file = |name: &str, text: &str| {
            let path = home.path().join(name);
            fs::write(&path, text).unwrap();
            path
        };
        let plain = file("hosts", "n1\n");
        let list = file("list", r#"{"ring": {"hosts": ["n1"]}, "_meta": {"hostvars": {}}}"#);
        let script = file("script", r#"{"ring": {"hosts": ["n1"]}}"#);
        let read = |path: &Path| read(&silent_caller(), path, None, LoginFlags::default());
        for name in ["group_vars", "host_vars"] {
            let directory = home.path().join(name);
            fs::create_dir(&directory).unwrap();
            fs::write(directory.join(".gitkeep"), "").unwrap();
            assert!([&plain, &list, &script].into_iter().all(|path| read(path).is_ok()));
            fs::write(directory.join("all.yml"), "ansible_port: 2222\n").unwrap();
            assert!(read(&list).is_ok());
            for path in [&plain, &script] {
                let message = read(path).unwrap_err().to_string();
                assert!(message.contains(name) && message.contains("--list"), "{message}");
            }
            fs::remove_dir_all(&directory).unwrap();
        }
    }

    /// Ansible's order. Regression: the first by name won.
    #[test]
    fn deeper_group_wins_then_last_by_name() {
        let text = "[a]\nn1\n[b]\nn1\n[a:vars]\nansible_user=of_a\n[b:vars]\nansible_user=of_b\n";
        let user = |text: &str| find(text, None, "n1").user.unwrap();
        assert_eq!(user(text), "of_b");
        // `a` is deeper: the longest path counts.
        assert_eq!(user(&format!("{text}[z:children]\na\n[all:children]\na\n")), "of_a");
        let more = "[z:children]\na\n[z:vars]\nansible_user=of_z\n[all:vars]\nansible_user=all\n";
        assert_eq!(user(&format!("{text}{more}")), "of_a");
        // At equal depth the name decides, not the distance to the host.
        let text = "[a]\nn1\n[y:children]\na\n[x:children]\nb\n[b]\nn1\n";
        let vars = "[x:vars]\nansible_user=of_x\n[y:vars]\nansible_user=of_y\n";
        assert_eq!(user(&format!("{text}{vars}")), "of_y");
        let text = "n2\n[a]\nn1\n[a:vars]\nansible_group_priority=10\n";
        let refused = find(text, None, "n1").refused.unwrap();
        assert!(refused.message.contains("ansible_group_priority of a"), "{}", refused.message);
        assert_eq!(find(text, None, "n2").refused, None);
    }

    /// Regression: `HOST:PORT` was resolved as a name, and the host was dropped.
    #[test]
    fn host_may_have_port_suffix() {
        let text = "127.59.63.1:2222\ndb[1:2].x:2223 ansible_user=ops\n[fe80::1]:24\nfe80::2\nfe80::[3:4]\n\
                    [a]\nn3:25 ansible_port=25\n[a:vars]\nansible_port=26\n";
        let all = hosts(text, "hosts", None, LoginFlags::default()).unwrap();
        let all: Vec<_> = all.iter().map(|host| (host.name.as_str(), host.port)).collect();
        let expected = [
            ("127.59.63.1", Some(2222)),
            ("db1.x", Some(2223)),
            ("db2.x", Some(2223)),
            ("fe80::1", Some(24)),
            ("fe80::2", None),
            ("fe80::3", None),
            ("fe80::4", None),
            ("n3", Some(25)),
        ];
        assert_eq!(all, expected);
    }

    #[test]
    fn parse_errors_name_their_line() {
        for (text, group, error) in [
            ("[a\n", None, "hosts:1: a range"),
            ("[a:b]\n", None, "hosts:1: a section is"),
            ("\n[a]\nn1 x\n", None, "hosts:3: after a host"),
            ("n1 a='b\n", None, "hosts:1: a quote"),
            ("n[1:]\n", None, "hosts:1: a range"),
            ("n[1:99999]\n", None, "hosts:1: a range"),
            ("n[9:1]\n", None, "hosts:1: the range [9:1] runs backwards"),
            ("n[1:2]-[c:a]\n", None, "hosts:1: the range [c:a] runs backwards"),
            ("n[1:1000000]\n", None, "hosts:1: a range is of 10000 hosts at most"),
            ("[a:vars]\nx\n", None, "hosts:2: a variable"),
            (r#"{"a": {"hosts": {"n1": {}}}}"#, None, "a: hosts is no list of names"),
            (r#"{"a": {"hosts": [1]}}"#, None, "a: hosts is no list of names"),
            (r#"{"a": "n1"}"#, None, "a: a group is an object or a list"),
            (
                r#"{"a": ["n1"], "_meta": {"hostvars": {"n1": {"ansible_host": {"x": 1}}}}}"#,
                None,
                "n1: ansible_host is no text",
            ),
            (
                r#"{"a": ["n1"], "_meta": {"hostvars": {"n1": {"ansible_port": true}}}}"#,
                None,
                "n1: ansible_port is no text",
            ),
            ("n1 ansible_port=0\n", None, "n1: ansible_port"),
            ("n1 ansible_host={{ip}}\n", None, "template"),
            ("n1 ansible_user='{% if x %}a{% endif %}'\n", None, "template"),
            ("[a:children]\nb\nc\n[b]\nn1\n", Some("a"), "hosts:3: there is no section [c]"),
            ("[a]\nn1\n[b:vars]\nx=y\n", None, "hosts:3: there is no section [b]"),
            ("[a:children]\nb c\n", None, "hosts:2: a line of :children is"),
            ("[a b]\n", None, "hosts:1: a group's name"),
            ("[a:children]\nall\n", None, "a: all holds every group"),
            ("[a:children]\nb\n[b:children]\na\nc\n[c]\nn1\n", None, "holds itself"),
            ("n1:ssh\n", None, "hosts:1: \"n1:ssh\" is no host"),
            ("n1:2:3\n", None, "hosts:1: \"n1:2:3\" is no host"),
            ("n1#x\n", None, "hosts:1: \"n1#x\" is no host"),
            ("[::1]:0\n", None, "hosts:1: \"[::1]:0\" is no host"),
            ("n1:22 ansible_port=23\n", None, "hosts:1: n1:22 and ansible_port differ"),
            (r#"{"a": {"hosts": ["n1"]}, "a": {}}"#, None, "a is there twice"),
            (
                r#"{"_meta": {"hostvars": {"n1": {"ansible_port": 1, "ansible_port": 2}}}}"#,
                None,
                "_meta.hostvars.n1.ansible_port is there twice",
            ),
            (r#"{"_meta": {"hostvars": [1]}}"#, None, "hostvars is no object"),
            (r#"{"a": {"hosts": ["n1"], "var": {}}}"#, None, "a: a group has hosts, children"),
            ("[a:children]\na\n", Some("a"), "holds itself"),
            ("n1\n[a]\nn2\n", Some("b"), "there is no group b; there are: a"),
            ("", None, "names no host"),
            ("all:\n  hosts:\n", None, "YAML isn't read"),
            ("{\"a\": ", None, "EOF"),
        ] {
            let message =
                hosts(text, "hosts", group, LoginFlags::default()).unwrap_err().to_string();
            assert!(message.contains(error), "{text:?}: {message}");
        }
    }
}
