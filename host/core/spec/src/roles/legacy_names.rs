//! The names by which released versions recognised commands and arguments. They apply only to
//! plugins that declare no roles, and to the journals and server records of those versions.
//!
//! Add no name here: a new command or argument declares its role.
use quorate_contract::{Argument, ArgumentKind, ArgumentRole, CommandRole, Remedy};
use std::collections::{BTreeMap, BTreeSet};

/// The names that stand for each role, with spaces between them.
const ARGUMENTS: [(ArgumentRole, &str); 27] = [
    (ArgumentRole::Service, "service"),
    (ArgumentRole::ConfDir, "conf-dir"),
    (ArgumentRole::Store, "store"),
    (
        ArgumentRole::Identifier,
        "accept-data-loss accept-fewer-replicas accept-loss action allow-clients also-dead apply \
         bandwidth except exclude-table finish from heap in-dc intensity keep-tags keyspace-name \
         label loader mode node only-dc only-rack parallelism seed segment-size source-dc sstable \
         storage-mode table tag to ttl",
    ),
    (ArgumentRole::ReplicationFactor, "replication"),
    (ArgumentRole::NewMachines, "new-machines"),
    (ArgumentRole::Keyspaces, "keyspace-name"),
    (ArgumentRole::NarrowsScope, "table list"),
    (ArgumentRole::ExcludedTables, "exclude-table"),
    (ArgumentRole::JsonOutput, "json"),
    (ArgumentRole::AcceptLoss, "accept-loss"),
    (ArgumentRole::AcceptFewerReplicas, "accept-fewer-replicas"),
    (ArgumentRole::AcceptDataLoss, "accept-data-loss"),
    (ArgumentRole::AlsoDead, "also-dead"),
    (ArgumentRole::AllowRackChange, "allow-rack-change"),
    (ArgumentRole::DeadNode, "node"),
    (ArgumentRole::NewHost, "new-host"),
    (ArgumentRole::ChoosesSeeds, "seed per-dc"),
    (ArgumentRole::SavedName, "name"),
    (ArgumentRole::ClusterName, "cluster-name"),
    (ArgumentRole::Settings, "set"),
    (ArgumentRole::Admin, "admin"),
    (ArgumentRole::AdminPassword, "admin-password-from"),
    (ArgumentRole::NoAuth, "no-auth"),
    (ArgumentRole::Confirmation, "confirm"),
    (ArgumentRole::PurgesData, "purge"),
    (ArgumentRole::DeletesMachines, "delete-machines"),
];

/// The further role in a command that deletes a cluster.
const IN_DELETION: (ArgumentRole, &str) =
    (ArgumentRole::NeverSaved, "delete-machines ignore-clients purge");

/// The arguments that need an approval on a server without `needs-approval`.
pub const OVERRIDES: [&str; 8] = [
    "accept-data-loss",
    "accept-fewer-replicas",
    "accept-loss",
    "allow-clients",
    "allow-rack-change",
    "also-dead",
    "assume-stopped",
    "ignore-check",
];

/// Returns the role that a command's name stands for.
pub fn command_role(command: &str) -> Option<CommandRole> {
    match command {
        "backup" => Some(CommandRole::Backup),
        "reboot" => Some(CommandRole::RebootsMachine),
        "repair" => Some(CommandRole::Repair),
        _ => None,
    }
}

/// Returns the first name of a role, or the empty text if it has none.
pub fn usual_name(role: ArgumentRole) -> &'static str {
    names_of(role).next().unwrap_or_default()
}

fn names_of(role: ArgumentRole) -> impl Iterator<Item = &'static str> {
    let rows = ARGUMENTS.iter().filter(move |(known, _)| *known == role);
    rows.flat_map(|(_, names)| names.split(' '))
}

pub(super) fn has_role(argument: &str, role: ArgumentRole) -> bool {
    names_of(role).any(|name| name == argument)
}

pub(super) fn argument_roles(is_deletion: bool) -> BTreeMap<String, BTreeSet<ArgumentRole>> {
    let mut roles = BTreeMap::<String, BTreeSet<ArgumentRole>>::new();
    for (role, names) in ARGUMENTS.into_iter().chain(is_deletion.then_some(IN_DELETION)) {
        for name in names.split(' ') {
            roles.entry(name.into()).or_default().insert(role);
        }
    }
    roles
}

pub(super) fn heal_through(command: &str) -> Option<&'static str> {
    (command == "replace").then_some("join")
}

/// Returns `true` if a schedule turns this flag on.
pub fn is_on_when_scheduled(command: &str, argument: &Argument) -> bool {
    command == "repair" && argument.name == "skip-twcs" && argument.kind == ArgumentKind::Flag
}

/// Returns `true` if the scheduled tasks of a command are too routine to be shown in the shell.
pub fn is_routine(command: &str) -> bool {
    command == "status"
}

/// Returns `true` if an argument suggests that its command uses a provider.
pub fn suggests_provider(argument: &Argument) -> bool {
    argument.name.contains("machine")
}

/// Returns the remedy that a released plugin or journal states in a failure's message.
pub fn remedy(code: &str, message: &str) -> Option<Remedy> {
    let first_clause = message.split([':', ';']).next().unwrap_or_default();
    match code {
        "rolled-back" if first_clause.ends_with(", healthy") => Some(Remedy::CorrectChange),
        "refused" if message.contains("start a new job") => Some(Remedy::CorrectArgument),
        _ => message.ends_with(": start a new job").then_some(Remedy::NewJob),
    }
}

/// Returns the flag with which a released plugin's refusal begins, and the value that it quotes.
pub fn argument_at_fault(message: &str) -> Option<(&str, Option<&str>)> {
    let (name, rest) = message.strip_prefix("--")?.split_once([' ', ':'])?;
    let value = match name {
        "set" => rest.split([' ', ':']).next(),
        "new-machines" => rest.split('"').nth(1),
        _ => None,
    };
    Some((name, value))
}

/// Returns the clause with which a released command's summary names its product, `LABEL-JOB`.
pub fn product<'a>(job: &str, summary: &'a str) -> Option<&'a str> {
    let suffix = format!("-{job}");
    // A path on one node is no product of the whole job.
    let is_product = |word: &str| word.ends_with(&suffix) && !word.contains('/');
    summary.split(": ").next().filter(|clause| clause.split(' ').any(is_product))
}
