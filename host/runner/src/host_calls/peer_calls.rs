//! The calls `peer-script.query` and `peer-files.read`, which reach any target of the job.
//!
//! Both are queries, not actions: they have no claim, need no admission, and are repeated if the
//! process dies before their answer is journalled.
use super::{
    action_command_line::{expand_nodetool_call, has_nodetool_call},
    call_error,
    call_log::CallLog,
    driver_link::{DriverLink, DriverMessage},
    file_script::{self, MAX_READ_BYTES},
    node_access::{NodeAccess, RECONNECT_TIMEOUT_MS, RETRY_PAUSE},
};
use crate::action_io::upload_content::sha256;
use quorate_journal::{CallAnswer, CallRequest, JobDefinition};
use quorate_ports::{
    ActionOutcome, CallError, CapturedOutput, Exit, NodeHost, PeerRead, PeerScript, PrivateFile,
    Query, QueryOutput, Secret, TransportErrorKind, shebang,
};
use quorate_ring::NodeId;
use std::{collections::BTreeMap, sync::Arc, time::Duration};

/// The time limit of a script that sets none.
const DEFAULT_TIMEOUT_MS: u64 = 120_000;

/// The limit of each output stream of a script. All of the output is journalled.
const MAX_OUTPUT_BYTES: usize = 1 << 20;

type Variables = Vec<(String, String)>;

/// The job's targets by key, each with its own variables.
pub(crate) struct PeerTargets(BTreeMap<String, (NodeId, Variables)>);

impl PeerTargets {
    pub(crate) fn new(job: &JobDefinition, variables: &BTreeMap<NodeId, Variables>) -> Self {
        let entry = |id: &NodeId| {
            let variables = variables.get(id).cloned().unwrap_or_default();
            (job.hosts[id.index()].key.0.clone(), (*id, variables))
        };
        Self(job.targets.iter().map(entry).collect())
    }
}

/// The peer calls of one run.
pub(crate) struct PeerCalls {
    pub(super) access: Arc<NodeAccess>,
    pub(super) link: DriverLink,
    pub(super) log: Arc<CallLog>,
    pub(super) targets: Arc<PeerTargets>,
}

impl PeerCalls {
    /// Runs a script, and journals its output.
    pub(crate) async fn run_script(&self, script: PeerScript) -> Result<ActionOutcome, CallError> {
        let build = |host: &NodeHost, own: &Variables| self.script_query(&script, host, own);
        let uses_nodetool = has_nodetool_call(&script.args);
        let result =
            self.query(&script.node, uses_nodetool, build).await.map(|output| ActionOutcome {
                exit: output.exit,
                stdout: whole_stream(output.stdout),
                stderr: whole_stream(output.stderr),
            });
        let answer = CallAnswer::PeerScript(result.clone());
        self.journal(CallRequest::PeerScript(script), answer).await?;
        result
    }

    /// Reads a file, and journals its digest.
    pub(crate) async fn read(&self, read: PeerRead) -> Result<Secret, CallError> {
        let result = self.fetch(&read).await;
        let digest = result.clone().map(|content| sha256(content.expose()));
        self.journal(CallRequest::PeerRead(read), CallAnswer::PeerRead(digest)).await?;
        result
    }

    /// Reads a file again for a replay. The journal says that the read succeeded, so the component
    /// cannot get an error: if the same content cannot be read, the run ends here.
    pub(crate) async fn read_again(&self, read: &PeerRead, digest: &str) -> Secret {
        let what = format!("{} on {}", read.path, read.node);
        let until = self.access.clock.now().saturating_add(RECONNECT_TIMEOUT_MS);
        let mut is_reported = false;
        let why = loop {
            let error = match self.fetch(read).await {
                Ok(content) if sha256(content.expose()) == digest => return content,
                Ok(_) => break format!("{what} has changed since the plugin read it"),
                Err(error) => error,
            };
            let why = format!("cannot read {what} again: {error}");
            if !is_connection_error(&error) || self.access.clock.now() >= until {
                break why;
            }
            if !std::mem::replace(&mut is_reported, true) {
                self.access.outputs.report_stalled(format!("{why}; retrying"));
            }
            tokio::time::sleep(RETRY_PAUSE).await;
        };
        let text = format!("cannot replay the plugin: {why}");
        self.link.end_run(DriverMessage::AbortRun(self.access.node, "diverged", text)).await
    }

    /// Journals a call at once: an answer may be large, and `plugin why` has to list the call even
    /// if the run is aborted.
    pub(super) async fn journal(
        &self,
        request: CallRequest,
        answer: CallAnswer,
    ) -> Result<(), CallError> {
        self.log.buffer_answer(request, answer).await?;
        self.log.write(Vec::new()).await
    }

    async fn fetch(&self, read: &PeerRead) -> Result<Secret, CallError> {
        let (path, max_bytes) = (&read.path, read.max_bytes.min(MAX_READ_BYTES));
        let output = self
            .query(&read.node, false, |_, _| {
                file_script::print_query(path, max_bytes, &read.limits)
            })
            .await?;
        let content = Secret::new(output.stdout);
        if output.exit != Exit::Code(0) {
            return Err(file_script::script_error(&output.stderr, output.exit));
        }
        if content.expose().len() as u64 > max_bytes {
            return Err(call_error("too-large", format!("{path} has more than {max_bytes} bytes")));
        }
        Ok(content)
    }

    /// Returns a target with its verified host and its variables, unless the run's time is over.
    pub(super) async fn locate(
        &self,
        key: &str,
    ) -> Result<(NodeId, NodeHost, &Variables), CallError> {
        let access = &self.access;
        let refusal = |why| CallError::Invalid(format!("cannot reach {key:?}: {why}"));
        if access.is_local {
            return Err(refusal("this job runs its commands on this machine"));
        }
        let Some((node, variables)) = self.targets.0.get(key) else {
            return Err(refusal("it is not a target of this job"));
        };
        Ok((*node, self.host_of(*node, key).await?, variables))
    }

    /// Like [`Self::locate`], for any node of the cluster.
    pub(super) async fn locate_member(&self, key: &str) -> Result<(NodeId, NodeHost), CallError> {
        let index = self.access.locator.targets().iter().position(|host| host.key.0 == key);
        match index.filter(|_| !self.access.is_local).map(|index| NodeId(index as u32)) {
            Some(node) => Ok((node, self.host_of(node, key).await?)),
            None => self.locate(key).await.map(|(node, host, _)| (node, host)),
        }
    }

    async fn host_of(&self, node: NodeId, key: &str) -> Result<NodeHost, CallError> {
        let access = &self.access;
        let is_own = node == access.node;
        let host = if is_own { access.target().await } else { access.locator.locate(node).await };
        let host = host.map_err(|error| call_error("moved", format!("{key}: {error}")))?;
        if access.is_timed_out() {
            let why = "the node reached its time limit (--timeout)";
            return Err(call_error("time-over", why.into()));
        }
        Ok(host)
    }

    /// Closes the connection to a peer, if the job keeps connections only to nodes with a run.
    pub(super) fn release_connection(&self, node: NodeId, host: &NodeHost) {
        if self.access.release.is_some() && node != self.access.node {
            self.access.transport.release_connection(host);
        }
    }

    /// Locates a target and sends it one query, within the run's time limit.
    async fn query(
        &self,
        key: &str,
        uses_nodetool: bool,
        build: impl FnOnce(&NodeHost, &Variables) -> Query,
    ) -> Result<QueryOutput, CallError> {
        let access = &self.access;
        let (node, host, variables) = self.locate(key).await?;
        if uses_nodetool && let Err(error) = access.check_nodetool(&host, None).await {
            self.release_connection(node, &host);
            return Err(call_error("nodetool", error.with_hint_text()));
        }
        let mut query = build(&host, variables);
        if let Some(remaining_ms) = access.remaining_ms() {
            query.timeout = query.timeout.min(Duration::from_millis(remaining_ms));
        }
        let (limit_ms, max_bytes) = (query.timeout.as_millis() as u64, query.max_output_bytes);
        let result = access.transport.query(&host, query).await;
        self.release_connection(node, &host);
        result.map_err(|error| match error.kind {
            TransportErrorKind::Unreachable => call_error("unreachable", error.to_string()),
            TransportErrorKind::TimedOut => CallError::TimedOut(limit_ms),
            TransportErrorKind::TooMuchOutput => {
                call_error("too-large", format!("{key} printed more than {max_bytes} bytes"))
            }
            TransportErrorKind::HostKey
            | TransportErrorKind::Authentication
            | TransportErrorKind::Disconnected
            | TransportErrorKind::Node
            | TransportErrorKind::Foreign
            | TransportErrorKind::Fenced
            | TransportErrorKind::Sudo
            | TransportErrorKind::Configuration
            | TransportErrorKind::Local => call_error("transport", error.to_string()),
        })
    }

    /// Builds the query that runs a script. The node's own variables may be secret, so variables
    /// travel in a private file and not as arguments.
    fn script_query(&self, script: &PeerScript, host: &NodeHost, own: &Variables) -> Query {
        let fixed = [
            ("QUORATE_NODE".to_owned(), host.key.0.clone()),
            ("QUORATE_JOB".to_owned(), self.log.journal.job.0.clone()),
        ];
        // Later variables override earlier ones, as in an action.
        let exports: String = own.iter().chain(&script.env).chain(&fixed).map(export).collect();
        let launcher =
            PrivateFile { name: "launcher", bytes: Secret::new(exports + "exec \"$@\"\n") };
        let text = PrivateFile { name: "script", bytes: Secret::new(script.text.clone()) };
        let mut argv = vec!["sh".into(), launcher.placeholder()];
        argv.extend(match script.interpreter.as_str() {
            "" => shebang(&script.text).unwrap_or_else(|| vec!["sh".into()]),
            interpreter => vec![interpreter.into()],
        });
        argv.push(text.placeholder());
        argv.extend(script.args.iter().cloned());
        let mut private_files = expand_nodetool_call(&mut argv, &*self.access.cluster, &host.host);
        private_files.extend([launcher, text]);
        let timeout = Duration::from_millis(script.timeout_ms.unwrap_or(DEFAULT_TIMEOUT_MS));
        Query { argv, timeout, max_output_bytes: MAX_OUTPUT_BYTES, private_files }
    }
}

/// Returns the shell line that exports a variable.
fn export((name, value): &(String, String)) -> String {
    format!("export '{}'\n", format!("{name}={value}").replace('\'', r"'\''"))
}

fn whole_stream(head: Vec<u8>) -> CapturedOutput {
    CapturedOutput { total_bytes: head.len() as u64, head, tail: Vec::new() }
}

/// Returns `true` if the peer gave no answer, so that a later try may succeed.
fn is_connection_error(error: &CallError) -> bool {
    let codes = ["unreachable", "transport", "moved"];
    matches!(error, CallError::TimedOut(_))
        || matches!(error, CallError::Other { code, .. } if codes.contains(&code.as_str()))
}
