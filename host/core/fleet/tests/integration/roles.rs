//! The server decides by roles: a renamed command is treated like the bundled one, and a released
//! one as it was.
use crate::fixtures::*;
use quorate_contract::{Argument, ArgumentKind, ArgumentRole, Manifest, Permission};
use quorate_fleet::{Needs, Role, ScheduleSpec, TaskRequest, needs_shell};
use quorate_spec::{CommandRoles, legacy_names, remove_ungranted_roles};
use serde_json::{Value, json};

fn bundled(name: &str) -> &'static Manifest {
    BUNDLED.iter().find(|command| command.name == name).unwrap()
}

/// Returns the command as a release without roles described it.
fn released(command: &Manifest) -> Manifest {
    // These have always had roles.
    if ["advise", "drift", "replication", "tls"].contains(&command.name.as_str()) {
        return command.clone();
    }
    let mut old = Manifest { roles: None, heal_through: None, ..command.clone() };
    // This last argument of the commands that add hosts came after the roles.
    old.arguments.pop_if(|argument| argument.name == "ignore-names");
    for argument in &mut old.arguments {
        (argument.roles, argument.scheduled_default) = (Vec::new(), None);
        argument.needs_approval &= !legacy_names::OVERRIDES.contains(&argument.name.as_str());
    }
    old
}

/// Returns all decisions about a request with one argument.
fn decisions(command: &Manifest, argument: &Argument) -> Value {
    let roles = CommandRoles::of(command);
    let cluster = cluster_spec(json!({"service": "s", "conf-dir": "c", "store": "b"}));
    let (name, is_flag) = (&argument.name, argument.kind == ArgumentKind::Flag);
    let value = if is_flag { json!(true) } else { json!("n1") };
    let request: TaskRequest =
        from_json(json!({"command": command.name, "arguments": {name: value}}));
    let change = from_json(json!({
        "kind": "assassinate", "dead": "n1", "also-dead": ["n1"], "accept-loss": ["n1"],
        "allow-rack-change": true,
    }));
    let shell = ["word", "shop=2", "3 dc=a", "a;b"].map(|text| needs_shell(&roles, argument, text));
    json!({
        "shell": shell,
        "approvals": request.declared_risks(command).len(),
        "risks": request.planned_risks(&cluster, &roles, &change, |key, name| key == name),
        "saved": cluster.saved_argument(&command.name, &roles, name),
        "never-saved": roles.argument_has(name, ArgumentRole::NeverSaved),
        "scheduled": request.scheduled_defaults(&cluster, command).len(),
        "backup": roles.is_full_backup(|given| given == name),
        "heal-through": roles.heal_through,
    })
}

/// The arguments in `with_shell` differ in one way: once converted, each value needs a shell.
fn assert_same_decisions(convert: fn(&Manifest) -> Manifest, with_shell: &[&str]) {
    for command in BUNDLED.iter() {
        assert!(command.roles.is_some(), "{}", command.name);
        let other = convert(command);
        for (own, others) in command.arguments.iter().zip(&other.arguments) {
            let flag = format!("{} --{}", command.name, own.name);
            let mut expected = decisions(command, own);
            if with_shell.contains(&flag.as_str()) {
                expected["shell"] = json!([true, true, true, true]);
            }
            assert_eq!(expected, decisions(&other, others), "{flag}");
        }
    }
}

#[test]
fn renamed_commands_get_the_same_decisions() {
    assert_same_decisions(renamed, &[]);
}

#[test]
fn released_commands_get_the_same_decisions() {
    // No release gave these arguments a meaning, so their names alone allow nothing.
    assert_same_decisions(
        released,
        &[
            "create --cassandra-version",
            "restore-cluster --cassandra-version",
            "node-stop --reason",
            "nodetool --subcommand",
            "repair --rack",
            "restore --as",
            "restore --snapshot",
            "wait --ask",
        ],
    );
}

#[test]
fn arguments_from_libraries_need_no_new_grant() {
    let mut rebuilt = Manifest { roles: None, ..bundled("remove-node").clone() };
    let borrowed = rebuilt.arguments.iter_mut().find(|argument| argument.name == "also-dead");
    borrowed.unwrap().name = "gone".into();
    rebuilt.arguments.push(from_json(json!({"name": "ignore-check", "kind": "text", "help": ""})));
    let roles = CommandRoles::of(&rebuilt);
    assert_eq!(roles, CommandRoles::of(&released(&rebuilt)));
    assert!(roles.effects().permissions().is_empty());
    assert_eq!(rebuilt.arguments.iter().filter(|own| roles.ignores_role_of(own)).count(), 1);
    assert!(roles.overrides_check(rebuilt.arguments.last().unwrap()));
    let needed = |name| CommandRoles::of(bundled(name)).effects().permissions();
    assert!(needed("restart").is_empty() && needed("grow").contains(&Permission::ExceptionFlags));
}

#[test]
fn names_need_an_approval_only_without_roles() {
    let flags = |declares_roles| {
        let given =
            json!({"accept-loss": ["shop"], "assume-stopped": true, "allow-rack-change": false});
        let request = from_json(json!({"command": "own", "arguments": given}));
        let new = submission("a", request, Needs { declares_roles, ..LIGHT });
        let mut tasks = fleet_of(&["a"]).submit(&token("ann", Role::Operator), new, START).unwrap();
        tasks.remove(0).approvals.missing().cloned().map(|approval| approval.flags.join(" "))
    };
    assert_eq!((flags(false), flags(true)), (Some("--accept-loss --assume-stopped".into()), None));
}

#[test]
fn scheduled_default_needs_its_argument_and_yields_to_saved_values() {
    let mut cluster = cluster_spec(json!({}));
    let added = |cluster: &_, command: &Manifest| {
        json!(request("repair").scheduled_defaults(cluster, command))
    };
    assert_eq!(added(&cluster, bundled("repair")), json!([["skip-twcs", true]]));
    let script = Manifest { name: "repair".into(), ..command_with(json!([])) };
    assert_eq!(added(&cluster, &script), json!([]));
    cluster.arguments.insert("repair".into(), from_json(json!({"skip-twcs": false})));
    assert_eq!(added(&cluster, bundled("repair")), json!([]));
}

#[test]
fn role_and_not_name_sets_the_backup_deadline() {
    let has_deadline = |command: Manifest| {
        let mut fleet = fleet_of(&["a"]);
        let spec = ScheduleSpec { request: request(&command.name), ..backup_schedule("@daily") };
        let checked = (spec, LIGHT, Some(CommandRoles::of(&command)));
        fleet.apply(&fleet.save_schedule(&admin(), "s", checked, START).unwrap(), START);
        fleet.backup_deadline(&fleet.clusters["a"], None).is_some()
    };
    assert!(has_deadline(renamed(bundled("backup"))));
    assert!(!has_deadline(Manifest { name: "backup".into(), ..bundled("restart").clone() }));
}

#[test]
fn only_a_scheduled_drill_sets_the_drill_deadline() {
    for (action, expected) in [("drill", Some(START + 26 * HOUR)), ("verify", None)] {
        let mut fleet = fleet_of(&["a", "b"]);
        let request = from_json(json!({"command": "own", "arguments": {"action": action}}));
        let spec = ScheduleSpec { request, ..backup_schedule("0 2 * * *") };
        let checked = (spec, LIGHT, Some(CommandRoles::of(bundled("backups"))));
        fleet.apply(&fleet.save_schedule(&admin(), "s", checked, START).unwrap(), START);
        let deadlines = ["a", "b"].map(|name| fleet.drill_deadline(&fleet.clusters[name], None));
        assert_eq!(deadlines, [expected, None]);
    }
}

#[test]
fn script_keeps_every_check_and_relaxes_none() {
    for command in BUNDLED.iter() {
        let (plugin, mut script) = (renamed(command), renamed(command));
        remove_ungranted_roles(&mut script);
        assert_eq!(
            CommandRoles::of(&script).effects().permissions(),
            [].into(),
            "{}",
            command.name
        );
        for (own, granted) in script.arguments.iter().zip(&plugin.arguments) {
            for key in ["approvals", "saved", "never-saved"] {
                assert_eq!(decisions(&script, own)[key], decisions(&plugin, granted)[key]);
            }
        }
    }
    // Only `rack` has a role that needs a grant, and that its name does not imply.
    let mut repair = bundled("repair").clone();
    assert!(remove_ungranted_roles(&mut repair.clone()));
    repair.arguments.retain(|argument| argument.name != "rack");
    assert!(!remove_ungranted_roles(&mut repair));
}

/// The roles that need no grant of their own, with the reason. Those of arguments begin with `--`.
const WITHOUT_GRANT: [(&str, &str); 14] = [
    ("reboots-machine", "It only adds a refusal. The screen shows it, and its loss is a change."),
    ("irreversible --makes-copy", "A plugin could leave out both. The screen shows their effects."),
    ("replaces-data changes-configuration", "The deed needs an import. The screen shows them."),
    ("repair", "It gives a warning and a share of a server's tasks; reports need a grant."),
    ("health-check", "It can only hold a job, in stages without impact. The screen shows it."),
    ("--service --conf-dir --store", "The value is the operator's, and using it needs an import."),
    ("--store-key", "A manifest with it is invalid without the permission `remote-secrets`."),
    ("--keyspaces --narrows-scope --excluded-tables", "They only make a job count for less."),
    ("--never-saved --json-output --attribute-value", "They relax no check."),
    ("--dead-node --new-host --chooses-seeds", "The cluster names its commands for self-healing."),
    ("--saved-name --cluster-name --settings --source-cluster", "The operator gives the value."),
    ("--admin --admin-password --no-auth", "They apply to a new cluster, which the screen shows."),
    ("--confirmation --asks-to-continue", "The operator still has to answer."),
    ("--purges-data --deletes-machines", "They add to a question; the deed needs an import."),
];

#[test]
fn every_role_has_a_grant_or_a_reason() {
    let schema = include_str!("../../../../../wit/schema/contract.schema.json");
    let schema: Value = serde_json::from_str(schema).unwrap();
    let mut without_grant = Vec::new();
    for (kind, prefix) in [("CommandRole", ""), ("ArgumentRole", "--")] {
        for variant in schema["$defs"][kind]["oneOf"].as_array().unwrap() {
            let role = variant["const"].as_str().unwrap();
            let (own, of_argument) =
                if prefix.is_empty() { (vec![role], vec![]) } else { (vec![], vec![role]) };
            let arguments =
                json!([{"name": "a", "kind": "text", "help": "", "roles": of_argument}]);
            let command =
                Manifest { roles: Some(from_json(json!(own))), ..command_with(arguments) };
            if CommandRoles::of(&command).effects().permissions().is_empty() {
                without_grant.push(format!("{prefix}{role}"));
            }
        }
    }
    let mut explained =
        Vec::from_iter(WITHOUT_GRANT.iter().flat_map(|(roles, _)| roles.split(' ')));
    without_grant.sort();
    explained.sort();
    assert_eq!(without_grant, explained, "give the role a grant in effects.rs, or a reason here");
}
