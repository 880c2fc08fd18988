//! Join tokens, the answers to check-ins, and whose host keys count.
use crate::{fixtures::*, healing_world::*};
use quorate_fleet::{
    KeyUse, MachineCredentials, MachineReport,
    MachineRole::{Known, Moved, New, Replacement, Stranger},
    Record, Role,
};
use quorate_schedule::LoginResult;

impl World {
    /// Returns the host key that logins of cluster 0 would use for one of its hosts.
    fn key_at(&self, host: usize) -> Option<String> {
        Some(self.fleet.machine_at("c0", &address(0, host))?.report.host_keys.concat())
    }
}

#[test]
fn join_token_is_limited_in_uses_and_time() {
    let mut world = World::new(1);
    let try_as = |world: &mut World, credentials: &MachineCredentials| {
        world.check_in_with(credentials, report("a", "10.0.0.9", false)).map_err(|it| it.code)
    };
    assert_eq!(try_as(&mut world, &credentials("a", 7)), Err("wrong-token"));
    let own_key = MachineCredentials { token_digest: None, ..credentials("a", 0) };
    assert_eq!(try_as(&mut world, &own_key), Err("unknown-machine"));
    for (host, machine) in [(9, "a"), (9, "a"), (10, "b"), (11, "c"), (12, "d")] {
        assert_eq!(world.check_in(machine, host, false), New);
    }
    assert_eq!(try_as(&mut world, &credentials("e", 0)), Err("used-token"));
    world.pass(DAY);
    assert_eq!(try_as(&mut world, &credentials("e", 0)), Err("expired-token"));
    assert_eq!(try_as(&mut world, &own_key), Ok(New));
}

#[test]
fn unchanged_report_writes_nothing() {
    let mut world = World::new(1);
    world.check_in("a", 1, true);
    let again =
        world.fleet.check_in(&credentials("a", 0), report("a", "10.0.0.1", true), START + DAY);
    assert_eq!(again, Ok((Known, None)));
}

#[test]
fn machine_is_new_then_known_then_moved_then_stranger() {
    let mut world = World::new(1);
    assert_eq!([false, true].map(|has_data| world.check_in("a", 9, has_data)), [New; 2]);
    world.set_ring(0, &[1, 2, 3, 9]);
    assert_eq!(world.check_in("a", 9, true), Known);
    assert_eq!(world.check_in("a", 10, true), Moved);
    assert_eq!([9, 10].map(|host| world.key_at(host)), [(); 2].map(|()| Some(host_key("a"))));
    world.set_ring(0, &[1, 2, 3]);
    assert_eq!(world.check_in("a", 10, true), Stranger);
    assert_eq!(world.check_in("a", 10, false), New);
}

#[test]
fn unknown_machine_with_data_is_a_stranger() {
    let mut world = World::new(1);
    assert_eq!((world.check_in("a", 9, true), world.key_at(9)), (Stranger, None));
}

#[test]
fn replacement_needs_a_dead_node_in_its_rack() {
    let mut world = World::new(1);
    world.fail(0, 2);
    assert_eq!(world.check_in("a", 9, false), New);
    world.fail(0, 1);
    assert_eq!(world.check_in("a", 9, false), Replacement);
    let own = || report("a", "10.0.0.9", false);
    for unplaced in [
        MachineReport { rack: String::new(), ..own() },
        MachineReport { data_center: "dc1".into(), ..own() },
    ] {
        assert_eq!(world.check_in_with(&credentials("a", 0), unplaced), Ok(New));
    }
}

#[test]
fn check_in_never_replaces_the_key_of_a_member() {
    let mut world = World::new(1);
    world.check_in("a", 9, false);
    assert_eq!(world.check_in("b", 9, false), Stranger);
    // It becomes a member without another check-in.
    world.set_ring(0, &[1, 2, 9]);
    assert_eq!([true, false].map(|has_data| world.check_in("b", 9, has_data)), [Stranger; 2]);
    world.check_in_with(&credentials("a", 0), report("changed", "10.0.0.9", true)).unwrap();
    assert_eq!(world.check_in("c", 1, true), Known);
    assert_eq!(world.check_in("c", 9, true), Moved);
    world.fail(0, 9);
    assert_eq!(world.check_in("b", 9, false), Replacement);
    assert_eq!(world.key_at(9), Some(host_key("a")));
    assert_eq!((world.check_in("d", 2, false), world.key_at(2)), (Stranger, None));
}

#[test]
fn check_in_never_gives_a_key_to_another_clusters_node() {
    let mut world = World::new(2);
    let answer = world.check_in_with(&credentials("a", 0), report("a", "10.0.1.1", false));
    assert_eq!(answer, Ok(Stranger));
    assert_eq!(["c0", "c1"].map(|it| world.fleet.machine_at(it, "10.0.1.1")), [None; 2]);
    world.check_in("b", 9, false);
    assert_eq!(world.fleet.machine_at("c1", "10.0.0.9"), None);
}

#[test]
fn address_of_a_departed_node_is_free_again() {
    let mut world = World::new(1);
    world.check_in("a", 6, true);
    world.set_ring(0, &[1, 2, 3]);
    assert_eq!(world.key_at(6), Some(host_key("a")));
    assert_eq!((world.check_in("b", 6, false), world.key_at(6)), (New, Some(host_key("b"))));
}

#[test]
fn only_an_admin_approves_new_keys_at_a_dead_nodes_address() {
    let (mut world, mut evidence) = (World::new(1), dead(0, 1));
    details(&mut evidence).login = LoginResult::WrongHostKey("changed".into());
    world.check_in("a", 1, true);
    world.fail(0, 1);
    assert_eq!(world.check_in("b", 1, false), Replacement);
    assert_eq!(world.read_for(HOUR, 0, &evidence), None);
    let refused = world.fleet.accept(&token("ann", Role::Operator), "f1", world.now);
    assert_eq!((refused.unwrap_err().code, world.key_at(1)), ("admin-needed", Some(host_key("a"))));
    world.apply(world.fleet.accept(&admin(), "f1", world.now).unwrap());
    // The login works with the new keys.
    details(&mut evidence).login = LoginResult::Answered(EMPTY);
    let (review, task) = (world.review(0, Ok(evidence)), world.fleet.tasks.keys().next().unwrap());
    assert_eq!(world.fleet.confirm(task, &review, world.now), []);
    let key_use = |it: &World| it.fleet.machine_at("c0", "10.0.0.1").unwrap().key_use;
    assert_eq!((world.key_at(1), key_use(&world)), (Some(host_key("b")), KeyUse::Approved));
    assert_eq!((world.check_in("a", 1, true), world.key_at(1)), (Stranger, Some(host_key("b"))));
    world.set_ring(0, &[2, 3]);
    assert_eq!(key_use(&world), KeyUse::IfUnknown);
}

#[test]
fn approval_covers_only_the_shown_keys_at_the_shown_address() {
    let (mut world, mut evidence) = (World::new(1), dead(0, 1));
    details(&mut evidence).login = LoginResult::WrongHostKey("changed".into());
    world.fail(0, 1);
    world.check_in("b", 1, false);
    world.read_for(HOUR, 0, &evidence);
    for changed in [report("b", &address(0, 2), false), report("other", &address(0, 1), false)] {
        world.check_in_with(&credentials("b", 0), changed).unwrap();
        assert_eq!(world.fleet.accept(&admin(), "f1", world.now).unwrap_err().code, "wrong-state");
    }
    world.check_in("b", 1, false);
    world.apply(world.fleet.accept(&admin(), "f1", world.now).unwrap());
    world.check_in("b", 9, false);
    assert_eq!(world.fleet.machine_at("c0", "10.0.0.9").unwrap().key_use, KeyUse::IfUnknown);
}

#[test]
fn rejects_unusable_addresses_keys_and_names() {
    let good = || report("a", "10.0.0.9", false);
    let at = |address: &str| MachineReport { addresses: vec![address.parse().unwrap()], ..good() };
    let with_key = |key: &str| MachineReport { host_keys: vec![key.into()], ..good() };
    for (key, report) in [
        ("addresses", at("127.0.0.1")),
        ("addresses", at("::ffff:127.0.0.1")),
        ("addresses", at("169.254.0.9")),
        ("addresses", MachineReport { addresses: Vec::new(), ..good() }),
        ("host_keys", with_key("ssh-ed25519 AAAA\n* ssh-rsa AAAA")),
        ("host_keys", with_key("@cert-authority AAAA")),
        ("rack", MachineReport { rack: "r1\u{1b}[2J".into(), ..good() }),
    ] {
        let refusal = World::new(1).check_in_with(&credentials("a", 0), report).unwrap_err();
        assert!(refusal.message.starts_with(key), "{refusal}");
    }
}

#[test]
fn removed_cluster_takes_its_tokens_and_machines_along() {
    let mut world = World::new(1);
    world.check_in("a", 9, false);
    world.apply([Record::ClusterRemoved { cluster: name(0) }]);
    assert_eq!(world.fleet.check_ins, Default::default());
}

#[test]
fn spare_gets_the_kind_of_address_that_members_have() {
    for (member, expected) in
        [("54.0.0.1", "203.0.113.9"), ("192.168.0.1", "10.0.0.9"), ("2001:db8::1", "2001:db8::9")]
    {
        let mut world = World::new(1);
        world.set_ring(0, &[1]);
        world.fleet.clusters.get_mut("c0").unwrap().nodes[0].address = member.into();
        let addresses = ["10.0.0.9", "203.0.113.9", "2001:db8::9"].map(|it| it.parse().unwrap());
        let all = MachineReport { addresses: addresses.into(), ..report("a", "10.0.0.9", false) };
        assert_eq!(world.check_in_with(&credentials("a", 0), all), Ok(New));
        assert!(world.fleet.machine_at("c0", expected).is_some(), "{member}");
    }
}
