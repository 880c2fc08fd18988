//! Conversions between requests and specs, and the flags that need an approval.
use crate::fixtures::*;
use quorate_fleet::{ContinueOptions, TaskRequest};
use quorate_spec::{ClusterSpec, JmxMode, Spec};
use serde_json::{Value, json};

/// Returns a request for a restart with these further fields.
fn restart(mut fields: Value) -> TaskRequest {
    fields.as_object_mut().unwrap().entry("command").or_insert(json!("restart"));
    from_json(fields)
}

#[test]
fn every_field_survives_a_round_trip() {
    let mut full = restart(json!({
        "arguments": {"no-drain": true, "service": "s {verb}", "set": ["a=1", "b=2"]},
        "words": ["-x"], "host": ["10.0.0.1", "::1", "db-1.example"], "dc_filter": ["dc1"],
        "without": ["between"], "strategy": "one", "strategy_arg": ["a=1"], "dc_parallel": false,
        "max_concurrency": 2, "stop_after": 3, "yes_through": "canary", "max_failures": "10%",
        "node_done_pause": "1500ms", "between": ["Sat UTC"], "not_between": ["08:00-09:00 UTC"],
        "ignore_down_nodes": true, "allow_long_down": true, "keep": ["shop=ONE", "QUORUM"],
        "keyspace": ["shop"], "rf": ["shop:dc1=3"], "accept_outage": ["logs"], "max_out": "40%",
        "allow_topology_change": true, "impact": "load", "gate": ["up"], "no_gate": ["schema"],
    }));
    (full.timeout, full.stable) = (Some("600s".into()), Some("7s".into()));
    (full.round_pause, full.steal_lease) = (Some("250ms".into()), Some("job1".into()));
    (full.rack, full.except) = (vec!["r1".into()], vec!["10.0.0.2".into()]);
    (full.force, full.accept_missing_leases) = (true, true);
    full.confirm = vec!["a".into()];
    for request in [full, request("restart")] {
        let spec = request.to_spec("a").unwrap();
        assert!(spec.guarantee.strict);
        assert_eq!(TaskRequest::from_spec(&spec), Ok(request));
    }
}

#[test]
fn flag_with_default_value_still_overrides() {
    let mut spec = request("restart").to_spec("a").unwrap();
    spec.cluster.as_mut().unwrap().overrides.extend(["stable".into(), "round-pause".into()]);
    spec.limits.set_round_pause(Some(2_000));
    assert_eq!(TaskRequest::from_spec(&spec).unwrap().to_spec("a"), Ok(spec));
}

#[test]
fn refuses_each_local_flag() {
    type Change = fn(&mut Spec);
    let cases: [(&str, Change); 16] = [
        ("par", |it| it.local_command_line = Some("id".into())),
        ("par", |it| it.site = from_json(json!({"here": {"directory": "/", "nodetool": false}}))),
        ("--seed-host", |it| it.targets.seeds.push("n1".into())),
        ("--node-file", |it| it.targets.host_file = Some("f".into())),
        ("--inventory", |it| it.targets.inventory = Some("f".into())),
        ("--inventory", |it| it.targets.inventory_group = Some("g".into())),
        ("--host-map", |it| it.addressing.host_map = Some("f".into())),
        ("SSH", |it| it.login.user = Some("root".into())),
        ("nodetool", |it| it.nodetool.command = Some("id".into())),
        ("CQL", |it| it.cql.direct = true),
        ("--plugin-limit", |it| it.limits.plugin.push("memory=1".into())),
        ("--hosts-variables", |it| it.hosts_variables = Some("f".into())),
        ("--enforced-job-id", |it| it.job = Some("j".into())),
        ("--output-directory", |it| it.output_directory = Some("d".into())),
        ("--notify", |it| it.notify.commands.push("id".into())),
        ("--cluster-parallel", |it| it.order.clusters_in_parallel = Some(false)),
    ];
    for (flag, change) in cases {
        let mut spec = request("restart").to_spec("a").unwrap();
        change(&mut spec);
        assert!(TaskRequest::from_spec(&spec).unwrap_err().contains(flag), "{flag}");
    }
    let with_seed = json!({"command": "restart", "seed_host": ["n1"]});
    assert!(serde_json::from_value::<TaskRequest>(with_seed).is_err());
}

#[test]
fn invalid_value_is_refused_by_its_key() {
    let paths = ["", "../x", "./x.wasm", "/bin/sh", "a b", "-x"];
    let hosts = ["", "root@n1", "n1:22", "[::1]:22", "-oProxyCommand=x", "n1,n2", "n1\n"];
    let logins = ["seed-host", "ssh-config", "sudo", "strict", "lease-dir", "service"];
    let mut cases = Vec::new();
    cases.extend(paths.iter().flat_map(|it| [("command", json!(it)), ("strategy", json!(it))]));
    cases.extend(hosts.map(|it| ("host", json!([it]))));
    cases.extend(logins.map(|it| ("without", json!([it]))));
    cases.extend(["between", "not_between", "keep", "rf", "gate"].map(|it| (it, json!(["?"]))));
    let single = ["max_failures", "max_out", "node_done_pause", "timeout", "stable", "round_pause"];
    cases.extend(single.map(|it| (it, json!("?"))));
    for (key, value) in cases {
        let refusal = restart(json!({ key: value })).to_spec("a").unwrap_err();
        assert!(refusal.message.starts_with(&format!("{key}: ")), "{value}: {refusal}");
    }
}

#[test]
fn without_jmx_can_only_mean_a_saved_argument() {
    let saved: ClusterSpec =
        from_json(json!({"settings": {"jmx": "off"}, "arguments": {"probe": {"jmx": "x"}}}));
    let to_spec = |command: &str| {
        restart(json!({"command": command, "without": ["jmx"]})).to_job_spec("a", &saved)
    };
    assert!(to_spec("restart").is_err());
    let mut spec = to_spec("probe").unwrap();
    saved.apply(&mut spec, |_| true).unwrap();
    assert_eq!(spec.nodetool.jmx.mode, Some(JmxMode::Off));
    assert!(spec.cluster.unwrap().without.contains("jmx"));
}

#[test]
fn command_line_quotes_and_omits_the_cluster() {
    let request = restart(json!({"without": ["keep"], "between": ["Sat UTC"]}));
    let line = request.command_line();
    assert!(line.starts_with("restart --without keep ") && line.contains("Sat UTC'"), "{line}");
    assert!(!line.contains("--cluster") && !line.contains("--strict"), "{line}");
}

#[test]
fn finds_each_weakening_flag() {
    let cluster = cluster_spec(json!({"stable": "2m", "between": "Sat UTC"}));
    for (key, value) in [
        ("force", json!(true)),
        ("impact", json!("none")),
        ("no_gate", json!(["schema"])),
        ("keep", json!(["LOCAL_QUORUM", "shop=QUORUM"])),
        ("keyspace", json!(["shop"])),
        ("rf", json!(["shop:dc1=5"])),
        ("accept_outage", json!(["shop"])),
        ("max_out", json!("100%")),
        ("stable", json!("119s")),
        ("between", json!(["00:00-24:00 UTC"])),
        ("allow_topology_change", json!(true)),
        ("allow_long_down", json!(true)),
        ("steal_lease", json!("job1")),
        ("accept_missing_leases", json!(true)),
        ("without", json!(["not-between"])),
    ] {
        let flags = restart(json!({ key: value })).weakening_flags(&cluster);
        assert_eq!(flags, [format!("--{}", key.replace('_', "-"))]);
    }
    assert_eq!(restart(json!({"strategy": "all"})).weakening_flags(&cluster), ["--strategy all"]);
}

#[test]
fn stricter_flags_need_no_approval() {
    let request = restart(json!({
        "impact": "down", "keep": ["LOCAL_QUORUM"], "stable": "2m", "strategy": "one",
        "between": ["Sat UTC"], "not_between": ["Sun UTC"], "stop_after": 1,
    }));
    assert_eq!(request.weakening_flags(&cluster_spec(json!({"stable": "2m"}))), [""; 0]);
}

#[test]
fn finds_weakening_flags_of_continue() {
    let flags = |options| from_json::<ContinueOptions>(options).weakening_flags();
    assert_eq!(flags(json!({"retry_failed": true, "stop_after": 1, "reopen": true})), [""; 0]);
    let all = json!({"allow_long_down": true, "steal_lease": "j", "accept_missing_leases": true});
    assert_eq!(flags(all), ["--allow-long-down", "--steal-lease", "--accept-missing-leases"]);
}
