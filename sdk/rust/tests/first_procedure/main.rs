//! The code of `docs/how-to/write-a-plugin.md` does what the page says.
#![allow(clippy::unwrap_used)]

pub mod drift;
mod drift_tests;
pub mod plugin;
pub mod throttle;

use quorate_sdk::{
    Arguments, Outcome,
    testing::{Reply, Scripted, args, attribute_change, facts, ok},
};

#[test]
fn the_page_shows_this_code_in_at_most_60_lines() {
    let code = include_str!("plugin.rs");
    assert!(include_str!("../../../../docs/how-to/write-a-plugin.md").contains(code));
    assert!(code.lines().count() <= 60);
}

#[test]
fn a_node_downloads_in_one_stage_and_installs_in_the_next() {
    let host = Scripted::new([
        ("shell apt-get install -y --download-only -- tzdata", ok()),
        ("service stop", ok()),
        ("shell apt-get install -y --no-download -- tzdata", ok()),
        ("service start", ok()),
        ("wait healthy", Reply::Node(facts("UN"))),
    ]);
    let given = [("package", "tzdata".into())];
    let flags = plugin::Flags::read(&args(given)).unwrap();
    for stage in plugin::plan(&Default::default()).unwrap().stages {
        assert_eq!(stage.impact.is_some(), plugin::manifest().lighter_stages.contains(&stage.name));
        plugin::run(&host.node_in(&stage.name, "UN"), &flags).unwrap();
    }
    host.assert_finished();
}

#[test]
fn the_page_shows_the_template_in_at_most_30_lines() {
    let template = include_str!("../../../templates/rust-command/src/lib.rs");
    let (code, _) = template.split_once("\n#[cfg(test)]").unwrap();
    assert!(include_str!("../../../../docs/how-to/write-a-plugin.md").contains(code));
    assert!(code.lines().count() <= 30);
}

#[test]
fn throttle_of_its_page_sets_and_then_saves() {
    let page = include_str!("../../../../docs/how-to/change-a-running-node.md");
    assert!(page.contains(include_str!("throttle.rs")));
    let set = "jmx set org.apache.cassandra.db:type=StorageService CompactionThroughputMbPerSec 16";
    let host = Scripted::new([
        (set, attribute_change(64, 16)),
        ("settings-save save compaction_throughput=16MiB/s", Reply::Json(true.into())),
    ]);
    let end = throttle::run(&host.node("UN"), &throttle::Flags { mib: 16 });
    assert_eq!(end, Ok(Outcome::done("from 64 to 16 MiB/s")));
}

/// Without `roles`, a manifest gets the rules for released plugins.
#[test]
fn examples_declare_their_roles() {
    for manifest in [plugin::manifest(), drift::manifest(), throttle::manifest()] {
        assert!(manifest.roles.is_some(), "{}", manifest.name);
    }
}
