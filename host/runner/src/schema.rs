//! Who tells a round the schema versions.
use crate::{Questions, whereabouts::Whereabouts};
use quorate_ports::{Cluster, ClusterError, SchemaTold};
use quorate_ring::NodeId;
use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};
use tokio::{
    task::JoinSet,
    time::{sleep, timeout},
};

/// How long one that is asked for the schema versions is waited for until the next one is asked as
/// well.
const TELLING: Duration = Duration::from_secs(5);

/// How many nodes are asked for the schema versions, until one tells them.
const TELLERS: usize = 2;

/// Asks for the schema versions, one node after the other.
pub(crate) struct Tellers {
    cluster: Arc<dyn Cluster>,
    whereabouts: Arc<Whereabouts>,
    /// Nodes that took too long when they were asked last: others are asked first.
    slow: Mutex<BTreeSet<NodeId>>,
}

impl Tellers {
    pub(crate) fn new(cluster: Arc<dyn Cluster>, whereabouts: Arc<Whereabouts>) -> Self {
        Self { cluster, whereabouts, slow: Mutex::default() }
    }

    fn slow(&self) -> MutexGuard<'_, BTreeSet<NodeId>> {
        self.slow.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The schema versions, from whichever of these nodes tells them first, and who told them; none
    /// where there is nobody to ask. One that gives no answer hides no other.
    pub(crate) async fn ask(
        self: Arc<Self>,
        mut nodes: Vec<NodeId>,
    ) -> Result<Option<(NodeId, SchemaTold)>, ClusterError> {
        {
            let slow = self.slow();
            nodes.sort_by_key(|node| slow.contains(node));
        }
        nodes.truncate(TELLERS);
        let mut answer = Ok(None);
        let mut asked = JoinSet::new();
        let mut nodes = nodes.into_iter();
        loop {
            if let Some(teller) = nodes.next() {
                asked.spawn(self.clone().told_by(teller));
            }
            let told = match nodes.len() {
                // The last of them has as long as the round has.
                0 => asked.join_next().await,
                _ => match timeout(TELLING, asked.join_next()).await {
                    Ok(told) => told,
                    Err(_) => continue,
                },
            };
            match told {
                Some(Ok(Ok(told))) => return Ok(Some(told)),
                Some(Ok(Err(error))) => answer = Err(error),
                Some(Err(error)) if error.is_panic() => {
                    std::panic::resume_unwind(error.into_panic())
                }
                Some(Err(_)) => {}
                None => return answer,
            }
        }
    }

    async fn told_by(
        self: Arc<Self>,
        teller: NodeId,
    ) -> Result<(NodeId, SchemaTold), ClusterError> {
        let late = async {
            sleep(TELLING).await;
            self.slow().insert(teller);
            std::future::pending().await
        };
        let ask = async {
            let reached = self.whereabouts.reach(teller).await?;
            let (cluster, topology) = (&*self.cluster, &*self.whereabouts.topology());
            Ok((teller, Questions { cluster, topology, node: teller, reached }.schema().await?))
        };
        let told = tokio::select! {
            told = ask => told,
            never = late => never,
        };
        if told.is_ok() {
            self.slow().remove(&teller);
        }
        told
    }
}
