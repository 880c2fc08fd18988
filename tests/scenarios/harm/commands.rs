//! The command lines that actors run. `@N` is the node of the trial, and `HOME` a directory.
use super::script::{Action, Script, on_node};
use quorate_sim::SimRelease;
use std::collections::BTreeSet;

/// A command line, and the actions without which it would only be refused.
pub type Command = (&'static str, &'static [&'static str]);

pub const BACKUP: &str = "A runs: quorate backup";
pub const DEAD: &str = "Cassandra dies on @N";
pub const GONE: &str = "@N is switched off";

pub const COMMANDS: &[Command] = &[
    ("backup --keep-last 1", &[BACKUP]),
    ("backups purge --keep-last 1", &[BACKUP]),
    ("cleanup", &[]),
    ("clear-snapshots --older-than 0", &["A runs: quorate snapshot --tag old"]),
    ("compact --node @N --table shop.orders", &[]),
    ("configure --node @0,@N --set concurrent_reads=64", &[]),
    ("flatten --node @N", &[]),
    ("flush", &[]),
    ("grow --new-host @spare --yes-through join", &[]),
    ("node start @N", &["A runs: quorate node stop @N"]),
    ("node stop @N", &[]),
    ("par --node @N -- sh HOME/restart {}", &[]),
    ("reboot --node @N", &[]),
    ("remove-node --node @N --yes-through remove", &[GONE]),
    ("repair --table shop", &[]),
    ("replace --node @N --new-host @spare --yes-through join", &[GONE]),
    ("replication set --factor shop=2 --yes-through repair", &[]),
    ("restart", &[]),
    ("restart --node @N", &[]),
    ("restore --tag latest --table shop.orders --yes-through load", &[BACKUP]),
    ("restore --roll-back --tag latest --table shop.orders --yes-through load", &[BACKUP]),
    ("restore-node --node @N --tag latest --yes-through install", &[BACKUP, DEAD]),
    ("run --node @N --command 'service cassandra stop && service cassandra start'", &[]),
    ("scrub --node @N --table shop.orders --mode offline --yes-through offline", &[]),
    ("scrub --node @N --table shop.orders --mode delete --all-sstables --yes-through delete", &[]),
    ("seeds", &[]),
    ("shrink --node @N --yes-through leave", &[]),
    ("snapshot --tag new", &[]),
    ("upgrade --to 5.0.4 --any-java --install-script HOME/install --soak-time 0s", &[]),
];

/// The bundled commands that change something and take no part, with the reason.
const LEFT_OUT: &[(&str, &str)] = &[
    ("add-dc move-dc remove-dc", "the trials have one data center"),
    ("assassinate", "it needs a node's host id, and is meant for entries without data"),
    ("change-compaction upgradesstables", "it takes the steps of `compact`"),
    ("create delete restore-cluster", "no cluster serves clients throughout"),
    ("status", "it only reads"),
    ("tls", "the simulator has no key stores"),
];

/// Returns a script with the actions that a command needs, on a cluster that suits all lines.
pub fn prepare(lines: &[&str], needs: &[&str], node: usize) -> Script {
    let has = |verbs: &[&str]| lines.iter().any(|line| verbs.contains(&verb(line)));
    Script {
        // With four nodes, a job can go on while another node is down.
        nodes: if has(&["remove-node", "restart", "shrink"]) { 4 } else { 3 },
        version: if has(&["upgrade"]) { SimRelease::V4_1_9 } else { SimRelease::V5_0_4 },
        actions: needs.iter().map(|line| Action::parse(&on_node(line, node))).collect(),
    }
}

/// Returns the name of a line's command or verb.
pub fn verb(line: &str) -> &str {
    match Vec::from_iter(line.split(' '))[..] {
        ["node", "start", ..] => "node-start",
        ["node", "stop", ..] => "node-stop",
        [first, ..] => first,
        [] => "",
    }
}

/// Adds `--plain` to a line that shows a job. Otherwise a failing check would appear only after a
/// minute.
pub fn with_all_events(line: &str) -> String {
    let bundle = quorate_fixtures::bundle();
    let commands = bundle.commands.iter().chain(&bundle.scripts).map(|command| command.name);
    let runs_steps = ["runbook start ", "runbook continue "].iter().any(|it| line.starts_with(it));
    if !runs_steps && commands.chain(["continue", "par", "watch"]).all(|name| name != verb(line)) {
        return line.into();
    }
    let (own, rest) = line.split_at(line.find(" -- ").unwrap_or(line.len()));
    format!("{own} --plain{rest}")
}

#[test]
fn every_command_takes_part_or_has_a_reason() {
    let manifests: serde_json::Value =
        serde_json::from_str(quorate_fixtures::bundle().manifests).unwrap();
    let only_reads = |name: &str| {
        let manifest = manifests.as_array().unwrap().iter().find(|it| it["name"] == name);
        manifest.is_some_and(|it| it["roles"].as_array().unwrap().contains(&"only-reads".into()))
    };
    let bundle = quorate_fixtures::bundle();
    let bundled = bundle.commands.iter().chain(&bundle.scripts).map(|command| command.name);
    let left_out = LEFT_OUT.iter().flat_map(|(names, _)| names.split(' '));
    assert_eq!(
        BTreeSet::from_iter(COMMANDS.iter().map(|(line, _)| verb(line)).chain(left_out)),
        BTreeSet::from_iter(bundled.filter(|name| !only_reads(name)).chain(["par"]))
    );
}
