//! The ports `Outputs` and `NodeOutput`: files in memory, with a hook for faults.
use super::trace::Trace;
use quorate_ports::{Exit, JobId, NodeKey, NodeOutput, OutputStream, Outputs, OutputsError};
use std::{
    collections::BTreeMap,
    sync::{
        Arc, Mutex,
        atomic::{AtomicU32, Ordering},
    },
};

const STREAMS: [OutputStream; 2] = [OutputStream::Stdout, OutputStream::Stderr];

/// An operation on the outputs of a node.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum OutputOperation {
    Open,
    Append,
    Lengths,
    Cut,
    Sync,
    Status,
}

pub trait OutputFaults: Send + Sync + 'static {
    /// Runs before each operation. An error refuses it.
    fn before(&self, operation: OutputOperation, node: &str) -> Result<(), OutputsError>;
}

pub fn disk_full(path: &str) -> OutputsError {
    OutputsError { path: path.into(), message: "no space left on device".into() }
}

/// The stored outputs, which several processes may share.
#[derive(Default)]
pub struct OutputDisk {
    /// The contents of `NODE/Stdout`, `NODE/Stderr` and `NODE/status`.
    pub files: Mutex<BTreeMap<String, Vec<u8>>>,
    /// The number of cuts of each node's outputs. As in the real store, a cut replaces the files,
    /// so that writes through an older handle are lost.
    cuts: Mutex<BTreeMap<String, u32>>,
}

impl OutputDisk {
    fn cuts(&self, node: &str) -> u32 {
        self.cuts.lock().unwrap().get(node).copied().unwrap_or(0)
    }

    /// Returns the stored part of a stream; empty if nothing was written.
    pub fn read(&self, node: &str, stream: OutputStream) -> Vec<u8> {
        self.files.lock().unwrap().get(&path(node, stream)).cloned().unwrap_or_default()
    }
}

fn path(node: &str, stream: OutputStream) -> String {
    format!("{node}/{stream:?}")
}

pub struct MemoryOutputs<F> {
    pub disk: Arc<OutputDisk>,
    pub faults: Arc<F>,
}

impl<F: OutputFaults> Outputs for MemoryOutputs<F> {
    fn open(&self, _: &JobId, node: &NodeKey) -> Result<Arc<dyn NodeOutput>, OutputsError> {
        self.faults.before(OutputOperation::Open, &node.0)?;
        Ok(Arc::new(NodeFiles {
            node: node.0.clone(),
            cuts: AtomicU32::new(self.disk.cuts(&node.0)),
            disk: self.disk.clone(),
            faults: self.faults.clone(),
        }))
    }
}

/// A handle on the outputs of one node.
struct NodeFiles<F> {
    node: String,
    /// The number of cuts when this handle last opened the files.
    cuts: AtomicU32,
    disk: Arc<OutputDisk>,
    faults: Arc<F>,
}

impl<F: OutputFaults> NodeOutput for NodeFiles<F> {
    fn append(&self, stream: OutputStream, bytes: &[u8]) -> Result<(), OutputsError> {
        self.faults.before(OutputOperation::Append, &self.node)?;
        if self.cuts.load(Ordering::Relaxed) == self.disk.cuts(&self.node) {
            let mut files = self.disk.files.lock().unwrap();
            files.entry(path(&self.node, stream)).or_default().extend_from_slice(bytes);
        }
        Ok(())
    }

    fn lengths(&self) -> Result<[u64; 2], OutputsError> {
        self.faults.before(OutputOperation::Lengths, &self.node)?;
        Ok(STREAMS.map(|stream| self.disk.read(&self.node, stream).len() as u64))
    }

    fn truncate(&self, lengths: [u64; 2]) -> Result<(), OutputsError> {
        self.faults.before(OutputOperation::Cut, &self.node)?;
        let cuts = self.disk.cuts(&self.node) + 1;
        self.disk.cuts.lock().unwrap().insert(self.node.clone(), cuts);
        self.cuts.store(cuts, Ordering::Relaxed);
        let mut files = self.disk.files.lock().unwrap();
        for (stream, length) in STREAMS.into_iter().zip(lengths) {
            if let Some(bytes) = files.get_mut(&path(&self.node, stream)) {
                bytes.truncate(length as usize);
            }
        }
        Ok(())
    }

    fn sync(&self) -> Result<(), OutputsError> {
        self.faults.before(OutputOperation::Sync, &self.node)
    }

    fn set_status(&self, exit: Exit) -> Result<(), OutputsError> {
        self.faults.before(OutputOperation::Status, &self.node)?;
        let mut files = self.disk.files.lock().unwrap();
        files.insert(format!("{}/status", self.node), exit.to_string().into());
        Ok(())
    }
}

/// Faults that occur as many times as a test sets. Accepted appends and syncs are logged.
#[derive(Default)]
pub struct ScriptedOutputFaults {
    /// The number of status writes that will fail.
    pub unwritable_statuses: AtomicU32,
    /// The number of opens that will fail.
    pub failing_opens: AtomicU32,
    /// The number of appends that will fail.
    pub unwritable_pieces: AtomicU32,
    pub trace: Arc<Trace>,
}

impl OutputFaults for ScriptedOutputFaults {
    fn before(&self, operation: OutputOperation, node: &str) -> Result<(), OutputsError> {
        match operation {
            OutputOperation::Open => fail_while_counted(&self.failing_opens, "out")?,
            OutputOperation::Status => fail_while_counted(&self.unwritable_statuses, "status")?,
            OutputOperation::Append => {
                fail_while_counted(&self.unwritable_pieces, "out")?;
                self.trace.push(format!("output {node}"));
            }
            OutputOperation::Sync => self.trace.push(format!("synced {node}")),
            OutputOperation::Lengths | OutputOperation::Cut => {}
        }
        Ok(())
    }
}

/// Counts `left` down, and fails unless it was 0.
fn fail_while_counted(left: &AtomicU32, path: &str) -> Result<(), OutputsError> {
    let less = |left: u32| left.checked_sub(1);
    match left.try_update(Ordering::Relaxed, Ordering::Relaxed, less) {
        Err(_) => Ok(()),
        Ok(_) => Err(disk_full(path)),
    }
}
