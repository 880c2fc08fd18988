//! The classes of plans and of bundled commands, from which consent follows.
use crate::fixtures::*;
use quorate_contract::{Manifest, Permission};
use quorate_schedule::{Impact, Policy};
use quorate_spec::{CommandRoles, Consequence, Consequence::*, remove_ungranted_roles};
use serde_json::{Value, json};

fn bundled(name: &str) -> Manifest {
    BUNDLED.iter().find(|command| command.name == name).unwrap().clone()
}

fn class(command: &Manifest, arguments: &Value) -> Consequence {
    Consequence::before_plan(command, |name| arguments[name].as_str().map(str::to_owned))
}

#[test]
fn heaviest_stage_decides_the_class() {
    let stage = |impact: &str, planned: Value| {
        from_json(json!({
            "planned": planned, "named": null, "impact": impact, "strategy": "one",
            "unguarded": false, "gates": [], "dc-parallel": false, "stable-ms": 0,
        }))
    };
    for (impact, planned, expected) in [
        ("none", json!({}), AddsLoad),
        ("load", json!({}), AddsLoad),
        ("down", json!({}), StopsNodes),
        ("none", json!({"no-way-back": "files are gone"}), Irreversible),
        ("down", json!({"risks-data": true}), Irreversible),
        ("none", json!({"removes-backups": true}), Irreversible),
        ("load", json!({"change": {"kind": "join"}}), Irreversible),
        ("none", json!({"cluster-change": "delete"}), Irreversible),
    ] {
        let stages = vec![stage("none", json!({})), stage(impact, planned.clone())];
        let policy = Policy { stages, impact: Impact::None, ..Policy::default() };
        let found = Consequence::of(&CommandRoles::default(), |_| None, &policy);
        assert_eq!(found, expected, "{impact} {planned}");
        assert_eq!(found.needs_consent(), expected != AddsLoad);
        // A copy lifts only the command's role, and nothing that a stage declares.
        let copy = |name: &str| (name == "as").then(|| "shop.copy".to_owned());
        let roles = CommandRoles::of(&bundled("restore"));
        assert_eq!(Consequence::of(&roles, copy, &policy), expected);
    }
}

#[test]
fn bundled_commands_declare_their_class() {
    for name in ["remove-dc", "move-dc", "restore", "restore-node", "grow", "backups", "delete"] {
        assert_eq!(class(&bundled(name), &json!({})), Irreversible, "{name}");
    }
    for (name, arguments, expected) in [
        ("repair", json!({}), AddsLoad),
        ("restore", json!({"as": "shop.copy"}), AddsLoad),
        ("restart", json!({}), StopsNodes),
        ("configure", json!({"dry-run": "true"}), Reads),
        ("backups", json!({"action": "list"}), Reads),
        ("backups", json!({"action": "verify"}), AddsLoad),
        ("backups", json!({"action": "purge"}), Irreversible),
        ("backups", json!({"action": "purge", "dry-run": "true"}), Reads),
    ] {
        assert_eq!(class(&bundled(name), &arguments), expected, "{name} {arguments}");
    }
}

#[test]
fn only_the_claim_to_read_needs_a_grant() {
    let (mut backups, mut restore) = (bundled("backups"), bundled("restore"));
    assert!(
        CommandRoles::of(&backups)
            .effects()
            .scope(Permission::SkipConfirmation)
            .contains("action list")
    );
    remove_ungranted_roles(&mut backups);
    remove_ungranted_roles(&mut restore);
    assert_eq!(class(&backups, &json!({"action": "list"})), AddsLoad);
    assert_eq!(class(&backups, &json!({"action": "purge"})), Irreversible);
    assert_eq!(class(&restore, &json!({})), Irreversible);
}
