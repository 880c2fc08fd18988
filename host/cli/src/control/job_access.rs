//! The access that a display has to its jobs, whether they run on this machine or on a server.
use crate::control::instruction_thread::send_instruction;
use quorate_engine::EngineError;
use quorate_journal::JobView;
use quorate_ports::{BoxFuture, Instruction, JobId, NodeKey, OutputStream};
use quorate_ring::NodeId;
use quorate_store::{Home, output_path};
use std::{
    collections::BTreeSet,
    fs::File,
    io::{self, Read, Seek, SeekFrom},
};

/// The size of the end of an output that the board can show.
pub(crate) const TAIL_BYTES: usize = 64 << 10;

/// One stream of one node of a job.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NodeOutput {
    pub(crate) job: JobId,
    pub(crate) node: NodeKey,
    pub(crate) stream: OutputStream,
}

impl NodeOutput {
    pub(crate) fn new(view: &JobView, node: NodeId, stream: OutputStream) -> Self {
        Self { job: view.definition.job.clone(), node: view.key(node).clone(), stream }
    }
}

/// Sends instructions to jobs, and reads their nodes' output.
pub(crate) trait JobAccess: Send + Sync {
    /// Sends an instruction, without blocking the runtime.
    fn instruct(
        &self,
        job: JobId,
        what: Instruction,
    ) -> BoxFuture<'static, Result<(), EngineError>>;

    /// Returns the targets that have printed something on a stream.
    fn nodes_with_output(
        &self,
        view: &JobView,
        stream: OutputStream,
    ) -> Result<BTreeSet<NodeId>, EngineError>;

    /// Reads at most 1 MiB of an output. That of a node on which nothing ran is empty.
    fn read(
        &self,
        output: &NodeOutput,
        from: u64,
        max_bytes: usize,
    ) -> Result<Vec<u8>, EngineError>;

    /// Returns the end of an output, or why it is unavailable. The board calls this for each frame.
    fn tail(&self, output: &NodeOutput) -> String;

    /// Says where an output is stored.
    fn location(&self, output: &NodeOutput) -> String;
}

/// Returns the end of an output as text. One that may have been cut loses its first line.
pub(crate) fn tail_text(bytes: &[u8]) -> String {
    let first_end = bytes.iter().position(|byte| *byte == b'\n');
    let start = first_end.filter(|_| bytes.len() >= TAIL_BYTES).map_or(0, |end| end + 1);
    String::from_utf8_lossy(&bytes[start..]).into_owned()
}

/// The jobs in a home directory.
pub(crate) struct LocalJobs(pub(crate) Home);

impl LocalJobs {
    fn path(&self, output: &NodeOutput) -> std::path::PathBuf {
        output_path(&self.0, &output.job, &output.node, output.stream)
    }

    fn size(&self, output: &NodeOutput) -> u64 {
        self.path(output).metadata().map_or(0, |metadata| metadata.len())
    }
}

impl JobAccess for LocalJobs {
    fn instruct(
        &self,
        job: JobId,
        what: Instruction,
    ) -> BoxFuture<'static, Result<(), EngineError>> {
        let home = self.0.clone();
        Box::pin(async move { send_instruction(home, job, what).await.map(drop) })
    }

    fn nodes_with_output(
        &self,
        view: &JobView,
        stream: OutputStream,
    ) -> Result<BTreeSet<NodeId>, EngineError> {
        let targets = view.definition.targets.iter().copied();
        Ok(targets.filter(|node| self.size(&NodeOutput::new(view, *node, stream)) > 0).collect())
    }

    fn read(
        &self,
        output: &NodeOutput,
        from: u64,
        max_bytes: usize,
    ) -> Result<Vec<u8>, EngineError> {
        let (path, mut bytes) = (self.path(output), Vec::new());
        let read = File::open(&path).and_then(|mut file| {
            file.seek(SeekFrom::Start(from))?;
            file.take(max_bytes as u64).read_to_end(&mut bytes)
        });
        match read {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                Err(EngineError::unreadable(format!("cannot read {}: {error}", path.display())))
            }
            _ => Ok(bytes),
        }
    }

    fn tail(&self, output: &NodeOutput) -> String {
        match self.read(output, self.size(output).saturating_sub(TAIL_BYTES as u64), TAIL_BYTES) {
            Ok(bytes) => tail_text(&bytes),
            Err(error) => format!("({})", error.message),
        }
    }

    fn location(&self, output: &NodeOutput) -> String {
        self.path(output).display().to_string()
    }
}
