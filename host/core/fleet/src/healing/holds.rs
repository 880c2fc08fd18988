//! The limits on acting. Each gives a reason why the server leaves a finding alone.
use super::{
    finding::{Finding, Hold, HoldKind},
    state::{DAY_MS, HOUR_MS, PastAction, has_failed},
};
use crate::{cluster::Cluster, fleet::Fleet, queue::is_active, task::Task};
use quorate_spec::{HealMode, HealSettings, Spec, Targets, WINDOW_SETTINGS};

/// The time after an action in which its node gets no other.
const NODE_PAUSE_MS: u64 = 6 * HOUR_MS;

const MAX_ACTIONS_PER_CLUSTER_DAY: usize = 3;
const MAX_ACTIONS_PER_FLEET_HOUR: usize = 10;

/// Returns a hold that lasts until a time; `None` if that has passed.
pub(super) fn hold_until(kind: HoldKind, text: &str, until: u64, now: u64) -> Option<Hold> {
    (now < until).then(|| Hold { until: Some(until), ..Hold::new(kind, text) })
}

fn window_hold(cluster: &Cluster, now: u64) -> Option<Hold> {
    let mut spec = Spec::new("", Targets::default());
    // The settings were checked when the cluster was saved.
    let _ = cluster.spec.apply(&mut spec, |setting| WINDOW_SETTINGS.contains(&setting.key));
    let windows = spec.order.windows;
    let text = format!("the cluster's windows are closed: {windows}");
    (!windows.is_open(now)).then(|| Hold::new(HoldKind::Window, text))
}

fn suspension_hold(cluster: &Cluster, now: u64) -> Option<Hold> {
    let it = cluster.suspension.as_ref()?;
    let text = format!("the cluster is suspended by {}: {}", it.by, it.reason);
    hold_until(HoldKind::Suspended, &text, it.until, now)
}

/// The probes may know of a failure that the evidence is too old for.
fn probe_hold(cluster: &Cluster, finding: &Finding) -> Option<Hold> {
    let mut others = cluster.health.iter().filter(|it| Some(it.0) != finding.node.as_ref());
    let (node, _) = others.find(|(_, health)| has_failed(health))?;
    Some(Hold::new(HoldKind::NodeOut, format!("the CQL port of {node} does not answer either")))
}

impl Fleet {
    /// Returns all reasons why the server does not act on a finding now. With none, it acts after
    /// its next reading of the cluster. The finding's own task is no reason.
    pub fn holds(&self, finding: &Finding, now: u64) -> Vec<Hold> {
        let Some(cluster) = self.clusters.get(&finding.cluster) else { return Vec::new() };
        let settings = HealSettings::of(&cluster.spec);
        let mut holds = finding.diagnosis.holds.clone();
        if holds.iter().all(|hold| hold.kind != HoldKind::NodeOut) {
            holds.extend(probe_hold(cluster, finding));
        }
        holds.extend(self.mode_hold(finding, &settings));
        holds.extend(self.declined_hold(finding));
        holds.extend(self.blind_hold(cluster));
        holds.extend(self.breaker());
        holds.extend(suspension_hold(cluster, now));
        let unreviewed = self.check_is_reviewed().err();
        holds.extend(unreviewed.map(|refusal| Hold::new(HoldKind::Suspended, refusal.message)));
        holds.extend(window_hold(cluster, now));
        holds.extend(self.busy_hold(finding));
        holds.extend(self.start_hold(cluster, &settings, now));
        holds.extend(self.job_end_hold(finding, &settings, now));
        holds.extend(self.budget_holds(finding, now).into_iter().flatten());
        holds
    }

    fn mode_hold(
        &self,
        Finding { cluster, rule, .. }: &Finding,
        it: &HealSettings,
    ) -> Option<Hold> {
        if it.mode(*rule) != HealMode::Act {
            return Some(Hold::new(HoldKind::Propose, format!("{rule} is set to propose")));
        }
        let text = format!(
            "{rule} has failed twice; an admin can run `quorate findings reset -c {cluster}`"
        );
        self.healing.is_demoted(cluster, *rule).then(|| Hold::new(HoldKind::Failures, text))
    }

    /// A declined finding holds back every rule on its node, where an operator may be working.
    fn declined_hold(&self, finding: &Finding) -> Option<Hold> {
        let is_same = |it: &&Finding| (&it.cluster, &it.node) == (&finding.cluster, &finding.node);
        let declined = self.healing.findings().filter(is_same).find(|it| it.is_declined)?;
        Some(Hold::new(HoldKind::Declined, format!("finding {} is declined", declined.id())))
    }

    fn blind_hold(&self, cluster: &Cluster) -> Option<Hold> {
        let text = "most clusters do not answer the server";
        self.is_blind(&cluster.pool()).then(|| Hold::new(HoldKind::Blind, text))
    }

    fn busy_hold(&self, finding: &Finding) -> Option<Hold> {
        let own = finding.task.as_ref().map(|task| &task.id);
        let has_cluster = |task: &&Task| {
            let is_repair = self.healing.finding_of_task(&task.id).is_some();
            is_repair || task.needs.is_disruptive && (is_active(task) || task.holds_queue)
        };
        let others = self.tasks.values().filter(|it| Some(&it.id) != own);
        let task = others.filter(|it| it.cluster == finding.cluster).find(has_cluster)?;
        let text = format!("task {} ({}) is {}", task.id, task.request.command, task.state());
        Some(Hold::new(HoldKind::Busy, text))
    }

    fn start_hold(&self, cluster: &Cluster, settings: &HealSettings, now: u64) -> Option<Hold> {
        let pool = cluster.pool();
        let sighted_since = self.pools.get(&pool).map_or(0, |it| it.sighted_since);
        let since = self.leader_since(&pool).max(sighted_since);
        let text = "the server began to watch the cluster only a short time ago";
        hold_until(HoldKind::Quiet, text, since + settings.quiet_ms, now)
    }

    fn job_end_hold(&self, finding: &Finding, settings: &HealSettings, now: u64) -> Option<Hold> {
        let history = self.healing.clusters.get(&finding.cluster)?;
        let on_node = match &finding.node {
            Some(node) => history.node_jobs_ended_at.get(node),
            None => history.node_jobs_ended_at.values().max(),
        };
        let ended_at = history.job_ended_at.max(on_node.copied())?;
        hold_until(HoldKind::Quiet, "a job has just ended", ended_at + settings.quiet_ms, now)
    }

    fn budget_holds(&self, finding: &Finding, now: u64) -> [Option<Hold>; 3] {
        let own = finding.task.as_ref().map(|task| &task.id);
        // The budget is free again when the oldest of the last `max` actions leaves the period.
        let hold = |kind, text: &str, (max, period), counts: &dyn Fn(&PastAction) -> bool| {
            let others = self.healing.actions.iter().rev().filter(|it| Some(&it.task) != own);
            let oldest = others.filter(|it| counts(it)).nth(max - 1)?;
            hold_until(kind, text, oldest.at + period, now)
        };
        let target = finding.node.as_deref().unwrap_or("the seed lists");
        let in_cluster = |it: &PastAction| it.cluster == finding.cluster;
        [
            hold(
                HoldKind::NodeBudget,
                &format!("self-healing has already queued a task for {target} in the last 6 hours"),
                (1, NODE_PAUSE_MS),
                &|it| in_cluster(it) && it.node == finding.node,
            ),
            hold(
                HoldKind::ClusterBudget,
                "the server has acted 3 times in this cluster within a day",
                (MAX_ACTIONS_PER_CLUSTER_DAY, DAY_MS),
                &|it| in_cluster(it) && it.is_automatic,
            ),
            hold(
                HoldKind::FleetBudget,
                "the server has acted 10 times in all clusters within an hour",
                (MAX_ACTIONS_PER_FLEET_HOUR, HOUR_MS),
                &|it| it.is_automatic,
            ),
        ]
    }
}
