//! Records the racks of the clusters whose machines check in, so that any server can answer them.
use crate::{state::State, supervisor::begin_round};
use quorate_fleet::{CheckInRecord, Placement, Record};
use std::{collections::HashMap, sync::Arc, time::Duration};

const MAX_PAUSE: Duration = Duration::from_secs(2);

/// Runs until it is dropped.
pub(crate) async fn run(state: Arc<State>) {
    let mut placed = HashMap::new();
    loop {
        begin_round(MAX_PAUSE);
        record_placements(&state, &mut placed).await;
        tokio::time::sleep(MAX_PAUSE.min(state.options.probe_interval / 3)).await;
    }
}

/// Records the racks that have changed. `placed` has the time of each cluster's last compared ring.
async fn record_placements(state: &Arc<State>, placed: &mut HashMap<String, u64>) {
    let (mut records, mut compared) = (Vec::new(), Vec::new());
    {
        let fleet = state.fleet();
        placed.retain(|name, _| fleet.check_ins.clusters.contains_key(name));
        for (cluster, known) in &fleet.check_ins.clusters {
            let ring = state.live.ring(cluster);
            let is_new = |at| placed.get(cluster) != Some(&at);
            let Some(ring) = ring.filter(|ring| is_new(ring.read_at)) else { continue };
            let nodes = ring.overview.topology.nodes.iter();
            let placement = Placement::from_iter(nodes.map(|node| {
                (node.address.to_string(), (node.data_center.to_string(), node.rack.to_string()))
            }));
            compared.push((cluster.clone(), ring.read_at));
            if placement != known.placement {
                let cluster = cluster.clone();
                records.push(Record::CheckIn(CheckInRecord::Placed { cluster, placement }));
            }
        }
    }
    if records.is_empty() || state.record(move |_, _| records.clone()).await.is_ok() {
        placed.extend(compared);
    }
}
