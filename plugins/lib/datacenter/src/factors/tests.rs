use super::*;
use quorate_membership::testing::ring;

/// Creates a keyspace from `dc1=3 dc2=1`, or from `replication_factor=3`.
fn keyspace(name: &str, options: &str) -> Replication {
    let is_simple = options.starts_with("replication_factor");
    let pairs = options.split(' ').map(|it| it.split_once('=').unwrap());
    Replication {
        keyspace: name.into(),
        class: if is_simple { "SimpleStrategy" } else { "NetworkTopologyStrategy" }.into(),
        options: pairs.map(|(key, value)| (key.into(), value.into())).collect(),
        durable_writes: true,
    }
}

#[test]
fn system_auth_is_converted_only_if_no_replica_moves() {
    let convert = |rows: &[&str], factor: u32, has_logins| {
        let auth = keyspace(AUTH, &format!("replication_factor={factor}"));
        convert_system(&auth, &Vec::from_iter(&ring(rows)), has_logins)
    };
    let racks = ["UN a r1", "UN a r1", "UN a r2"];
    assert_eq!(convert(&racks, 1, true), Ok(keyspace(AUTH, "a=1")));
    assert_eq!(convert(&racks, 5, true), Ok(keyspace(AUTH, "a=3")));
    assert_eq!(convert(&["UN a"; 3], 2, true), Ok(keyspace(AUTH, "a=2")));
    assert!(convert(&racks, 2, true).unwrap_err().contains("'a': '3'}` and the repair again"));
    assert!(convert(&["UN a", "UN b"], 1, true).is_err());
    assert_eq!(convert(&racks, 2, false).unwrap().simple_factor(), Some(2));
}

#[test]
fn new_data_center_copies_the_source_factor() {
    let sizes = Sizes::from([("a", 3), ("b", 3), ("new", 2)]);
    let add = |name, old, chosen| with_added(&keyspace(name, old), ("a", "new"), chosen, &sizes);
    for (name, old, chosen, new) in [
        ("k", "a=2 b=3", None, "a=2 b=3 new=2"),
        ("k", "b=3", None, "b=3"),
        ("k", "a=3 new=1", None, "a=3 new=1"),
        ("k", "a=3", Some(2), "a=3 new=2"),
        ("k", "a=3/1", Some(0), "a=3/1"),
        (AUTH, "a=3", None, "a=3 new=2"),
        (AUTH, "b=3", None, "b=3 new=1"),
    ] {
        assert_eq!(add(name, old, chosen), Ok(keyspace(name, new)));
    }
    for (old, text) in [("a=3", "k=2"), ("a=2/1", "transient"), ("a=1 x=1", "'a': '1'}`")] {
        assert!(add("k", old, None).unwrap_err().contains(text), "{old}");
    }
    assert!(add("k", "x=3", Some(2)).unwrap_err().contains("correct their names"));
}

#[test]
fn empty_role_replicas_are_never_a_quorum() {
    let sizes = Sizes::from([("a", 3), ("b", 3), ("new", 3)]);
    let add = |name, old| with_added(&keyspace(name, old), ("a", "new"), Some(3), &sizes);
    assert!(add(AUTH, "a=2").unwrap_err().contains("--replication system_auth=2"));
    assert_eq!(add(AUTH, "a=2 b=1"), Ok(keyspace(AUTH, "a=2 b=1 new=3")));
    assert_eq!(add(AUTH, "a=1 new=3"), Ok(keyspace(AUTH, "a=1 new=3")));
    assert_eq!(add("k", "a=1"), Ok(keyspace("k", "a=1 new=3")));
}

#[test]
fn removal_counts_only_replicas_that_exist() {
    let sizes = Sizes::from([("a", 3), ("b", 2)]);
    let remove = |old, accepts| with_removed(&keyspace("k", old), "a", accepts, &sizes);
    assert!(remove("a=3 b=3", false).unwrap_err().contains("only 2 elsewhere"));
    assert_eq!(remove("a=3 b=3", true), Ok(keyspace("k", "b=3")));
    let refusal = remove("a=3 b=0", true).unwrap_err();
    assert!(refusal.contains("no replica outside a") && refusal.ends_with("k=2 --dc b`"));
    assert_eq!(remove("a=0 b=1", false), Ok(keyspace("k", "b=1")));
}

#[test]
fn logins_keep_a_quorum_after_the_last_leave() {
    for kept in 1..6 {
        let sizes = Sizes::from([("a", 5), ("b", kept)]);
        let new = with_removed(&keyspace(AUTH, &format!("a=5 b={kept}")), "a", false, &sizes);
        let new = new.unwrap();
        assert!(new.options.contains_key("a") && (new.factor("a") + kept) / 2 < kept, "{new:?}");
        assert_eq!(with_removed(&new, "a", false, &sizes), Ok(new));
    }
}
