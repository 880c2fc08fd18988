//! Prometheus metrics. They are read from the fleet at each scrape, so none outlives its node.
use crate::{
    alarms::AlarmKind, json::findings::demoted_rules, live::coverage_snapshot::CoverageSnapshot,
    state::State,
};
use quorate_fleet::{Cluster, Duty, Fleet, Phase, Schedule, Token, Verdict};
use quorate_journal::coverage::RepairState;
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write,
};

/// The name of each metric without `quorate_`, and its help. Counters end in `_total`.
const METRICS: &[(&str, &str)] = &[
    ("build_info", "The version of the server."),
    ("blind", "1 if most clusters do not answer, so the fault is probably the server's."),
    ("journal_records_total", "Records in the server's journal."),
    ("journal_stalled", "1 if the server cannot write its journal."),
    ("server_alarms", "Alarms about the server itself, by kind."),
    ("server_backup_timestamp_seconds", "Start of the newest scheduled backup of the server."),
    ("pool_leader", "1 if this server leads the pool."),
    ("pool_has_leader", "1 if any server leads the pool."),
    ("pool_standbys", "Servers that would take the pool over."),
    ("pool_term", "Leaders that the pool has had."),
    ("server_problems", "Secrets and plugins that this server lacks for its pools."),
    ("cluster_nodes", "Nodes of the cluster."),
    ("cluster_ring_unreadable", "1 if the cluster's ring cannot be read."),
    ("cluster_suspended", "1 if the cluster is suspended."),
    ("cluster_forgotten", "1 if a protected or production cluster has no such work on record."),
    ("cluster_waived", "1 for a warning of a forgotten cluster that an admin has waived."),
    ("cluster_unavailable_nodes", "Nodes that running jobs have begun and not yet verified."),
    ("node_state", "1 for the state of the node's CQL port."),
    ("node_alarm", "1 if the node is unhealthy, and no job or topology change explains it."),
    ("node_latency_seconds", "Time of the last probe's connect and OPTIONS."),
    ("cluster_tables_unreadable", "1 if the cluster's tables could not be read over CQL."),
    ("repair_tables", "Replicated tables, by the urgency of their repair."),
    ("repair_complete_timestamp_seconds", "Oldest complete repair of a keyspace's tables."),
    ("repair_deadline_timestamp_seconds", "Time from which a table of the keyspace is overdue."),
    ("backup_complete_timestamp_seconds", "Start of the cluster's last complete backup."),
    ("backup_overdue", "1 if the cluster's schedule has made no complete backup in time."),
    ("drill_passed_timestamp_seconds", "Start of the cluster's last restore drill that passed."),
    ("drill_duration_seconds", "Duration of the cluster's last restore drill that passed."),
    ("drill_failed", "1 if the last restore drill has not passed, or an earlier failure stands."),
    ("drill_overdue", "1 if drills are scheduled, and have failed or are too old."),
    ("check_findings", "Findings of the checks that have an alarm, by command."),
    ("findings", "Findings of self-healing that have not ended, by rule and state."),
    ("heal_breaker_tripped", "1 if no rule acts until an admin resets the breaker."),
    ("heal_rule_demoted", "1 for a rule that only proposes, because it has failed twice."),
    ("machines", "Machines that have checked in, by state."),
    ("join_token_expiry_timestamp_seconds", "Expiry of a join token that has uses left."),
    ("tasks", "Unfinished tasks, by state."),
    ("tasks_held", "Running tasks that have waited for a node for too long."),
    ("task_oldest_wait_seconds", "Age of the oldest waiting task, by reason."),
    ("tasks_ended_total", "Tasks that have ended, by result."),
    ("schedule_overdue", "1 if the schedule's deadline has passed."),
    (
        "schedule_alarm",
        "1 if a schedule by label lacks consent on the cluster, or fails its check.",
    ),
    ("schedule_paused", "1 if the schedule is paused."),
    ("schedule_last_failed", "1 if the schedule's last task did not succeed."),
    (
        "schedule_last_success_timestamp_seconds",
        "End of the schedule's last successful task that left out no node.",
    ),
    ("schedule_next_run_timestamp_seconds", "Time of the schedule's next run."),
    ("schedule_slots_total", "Due times of the schedule, by outcome."),
];

/// The lines of each metric.
#[derive(Default)]
struct Samples(BTreeMap<&'static str, String>);

impl Samples {
    fn add(&mut self, name: &'static str, labels: &[(&str, &str)], value: impl Into<f64>) {
        debug_assert!(METRICS.iter().any(|(known, _)| *known == name), "{name} has no help");
        let text = self.0.entry(name).or_default();
        text.extend(["quorate_", name]);
        for (index, (key, value)) in labels.iter().enumerate() {
            let value = value.replace('\\', r"\\").replace('"', "\\\"").replace('\n', r"\n");
            text.extend([if index == 0 { "{" } else { "," }, key, "=\"", &value, "\""]);
        }
        // Writing to a string cannot fail.
        let _ = writeln!(text, "{} {}", if labels.is_empty() { "" } else { "}" }, value.into());
    }

    fn add_cluster(&mut self, state: &State, cluster: &Cluster) {
        let (name, live) = (&cluster.name, &state.live);
        let own = ("cluster", name.as_str());
        self.add("cluster_nodes", &[own], cluster.nodes.len() as u32);
        self.add("cluster_ring_unreadable", &[own], live.ring_errors.lock().contains_key(name));
        self.add("cluster_suspended", &[own], cluster.suspension.is_some());
        for duty in Duty::ALL {
            let kind = duty.to_string();
            let labels = [own, ("kind", kind.as_str())];
            let is_forgotten = cluster.forgotten_duties().any(|found| found == duty);
            self.add("cluster_forgotten", &labels, is_forgotten);
            if cluster.duties.waivers.contains_key(&duty) {
                self.add("cluster_waived", &labels, 1);
            }
        }
        let jobs = live.jobs.lock().get(name).cloned().unwrap_or_default();
        let unavailable: usize = jobs.values().map(|job| job.len()).sum();
        self.add("cluster_unavailable_nodes", &[own], unavailable as u32);
        for (result, count) in &cluster.ended_tasks {
            self.add("tasks_ended_total", &[own, ("result", result)], *count as f64);
        }
        let mut findings = BTreeMap::<&str, usize>::new();
        for alarm in &cluster.check_alarms {
            *findings.entry(&alarm.check.command).or_default() += alarm.findings.count;
        }
        for (command, count) in findings {
            self.add("check_findings", &[own, ("command", command)], count as f64);
        }
        let probes = live.probes.lock();
        for (address, health) in &cluster.health {
            let node = ("node", address.as_str());
            self.add("node_state", &[own, node, ("state", health.state.as_str())], 1);
            self.add("node_alarm", &[own, node], cluster.alarm.contains(address));
            if let Some(latency) = probes.get(name).and_then(|it| it.get(address)?.latency) {
                self.add("node_latency_seconds", &[own, node], latency.as_secs_f64());
            }
        }
    }

    /// Adds no sample for a single table, since a fleet may have hundreds of thousands.
    fn add_coverage(&mut self, cluster: &str, coverage: &CoverageSnapshot) {
        let (own, status) = (("cluster", cluster), &coverage.status);
        self.add("cluster_tables_unreadable", &[own], coverage.history.tables_problem.is_some());
        for state in RepairState::ALL {
            let count = status.in_state(state).count() as u32;
            self.add("repair_tables", &[own, ("state", state.as_str())], count);
        }
        let mut keyspaces = BTreeMap::new();
        for table in &status.tables {
            let Some(deadline) = table.deadline else { continue };
            let oldest = keyspaces.entry(&table.keyspace).or_insert((table.repaired_at, deadline));
            // `None`, for a table without a repair, is the smallest.
            *oldest = (oldest.0.min(table.repaired_at), oldest.1.min(deadline));
        }
        for (keyspace, (repaired_at, deadline)) in keyspaces {
            let labels = [own, ("keyspace", keyspace)];
            self.add("repair_deadline_timestamp_seconds", &labels, (deadline / 1000) as f64);
            if let Some(at) = repaired_at {
                self.add("repair_complete_timestamp_seconds", &labels, (at / 1000) as f64);
            }
        }
        if let Some(backup) = &status.last_backup {
            self.add("backup_complete_timestamp_seconds", &[own], (backup.began_at / 1000) as f64);
        }
        self.add("backup_overdue", &[own], coverage.is_backup_overdue());
        if let Some(drill) = &status.drills.last_passed {
            self.add("drill_passed_timestamp_seconds", &[own], (drill.began_at / 1000) as f64);
            self.add("drill_duration_seconds", &[own], (drill.duration_ms() / 1000) as f64);
        }
        self.add("drill_failed", &[own], status.drill_failed_at().is_some());
        self.add("drill_overdue", &[own], coverage.is_drill_overdue());
    }

    fn add_healing(&mut self, fleet: &Fleet, caller: &Token) {
        self.add("heal_breaker_tripped", &[], fleet.breaker().is_some());
        for (cluster, rule) in demoted_rules(fleet, caller) {
            self.add("heal_rule_demoted", &[("cluster", cluster), ("rule", rule.as_str())], 1);
        }
        let visible = |name: &str| fleet.cluster_for(caller, name).ok();
        let (mut findings, mut machines) = (BTreeMap::<_, u32>::new(), BTreeMap::<_, u32>::new());
        for it in fleet.healing.findings().filter(|it| visible(&it.cluster).is_some()) {
            *findings.entry((it.cluster.as_str(), it.rule.as_str(), it.state())).or_default() += 1;
        }
        for ((cluster, rule, state), count) in findings {
            self.add("findings", &[("cluster", cluster), ("rule", rule), ("state", state)], count);
        }
        for machine in fleet.check_ins.machines() {
            let Some(cluster) = visible(&machine.cluster) else { continue };
            let state = fleet.role_of(cluster, machine).as_str();
            *machines.entry((cluster.name.as_str(), state)).or_default() += 1;
        }
        for ((cluster, state), count) in machines {
            self.add("machines", &[("cluster", cluster), ("state", state)], count);
        }
        let usable = fleet.check_ins.tokens.values().filter(|it| it.uses < it.max_uses);
        for token in usable.filter(|token| visible(&token.cluster).is_some()) {
            let labels = [("cluster", token.cluster.as_str()), ("token", &token.name)];
            let expiry = (token.expires_at / 1000) as f64;
            self.add("join_token_expiry_timestamp_seconds", &labels, expiry);
        }
    }

    fn add_pools(&mut self, state: &State, fleet: &Fleet) {
        let Some(own) = &state.membership else { return };
        self.add("server_problems", &[], own.problems.lock().len() as u32);
        let (used, peers) = (fleet.clusters.values().map(Cluster::pool), own.peers());
        for pool in BTreeSet::from_iter(used.chain(own.options.pools.clone())) {
            let (labels, leader) = ([("pool", pool.as_str())], fleet.leader(&pool));
            let others =
                peers.iter().filter(|it| leader.is_none_or(|leader| leader.server != it.name));
            self.add("pool_leader", &labels, own.leads(&pool));
            self.add("pool_has_leader", &labels, leader.is_some());
            self.add(
                "pool_standbys",
                &labels,
                others.filter(|it| it.may_lead(fleet, &pool)).count() as u32,
            );
            self.add("pool_term", &labels, fleet.pools.get(&pool).map_or(0, |it| it.term) as f64);
        }
    }

    fn add_alarms(&mut self, state: &State, caller: &Token) {
        let alarms = state.alarms.current();
        for (kind, name) in AlarmKind::ALL {
            if caller.labels.is_empty() || kind.severity() == quorate_rest::Alarm::CRITICAL {
                let count = alarms.values().filter(|alarm| alarm.kind == kind).count() as u32;
                self.add("server_alarms", &[("kind", name), ("severity", kind.severity())], count);
            }
        }
    }

    fn add_schedule(&mut self, schedule: &Schedule) {
        let spec = &schedule.spec;
        let labels = [
            ("cluster", spec.cluster.as_str()),
            ("schedule", &schedule.name),
            ("command", &spec.request.command),
        ];
        self.add("schedule_overdue", &labels, schedule.is_overdue);
        if schedule.member.is_some() {
            self.add("schedule_alarm", &labels, schedule.alarm().is_some());
        }
        self.add("schedule_paused", &labels, spec.paused);
        let has_failed = schedule.last_task.as_ref().is_some_and(|it| it.1.as_str() != "done");
        self.add("schedule_last_failed", &labels, has_failed);
        for (name, at) in [
            ("schedule_last_success_timestamp_seconds", schedule.last_success),
            ("schedule_next_run_timestamp_seconds", schedule.next_run().filter(|_| !spec.paused)),
        ] {
            at.into_iter().for_each(|at| self.add(name, &labels, (at / 1000) as f64));
        }
        for (outcome, count) in &schedule.slot_counts {
            let labels = [&labels[..], &[("outcome", outcome)]].concat();
            self.add("schedule_slots_total", &labels, *count as f64);
        }
    }

    fn add_tasks(&mut self, fleet: &Fleet, caller: &Token, now: u64) {
        let (mut counts, mut waits) = (BTreeMap::<_, u32>::new(), BTreeMap::<_, u64>::new());
        let visible = fleet.clusters.values().filter(|cluster| caller.may_see(cluster));
        let mut held = BTreeMap::from_iter(visible.map(|cluster| (cluster.name.as_str(), 0)));
        for (task, verdict) in fleet.all_queues(now) {
            if fleet.cluster_for(caller, &task.cluster).is_err() {
                continue;
            }
            *counts.entry((task.cluster.as_str(), task.state().as_str())).or_default() += 1;
            let is_held = task.phase == Phase::Running && task.held.is_some();
            *held.entry(task.cluster.as_str()).or_default() += u32::from(is_held);
            let reason = match &verdict {
                // A step may be days old when its turn comes. A long wait has the server's alarm.
                _ if task.step.is_some() => continue,
                Verdict::Wait(reason) => reason.kind(),
                // Any other such task is started before the next scrape.
                Verdict::Start => "server-busy",
                Verdict::Run | Verdict::Park(_) | Verdict::Blocked => continue,
            };
            let oldest = waits.entry((task.cluster.as_str(), reason)).or_default();
            *oldest = now.saturating_sub(task.created_at).max(*oldest);
        }
        for ((cluster, state), count) in counts {
            self.add("tasks", &[("cluster", cluster), ("state", state)], count);
        }
        for (cluster, count) in held {
            self.add("tasks_held", &[("cluster", cluster)], count);
        }
        for ((cluster, reason), ms) in waits {
            let labels = [("cluster", cluster), ("reason", reason)];
            self.add("task_oldest_wait_seconds", &labels, (ms / 1000) as f64);
        }
    }
}

/// Renders the metrics of the clusters in the caller's scope, in Prometheus's text format.
pub(crate) fn render(state: &State, caller: &Token) -> String {
    let mut samples = Samples::default();
    // A copy, so that changes need not wait for the text.
    let mut fleet = state.fleet().clone();
    samples.add_pools(state, &fleet);
    // Each cluster is reported by one server: its leader.
    fleet.clusters.retain(|_, cluster| state.leads(cluster));
    samples.add("build_info", &[("version", &state.options.version)], 1);
    samples.add("blind", &[], fleet.pools.keys().any(|pool| fleet.is_blind(pool)));
    samples.add("journal_records_total", &[], state.head.borrow().seq as f64);
    samples.add("journal_stalled", &[], state.stall().is_some());
    samples.add_alarms(state, caller);
    if let Some(at) = *state.live.server_backup_at.lock() {
        samples.add("server_backup_timestamp_seconds", &[], (at / 1000) as f64);
    }
    for cluster in fleet.clusters.values().filter(|cluster| caller.may_see(cluster)) {
        samples.add_cluster(state, cluster);
        if let Some(coverage) = state.live.coverage(&cluster.name) {
            samples.add_coverage(&cluster.name, &coverage);
        }
    }
    for schedule in fleet.schedules.values() {
        if fleet.cluster_for(caller, &schedule.spec.cluster).is_ok() {
            samples.add_schedule(schedule);
        }
    }
    samples.add_healing(&fleet, caller);
    samples.add_tasks(&fleet, caller, state.now());
    let mut text = String::new();
    for &(name, help) in METRICS {
        let kind = if name.ends_with("_total") { "counter" } else { "gauge" };
        let _ = writeln!(text, "# HELP quorate_{name} {help}\n# TYPE quorate_{name} {kind}");
        text.extend(samples.0.remove(name));
    }
    text
}
