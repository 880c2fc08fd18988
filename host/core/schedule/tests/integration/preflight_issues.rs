//! The issues that the facts of a preflight raise.
use quorate_ring::NodeId;
use quorate_schedule::{
    ClockSkew, DetachMethod, DirectoryPeer, LiveAction, NodePreflight, PreflightIssue,
    PreflightIssueKind, PreflightReport, Probe, ProbeFailure, ProbeFailureKind, VersionFailure,
    preflight_issues,
};

/// A node with nothing amiss.
fn healthy_probe() -> Probe {
    Probe {
        user: "cassandra".into(),
        directory: "/var/lib/cassandra/.quorate".into(),
        free_kib: Some(10 << 20),
        free_files: Some(100_000),
        file_system: Some("ext4".into()),
        detach_method: DetachMethod::Setsid,
        clock_skew: Some(ClockSkew { min_ms: -80, max_ms: 40 }),
        boot_id: Some("boot".into()),
        survives_disconnect: Some(true),
        max_sessions: Some(8),
        ..Probe::default()
    }
}

fn node_preflight(node: u32, probe: Probe) -> NodePreflight {
    NodePreflight {
        node: NodeId(node),
        probe: Ok(probe),
        version: Some(Ok("5.0.4".into())),
        read_path: None,
    }
}

fn report_of(probes: Vec<Probe>) -> PreflightReport {
    let nodes = (0..).zip(probes).map(|(node, probe)| node_preflight(node, probe)).collect();
    PreflightReport { nodes, ..PreflightReport::default() }
}

/// Returns the only issue of two nodes, of which the second has this change.
fn only_issue(change: impl FnOnce(&mut Probe)) -> PreflightIssue {
    let mut probe = healthy_probe();
    change(&mut probe);
    let found = preflight_issues(&report_of([healthy_probe(), probe].into()));
    let [issue] = <[PreflightIssue; 1]>::try_from(found).unwrap();
    assert_eq!(issue.nodes, [NodeId(1)]);
    assert!(!issue.text.is_empty() && !issue.hint.is_empty());
    issue
}

#[test]
fn healthy_cluster_has_no_issues() {
    assert_eq!(preflight_issues(&report_of([healthy_probe(), healthy_probe()].into())), []);
    assert_eq!(preflight_issues(&PreflightReport::default()), []);
    let mut brief = healthy_probe();
    (brief.survives_disconnect, brief.max_sessions, brief.free_files) = (None, None, None);
    (brief.free_kib, brief.file_system, brief.clock_skew) = (None, None, None);
    assert_eq!(preflight_issues(&report_of([brief].into())), []);
}

#[test]
fn job_breaking_facts_are_fatal() {
    use PreflightIssueKind::*;
    for (kind, text, change) in [
        (
            Directory,
            "cassandra cannot write to /var/lib/cassandra/.quorate: Read-only file system",
            (|probe| probe.write_error = Some("Read-only file system".into())) as fn(&mut Probe),
        ),
        (Space, "No space left", |probe| {
            (probe.write_error, probe.free_kib) = (Some("No space left on device".into()), Some(0));
        }),
        (Directory, "is a link", |probe| probe.shared_dir_error = Some("/tmp/x is a link".into())),
        (Space, "512 KiB free", |probe| probe.free_kib = Some(512)),
        (Space, "only 3 inodes", |probe| probe.free_files = Some(3)),
        (Tools, "dd, ls -ln", |probe| probe.missing_tools = ["dd".into(), "ls -ln".into()].into()),
        (Program, "nodetool isn't in the PATH", |probe| {
            probe.missing_programs = ["nodetool".into()].into()
        }),
        (Detachment, "neither setsid", |probe| probe.detach_method = DetachMethod::Impossible),
        (Detachment, "kills a login's processes", |probe| probe.survives_disconnect = Some(false)),
        (Sessions, "to 1, and quorate uses up to 8", |probe| probe.max_sessions = Some(1)),
    ] {
        let issue = only_issue(change);
        assert!(issue.is_fatal && issue.kind == kind && issue.text.contains(text), "{issue:?}");
    }
    assert!(
        only_issue(|probe| probe.survives_disconnect = Some(false))
            .hint
            .contains("enable-linger cassandra")
    );
}

#[test]
fn tolerable_facts_are_warnings() {
    use PreflightIssueKind::*;
    for (kind, text, change) in [
        (Space, "60000 KiB free", (|probe| probe.free_kib = Some(60_000)) as fn(&mut Probe)),
        (Sessions, "to 4, and quorate uses up to 8", |probe| probe.max_sessions = Some(4)),
        (Volatile, "on tmpfs", |probe| probe.file_system = Some("tmpfs".into())),
        (Remote, "on nfs4", |probe| probe.file_system = Some("nfs4".into())),
        (Live, "remote command n1,main,1,1 of job k3f9", |probe| {
            probe.live_actions =
                [LiveAction { job: "k3f9".into(), action: "n1,main,1,1".into() }].into();
        }),
        (Clock, "its clock is 4.5 s behind this machine's", |probe| {
            probe.clock_skew = Some(ClockSkew { min_ms: -4600, max_ms: -4300 });
        }),
    ] {
        let issue = only_issue(change);
        assert!(!issue.is_fatal && issue.kind == kind && issue.text.contains(text), "{issue:?}");
    }
}

#[test]
fn clock_skew_is_reported_only_if_certain() {
    let with = |min_ms, max_ms| {
        let probe = Probe { clock_skew: Some(ClockSkew { min_ms, max_ms }), ..healthy_probe() };
        preflight_issues(&report_of([healthy_probe(), probe].into())).len()
    };
    assert_eq!(with(-9000, 900), 0, "a slow answer proves nothing");
    assert_eq!(with(1001, 60_000), 1);
    assert_eq!(with(-60_000, -1001), 1);
    assert_eq!(with(-1000, 1000), 0);
    // It is the operator's clock where most nodes agree.
    let ahead = || Probe {
        clock_skew: Some(ClockSkew { min_ms: 29_900, max_ms: 30_100 }),
        ..healthy_probe()
    };
    let odd =
        Probe { clock_skew: Some(ClockSkew { min_ms: 33_900, max_ms: 34_100 }), ..healthy_probe() };
    let found = preflight_issues(&report_of([ahead(), ahead(), odd, ahead()].into()));
    assert_eq!(found.len(), 2, "{found:?}");
    assert!(
        found[0].text.contains("this machine's clock is 30 s behind that of most nodes"),
        "{found:?}"
    );
    assert_eq!(found[0].nodes, [NodeId(0), NodeId(1), NodeId(3)]);
    assert!(found[1].text.contains("its clock is 4 s ahead of most nodes'"), "{found:?}");
    assert_eq!(found[1].nodes, [NodeId(2)]);
}

#[test]
fn identical_issues_merge_and_worst_comes_first() {
    let slow = || Probe { file_system: Some("tmpfs".into()), ..healthy_probe() };
    let bare = || Probe { missing_programs: ["nodetool".into()].into(), ..slow() };
    let found = preflight_issues(&report_of([slow(), bare(), healthy_probe(), bare()].into()));
    let reported: Vec<_> = found.iter().map(|issue| (issue.kind, issue.nodes.len())).collect();
    assert_eq!(reported, [(PreflightIssueKind::Program, 2), (PreflightIssueKind::Volatile, 3)]);
}

#[test]
fn shared_directory_is_reported_only_across_machines() {
    let sharing = |boot: Option<&str>| {
        let sharer = DirectoryPeer { node: "10.0.0.2".into(), boot_id: boot.map(Into::into) };
        preflight_issues(&report_of(
            [Probe { directory_peers: [sharer].into(), ..healthy_probe() }].into(),
        ))
        .len()
    };
    assert_eq!(sharing(Some("another")), 1);
    assert_eq!(sharing(None), 1);
    assert_eq!(sharing(Some("boot")), 0);
}

#[test]
fn own_actions_are_not_reported() {
    let live_actions = [LiveAction { job: "k3f9".into(), action: "n1,main,1,1".into() }].into();
    let mut report = report_of([Probe { live_actions, ..healthy_probe() }].into());
    report.job = Some("k3f9".into());
    assert_eq!(preflight_issues(&report), []);
}

#[test]
fn down_node_needs_login_but_not_nodetool() {
    let no_version = || VersionFailure {
        message: "connection refused".into(),
        hint: "look".into(),
        expected_if_down: true,
    };
    let mut report = report_of([healthy_probe(), healthy_probe()].into());
    report.nodes[0].version = Some(Err(no_version()));
    assert_eq!(preflight_issues(&report)[0].text, "connection refused");
    report.down = [NodeId(0)].into();
    assert_eq!(preflight_issues(&report), []);
    // Where nodetool says something else, it won't answer when the node is back either.
    let no_java =
        VersionFailure { message: "no java".into(), expected_if_down: false, ..no_version() };
    report.nodes[0].version = Some(Err(no_java));
    let found = preflight_issues(&report);
    assert!(found.len() == 1 && found[0].is_fatal && found[0].text == "no java", "{found:?}");
    for (kind, expected) in [
        (ProbeFailureKind::NoAnswer, "--ignore-down-nodes"),
        (ProbeFailureKind::NoLogin, "try another key"),
    ] {
        let (message, hint) = ("refused".into(), "try another key".into());
        report.nodes[0].probe = Err(ProbeFailure { kind, message, hint });
        let found = preflight_issues(&report);
        assert!(found[0].is_fatal && found[0].hint.contains(expected), "{found:?}");
    }
}

#[test]
fn rebooting_the_local_machine_is_fatal() {
    let other = Probe { boot_id: Some("other".into()), ..healthy_probe() };
    let own = |boot: Option<&str>| {
        let report = report_of(
            [healthy_probe(), other.clone(), Probe { boot_id: None, ..healthy_probe() }].into(),
        );
        preflight_issues(&PreflightReport { local_boot_id: boot.map(Into::into), ..report })
    };
    let [issue] = <[PreflightIssue; 1]>::try_from(own(Some("boot"))).unwrap();
    assert!(issue.is_fatal && issue.nodes == [NodeId(0)], "{issue:?}");
    assert_eq!(issue.kind, PreflightIssueKind::OwnMachine);
    assert_eq!(own(Some("bastion")), []);
    assert_eq!(own(None), []);
}
