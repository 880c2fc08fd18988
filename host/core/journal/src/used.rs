//! What a job's component had its nodes do.
use crate::{Record, RecordError, Request, Stamped, WorkKind};
use quorate_ring::NodeId;
use std::collections::{BTreeMap, BTreeSet};

/// Equal actions, on however many nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Used {
    /// The capability: the interface of the contract by which the component asked. None in jobs
    /// that are older than what is written down of it.
    pub capability: Option<&'static str>,
    /// What ran: a program or nodetool's arguments; of a script the interpreter, as far as one was
    /// named, and the script's arguments.
    pub argv: Vec<String>,
    /// The text of a script.
    pub script: Option<String>,
    /// Where.
    pub nodes: BTreeSet<NodeId>,
    /// How often, on all of them together.
    pub times: usize,
}

/// The actions that a job's records tell of, in the order in which each was first sent.
///
/// # Errors
/// Records are missing, or can't be what they are said to be.
pub fn used(records: &[Stamped]) -> Result<Vec<Used>, RecordError> {
    let mut blobs = BTreeMap::new();
    let mut all: Vec<Used> = Vec::new();
    let mut places = BTreeMap::new();
    for Stamped { record, .. } in records {
        if let Record::Blob(blob) = record {
            blobs.insert(blob.digest.as_str(), blob.text.as_str());
        }
        let Record::Intended { node, summary, sent, .. } = record else { continue };
        let request = sent.as_ref().map(|sent| sent.request.value(&blobs)).transpose()?;
        let (capability, argv, script) = match request {
            Some(Request::Act(work)) => told(work.kind),
            _ => (None, vec![summary.clone()], None),
        };
        let key = (capability, argv, script);
        let place = *places.entry(key.clone()).or_insert(all.len());
        if place == all.len() {
            let (capability, argv, script) = key;
            all.push(Used { capability, argv, script, nodes: BTreeSet::new(), times: 0 });
        }
        all[place].nodes.insert(*node);
        all[place].times += 1;
    }
    Ok(all)
}

fn told(kind: WorkKind) -> (Option<&'static str>, Vec<String>, Option<String>) {
    match kind {
        WorkKind::Shell(argv) => (Some("shell"), argv, None),
        WorkKind::Nodetool(args) => (Some("nodetool"), args, None),
        WorkKind::Files(words) => (Some("files"), words, None),
        WorkKind::Script { text, interpreter, args } => {
            let interpreter = Some(interpreter).filter(|interpreter| !interpreter.is_empty());
            let text = String::from_utf8_lossy(&text).into_owned();
            (Some("script"), interpreter.into_iter().chain(args).collect(), Some(text))
        }
    }
}
