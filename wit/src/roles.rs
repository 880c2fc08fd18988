//! The roles by which the host recognises a command and its arguments, whatever their names are.
use serde::{Deserialize, Serialize};

/// A fact about a whole command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum CommandRole {
    /// It reboots its nodes' machines, so the host refuses the machine that it runs on.
    RebootsMachine,
    /// It leaves its nodes down. The host marks each as in maintenance before its run, and verifies
    /// that the other nodes see it down. Needs the grant `begin-maintenance`.
    BeginsMaintenance,
    /// It may start a node that is in maintenance. The host removes the mark after a run succeeds.
    /// Needs the grant `end-maintenance`.
    EndsMaintenance,
    /// It backs up its targets, so its schedules set the deadline of the backup alarm. Needs the
    /// grant `report-backups`.
    Backup,
    /// It changes nothing, so the shell asks no question. Needs the grant `skip-confirmation`.
    OnlyReads,
    /// Its work cannot be undone, unless an argument says that it only reads. A protected cluster
    /// asks for consent. Unlike a stage's `no-way-back`, this does not stop the job.
    Irreversible,
    /// It tests a restore on its new hosts, which are its only targets and never join the ring. Its
    /// schedules set the deadline of the drill alarm. Needs the grant `report-backups`.
    Drill,
    /// It repairs tables, so a server warns if its schedules are too far apart for their
    /// `gc_grace_seconds`.
    Repair,
    /// It judges the health of its nodes and changes nothing, so `--gate` can name it.
    HealthCheck,
    /// A stage with `risks-data` gives its only node other data, so the host starts that node
    /// although a data directory is empty.
    ReplacesData,
    /// It writes the files for the next start and judges them itself, so the host does not refuse a
    /// stop for a fault in the present ones.
    ChangesConfiguration,
}

/// The meaning of an argument to the host.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum ArgumentRole {
    /// The command line that stops and starts Cassandra. It gets the cluster's saved `service`.
    Service,
    /// The directory of `cassandra.yaml`. It gets the cluster's saved `conf-dir`.
    ConfDir,
    /// The place of backups. It gets the cluster's saved `store`.
    Store,
    /// A name, and never a program or a path. On a server, a plain word or an address then needs no
    /// `--allow-shell`. Needs the grant `operator-arguments`.
    Identifier,
    /// `KEYSPACE=NUMBER`, treated like an identifier.
    ReplicationFactor,
    /// `COUNT [dc=NAME] [zones=A,B]` for the provider, treated like an identifier.
    NewMachines,
    /// The keyspaces to work on. This also narrows the scope.
    Keyspaces,
    /// With it, the command leaves out some data, so a backup is not complete.
    NarrowsScope,
    /// Its values are tables that a repair leaves out, each as `TABLE` or `KEYSPACE.TABLE`.
    ExcludedTables,
    /// With it, the command changes nothing. Needs the grant `skip-confirmation`.
    OnlyReads,
    /// A cluster cannot save a value for it.
    NeverSaved,
    /// The flag that `--output json` sets in a command with `report`.
    JsonOutput,
    /// The keyspaces that the plan may list in `accept-loss`. Like the next four, it needs the
    /// grant `exception-flags`, and an approval on a server.
    AcceptLoss,
    /// The keyspaces that the plan may list in `accept-fewer-replicas`.
    AcceptFewerReplicas,
    /// The node that the plan may assassinate.
    AcceptDataLoss,
    /// The nodes that the plan may list in `also-dead`.
    AlsoDead,
    /// The flag with which the plan may set `allow-rack-change`.
    AllowRackChange,
    /// The node to replace. Self-healing fills it in.
    DeadNode,
    /// One line of `new-hosts`. Self-healing and a cluster's description fill it in.
    NewHost,
    /// It chooses the seeds. If a cluster saves it, self-healing wants no seed in every rack.
    ChoosesSeeds,
    /// The name under which a new cluster is saved.
    SavedName,
    /// Cassandra's `cluster_name`, for a job that has no ring to read it from.
    ClusterName,
    /// `KEY=VALUE` for the `cassandra.yaml` of a new cluster. Its description fills it in.
    Settings,
    /// The superuser of a new cluster, which becomes its saved CQL login.
    Admin,
    /// The password of that superuser. The host makes one if none is given.
    AdminPassword,
    /// The flag with which a new cluster has no logins, so the host makes no password.
    NoAuth,
    /// The name of the cluster to delete, as the operator typed it. It is never saved.
    Confirmation,
    /// The flag with which a deletion removes the data for good.
    PurgesData,
    /// With this flag, a terminal asks before an irreversible stage, and then continues the job.
    AsksToContinue,
    /// The flag with which the command deletes machines.
    DeletesMachines,
    /// The reason in a maintenance mark, and never a program or a path. On a server, any text then
    /// needs no `--allow-shell`. Needs the grant `operator-arguments`.
    MaintenanceReason,
    /// The duration after which a maintenance is overdue. Needs the grant `begin-maintenance`.
    MaintenanceTime,
    /// The secret key of the store. With the cluster's saved `store`, it gets the saved
    /// `encrypt-key-from`. Needs the permission `remote-secrets`.
    StoreKey,
    /// A text that names a new place for the command's result. With it, the command's role
    /// `irreversible` does not apply, and the stages alone decide the job's effect.
    MakesCopy,
    /// The `cluster_name` of the cluster whose backup a new cluster gets. On a server, a request
    /// names a cluster in its token's scope, and the server fills in its `cluster_name`.
    SourceCluster,
    /// The value that the command gives its attributes through `jmx-write`. The same command with
    /// their old value undoes the job, so `show` prints that line.
    AttributeValue,
}
