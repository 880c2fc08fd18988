//! The lists that narrow a plugin's capabilities.
use quorate_journal::{Scope, Scopes};
use serde_json::{from_value, json};

#[test]
fn read_only_list_allows_no_write() {
    let manifest = json!({
        "name": "a", "version": "1.0.0", "summary": "s", "impact": "none",
        "tables": ["k"], "writable-directories": ["/a"],
    });
    let expected = json!({
        "tables": ["k"], "writable-tables": [],
        "directories": ["/a"], "writable-directories": ["/a"],
    });
    assert_eq!(json!(Scopes::of(&serde_json::from_str(&manifest.to_string()).unwrap())), expected);
}

#[test]
fn default_beans_are_only_metrics_and_memory() {
    let written = Scopes::default().with_defaults(&["jmx".into()].into());
    assert!(
        !written.is_empty() && Scopes::default().with_defaults(&["cql".into()].into()).is_empty()
    );
    for scopes in [Scopes::EMPTY, &written] {
        let allows = |bean| scopes.allows(Scope::Beans, bean);
        assert!(allows("org.apache.cassandra.metrics:type=Storage,name=Load"));
        assert!(allows("java.lang:name=G1 Old Generation,type=GarbageCollector"));
        assert!(!allows("java.lang:type=Runtime") && !allows("java.lang:*"));
        assert!(!allows("org.apache.cassandra.db:type=StorageService"));
    }
}

#[test]
fn entries_have_one_plain_form() {
    for (key, valid, invalid) in [
        ("nodetool-commands", "repair_admin", "|-h|repair -pr"),
        ("tables", "k|K.t_1", "|k.|k.*|a.b.c|\"k\""),
        ("beans", "d:*|*:a=b c,*", "|d|d.*|d:a=1,"),
        ("directories", "/|/a/|/a.d/b", "|a|/a/../b|//|/a, /b|/a/*|/a\n"),
    ] {
        let check = |entry| from_value::<Scopes>(json!({ key: [entry] })).unwrap().validate();
        valid.split('|').for_each(|entry| check(entry).unwrap());
        for entry in invalid.split('|') {
            assert!(check(entry).unwrap_err().to_string().contains(key), "{entry}");
        }
    }
}
