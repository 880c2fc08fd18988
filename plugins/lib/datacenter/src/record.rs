//! The work that a job has finished on a node, in `~/.quorate-dc/JOB,KEY`.
//!
//! A retry resumes from the record. Later stages take it as proof, because the end of a stage
//! proves nothing: the operator may have skipped a node, or added one with another job.
use crate::replication::Replication;
use quorate_membership::text::digest;
use quorate_sdk::{Failure, Host, Node, NodeFacts, OnLost, PeerScript, Script};

const SCRIPT: &str = include_str!("record.sh");

/// The lines of one node's record.
pub(crate) struct WorkRecord(String);

impl WorkRecord {
    pub(crate) fn read(
        node: &Node<impl Host + Script + PeerScript>,
        owner: &NodeFacts,
    ) -> Result<Self, Failure> {
        let name = [file_name(node, owner)];
        let call = match owner.key == node.facts().key {
            true => node.script(SCRIPT, name).on_lost(OnLost::Again).internal(),
            false => node.peer_script(&owner.key, SCRIPT, name),
        };
        match call.titled(format!("reading the job's record on {}", owner.address)).check() {
            // The node is not a target, so it joined later and has done nothing for this job.
            Err(failure) if failure.code == "invalid" => Ok(Self(String::new())),
            finished => finished?.stdout.text().map(Self),
        }
    }

    pub(crate) fn has(&self, line: &str) -> bool {
        self.0.lines().any(|it| it == line)
    }

    /// Adds a line to the record of the run's node.
    pub(crate) fn append(node: &Node<impl Host + Script>, line: &str) -> Result<(), Failure> {
        let call = node.script(SCRIPT, [&file_name(node, node.facts()), line]);
        call.titled("writing the job's record").on_lost(OnLost::Again).internal().check().map(drop)
    }
}

/// Returns the line for a step on a keyspace, which a change of its replication invalidates. It is
/// a hash, so that the record of many keyspaces fits into the output of one call.
pub(crate) fn keyspace_line(step: &str, keyspace: &Replication) -> String {
    digest(&format!("{step}{}", keyspace.statement()))
}

fn file_name(node: &Node<impl Host>, owner: &NodeFacts) -> String {
    format!("{},{}", node.context().job, owner.key)
}
