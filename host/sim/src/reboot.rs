//! Simulates reboots: all processes of a node die, its SSH server is down for a while, and the
//! machine returns with a new boot id.
use std::fs;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc::UnboundedReceiver;
use tokio::task::{AbortHandle, JoinSet};

use crate::node_events::SimEvent;
use crate::proc_and_mounts::{self, DataMount};
use crate::shared_state::World;
use crate::sshd::Sshd;
use crate::{path_shims, process_cleanup};

/// Time between the end of the reboot command and the shutdown.
const SHUTDOWN_DELAY: Duration = Duration::from_millis(300);

/// Handles reboot requests until the task is aborted.
pub(crate) async fn serve(
    world: Arc<World>,
    sshds: Vec<Arc<Sshd>>,
    mut requests: UnboundedReceiver<usize>,
) {
    let mut tasks = JoinSet::new();
    let mut newest: Vec<Option<AbortHandle>> = vec![None; sshds.len()];
    while let Some(node) = requests.recv().await {
        // One that goes down again while it starts.
        if let Some(earlier) = newest[node].take() {
            earlier.abort();
        }
        let task = reboot(Arc::clone(&world), Arc::clone(&sshds[node]), node);
        newest[node] = Some(tasks.spawn(task));
    }
}

async fn reboot(world: Arc<World>, sshd: Arc<Sshd>, node: usize) {
    let behavior = world.reboots.behavior(node);
    if !behavior.kills_command {
        tokio::time::sleep(SHUTDOWN_DELAY).await;
    }
    power_off(&world, &sshd, node).await;
    world.with_cluster(|cluster, _| {
        cluster.node_mut(node).data_is_missing = behavior.data != DataMount::Ready;
        cluster.node_mut(node).service_has_exited = false;
    });
    let files = proc_and_mounts::proc(&world.root, node);
    let renewed =
        proc_and_mounts::write_new_boot(&files, !matches!(behavior.data, DataMount::After(_)));
    renewed.expect("the simulation can't write its own files");
    if !behavior.keeps_home {
        let home = path_shims::home(&world.root, node);
        let cleared = fs::remove_dir_all(&home).and_then(|()| fs::create_dir(&home));
        cleared.expect("the simulation can't remove its own files");
    }
    let Some(away) = behavior.downtime else { return };
    tokio::time::sleep(away).await;
    sshd.up().await.expect("somebody else has taken the node's address");
    world.with_cluster(|cluster, now| {
        cluster.record_event(now, node, SimEvent::MachineUp);
        if !cluster.node(node).service_enabled {
            return;
        }
        if behavior.starts_cassandra
            && behavior.exits_without_data
            && behavior.data != DataMount::Ready
        {
            cluster.node_mut(node).service_has_exited = true;
        } else if behavior.starts_cassandra {
            world.launch(cluster, now, node);
        }
    });
    if let DataMount::After(later) = behavior.data {
        tokio::time::sleep(later).await;
        world.with_cluster(|cluster, _| cluster.node_mut(node).data_is_missing = false);
        proc_and_mounts::write_mounts(&files, true)
            .expect("the simulation can't write its own files");
    }
}

/// Ends a machine's SSH server, its Cassandra and all its other processes.
pub(crate) async fn power_off(world: &World, sshd: &Sshd, node: usize) {
    sshd.down().await;
    let root = world.root.clone();
    let ended = tokio::task::spawn_blocking(move || process_cleanup::kill_node(&root, node)).await;
    assert_eq!(ended.ok(), Some(Vec::new()), "processes outlive their machine");
    world.with_cluster(|cluster, now| {
        cluster.kill(now, node);
        cluster.record_event(now, node, SimEvent::MachineDown);
    });
}
