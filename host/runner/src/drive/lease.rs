//! The lease on the job's cluster, asked for beside the loop, and the fences of its nodes.
use super::Driver;
use crate::{clock_wait::until, host_calls::Note, whereabouts::Whereabouts};
use quorate_ports::{Clock, Fence, Lease, LeaseAnswer, Leases, NodeHost};
use quorate_ring::{NodeId, Topology};
use quorate_schedule::{Event, NoLease, Phase, Standing, StopCause, Votes, lease_nodes};
use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};
use tokio::{
    sync::{mpsc::UnboundedSender, watch},
    task::{AbortHandle, JoinSet},
    time::timeout,
};
use tracing::Instrument;

/// How often the nodes are asked that it lies on, in milliseconds: a job that another one took it
/// from learns of it within that time.
const EVERY_MS: u64 = 5_000;

/// Whoever took the lease has it on all nodes by then, in milliseconds.
const TAKEN_MS: u64 = 60_000;

/// A node that hasn't answered by then counts as silent.
const PATIENCE: Duration = Duration::from_secs(10);

/// How long the end of a job waits until the lease is given back. It ends by itself as well.
const GIVEN_BACK: Duration = Duration::from_secs(3);

/// Added to the number of a run that was robbed, all of which are even without it: whoever took the
/// lease passes over what the run had before, and nothing that it asks for since.
const ROBBED: u32 = 1;

/// Returns the name of a node in its fences: its host id, or else its address.
pub(super) fn fence_id(topology: &Topology, node: NodeId) -> String {
    let known = topology.node(node);
    known.host_id.as_ref().map_or_else(|| known.address.to_string(), ToString::to_string)
}

/// How a job is seen by others that may take nodes of its cluster down, and sees them.
#[derive(Clone)]
pub struct Leased {
    /// Asks the nodes.
    pub leases: Arc<dyn Leases>,
    /// What is asked for.
    pub lease: Lease,
    /// Goes on with the nodes that answer, however few (`--accept-missing-leases`).
    pub accepts_missing: bool,
}

/// Asks for the lease until the job is over.
struct LeaseAsker {
    leased: Leased,
    whereabouts: Arc<Whereabouts>,
    clock: Arc<dyn Clock>,
    notes: UnboundedSender<Note>,
    votes: Votes,
    /// The job only waits for its window.
    is_idle: watch::Receiver<bool>,
    /// The nodes that it lies on.
    nodes: BTreeSet<NodeId>,
    /// What is asked for by now, for who ends this.
    now: Arc<Mutex<Lease>>,
}

/// The lease is being asked for.
pub(super) struct Asking {
    task: AbortHandle,
    now: Arc<Mutex<Lease>>,
}

impl LeaseAsker {
    async fn ask_on(mut self) {
        if self.leased.lease.tenant.run & ROBBED != 0 {
            self.step_back().await;
        }
        loop {
            if *self.is_idle.borrow_and_update() {
                self.wait_for_window().await;
            }
            let began = self.clock.now();
            self.follow_map().await;
            if self.ask(began).await {
                self.leased.lease.tenant.run |= ROBBED;
                self.asks_anew();
                self.step_back().await;
                continue;
            }
            if !self.votes.gives_way(self.clock.now()) {
                tokio::select! {
                    () = until(&*self.clock, began.saturating_add(EVERY_MS)) => {}
                    Ok(()) = self.is_idle.changed() => {}
                }
                continue;
            }
            // Another job came at the same time, and neither has enough. Each waits differently
            // long.
            give_back(&self.leased, self.targets(&self.nodes)).await;
            self.leased.lease.turn += 1;
            self.asks_anew();
            let turn = self.leased.lease.turn.wrapping_mul(13);
            let chance = self.leased.lease.tenant.nonce.0.rotate_right(turn);
            until(&*self.clock, self.clock.now().saturating_add(chance % EVERY_MS)).await;
        }
    }

    /// Gives the lease back, and returns when the job needs it again.
    async fn wait_for_window(&mut self) {
        self.tell(Standing::Missing(NoLease::Asking));
        give_back(&self.leased, self.targets(&self.nodes)).await;
        self.leased.lease.turn += 1;
        self.asks_anew();
        if self.is_idle.wait_for(|is_idle| !is_idle).await.is_err() {
            // The job is over.
            std::future::pending::<()>().await;
        }
    }

    /// A run that was robbed goes on asking: a node in the middle of its command may need the lease
    /// once it is free. But whoever took it has it first.
    async fn step_back(&self) {
        until(&*self.clock, self.clock.now().saturating_add(TAKEN_MS)).await;
    }

    /// What nodes said until now was said of another lease.
    fn asks_anew(&mut self) {
        self.votes.lie_on(&BTreeSet::new());
        self.now.lock().unwrap_or_else(PoisonError::into_inner).clone_from(&self.leased.lease);
    }

    /// The lease lies on nodes of the newest map.
    async fn follow_map(&mut self) {
        let nodes = lease_nodes(&self.whereabouts.topology());
        let left: BTreeSet<NodeId> = self.nodes.difference(&nodes).copied().collect();
        if !left.is_empty() {
            give_back(&self.leased, self.targets(&left)).await;
        }
        self.votes.lie_on(&nodes);
        self.nodes = nodes;
    }

    fn targets(&self, nodes: &BTreeSet<NodeId>) -> Vec<NodeHost> {
        nodes.iter().map(|node| self.whereabouts.target(*node)).collect()
    }

    /// Asks all nodes at once, and tells the job what comes of it: as soon as it has the lease,
    /// whoever is late. Whether it was stolen.
    async fn ask(&mut self, began: u64) -> bool {
        let mut answers = JoinSet::new();
        for node in self.nodes.iter().copied() {
            let (leased, clock) = (self.leased.clone(), self.clock.clone());
            let whereabouts = self.whereabouts.clone();
            answers.spawn(async move {
                let asked = clock.now();
                (node, asked, answer(&leased, &whereabouts, node).await)
            });
        }
        // Where little is known yet, one node that says it was stolen proves nothing.
        let had = matches!(self.votes.standing(began), Standing::Held { .. });
        let mut told = false;
        while let Some(answered) = answers.join_next().await {
            let Ok((node, asked, answer)) = answered else { continue };
            self.votes.answered(node, asked, answer);
            let standing = self.votes.standing(self.clock.now());
            let counts = match standing {
                Standing::Held { asked, .. } => asked >= began,
                Standing::Stolen(_) => had,
                Standing::Missing(_) => false,
            };
            if !told && counts {
                told = true;
                self.tell(standing);
            }
        }
        let standing = self.votes.standing(self.clock.now());
        let is_stolen = matches!(standing, Standing::Stolen(_));
        if !told || matches!(standing, Standing::Missing(_)) {
            self.tell(standing);
        }
        is_stolen
    }

    fn tell(&self, standing: Standing) {
        match &standing {
            Standing::Held { .. } => tracing::debug!(nodes = self.nodes.len(), "lease held"),
            Standing::Missing(_) => tracing::debug!("lease not held"),
            Standing::Stolen(_) => tracing::warn!("lease taken by another job"),
        }
        // Where the loop is over, nobody needs it.
        let _ = self.notes.send(Note::Event(Event::Lease(standing)));
    }
}

async fn answer(leased: &Leased, whereabouts: &Arc<Whereabouts>, node: NodeId) -> LeaseAnswer {
    let asked = async {
        // Where it isn't known any more, it is looked for: no round is made without a lease.
        let target = whereabouts.reach(node).await.map_err(|error| error.to_string())?;
        leased.leases.hold(&target, &leased.lease).await.map_err(|error| error.to_string())
    };
    match timeout(PATIENCE, asked).await {
        Ok(answer) => answer.unwrap_or_else(LeaseAnswer::Silent),
        Err(_) => {
            let (host, seconds) = (whereabouts.target(node).host, PATIENCE.as_secs());
            LeaseAnswer::Silent(format!("{host} did not answer within {seconds} s"))
        }
    }
}

/// Gives the lease back to these nodes, as far as they answer soon.
async fn give_back(leased: &Leased, targets: Vec<NodeHost>) {
    tracing::debug!(nodes = targets.len(), "releasing the lease");
    let mut given = JoinSet::new();
    for target in targets {
        let leased = leased.clone();
        given.spawn(async move { leased.leases.release(&target, &leased.lease).await });
    }
    // Where it isn't given back, it ends by itself.
    let _ = timeout(GIVEN_BACK, async { while given.join_next().await.is_some() {} }).await;
}

impl Driver {
    /// Begins to ask for the lease, where the job needs one.
    pub(super) fn take_lease(&mut self) -> Option<Asking> {
        self.publish_idleness();
        let leased = self.deps.leased.as_mut()?;
        let was_robbed = matches!(self.job.stopping(), Some(StopCause::Stolen(_)));
        leased.lease.tenant.run = 2 * self.job.run() + if was_robbed { ROBBED } else { 0 };
        let leased = leased.clone();
        // One that nobody runs needs no time to notice.
        let notices = leased.lease.robbed().is_some();
        let votes = Votes::new(leased.accepts_missing, notices);
        let now = Arc::new(Mutex::new(leased.lease.clone()));
        let asker = LeaseAsker {
            now: now.clone(),
            leased,
            whereabouts: self.whereabouts.clone(),
            clock: self.deps.clock.clone(),
            notes: self.notes.clone(),
            votes,
            is_idle: self.is_idle.subscribe(),
            nodes: BTreeSet::new(),
        };
        let (notes, asking) = (self.notes.clone(), asker.ask_on().in_current_span());
        let task = tokio::spawn(async move {
            tokio::select! {
                () = asking => {}
                () = notes.closed() => {}
            }
        });
        Some(Asking { task: task.abort_handle(), now })
    }

    pub(super) fn publish_idleness(&self) {
        let is_idle = self.job.is_idle();
        self.is_idle.send_if_modified(|known| std::mem::replace(known, is_idle) != is_idle);
    }

    /// The job is over: others may have its cluster, and the nodes where nothing of it runs.
    pub(super) async fn give_lease_back(&self, asking: Option<Asking>) {
        let (Some(asking), Some(leased)) = (asking, &self.deps.leased) else { return };
        asking.task.abort();
        for (node, run) in self.job.nodes() {
            if run.phase == Phase::Failed && run.out && !self.may_still_run(*node) {
                self.leave(*node);
            }
        }
        let nodes = lease_nodes(self.job.topology());
        let targets = nodes.iter().map(|node| self.whereabouts.target(*node)).collect();
        let mut leased = leased.clone();
        leased.lease.clone_from(&asking.now.lock().unwrap_or_else(PoisonError::into_inner));
        give_back(&leased, targets).await;
    }

    /// What keeps others away from a node while this job is at work there.
    pub(super) fn fence(&self, node: NodeId) -> Option<Fence> {
        let Lease { place, tenant, victims, .. } = self.deps.leased.as_ref()?.lease.clone();
        let gone = victims.iter().filter(|victim| victim.is_gone).map(|victim| victim.nonce);
        let gone = gone.collect();
        let node = fence_id(self.job.topology(), node);
        Some(Fence { place, node, tenant, gone, first: true })
    }

    /// Nothing of this job is done on the node any more: others may work there.
    pub(super) fn leave(&self, node: NodeId) {
        let (Some(fence), Some(leased)) = (self.fence(node), &self.deps.leased) else { return };
        let (leases, target) = (leased.leases.clone(), self.whereabouts.target(node));
        let mut forgets = self.forgets.lock().unwrap_or_else(PoisonError::into_inner);
        forgets.spawn(async move {
            // Where that fails, its time ends it.
            let _ = leases.leave(&target, &fence).await;
        });
    }
}
