//! The ranges of keyspaces, as `describering` shows them.
use crate::{Nodetool, NodetoolError};
use quorate_ports::NodeHost;
use quorate_ring::{Described, KeyspaceName, parse};
use std::sync::Arc;
use tokio::{sync::Semaphore, task::JoinSet};

/// How many nodetools run at a time on the node that is asked: each is a JVM.
const PARALLEL: usize = 4;

/// The ranges of keyspaces, each with what was known of the keyspace.
pub(crate) type Ranges<T> = Vec<(T, Described)>;

/// `describering` for each of these keyspaces.
pub(crate) async fn describe<T: Send + 'static>(
    nodetool: &Nodetool,
    seed: &NodeHost,
    keyspaces: Vec<(KeyspaceName, T)>,
) -> Result<Ranges<T>, NodetoolError> {
    let limit = Arc::new(Semaphore::new(PARALLEL));
    let mut asked = JoinSet::new();
    for (name, known) in keyspaces {
        let (nodetool, seed, limit) = (nodetool.clone(), seed.clone(), limit.clone());
        asked.spawn(async move {
            let _permit = limit.acquire_owned().await;
            let parse = |text: &str| parse::describering(&name, text);
            let ranges = nodetool.ask(&seed, &["describering", name.as_str()], parse).await?;
            Ok::<_, NodetoolError>((known, ranges))
        });
    }
    let mut ranges = Vec::new();
    while let Some(joined) = asked.join_next().await {
        match joined {
            Ok(answer) => ranges.push(answer?),
            Err(panic) => std::panic::resume_unwind(panic.into_panic()),
        }
    }
    Ok(ranges)
}
