//! The attributes of the bean `StorageService`: a node's own state, and its view of the ring.
use super::java_value::{Answer, Exception, Java};
use crate::cluster_state::{PeerView, ProcessPhase};
use crate::nodetool::CallContext;
use crate::oracle_placement::ring;
use crate::ring::node_membership::RingState;
use crate::sim_spec::SimRelease;

/// Returns `None` if this release has no such attribute.
pub(super) fn attribute(call: &CallContext<'_>, name: &str) -> Option<Answer> {
    let (cluster, state, version) = (call.cluster, call.state(), call.version());
    let (mode, is_5) = (cluster.mode(call.node, version), version >= SimRelease::V5_0_4);
    let is_starting = state.phase == ProcessPhase::Starting;
    Some(Ok(match name {
        "LocalHostId" if is_starting && is_5 => Java::text("UNKNOWN"),
        "LocalHostId" if is_starting => Java::Null,
        "CurrentGenerationNumber" | "Tokens" if is_starting => {
            return Some(Err(Exception::in_bean("the node has no state in gossip yet")));
        }
        // An assertion, which the stock JVM options enable.
        "Tokens" if !call.has_joined() => {
            return Some(Err(Exception::in_bean("the node is not a member")));
        }
        "LocalHostId" => Java::Text(cluster.host_id(call.node)),
        // Unlike nodetool, the bean also shows the generation after gossip has stopped.
        "CurrentGenerationNumber" => Java::Int(state.generation as i32),
        "Tokens" => Java::texts(call.member().tokens.iter().map(i64::to_string)),
        "OperationMode" => Java::text(mode),
        "NativeTransportRunning" => Java::Bool(state.serves_clients()),
        "GossipRunning" => Java::Bool(cluster.gossips(call.node)),
        "Initialized" => Java::Bool(!is_starting),
        "Starting" => Java::Bool(mode == "STARTING"),
        "Joined" => Java::Bool(!is_starting && call.has_joined()),
        "Draining" => Java::Bool(state.phase == ProcessPhase::Draining),
        "Drained" => Java::Bool(state.phase == ProcessPhase::Drained),
        "BootstrapMode" => Java::Bool(state.ring.state.is_bootstrapping()),
        "BootstrapState" if is_5 => Java::text(cluster.bootstrap_state(call.node).name()),
        "BootstrapFailed" if is_5 => Java::Bool(mode == "JOINING_FAILED"),
        "Decommissioning" if is_5 => Java::Bool(state.ring.is_decommissioning()),
        "DecommissionFailed" if is_5 => Java::Bool(mode == "DECOMMISSION_FAILED"),
        "RemovalStatus" => Java::Text(cluster.removal_status(call.node)),
        "ReleaseVersion" => Java::text(version),
        "ClusterName" => Java::text(&cluster.name),
        "PartitionerName" => Java::text("org.apache.cassandra.dht.Murmur3Partitioner"),
        "SchemaVersion" => Java::Text(call.world.schema_version(call.node, state.schema_disagrees)),
        "LoadString" => Java::Text(call.member().load()),
        "CompactionThroughputMbPerSec" => Java::Int(call.compaction_throughput() as i32),
        "Keyspaces" => Java::texts(call.replications().into_iter().map(|(name, _)| name)),
        _ => match ring_attribute(call, name)? {
            Java::TextList(_) if is_starting => Java::List(Vec::new()),
            Java::TextMap(_) if is_starting => Java::Map(Vec::new()),
            value => value,
        },
    }))
}

fn ring_attribute(call: &CallContext<'_>, name: &str) -> Option<Java> {
    let cluster = call.cluster;
    let ring_state = |seen: &PeerView| cluster.ring_state(seen.node);
    // Gossip has more nodes than the ring: those that have no tokens yet, or no longer.
    let gossiped = || cluster.monitored(call.node).into_iter();
    let addresses = |is_wanted: &dyn Fn(&PeerView) -> bool| {
        Java::texts(gossiped().filter(is_wanted).map(|seen| call.endpoint(seen.node)))
    };
    Some(match name {
        "LiveNodes" | "LiveNodesWithPort" => addresses(&|seen| call.shows_up(*seen)),
        "UnreachableNodes" | "UnreachableNodesWithPort" => addresses(&|seen| !call.shows_up(*seen)),
        "JoiningNodes" | "JoiningNodesWithPort" => addresses(&|seen| ring_state(seen).is_joining()),
        "LeavingNodes" | "LeavingNodesWithPort" => addresses(&|seen| ring_state(seen).is_leaving()),
        "MovingNodes" | "MovingNodesWithPort" => Java::List(Vec::new()),
        "EndpointToHostId" | "EndpointWithPortToHostId" | "HostIdMap" => {
            let has_id = |state: RingState| state != RingState::Announced && !state.has_departed();
            let nodes = gossiped().filter(|seen| has_id(ring_state(seen)));
            Java::text_map(
                nodes.map(|seen| (call.endpoint(seen.node), cluster.borrowed_host_id(seen.node))),
            )
        }
        "LoadMap" | "LoadMapWithPort" => Java::text_map(
            gossiped().map(|seen| (call.endpoint(seen.node), cluster.members[seen.node].load())),
        ),
        "TokenToEndpointMap" | "TokenToEndpointWithPortMap" => {
            let mut owners = vec![None; cluster.members.len()];
            for seen in cluster.listed(call.node) {
                owners[seen.node] = Some(call.endpoint(seen.node));
            }
            let entry = |(token, node): (i64, usize)| Some((token.to_string(), owners[node]?));
            Java::text_map(ring(&cluster.members).into_iter().filter_map(entry))
        }
        _ => return None,
    })
}
