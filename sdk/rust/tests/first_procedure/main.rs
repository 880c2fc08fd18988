//! The code of `docs/how-to/write-a-plugin.md` does what the page says.
#![allow(clippy::unwrap_used)]

pub mod plugin;

use quorate_sdk::{
    Arguments,
    testing::{Reply, Scripted, args, facts, ok},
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
        ("wait service-controllable", Reply::Node(facts("UN"))),
        ("nodetool drain", ok()),
        ("shell systemctl stop cassandra", ok()),
        ("wait stopped", Reply::Node(facts("DN"))),
        ("shell apt-get install -y --no-download -- tzdata", ok()),
        ("shell systemctl start cassandra", ok()),
        ("wait healthy", Reply::Node(facts("UN"))),
    ]);
    let given = [("package", "tzdata".into()), ("service", "systemctl {verb} cassandra".into())];
    let flags = plugin::Flags::read(&args(given)).unwrap();
    for stage in plugin::plan(&Default::default()).unwrap().stages {
        assert_eq!(stage.impact.is_some(), plugin::manifest().lighter_stages.contains(&stage.name));
        plugin::run(&host.node_in(&stage.name, "UN"), &flags).unwrap();
    }
    host.assert_finished();
}
