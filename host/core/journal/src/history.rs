//! The newest run of a component on a node, as far as it is written down: what it began with, and
//! each call with its answer.
use crate::{
    ActionClose, ActionId, Answer, Blob, Boot, JobCall, Noted, Record, RecordError, Request,
    RunStart, Sent, Stamped,
};
use quorate_contract::{Claim, OnLost};
use quorate_ring::NodeId;
use std::collections::{BTreeMap, BTreeSet};

/// A run that can be repeated.
#[derive(Clone, Debug, PartialEq)]
pub struct History {
    /// Which attempt it is of.
    pub attempt: u32,
    /// What it began with.
    pub start: RunStart,
    /// Its calls in order. Only the last may lack its answer.
    pub calls: Vec<PastCall>,
}

/// A call, and what became of it.
#[derive(Clone, Debug, PartialEq)]
pub struct PastCall {
    /// What was asked.
    pub request: Request,
    /// The actions that were written down for it, in order: each but the first is another try.
    pub tries: Vec<PastAction>,
    /// What the component got.
    pub answer: Option<Answer>,
}

/// An action that was written down, and perhaps sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PastAction {
    /// Which.
    pub id: ActionId,
    /// Of what was asked; its claim on the node is for this.
    pub digest: String,
    /// The node's boot when it was written down.
    pub boot: Boot,
    /// How long the node's outputs here were before it.
    pub outputs: [u64; 2],
    /// Its node has said that it has it.
    pub claimed: bool,
    /// How it ended, if that is known.
    pub close: Option<ActionClose>,
}

impl PastAction {
    /// Whether it isn't known how it ended, and nobody has ended it since.
    pub fn is_lost(&self) -> bool {
        matches!(self.close, Some(ActionClose::Lost(_)))
    }
}

/// A run whose records don't fit each other.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HistoryError {
    /// A blob is missing or can't be read.
    #[error(transparent)]
    Record(#[from] RecordError),
    /// A call is told of that can't come there.
    #[error("call {found} of node {} is told of where call {due} was due", node.0)]
    Gap {
        /// The node.
        node: NodeId,
        /// The ordinal that is told.
        found: u32,
        /// The ordinal that could come.
        due: u32,
    },
}

impl History {
    /// Whether it was cut off in an action that takes its node down: the node may be away, and is
    /// to come back.
    pub fn goes_down(&self) -> bool {
        let open = self.calls.last().filter(|call| call.answer.is_none());
        open.is_some_and(|call| match &call.request {
            Request::Act(work) => work.on_lost == OnLost::Expected,
            _ => false,
        })
    }

    /// The claim on replicas that the run had when it was cut off.
    pub fn claim(&self) -> Option<&Claim> {
        let granted =
            self.calls.iter().filter(|call| matches!(call.answer, Some(Answer::Job(Ok(_)))));
        granted.fold(None, |held, call| match &call.request {
            Request::Job(JobCall::Claim(claim)) => Some(claim),
            Request::Job(JobCall::Release(_)) => None,
            _ => held,
        })
    }

    /// The newest run of each of these nodes; none of a node whose run began before runs were
    /// written down.
    ///
    /// # Errors
    /// Records are missing, or can't be what they are said to be.
    pub fn of(
        records: &[Stamped],
        nodes: &BTreeSet<NodeId>,
    ) -> Result<BTreeMap<NodeId, Self>, HistoryError> {
        let mut blobs = BTreeMap::new();
        let mut runs: BTreeMap<NodeId, Self> = BTreeMap::new();
        for Stamped { record, .. } in records {
            match record {
                Record::Blob(Blob { digest, text }) => {
                    blobs.insert(digest.as_str(), text.as_str());
                }
                Record::Run { node, attempt, start } if nodes.contains(node) => {
                    let (attempt, start) = (*attempt, (**start).clone());
                    runs.insert(*node, Self { attempt, start, calls: Vec::new() });
                }
                Record::Intended { action, node, digest, sent: Some(sent), .. } => {
                    if let Some(run) = runs.get_mut(node) {
                        run.intended(*node, action, digest, sent, &blobs)?;
                    }
                }
                Record::Claimed { action, node } => {
                    if let Some(past) = runs.get_mut(node).and_then(|run| run.past(action)) {
                        past.claimed = true;
                    }
                }
                Record::Finished { action, node, close } => {
                    if let Some(past) = runs.get_mut(node).and_then(|run| run.past(action)) {
                        past.close = Some(close.clone());
                    }
                }
                Record::Answered { node, call, request, answer } => {
                    if let Some(run) = runs.get_mut(node) {
                        run.answered(*node, *call, request.as_deref(), answer, &blobs)?;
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
                | Record::Log { .. }
                | Record::Progress { .. }
                | Record::Found { .. }
                | Record::Addresses(_)
                | Record::Warning { .. }
                | Record::ComponentReplaced(_)
                | Record::Corrected(_)
                | Record::HandedOver
                | Record::Adopted { .. }
                | Record::Notify(_)
                | Record::Notice(_)
                | Record::Told { .. } => {}
            }
        }
        Ok(runs)
    }

    /// The call with this ordinal, which is the last or a new one.
    fn call(
        &mut self,
        node: NodeId,
        ordinal: u32,
        request: impl FnOnce() -> Result<Request, RecordError>,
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
        let place = self.calls.len() - 1;
        Ok(&mut self.calls[place])
    }

    fn intended(
        &mut self,
        node: NodeId,
        action: &ActionId,
        digest: &str,
        sent: &Sent,
        blobs: &BTreeMap<&str, &str>,
    ) -> Result<(), HistoryError> {
        let call = self.call(node, sent.call, || sent.request.value(blobs))?;
        call.tries.push(PastAction {
            id: action.clone(),
            digest: digest.to_owned(),
            boot: sent.boot.clone(),
            outputs: sent.outputs,
            claimed: false,
            close: None,
        });
        Ok(())
    }

    /// An action of the newest call.
    fn past(&mut self, action: &ActionId) -> Option<&mut PastAction> {
        self.calls.last_mut()?.tries.iter_mut().find(|past| past.id == *action)
    }

    fn answered(
        &mut self,
        node: NodeId,
        ordinal: u32,
        request: Option<&Noted<Request>>,
        answer: &Noted<Answer>,
        blobs: &BTreeMap<&str, &str>,
    ) -> Result<(), HistoryError> {
        let asked = || match request {
            Some(request) => request.value(blobs),
            None => Err(RecordError::read(&"an answer without its request")),
        };
        let call = self.call(node, ordinal, asked)?;
        let answer = answer.value(blobs)?;
        if !answer.is_to(&call.request) {
            let what = format!("`{answer}` is told as the answer to `{}`", call.request);
            return Err(RecordError::read(&what).into());
        }
        call.answer = Some(answer);
        Ok(())
    }
}
