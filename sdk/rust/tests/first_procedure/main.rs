//! The code of `docs/how-to/write-a-plugin.md` does what the page says.
#![allow(clippy::unwrap_used)]

pub mod drift;
mod drift_tests;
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
