//! The calls that concern other nodes. The test's node is the whole ring, and needs no repair.
use super::{Machine, denied};
use quorate_sdk::{
    CallError, Finished, JmxChange, JmxOperation, JmxOptions, PeerScript, RemainingRanges,
    RepairQuery, RepairedRanges, Repairs, Request, RingState, Script, Tunables,
};
use std::collections::BTreeMap;

impl PeerScript for &Machine {
    fn query_peer(
        &self,
        _: &str,
        text: &[u8],
        args: &[String],
        request: &Request,
    ) -> Result<Finished, CallError> {
        self.run_script(text, args, request)
    }
}

/// An import that fails loses its answer.
impl JmxChange for &Machine {
    fn invoke(
        &self,
        operation: &JmxOperation,
        _: &JmxOptions,
    ) -> Result<serde_json::Value, CallError> {
        let JmxOperation::ImportSstables { keyspace, table, directory, .. } = operation else {
            return denied();
        };
        let words: [&str; 5] = ["import", "--no-tokens", keyspace, table, directory];
        match self.cassandra(&words.map(String::from)).succeeded() {
            true => Ok(serde_json::json!([])),
            false => Err(CallError::new("lost", "the connection has ended")),
        }
    }
}

impl Repairs for &Machine {
    fn add_repaired(&self, _: &RepairedRanges) -> Result<(), CallError> {
        denied()
    }
    fn remaining(&self, _: &RepairQuery) -> Result<RemainingRanges, CallError> {
        Ok(RemainingRanges::default())
    }
    fn ring(&self, _: bool) -> Result<RingState, CallError> {
        Ok(RingState::default())
    }
}

impl Tunables for &Machine {
    fn changed(&self) -> Result<BTreeMap<String, serde_json::Value>, CallError> {
        Ok(BTreeMap::new())
    }
}
