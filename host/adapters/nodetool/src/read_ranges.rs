//! Reads the ranges of keyspaces with `describering`.
use crate::{Nodetool, NodetoolError};
use quorate_ports::NodeHost;
use quorate_ring::{DescribedRing, KeyspaceName, parse};
use std::sync::Arc;
use tokio::{sync::Semaphore, task::JoinSet};

/// How many nodetools run at a time on the node that is asked: each is a JVM.
const MAX_CONCURRENT_CALLS: usize = 4;

/// The ranges of keyspaces, each with what was known of the keyspace.
pub(crate) type KeyspaceRanges<T> = Vec<(T, DescribedRing)>;

/// Runs `describering` for each of these keyspaces.
pub(crate) async fn describe_ranges<T: Send + 'static>(
    nodetool: &Nodetool,
    seed: &NodeHost,
    keyspaces: Vec<(KeyspaceName, T)>,
) -> Result<KeyspaceRanges<T>, NodetoolError> {
    let limit = Arc::new(Semaphore::new(MAX_CONCURRENT_CALLS));
    let mut calls = JoinSet::new();
    for (name, known) in keyspaces {
        let (nodetool, seed, limit) = (nodetool.clone(), seed.clone(), limit.clone());
        calls.spawn(async move {
            let _permit = limit.acquire_owned().await;
            let parse = |text: &str| parse::describering(&name, text);
            let ranges = nodetool.query(&seed, &["describering", name.as_str()], parse).await?;
            Ok::<_, NodetoolError>((known, ranges))
        });
    }
    let mut ranges = Vec::new();
    while let Some(joined) = calls.join_next().await {
        match joined {
            Ok(answer) => ranges.push(answer?),
            Err(panic) => std::panic::resume_unwind(panic.into_panic()),
        }
    }
    Ok(ranges)
}
