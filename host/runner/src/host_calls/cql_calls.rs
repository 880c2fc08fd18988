//! The calls `cql.query` and `cql-change.execute`.
//!
//! A statement has no claim on a node, so it is sent again if the process dies before its answer
//! is journalled. A change is admitted like an action, and its intent is on disk before each
//! sending: a process that has lost the job sends nothing.
use super::{action_admission::AdmissionControl, peer_calls::PeerCalls};
use quorate_contract::CqlRows;
use quorate_journal::{CallAnswer, CallRequest};
use quorate_ports::{CallError, CqlCall, CqlNode, CqlStatements};
use std::time::Duration;

/// The time limit of a statement that sets none.
const DEFAULT_TIMEOUT_MS: u64 = 60_000;

/// The parts of a run that a statement needs.
pub(super) struct CqlCalls<'a> {
    pub(super) statements: Option<&'a dyn CqlStatements>,
    pub(super) admission: &'a AdmissionControl,
    pub(super) peers: &'a PeerCalls,
}

impl CqlCalls<'_> {
    /// Runs a statement, and journals its result.
    pub(super) async fn run(self, call: CqlCall) -> Result<CqlRows, CallError> {
        if call.is_change {
            // An error says that the job has ended, which is no answer to journal.
            self.admission.ensure_admitted(None).await?;
        }
        let result = self.send(&call).await;
        self.peers.journal(CallRequest::Cql(call), CallAnswer::Cql(result.clone())).await?;
        result
    }

    async fn send(&self, call: &CqlCall) -> Result<CqlRows, CallError> {
        let access = &self.peers.access;
        let statements = self.statements.ok_or_else(|| CallError::Other {
            code: "cql-login".into(),
            message: "this job has no CQL access (--via nodetool)".into(),
        })?;
        let own = access.locator.target(access.node).key.0;
        let key = call.options.node.as_ref().unwrap_or(&own);
        let (node, host) = match call.is_change {
            true => self.peers.locate(key).await.map(|(node, host, _)| (node, host))?,
            // All targets may be down.
            false => self.peers.locate_member(key).await?,
        };
        if call.is_change {
            self.peers.journal(CallRequest::CqlIntent(call.clone()), CallAnswer::CqlIntent).await?;
            access.state.note_change();
        }
        let topology = access.locator.topology();
        let coordinator = CqlNode::new(&host, &topology, node);
        let limit_ms = call.options.timeout_ms.unwrap_or(DEFAULT_TIMEOUT_MS);
        let limit = Duration::from_millis(limit_ms.min(access.remaining_ms().unwrap_or(u64::MAX)));
        let result = statements.execute(call, &coordinator, &topology, limit).await;
        self.peers.release_connection(node, &host);
        result
    }
}
