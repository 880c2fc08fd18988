//! The arguments of bundled commands that need a shell permission, and references to blobs.
use crate::fixtures::{BUNDLED, command_with, from_json};
use quorate_contract::{Argument, ArgumentKind, Manifest, Permission};
use quorate_fleet::{BlobReference, needs_shell, takes_file};
use quorate_spec::CommandRoles;
use serde_json::{Value, json};
use std::collections::BTreeSet;

const SCRIPTS: [&str; 7] = [
    include_str!("../../../../../plugins/scripts/cleanup.sh"),
    include_str!("../../../../../plugins/scripts/clear-snapshots.sh"),
    include_str!("../../../../../plugins/scripts/compact.sh"),
    include_str!("../../../../../plugins/scripts/flush.sh"),
    include_str!("../../../../../plugins/scripts/snapshot.sh"),
    include_str!("../../../../../plugins/scripts/status.sh"),
    include_str!("../../../../../plugins/scripts/upgradesstables.sh"),
];

/// The arguments that override a check against lost or outdated data, or against an outage.
const WITH_APPROVAL: &str = "\
    accept-data-loss accept-fewer-replicas accept-loss allow-clients allow-last allow-old-backup \
    allow-rack-change also-dead assume-stopped from-snapshot ignore-check no-repair-first \
    other-ring allow-counters ignore-names accept-old-transactions";

/// The arguments that one operator may give alone.
const WITHOUT_APPROVAL: &str = "\
    accept-incomplete action admin admin-password-from all all-rings all-sstables \
    allow-unknown-settings any-java apply argv await-mounts back bandwidth beside-auto-repair \
    canary cassandra-version check-space clients-are-local cluster-name command \
    compaction-parameters-json conf-dir config-script confirm days delete-machines disk-margin \
    download dry-run except exclude-table fail-when-busy fetch-script file finish from \
    accept-default-login encrypt-key-from \
    from-cluster full heap hung-after ignore-clients ignore-mounts ignore-startup-check in-dc \
    include-all include-twcs incremental install install-script intensity interpreter into \
    jmxterm-jar-location job-threads jobs json jvm keep-config keep-days keep-incomplete-days \
    even-if-down for keep-incomplete keep-within rack reason remove-file restore-file \
    keep-daily keep-monthly keep-weekly \
    keep-last keep-seeds keep-tags keyspace-name label link list loader major-compaction-flags \
    max-pending-compactions max-segments max-wait mode name new-host new-hosts new-machine \
    new-machines no-auth no-cleanup no-drain no-repair node num-tokens on-host only-dc only-rack \
    other-host-ids parallelism per-dc purge quick quiet-time reboot-command render \
    query require-rows \
    replication roles roll-back-after schema script seed seeds-per-dc segment-size segment-timeout \
    segments service set settle sha256 skip-corrupted skip-jvm-check skip-twcs soak-time source-dc \
    split-output sstable sstable-jobs sstables stall-after stop-compactions storage-mode store \
    stream table tag tarball tarball-url to tool transfers ttl unset upload validate wait-timeout \
    as recreate-tables roll-back snapshot whole wipe \
    arguments subcommand ask canary-soak \
    above attribute bean below ca cert dc factor format ignore issue min-requests min-rise \
    password-from repair-interval require-clients setting waive warn-before watch-clients window";

/// Returns the arguments of all bundled commands and scripts.
fn bundled_arguments() -> Vec<Argument> {
    let of_commands = BUNDLED.iter().flat_map(|command| &command.arguments);
    let lines = SCRIPTS.iter().flat_map(|script| script.lines());
    let of_scripts = lines.filter_map(|line| line.strip_prefix("# C* argument: ")).map(|header| {
        let header: Value = serde_json::from_str(header).unwrap();
        let name = header["option"].as_str().unwrap().trim_start_matches('-');
        let (default, roles) =
            (&header["default"], header.get("roles").cloned().unwrap_or(json!([])));
        json!({"name": name, "kind": "text", "help": "", "default": default, "roles": roles})
    });
    of_commands.cloned().chain(of_scripts.map(from_json)).collect()
}

/// Returns the roles of a command that declares them, and has only this argument.
fn declared(argument: &Argument) -> CommandRoles {
    CommandRoles::of(&Manifest { roles: Some(Vec::new()), ..command_with(json!([argument])) })
}

/// Returns the names of the arguments that take this value without a shell permission.
fn open_to(value: &str) -> String {
    let takes_text = |it: &Argument| it.kind == ArgumentKind::Text || takes_file(it);
    // The engine refuses a value that is not among the choices.
    let all = bundled_arguments().into_iter().filter(|argument| argument.choices.is_empty());
    let open = all.filter(|it| takes_text(it) && !needs_shell(&declared(it), it, value));
    Vec::from_iter(BTreeSet::from_iter(open.map(|it| it.name))).join(" ")
}

/// Add a new argument to one of the lists. For the first, declare `needs_approval` too.
#[test]
fn every_argument_is_classified_for_approvals() {
    for argument in bundled_arguments() {
        let is_in = |list: &str| list.split(' ').any(|name| name == argument.name);
        let needs_approval = declared(&argument).overrides_check(&argument);
        let listed = (is_in(WITH_APPROVAL), is_in(WITHOUT_APPROVAL));
        assert_eq!(listed, (needs_approval, !needs_approval), "--{}", argument.name);
    }
}

/// Before a name is added here, read how its command uses the value.
#[test]
fn only_reviewed_arguments_take_a_word() {
    let names = "accept-data-loss accept-fewer-replicas accept-loss action allow-clients also-dead \
                 as ask bandwidth cassandra-version days dc except exclude-table finish from heap \
                 ignore in-dc intensity keep-tags keyspace-name label node only-dc only-rack \
                 parallelism rack reason seed segment-size setting snapshot source-dc sstable \
                 storage-mode subcommand table tag to ttl waive";
    assert_eq!(open_to("reboot"), names);
    assert_eq!(open_to("shop.orders"), names);
    assert_eq!(open_to("2001:db8::1"), names);
    let added_by = |value| {
        let open = open_to(value);
        let added = open.split(' ').filter(|name| !names.split(' ').any(|it| it == *name));
        Vec::from_iter(added).join(" ")
    };
    assert_eq!(added_by("4"), "factor jobs new-machines");
    assert_eq!(open_to("3 dc=dc2 zones=a,b,c"), "ask new-machines reason");
    assert_eq!(open_to("shop=2"), "ask factor reason replication");
    for value in ["3 dc=$(a)", "3 zones=../a", "3 ssh=a", "a;b=2"] {
        assert_eq!(open_to(value), "ask reason", "{value}");
    }
    assert_eq!(added_by("yes"), "check-space dry-run include-all split-output stop-compactions");
}

/// The reason of a maintenance is free text. It reaches the nodes only percent-encoded. The
/// question of `wait` reaches no node.
#[test]
fn only_free_text_takes_a_path_or_shell_syntax() {
    let values = ["/bin/sh", "..", "a/../b", "-rf", "a b", "a;b", "a$(b)", "a`b`", "a\nb", "*", ""];
    for value in values {
        assert_eq!(open_to(value), "ask reason", "{value}");
    }
}

#[test]
fn kind_decides_before_the_name() {
    let needs = |kind: &str, key: &str| {
        let argument = json!({"name": "table", "kind": kind, "help": "", key: true});
        needs_shell(&CommandRoles::of_released("own"), &from_json(argument), "5")
    };
    assert!(needs("text", "program") && needs("text", "trailing") && needs("text", "new-hosts"));
    assert!(needs("file", "required") && needs("upload", "required"));
    assert!(["text", "flag", "integer", "duration"].iter().all(|kind| !needs(kind, "required")));
}

#[test]
fn undeclared_argument_needs_a_shell() {
    let command = command_with(json!([
        {"name": "only", "kind": "text", "help": "", "roles": ["identifier"]},
        {"name": "depth", "kind": "text", "help": "", "choices": ["num_tokens"]},
        {"name": "table", "kind": "text", "help": ""},
    ]));
    let roles = CommandRoles::of(&Manifest { roles: Some(Vec::new()), ..command.clone() });
    let needs = |index: usize, text| needs_shell(&roles, &command.arguments[index], text);
    assert_eq!([0, 1, 2].map(|index| needs(index, "num_tokens")), [false, false, true]);
    assert!(needs(0, "a;b") && needs(0, "/bin/sh"));
    assert_eq!(roles.effects().permissions(), [Permission::OperatorArguments].into());
}

#[test]
fn blob_reference_names_no_path() {
    let digest = "0f".repeat(32);
    let text = format!("{digest}/jvm.options:/etc/jvm.options:644");
    let (name, rest) = ("jvm.options", Some("/etc/jvm.options:644"));
    assert_eq!(BlobReference::parse(&text), Ok(BlobReference { digest: &digest, name, rest }));
    assert_eq!(BlobReference::parse(&format!("{digest}/a")).unwrap().rest, None);
    let names = ["", ".", "..", "../a", "a/b", "/a", "a\0", "..:x", &"a".repeat(201)];
    let digests = ["", "..", &digest[1..], &digest.to_uppercase(), &format!("/{digest}")];
    let bad_names = names.map(|name| format!("{digest}/{name}"));
    for text in digests.map(|it| format!("{it}/a")).iter().chain(&bad_names).chain([&digest]) {
        assert!(BlobReference::parse(text).is_err(), "{text}");
    }
}
