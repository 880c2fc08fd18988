//! A component's CQL statements: the journal, replays and admission.
use crate::fake::{RunnerEnv, Trace, command};
use quorate_contract::CqlRows;
use quorate_journal::{CallStatus, action_usage, encode};
use quorate_ports::{BoxFuture, CallError, CqlCall, CqlNode, CqlStatements, Outcome};
use quorate_ring::Topology;
use quorate_runner::RetryOptions;
use quorate_schedule::{JobEnd, Policy};
use std::{future::ready, sync::Arc, time::Duration};

const QUERY: &str = "LIST ROLES";
const CHANGE: &str = "DROP ROLE IF EXISTS a";

struct TracedStatements(Arc<Trace>);

impl CqlStatements for TracedStatements {
    fn execute<'a>(
        &'a self,
        call: &'a CqlCall,
        _: &'a CqlNode,
        _: &'a Topology,
        _: Duration,
    ) -> BoxFuture<'a, Result<CqlRows, CallError>> {
        self.0.push(format!("sent {}", call.statement));
        Box::pin(ready(Ok(CqlRows::default())))
    }
}

/// Returns a job whose first node sends a query and then a change.
fn job() -> RunnerEnv {
    let run = command(|input, calls| {
        Box::pin(async move {
            if input.node.address.ends_with(".1") {
                for text in [QUERY, CHANGE] {
                    let call = CqlCall::new(text.into(), "{}", text == CHANGE).unwrap();
                    if let Err(error) = calls.cql(call).await {
                        return Outcome::failed("cql", error.to_string());
                    }
                }
            }
            Outcome::Done(String::new())
        })
    });
    let mut env = RunnerEnv::new(3, Policy::default(), run);
    env.deps.statements = Some(Arc::new(TracedStatements(env.trace.clone())));
    env
}

/// Returns how often the query and the change were sent.
fn sent(env: &RunnerEnv) -> [usize; 2] {
    [QUERY, CHANGE].map(|text| env.trace.starting_with(&format!("sent {text}")).len())
}

/// Prepares to continue as after a crash right behind the last record with this text.
pub(crate) fn crash_after(env: &mut RunnerEnv, text: &str) {
    let mut records = env.store.records.lock().unwrap().clone();
    let last = records.iter().rposition(|it| encode(it).unwrap().contains(text));
    records.truncate(last.unwrap() + 1);
    env.recover_from(records, RetryOptions::default());
}

#[tokio::test(start_paused = true)]
async fn only_unanswered_statement_is_sent_again() {
    let mut env = job();
    env.drive().await.unwrap();
    for (record, expected) in [("cql-intent", [1, 2]), ("cql-intent", [1, 3]), (CHANGE, [1, 3])] {
        crash_after(&mut env, record);
        assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Completed));
        assert_eq!(sent(&env), expected);
    }
    let usage = action_usage(&env.store.records.lock().unwrap()).unwrap();
    let results =
        Vec::from_iter(usage[1].results.iter().map(|result| (result.status, result.times)));
    assert_eq!(results, [(CallStatus::Ok, 1), (CallStatus::Unknown, 2)]);
    let usage =
        Vec::from_iter(usage.iter().map(|used| (used.call.capability.unwrap(), used.times)));
    assert_eq!(usage, [("cql", 1), ("cql-change", 3)]);
}

#[tokio::test(start_paused = true)]
async fn process_that_lost_the_job_sends_no_change() {
    let env = job();
    *env.store.faults.deposed.lock().unwrap() = Some(CHANGE);
    assert!(env.drive().await.is_err());
    assert_eq!(sent(&env), [1, 0]);
}

#[tokio::test(start_paused = true)]
async fn interrupted_change_waits_for_the_guard() {
    let mut env = job();
    env.drive().await.unwrap();
    crash_after(&mut env, "cql-intent");
    env.cluster.down.lock().unwrap().insert(2);
    let outage = async {
        tokio::time::sleep(Duration::from_secs(30)).await;
        assert_eq!(sent(&env), [1, 1]);
        env.cluster.down.lock().unwrap().clear();
    };
    let (end, ()) = tokio::join!(env.drive(), outage);
    assert_eq!((end.unwrap(), sent(&env)), (Some(JobEnd::Completed), [1, 2]));
}
