//! Decides whether a command line changes anything, and on which clusters. A verb that is not
//! listed here counts as a change.
use super::line::CQL_VERB;
use crate::{command_catalog::CommandCatalog, manifest_flags::arg_id, node_commands::command_at};
use clap::ArgMatches;
use quorate_contract::{ArgumentRole, ClusterChange};
use quorate_spec::{CommandRoles, Consequence, NO_CLUSTER, is_read_only_cql};

/// A way in which a line names clusters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Subject {
    /// The value of `-c`: a name, or labels.
    Cluster(String),
    /// Nodes that were named without a cluster.
    Hosts(Vec<String>),
    /// Nodes in a file, which may belong to any cluster.
    HostFile,
    Job(String),
    Schedule(String),
    Finding(String),
    AllClusters,
}

/// The consequence of a line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Effect {
    Read,
    /// It holds work back. In an emergency, no question may delay that.
    Halt,
    /// It changes the clusters of these subjects, or something that belongs to no cluster.
    Change(Vec<Subject>),
}

/// A parsed command line.
pub(super) struct Call<'a> {
    /// The verb and its subcommands.
    pub(super) path: Vec<&'a str>,
    /// The arguments of the last of them.
    pub(super) matches: &'a ArgMatches,
}

impl<'a> Call<'a> {
    pub(super) fn new(mut matches: &'a ArgMatches) -> Self {
        let mut path = Vec::new();
        while let Some((name, inner)) = matches.subcommand() {
            path.push(name);
            matches = inner;
        }
        Self { path, matches }
    }

    pub(super) fn texts(&self, id: &str) -> Vec<String> {
        let values = self.matches.try_get_raw(id).ok().flatten().into_iter().flatten();
        values.map(|value| value.to_string_lossy().into_owned()).collect()
    }

    fn is_on(&self, id: &str) -> bool {
        self.texts(id).last().is_some_and(|value| ["true", "yes"].contains(&value.as_str()))
    }

    /// Returns `true` if the verb is a plugin, a script or `par`, and so has a plan.
    pub(super) fn is_command(&self, commands: &CommandCatalog) -> bool {
        self.path == ["par"] || command_at(&self.path, &commands.manifests).is_some()
    }

    fn creates_cluster(&self, commands: &CommandCatalog) -> bool {
        let ([name] | ["plan", name]) = self.path[..] else { return false };
        commands.find(name).is_some_and(|it| it.cluster_change == Some(ClusterChange::Create))
    }

    /// Returns `true` if the command deletes a cluster, and the line lacks its confirmation.
    pub(super) fn is_unconfirmed_deletion(&self, commands: &CommandCatalog) -> bool {
        let Some(command) = commands.find(self.path[0]) else { return false };
        let is_missing = |name: &str| self.texts(&arg_id(name)).is_empty();
        command.cluster_change == Some(ClusterChange::Delete)
            && CommandRoles::of(command)
                .argument(ArgumentRole::Confirmation)
                .is_some_and(is_missing)
    }

    /// Returns `false` if the line names its cluster in some way, or creates one.
    pub(super) fn uses_selected_cluster(&self, commands: &CommandCatalog) -> bool {
        let names_job = self.path == ["machines", "list"] && !self.texts("job").is_empty();
        self.texts("cluster").is_empty() && !names_job && !self.creates_cluster(commands)
    }

    /// Returns the cluster of `-c`, or else the selected one, or else the hosts.
    pub(super) fn targets(&self, selected: Option<&str>) -> Vec<Subject> {
        let cluster = self.texts("cluster").pop().or(selected.map(str::to_owned));
        let has_file = ["host_file", "inventory"].iter().any(|id| !self.texts(id).is_empty());
        vec![match cluster.filter(|name| name != NO_CLUSTER) {
            Some(name) => Subject::Cluster(name),
            None if has_file => Subject::HostFile,
            None => Subject::Hosts([self.texts("seed_host"), self.texts("host")].concat()),
        }]
    }

    /// Returns `true` if the command declares that it only reads with these flags. Without the
    /// grant for that, it cannot be loaded.
    fn is_reading_command(&self, commands: &CommandCatalog) -> bool {
        let value = |name: &str| self.texts(&arg_id(name)).pop();
        let command = commands.find(self.path[0]);
        command
            .is_some_and(|command| Consequence::before_plan(command, value) == Consequence::Reads)
    }

    /// Returns the effect. `statement` is that of `cql`. For `schedule add`, the caller adds the
    /// targets of the scheduled command.
    pub(super) fn effect(
        &self,
        commands: &CommandCatalog,
        selected: Option<&str>,
        statement: Option<&str>,
    ) -> Effect {
        let change_of = |id: &str, subject: fn(String) -> Subject| {
            Effect::Change(self.texts(id).into_iter().map(subject).collect())
        };
        if self.is_command(commands) {
            return match self.is_on("dry_run") || self.is_reading_command(commands) {
                true => Effect::Read,
                false if self.creates_cluster(commands) => Effect::Change(Vec::new()),
                false => Effect::Change(self.targets(selected)),
            };
        }
        match self.path[..] {
            ["plan", ..]
            | ["jobs" | "show" | "watch" | "logs" | "explain" | "topology" | "doctor" | "health"]
            | ["queue" | "audit" | "completions" | "man" | "demo"]
            | ["audit", "verify"]
            | ["token", "people"]
            | ["findings"]
            | ["findings", "show"]
            | ["check-in", "list" | "script"]
            | ["check-in", "token", "list"]
            | ["cluster", "template", "list" | "show"]
            | ["machines" | "server", "list"]
            | ["server", "alarms"]
            | ["repairs", "status"]
            | ["runbook", "show"]
            | ["node", "show" | "log"]
            | ["cluster" | "schedule" | "token" | "plugin", "list" | "show" | "info" | "why"] => {
                Effect::Read
            }
            [CQL_VERB] if statement.is_some_and(is_read_only_cql) => Effect::Read,
            ["pause" | "stop"] | ["findings", "decline"] | ["runbook", "cancel"] => Effect::Halt,
            ["runbook", "start"] if self.is_on("dry_run") => Effect::Read,
            ["runbook", "continue"] => Effect::Change(vec![Subject::AllClusters]),
            ["findings", "accept"] => change_of("finding", Subject::Finding),
            ["findings", "reset"] if self.texts("name").is_empty() => {
                Effect::Change(vec![Subject::AllClusters])
            }
            ["findings", "reset"] => change_of("name", Subject::Cluster),
            ["check-in", "forget"] | ["check-in", "token", "revoke"] => Effect::Change(Vec::new()),
            ["continue" | "resume" | "set" | "skip" | "cancel"]
            | ["jobs", "export"]
            | ["machines", "delete"] => change_of("job", Subject::Job),
            ["queue", "front" | "approve"] | ["findings", "dismiss"] => {
                change_of("task", Subject::Job)
            }
            ["cluster", "add" | "set" | "remove" | "waive"] => change_of("name", Subject::Cluster),
            ["schedule", "add" | "run" | "pause" | "resume" | "consent" | "remove"] => {
                change_of("name", Subject::Schedule)
            }
            ["token" | "plugin" | "server", _]
            | ["cluster", "template", _]
            | ["jobs", "import"]
            | ["audit", "archive"]
            | ["cleanup-jobs" | "serve" | "login" | "logout"] => Effect::Change(Vec::new()),
            _ => Effect::Change(self.targets(selected)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{args::Cli, command_line::with_commands, invoked_name::ProgramName};
    use clap::{Command, CommandFactory};

    fn bundled() -> CommandCatalog {
        let manifests = crate::bundled_manifests().unwrap();
        CommandCatalog { manifests, unusable: Vec::new() }
    }

    fn effect(commands: &CommandCatalog, line: &str) -> Effect {
        let tree = with_commands(Cli::command(), ProgramName::Quorate, commands);
        let tree = tree.subcommand(Command::new("future"));
        let matches = tree.try_get_matches_from(format!("quorate {line}").split(' ')).unwrap();
        Call::new(&matches).effect(commands, Some("used"), None)
    }

    #[test]
    fn changes_name_their_clusters() {
        let commands = bundled();
        for (line, subject) in [
            ("restart", Subject::Cluster("used".into())),
            ("backups purge --tag t", Subject::Cluster("used".into())),
            ("future", Subject::Cluster("used".into())),
            ("node stop a", Subject::Cluster("used".into())),
            ("flush -cenv=prod", Subject::Cluster("env=prod".into())),
            ("par --cluster=a true", Subject::Cluster("a".into())),
            ("clear-snapshots --dry-run no", Subject::Cluster("used".into())),
            ("run -c none --host a,b -- x", Subject::Hosts(vec!["a".into(), "b".into()])),
            ("flush -c none --inventory i", Subject::HostFile),
            ("suspend --end", Subject::Cluster("used".into())),
            ("cluster set a --unset labels.env", Subject::Cluster("a".into())),
            ("skip k1 n1", Subject::Job("k1".into())),
            ("machines delete --job k1", Subject::Job("k1".into())),
            ("queue approve k1", Subject::Job("k1".into())),
            ("schedule run s", Subject::Schedule("s".into())),
            ("findings accept f1", Subject::Finding("f1".into())),
            ("findings dismiss k1", Subject::Job("k1".into())),
            ("findings reset", Subject::AllClusters),
        ] {
            assert_eq!(effect(&commands, line), Effect::Change(vec![subject]), "{line}");
        }
        assert_eq!(effect(&commands, "stop k1"), Effect::Halt);
    }

    #[test]
    fn only_declared_calls_count_as_reading() {
        let mut commands = bundled();
        for line in [
            "status",
            "plan restart",
            "restart --dry-run",
            "configure --dry-run",
            "clear-snapshots --dry-run",
            "backup --list",
            "backups list",
            "backups purge --keep-last 1 --dry-run",
            "node show",
            "node log a",
            "machines list",
            "server alarms",
            "cluster show a",
        ] {
            assert_eq!(effect(&commands, line), Effect::Read, "{line}");
        }
        assert_ne!(effect(&commands, "backup"), Effect::Read);
        commands.manifests.iter_mut().for_each(|manifest| manifest.roles = None);
        assert_ne!(effect(&commands, "status"), Effect::Read);
    }
}
