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
        EndpointSet, LayoutKey, Locations, MAX_NODES_FOR_FRESH_TOKENS, Membership, RingCache,
        RingLayout, RingUse, TokenOwners,
    },
};
use crate::{
    rmi::{Operation, Request, SessionError},
    value::JavaValue,
};
use quorate_ring::{
    Address, DataCenter, Liveness, NodeMode, NodeStatus, OwnedToken, Partitioner, Rack, RingMember,
    parse,
};
use std::{collections::BTreeMap, sync::Arc, time::Duration};
use tokio::time::{Instant, timeout};

const TOKEN_MAP: &str = "TokenToEndpointMap";
/// The number of times that the token map is read while the membership keeps changing.
const MAX_TOKEN_READS: usize = 3;
/// The time for a small read that tells a slow link from a frozen node.
const SMALL_READ_TIMEOUT: Duration = Duration::from_secs(10);

/// The part of a ring that is read at every poll.
struct RingStates {
    live: EndpointSet,
    unreachable: EndpointSet,
    key: LayoutKey,
}

impl RingStates {
    async fn read(node: &NodeBeans) -> ReadResult<Self> {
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
        let text = |value: &JavaValue| {
            if let JavaValue::Text(text) = value { Some(text.clone()) } else { None }
        };
        let set = |nodes: NamedReply| nodes.convert(|nodes| list_of(nodes, text));
        let membership = Membership {
            host_ids: host_ids
                .convert(|ids| map_of(ids, text, |id| parse::host_id(id.as_text()?)))?,
            joining: set(joining)?,
            leaving: set(leaving)?,
            moving: set(moving)?,
        };
        let has_epoch = membership.host_ids.values().any(|host_id| host_id.is_counter());
        let epoch = match has_epoch && membership.host_ids.len() > MAX_NODES_FOR_FRESH_TOKENS {
            true => Some(
                node.describe_cms().await?.convert(|service| printable(service.get("EPOCH")?))?,
            ),
            false => None,
        };
        let key = LayoutKey { epoch, membership };
        Ok(Self { live: set(live)?, unreachable: set(unreachable)?, key })
    }

    fn status(&self, endpoint: &str) -> NodeStatus {
        let Membership { joining, leaving, moving, .. } = &self.key.membership;
        let liveness = [(&self.live, Liveness::Up), (&self.unreachable, Liveness::Down)];
        let modes = [
            (joining, NodeMode::Joining),
            (leaving, NodeMode::Leaving),
            (moving, NodeMode::Moving),
        ];
        NodeStatus {
            liveness: first_listing(&liveness, endpoint).unwrap_or(Liveness::Unknown),
            mode: first_listing(&modes, endpoint).unwrap_or(NodeMode::Normal),
        }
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
            let before = std::mem::replace(self, Self::read(node).await?);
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

fn first_listing<T: Copy>(lists: &[(&EndpointSet, T)], endpoint: &str) -> Option<T> {
    lists.iter().find(|(nodes, _)| nodes.contains(endpoint)).map(|(_, state)| *state)
}

pub(crate) async fn members(
    node: &NodeBeans,
    cache: &RingCache,
    usage: RingUse,
) -> ReadResult<Vec<RingMember>> {
    let mut states = RingStates::read(node).await?;
    let observer = &node.session.endpoint().host;
    let mut cached = cache.owners(observer, &states.key, usage);
    let is_shared = cached.is_none() && cache.expects_sharing(&states.key, usage);
    let turn = is_shared.then(|| cache.fetching.try_lock());
    if matches!(turn, Some(Err(_))) {
        // The other observer may freeze, so the wait has a limit and is not repeated.
        drop(timeout(node.timeout / 2, cache.fetching.lock()).await);
        states = RingStates::read(node).await?;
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
    let mut states = RingStates::read(node).await?;
    let map = states.read_token_map(node, cache).await?;
    let owned = |(token, owner): &(JavaValue, JavaValue)| {
        Some(OwnedToken {
            address: address(owner)?,
            mode: states.status(owner.as_text()?).mode,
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
    let mut nodes: BTreeMap<String, (u32, String)> = BTreeMap::new();
    for (token, owner) in map.as_map().ok_or_else(unexpected)? {
        let owner = owner.as_text().ok_or_else(unexpected)?;
        if let Some((count, _)) = nodes.get_mut(owner) {
            *count += 1;
        } else {
            nodes.insert(owner.into(), (1, printable(token).ok_or_else(unexpected)?));
        }
    }
    if nodes.is_empty() {
        return Err(ReadFailure::Starting);
    }
    let observer = node.session.endpoint().host.clone();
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
    let has_single_tokens = owners.has_single_tokens();
    let mut rows = Vec::with_capacity(owners.nodes.len());
    for ((endpoint, (count, token)), (data_center, rack)) in
        owners.nodes.iter().zip(&locations.nodes)
    {
        rows.push(RingMember {
            status: states.status(endpoint),
            address: parse::address(endpoint).map_err(|_| ReadFailure::Unexpected(TOKEN_MAP))?,
            host_id: states.key.membership.host_ids.get(endpoint.as_str()).cloned(),
            data_center: data_center.clone(),
            rack: rack.clone(),
            token_count: Some(*count),
            token: has_single_tokens.then(|| token.clone()),
        });
    }
    cache.store(RingLayout { observer: observer.clone(), key: states.key, owners, locations });
    Ok(rows)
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
    // A row of `status` cannot show spaces around a rack's name.
    let location = |[data_center, rack]: &[String; 2]| {
        (DataCenter::new(data_center.as_str()), Rack::new(rack.trim()))
    };
    let observer = node.session.endpoint().host.clone();
    Ok(Locations { observer, nodes: names.as_chunks().0.iter().map(location).collect(), read_at })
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
