//! The stages in which a command may stop and start Cassandra through the interface `service`.
use quorate_contract::{Impact, Manifest, Stage};
use quorate_schedule::{self as schedule, Policy, StageChange};

/// Returns `true` if the guard counts a running node as out, or would without the operator's own
/// `--impact` or `--strategy all`. `stage` is `None` in a job of one pass.
pub(super) fn counts_as_out(policy: &Policy, manifest: &Manifest, stage: Option<&Stage>) -> bool {
    let declares_down = match stage {
        Some(stage) => stage.impact.unwrap_or(manifest.impact) == Impact::Down,
        // The single pass may be one of the lighter stages.
        None => manifest.impact == Impact::Down && manifest.lighter_stages.is_empty(),
    };
    (declares_down || policy.impact == schedule::Impact::Down)
        && !policy.keeps_serving
        && policy.change.as_ref().is_none_or(StageChange::stops_live_node)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{from_value, json};

    #[test]
    fn only_the_operator_can_lower_the_impact_of_a_stop() {
        let manifest = json!({"name": "a", "version": "1", "summary": "s", "impact": "down"});
        let down: Manifest = from_value(manifest).unwrap();
        let lighter = Manifest { lighter_stages: vec!["look".into()], ..down.clone() };
        for (impact, scheduled) in
            [(Impact::None, schedule::Impact::None), (Impact::Load, schedule::Impact::Load)]
        {
            let policy = Policy { impact: scheduled, ..Policy::default() };
            let look = Stage { impact: Some(impact), ..Stage::new("look", "") };
            assert!(counts_as_out(&policy, &down, None));
            assert!(!counts_as_out(&policy, &Manifest { impact, ..down.clone() }, None));
            assert!(!counts_as_out(&policy, &lighter, None));
            assert!(!counts_as_out(&policy, &lighter, Some(&look)));
        }
        assert!(counts_as_out(&Policy::default(), &lighter, None));
        assert!(!counts_as_out(&Policy { keeps_serving: true, ..Policy::default() }, &down, None));
        let join = json!({
            "kind": "join", "order": [], "also-dead": [], "accept-loss": [],
            "allow-rack-change": false,
        });
        let change = Some(from_value(join).unwrap());
        assert!(!counts_as_out(&Policy { change, ..Policy::default() }, &down, None));
    }
}
