//! A test at compile time: released types keep the shapes on which plugins' source relies.
//!
//! Plugins name every field of these structs, match these enums without a wildcard, and implement
//! these traits. If this crate does not build, neither do they. Do not change an entry then: put
//! the addition into a new type or trait. `docs/reference/compatibility.md` names the types that
//! may grow. The fields of a tuple are listed by their positions.
use quorate_sdk::*;
use serde_json::Value;
use std::collections::BTreeMap;

macro_rules! structs {
    ($($path:path { $($field:tt)* })*) => {$(
        const _: () = {
            use $path as Released;
            let _ = |Released { $($field: _),* }: Released| ();
        };
    )*};
}

macro_rules! enums {
    ($($path:path { $($variant:ident $(($($field:tt)*))?)* })*) => {$(
        const _: () = {
            use $path as Released;
            let _ = |value: Released| match value {
                $(Released::$variant { $($($field: _),*)? } => ()),*
            };
        };
    )*};
}

/// A plugin's own type, such as the mock host of its tests.
pub enum Implementor {}

macro_rules! traits {
    ($($name:ident { $(fn $method:ident $parameters:tt $(-> $result:ty)?;)* })*) => {$(
        impl $name for Implementor {
            $(fn $method $parameters $(-> $result)? { unreachable!() })*
        }
    )*};
}

structs! {
    quorate_backup_store::Backup { start finish is_damaged }
    quorate_backup_store::Damage { is_total tables }
    quorate_backup_store::FinishRecord {
        format job_ms finished_ms coverage nodes files bytes uploaded_bytes nodes_sha256
    }
    quorate_backup_store::NodeRecord { job_ms key finished_ms part }
    quorate_backup_store::NodeSource { part manifest members shortest_grace }
    quorate_backup_store::Part {
        name host_id address data_center rack release token_count files uploaded_bytes
        manifest_sha256
    }
    quorate_backup_store::SchemaObject { keyspace kind name statements }
    quorate_backup_store::StartAdditions { label data_centers ring_data_centers ring }
    quorate_backup_store::StartRecord {
        format tag job_ms started_ms keyspaces tables members has_schema
    }
    quorate_bootstrap::Installation { paths yaml }
    quorate_confedit::Refusal { line why }
    quorate_contract::FinishedExtra {}
    quorate_datacenter::replication::Replication { keyspace class options durable_writes }
    quorate_install::InstallTarget { release replaces is_rollback conf_dir directories }
    quorate_lifecycle::Directories { data local_system_data commitlog hints saved_caches }
    quorate_lifecycle::Line { 0 1 }
    quorate_lifecycle::Paths { conf_dir yaml home log storage_dir }
    quorate_lifecycle::ScriptReport { 0 }
    quorate_membership::endpoint::Endpoint { host port }
    quorate_membership::gossip::GossipState {
        status expires_ms host_id load_bytes generation heartbeat replaced_by removed_by
    }
    quorate_node_data::FileList { sha256 count bytes }
    quorate_node_data::Identity { host_id tokens }
    quorate_node_data::Origin {
        cluster identity predecessors address data_center rack release schema_versions time_ms
    }
    quorate_node_data::Transfer { keyspaces tables nodes }
    quorate_repair::embedded::RunPart { index count }
    quorate_script_header::Head { manifest variables nodetool }
    quorate_script_header::Problem { line what }
    quorate_sdk::ActionOptions { env timeout_ms on_lost interpreter internal }
    quorate_sdk::CallError { code message extra }
    quorate_sdk::CassandraPaths { conf_dir yaml home log data commitlog hints saved_caches }
    quorate_sdk::Claim { nodes gates patience_ms }
    quorate_sdk::Claimed { down unmet }
    quorate_sdk::CommandHelp { group position examples suggest_for hints shows_impact form offers }
    quorate_sdk::Content { bytes facts }
    quorate_sdk::CqlLogin { user password }
    quorate_sdk::CqlOptions { node consistency login loopback timeout_ms }
    quorate_sdk::CqlRows { columns rows warnings }
    quorate_sdk::DrillResult { at tag node damaged }
    quorate_sdk::ErrorExtra { timeout_ms gate stdout stderr }
    quorate_sdk::Failure { code message extra }
    quorate_sdk::FileFacts { path sha256 size mode modified_ms replaceable }
    quorate_sdk::Finished { exit stdout stderr }
    quorate_sdk::FormField { argument label content menu when rare }
    quorate_sdk::Group { nodes max_out pause_after }
    quorate_sdk::Healthy {}
    quorate_sdk::Keyspace { name replicas }
    quorate_sdk::ListedBackup { tag created_ms state bytes tables pinned other_ring }
    quorate_sdk::LiveFacts { generation serving mode boot }
    quorate_sdk::Machine { name id address }
    quorate_sdk::NewMachine { data_center rack }
    quorate_sdk::NodeFacts { key host_id address data_center rack state version live }
    quorate_sdk::NodeState { 0 }
    quorate_sdk::Offer { purpose arguments }
    quorate_sdk::Output { head tail total_bytes }
    quorate_sdk::PlanDocument { stages }
    quorate_sdk::Proposal { groups }
    quorate_sdk::Range { start end replicas }
    quorate_sdk::RemainingRanges { ranges shared stranded retry }
    quorate_sdk::RepairQuery { keyspace tables data_center incremental since_ms shared }
    quorate_sdk::RepairedRanges {
        keyspace tables excluded_tables data_center incremental began_ms ranges
    }
    quorate_sdk::Request { stdin options }
    quorate_sdk::RingChange {
        kind dead also_dead accept_loss allow_rack_change whole_data_center stall_ms
    }
    quorate_sdk::RingRecord { id cluster members }
    quorate_sdk::RingRecordMember { host_id address token }
    quorate_sdk::RingState { id has_left }
    quorate_sdk::Select { keys data_center rack state version done_of failed_of rest_of first }
    quorate_sdk::StrategyManifest { name version summary arguments dynamic minimum_host }
    quorate_sdk::StrategyNode { id key data_center rack state phase past_duration_ms slack }
    quorate_sdk::StrategyView { cluster arguments nodes }
    quorate_sdk::TokenSpan { start end }
    quorate_sdk::Topology { cluster nodes }
    quorate_sdk::Unmet { node gate value text }
    quorate_sdk::Upload { name sha256 size rest }
    quorate_sdk::UsageHint { words text }
    quorate_sdk::WaitResult { waited_ms node }
    quorate_sdk::WriteOptions { replaces mode backup render dry_run }
}

// The macro cannot name the parameters of generic structs.
const _: () = {
    use quorate_lifecycle::rollback::TrialStart;
    let _ = |NodeValue::<()> { node: _, status: _, value: _ }| ();
    let _ = |TrialStart::<()> { node: _, service: _, paths: _, wanted_ms: _ }| ();
};

enums! {
    quorate_backup_store::BackupState { Complete Partial Incomplete Unreadable }
    quorate_backup_store::Coverage { Ring DataCenters(0) Nodes(0) }
    quorate_backup_store::PinState { Unpinned Unfinished Pinned }
    quorate_bootstrap::JoinKind { Grow NewDataCenter First Replace(0) Rebuild }
    quorate_drift::Part { RunningSettings Process JvmFiles RackFile }
    quorate_drift::Value { Unknown Unset Hidden Default(0) Text(0) }
    quorate_lifecycle::StartLimit { NoStart(activity) NoClients(table) NoJoin }
    quorate_lifecycle::Started { Healthy(0) Not(0) }
    quorate_lifecycle::setting_edits::UnknownKeys { Refused NeedFlag(0) Allowed }
    quorate_lifecycle::settings::Support { Accepted Rejected Doubtful NoTable }
    quorate_membership::dead::Machine { Unreachable Stopped }
    quorate_membership::machines::Placement { NewCluster NewDataCenter Existing }
    quorate_membership::seeds::Rule { Without(0) Spread(per_dc) With(0) Exactly(0) }
    quorate_sdk::AfterFailure { Stop GoOn }
    quorate_sdk::ArgumentKind { Text Integer Flag Duration File Upload }
    quorate_sdk::BackupChange { Damaged Intact Removed Verified }
    quorate_sdk::BackupReport {
        Made(complete) Restored(tables) Drill(tag node backup) Changed(backups ring to)
        Listed(backups)
    }
    quorate_sdk::ChangeKind { Join Replace Leave Remove Assassinate Stop }
    quorate_sdk::ClusterChange { Create Delete }
    quorate_sdk::Exit { Code(0) Signal(0) }
    quorate_sdk::HelpGroup { Check Nodes Data Sstables Clusters Measure }
    quorate_sdk::Impact { None Load Down }
    quorate_sdk::JobState { Open Closed Unknown }
    quorate_sdk::Level { Debug Info Warn Error }
    quorate_sdk::ListedState { Complete Partial Incomplete Damaged Unreadable }
    quorate_sdk::OnLost { Fail Again Expected }
    quorate_sdk::Outcome { Done(0) Skipped(0) }
    quorate_sdk::Remedy { Retry NewJob CorrectArgument CorrectChange Manual }
    quorate_sdk::ReportItem { Text(0) Table(columns rows) Finding(0) }
    quorate_sdk::ResultNote {
        Partial(text) Share(of billionths) Product(text) NextStep(text)
        Undo(arguments keep planned text)
    }
    quorate_sdk::RunStatus { Done Skipped Failed NotSelected }
    quorate_sdk::ServiceStep { CheckMayStart Stop(drain) Start }
    quorate_sdk::SettingValue { Unset Text(0) Items(0) Withheld }
    quorate_sdk::StreamKind { Rebuild BulkLoad }
    quorate_sdk::testing::Reply { Finished(0) Error(0) Node(0) Json(0) Content(0) }
}

traits! {
    Arguments {
        fn describe() -> Vec<Argument>;
        fn read(_: &Args) -> Result<Self, Failure>;
    }
    ArgumentValue {
        fn describe(_: &str, _: &str) -> Argument;
        fn read(_: &Args, _: &str) -> Result<Self, Failure>;
    }
    NodeFactsExt {
        fn is_up(&self) -> bool;
    }
    Host {
        fn log(&self, _: Level, _: &str);
        fn progress(&self, _: &str, _: u64, _: u64);
        fn sleep_ms(&self, _: u64);
        fn now_ms(&self) -> u64;
        fn random(&self) -> u64;
        fn topology(&self) -> Result<Topology, CallError>;
        fn refresh(&self, _: &str) -> Result<NodeFacts, CallError>;
        fn wait(&self, _: &Condition, _: Option<u64>) -> Result<WaitResult, CallError>;
    }
    Nodetool {
        fn run_nodetool(&self, _: &[String], _: &Request) -> Result<Finished, CallError>;
    }
    Shell {
        fn run_shell(&self, _: &[String], _: &Request) -> Result<Finished, CallError>;
    }
    Script {
        fn run_script(&self, _: &[u8], _: &[String], _: &Request) -> Result<Finished, CallError>;
    }
    Files {
        fn stat(&self, _: &str) -> Result<Option<FileFacts>, CallError>;
        fn read(&self, _: &str, _: u64) -> Result<Content, CallError>;
        fn write_atomic(&self, _: &str, _: &[u8], _: &WriteOptions) -> Result<FileFacts, CallError>;
        fn put(&self, _: &str, _: &str, _: &WriteOptions) -> Result<FileFacts, CallError>;
        fn copy(&self, _: &str, _: &str, _: &WriteOptions) -> Result<FileFacts, CallError>;
        fn remove(&self, _: &str, _: &str) -> Result<(), CallError>;
    }
    PeerFiles {
        fn read_peer(&self, _: &str, _: &str, _: u64) -> Result<Vec<u8>, CallError>;
    }
    PeerScript {
        fn query_peer(&self, _: &str, _: &[u8], _: &[String], _: &Request)
            -> Result<Finished, CallError>;
    }
    Cql {
        fn query(&self, _: &str, _: &CqlOptions) -> Result<CqlRows, CallError>;
    }
    CqlChange {
        fn execute(&self, _: &str, _: &CqlOptions) -> Result<CqlRows, CallError>;
    }
    Machines {
        fn create_machine(&self) -> Result<Machine, CallError>;
        fn find_machine(&self, _: &str) -> Result<Option<Machine>, CallError>;
        fn stop_machine(&self, _: &str) -> Result<(), CallError>;
        fn delete_machine(&self, _: &str) -> Result<(), CallError>;
    }
    Replicas {
        fn keyspaces(&self) -> Result<Vec<Keyspace>, CallError>;
        fn ranges(&self, _: &str) -> Result<Vec<Range>, CallError>;
        fn claim(&self, _: &Claim) -> Result<Claimed, CallError>;
        fn release(&self, _: u64) -> Result<(), CallError>;
    }
    Repairs {
        fn add_repaired(&self, _: &RepairedRanges) -> Result<(), CallError>;
        fn remaining(&self, _: &RepairQuery) -> Result<RemainingRanges, CallError>;
        fn ring(&self, _: bool) -> Result<RingState, CallError>;
    }
    Tunables {
        fn changed(&self) -> Result<BTreeMap<String, Value>, CallError>;
    }
    Backups {
        fn backup_context(&self) -> Result<BackupContext, CallError>;
        fn group_rings(&self, _: &[RingRecord]) -> Result<Vec<u32>, CallError>;
        fn job_state(&self, _: &str) -> Result<JobState, CallError>;
        fn report_backups(&self, _: &BackupReport) -> Result<(), CallError>;
    }
    Jmx {
        fn read_attributes(&self, _: &[(&str, &str)], _: &JmxOptions)
            -> Result<Vec<AttributeValue>, CallError>;
        fn bean_names(&self, _: &str, _: &JmxOptions) -> Result<Vec<String>, CallError>;
    }
    JmxChange {
        fn invoke(&self, _: &JmxOperation, _: &JmxOptions) -> Result<BeanValue, CallError>;
    }
    Results {
        fn targets(&self) -> Vec<String>;
        fn set_value(&self, _: &str) -> Result<(), CallError>;
        fn values(&self, _: &str) -> Result<Vec<NodeValue<String>>, CallError>;
        fn value_of(&self, _: &str, _: &str) -> Result<NodeValue<String>, CallError>;
        fn add_to_report(&self, _: ReportItem) -> Result<(), CallError>;
    }
    ServiceControl {
        fn control_service(&self, _: ServiceStep) -> Result<(), Failure>;
    }
    Settings {
        fn cassandra_paths(&self) -> Result<CassandraPaths, Failure>;
        fn read_settings(&self, _: &[&str]) -> Result<Vec<SettingValue>, Failure>;
    }
    SettingsChange {
        fn edit_settings(&self, _: &[(&str, Option<&str>)]) -> Result<bool, Failure>;
    }
    Stages {
        fn name(&self) -> &'static str;
        fn from_name(_: &str) -> Option<Self>;
    }
}
