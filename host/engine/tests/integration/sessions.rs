//! Several jobs in one process, without a command line and a terminal.
use quorate_engine::{Client, Continue, Session, SystemClock};
use quorate_journal::{Record, Stamped};
use quorate_schedule::End;
use quorate_sim::{Sim, SimSpec, Timings};
use quorate_spec::Spec;
use quorate_store::Home;
use serde_json::json;
use std::{
    path::Path,
    sync::{Arc, Mutex},
};

/// Who remembers what it was told, and is asked nothing.
#[derive(Default)]
struct Listener {
    lines: Mutex<Vec<String>>,
    created: Mutex<Vec<String>>,
}

impl Client for Listener {
    fn tell(&self, line: &str) {
        self.lines.lock().unwrap().push(line.to_owned());
    }

    fn recorded(&self, _view: &quorate_journal::JobView, record: &Stamped) {
        if let Record::Created(created) = &record.record {
            self.created.lock().unwrap().push(created.job.0.clone());
        }
    }
}

async fn cluster(name: &str) -> Sim {
    let mut spec = SimSpec::uniform(1, 3, 1);
    spec.cluster_name = name.into();
    spec.seed = name.len() as u64;
    spec.timings = Timings::fast();
    Sim::start(spec).await.unwrap()
}

fn session(home: &Path, client: &Arc<Listener>) -> Session {
    let clock = Arc::new(SystemClock::default());
    Session::open(Home::open(home).unwrap(), clock, client.clone()).unwrap()
}

/// A restart of a cluster, as a program would ask for it.
fn restart(sim: &Sim, order: serde_json::Value) -> Spec {
    let text = json!({
        "format": 1,
        "command": "restart",
        "targets": { "seeds": [sim.seed()] },
        "login": { "config": sim.ssh_config() },
        "order": order,
        "limits": { "stable-ms": 300, "round-pause-ms": 200 },
    });
    serde_json::from_str(&text.to_string()).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn two_jobs_run_at_once_and_another_session_goes_on_with_one() {
    let (one, other) = (cluster("one").await, cluster("another").await);
    let home = tempfile::tempdir().unwrap();
    let home = home.path().join("home");
    let client = Arc::new(Listener::default());
    let first = session(&home, &client);
    let beside = first.of(client.clone());
    let (whole, begun) = tokio::join!(
        first.launch(restart(&one, json!({}))),
        beside.launch(restart(&other, json!({ "stop-after": 1 }))),
    );
    let (whole, begun) = (whole.unwrap(), begun.unwrap());
    assert_eq!(whole.ended[0].end, Some(End::Completed));
    assert_eq!(begun.ended[0].end, Some(End::Stopped { left: 2 }));
    let job = begun.ended[0].view.created.job.clone();
    drop((first, beside));

    let second = session(&home, &client);
    let how = Continue { job: job.0.clone(), ..Continue::default() };
    let ended = second.go_on(&how).await.unwrap();
    assert_eq!(ended[0].end, Some(End::Completed));
    // Each of its nodes ran once, whoever ran it.
    let view = second.view(&job).unwrap();
    assert!(view.job.nodes().values().all(|run| run.attempt == 1));
    assert_eq!(client.created.lock().unwrap().len(), 2);
    assert!(client.lines.lock().unwrap().iter().any(|line| line.starts_with("reading the ring")));
    for sim in [one, other] {
        assert_eq!(sim.quorum_losses(), [""; 0]);
        sim.stop().await.unwrap();
    }
}

#[tokio::test]
async fn what_a_specification_lacks_or_has_too_much_is_told() {
    let home = tempfile::tempdir().unwrap();
    let session = session(&home.path().join("home"), &Arc::default());
    let error = session.launch(Spec::new("restart", Default::default())).await.unwrap_err();
    assert!(error.what.contains("no host is named"), "{error}");
    // Nothing that a program says is passed over: a node would be drained that mustn't be.
    for (arguments, complaint) in [
        (json!({ "no-drain": ["true"] }), "--no-drain takes no value"),
        (json!({ "service": true }), "--service needs a value"),
        (json!({ "service": ["a", "b"] }), "--service is given twice"),
        (json!({ "colour": ["red"] }), "`restart` has no argument colour"),
    ] {
        let text = json!({
            "format": 1,
            "command": "restart",
            "targets": { "hosts": ["n1"] },
            "arguments": arguments,
        });
        let spec = serde_json::from_value(text).unwrap();
        let error = session.launch(spec).await.unwrap_err();
        assert_eq!(error.what, complaint);
    }
    let unknown = json!({ "format": 1, "command": "restart", "targets": {}, "colour": "red" });
    let error = serde_json::from_str::<Spec>(&unknown.to_string()).unwrap_err().to_string();
    assert!(error.contains("unknown field `colour`"), "{error}");
}
