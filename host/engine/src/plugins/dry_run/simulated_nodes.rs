//! Answers new calls as the mock nodes would. Their state outlives runs, stages and crashes.
use super::{
    mock_cluster::{MockAnswers, MockCluster, MockNode},
    simulated_disk::SimulatedDisk,
    simulated_ring::SimulatedRing,
};
use parking_lot::Mutex;
use quorate_contract::{
    Claimed, CqlRows, JMX_UNAVAILABLE, Machine, NodeFacts, NodeState, Topology, WaitResult,
};
use quorate_journal::{
    ActionKind, ActionOutcome, ActionRequest, AttributeResult, CallError, CallRequest,
    CapturedOutput, CqlCall, Exit, JmxAnswer, JmxCall, JmxRequest, JobCall, MachineCall, NodeHost,
};
use quorate_ports::{FileCall, FileOperation, FileResponse, PeerRead, PeerScript, Secret};
use quorate_ring::NodeId;
use quorate_runner::Uploads;
use quorate_schedule::NodeKey;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// A mock cluster at work.
pub(super) struct SimulatedNodes {
    cluster: MockCluster,
    disks: Vec<Mutex<SimulatedDisk>>,
    pub(super) ring: SimulatedRing,
    pub(super) hosts: Vec<NodeHost>,
    /// The line of every call that a node has answered, with that node.
    asked: Mutex<BTreeSet<(NodeId, String)>>,
}

impl SimulatedNodes {
    pub(super) fn new(cluster: &MockCluster, ring: SimulatedRing, uploads: &Uploads) -> Self {
        let disk = |node: &MockNode| {
            let files = [&*cluster.answers.files, &*node.answers.files].concat();
            Mutex::new(SimulatedDisk::new(&files, uploads.clone()))
        };
        let host = |facts: NodeFacts| NodeHost { key: NodeKey(facts.key), host: facts.address };
        Self {
            cluster: cluster.clone(),
            disks: cluster.nodes.iter().map(disk).collect(),
            ring,
            hosts: cluster.facts().into_iter().map(host).collect(),
            asked: Mutex::default(),
        }
    }

    /// Returns a given prefix that has matched no call, with the key of its node if it has one.
    pub(super) fn unmatched_prefix(&self) -> Option<(String, Option<String>)> {
        let asked = self.asked.lock();
        let unmatched = |answers: &MockAnswers, owner: Option<NodeId>| {
            let lines = asked.iter().filter(|(node, _)| owner.is_none_or(|owner| owner == *node));
            let printing = answers.printing.iter().map(|(prefix, _)| prefix);
            let mut given = answers.failing.iter().chain(printing);
            let prefix =
                given.find(|prefix| !lines.clone().any(|(_, line)| line.starts_with(*prefix)))?;
            Some((prefix.clone(), owner.map(|owner| self.facts(owner).key.clone())))
        };
        let mut nodes = (0..).map(NodeId).zip(&self.cluster.nodes);
        unmatched(&self.cluster.answers, None)
            .or_else(|| nodes.find_map(|(id, node)| unmatched(&node.answers, Some(id))))
    }

    pub(super) fn action(&self, node: NodeId, work: &ActionRequest) -> ActionOutcome {
        self.action_outcome(node, &action_lines(work), work)
    }

    pub(super) fn file(&self, node: NodeId, call: &FileCall) -> Result<FileResponse, CallError> {
        self.file_answer(node, &action_lines(&call.to_work(None)), call)
    }

    pub(super) fn peer_script(&self, script: &PeerScript) -> Result<ActionOutcome, CallError> {
        let line = CallRequest::PeerScript(script.clone()).to_string();
        Ok(self.action_outcome(self.target(&script.node)?, &[line], &script.to_work()))
    }

    /// Returns the digest and the content of a peer's file.
    pub(super) fn peer_read(&self, read: &PeerRead) -> Result<(String, Secret), CallError> {
        let line = CallRequest::PeerRead(read.clone()).to_string();
        let call = FileCall::new(read.path.clone(), FileOperation::Read(read.max_bytes));
        let file = self.file_answer(self.target(&read.node)?, &[line], &call)?;
        let digest = file.facts.and_then(|facts| facts.sha256).unwrap_or_default();
        Ok((digest, file.content.unwrap_or_else(|| Secret::new(""))))
    }

    pub(super) fn cql(&self, node: NodeId, call: &CqlCall) -> Result<CqlRows, CallError> {
        let coordinator = call.options.node.as_deref().map_or(Ok(node), |key| self.target(key))?;
        let rows = self.given_document(coordinator, &CallRequest::Cql(call.clone()), "cql")?;
        Ok(rows.unwrap_or_default())
    }

    /// Answers with the given values and names. If none fits the call, JMX is unavailable.
    pub(super) fn jmx(&self, node: NodeId, call: &JmxCall) -> Result<JmxAnswer, CallError> {
        let node = call.options.node.as_deref().map_or(Ok(node), |key| self.member(key))?;
        let answer = match &call.request {
            JmxRequest::Read(attributes) => self.given_attributes(node, attributes)?,
            JmxRequest::Names { within, .. } => self
                .given_document(node, &CallRequest::Jmx(call.clone()), "jmx")?
                .map(|names| JmxAnswer::granted_names(names, within.as_deref())),
            JmxRequest::Invoke(_) => self
                .given_document(node, &CallRequest::Jmx(call.clone()), "jmx")?
                .map(|result: Value| JmxAnswer::Returned(result.to_string())),
            // A mock node takes any value. It has had that value before, unless one is given.
            JmxRequest::Set(write) => {
                let before = self.given_document(node, &CallRequest::Jmx(call.clone()), "jmx")?;
                let before = before.unwrap_or_else(|| write.value());
                write.check_replaces(&before).map_err(|why| CallError::Invalid(why.into()))?;
                Some(JmxAnswer::Written { before: before.to_string(), after: write.json.clone() })
            }
        };
        let unavailable = || CallError::Other {
            code: JMX_UNAVAILABLE.into(),
            message: "JMX is unavailable, because --printing gives no answer".into(),
        };
        Ok(answer.ok_or_else(unavailable)?.limited()?)
    }

    /// Matches each attribute on its own. Returns `None` if nothing is given for any of them.
    fn given_attributes(
        &self,
        node: NodeId,
        attributes: &[(String, String)],
    ) -> Result<Option<JmxAnswer>, CallError> {
        let (mut results, mut is_given) = (Vec::new(), attributes.is_empty());
        for (bean, name) in attributes {
            let given = self.given_document(node, &format!("jmx read {bean} {name}"), "jmx");
            is_given |= given != Ok(None);
            let result = match given {
                Ok(Some(value)) => AttributeResult::masked(name, value),
                Ok(None) => {
                    AttributeResult::error("no-bean", bean, name, "--printing has no value")
                }
                Err(malformed @ CallError::Invalid(_)) => return Err(malformed),
                Err(failure) => AttributeResult::error("jmx", bean, name, failure),
            };
            results.push(AttributeResult::withheld(bean, name).unwrap_or(result));
        }
        Ok(is_given.then_some(JmxAnswer::Values(results)))
    }

    /// Ends a wait at once, with the node in the state `UN`.
    pub(super) fn wait(&self, node: NodeId) -> WaitResult {
        let node = NodeFacts { state: NodeState("UN".into()), ..self.facts(node).clone() };
        WaitResult { waited_ms: 0, node }
    }

    pub(super) fn refresh(&self, key: &str) -> Result<NodeFacts, CallError> {
        Ok(self.facts(self.member(key)?).clone())
    }

    pub(super) fn topology(&self) -> Topology {
        Topology { cluster: "test".into(), nodes: self.cluster.facts() }
    }

    pub(super) fn job_call(
        &self,
        node: NodeId,
        call: &JobCall,
        now_ms: u64,
    ) -> Result<Value, CallError> {
        match call {
            JobCall::Keyspaces => Ok(json!(self.ring.ranges.keyspaces())),
            JobCall::Ranges(name) => {
                Ok(json!(self.ring.ranges.for_node(node, name, &self.hosts)?))
            }
            JobCall::Claim(_) => Ok(json!(Claimed::default())),
            JobCall::Release(_) => Ok(Value::Null),
            JobCall::Backups(call) => Ok(self.ring.answer_backups(call)),
            JobCall::Tunables => Ok(json!({})),
            JobCall::Repairs(call) => self.ring.answer(node, call, &self.hosts, now_ms),
            JobCall::Machine(call) => self.machine_answer(node, call),
        }
    }

    fn facts(&self, node: NodeId) -> &NodeFacts {
        &self.cluster.nodes[node.index()].facts
    }

    fn member(&self, key: &str) -> Result<NodeId, CallError> {
        let index = self.cluster.nodes.iter().position(|node| node.facts.key == key);
        let unknown = || CallError::Invalid(format!("{key} isn't a node of this cluster"));
        Ok(NodeId(index.ok_or_else(unknown)? as u32))
    }

    fn target(&self, key: &str) -> Result<NodeId, CallError> {
        self.member(key).ok().filter(|id| self.cluster.nodes[id.index()].is_target).ok_or_else(
            || CallError::Invalid(format!("cannot reach {key:?}: it is not a target of this job")),
        )
    }

    /// Looks up the answer that was given for a call: whether it fails, and what it prints.
    fn given_answer(&self, node: NodeId, lines: &[String]) -> (bool, Option<&[u8]>) {
        let asked = lines.iter().map(|line| (node, line.clone()));
        self.asked.lock().extend(asked);
        let matches = |prefix: &String| lines.iter().any(|line| line.starts_with(prefix));
        let (own, shared) = (&self.cluster.nodes[node.index()].answers, &self.cluster.answers);
        let fails = own.failing.iter().chain(&shared.failing).any(matches);
        let mut printing = own.printing.iter().chain(&shared.printing);
        (fails, printing.find(|(prefix, _)| matches(prefix)).map(|(_, text)| &**text))
    }

    fn file_answer(
        &self,
        node: NodeId,
        lines: &[String],
        call: &FileCall,
    ) -> Result<FileResponse, CallError> {
        if let (true, _) = self.given_answer(node, lines) {
            let message = format!("{}: simulated failure (--failing)", call.path);
            return Err(CallError::Other { code: "file".into(), message });
        }
        self.disks[node.index()].lock().answer(call)
    }

    /// Returns the document that was given for a call, if any, or the call's failure.
    fn given_document<T: DeserializeOwned>(
        &self,
        node: NodeId,
        request: &impl ToString,
        code: &str,
    ) -> Result<Option<T>, CallError> {
        let (fails, printed) = self.given_answer(node, &[request.to_string()]);
        if fails {
            let message = "simulated failure (--failing)".into();
            return Err(CallError::Other { code: code.into(), message });
        }
        printed.map(serde_json::from_slice).transpose().map_err(|error| {
            CallError::Invalid(format!("--printing: expected the call's result as JSON: {error}"))
        })
    }

    /// Answers as if the cluster owned a machine for each node.
    fn machine_answer(&self, node: NodeId, call: &MachineCall) -> Result<Value, CallError> {
        let node = call.parts().1.map_or(Ok(node), |key| self.member(key))?;
        let NodeFacts { key, address, .. } = self.facts(node).clone();
        let request = CallRequest::Job(JobCall::Machine(call.clone()));
        Ok(self.given_document(node, &request, "provider")?.unwrap_or_else(|| match call {
            MachineCall::Create | MachineCall::Find(_) => {
                json!(Machine { id: format!("id-{key}"), name: key, address })
            }
            MachineCall::Stop(_) | MachineCall::Delete(_) => Value::Null,
        }))
    }

    /// Returns the paths of a package, and gives the node an empty yaml if it has none.
    fn find_paths(&self, node: NodeId, conf_dir: &str) -> String {
        let yaml = format!("{}/cassandra.yaml", conf_dir.trim_end_matches('/'));
        self.disks[node.index()].lock().touch(&yaml);
        format!(
            "conf {conf_dir}\nyaml {yaml}\nlog /var/log/cassandra/system.log\n\
             storage /var/lib/cassandra\n"
        )
    }

    fn action_outcome(
        &self,
        node: NodeId,
        lines: &[String],
        work: &ActionRequest,
    ) -> ActionOutcome {
        let (fails, printed) = self.given_answer(node, lines);
        let response = match (printed, &work.kind) {
            (Some(text), _) => text.to_vec(),
            (None, ActionKind::Nodetool(args)) if *args == ["version"] => {
                let version = self.facts(node).version.as_deref().unwrap_or_default();
                format!("ReleaseVersion: {version}\n").into()
            }
            (None, ActionKind::Script { args, .. })
                if work.block.is_some() && args.first().is_some_and(|step| step == "paths") =>
            {
                self.find_paths(node, args.get(1).map_or("/etc/cassandra", String::as_str)).into()
            }
            // For the blocks, Cassandra is as old as the mock files.
            (None, ActionKind::Nodetool(args)) if work.block.is_some() && *args == ["info"] => {
                b"Uptime (seconds) : 0\n".into()
            }
            (None, ActionKind::Shell(argv)) if work.block.is_some() && *argv == ["date", "+%s"] => {
                b"0\n".into()
            }
            _ => Vec::new(),
        };
        let stdout =
            CapturedOutput { total_bytes: response.len() as u64, head: response, tail: Vec::new() };
        ActionOutcome { exit: Exit::Code(fails.into()), stdout, stderr: CapturedOutput::default() }
    }
}

/// Returns the lines that the prefixes are matched against. A block's nodetool call has two, so
/// that `nodetool drain` fails whoever calls it.
fn action_lines(work: &ActionRequest) -> Vec<String> {
    let requested = CallRequest::Act(work.clone());
    let line = match &work.kind {
        ActionKind::Shell(_) => format!("shell {requested}"),
        ActionKind::Nodetool(_) | ActionKind::Files(_) | ActionKind::Script { .. } => {
            requested.to_string()
        }
    };
    let is_nodetool = matches!(work.kind, ActionKind::Nodetool(_));
    match work.block_line() {
        Some(step) if is_nodetool => vec![step, line],
        step => vec![step.unwrap_or(line)],
    }
}
