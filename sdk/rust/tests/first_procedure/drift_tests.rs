//! The code of `docs/how-to/write-a-report.md` does what the page says.
use crate::drift::{Flags, run};
use quorate_sdk::{
    ReportItem,
    RunStatus::{Done, Failed},
    SettingValue,
    testing::{Scripted, node_values, setting_values},
};

fn run_stage(host: &Scripted, stage: &str) {
    run(&host.node_in(stage, "UN"), &Flags { setting: "num_tokens".into() }).unwrap();
    host.assert_finished();
}

#[test]
fn page_shows_this_code() {
    let page = include_str!("../../../../docs/how-to/write-a-report.md");
    assert!(page.contains(include_str!("drift.rs")));
}

#[test]
fn each_node_returns_its_setting() {
    let reply = setting_values(&[SettingValue::Text("16".into())]);
    let host = Scripted::new([("settings read num_tokens", reply)]);
    run_stage(&host, "read");
    assert_eq!(host.value(), Some("16".into()));
}

#[test]
fn only_different_values_are_a_finding() {
    for (second, finding) in [("16", None), ("4", Some("num_tokens has 2 different values"))] {
        let values = [
            ("n1", Done, Some("16".into())),
            ("n2", Done, Some(second.into())),
            ("n3", Failed, None),
        ];
        let host = Scripted::new([("results values read", node_values(values))]);
        run_stage(&host, "compare");
        let report = host.report();
        let ReportItem::Table { rows, .. } = &report[0] else { panic!("{report:?}") };
        assert_eq!(*rows, [["n1", "16"], ["n2", second], ["n3", "(failed)"]]);
        assert_eq!(report.get(1).cloned(), finding.map(|text| ReportItem::Finding(text.into())));
    }
}

#[test]
fn withheld_value_is_not_compared() {
    let reply = setting_values(&[SettingValue::Withheld]);
    let host = Scripted::new([("settings read seed_provider", reply)]);
    let flags = Flags { setting: "seed_provider".into() };
    assert_eq!(run(&host.node_in("read", "UN"), &flags).unwrap_err().code, "usage");
    assert_eq!(host.value(), None);
}

#[test]
fn long_values_of_3000_nodes_fit_in_the_report() {
    let keys = Vec::from_iter((0..3_000).map(|number| format!("2001:db8::{number}")));
    let values = keys.iter().map(|key| (key.as_str(), Done, Some("x".repeat(1_000).into())));
    let host = Scripted::new([("results values read", node_values(values))]);
    run_stage(&host, "compare");
    assert!(matches!(&host.report()[..], [ReportItem::Table { rows, .. }] if rows.len() == 3_000));
}
