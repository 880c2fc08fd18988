//! Who may depend on whom.
use crate::workspace::Graph;
use std::collections::BTreeSet;

/// Each crate and those of ours that it may be built with. Dev-dependencies are free.
const RULES: [(&str, &[&str]); 28] = [
    ("contract", &[]),
    ("ring", &[]),
    ("schedule", &["contract", "ring"]),
    ("spec", &["ring", "schedule"]),
    ("journal", &["contract", "ring", "schedule", "spec"]),
    ("views", &["journal", "ring", "schedule"]),
    ("ports", &["contract", "journal", "ring", "schedule"]),
    ("runner", &["contract", "journal", "ports", "ring", "schedule", "views"]),
    ("nodetool", &["ports", "ring"]),
    ("cql", &["ports", "ring", "tls"]),
    ("wasm", EDGE),
    // An OpenSSH client, and nothing of what runs at its other end.
    ("ssh", &["ports"]),
    ("actions", &["ports", "ssh"]),
    ("store", EDGE),
    ("notify", &["ports", "spec", "tls"]),
    ("catalog", &["bundled", "contract", "ports", "ssh"]),
    // Bytes by their digests: it knows neither plugins nor clusters.
    ("registry", &["tls"]),
    ("tls", &[]),
    // Shares no code with ring or schedule, or one mistake would hide in both.
    ("sim", &["oracle", "ports", "signals"]),
    ("signals", &[]),
    ("bundled", &[]),
    ("templates", &[]),
    ("xtask", &[]),
    // From a specification to jobs. It opens the edges itself: whoever starts it would else write
    // the same.
    (
        "engine",
        &[
            "actions", "bundled", "catalog", "contract", "cql", "journal", "nodetool", "notify",
            "ports", "registry", "ring", "runner", "schedule", "spec", "ssh", "store", "views",
            "wasm",
        ],
    ),
    // A client of the engine: no runner, and no component.
    (
        "cli",
        &[
            "contract",
            "engine",
            "journal",
            "ports",
            "ring",
            "schedule",
            "signals",
            "sim",
            "spec",
            "store",
            "templates",
            "views",
        ],
    ),
    ("tests", &[]),
    // Shares nothing with what it is held against.
    ("oracle", &[]),
    ("fixtures", &["contract", "journal", "oracle", "ring", "schedule"]),
];

/// An edge: the ports and the words that they use.
const EDGE: &[&str] = &["contract", "journal", "ports", "ring", "schedule"];

#[test]
fn crates_depend_on_each_other_only_as_the_architecture_says() {
    let graph = Graph::load();
    for package in graph.ours() {
        let name = package.name.strip_prefix("quorate-").expect("our packages are named quorate-*");
        let rule = RULES.iter().find(|(known, _)| *known == name);
        let (_, allowed) = rule.unwrap_or_else(|| {
            panic!("{name} has no row in the rules: decide what it may depend on and add it")
        });
        let allowed: BTreeSet<String> = allowed.iter().map(|n| format!("quorate-{n}")).collect();
        for needed in graph.direct(package) {
            assert!(
                allowed.contains(needed),
                "{} depends on {needed}, which the architecture doesn't allow (it may use: {allowed:?})",
                package.name
            );
        }
    }
}

#[test]
fn the_rules_name_only_crates_that_exist_and_make_no_circle() {
    let graph = Graph::load();
    let names: BTreeSet<&str> = graph.ours().map(|package| package.name.as_str()).collect();
    let mut placed: BTreeSet<&str> = BTreeSet::new();
    while placed.len() < RULES.len() {
        let ready = RULES.iter().find(|(name, allowed)| {
            !placed.contains(name) && allowed.iter().all(|needed| placed.contains(needed))
        });
        let (name, _) = ready.expect("the rules allow a circle");
        assert!(names.contains(format!("quorate-{name}").as_str()), "{name} is no crate");
        placed.insert(name);
    }
}

#[test]
fn a_runner_links_no_edge() {
    let graph = Graph::load();
    for name in ["quorate-runner", "quorate-ports", "quorate-views"] {
        let linked = graph.linked(graph.our(name));
        for heavy in ["wasmtime", "russh", "rusqlite", "libsqlite3-sys"] {
            assert!(!linked.contains(heavy), "{name} links {heavy}");
        }
    }
}

#[test]
fn an_engine_knows_no_command_line_and_no_terminal_and_it_alone_knows_the_runner() {
    let graph = Graph::load();
    let linked = graph.linked(graph.our("quorate-engine"));
    for other in ["clap", "clap_builder", "crossterm", "signal-hook", "hyper"] {
        assert!(!linked.contains(other), "quorate-engine links {other}");
    }
    for package in graph.ours().filter(|package| package.name != "quorate-engine") {
        assert!(
            !graph.direct(package).contains("quorate-runner"),
            "{} names the runner: the engine gives what is needed of it",
            package.name
        );
    }
}
