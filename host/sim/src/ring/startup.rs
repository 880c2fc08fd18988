//! Decides what a starting process becomes: a member again, a new member, a replacement, a cluster
//! of its own, or an error in the log.
use std::collections::BTreeSet;
use std::time::Duration;

use super::finished_ranges::FinishedRanges;
use super::node_membership::{ChangeStep, RingState};
use super::start_config::{BootstrapState, DiskWrite, StartConfig};
use crate::cluster_state::{ClusterState, ProcessPhase};
use crate::seeded_rng::SeededRng;
use crate::sim_spec::SimRelease;

const OTHER_CHANGE: &str = "Other bootstrapping/leaving/moving nodes detected, cannot bootstrap while cassandra.consistent.rangemovement is true";
const DECOMMISSIONED: &str = "This node was decommissioned and will not rejoin the ring unless -Dcassandra.override_decommission=true has been set, or all existing data is removed and the node is bootstrapped again";
const UNSAFE_REPLACE: &str = "Replacing a node without bootstrapping risks invalidating consistency guarantees as the expected data may not be present until repair is run. To perform this operation, please restart with -Dcassandra.allow_unsafe_replace=true";
const OWN_SEED: &str =
    "This node will not auto bootstrap because it is configured to be a seed node.";
const UNSUPPORTED: &str = "UnsupportedOperationException";

#[derive(Clone, Copy, PartialEq, Eq)]
enum StartKind {
    Restart,
    OwnCluster,
    EmptyJoin,
    Bootstrap,
    Replace(usize),
}

pub(super) fn startup_error(class: &str, why: &str) -> String {
    format!("Exception encountered during startup\njava.lang.{class}: {why}")
}

fn runtime_error(why: &str) -> String {
    startup_error("RuntimeException", why)
}

fn configuration_error(why: &str) -> String {
    format!(
        "Fatal configuration error\norg.apache.cassandra.exceptions.ConfigurationException: {why}"
    )
}

/// Refuses settings that contradict the data of an earlier start.
fn check_saved_settings(saved: &StartConfig, config: &StartConfig) -> Result<(), String> {
    if saved.cluster_name != config.cluster_name {
        return Err(configuration_error(&format!(
            "Saved cluster name {} != configured name {}",
            saved.cluster_name, config.cluster_name
        )));
    }
    for (what, flag, old, new) in
        [("data center", "dc", &saved.dc, &config.dc), ("rack", "rack", &saved.rack, &config.rack)]
    {
        if old != new {
            return Err(format!(
                "Cannot start node if snitch's {what} ({new}) differs from previous {what} ({old}). Please fix the snitch configuration, decommission and rebootstrap this node or use the flag -Dcassandra.ignore_{flag}=true."
            ));
        }
    }
    if saved.num_tokens != config.num_tokens {
        return Err(configuration_error(&format!(
            "Cannot change the number of tokens from {} to {}",
            saved.num_tokens, config.num_tokens
        )));
    }
    Ok(())
}

impl ClusterState {
    /// Lets a starting process enter the ring. Returns `false` if the process refuses to start.
    pub(crate) fn admit(&mut self, at: Duration, node: usize) -> bool {
        self.nodes[node].ring.has_old_schema = false;
        let Some(config) = self.nodes[node].ring.launched_with.take() else {
            self.rejoin(at, node);
            return !self.nodes[node].ring.decommissioned;
        };
        match self.start_kind(node, &config) {
            Ok(StartKind::Restart) => self.rejoin(at, node),
            Ok(kind) => self.start_as_new_node(at, node, &config, kind),
            Err(why) => {
                self.log(node, "ERROR", why);
                return false;
            }
        }
        self.load_config(node, config);
        true
    }

    pub(crate) fn load_config(&mut self, node: usize, config: StartConfig) {
        self.nodes[node].binary_disabled = !config.starts_native_transport;
        let ring = &mut self.nodes[node].ring;
        ring.seeds.clone_from(&config.seeds);
        ring.config = Some(config);
    }

    /// Returns `true` for a wiped member that is its own only seed. It asks no peer at its start,
    /// so nothing refuses its new host id.
    pub(crate) fn returns_empty(&self, node: usize, config: &StartConfig) -> bool {
        config.bootstrap == BootstrapState::Needed
            && config.replaces.is_none()
            && config.seeds == [self.members[node].address.to_string()]
            && self.ring_state(node).owns_tokens()
    }

    fn rejoin(&mut self, at: Duration, node: usize) {
        if matches!(self.ring_state(node), RingState::Leaving | RingState::Hibernating) {
            self.set_ring_state(at, node, RingState::Normal);
        }
    }

    fn start_kind(&self, node: usize, config: &StartConfig) -> Result<StartKind, String> {
        let (state, address) = (self.ring_state(node), self.members[node].address);
        self.check_own_files(node, config)?;
        let has_data = config.bootstrap == BootstrapState::Completed;
        if self.nodes[node].started_empty
            || (has_data && (state.owns_tokens() || self.nodes[node].ring.expires_ms > 0))
        {
            return Ok(StartKind::Restart);
        }
        let is_seed = config.is_own_seed(address);
        let bootstraps = config.auto_bootstrap && !is_seed && !has_data;
        // 3.11 overlooks that a seed does not bootstrap (CASSANDRA-14463).
        let overlooked = config.auto_bootstrap && config.version < SimRelease::V4_0_17;
        if config.replaces.is_some() && !bootstraps && !overlooked {
            return Err(runtime_error(UNSAFE_REPLACE));
        }
        if !self.reaches_cluster(node, config) {
            return match is_seed && state == RingState::Outside {
                true => Ok(StartKind::OwnCluster),
                false => Err(runtime_error("Unable to gossip with any peers")),
            };
        }
        if let Some(replaced) = &config.replaces {
            let known = self.node_at(replaced);
            return match known.filter(|dead| self.ring_state(*dead) != RingState::Outside) {
                Some(dead) if bootstraps => Ok(StartKind::Replace(dead)),
                Some(_) => Ok(StartKind::EmptyJoin),
                None => Err(runtime_error(&format!(
                    "Cannot replace_address {} because it doesn't exist in gossip",
                    config.endpoint(replaced)
                ))),
            };
        }
        if state.owns_tokens() || matches!(state, RingState::Announced | RingState::Replaced) {
            return Err(runtime_error(&format!(
                "A node with address {} already exists, cancelling join. Use cassandra.replace_address if you want to replace this node.",
                config.endpoint(address)
            )));
        }
        if !bootstraps {
            return Ok(StartKind::EmptyJoin);
        }
        self.check_new_tokens(config).map_err(|why| configuration_error(&why))?;
        self.check_no_other_change(node).map(|()| StartKind::Bootstrap)
    }

    fn check_new_tokens(&self, config: &StartConfig) -> Result<(), String> {
        let owners = self.nodes_in(RingState::owns_tokens).into_iter().map(|it| &self.members[it]);
        let mut taken = owners.clone().flat_map(|owner| &owner.tokens);
        if let Some(token) = taken.find(|token| config.initial_tokens.contains(token)) {
            return Err(format!(
                "Bootstrapping to existing token {token} is not allowed (decommission/removenode the old node first)."
            ));
        }
        let racks: BTreeSet<_> =
            owners.filter(|it| it.dc == config.dc).map(|it| &it.rack).collect();
        let allocates = config.initial_tokens.is_empty() && racks.contains(&config.rack);
        match config.allocation_factor {
            Some(factor) if allocates && (2..factor).contains(&racks.len()) => Err(format!(
                "Token allocation failed: the number of racks {} in datacenter {} is lower than its replication factor {factor}.",
                racks.len(),
                config.dc
            )),
            _ => Ok(()),
        }
    }

    fn check_own_files(&self, node: usize, config: &StartConfig) -> Result<(), String> {
        if let Some(address) = &config.listen_address
            && !config.listens_on_localhost()
            && *address != self.members[node].address.to_string()
        {
            return Err(configuration_error(&format!(
                "Unable to bind to address /{address}:7000. Set listen_address in cassandra.yaml to an interface you can bind to, e.g., your private IP address on EC2"
            )));
        }
        match (config.bootstrap, &self.nodes[node].ring.config) {
            (BootstrapState::Decommissioned, _) if config.version < SimRelease::V5_0_4 => {
                Err(configuration_error(&DECOMMISSIONED.replace("-D", "")))
            }
            (BootstrapState::Decommissioned, _) => Err(configuration_error(DECOMMISSIONED)),
            (BootstrapState::Completed, _) if config.replaces.is_some() => Err(runtime_error(
                "Cannot replace address with a node that is already bootstrapped",
            )),
            (BootstrapState::Needed, _) | (_, None) => Ok(()),
            (_, Some(saved)) => check_saved_settings(saved, config),
        }
    }

    /// Returns `true` if a live node of the same cluster is this node's seed, or the reverse.
    fn reaches_cluster(&self, node: usize, config: &StartConfig) -> bool {
        let address = self.members[node].address;
        let gossips_with = |peer: usize| {
            let ring = &self.nodes[peer].ring;
            let calls = config.is_own_seed(address) && ring.seeds.contains(&address.to_string());
            self.is_live(peer)
                && ring.config.as_ref().is_some_and(|it| it.cluster_name == config.cluster_name)
                && (calls || config.seeds.contains(&self.members[peer].address.to_string()))
        };
        !config.listens_on_localhost() && (0..self.nodes.len()).any(gossips_with)
    }

    fn is_seed_of_live_peer(&self, node: usize) -> bool {
        let address = self.members[node].address.to_string();
        (0..self.nodes.len())
            .any(|peer| self.is_live(peer) && self.nodes[peer].ring.seeds.contains(&address))
    }

    fn check_no_other_change(&self, node: usize) -> Result<(), String> {
        let changing = self.nodes_in(|state| state.is_joining() || state.is_leaving());
        match changing.iter().all(|other| *other == node) {
            true => Ok(()),
            false => Err(startup_error(UNSUPPORTED, OTHER_CHANGE)),
        }
    }

    fn start_as_new_node(
        &mut self,
        at: Duration,
        node: usize,
        config: &StartConfig,
        kind: StartKind,
    ) {
        self.cancel_change(node);
        let same_address = kind == StartKind::Replace(node);
        if config.bootstrap == BootstrapState::Needed {
            self.ledger().wipe(node);
            self.nodes[node].ring.rebuilt_keyspaces.clear();
            self.nodes[node].ring.finished = FinishedRanges::default();
            if !same_address {
                self.draw_identity(node, config.num_tokens);
                if !config.initial_tokens.is_empty() {
                    self.members[node].tokens.clone_from(&config.initial_tokens);
                }
            }
        }
        let (member, ring) = (&mut self.members[node], &mut self.nodes[node].ring);
        (member.dc, member.rack) = (config.dc.clone(), config.rack.clone());
        (ring.decommissioned, ring.expires_ms, ring.remover) = (false, 0, None);
        let settled = at + self.timings.gossip_up + self.timings.ring_delay;
        let dead = match kind {
            StartKind::Replace(dead) => Some(dead),
            StartKind::Bootstrap => None,
            StartKind::EmptyJoin | StartKind::OwnCluster | StartKind::Restart => {
                if config.auto_bootstrap && config.is_own_seed(member.address) {
                    self.log(node, "INFO", OWN_SEED);
                }
                if kind == StartKind::EmptyJoin {
                    self.set_ring_state(at, node, RingState::Normal);
                } else {
                    self.found_ring(at, node, config);
                }
                self.disk_writes.push((node, DiskWrite::Bootstrap(BootstrapState::Completed)));
                return;
            }
        };
        let state = if same_address { RingState::Hibernating } else { RingState::Announced };
        self.set_ring_state(at, node, state);
        self.disk_writes.push((node, DiskWrite::Bootstrap(BootstrapState::InProgress)));
        if config.bootstrap == BootstrapState::InProgress {
            self.log(node, "WARN", "Detected previous bootstrap failure; retrying");
        }
        self.log(node, "INFO", "JOINING: waiting for ring information");
        if config.resets_bootstrap {
            self.log(node, "INFO", "Resetting bootstrap progress to start fresh");
            self.nodes[node].ring.finished.available.clear();
        }
        self.schedule(settled, node, ChangeStep::TakeTokens(dead));
    }

    /// Gives a machine a new host id and new tokens, which depend only on its previous id.
    pub(super) fn draw_identity(&mut self, node: usize, tokens: usize) {
        let member = &mut self.members[node];
        let mix = |sum, byte| SeededRng::new(sum ^ u64::from(byte)).next();
        let mut random = SeededRng::new(member.host_id.bytes().fold(0, mix));
        member.host_id = random.uuid(4);
        member.tokens = (0..tokens).map(|_| random.next().cast_signed()).collect();
        member.tokens.sort_unstable();
    }

    /// Records that the nodes without a process have missed a change of the schema.
    pub(crate) fn outdate_stopped_nodes(&mut self) {
        for state in self.nodes.iter_mut().filter(|state| state.phase == ProcessPhase::Down) {
            state.ring.has_old_schema = true;
        }
    }

    /// A bootstrap needs the schema version of every member, except that of the replaced one.
    fn check_schemas(&self, node: usize, replaced: Option<usize>) -> Result<(), String> {
        let Some(config) = &self.nodes[node].ring.config else { return Ok(()) };
        let is_awaited = |member: usize| {
            self.nodes[member].ring.has_old_schema
                && Some(member) != replaced
                && !config.skips_schema_of.contains(&self.members[member].address.to_string())
        };
        match self.nodes_in(RingState::owns_tokens).into_iter().any(is_awaited) {
            false => Ok(()),
            true if config.version < SimRelease::V4_1_9 => Err(runtime_error(
                "Didn't receive schemas for all known versions within the timeout. Use -Dcassandra.skip_schema_check=true to skip this check.",
            )),
            true => Err(startup_error(
                "IllegalStateException",
                "Could not achieve schema readiness in PT30S",
            )),
        }
    }

    pub(super) fn take_tokens(&mut self, at: Duration, node: usize, dead: Option<usize>) {
        if let Err(why) =
            self.check_schemas(node, dead).and_then(|()| self.check_no_other_change(node))
        {
            return self.abort_start(at, node, why);
        }
        match dead {
            None => self.set_ring_state(at, node, RingState::Joining),
            // Members gossip to a hibernating node only if it is their seed (CASSANDRA-19580). A
            // real first attempt may win a race and succeed without that.
            Some(dead) if dead == node && !self.is_seed_of_live_peer(node) => {
                let why = startup_error("IllegalStateException", "Unable to contact any seeds!");
                return self.abort_start(at, node, why);
            }
            Some(dead) if dead == node => {}
            Some(dead) if !self.ring_state(dead).owns_tokens() => {
                let token = self.members[dead].tokens[0];
                let why = format!("Cannot replace token {token} which does not exist!");
                return self.abort_start(at, node, startup_error(UNSUPPORTED, &why));
            }
            Some(dead) if self.nodes[dead].seen_up => {
                let why = startup_error(UNSUPPORTED, "Cannot replace a live node... ");
                return self.abort_start(at, node, why);
            }
            Some(dead) => {
                self.members[node].tokens = self.members[dead].tokens.clone();
                self.set_ring_state(at, node, RingState::Replacing(dead));
            }
        }
        self.schedule(at + self.timings.ring_delay, node, ChangeStep::StartStreams);
    }

    pub(super) fn abort_start(&mut self, at: Duration, node: usize, why: String) {
        self.log(node, "ERROR", why);
        self.exit_during_start(at, node);
    }

    pub(super) fn finish_bootstrap(&mut self, at: Duration, node: usize) {
        if let RingState::Replacing(dead) = self.ring_state(node) {
            // Both change in one step: a ring with both owners, or neither, never exists.
            self.nodes[node].ring.state = RingState::Normal;
            self.depart(at, dead, RingState::Replaced);
            self.schedule_eviction(at, dead);
            self.nodes[node].ring.state = RingState::Replacing(dead);
        }
        self.set_ring_state(at, node, RingState::Normal);
        self.disk_writes.push((node, DiskWrite::StreamedTables));
        self.log(node, "INFO", "JOINING: Finish joining ring");
        self.enter_service(at, node);
    }

    /// Logs the last lines of a successful start.
    pub(crate) fn log_startup_complete(&mut self, node: usize) {
        let address = self.members[node].address;
        let transport = match self.nodes[node].binary_disabled {
            true => "Not starting native transport as requested.".into(),
            false => format!("Starting listening for CQL clients on /{address}:9042"),
        };
        self.log(node, "INFO", transport);
        self.log(node, "INFO", "Startup complete");
    }
}
