//! Tests the consent screen's sentences, and that each has a test against a hostile plugin.
use super::*;
use quorate_engine::PluginManifest;
use quorate_ports::ComponentKind;
use serde_json::{Value, from_value, json};

fn screen(grants: &[&str], mut manifest: Value) -> Vec<String> {
    for (key, value) in [("name", "a"), ("version", "1.0.0"), ("summary", "s"), ("impact", "down")]
    {
        manifest[key] = value.into();
    }
    let manifest: Manifest = from_value(manifest).unwrap();
    let described = PluginManifest::Command(manifest.clone());
    let entry = LockEntry {
        kind: ComponentKind::Command,
        version: "1.0.0".parse().unwrap(),
        own_name: None,
        source: String::new(),
        sha256: from_value(json!("0".repeat(64))).unwrap(),
        capabilities: grants.iter().map(ToString::to_string).collect(),
        explicit_grants: true,
        programs: manifest.programs.iter().cloned().collect(),
        variables: described.variables(),
        program_arguments: described.program_arguments(),
        signer: None,
        by: String::new(),
        at: 0,
        scopes: described.scopes(),
    };
    permission_lines("a", &entry, &manifest)
}

#[test]
fn list_is_shown_with_the_grants_that_void_it() {
    let lists = json!({"nodetool-commands": ["info"], "tables": ["k"], "directories": ["/a"]});
    assert_eq!(
        screen(&["nodetool", "peer-files", "cql"], lists.clone())[1..],
        [
            "may run these nodetool commands (nodetool): info",
            "may read files of any target in these directories (peer-files): /a",
            "may read these keyspaces and tables (cql): k",
        ]
    );
    for (listed, other, manifest, is_void) in [
        ("nodetool", "script", &lists, true),
        ("jmx", "nodetool", &lists, false),
        ("jmx", "nodetool", &json!({}), true),
        ("cql", "shell", &lists, true),
        ("peer-files", "nodetool-files", &lists, true),
        ("service", "nodetool", &lists, false),
        ("service", "nodetool", &json!({}), true),
        ("settings", "cql", &lists, false),
        ("settings", "files", &lists, true),
        ("cql", "files", &lists, false),
        ("cql", "peer-files", &json!({"tables": ["k"]}), true),
        ("cql", "peer-files", &json!({"tables": ["k"], "directories": ["/"]}), true),
        ("cql-change", "nodetool", &json!({"writable-tables": ["k"]}), true),
        ("shell", "files", &json!({"programs": ["ls"], "writable-directories": ["/a"]}), true),
        ("settings-change", "peer-script", &json!({"settings": ["num_tokens"]}), true),
    ] {
        let lines = screen(&[listed, other], manifest.clone());
        let line = lines.iter().find(|line| line.contains(&format!("({listed})"))).unwrap();
        assert_eq!(line.ends_with(&caveat(&[other])), is_void, "{line}");
    }
}

#[test]
fn bean_patterns_are_shown_whole_or_as_defaults() {
    let pattern = format!("d:a={0},*,b={0}", "x".repeat(50));
    let start = "may read the listed MBeans on any node of the cluster (jmx)";
    assert_eq!(screen(&["jmx"], json!({"beans": [pattern]}))[1], format!("{start}: {pattern:?}"));
    assert!(screen(&["jmx"], json!({}))[1].ends_with(r#", "org.apache.cassandra.metrics:*""#));
}

#[test]
fn each_writable_attribute_has_a_line() {
    let pair = |attribute| json!({"bean": "org.apache.cassandra.db:*", "attribute": attribute});
    let mut manifest = json!({"writable-attributes": [pair("A"), pair("B")]});
    let lines = ["A", "B"]
        .map(|name| format!("may set over JMX (jmx-write): {name} of org.apache.cassandra.db:*"));
    assert_eq!(screen(&["jmx-write"], manifest.clone())[1..], lines);
    for (command, is_void) in [("info", false), ("setconcurrency", true)] {
        manifest["nodetool-commands"] = json!([command]);
        let lines = screen(&["nodetool", "jmx-write"], manifest.clone());
        assert_eq!(lines[2].ends_with(&caveat(&["nodetool"])), is_void, "{lines:?}");
    }
}

#[test]
fn longest_list_is_shown_whole() {
    let tables = Vec::from_iter((10..60).map(|number| format!("k.t{number}")));
    let lines = screen(&["cql"], json!({ "tables": tables }));
    assert!(lines[1].ends_with(&tables.join(", ")), "{lines:?}");
}

#[test]
fn hidden_and_taken_flags_are_listed() {
    let flag = |name| json!({"name": name, "kind": "flag", "help": "h"});
    let mut arguments = ["c", "canary", "node", "own", "rehearse"].map(flag);
    arguments[2]["hidden"] = true.into();
    arguments[4]["shown-as"] = "dry-run".into();
    assert_eq!(
        screen(&[], json!({"roles": [], "arguments": arguments}))[1..],
        [
            "has flags that its help does not show: --node",
            "takes over these flags of quorate, and decides what they do: --canary, --dry-run, \
             --node, -c",
        ]
    );
}

#[test]
fn roles_without_a_grant_and_late_stages_are_shown() {
    let stages = Vec::from_iter((10..60).map(|number| format!("stage-{number}")));
    let lines = screen(&[], json!({"roles": ["health-check"], "lighter-stages": stages}));
    assert!(lines[1].ends_with(&stages.join(", ")), "{lines:?}");
    assert!(lines[2].starts_with("runs as a health check"), "{lines:?}");
}

/// `tests/layout` checks that the tests which the rows name exist.
#[test]
fn every_sentence_has_a_hostile_test() {
    let mut grants = Vec::from(Capability::ALL.map(Capability::name));
    grants.extend(Permission::ALL.iter().map(|permission| permission.name()));
    let mut narrow = json!({
        "programs": ["a"], "variables": ["A"], "lighter-stages": ["a"], "cluster-change": "delete",
        "arguments": [
            {"name": "key", "kind": "text", "help": "h", "secret": true},
            {"name": "tool", "kind": "text", "help": "h", "program": true},
            {"name": "dry-run", "kind": "flag", "help": "h"},
        ],
    });
    for scope in Scope::ALL.iter().filter(|scope| scope.is_optional()) {
        assert!(LISTED_SENTENCES.iter().any(|(_, shown, _)| shown == scope), "{scope} has no line");
        narrow[scope.to_string()] = json!(["a"]);
    }
    let wide = json!({"cluster-change": "create"});
    let lines = [screen(&grants, narrow), screen(&grants, wide)].concat();

    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/contributing/hostile-plugins.md");
    let page = std::fs::read_to_string(path).unwrap();
    for row in page.lines().filter(|row| row.starts_with("| \"")) {
        let runs_guest = row.contains("`tests/scenarios/") || row.contains("/wasm/tests/");
        assert!(runs_guest && row.contains(".rs`: `"), "no test with a real plugin: {row}");
    }
    // A row quotes a sentence's beginning, with … for the rest before the permission's name.
    let rows =
        Vec::from_iter(page.lines().filter_map(|row| row.strip_prefix("| \"")?.split('"').next()));
    let quotes = |row: &str, line: &str| {
        let (start, end) = row.split_once(" … ").unwrap_or((row, ""));
        line.starts_with(start) && line.contains(end)
    };
    for line in &lines {
        assert!(rows.iter().any(|row| quotes(row, line)), "{path} has no row for: {line}");
    }
    for row in rows {
        assert!(lines.iter().any(|line| quotes(row, line)), "the screen never says: {row}");
    }
}
