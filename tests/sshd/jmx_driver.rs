//! Reads real nodes over JMX and with nodetool, for `tests/cassandra/test_jmx.py`.
//!
//! Standard input has a line of settings, and then one `WAY HOST READ` on each line. Each answer
//! is a line of JSON on standard error, which the test harness leaves alone.
#[path = "../../host/engine/src/access/ssh_dialer.rs"]
mod ssh_dialer;

use quorate_actions::{ActionOptions, SshTransport};
use quorate_dial::{ClientTls, TlsFiles};
use quorate_jmx::{JmxFirstCluster, JmxOptions, Login};
use quorate_nodetool::{JmxPassword, JmxUser, Nodetool, NodetoolCall};
use quorate_ports::{
    Cluster, ClusterError, Gauge, NodeHost, NodeKey, ReplicationOverrides, Secret,
};
use quorate_ring::RingMember;
use quorate_ssh::SshOptions;
use serde_json::{Value, json};
use std::{
    fmt::Debug,
    io::stdin,
    path::Path,
    sync::{Arc, mpsc},
    time::Duration,
};

/// Opens both adapters over one SSH client.
fn open(settings: &Value, warnings: mpsc::Sender<String>) -> (Arc<Nodetool>, JmxFirstCluster) {
    let path = |key: &str| settings[key].as_str().map(Path::new);
    let timeout = Duration::from_secs(settings["timeout"].as_u64().unwrap());
    let config = path("ssh_config").unwrap();
    let mut options = SshOptions::isolated(config.parent().unwrap()).unwrap();
    options.config_file = Some(config.into());
    let ssh = Arc::new(SshTransport::new(options, ActionOptions::default()).unwrap());
    let login = settings["user"].as_str().map(|user| Login {
        user: user.into(),
        password: Secret::new(settings["password"].as_str().unwrap().as_bytes().to_vec()),
    });
    let user = login
        .clone()
        .map(|login| JmxUser { name: login.user, password: JmxPassword::Given(login.password) });
    let call = NodetoolCall { user, ..NodetoolCall::default() };
    let nodetool = Arc::new(Nodetool::new(ssh.clone(), call, timeout));
    let files = TlsFiles { authorities: path("ca"), identity: path("cert").zip(path("key")) };
    let options = JmxOptions {
        dialer: ssh_dialer::tunnel_dialer(&ssh),
        port: serde_json::from_value(settings["port"].clone()).unwrap(),
        is_port_given: true,
        login,
        tls: files.authorities.map(|_| ClientTls::new(files, true, "jmx").unwrap()),
        is_required: settings["required"] == true,
        timeout,
        on_fallback: Arc::new(move |line: &str| warnings.send(line.into()).unwrap()),
    };
    (nodetool.clone(), JmxFirstCluster::new(nodetool, options))
}

/// Describes items whose order means nothing.
fn unordered(items: impl IntoIterator<Item: Debug>) -> Value {
    let mut texts: Vec<String> = items.into_iter().map(|item| format!("{item:?}")).collect();
    texts.sort();
    json!(texts)
}

fn by_address(members: &[RingMember]) -> Value {
    let entry = |member: &RingMember| {
        (member.address.to_string(), json!([member.status.to_string(), format!("{member:?}")]))
    };
    members.iter().map(entry).collect()
}

async fn read(
    cluster: &dyn Cluster,
    node: &NodeHost,
    name: &str,
    overrides: &ReplicationOverrides,
) -> Result<Value, ClusterError> {
    Ok(match name {
        "topology" => json!(cluster.read_topology(node, overrides).await?.topology),
        "topology_without_tables" => {
            json!(cluster.read_topology_by_nodetool(node, overrides).await?.topology)
        }
        "ring_members" => by_address(&cluster.ring_members(node).await?),
        "poll_ring_members" => by_address(&cluster.poll_ring_members(node).await?),
        "loads" => unordered(cluster.loads(node).await?),
        "own_state" | "poll_own_state" => {
            let state = match name {
                "own_state" => cluster.own_state(node).await?,
                _ => cluster.poll_own_state(node).await?,
            };
            json!({
                "host_id": state.host_id,
                "serving": state.serving,
                "generation": state.generation,
                "tokens": unordered(state.tokens),
            })
        }
        "streams" => json!(cluster.streams(node).await?),
        "schema_versions" => {
            let mut report = cluster.schema_versions(node).await?;
            for nodes in report.versions.values_mut().chain(report.releases.values_mut()) {
                nodes.sort();
            }
            json!(format!("{report:?}"))
        }
        "cluster_name" => json!(cluster.cluster_name(node).await?),
        "metadata_members" => unordered(cluster.metadata_members(node).await?),
        "version" => json!(cluster.version(node).await?),
        "mode" => json!(cluster.mode(node).await?),
        "net_stats" => json!(format!("{:?}", cluster.net_stats(node).await?)),
        "gauge_compactions" => json!(cluster.measure(node, Gauge::Compactions).await?),
        "gauge_streams" => json!(cluster.measure(node, Gauge::Streams).await?),
        "gauge_repairs" => json!(cluster.measure(node, Gauge::Repairs).await?),
        "gauge_hints" => json!(cluster.measure(node, Gauge::Hints).await?),
        _ => panic!("unknown read {name}"),
    })
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "tests/cassandra/test_jmx.py starts it and judges its answers"]
async fn serves_reads_of_real_nodes() {
    let mut lines = stdin().lines().map(Result::unwrap);
    let settings: Value = serde_json::from_str(&lines.next().unwrap()).unwrap();
    let overrides = serde_json::from_value(settings["replication"].clone()).unwrap();
    let (sender, warnings) = mpsc::channel();
    let (nodetool, jmx) = open(&settings, sender);
    for line in lines {
        let [way, host, name] = Vec::from_iter(line.split(' '))[..] else { panic!("{line}") };
        let cluster: &dyn Cluster = if way == "jmx" { &jmx } else { &*nodetool };
        let node = NodeHost { key: NodeKey(host.into()), host: host.into() };
        let mut answer = match read(cluster, &node, name, &overrides).await {
            Ok(value) => json!({ "value": value }),
            Err(error) => {
                json!({ "error": format!("{:?}", error.kind), "message": error.with_hint_text() })
            }
        };
        answer["warnings"] = warnings.try_iter().collect();
        eprintln!("{answer}");
    }
}
