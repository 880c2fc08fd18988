//! Tests of the planned stages and of the checks before a job starts.
use quorate_sdk::{Failure, NodeFacts, PlanContext, Stage, testing::facts};
use serde_json::{Value, json};

/// The plan for a cluster of these releases, whose first node is the only target.
fn plan(releases: &str, arguments: Value) -> Result<Vec<Stage>, Failure> {
    let nodes = releases.split_whitespace().enumerate().map(|(place, release)| NodeFacts {
        key: place.to_string(),
        version: (release != "?").then(|| release.into()),
        ..facts("UN")
    });
    let context = PlanContext {
        cluster: "test".into(),
        arguments: serde_json::from_value(arguments).unwrap(),
        nodes: nodes.collect(),
        targets: vec!["0".into()],
        ..Default::default()
    };
    command_upgrade::plan(&context).map(|plan| plan.stages)
}

#[test]
fn pauses_after_canary_and_before_irreversible_stages() {
    let all = json!({"to": "5.0.4", "install": "apt", "storage-mode": "NONE", "sstables": true, "soak-time": 5});
    let stages = plan("4.1.9", all.clone()).unwrap();
    let names = |keep: fn(&Stage) -> bool| {
        let kept = stages.iter().filter(|stage| keep(stage));
        kept.map(|stage| stage.name.clone()).collect::<Vec<_>>().join(" ")
    };
    assert_eq!(names(|_| true), "check fetch snapshot canary roll settle scm-1 scm-2 sstables");
    assert_eq!(names(|stage| stage.pause.is_some()), "roll");
    assert_eq!(names(|stage| stage.no_way_back.is_some()), "scm-1 sstables");
    assert_eq!(names(|stage| stage.soak_ms == 5), "scm-1");
    assert_eq!(names(|stage| stage.again_elsewhere), "settle");
    let lighter = command_upgrade::manifest().lighter_stages.join(" ");
    assert_eq!(names(|stage| stage.impact.is_some()), lighter);
    assert!(plan("5.0.4", all).unwrap().iter().all(|stage| stage.soak_ms == 0));
}

#[test]
fn canary_soak_replaces_the_pause() {
    let stages = plan("4.1.9", json!({"to": "5.0.4", "install": "apt", "canary-soak": 7})).unwrap();
    assert!(stages.iter().all(|stage| stage.pause.is_none()));
    let soaks = stages.iter().filter(|stage| stage.soak_ms > 0);
    assert_eq!(Vec::from_iter(soaks.map(|stage| (&*stage.name, stage.soak_ms))), [("roll", 7)]);
    let canary = stages.iter().find(|stage| stage.name == "canary").unwrap();
    assert!(canary.summary.contains("do not change the schema"), "{}", canary.summary);
}

/// A cluster may have saved the flag.
#[test]
fn canary_soak_does_not_delay_a_rollback() {
    let back = json!({"to": "4.1.9", "install": "apt", "back": true, "canary-soak": 7});
    assert!(plan("5.0.4", back).unwrap().iter().all(|stage| stage.soak_ms == 0));
}

#[test]
fn rejects_impossible_upgrades() {
    for (releases, arguments, told) in [
        ("", json!({"to": "5.0"}), "is not a version"),
        ("", json!({"to": "5.0.4", "canary-soak": 0}), "use --yes-through roll"),
        ("", json!({"to": "6.0.0"}), "6.0.0 is not supported"),
        ("", json!({"to": "4.1.9", "storage-mode": "NONE"}), "needs Cassandra 5.0"),
        ("", json!({"to": "5.0.4", "tarball-url": "a"}), "needs --sha256"),
        ("", json!({"to": "5.0.4", "install": "apt", "install-script": ""}), "use exactly one of"),
        ("4.1.9", json!({"to": "5.0.4"}), "use exactly one of"),
        ("4.1.9", json!({"to": "4.1.8"}), "--back"),
        ("4.1.9 3.11.17", json!({"to": "5.0.4", "install": "apt"}), "4.0 or 4.1 first"),
        ("4.1.9 4.0.17", json!({"to": "5.0.4", "install": "apt"}), "three major versions"),
        ("5.0.4 4.1.9", json!({"to": "5.0.4", "sstables": true}), "stays on 4.1.9"),
        ("5.0.4 ?", json!({"to": "5.0.4", "sstables": true}), "version is unknown"),
        ("", json!({"to": "5.0.4", "tarball-url": "a?sig=1", "sha256": "0".repeat(64)}), "journal"),
        ("5.0.4 5.0.4", json!({"to": "5.0.4", "storage-mode": "NONE"}), "every node"),
    ] {
        let failure = plan(releases, arguments).unwrap_err();
        assert!(failure.message.contains(told), "{told}: {failure}");
    }
}
