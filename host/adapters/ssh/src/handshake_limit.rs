//! Limits concurrent handshakes, for one connection pool and for all pools of a process.
use std::sync::Arc;
use tokio::sync::{Semaphore, SemaphorePermit};

/// A limit on the concurrent handshakes of several pools. Clones share it.
///
/// One pool gets at most a quarter of the slots. Half of the slots are reserved for pools that have
/// no other handshake in progress, so that several pools that wait for one slow cluster do not
/// block the rest.
#[derive(Clone, Debug)]
pub struct SharedHandshakeLimit(Arc<SharedSlots>);

#[derive(Debug)]
struct SharedSlots {
    all: Semaphore,
    /// For the handshakes beyond each pool's first.
    additional: Semaphore,
    per_pool: usize,
}

impl SharedHandshakeLimit {
    /// Creates a limit of `total` handshakes, at least one.
    pub fn new(total: usize) -> Self {
        Self(Arc::new(SharedSlots {
            all: Semaphore::new(total.max(1)),
            additional: Semaphore::new(total / 2),
            per_pool: total / 4,
        }))
    }
}

/// The limit of one pool.
pub(crate) struct HandshakeLimit {
    own: Semaphore,
    /// For the one handshake that may use a reserved slot.
    first: Semaphore,
    shared: Option<SharedHandshakeLimit>,
}

impl HandshakeLimit {
    /// Creates a limit of `max` handshakes, or fewer if `shared` allows a pool fewer.
    pub(crate) fn new(max: usize, shared: Option<SharedHandshakeLimit>) -> Self {
        let max = shared.as_ref().map_or(max, |shared| max.min(shared.0.per_pool));
        Self { own: Semaphore::new(max.max(1)), first: Semaphore::new(1), shared }
    }

    /// Waits for a slot. It is free again when the permits are dropped.
    pub(crate) async fn acquire(&self) -> Vec<SemaphorePermit<'_>> {
        // No semaphore is ever closed, so there are no errors.
        let mut permits = Vec::from_iter(self.own.acquire().await);
        if let Some(SharedHandshakeLimit(shared)) = &self.shared {
            permits.extend(tokio::select! {
                biased;
                permit = self.first.acquire() => permit,
                permit = shared.additional.acquire() => permit,
            });
            permits.extend(shared.all.acquire().await);
        }
        permits
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;
    use tokio::time::timeout;

    /// Takes slots until the pool has to wait.
    async fn take_all(pool: &HandshakeLimit) -> Vec<Vec<SemaphorePermit<'_>>> {
        let mut taken = Vec::new();
        while let Ok(slot) = timeout(Duration::from_secs(1), pool.acquire()).await {
            taken.push(slot);
        }
        taken
    }

    #[tokio::test(start_paused = true)]
    async fn pool_alone_has_its_own_limit() {
        assert_eq!(take_all(&HandshakeLimit::new(7, None)).await.len(), 7);
        let shared = Some(SharedHandshakeLimit::new(16));
        assert_eq!(take_all(&HandshakeLimit::new(2, shared)).await.len(), 2);
    }

    #[tokio::test(start_paused = true)]
    async fn slow_pools_leave_slots_for_others_within_the_total() {
        let shared = SharedHandshakeLimit::new(16);
        let pools: Vec<_> = (0..9).map(|_| HandshakeLimit::new(64, Some(shared.clone()))).collect();
        let mut taken = Vec::new();
        for pool in &pools {
            taken.push(take_all(pool).await);
        }
        assert_eq!(taken.iter().map(Vec::len).collect::<Vec<_>>(), [4, 4, 3, 1, 1, 1, 1, 1, 0]);
        taken.clear();
        assert_eq!(take_all(&pools[8]).await.len(), 4);
    }
}
