//! The equivalents of `nodetool status` and `ring`.
//!
//! The rows are the owners in the token map. Gossip's list of live nodes is not the ring: it has a
//! new node before that has tokens.
use super::{
    beans::{
        NamedReply, NodeBeans, ReadFailure, ReadResult, STORAGE_SERVICE, address, list_of, map_of,
        printable,
    },
    ring_cache::{
        LayoutKey, Locations, MAX_NODES_FOR_FRESH_TOKENS, Membership, RingCache, RingLayout,
        RingUse, TokenOwners,
    },
};
use crate::{
    rmi::{Operation, Request, SessionError},
    value::JavaValue,
};
use quorate_ring::{
    Address, DataCenter, Liveness, NodeStatus, OwnedToken, Partitioner, Rack, RingMember, parse,
};
use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
    time::Duration,
};
use tokio::time::{Instant, timeout};

const TOKEN_MAP: &str = "TokenToEndpointMap";
/// The number of times that the token map is read while the membership keeps changing.
const MAX_TOKEN_READS: usize = 3;
/// The time for a small read that tells a slow link from a frozen node.
const SMALL_READ_TIMEOUT: Duration = Duration::from_secs(10);

/// The part of a ring that is read at every poll.
struct RingStates {
    live: Vec<JavaValue>,
    unreachable: Vec<JavaValue>,
    key: LayoutKey,
}

impl RingStates {
    async fn read(node: &NodeBeans, cache: &RingCache) -> ReadResult<Self> {
        let names = match node.is_before((4, 0)) {
            true => [
                "LiveNodes",
                "UnreachableNodes",
                "JoiningNodes",
                "LeavingNodes",
                "MovingNodes",
                "EndpointToHostId",
            ],
            false => [
                "LiveNodesWithPort",
                "UnreachableNodesWithPort",
                "JoiningNodesWithPort",
                "LeavingNodesWithPort",
                "MovingNodesWithPort",
                "EndpointWithPortToHostId",
            ],
        };
        let [live, unreachable, joining, leaving, moving, host_ids] = node.storage(names).await?;
        let text = |value: &JavaValue| value.as_text().map(str::to_owned);
        let set = |nodes: NamedReply| nodes.convert(|nodes| list_of(nodes, text));
        let host_ids = host_ids.convert(|ids| cache.host_ids.parse(ids))?;
        let membership = Membership {
            host_ids: host_ids.by_endpoint.clone(),
            joining: set(joining)?,
            leaving: set(leaving)?,
            moving: set(moving)?,
        };
        let has_epoch = host_ids.has_counters;
        let epoch = match has_epoch && membership.host_ids.len() > MAX_NODES_FOR_FRESH_TOKENS {
            true => Some(
                node.describe_cms().await?.convert(|service| printable(service.get("EPOCH")?))?,
            ),
            false => None,
        };
        let key = LayoutKey { epoch, membership };
        Ok(Self { live: endpoints(live)?, unreachable: endpoints(unreachable)?, key })
    }

    /// Reads the token map, and then the states again. Otherwise a node that began to join in
    /// between would look normal.
    async fn read_token_map(
        &mut self,
        node: &NodeBeans,
        cache: &RingCache,
    ) -> ReadResult<JavaValue> {
        let name = if node.is_before((4, 0)) { TOKEN_MAP } else { "TokenToEndpointWithPortMap" };
        for _ in 0..MAX_TOKEN_READS {
            let tokens = fetch_token_map(node, cache, name).await?.reply;
            let before = std::mem::replace(self, Self::read(node, cache).await?);
            if before.key.membership == self.key.membership {
                // The tokens may be older than a later epoch.
                self.key.epoch = before.key.epoch;
                return tokens.map_err(|cause| ReadFailure::Member { name, cause });
            }
        }
        Err(ReadFailure::Unexpected(name))
    }
}

/// A map that is too large for the link must not make a healthy node unreachable.
async fn fetch_token_map(
    node: &NodeBeans,
    cache: &RingCache,
    name: &'static str,
) -> ReadResult<NamedReply> {
    let observer = &node.session.endpoint().host;
    if cache.is_slow(observer) {
        return Err(ReadFailure::SlowTokenMap);
    }
    let reply = node.attribute(STORAGE_SERVICE, name).await;
    if matches!(reply, Err(ReadFailure::Session(SessionError::TimedOut)))
        && matches!(timeout(SMALL_READ_TIMEOUT, node.mode()).await, Ok(Ok(_)))
    {
        cache.note_slow(observer);
        return Err(ReadFailure::SlowTokenMap);
    }
    reply
}

/// Checks that a reply is a list of texts, and returns them without a copy.
fn endpoints(NamedReply { name, reply }: NamedReply) -> ReadResult<Vec<JavaValue>> {
    match reply.map_err(|cause| ReadFailure::Member { name, cause })? {
        JavaValue::List(nodes) if nodes.iter().all(|node| node.as_text().is_some()) => Ok(nodes),
        _ => Err(ReadFailure::Unexpected(name)),
    }
}

pub(crate) async fn members(
    node: &NodeBeans,
    cache: &RingCache,
    usage: RingUse,
) -> ReadResult<Vec<RingMember>> {
    let mut states = RingStates::read(node, cache).await?;
    let observer = &node.session.endpoint().host;
    let mut cached = cache.owners(observer, &states.key, usage);
    let is_shared = cached.is_none() && cache.expects_sharing(&states.key, usage);
    let turn = is_shared.then(|| cache.fetching.try_lock());
    if matches!(turn, Some(Err(_))) {
        // The other observer may freeze, so the wait has a limit and is not repeated.
        drop(timeout(node.timeout / 2, cache.fetching.lock()).await);
        states = RingStates::read(node, cache).await?;
        cached = cache.owners(observer, &states.key, usage);
    }
    let owners = match cached {
        Some(owners) => owners,
        None => token_owners(node, &states.read_token_map(node, cache).await?)?,
    };
    rows(node, cache, usage, states, owners).await
}

/// Reads the rows and all tokens anew. Later polls show nothing older than this.
pub(crate) async fn members_and_tokens(
    node: &NodeBeans,
    cache: &RingCache,
    partitioner: Partitioner,
) -> ReadResult<(Vec<RingMember>, Vec<OwnedToken>)> {
    let mut states = RingStates::read(node, cache).await?;
    let map = states.read_token_map(node, cache).await?;
    let owned = |(token, owner): &(JavaValue, JavaValue)| {
        Some(OwnedToken {
            address: address(owner)?,
            mode: states.key.membership.mode(owner.as_text()?),
            token: partitioner.parse_token(token.as_text()?)?,
        })
    };
    let tokens = map.as_map().and_then(|entries| entries.iter().map(owned).collect());
    let tokens = tokens.ok_or(ReadFailure::Unexpected(TOKEN_MAP))?;
    cache.clear();
    Ok((rows(node, cache, RingUse::Placement, states, token_owners(node, &map)?).await?, tokens))
}

fn token_owners(node: &NodeBeans, map: &JavaValue) -> ReadResult<Arc<TokenOwners>> {
    let unexpected = || ReadFailure::Unexpected(TOKEN_MAP);
    let mut nodes: HashMap<&str, (u32, String)> = HashMap::new();
    for (token, owner) in map.as_map().ok_or_else(unexpected)? {
        let owner = owner.as_text().ok_or_else(unexpected)?;
        if let Some((count, _)) = nodes.get_mut(owner) {
            *count += 1;
        } else {
            nodes.insert(owner, (1, printable(token).ok_or_else(unexpected)?));
        }
    }
    if nodes.is_empty() {
        return Err(ReadFailure::Starting);
    }
    let observer = node.session.endpoint().host.clone();
    let nodes = nodes.into_iter().map(|(owner, tokens)| (owner.to_owned(), tokens)).collect();
    Ok(Arc::new(TokenOwners { observer, nodes, read_at: Instant::now() }))
}

async fn rows(
    node: &NodeBeans,
    cache: &RingCache,
    usage: RingUse,
    states: RingStates,
    owners: Arc<TokenOwners>,
) -> ReadResult<Vec<RingMember>> {
    let observer = &node.session.endpoint().host;
    let locations = match cache.locations(observer, &states.key, &owners, usage) {
        Some(locations) => locations,
        None => Arc::new(locations(node, &owners).await?),
    };
    let layout = match cache.layout(&states.key, &owners, &locations) {
        Some(layout) => layout,
        None => {
            let layout = Arc::new(build_layout(observer.clone(), states.key, owners, locations)?);
            cache.store(layout.clone());
            layout
        }
    };
    let mut rows = layout.rows.clone();
    // As in nodetool, a node in both lists is up.
    for (nodes, liveness) in [(states.unreachable, Liveness::Down), (states.live, Liveness::Up)] {
        for row in nodes.iter().filter_map(|node| layout.row_of_endpoint.get(node.as_text()?)) {
            rows[*row].status.liveness = liveness;
        }
    }
    Ok(rows)
}

fn build_layout(
    observer: String,
    key: LayoutKey,
    owners: Arc<TokenOwners>,
    locations: Arc<Locations>,
) -> ReadResult<RingLayout> {
    let has_single_tokens = owners.has_single_tokens();
    let mut rows = Vec::with_capacity(owners.nodes.len());
    for ((endpoint, (count, token)), (data_center, rack)) in
        owners.nodes.iter().zip(&locations.nodes)
    {
        rows.push(RingMember {
            status: NodeStatus { liveness: Liveness::Unknown, mode: key.membership.mode(endpoint) },
            address: parse::address(endpoint).map_err(|_| ReadFailure::Unexpected(TOKEN_MAP))?,
            host_id: key.membership.host_ids.get(endpoint).cloned(),
            data_center: data_center.clone(),
            rack: rack.clone(),
            token_count: Some(*count),
            token: has_single_tokens.then(|| token.clone()),
        });
    }
    let row_of_endpoint = owners.nodes.keys().cloned().zip(0..).collect();
    Ok(RingLayout { observer, key, owners, locations, rows, row_of_endpoint })
}

async fn locations(node: &NodeBeans, owners: &TokenOwners) -> ReadResult<Locations> {
    let read_at = Instant::now();
    let requests: Vec<Request<'_>> = (owners.nodes.keys())
        .flat_map(|endpoint| [Operation::Datacenter(endpoint), Operation::Rack(endpoint)])
        .map(Request::Invoke)
        .collect();
    let replies = node.batch("EndpointSnitchInfo", &requests).await?;
    let names = replies.into_iter().map(|reply| reply.convert(printable));
    let names: Vec<String> = names.collect::<Result<_, _>>()?;
    let observer = node.session.endpoint().host.clone();
    Ok(Locations { observer, nodes: shared_locations(names.as_chunks().0), read_at })
}

/// Gives the nodes of a rack one copy of its names, since every view clones and compares them.
fn shared_locations(names: &[[String; 2]]) -> Vec<(DataCenter, Rack)> {
    let mut known = HashMap::new();
    let mut locations = Vec::with_capacity(names.len());
    for [data_center, rack] in names {
        // A row of `status` cannot show spaces around a rack's name.
        let location = || (DataCenter::new(data_center), Rack::new(rack.trim()));
        locations.push(known.entry((data_center, rack)).or_insert_with(location).clone());
    }
    locations
}

/// Returns the loads of the ring's members. Gossip also keeps those of nodes that have left.
pub(crate) async fn loads(node: &NodeBeans, cache: &RingCache) -> ReadResult<Vec<(Address, u64)>> {
    let rows = members(node, cache, RingUse::States).await?;
    let name = if node.is_before((4, 0)) { "LoadMap" } else { "LoadMapWithPort" };
    let bytes = |load: &JavaValue| Some(load.as_text().and_then(parse::load_bytes));
    let loads = node.attribute(STORAGE_SERVICE, name).await?;
    let loads: BTreeMap<Address, Option<u64>> = loads.convert(|map| map_of(map, address, bytes))?;
    Ok(rows.iter().filter_map(|row| Some((row.address, (*loads.get(&row.address)?)?))).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_of_a_rack_share_its_names() {
        let names = [["dc1", "r1"], ["dc2", "r1"], ["dc1", "r1"]];
        let locations = shared_locations(&names.map(|pair| pair.map(String::from)));
        let expected = names.map(|[center, rack]| (DataCenter::new(center), Rack::new(rack)));
        assert_eq!(locations, expected);
        assert!(std::ptr::eq(locations[0].1.as_str(), locations[2].1.as_str()));
    }
}
