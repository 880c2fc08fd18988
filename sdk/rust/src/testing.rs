//! Helpers for native tests: a scripted host for commands, and views for strategies.
mod blocks;
mod cluster;
mod interfaces;
mod jmx;
mod results;

pub use blocks::{cassandra_paths, setting_values};
pub use cluster::{ScriptedCluster, member, topology};
pub use jmx::{attribute_change, attribute_values, bean_names};
pub use results::node_values;

use crate::{
    BackupReport, CallError, Condition, Content, CqlOptions, Exit, Finished, Host, Level, Node,
    NodeFacts, NodeState, Output, RepairQuery, RepairedRanges, Request, RunContext, StrategyNode,
    StrategyView, Topology, WaitResult, WriteOptions, latest,
};
use serde_json::Value;
use std::{
    cell::RefCell,
    collections::{BTreeMap, VecDeque},
    rc::Rc,
};

/// A mock host that answers calls in the order of its script, and fails the test on any other call.
/// Clones share one script, so a test can keep one clone and pass another to the command.
///
/// Calls are written as text: `nodetool drain`, `shell service cassandra stop`,
/// `script [INTERPRETER] ARGS`, `wait healthy`, `refresh KEY`, `sleep 500`, `stat PATH`,
/// `read PATH`, `write PATH`, `put PATH`, `copy SOURCE PATH`, `remove PATH`, `keyspaces`,
/// `ranges KEYSPACE`, `claim KEY KEY`, `release 500`, `tunables`,
/// `repairs add KEYSPACE`, `repairs remaining KEYSPACE`, `repairs ring [refresh]`,
/// `backups context`, `backups group-rings`, `backups job-state JOB`, `backups report`,
/// `results targets`, `results values STAGE`, `results value-of STAGE KEY`,
/// `peer-script KEY [INTERPRETER] ARGS`, `peer-read KEY PATH`, `cql STATEMENT`,
/// `cql-change STATEMENT`, `machines create`, `machines find|stop|delete KEY`. A `peer-read` is
/// answered with [`peer_file`], a statement with [`rows`], and `topology` with [`topology`].
///
/// `jmx read BEAN ATTRIBUTE BEAN ATTRIBUTE` and `jmx names PATTERN` end in ` on KEY` if the options
/// name a node. Unless a `jmx` call is next in the script, they fail with `jmx-unavailable`.
#[derive(Clone, Debug, Default)]
pub struct Scripted(Rc<RefCell<State>>);

#[derive(Debug, Default)]
struct State {
    script: VecDeque<(String, Reply)>,
    lines: Vec<String>,
    requests: Vec<Request>,
    limits: Vec<Option<u64>>,
    written: Vec<(Vec<u8>, WriteOptions)>,
    cql_options: Vec<CqlOptions>,
    backup_reports: Vec<BackupReport>,
    repaired: Vec<RepairedRanges>,
    repair_queries: Vec<RepairQuery>,
    result: quorate_contract::ResultBuffer,
    now_ms: u64,
    /// The nodes of the [`ScriptedCluster`] that this host belongs to, if any.
    members: Vec<NodeFacts>,
    /// The results of that cluster's finished stages.
    stage_values: BTreeMap<String, Vec<crate::NodeValue<String>>>,
}

/// The initial time of a script, in milliseconds since 1970. Each sleep advances the clock.
pub const BEGIN_OF_2026: u64 = 1_767_225_600_000;

/// The reply to a scripted call.
#[derive(Clone, Debug)]
pub enum Reply {
    /// The action ended.
    Finished(Finished),
    /// The call failed.
    Error(CallError),
    /// A wait ended, or facts were read.
    Node(NodeFacts),
    /// Any other document of the contract, or `null` for a call that returns nothing.
    Json(Value),
    /// A file was read.
    Content(Content),
}

/// Returns the reply of an action that prints `stdout` and exits with status 0.
pub fn printed(stdout: &str) -> Reply {
    let (stdout, stderr) = (Output::whole(stdout), Output::default());
    Reply::Finished(Finished { exit: Exit::Code(0), stdout, stderr })
}

/// Returns the reply of an action that prints nothing and exits with status 0.
pub fn ok() -> Reply {
    exit(0, "")
}

/// Returns the reply of an action that prints `stderr` and exits with status `code`.
pub fn exit(code: i32, stderr: &str) -> Reply {
    Reply::Finished(Finished {
        exit: Exit::Code(code),
        stdout: Output::default(),
        stderr: Output::whole(stderr),
    })
}

/// Returns the reply to a `peer-read` of a file with this content.
pub fn peer_file(content: impl Into<Vec<u8>>) -> Reply {
    Reply::Json(content.into().into())
}

/// Returns the reply to a CQL statement. A change has no columns and no rows.
pub fn rows(columns: &[&str], rows: &[Vec<Value>]) -> Reply {
    Reply::Json(serde_json::json!({ "columns": columns, "rows": rows }))
}

/// Returns the facts of a node `n1` in a state such as `UN`.
pub fn facts(state: &str) -> NodeFacts {
    NodeFacts {
        key: "n1".into(),
        host_id: None,
        address: "192.0.2.1".into(),
        data_center: "dc1".into(),
        rack: "r1".into(),
        state: NodeState(state.into()),
        version: Some("5.0.4".into()),
        live: None,
    }
}

impl Scripted {
    /// Creates a host that expects these calls.
    pub fn new(script: impl IntoIterator<Item = (&'static str, Reply)>) -> Self {
        let script = script.into_iter().map(|(call, reply)| (call.to_owned(), reply)).collect();
        Self(Rc::new(RefCell::new(State { script, now_ms: BEGIN_OF_2026, ..State::default() })))
    }

    /// Returns the node `n1` in this state, connected to this host.
    pub fn node(&self, state: &str) -> Node<Self> {
        self.node_in("main", state)
    }

    /// Returns a node like [`Scripted::node`], in the given stage.
    pub fn node_in(&self, stage: &str, state: &str) -> Node<Self> {
        let context = RunContext {
            job: "job".into(),
            stage: stage.into(),
            attempt: 1,
            cluster: "test".into(),
            arguments: BTreeMap::new(),
            timeout_ms: None,
            left_out: 0,
            target_index: 0,
            target_count: 1,
            created_ms: 0,
            targets: None,
            health_check: None,
            new_hosts: Vec::new(),
        };
        Node::new(self.clone(), facts(state), context)
    }

    /// Returns the progress and log lines in order. Progress is `> PHRASE`, with `DONE/TOTAL` if
    /// that is known. A log line is `LEVEL: TEXT`.
    pub fn lines(&self) -> Vec<String> {
        self.0.borrow().lines.clone()
    }

    /// Returns the input and options of each shell and script call, in order.
    pub fn requests(&self) -> Vec<Request> {
        self.0.borrow().requests.clone()
    }

    /// Returns the bytes and options of each `write`, `put` and `copy`, in order. Only `write` has
    /// bytes.
    pub fn written(&self) -> Vec<(Vec<u8>, WriteOptions)> {
        self.0.borrow().written.clone()
    }

    /// Returns the options of each CQL statement, in order.
    pub fn cql_options(&self) -> Vec<CqlOptions> {
        self.0.borrow().cql_options.clone()
    }

    /// Returns the argument of each `backups report`, in order.
    pub fn backup_reports(&self) -> Vec<BackupReport> {
        self.0.borrow().backup_reports.clone()
    }

    /// Returns the argument of each `repairs add`, in order.
    pub fn repaired(&self) -> Vec<RepairedRanges> {
        self.0.borrow().repaired.clone()
    }

    /// Returns the argument of each `repairs remaining`, in order.
    pub fn repair_queries(&self) -> Vec<RepairQuery> {
        self.0.borrow().repair_queries.clone()
    }

    /// Returns the time limits of nodetool calls and waits, in order.
    pub fn limits(&self) -> Vec<Option<u64>> {
        self.0.borrow().limits.clone()
    }

    /// Checks that all expected calls were made.
    ///
    /// # Panics
    /// Some calls were not made. The message lists them.
    pub fn assert_finished(&self) {
        let left: Vec<_> = self.0.borrow().script.iter().map(|(call, _)| call.clone()).collect();
        assert!(left.is_empty(), "expected calls were not made: {left:?}");
    }

    fn next(&self, call: &str) -> Reply {
        let next = self.0.borrow_mut().script.pop_front();
        match next {
            Some((expected, reply)) if expected == call => reply,
            Some((expected, _)) => panic!("expected the call `{expected}`, got `{call}`"),
            None => panic!("expected no more calls, got `{call}`"),
        }
    }

    fn action(&self, call: &str) -> Result<Finished, CallError> {
        match self.next(call) {
            Reply::Finished(finished) => Ok(finished),
            Reply::Error(error) => Err(error),
            other => panic!("`{call}` needs Reply::Finished, got {other:?}"),
        }
    }

    fn document<T: serde::de::DeserializeOwned>(&self, call: &str) -> Result<T, CallError> {
        match self.next(call) {
            Reply::Json(value) => {
                Ok(serde_json::from_value(value)
                    .unwrap_or_else(|error| panic!("`{call}`: {error}")))
            }
            Reply::Error(error) => Err(error),
            other => panic!("`{call}` needs Reply::Json, got {other:?}"),
        }
    }

    fn node_facts(&self, call: &str) -> Result<NodeFacts, CallError> {
        match self.next(call) {
            Reply::Node(facts) => Ok(facts),
            Reply::Error(error) => Err(error),
            other => panic!("`{call}` needs Reply::Node, got {other:?}"),
        }
    }
}

/// Returns a waiting target in the state `UN`, without optional facts. Its key is `n` followed by
/// its id.
pub fn target(id: u32, data_center: &str, rack: &str) -> StrategyNode {
    latest_target(id, data_center, rack).into()
}

/// Returns a target like [`target`], for a strategy that takes a [`latest::StrategyView`].
pub fn latest_target(id: u32, data_center: &str, rack: &str) -> latest::StrategyNode {
    latest::StrategyNode {
        id,
        key: format!("n{id}"),
        data_center: data_center.into(),
        rack: rack.into(),
        state: NodeState("UN".into()),
        phase: "waiting".into(),
        past_duration_ms: None,
        slack: None,
        version: None,
        seed: None,
        load_bytes: None,
    }
}

/// Returns a view of these targets, in this order. Pass the arguments separately, with [`args`].
pub fn view(nodes: impl IntoIterator<Item = StrategyNode>) -> StrategyView {
    StrategyView {
        cluster: "test".into(),
        arguments: BTreeMap::new(),
        nodes: nodes.into_iter().collect(),
    }
}

/// Creates arguments from pairs of name and value.
pub fn args<const N: usize>(pairs: [(&str, Value); N]) -> crate::Args {
    crate::Args::new(pairs.into_iter().map(|(name, value)| (name.to_owned(), value)).collect())
}

impl Host for Scripted {
    fn log(&self, level: Level, text: &str) {
        let level = match level {
            Level::Debug => "debug",
            Level::Info => "info",
            Level::Warn => "warn",
            Level::Error => "error",
        };
        self.0.borrow_mut().lines.push(format!("{level}: {text}"));
    }

    fn progress(&self, text: &str, done: u64, total: u64) {
        let part = if total == 0 { String::new() } else { format!(" {done}/{total}") };
        self.0.borrow_mut().lines.push(format!("> {text}{part}"));
    }

    fn sleep_ms(&self, duration_ms: u64) {
        self.next(&format!("sleep {duration_ms}"));
        self.0.borrow_mut().now_ms += duration_ms;
    }

    fn now_ms(&self) -> u64 {
        self.0.borrow().now_ms
    }

    fn random(&self) -> u64 {
        4
    }

    fn topology(&self) -> Result<Topology, CallError> {
        self.answer_topology()
    }

    fn refresh(&self, node: &str) -> Result<NodeFacts, CallError> {
        self.node_facts(&format!("refresh {node}"))
    }

    fn wait(
        &self,
        condition: &Condition,
        timeout_ms: Option<u64>,
    ) -> Result<WaitResult, CallError> {
        self.0.borrow_mut().limits.push(timeout_ms);
        let call = &format!("wait {condition}");
        self.node_facts(call).map(|node| WaitResult { waited_ms: 42_000, node })
    }
}
