//! Tests of reading an Ansible inventory.
use super::*;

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
        ("[a\n", None, "hosts:1: invalid range"),
        ("[a:b]\n", None, "hosts:1: invalid section"),
        ("\n[a]\nn1 x\n", None, "hosts:3: expected NAME=VALUE after"),
        ("n1 a='b\n", None, "hosts:1: unclosed quote"),
        ("n[1:]\n", None, "hosts:1: invalid range"),
        ("n[1:999]x[1:999]\n", None, "hosts:1: the range [1:999] gives more than"),
        ("n[9:1]\n", None, "hosts:1: the range [9:1] runs backwards"),
        ("n[1:2]-[c:a]\n", None, "hosts:1: the range [c:a] runs backwards"),
        ("n[1:1000000]\n", None, "hosts:1: the range [1:1000000] gives more than 10000 hosts"),
        ("[a:vars]\nx\n", None, "hosts:2: expected NAME=VALUE"),
        (r#"{"a": {"hosts": [1]}}"#, None, "a: hosts must be a list of names"),
        (r#"{"a": "n1"}"#, None, "a: a group must be an object or a list"),
        (
            r#"{"a": ["n1"], "_meta": {"hostvars": {"n1": {"ansible_host": {"x": 1}}}}}"#,
            None,
            "n1: ansible_host must be a string or a number",
        ),
        (
            r#"{"a": ["n1"], "_meta": {"hostvars": {"n1": {"ansible_port": true}}}}"#,
            None,
            "n1: ansible_port must be a string or a number",
        ),
        ("n1 ansible_port=0\n", None, "hosts:1: n1: ansible_port must be a number"),
        ("n1 ansible_host={{ip}}\n", None, "template"),
        ("n1 ansible_user='{% if x %}a{% endif %}'\n", None, "template"),
        ("[a:children]\nb\nc\n[b]\nn1\n", Some("a"), "hosts:3: there is no section [c]"),
        ("[a]\nn1\n[b:vars]\nx=y\n", None, "hosts:3: there is no section [b]"),
        ("[a:children]\nb c\n", None, "hosts:2: expected one group name"),
        ("[a b]\n", None, "hosts:1: a group name"),
        ("[a:children]\nall\n", None, "a: the group all cannot be a child"),
        ("[a:children]\nb\n[b:children]\na\nc\n[c]\nn1\n", None, "contains itself"),
        ("n1:ssh\n", None, "hosts:1: invalid host"),
        ("n1:2:3\n", None, "hosts:1: invalid host"),
        ("n1#x\n", None, "hosts:1: invalid host"),
        ("[::1]:0\n", None, "hosts:1: invalid host"),
        ("n1:22 ansible_port=23\n", None, "hosts:1: n1:22 and ansible_port differ"),
        (r#"{"a": {"hosts": ["n1"]}, "a": {}}"#, None, "duplicate key a"),
        (
            r#"{"_meta": {"hostvars": {"n1": {"ansible_port": 1, "ansible_port": 2}}}}"#,
            None,
            "duplicate key _meta.hostvars.n1.ansible_port",
        ),
        (r#"{"_meta": {"hostvars": [1]}}"#, None, "hostvars must be an object"),
        (r#"{"a": {"hosts": ["n1"], "var": {}}}"#, None, "a: a group may only have"),
        ("[a:children]\na\n", Some("a"), "contains itself"),
        ("n1\n[a]\nn2\n", Some("b"), "there is no group b; the groups are: a"),
        ("", None, "no hosts found"),
        ("ansible_password=x\n", None, "hosts:1: invalid host"),
        ("{\"a\": ", None, "EOF"),
    ] {
        let message = hosts(text, "hosts", group, LoginFlags::default()).unwrap_err().to_string();
        assert!(message.contains(error), "{text:?}: {message}");
    }
}

#[test]
fn carriage_return_alone_ends_a_line() {
    let read = |text: &str| hosts(text, "f", None, LoginFlags::default()).unwrap();
    assert_eq!(read(&INI.replace('\n', "\r")), read(INI));
}
