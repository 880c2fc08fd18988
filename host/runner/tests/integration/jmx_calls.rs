//! A component's calls over JMX: their answers, the journal and replays.
use crate::{
    cheap_cluster::CheapCluster,
    cql_calls::crash_after,
    fake::{RunnerEnv, command},
};
use quorate_journal::encode;
use quorate_ports::{
    AttributeWrite, CallError, JmxAnswer, JmxCall, JmxOperation, JmxRequest, Outcome,
};
use quorate_schedule::{JobEnd, Policy};
use serde_json::{Value, json};
use std::sync::{Arc, Mutex};

type Answers = Arc<Mutex<Vec<Value>>>;

fn read(attributes: &[&str]) -> JmxRequest {
    JmxRequest::Read(attributes.iter().map(|&name| ("d:k=a".into(), name.into())).collect())
}

/// Returns a job whose first node sends the request to the second, and the answer of each run.
fn job(request: JmxRequest) -> (RunnerEnv, Answers) {
    job_of([request])
}

fn job_of<const N: usize>(requests: [JmxRequest; N]) -> (RunnerEnv, Answers) {
    let options = r#"{"node": "10.0.0.2", "timeout-ms": 500}"#;
    let planned = requests.map(|request| JmxCall::new(request, options).unwrap());
    let answers = Answers::default();
    let seen = answers.clone();
    let run = command(move |input, calls| {
        let (planned, seen) = (planned.clone(), seen.clone());
        Box::pin(async move {
            if input.node.address.ends_with(".1") {
                for call in planned {
                    let answer = calls.jmx(call).await;
                    seen.lock().unwrap().push(json!(answer));
                }
            }
            Outcome::Done(String::new())
        })
    });
    (RunnerEnv::new(3, Policy::default(), run), answers)
}

/// Continues after a crash behind the call, and returns the answer, which must be the same twice.
async fn replayed_answer(env: &mut RunnerEnv, answers: &Answers) -> Value {
    crash_after(env, r#"{"jmx":"#);
    assert_eq!(env.drive().await, Ok(Some(JobEnd::Completed)));
    let answers = answers.lock().unwrap();
    assert_eq!(answers[0], answers[1]);
    answers[0].clone()
}

#[tokio::test(start_paused = true)]
async fn values_are_masked_journalled_and_replayed() {
    let (mut env, answers) = job(read(&["RecentValues", "InputArguments", "Value"]));
    let cluster = CheapCluster::install(&mut env);
    env.drive().await.unwrap();
    let values = &replayed_answer(&mut env, &answers).await["Ok"]["values"];
    assert_eq!(values[0]["error"]["code"], "withheld");
    assert_eq!(values[1]["json"], r#"["-Da.password=***"]"#);
    assert_eq!(values[2]["error"]["code"], "jmx");
    assert_eq!(*cluster.bean_reads.lock().unwrap(), ["10.0.0.2 InputArguments", "10.0.0.2 Value"]);
    let records = env.store.records.lock().unwrap();
    assert!(records.iter().all(|record| !encode(record).unwrap().contains("hunter2")));
}

#[tokio::test(start_paused = true)]
async fn unavailable_is_replayed_although_jmx_is_back() {
    let (mut env, answers) = job(read(&["Value"]));
    env.drive().await.unwrap();
    CheapCluster::install(&mut env);
    assert_eq!(
        replayed_answer(&mut env, &answers).await["Err"]["other"]["code"],
        "jmx-unavailable"
    );
}

#[tokio::test(start_paused = true)]
async fn answers_keep_to_grant_and_time_limit() {
    let names = JmxRequest::Names { pattern: "*:*".into(), within: Some(vec!["d:*".into()]) };
    for (request, expected) in [
        (names, Ok(JmxAnswer::Names(vec!["d:k=a".into()]))),
        (read(&["Frozen"]), Err(CallError::TimedOut(500))),
    ] {
        let (mut env, answers) = job(request);
        CheapCluster::install(&mut env);
        env.drive().await.unwrap();
        assert_eq!(*answers.lock().unwrap(), [json!(expected)]);
    }
}

#[tokio::test(start_paused = true)]
async fn interrupted_operation_is_lost_and_never_sent_again() {
    let (mut env, answers) = job(JmxRequest::Invoke(JmxOperation::TerminateRepairs));
    let cluster = CheapCluster::install(&mut env);
    env.drive().await.unwrap();
    assert_eq!(replayed_answer(&mut env, &answers).await, json!({"Ok": {"returned": "null"}}));
    for record in ["jmx-intent", r#"{"jmx":"#] {
        crash_after(&mut env, record);
        assert_eq!(env.drive().await, Ok(Some(JobEnd::Completed)));
        assert!(answers.lock().unwrap().pop().unwrap()["Err"]["lost"].is_string());
    }
    assert_eq!(*cluster.bean_reads.lock().unwrap(), ["10.0.0.2 terminate-repairs"]);
}

#[tokio::test(start_paused = true)]
async fn replayed_read_ends_no_repair() {
    let terminate = || JmxRequest::Invoke(JmxOperation::TerminateRepairs);
    // A run that has changed nothing would start over, and read again.
    let (mut env, answers) = job_of([terminate(), read(&["InputArguments"]), terminate()]);
    let cluster = CheapCluster::install(&mut env);
    env.drive().await.unwrap();
    assert_eq!(cluster.bean_reads.lock().unwrap().len(), 3);
    crash_after(&mut env, "InputArguments");
    env.drive().await.unwrap();
    assert!(answers.lock().unwrap().pop().unwrap().to_string().contains("too old"));
    assert_eq!(cluster.bean_reads.lock().unwrap().len(), 3);
}

#[tokio::test(start_paused = true)]
async fn process_that_lost_the_job_sends_no_operation() {
    let (mut env, _) = job(JmxRequest::Invoke(JmxOperation::TerminateRepairs));
    let cluster = CheapCluster::install(&mut env);
    *env.store.faults.deposed.lock().unwrap() = Some("jmx-intent");
    assert!(env.drive().await.is_err());
    assert!(cluster.bean_reads.lock().unwrap().is_empty());
}

#[tokio::test(start_paused = true)]
async fn operation_past_its_time_limit_is_lost() {
    let (mut env, answers) =
        job(JmxRequest::Invoke(JmxOperation::BulkLoad { directory: "/k/t".into() }));
    CheapCluster::install(&mut env);
    assert_ne!(env.drive().await.unwrap(), Some(JobEnd::Completed));
    assert!(answers.lock().unwrap()[0]["Err"]["lost"].is_string());
}

fn set(attribute: &str, json: &str) -> JmxRequest {
    let bean = "org.apache.cassandra.db:k=a".into();
    JmxRequest::Set(AttributeWrite { bean, attribute: attribute.into(), json: json.into() })
}

fn write_count(cluster: &CheapCluster) -> usize {
    cluster.bean_reads.lock().unwrap().iter().filter(|call| call.starts_with("set ")).count()
}

#[tokio::test(start_paused = true)]
async fn interrupted_write_is_read_back_and_never_sent_again() {
    let (mut env, answers) = job(set("Size", "2"));
    let cluster = CheapCluster::install(&mut env);
    env.drive().await.unwrap();
    let written = json!({"Ok": {"written": {"before": "1", "after": "2"}}});
    assert_eq!(replayed_answer(&mut env, &answers).await, written);

    crash_after(&mut env, "write-intent");
    assert_eq!(env.drive().await, Ok(Some(JobEnd::Completed)));
    assert_eq!(answers.lock().unwrap().pop(), Some(written));

    // This time, the crash came before the write had left. A restart has brought the value 64.
    for size in [1, 64] {
        crash_after(&mut env, "write-intent");
        *cluster.size.lock().unwrap() = json!(size);
        assert_ne!(env.drive().await, Ok(Some(JobEnd::Completed)));
        assert!(answers.lock().unwrap().pop().unwrap()["Err"]["lost"].is_string());
    }
    assert_eq!(write_count(&cluster), 1);
}

#[tokio::test(start_paused = true)]
async fn write_needs_a_readable_attribute_and_an_effect() {
    for (request, code, writes) in [
        (set("Ignored", "2"), "not-applied", 1),
        (set("Size", r#""2""#), "invalid", 0),
        (set("Broken", "2"), "jmx", 0),
    ] {
        let (mut env, answers) = job(request);
        let cluster = CheapCluster::install(&mut env);
        env.drive().await.unwrap();
        assert_eq!(answers.lock().unwrap()[0]["Err"]["other"]["code"], code);
        assert_eq!(write_count(&cluster), writes, "{code}");
    }
}

#[tokio::test(start_paused = true)]
async fn write_is_not_sent_before_its_old_value_is_journalled() {
    let (mut env, _) = job(set("Size", "2"));
    let cluster = CheapCluster::install(&mut env);
    *env.store.faults.deposed.lock().unwrap() = Some("write-intent");
    assert!(env.drive().await.is_err());
    assert_eq!(write_count(&cluster), 0);
}
