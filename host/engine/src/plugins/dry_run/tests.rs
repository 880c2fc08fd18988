//! Dry runs of commands that are plain functions.
use super::{CommandDryRun, DryRun, DryRunEvent, MockAnswers, MockCluster, MockDefaults};
use crate::EngineError;
use quorate_contract::{Manifest, PlanContext, PlanDocument, Stage};
use quorate_ports::{
    BoxFuture, CommandError, CommandHost, FileCall, FileOperation, HostCalls, JmxCall, JmxRequest,
    LogLevel, Outcome, PeerRead, RunInput,
};
use quorate_spec::{Spec, Targets};
use serde_json::{from_value, json};
use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

const ONE_NODE: &str = "[[node]]\nfiles = { '/a' = 'old' }";

/// A command's logic. The number counts the instances, which no real component can do.
type Logic = fn(Arc<dyn HostCalls>, u64) -> BoxFuture<'static, String>;

struct NativeCommand {
    manifest: Manifest,
    logic: Logic,
    instances: AtomicU64,
}

impl CommandHost for NativeCommand {
    fn manifest(&self) -> &Manifest {
        &self.manifest
    }

    fn digest(&self) -> &str {
        "00"
    }

    fn plan(&self, _: PlanContext) -> BoxFuture<'_, Result<PlanDocument, CommandError>> {
        let stages = vec![Stage { name: "main".into(), ..Stage::default() }];
        Box::pin(async { Ok(PlanDocument { stages }) })
    }

    fn run(&self, _: RunInput, calls: Arc<dyn HostCalls>) -> BoxFuture<'_, Outcome> {
        let run = (self.logic)(calls, self.instances.fetch_add(1, Ordering::Relaxed));
        Box::pin(async { Outcome::Done(run.await) })
    }
}

fn parse(topology: impl AsRef<[u8]>) -> Result<MockCluster, EngineError> {
    let answers = MockAnswers { files: vec![("/a".into(), "shared".into())], ..Default::default() };
    MockCluster::parse(
        "nodes.toml".as_ref(),
        topology.as_ref(),
        MockDefaults { state: "UN".into(), version: "5.0.4".into(), answers },
    )
}

async fn run(topology: &str, crashes: bool, logic: Logic) -> CommandDryRun {
    let manifest = json!({ "name": "own", "version": "1.0.0", "summary": "s", "impact": "none" });
    let command =
        NativeCommand { manifest: from_value(manifest).unwrap(), logic, instances: 0.into() };
    let dry_run = DryRun { cluster: parse(topology).unwrap(), granted: Vec::new(), crashes };
    dry_run.run_command(&command, &Spec::new("own", Targets::default())).await.unwrap()
}

async fn divergence(logic: Logic) -> String {
    match run(ONE_NODE, true, logic).await.stages[0].remove(0).2 {
        Outcome::Failed { code, message, .. } if code == "diverged" => message,
        other => panic!("{other:?}"),
    }
}

async fn read_peer(calls: &dyn HostCalls, node: &str) -> String {
    let read = PeerRead {
        node: node.into(),
        path: "/a".into(),
        max_bytes: 99,
        limits: Default::default(),
    };
    match calls.peer_read(read).await {
        Ok(content) => String::from_utf8_lossy(content.expose()).into_owned(),
        Err(_) => "error".into(),
    }
}

async fn read_and_remove(calls: &dyn HostCalls) -> String {
    let call = |operation| calls.files(FileCall::new(String::from("/a"), operation));
    let file = call(FileOperation::Read(99)).await.unwrap();
    call(FileOperation::Remove(file.facts.unwrap().sha256.unwrap())).await.unwrap();
    String::from_utf8_lossy(file.content.unwrap().expose()).into_owned()
}

#[tokio::test]
async fn crashes_repeat_no_call_sleep_or_line() {
    let logic: Logic = |calls, _| {
        Box::pin(async move {
            calls.log(LogLevel::Info, "first".into());
            calls.sleep(5).await;
            calls.log(LogLevel::Info, read_and_remove(&*calls).await);
            calls.now().await.to_string()
        })
    };
    let (crashed, whole) = (run(ONE_NODE, true, logic).await, run(ONE_NODE, false, logic).await);
    assert_eq!((crashed.crashes, whole.crashes), (4, 0));
    assert_eq!(crashed.stages, whole.stages);
    assert!(whole.stages[0][0].1.contains(&DryRunEvent::Log(LogLevel::Info, "old".into())));
}

#[tokio::test]
async fn replay_names_another_or_a_missing_call() {
    let other = divergence(|calls, instance| {
        Box::pin(async move {
            calls.sleep(instance).await;
            String::new()
        })
    });
    assert_eq!(
        other.await,
        "cannot replay the plugin: call 1 was `sleep 0 ms` before the interruption, and is \
         `sleep 1 ms` now (simulated crash after call 1)"
    );
    let missing = divergence(|calls, instance| {
        Box::pin(async move { if instance == 0 { calls.now().await } else { 0 }.to_string() })
    });
    assert!(missing.await.contains("is `end of the run` now"));
}

#[tokio::test]
async fn replay_reads_a_peer_file_again() {
    let message = divergence(|calls, _| {
        Box::pin(async move { read_peer(&*calls, "node1").await + &read_and_remove(&*calls).await })
    })
    .await;
    assert!(message.contains("cannot read /a on node1 again"), "{message}");
    assert!(message.ends_with("after call 3)"), "{message}");
}

#[tokio::test]
async fn long_run_crashes_when_its_calls_double() {
    let logic: Logic = |calls, _| {
        Box::pin(async move {
            for _ in 0..600 {
                calls.sleep(1).await;
            }
            String::new()
        })
    };
    assert_eq!(run(ONE_NODE, true, logic).await.crashes, 130);
}

#[tokio::test]
async fn each_node_has_its_own_answers() {
    let topology = "node = [{ files = { '/a' = 'own' } }, { failing = ['cql'] }, \
        { failing = ['peer-files'] }, { target = false }]";
    let logic: Logic = |calls, _| {
        Box::pin(async move {
            let mut texts = Vec::new();
            for node in calls.topology().await.unwrap().nodes {
                texts.push(read_peer(&*calls, &node.key).await);
            }
            texts.join(" ")
        })
    };
    let result = run(topology, true, logic).await;
    assert_eq!(result.stages[0].len(), 3);
    assert_eq!(result.stages[0][0].2, Outcome::Done("own shared error error".into()));
    assert_eq!(result.unmatched_prefix, Some(("cql".into(), Some("node2".into()))));
}

#[tokio::test]
async fn jmx_is_unavailable_without_a_given_answer() {
    let topology = "node = [{ printing = { 'jmx read d:k=a' = '0.5' } }, {}]";
    let logic: Logic = |calls, _| {
        Box::pin(async move {
            let attributes = ["d:k=a", "d:k=b"].map(|bean| (bean.into(), "Value".into()));
            let call = JmxCall::new(JmxRequest::Read(attributes.into()), "{}").unwrap();
            json!(calls.jmx(call).await).to_string()
        })
    };
    let result = run(topology, true, logic).await;
    for (node, expected) in [(0, "0.5"), (0, "no-bean"), (1, "jmx-unavailable")] {
        let outcome = &result.stages[0][node].2;
        assert!(matches!(outcome, Outcome::Done(text) if text.contains(expected)), "{outcome:?}");
    }
}

#[test]
fn malformed_topology_names_line_and_fix() {
    let cases: [(&[u8], _, _); 5] = [
        (b"\xff\xfe[\0[\0", 1, "save the file as UTF-8"),
        (b"[[node]]\nrack = 'Z\xfcrich'", 2, "save the file as UTF-8"),
        (b"[[node]]\nseed =\xc2\xa0true", 2, "no-break space"),
        (b"\xef\xbb\xbf[[node]]\r\n[[node]]\r\nstate = 'dn'", 3, "capital letters"),
        (b"[[node]]\naddress = 'db1'", 2, "IP address"),
    ];
    for (bytes, line, fix) in cases {
        let error = parse(bytes).unwrap_err();
        assert_eq!(error.at, format!("nodes.toml:{line}"), "{error}");
        assert!(error.to_string().contains(fix), "{error}");
    }
}

#[test]
fn rejects_unusable_topologies() {
    for (topology, reason) in [
        ("node = []", "no node is a target"),
        ("node = [{ dc = 'a' }]", "unknown field `dc`"),
        ("node = [{}, { key = 'node1' }]", "used twice"),
        ("node = [{}, { address = '10.0.0.1' }]", "two nodes have the address"),
        ("node = [{ files = { a = '' } }]", "absolute path"),
        ("node = [{}]\nkeyspaces.k.dc9 = 3", "dc9, which has no node"),
        (&"[[node]]\n".repeat(3_001), "more than 3000 nodes"),
    ] {
        let error = parse(topology).unwrap_err();
        assert!(error.message.contains(reason), "{error}");
    }
}
