//! Rebuilds the latest run of a component on each node from the journal: its start values, and each
//! host call with its answer. The runner replays interrupted runs from this.
use crate::{
    ActionClose, ActionDetails, ActionId, Blob, BootId, CallAnswer, CallRequest, JobCall,
    JournalEntry, Record, RecordError, RecordValue, RunStart,
};
use quorate_contract::{Claim, OnLost};
use quorate_ring::NodeId;
use std::collections::{BTreeMap, BTreeSet};

/// The journalled part of a run, from which the run can be replayed.
#[derive(Clone, Debug, PartialEq)]
pub struct RunHistory {
    /// The run's attempt number.
    pub attempt: u32,
    /// The values that the run started with.
    pub start: RunStart,
    /// Its calls in order. Only the last may lack its answer.
    pub calls: Vec<PastCall>,
}

/// A journalled host call and its result.
#[derive(Clone, Debug, PartialEq)]
pub struct PastCall {
    /// The request.
    pub request: CallRequest,
    /// The actions journalled for the call, in order. Each after the first is a retry.
    pub tries: Vec<PastAction>,
    /// The answer that the component received.
    pub answer: Option<CallAnswer>,
}

/// An action that was journalled, and perhaps sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PastAction {
    /// The action's id.
    pub id: ActionId,
    /// The digest of the action's content. The claim on the node holds it too.
    pub digest: String,
    /// The node's boot when the action was journalled.
    pub boot: BootId,
    /// The lengths of the node's stored outputs before the action.
    pub output_lengths: [u64; 2],
    /// The node has acknowledged the action.
    pub claimed: bool,
    /// How it ended, if that is known.
    pub close: Option<ActionClose>,
}

impl PastAction {
    /// Returns `true` if the action's end is unknown and nobody has terminated the action since.
    pub fn is_lost(&self) -> bool {
        matches!(self.close, Some(ActionClose::Lost(_)))
    }
}

/// An inconsistency in the records of a run.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HistoryError {
    /// A blob is missing or can't be read.
    #[error(transparent)]
    Record(#[from] RecordError),
    /// A call is out of sequence.
    #[error("invalid journal: node {} has call {found}, expected call {due}", node.0)]
    Gap {
        /// The node.
        node: NodeId,
        /// The ordinal in the record.
        found: u32,
        /// The expected ordinal.
        due: u32,
    },
}

impl RunHistory {
    /// Returns `true` if the run was interrupted in an action that takes its node down. The node
    /// may be unreachable, and is expected to come back.
    pub fn awaits_reboot(&self) -> bool {
        let open = self.calls.last().filter(|call| call.answer.is_none());
        open.is_some_and(|call| match &call.request {
            CallRequest::Act(work) => work.on_lost == OnLost::Expected,
            _ => false,
        })
    }

    /// Returns the claim on replicas that the run held when it was interrupted.
    pub fn held_claim(&self) -> Option<&Claim> {
        let granted =
            self.calls.iter().filter(|call| matches!(call.answer, Some(CallAnswer::Job(Ok(_)))));
        granted.fold(None, |held, call| match &call.request {
            CallRequest::Job(JobCall::Claim(claim)) => Some(claim),
            CallRequest::Job(JobCall::Release(_)) => None,
            _ => held,
        })
    }

    /// Returns the latest run of each of these nodes. Nodes whose run predates the journalling of
    /// runs are left out.
    ///
    /// # Errors
    /// Records are missing or inconsistent.
    pub fn from_journal(
        records: &[JournalEntry],
        nodes: &BTreeSet<NodeId>,
    ) -> Result<BTreeMap<NodeId, Self>, HistoryError> {
        let mut blobs = BTreeMap::new();
        let mut runs: BTreeMap<NodeId, Self> = BTreeMap::new();
        for JournalEntry { record, .. } in records {
            match record {
                Record::Blob(Blob { digest, text }) => {
                    blobs.insert(digest.as_str(), text.as_str());
                }
                Record::Run { node, attempt, start } if nodes.contains(node) => {
                    let (attempt, start) = (*attempt, (**start).clone());
                    runs.insert(*node, Self { attempt, start, calls: Vec::new() });
                }
                Record::Intended { action, node, digest, details: Some(sent), .. } => {
                    if let Some(run) = runs.get_mut(node) {
                        run.add_intended(*node, action, digest, sent, &blobs)?;
                    }
                }
                Record::Claimed { action, node } => {
                    if let Some(past) = runs.get_mut(node).and_then(|run| run.find_action(action)) {
                        past.claimed = true;
                    }
                }
                Record::Finished { action, node, close } => {
                    if let Some(past) = runs.get_mut(node).and_then(|run| run.find_action(action)) {
                        past.close = Some(close.clone());
                    }
                }
                Record::Answered { node, call, request, answer } => {
                    if let Some(run) = runs.get_mut(node) {
                        run.add_answer(*node, *call, request.as_deref(), answer, &blobs)?;
                    }
                }
                Record::Created(_)
                | Record::Granted(_)
                | Record::Step(_)
                | Record::Run { .. }
                | Record::Intended { .. }
                | Record::Connection { .. }
                | Record::Observed { .. }
                | Record::Diverged { .. }
                | Record::BackupReported { .. }
                | Record::Repaired { .. }
                | Record::Noted { .. }
                | Record::Returned { .. }
                | Record::Streams { .. }
                | Record::Log { .. }
                | Record::Progress { .. }
                | Record::NodeLocated { .. }
                | Record::Addresses(_)
                | Record::Warning { .. }
                | Record::ComponentReplaced(_)
                | Record::Corrected(_)
                | Record::HandedOver
                | Record::Adopted { .. }
                | Record::ReceiversChanged(_)
                | Record::Notice(_)
                | Record::Delivered { .. } => {}
            }
        }
        Ok(runs)
    }

    /// Returns the call with this ordinal: the last one if it is unanswered, or else a new one.
    fn open_call(
        &mut self,
        node: NodeId,
        ordinal: u32,
        request: impl FnOnce() -> Result<CallRequest, RecordError>,
    ) -> Result<&mut PastCall, HistoryError> {
        let open = self.calls.last().is_some_and(|call| call.answer.is_none());
        let last = self.calls.len() as u32;
        let due = if open { last } else { last + 1 };
        if ordinal != due {
            return Err(HistoryError::Gap { node, found: ordinal, due });
        }
        if !open {
            let call = PastCall { request: request()?, tries: Vec::new(), answer: None };
            self.calls.push(call);
        }
        let index = self.calls.len() - 1;
        Ok(&mut self.calls[index])
    }

    fn add_intended(
        &mut self,
        node: NodeId,
        action: &ActionId,
        digest: &str,
        sent: &ActionDetails,
        blobs: &BTreeMap<&str, &str>,
    ) -> Result<(), HistoryError> {
        let call = self.open_call(node, sent.call, || sent.request.resolve(blobs))?;
        // Nearly every call has one try, but `push` alone would make room for four.
        call.tries.reserve_exact(1);
        call.tries.push(PastAction {
            id: action.clone(),
            digest: digest.to_owned(),
            boot: sent.boot.clone(),
            output_lengths: sent.output_lengths,
            claimed: false,
            close: None,
        });
        Ok(())
    }

    /// Finds an action among the tries of the last call.
    fn find_action(&mut self, action: &ActionId) -> Option<&mut PastAction> {
        self.calls.last_mut()?.tries.iter_mut().find(|past| past.id == *action)
    }

    fn add_answer(
        &mut self,
        node: NodeId,
        ordinal: u32,
        request: Option<&RecordValue<CallRequest>>,
        answer: &RecordValue<CallAnswer>,
        blobs: &BTreeMap<&str, &str>,
    ) -> Result<(), HistoryError> {
        let resolve_request = || match request {
            Some(request) => request.resolve(blobs),
            None => Err(RecordError::unreadable(&"an answer without its request")),
        };
        let call = self.open_call(node, ordinal, resolve_request)?;
        let answer = answer.resolve(blobs)?;
        if !answer.matches_request(&call.request) {
            let what = format!("`{answer}` is not a valid answer to `{}`", call.request);
            return Err(RecordError::unreadable(&what).into());
        }
        call.answer = Some(answer);
        Ok(())
    }
}
