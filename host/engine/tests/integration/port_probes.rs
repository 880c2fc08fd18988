//! `PortProber` against the simulator: the six states, and the SSH connections that probes use.
use quorate_engine::{
    Caller, Client, ClusterDefinition, KnownNode, KnownRing, PortProber, PortReading,
};
use quorate_schedule::{
    CqlPortState::{self, Down, Error, Slow, Timeout, Unauthorised, Up},
    MaintenanceMark, MarkEntry,
};
use quorate_sim::{CqlPortFault, CqlSpec, Sim, SimSpec, Timings};
use quorate_spec::{ClusterSelection, Spec};
use quorate_store::Home;
use serde_json::{Value, json};
use std::{fs, os::unix::fs::PermissionsExt, path::Path, sync::Arc, time::Duration};

const NODES: usize = 4;
const PATIENCE: Duration = Duration::from_secs(30);

struct OneCluster(ClusterDefinition, Home);

impl Client for OneCluster {
    fn cluster_definition(&self, _name: &str) -> Option<ClusterDefinition> {
        Some(self.0.clone())
    }

    fn home(&self) -> Option<&Home> {
        Some(&self.1)
    }
}

async fn start(change: impl FnOnce(&mut SimSpec)) -> Sim {
    let mut spec = SimSpec::uniform(1, NODES, 1);
    (spec.timings, spec.cql) = (Timings::fast(), Some(CqlSpec::default()));
    change(&mut spec);
    Sim::start(spec).await.unwrap()
}

fn ring(sim: &Sim) -> KnownRing {
    let nodes = sim.nodes().into_iter();
    let nodes = nodes.map(|it| KnownNode {
        host_id: it.host_id,
        address: it.address.to_string(),
        first_token: None,
    });
    KnownRing::new(sim.spec().cluster_name.clone(), nodes.collect())
}

async fn open_with_ring(sim: &Sim, mut settings: Value, ring: Option<KnownRing>) -> PortProber {
    settings["seed-host"] = json!([sim.seed()]);
    settings["ssh-config"] = json!(sim.ssh_config());
    let spec = serde_json::from_value(json!({ "settings": settings })).unwrap();
    let home = Home::open(&sim.ssh_config().with_file_name("operator")).unwrap();
    let caller = Caller::new(Arc::new(OneCluster(ClusterDefinition { spec, ring }, home)));
    let mut spec = Spec::new("", Default::default());
    spec.cluster = Some(ClusterSelection { name: "shop".into(), ..ClusterSelection::default() });
    PortProber::open(&caller, spec).await.unwrap()
}

async fn open(sim: &Sim, settings: Value) -> PortProber {
    open_with_ring(sim, settings, Some(ring(sim))).await
}

/// Probes a node. A busy test machine can delay any answer, so a late one is asked for again.
async fn read(sim: &Sim, prober: &PortProber, node: usize, log_in: bool) -> PortReading {
    let host_id = &sim.nodes()[node].host_id;
    let target = prober.nodes().into_iter().find(|it| it.host_id == *host_id).unwrap();
    for _ in 0..2 {
        let reading = prober.probe(&target, log_in).await;
        if log_in || ![Slow, Timeout].contains(&reading.state) {
            return reading;
        }
    }
    prober.probe(&target, log_in).await
}

async fn round(sim: &Sim, prober: &PortProber) -> Vec<CqlPortState> {
    let mut states = Vec::new();
    for node in 0..NODES {
        states.push(read(sim, prober, node, false).await.state);
    }
    states
}

fn assert_problem(reading: &PortReading, state: CqlPortState, text: &str) {
    assert_eq!(reading.state, state, "{reading:?}");
    assert!(reading.problem.as_ref().unwrap().contains(text), "{reading:?}");
}

/// Waits until exactly `ssh` SSH connections and no CQL connection are open. The simulator has no
/// event for a closed SSH connection.
async fn assert_connections(sim: &Sim, ssh: usize) {
    let count = |of: fn(&Sim, usize) -> usize| (0..NODES).map(|node| of(sim, node)).sum::<usize>();
    let open = || (count(Sim::ssh_connections), count(Sim::cql_connections));
    let mut ticks = tokio::time::interval(Duration::from_millis(20));
    let began = ticks.tick().await;
    while open() != (ssh, 0) && began.elapsed() < PATIENCE {
        ticks.tick().await;
    }
    assert_eq!(open(), (ssh, 0));
}

fn write_secret(path: &Path, text: &str) {
    fs::write(path, text).unwrap();
    fs::set_permissions(path, fs::Permissions::from_mode(0o600)).unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn tells_port_states_apart_directly_and_through_ssh() {
    let sim = start(|spec| spec.cql = Some(CqlSpec { direct: true, ..CqlSpec::default() })).await;
    let direct = json!({ "cql-direct": true, "cql-port": sim.cql_port() });
    for (settings, ssh) in [(direct, 0), (json!({}), 1)] {
        let prober = open(&sim, settings).await;
        assert_connections(&sim, 0).await;
        assert_eq!(round(&sim, &prober).await, [Up; NODES]);
        sim.cql_fault(1, Some(CqlPortFault::Slow(Duration::from_millis(260))));
        sim.cql_fault(2, Some(CqlPortFault::Mute));
        sim.native_transport_off(3, true);
        assert_eq!(round(&sim, &prober).await, [Up, Slow, Timeout, Down]);
        let slow = read(&sim, &prober, 1, false).await;
        assert!(slow.latency.unwrap() >= Duration::from_millis(260), "{slow:?}");
        sim.cql_fault(1, Some(CqlPortFault::OnlyV5));
        assert_problem(&read(&sim, &prober, 1, false).await, Error, "protocol version 4");
        (1..3).for_each(|node| sim.cql_fault(node, None));
        sim.native_transport_off(3, false);
        assert_eq!(round(&sim, &prober).await, [Up; NODES]);
        assert_connections(&sim, ssh).await;
    }
    sim.stop().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn login_is_tried_once_and_only_on_request() {
    let login = Some(("ops".into(), "sesame".into()));
    let sim = start(|spec| spec.cql = Some(CqlSpec { login, ..CqlSpec::default() })).await;
    let anonymous = open(&sim, json!({})).await;
    assert_problem(&read(&sim, &anonymous, 1, true).await, Unauthorised, "requires a login");

    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("password");
    let settings = json!({ "cql-username": "ops", "cql-password-file": file });
    write_secret(&file, "barley");
    let wrong = open(&sim, settings.clone()).await;
    assert_eq!(round(&sim, &wrong).await, [Up; NODES]);
    assert_eq!(sim.cql_logins(), 0);
    for logins in 1..=2 {
        let reading = read(&sim, &wrong, 1, true).await;
        assert_problem(&reading, Unauthorised, "login of ops was refused; check");
        assert!(!format!("{reading:?}").contains("barley"));
        assert_eq!(sim.cql_logins(), logins);
    }

    write_secret(&file, "sesame");
    let right = open(&sim, settings).await;
    fs::remove_file(&file).unwrap();
    let reading = read(&sim, &right, 1, true).await;
    assert_eq!((reading.problem, sim.cql_logins()), (None, 3));
    right.refresh().await.unwrap();
    sim.stop().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn refresh_finds_nodes_and_closes_its_connections() {
    let sim = start(|spec| spec.ssh_password = Some("sesame".into())).await;
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("password");
    write_secret(&file, "sesame");
    let prober = open_with_ring(&sim, json!({ "ssh-password-file": file }), None).await;
    fs::remove_file(&file).unwrap();
    assert!(prober.nodes().is_empty());
    prober.refresh().await.unwrap();
    assert_connections(&sim, 0).await;
    let nodes = prober.nodes();
    assert_eq!(nodes.len(), NODES);
    for target in &nodes {
        let node = &sim.nodes()[sim.index_of(&target.address).unwrap()];
        assert_eq!(target.host_id, node.host_id);
        assert_eq!(target.data_center.as_ref(), Some(&node.dc));
        assert_eq!(target.rack.as_ref(), Some(&node.rack));
        assert!(!target.is_changing);
    }

    // Concurrent first probes share one login.
    let (prober, mut probes) = (Arc::new(prober), tokio::task::JoinSet::new());
    for target in nodes {
        let prober = prober.clone();
        probes.spawn(async move { prober.probe(&target, false).await });
    }
    assert!(probes.join_all().await.iter().all(|reading| reading.latency.is_some()));
    let again = prober.clone();
    tokio::spawn(async move { again.refresh().await }).await.unwrap().unwrap();
    assert_connections(&sim, 1).await;
    sim.stop().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn refresh_refuses_another_cluster() {
    let sim = start(|_| {}).await;
    let mut other = ring(&sim);
    other.nodes.truncate(1);
    other.nodes[0].host_id = "deaddead-dead-4ead-8ead-deaddeaddead".into();
    let prober = open_with_ring(&sim, json!({}), Some(other)).await;
    let error = prober.refresh().await.unwrap_err();
    assert!(error.message.contains("is not in cluster shop"), "{error}");
    assert_eq!(prober.nodes().len(), 1);
    sim.stop().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn tunnel_leaves_dead_prohibiting_and_frozen_hosts() {
    let sim = start(|_| {}).await;
    let prober = open(&sim, json!({})).await;
    assert_eq!(round(&sim, &prober).await, [Up; NODES]);
    assert_eq!(sim.ssh_connections(0), 1);
    sim.sshd_down(0).await;
    assert_eq!(round(&sim, &prober).await, [Up; NODES]);
    assert_connections(&sim, 1).await;
    sim.refuse_tunnels(1, true);
    assert_eq!(round(&sim, &prober).await, [Up; NODES]);
    assert_connections(&sim, 1).await;
    sim.freeze_sshd(2);
    assert_eq!(round(&sim, &prober).await, [Up; NODES]);
    assert_eq!(sim.ssh_connections(3), 1);
    sim.stop().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn unusable_route_is_an_error_with_a_hint() {
    let sim = start(|_| {}).await;
    let nodetool = open(&sim, json!({ "via": "nodetool" })).await;
    assert_problem(&read(&sim, &nodetool, 0, false).await, Error, "via = nodetool");

    let wrong_port = open(&sim, json!({ "cql-port": 9043 })).await;
    wrong_port.refresh().await.unwrap();
    assert_problem(&read(&sim, &wrong_port, 1, false).await, Error, "check cql-port");

    (0..NODES).for_each(|node| sim.refuse_tunnels(node, true));
    let prohibited = open(&sim, json!({})).await;
    for node in 0..NODES {
        assert_problem(&read(&sim, &prohibited, node, false).await, Error, "AllowTcpForwarding");
    }

    for node in 0..NODES {
        sim.sshd_down(node).await;
    }
    let no_ssh = open(&sim, json!({})).await;
    assert_problem(&read(&sim, &no_ssh, 1, false).await, Error, "cannot probe through SSH");
    sim.stop().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_firewalled_node_keeps_its_own_connection() {
    let sim = start(|_| {}).await;
    sim.cql_fault(2, Some(CqlPortFault::RejectsPeers));
    sim.kill(3);
    let prober = open(&sim, json!({})).await;
    assert_eq!(round(&sim, &prober).await, [Up, Up, Up, Down]);
    assert_connections(&sim, 2).await;
    sim.sshd_down(3).await;
    assert_eq!(round(&sim, &prober).await, [Up, Up, Up, Down]);
    sim.stop().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn localhost_ports_are_probed_on_their_own_nodes() {
    let sim = start(|_| {}).await;
    (0..NODES).for_each(|node| sim.cql_fault(node, Some(CqlPortFault::LocalhostOnly)));
    let prober = open(&sim, json!({})).await;
    assert_problem(&read(&sim, &prober, 1, false).await, Error, "only on localhost");
    prober.refresh().await.unwrap();
    sim.native_transport_off(2, true);
    assert_eq!(round(&sim, &prober).await, [Up, Up, Down, Up]);
    assert_connections(&sim, NODES).await;
    sim.stop().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn mapped_nodes_share_one_connection() {
    let sim = start(|spec| spec.inner_addresses = true).await;
    let directory = tempfile::tempdir().unwrap();
    let map = directory.path().join("map");
    let lines = sim.nodes().into_iter().map(|it| format!("{} {}\n", it.address, it.ssh_address));
    fs::write(&map, lines.collect::<String>()).unwrap();
    let prober = open(&sim, json!({ "host-map": map })).await;
    assert_eq!(round(&sim, &prober).await, [Up; NODES]);
    prober.refresh().await.unwrap();
    assert_eq!(round(&sim, &prober).await, [Up; NODES]);
    assert_connections(&sim, 1).await;
    sim.stop().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn mark_stays_on_a_node_without_its_data() {
    let sim = start(|spec| spec.data_directories = 2).await;
    let prober = open(&sim, json!({})).await;
    let host_id = sim.nodes()[1].host_id.clone();
    let node = prober.nodes().into_iter().find(|it| it.host_id == host_id).unwrap();
    let mark = Some(MaintenanceMark::new(None, None, None, "ops", 0));
    prober.mark_store().unwrap().write(MarkEntry { host_id, serial: 1, mark }).await.unwrap();
    prober.check_unmark(&node, 0).await.unwrap();
    fs::remove_dir_all(&sim.disk(1).data_directories()[1]).unwrap();
    let refusal = prober.check_unmark(&node, 0).await.unwrap_err();
    assert!(refusal.summary().contains("no data files"), "{}", refusal.summary());
    sim.stop().await.unwrap();
}
