//! Summarises the actions that a job's component ran on its nodes.
use crate::{ActionKind, CallRequest, JournalEntry, Record, RecordError};
use quorate_ring::NodeId;
use std::collections::{BTreeMap, BTreeSet};

/// One distinct action, with the nodes that ran it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ActionUsage {
    /// The interface of the contract through which the component asked; `None` in journals too old
    /// to hold it.
    pub capability: Option<&'static str>,
    /// The program with its arguments, or nodetool's arguments. For a script: the interpreter, if
    /// one was named, and the script's arguments.
    pub argv: Vec<String>,
    /// The text of a script.
    pub script: Option<String>,
    /// The nodes that it was sent to.
    pub nodes: BTreeSet<NodeId>,
    /// How often it was sent, over all nodes.
    pub times: usize,
}

/// Returns the distinct actions of a job, in the order in which each was first sent.
///
/// # Errors
/// Records are missing or inconsistent.
pub fn action_usage(records: &[JournalEntry]) -> Result<Vec<ActionUsage>, RecordError> {
    let mut blobs = BTreeMap::new();
    let mut all: Vec<ActionUsage> = Vec::new();
    let mut indexes = BTreeMap::new();
    for JournalEntry { record, .. } in records {
        if let Record::Blob(blob) = record {
            blobs.insert(blob.digest.as_str(), blob.text.as_str());
        }
        let Record::Intended { node, summary, details, .. } = record else { continue };
        let request =
            details.as_ref().map(|details| details.request.resolve(&blobs)).transpose()?;
        let (capability, argv, script) = match request {
            Some(CallRequest::Act(work)) => describe_action(work.kind),
            _ => (None, vec![summary.clone()], None),
        };
        let key = (capability, argv, script);
        let index = *indexes.entry(key.clone()).or_insert(all.len());
        if index == all.len() {
            let (capability, argv, script) = key;
            all.push(ActionUsage { capability, argv, script, nodes: BTreeSet::new(), times: 0 });
        }
        all[index].nodes.insert(*node);
        all[index].times += 1;
    }
    Ok(all)
}

fn describe_action(kind: ActionKind) -> (Option<&'static str>, Vec<String>, Option<String>) {
    match kind {
        ActionKind::Shell(argv) => (Some("shell"), argv, None),
        ActionKind::Nodetool(args) => (Some("nodetool"), args, None),
        ActionKind::Files(words) => (Some("files"), words, None),
        ActionKind::Script { text, interpreter, args } => {
            let interpreter = Some(interpreter).filter(|interpreter| !interpreter.is_empty());
            let text = String::from_utf8_lossy(&text).into_owned();
            (Some("script"), interpreter.into_iter().chain(args).collect(), Some(text))
        }
    }
}
