//! The document of `plugin why`: a job's grant, and its calls with their results.
use crate::time_format::timestamp;
use quorate_journal::{
    ActionUsage, CallResult, CallStatus, GrantRecord, JobCommand, JobView, JournalEntry,
    RecordError, Scopes, UsageKind, UsedCall, action_usage,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Everything that a job's command did with its permissions.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct CallReport {
    format: u32,
    /// The job's id.
    pub job: String,
    /// The job's command.
    pub command: ReportedCommand,
    /// The grant when the job began; `None` for a bundled command or a script.
    pub plugin: Option<ReportedGrant>,
    /// The calls for nodes and providers.
    pub actions: Vec<ReportedCall>,
    /// The repairs and backups that the command reported.
    pub reports: Vec<ReportedCall>,
    /// The calls that were refused at once, by the name of their function.
    pub refusals: Vec<ReportedCall>,
    /// The number of all refused calls, also of those among `actions`.
    pub refused: usize,
}

/// The command of a job.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ReportedCommand {
    /// Its local name.
    pub name: String,
    /// Its version.
    pub version: String,
    /// The digest of its component.
    pub sha256: String,
    /// It came with quorate.
    pub bundled: bool,
}

/// A plugin's grant, with the keys of `plugin list`.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ReportedGrant {
    name: String,
    own_name: String,
    kind: String,
    version: String,
    /// The file or registry that it came from. A server shows it only to admins.
    pub source: String,
    sha256: String,
    /// The names of its permissions.
    pub capabilities: BTreeSet<String>,
    programs: BTreeSet<String>,
    variables: BTreeSet<String>,
    program_arguments: BTreeSet<String>,
    /// The lists that narrow them.
    #[schemars(with = "BTreeMap<String, BTreeSet<String>>")]
    pub scopes: Scopes,
    signer: Option<String>,
    /// The operator who installed it.
    pub by: String,
    at: String,
    /// The time of the installation, in milliseconds since 1970.
    pub at_ms: u64,
}

/// A call, with its nodes and results.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ReportedCall {
    /// The permission that it used.
    pub capability: Option<String>,
    /// Its words.
    pub argv: Vec<String>,
    /// The text of a script.
    pub script: Option<String>,
    /// The call for which the host chose this action, such as `settings.read num_tokens`.
    pub block: Option<String>,
    /// The CQL role that replaced the job's login.
    pub login: Option<String>,
    /// The handles of the secrets that it got.
    pub secrets: Vec<String>,
    /// The keys of its nodes.
    pub nodes: Vec<String>,
    /// How often it was made.
    pub times: usize,
    /// Its results, each with `status`, `message` and `times`.
    #[schemars(with = "Vec<BTreeMap<String, serde_json::Value>>")]
    pub results: Vec<CallResult>,
}

impl CallReport {
    /// Builds the report. `bundled` says whether the component came with quorate.
    ///
    /// # Errors
    /// Records are missing or inconsistent.
    pub fn new(
        view: &JobView,
        records: &[JournalEntry],
        bundled: bool,
    ) -> Result<Self, RecordError> {
        let (usages, command) = (action_usage(records)?, &view.definition.command);
        let calls = |kind| {
            let matching = usages.iter().filter(|usage| usage.call.kind == kind);
            Vec::from_iter(matching.map(|usage| reported_call(view, usage.clone())))
        };
        let results = usages.iter().flat_map(|usage| &usage.results);
        let refused = results.filter(|result| result.status == CallStatus::Refused);
        let grant = view.grants.iter().find(|grant| grant.digest == command.digest);
        Ok(Self {
            format: 1,
            job: view.definition.job.0.clone(),
            command: ReportedCommand {
                name: command.name.clone(),
                version: command.version.clone(),
                sha256: command.digest.clone(),
                bundled: bundled && grant.is_none(),
            },
            plugin: grant.map(|grant| reported_grant(command, grant.clone())),
            actions: calls(UsageKind::Action),
            reports: calls(UsageKind::Report),
            refusals: calls(UsageKind::Refusal),
            refused: refused.map(|result| result.times).sum(),
        })
    }
}

fn reported_call(view: &JobView, usage: ActionUsage) -> ReportedCall {
    let ActionUsage { call, nodes, times, results } = usage;
    let UsedCall { kind: _, capability, argv, script, block, login, secrets } = call;
    let nodes = nodes.iter().map(|node| view.key(*node).to_string()).collect();
    let interface = block.as_deref().and_then(|block| block.split('.').next());
    let capability = interface.or(capability).map(str::to_owned);
    ReportedCall { capability, argv, script, block, login, secrets, nodes, times, results }
}

fn reported_grant(command: &JobCommand, grant: GrantRecord) -> ReportedGrant {
    ReportedGrant {
        name: command.name.clone(),
        own_name: grant.own_name,
        kind: "command".into(),
        version: command.version.clone(),
        source: grant.source,
        sha256: grant.digest,
        capabilities: grant.capabilities,
        programs: grant.programs,
        variables: grant.variables,
        program_arguments: grant.program_arguments,
        scopes: grant.scopes,
        signer: grant.signer,
        by: grant.installed_by,
        at: timestamp(grant.installed_at),
        at_ms: grant.installed_at,
    }
}
