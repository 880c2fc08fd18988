//! The fleet's breaker. If nodes fail in several clusters together, the fault is probably the
//! network's or the server's, so the server stops acting until an admin resets it.
//!
//! It counts failed probes, not only findings. Findings open one after the other, and the first
//! ones would be acted on before the last one trips the breaker.
use super::{
    finding::{Finding, HealingRecord, Hold, HoldKind},
    state::{ClusterHistory, has_failed},
};
use crate::{fleet::Fleet, record::Record};
use quorate_spec::{HealMode, HealRule, HealSettings};

/// Failures that begin within this time of each other count as one outage.
const OUTAGE_WINDOW_MS: u64 = 600_000;

/// The number of clusters that trips the breaker in any fleet.
const MAX_CLUSTERS: usize = 3;

impl Fleet {
    /// Returns the reason why no rule acts in any cluster; `None` if the breaker is closed.
    pub fn breaker(&self) -> Option<Hold> {
        let reset_at = self.healing.reset_at;
        let cause = match (self.healing.tripped, self.rolled_back_at) {
            (Some((_, count)), _) => format!("nodes have failed in {count} clusters together"),
            (None, Some(at)) if reset_at.is_none_or(|reset| reset < at) => {
                "the database was rolled back, so past actions may be forgotten".into()
            }
            (None, _) => return None,
        };
        let text = format!("{cause}; an admin can run `quorate findings reset`");
        Some(Hold::new(HoldKind::Breaker, text))
    }

    /// Returns the record that trips the breaker, if other clusters failed together with a
    /// finding's node.
    pub(super) fn trip_record(&self, finding: &Finding) -> Option<Record> {
        let healing = &self.healing;
        // An admin has seen the failures from before the reset.
        let is_new = |at: &u64| healing.reset_at.is_none_or(|reset| *at > reset);
        let own = &healing.clusters.get(&finding.cluster)?.nodes_failed_at;
        let began = own.get(finding.node.as_ref()?).copied().filter(is_new)?;
        let is_related = |(name, history): &(&String, &ClusterHistory)| {
            let still_fails = |node| self.clusters[*name].health.get(node).is_some_and(has_failed);
            history.nodes_failed_at.iter().any(|(node, at)| {
                is_new(at)
                    && at.abs_diff(began) <= OUTAGE_WINDOW_MS
                    && (history.found_at >= Some(*at) || still_fails(node))
            })
        };
        let known = healing.clusters.iter().filter(|(name, _)| self.clusters.contains_key(*name));
        let clusters = known.filter(is_related).count();
        let is_tenth = clusters >= 2 && 10 * clusters >= self.clusters.len();
        let trips = (clusters >= MAX_CLUSTERS || is_tenth) && healing.tripped.is_none();
        (trips && self.has_acting_rule())
            .then_some(Record::Healing(HealingRecord::BreakerTripped { clusters }))
    }

    fn has_acting_rule(&self) -> bool {
        let acts = |it: HealSettings| HealRule::ALL.iter().any(|r| it.mode(*r) == HealMode::Act);
        self.clusters.values().any(|cluster| acts(HealSettings::of(&cluster.spec)))
    }
}
