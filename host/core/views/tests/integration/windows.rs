//! The forecast of a plan with time windows.
use quorate_fixtures::ClusterFixture;
use quorate_ring::NodeId;
use quorate_schedule::{Guard, Policy, Strategy, WavePlan};
use quorate_views::PlanView;
use serde_json::json;

#[test]
fn plan_shows_start_time_and_window_overruns() {
    let mut policy = Policy { strategy: Strategy::One, ..Policy::default() };
    policy
        .windows
        .between
        .push("1970-01-02..1970-01-03 02:00-03:00 Europe/Berlin".parse().unwrap());
    let mut created =
        quorate_fixtures::created_record(ClusterFixture::new("dc1 r1 5").topology(), policy);
    created.durations = (1..5).map(|node| (NodeId(node), 40 * 60_000)).collect();
    let guard = Guard::new(&created.topology, &created.policy);
    let waves = WavePlan::plan(&created.topology, &guard, &created.policy, &created.targets);
    let view = PlanView {
        created: &created,
        waves: &waves,
        warnings: &[],
        sizes: None,
        verbose: false,
        wall_clock_ms: 0,
    };
    let expected = "
windows  --between '1970-01-02..1970-01-03 02:00-03:00 Europe/Berlin'
begins   Fri 1970-01-02 02:00 CET; that window closes Fri 1970-01-02 03:00 CET
estimate the job ends about Sat 1970-01-03 03:20 CET, if nodes take as long as before
         1 node without a past duration, counted as the slowest
         2 nodes would still run when a window closes
         2 nodes would wait for a later window
         1 node would not fit into any window
";
    assert!(view.text().contains(expected), "{}", view.text());
    let windows = &view.json()["windows"];
    assert_eq!(windows["starts"], "1970-01-02T01:00:00.000Z");
    assert_eq!(windows["fit"]["run_over"], json!(["10.0.0.1", "10.0.0.3"]));
    assert_eq!(windows["fit"]["left"], json!(["10.0.0.4"]));
}
