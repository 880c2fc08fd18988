//! The equivalent of `nodetool info`.
use super::beans::{NodeBeans, ReadFailure, ReadResult, count, list_of, printable};
use crate::value::JavaValue;
use quorate_ports::OwnState;
use quorate_ring::parse;

pub(crate) async fn jvm_stats(node: &NodeBeans) -> ReadResult<parse::JvmStats> {
    let uptime_ms = node.attribute("java.lang:type=Runtime", "Uptime").await?.convert(count)?;
    node.attribute("java.lang:type=Memory", "HeapMemoryUsage").await?.convert(|heap| {
        Some(parse::JvmStats {
            uptime_s: uptime_ms / 1000,
            heap_used_bytes: count(heap.get("used")?)?,
            heap_max_bytes: count(heap.get("max")?)?,
        })
    })
}

pub(crate) async fn read(node: &NodeBeans) -> ReadResult<OwnState> {
    // The flag that nodetool reads. That of 3.0 stays set on a drained node.
    let has_gossip = if node.is_before((3, 11)) { "Initialized" } else { "GossipRunning" };
    let names = ["LocalHostId", has_gossip, "NativeTransportRunning", "CurrentGenerationNumber"];
    let [host_id, gossip, serving, generation] = node.storage(names).await?;
    let host_id = host_id.convert(|value| Some(value.as_text().and_then(parse::host_id)))?;
    let mut own = OwnState {
        // It is null, or `UNKNOWN` in Cassandra 6, until the node has chosen one.
        host_id: host_id.ok_or(ReadFailure::Starting)?,
        serving: serving.convert(JavaValue::as_bool)?,
        // nodetool prints 0 without gossip. Any other number would look like a new process to a
        // job that gets both answers.
        generation: if gossip.convert(JavaValue::as_bool)? {
            generation.convert(count)?
        } else {
            0
        },
        tokens: Vec::new(),
        cluster: None,
    };
    if own.host_id.is_counter() {
        own.cluster = Some(node.cluster.clone());
        let [joined, tokens] = node.storage(["Joined", "Tokens"]).await?;
        if joined.convert(JavaValue::as_bool)? {
            own.tokens = tokens.convert(|tokens| list_of(tokens, printable))?;
        }
    }
    Ok(own)
}
