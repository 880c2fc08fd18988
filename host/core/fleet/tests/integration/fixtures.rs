//! Values and helpers that several tests share.
use quorate_contract::Manifest;
use quorate_fleet::{
    Fleet, JobReport, Limits, Needs, Record, Role, RunbookCluster, RunbookLine, RunbookSubmission,
    ScheduleSpec, StopReason, Submission, Task, TaskRequest, TaskResult, Token, WorkKind,
};
use quorate_spec::ClusterSpec;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::sync::LazyLock;

pub(crate) const MINUTE: u64 = 60_000;
pub(crate) const HOUR: u64 = 60 * MINUTE;
pub(crate) const DAY: u64 = 24 * HOUR;

/// 2031-01-01 00:00 UTC.
pub(crate) const START: u64 = 22_280 * DAY;

pub(crate) const LIMITS: Limits =
    Limits { instance: None, max_running: 64, alarm_delay_ms: MINUTE };
pub(crate) const DISRUPTIVE: Needs = Needs { is_disruptive: true, affects_clients: true, ..LIGHT };
pub(crate) const LIGHT: Needs = Needs {
    is_disruptive: false,
    affects_clients: false,
    declares_roles: false,
    only_reads: false,
    is_irreversible: false,
    kind: WorkKind::Other,
};

pub(crate) const REPAIR: Needs = Needs { kind: WorkKind::Repair, ..DISRUPTIVE };
pub(crate) const BACKUP: Needs = Needs { kind: WorkKind::Backup, ..LIGHT };

/// The report of a run that has finished all its nodes.
pub(crate) const DONE: JobReport = JobReport {
    runs: 1,
    result: TaskResult::Done,
    is_partial: false,
    has_skipped_nodes: false,
    holds_back_followers: false,
    stop_reason: StopReason::Other,
    starts: 1,
    is_parkable: true,
    holds_queue: false,
    findings: None,
};

/// The manifests of the bundled commands.
pub(crate) static BUNDLED: LazyLock<Vec<Manifest>> = LazyLock::new(|| {
    serde_json::from_str(include_str!("../../../../support/bundled/manifests.json")).unwrap()
});

/// Returns the command with `x-` before its name and before those of all arguments.
pub(crate) fn renamed(command: &Manifest) -> Manifest {
    let mut copy = command.clone();
    let flags =
        copy.arguments.iter_mut().flat_map(|own| own.conflicts.iter_mut().chain([&mut own.name]));
    flags.chain([&mut copy.name]).for_each(|name| name.insert_str(0, "x-"));
    copy
}

/// Returns a command named `own` with these arguments.
pub(crate) fn command_with(arguments: Value) -> Manifest {
    from_json(json!({
        "name": "own", "version": "1", "summary": "", "impact": "load", "arguments": arguments,
    }))
}

pub(crate) fn from_json<T: DeserializeOwned>(value: Value) -> T {
    serde_json::from_value(value).unwrap()
}

/// Returns a token without a scope.
pub(crate) fn token(name: &str, role: Role) -> Token {
    Token {
        name: name.into(),
        digest: String::new(),
        certificate: None,
        role,
        labels: Default::default(),
        commands: Default::default(),
        allow_shell: false,
        allow_cql: false,
        allow_stress: false,
        created_at: START,
        expires_at: None,
        owner: Default::default(),
    }
}

pub(crate) fn admin() -> Token {
    token("admin", Role::Admin)
}

pub(crate) fn request(command: &str) -> TaskRequest {
    TaskRequest { command: command.into(), ..TaskRequest::default() }
}

/// Returns a cluster with a seed and these further settings.
pub(crate) fn cluster_spec(mut settings: Value) -> ClusterSpec {
    settings["seed-host"] = json!("n1");
    from_json(json!({ "settings": settings }))
}

/// Returns a fleet with these clusters. Each has its name as the label `team`.
pub(crate) fn fleet_of(clusters: &[&str]) -> Fleet {
    let mut fleet = Fleet::default();
    for name in clusters {
        let mut spec = cluster_spec(json!({}));
        spec.labels.insert("team".into(), (*name).into());
        let version = fleet.next_version();
        fleet.apply(&Record::ClusterSaved { cluster: (*name).into(), spec, version }, START);
    }
    fleet
}

/// Applies the records that `decide` returns, and returns them.
pub(crate) fn commit(
    fleet: &mut Fleet,
    at: u64,
    decide: impl FnOnce(&Fleet) -> Vec<Record>,
) -> Vec<Record> {
    let records = decide(fleet);
    records.iter().for_each(|record| fleet.apply(record, at));
    records
}

pub(crate) fn queued(task: Task) -> Record {
    Record::TaskQueued(Box::new(task))
}

pub(crate) fn submission(cluster: &str, request: TaskRequest, needs: Needs) -> Submission {
    let clusters = vec![(cluster.into(), needs)];
    Submission { request, clusters, risks: Vec::new(), fails_fast: false, plan_digest: None }
}

/// Returns a runbook with these commands, for clusters that each come with their group.
pub(crate) fn runbook(lines: &[(&str, Needs)], clusters: &[(&str, u32)]) -> RunbookSubmission {
    let line = |(name, _): &(&str, _)| RunbookLine { request: request(name), ..Default::default() };
    let needs = Vec::from_iter(lines.iter().map(|(_, needs)| *needs));
    let cluster = |(name, group): &(&str, u32)| RunbookCluster {
        name: (*name).into(),
        group: *group,
        needs: needs.clone(),
        has_consent: false,
    };
    RunbookSubmission {
        name: "book".into(),
        parallel: 1,
        reason: None,
        lines: lines.iter().map(line).collect(),
        clusters: clusters.iter().map(cluster).collect(),
    }
}

/// Starts a runbook. Returns its id, and those of its tasks.
pub(crate) fn start_runbook(
    fleet: &mut Fleet,
    caller: &Token,
    runbook: RunbookSubmission,
) -> (String, Vec<String>) {
    let tasks = fleet.submit_runbook(caller, runbook, START).unwrap();
    let id = tasks[0].step.as_ref().unwrap().runbook.clone();
    let ids = tasks.iter().map(|task| task.id.clone()).collect();
    commit(fleet, START, |_| tasks.into_iter().map(queued).collect());
    (id, ids)
}

/// Does what a server does once a second. Returns the ids of the tasks that begin.
pub(crate) fn advance(fleet: &mut Fleet, now: u64) -> Vec<String> {
    commit(fleet, now, |fleet| fleet.tick(now, &LIMITS));
    let records = commit(fleet, now, |fleet| fleet.advance_queues(now, &LIMITS));
    let started = records.into_iter().filter_map(|record| match record {
        Record::TaskChanged { task, change: quorate_fleet::TaskChange::Started, .. } => Some(task),
        _ => None,
    });
    started.collect()
}

/// Ends the run of a task.
pub(crate) fn end_run(fleet: &mut Fleet, id: &str, report: JobReport) {
    let outcome = quorate_fleet::RunOutcome::Ended(report);
    commit(fleet, START, |fleet| fleet.finish_try(id, outcome, START));
}

/// Returns a schedule of backups on the cluster `a`.
pub(crate) fn backup_schedule(cron: &str) -> ScheduleSpec {
    let (cluster, cron, zone) = ("a".into(), cron.into(), "UTC".into());
    ScheduleSpec { cluster, request: request("backup"), cron, zone, ..ScheduleSpec::default() }
}

/// Seeded random numbers (SplitMix64).
pub(crate) struct Random(pub(crate) u64);

impl Random {
    pub(crate) fn below(&mut self, end: u64) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (mixed ^ (mixed >> 31)) % end
    }

    pub(crate) fn one_in(&mut self, count: u64) -> bool {
        self.below(count) == 0
    }

    pub(crate) fn pick<T: Clone>(&mut self, values: &[T]) -> T {
        values[self.below(values.len() as u64) as usize].clone()
    }
}
