//! The equivalent of `nodetool netstats`.
use super::beans::{NodeBeans, ReadResult, address, count, list_of, printable, total};
use crate::value::JavaValue;
use quorate_ring::parse::{NetStats, StreamBytes, StreamOperation, StreamPlan, StreamSession};

const STREAM_MANAGER: &str = "org.apache.cassandra.net:type=StreamManager";

pub(crate) async fn read(node: &NodeBeans) -> ReadResult<NetStats> {
    let mode = node.mode().await?;
    let plans = node.attribute(STREAM_MANAGER, "CurrentStreams").await?;
    Ok(NetStats::new(&mode, plans.convert(|plans| list_of(plans, plan))?))
}

fn plan(plan: &JavaValue) -> Option<StreamPlan> {
    Some(StreamPlan {
        operation: StreamOperation::from_description(plan.get("description")?.as_text()?)?,
        plan: printable(plan.get("planId")?)?,
        sessions: list_of(plan.get("sessions")?, session)?,
    })
}

fn session(session: &JavaValue) -> Option<StreamSession> {
    let sum = |list: &str, field: &str| {
        total(session.get(list)?.as_list()?.iter().map(|item| count(item.get(field)?)))
    };
    let bytes = |files, summaries| {
        Some(StreamBytes { done: sum(files, "currentBytes")?, total: sum(summaries, "totalSize")? })
    };
    Some(StreamSession {
        peer: address(session.get("peer")?),
        received: bytes("receivingFiles", "receivingSummaries")?,
        sent: bytes("sendingFiles", "sendingSummaries")?,
    })
}
