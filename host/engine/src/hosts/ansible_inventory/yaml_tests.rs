//! Tests of YAML inventories, from the text to the hosts.
use super::*;
use crate::session::client::tests::silent_caller;
use std::fs;

/// Each inventory, and what `ansible-inventory -i FILE --list` of ansible-core 2.19 prints for it.
const SAMPLES: [(&str, &str); 3] = [
    (include_str!("samples/groups.yml"), include_str!("samples/groups.json")),
    (include_str!("samples/anchors.yml"), include_str!("samples/anchors.json")),
    (include_str!("samples/values.yml"), include_str!("samples/values.json")),
];

fn hosts(text: &str) -> Result<Vec<InventoryHost>, EngineError> {
    Inventory::parse(text, "f")?.hosts(None, LoginFlags::default(), "f")
}

/// Lists the hosts of each group, with their settings.
fn describe(text: &str) -> Vec<String> {
    let inventory = Inventory::parse(text, "f").unwrap();
    let mut lines = Vec::new();
    let groups = inventory.groups.keys().map(String::as_str).chain([ALL_GROUP]);
    for group in groups.collect::<BTreeSet<_>>() {
        if inventory.members(Some(group)).is_err() {
            continue;
        }
        for host in inventory.hosts(Some(group), LoginFlags::default(), "f").unwrap() {
            let InventoryHost { name, node, host, user, port, refused, .. } = host;
            let hint = refused.map(|refusal| refusal.hint);
            lines.push(format!("{group} {name} {node:?} {host:?} {user:?} {port:?} {hint:?}"));
        }
    }
    lines
}

fn assert_refused(text: &str, expected: &str) {
    let message = hosts(text).unwrap_err().to_string();
    assert!(message.contains(expected), "{text:.200}: {message}");
    assert!(!message.contains("s3cret"), "{message}");
}

#[test]
fn samples_read_as_ansible_reads_them() {
    for (yaml, json) in SAMPLES {
        assert!(describe(yaml).len() > 10);
        assert_eq!(describe(yaml), describe(json));
    }
}

#[test]
fn line_endings_do_not_matter() {
    for (yaml, _) in SAMPLES {
        for ending in ["\r\n", "\r"] {
            assert_eq!(describe(&yaml.replace('\n', ending)), describe(yaml), "{ending:?}");
        }
    }
}

#[test]
fn format_is_recognised_by_content() {
    for text in [
        "all: # comment\n  hosts:\n    n1:\n",
        "\n# comment\n--- # comment\nall: {hosts: n1}\n...\n",
        "%YAML 1.1\n---\nall:\n  hosts: n1",
        "  'all' :\n    hosts:\n      n1:\n",
        "{all: {hosts: {n1: }}}",
        "{\n\t\"all\": {\"hosts\": {\"n1\": null}}\n}",
        "; hosts:\nn1\n",
        "[ring] # hosts:\nn1\n",
        "n1 note=a:\n",
    ] {
        let names: Vec<_> = hosts(text).unwrap().into_iter().map(|host| host.name).collect();
        assert_eq!(names, ["n1"], "{text}");
    }
    assert_eq!(hosts("fd00::\n").unwrap()[0].name, "fd00::");
}

#[test]
fn files_for_ansible_alone_get_the_list_hint() {
    for (text, expected) in [
        ("# EC2\nplugin: aws_ec2\nsecret_key: s3cret\n", "f:2: this file configures an inventory"),
        (r#"{"plugin": "aws_ec2"}"#, "f:1: this file configures an inventory"),
        ("$ANSIBLE_VAULT;1.1;AES256\n6162\n", "f:1: the file is encrypted"),
    ] {
        assert_refused(text, expected);
        assert_refused(text, "ansible-inventory -i FILE --list");
    }
}

#[test]
fn structural_mistakes_name_their_line() {
    for (text, expected) in [
        ("all:\n  host:\n    n1:\n", "f:2: unknown key \"host\" in group all; did you mean hosts?"),
        ("all: &a\n  Hosts: &b\n    n1:\n", "f:2: unknown key \"Hosts\""),
        ("all:\n  dc1:\n    hosts: n1\n", "f:2: unknown key \"dc1\""),
        ("all:\n  ansible_password: s3cret\n", "f:2: unknown key \"ansible_password\""),
        ("ansible_password: s3cret\n", "f:1: a group must be a mapping"),
        ("all:\n  hosts:\n    - n1\n", "f:2: hosts must be a mapping, found a list"),
        ("all:\n  hosts:\n    n1\n    n2\n", "f:2: hosts must be a mapping"),
        ("all:\n  hosts:\n    n1:\n    ansible_password: s3cret\n", "f:4: expected variables"),
        ("all:\n  hosts:\n    n1: ansible_password=s3cret\n", "f:3: expected variables"),
        ("all:\n  hosts:\n    n1 ansible_password=s3cret:\n", "f:3: invalid host"),
        ("all:\n  hosts:\n    ansible_password:s3cret\n", "f:2: invalid host"),
        ("all:\n  vars: ansible_password=s3cret\n", "f:2: expected variables"),
        ("all:\n  hosts:\n    n1:\n    vars:\n      a: b\n", "f:4: `vars:` is inside `hosts:`"),
        ("all:\n  hosts:\n    101:\n", "f:3: a host name must be a string"),
        ("no:\n  hosts: n1\n", "f:1: a group name must be a string"),
        ("all:\n  hosts:\n\u{a0}\u{a0}n1:\n", "f:3: a group name begins with white space"),
        ("all:\n  hosts:\n    n[9:1]:\n", "f:3: the range [9:1] runs backwards"),
        ("all:\n  hosts:\n    n1:22: {ansible_port: 23}\n", "f:3: n1:22 and ansible_port differ"),
        ("all:\n  hosts:\n    n1:\n    n1:\n", "f:4: duplicate key \"n1\", first on line 3"),
        ("all:\n  hosts: n1\n---\nall:\n", "f:3: a second YAML document"),
        ("- hosts: all\n  tasks: []\n", "f:1: not an inventory"),
        ("all:\n\thosts:\n\t\tn1:\n", "f:2: invalid YAML"),
        ("all:\n\thosts:\n\t\tn1:\n", "not tabs"),
        ("all:\n  vars:\n    a: b\n\thosts:\n", "not tabs"),
        ("all:\n  vars:\n    a: [\n    b]\n", "more than its key"),
        ("all:\n  vars:\n    a:\u{a0}b\n", "no-break spaces"),
        ("all:\n  hosts:\n    n[Y:b]:\n", "f:3: the range [Y:b] mixes upper and lower case"),
        ("all:\n  <<: s3cret\n", "f:2: << needs a mapping"),
        ("all: &a\n  children:\n    b: *a\n", "f:3: an alias is inside its own anchor"),
        ("a:\n  children:\n    a:\n", "the group a contains itself"),
        ("---\n", "no hosts found"),
    ] {
        assert_refused(text, expected);
    }
}

#[test]
fn wrong_values_name_their_line_but_no_secret() {
    for (variable, expected) in [
        ("ansible_port: s3cret", "n1: ansible_port must be a number from 1 to 65535"),
        ("ansible_ssh_port: 65536", "n1: ansible_ssh_port must be a number"),
        ("ansible_user: no", "n1: ansible_user must be a string or a number, not a boolean"),
        ("ansible_host: [s3cret]", "n1: ansible_host must be a string"),
        ("ansible_user: !vault s3cret", "n1: ansible_user is encrypted"),
        ("ansible_host: '{{ s3cret }}'", "n1: ansible_host is a Jinja template"),
        ("ansible_password: {{ s3cret }}", "a key must be a string"),
        ("ansible_password: !s3cret", "unsupported YAML tag"),
        ("ansible_password: *s3cret", "invalid YAML"),
        ("ansible_password: @s3cret", "invalid YAML: unexpected character\n"),
        ("ansible_password: 's3cret", "invalid YAML"),
        ("ansible_password: a: s3cret", "invalid YAML"),
    ] {
        let text = format!("all:\n  hosts: n1\n  vars:\n    {variable}\n");
        assert_refused(&text, &format!("f:4: {expected}"));
    }
}

#[test]
fn refusal_and_warning_have_the_line() {
    let text = "all:\n  hosts:\n    n1:\n      ansible_hots: a\n      ansible_password: s3cret\n";
    let refusal = hosts(text).unwrap().remove(0).refused.unwrap();
    assert_eq!(refusal.message, "ansible_password is not read from an inventory (line 5)");
    let inventory = Inventory::parse(text, "f").unwrap();
    assert_eq!(
        misspelled_variables::warnings(text, inventory.variable_lines()),
        [":4: the variable \"ansible_hots\" is ignored; did you mean ansible_host?"]
    );
}

#[test]
fn expansion_is_bounded() {
    let mut groups = "g0: &g0 {hosts: n1}\n".to_owned();
    let mut lists = "all:\n  hosts: n1\n  vars:\n    v0: &v0 [x]\n".to_owned();
    for level in 1..30 {
        let last = level - 1;
        groups += &format!(
            "g{level}: &g{level} {{children: {{a{level}: *g{last}, b{level}: *g{last}}}}}\n"
        );
        lists += &format!("    v{level}: &v{level} [*v{last}, *v{last}, *v{last}]\n");
    }
    assert_refused(&groups, "expands to more than 1000000 entries");
    // The values of variables are never expanded.
    assert_eq!(hosts(&lists).unwrap().len(), 1);
    let long = "x".repeat(100_000);
    assert_refused(
        &format!("all:\n  hosts:\n    n[1:9999]:\n      a: {long}\n"),
        "f:4: the inventory expands",
    );
}

#[test]
fn nesting_is_bounded() {
    assert_refused(&format!("all:\n  {}x", "- ".repeat(10_000)), "f:2: more than 100 levels");
    assert_refused(&format!("all: {}", "[".repeat(10_000)), "f:1: ");
    let mut chain = "v0: &v0 [x]\n".to_owned();
    for level in 1..200 {
        chain += &format!("v{level}: &v{level} [*v{}]\n", level - 1);
    }
    assert_refused(&chain, "more than 100 levels");
}

#[test]
fn file_is_read_with_its_host_vars() {
    let home = tempfile::tempdir().unwrap();
    let path = home.path().join("hosts.yml");
    fs::write(&path, "\u{feff}all:\n  hosts: n1\n").unwrap();
    let read_file = || read(&silent_caller(), &path, None, LoginFlags::default());
    assert_eq!(read_file().unwrap()[0].name, "n1");
    fs::create_dir(home.path().join("host_vars")).unwrap();
    fs::write(home.path().join("host_vars/n1.yml"), "ansible_port: 2222\n").unwrap();
    assert_eq!(read_file().unwrap()[0].port, Some(2222));
}
