//! Follows a running job: tells its watchers, the health monitor and the fleet what happens.
use super::job_report::is_parkable;
use crate::{
    clients::JobObserver,
    live::{NodeVerdict, UnavailableNodes, lock},
    state::State,
    watchers::LiveEvent,
};
use quorate_engine::{JobDisplay, JobEvents, RunnerEvent, StopRequest};
use quorate_fleet::{Record, Task, TaskChange};
use quorate_journal::{JobView, Record as JobRecord};
use quorate_schedule::{NodePhase, Windows};
use std::sync::Arc;
use tokio::sync::watch;

/// Returns the observer of a task's job, which `stop` controls.
pub(super) fn observer(
    state: &Arc<State>,
    task: &Task,
    stop: watch::Receiver<StopRequest>,
) -> JobObserver {
    let (state, task) = (state.clone(), task.clone());
    Box::new(move |views, events| {
        let follower = Follower {
            state: state.clone(),
            windows: task.windows.clone(),
            is_parkable: !task.must_finish,
            unavailable: UnavailableNodes::default(),
            task: task.clone(),
        };
        JobDisplay { stop: stop.clone(), views: Box::pin(follower.follow(views, events)) }
    })
}

struct Follower {
    state: Arc<State>,
    task: Task,
    /// What the fleet knows of the job's windows.
    windows: Option<Windows>,
    /// What the fleet knows of whether the job can be parked.
    is_parkable: bool,
    unavailable: UnavailableNodes,
}

impl Follower {
    /// Applies the job's events to its view until the runner has ended.
    async fn follow(mut self, mut views: Vec<JobView>, mut events: JobEvents) -> Vec<JobView> {
        // A task is one cluster, and so one job.
        let Some(view) = views.first_mut() else { return views };
        self.update(view).await;
        while let Some((_, event)) = events.recv().await {
            let (live, id) = (&self.state.live, &self.task.id);
            match event {
                RunnerEvent::Record(entry) => {
                    // The runner's records are consistent with its earlier ones.
                    let _ = view.apply(&entry);
                    live.watchers().publish(id, || LiveEvent::Changed);
                    if matches!(entry.record, JobRecord::Step(_)) {
                        self.update(view).await;
                    }
                }
                RunnerEvent::Output { node, stream, skipped, bytes } => {
                    live.watchers().publish(id, || {
                        let node = view.key(node).0.clone();
                        LiveEvent::Output { node, stream, skipped, bytes: bytes.into() }
                    })
                }
                RunnerEvent::JournalStalled(why) => {
                    why.iter().for_each(|why| self.state.log(&format!("task {id} waits: {why}")));
                    live.watchers().publish(id, || LiveEvent::Stalled(why));
                }
                RunnerEvent::Holds(_) => {}
            }
        }
        views
    }

    /// Notes which unavailable nodes have failed, and which are no longer unavailable.
    fn publish_verdicts(&self, view: &JobView, unavailable: &UnavailableNodes) {
        let mut all = lock(&self.state.live.verdicts);
        let verdicts = all.entry(self.task.cluster.clone()).or_default();
        verdicts.retain(|address, _| !unavailable.contains(address));
        for address in self.unavailable.difference(unavailable) {
            verdicts.insert(address.clone(), NodeVerdict::Verified(self.state.now()));
        }
        for node in view.job.in_phase(NodePhase::Failed).filter(|it| view.job.nodes()[it].out) {
            let address = view.job.topology().node(node).address.to_string();
            verdicts.insert(address, NodeVerdict::Failed);
        }
    }

    async fn update(&mut self, view: &JobView) {
        let out = view.job.nodes().iter().filter(|(_, run)| run.out);
        let addresses = out.map(|(node, _)| view.job.topology().node(*node).address.to_string());
        let unavailable = UnavailableNodes::from_iter(addresses);
        self.publish_verdicts(view, &unavailable);
        if unavailable != self.unavailable {
            let mut jobs = lock(&self.state.live.jobs);
            jobs.entry(self.task.cluster.clone())
                .or_default()
                .insert(self.task.id.clone(), unavailable.clone());
            self.unavailable = unavailable;
        }
        self.state.live.activity.send_replace(());
        let windows = &view.job.policy().windows;
        let can_park = is_parkable(view) && !view.job.awaits_replacement();
        let changes = [
            (self.windows.as_ref() != Some(windows))
                .then(|| TaskChange::JobWindows(windows.clone())),
            (self.is_parkable != can_park).then_some(TaskChange::Parkable(can_park)),
        ];
        let records: Vec<Record> =
            changes.into_iter().flatten().map(|change| Record::task(&self.task, change)).collect();
        // After a failed write, the next step of the job tries again.
        if !records.is_empty() && self.state.record(move |_, _| records.clone()).await.is_ok() {
            (self.windows, self.is_parkable) = (Some(windows.clone()), can_park);
        }
    }
}

impl Drop for Follower {
    fn drop(&mut self) {
        let mut jobs = lock(&self.state.live.jobs);
        if let Some(of_cluster) = jobs.get_mut(&self.task.cluster) {
            of_cluster.remove(&self.task.id);
        }
        jobs.retain(|_, of_cluster| !of_cluster.is_empty());
        drop(jobs);
        // The job may have changed versions or the ring.
        if self.task.needs.is_disruptive
            && let Some(refresh) = lock(&self.state.live.ring_refreshes).get(&self.task.cluster)
        {
            refresh.notify_one();
        }
    }
}
