//! Looking at clusters: the ring as it is read, and every node of it. Nothing is started.
use crate::{
    Caller, Error,
    clusters::{Found, read_clusters},
    descriptors::ready_for,
    edges::{Asking, Way, connect},
    host_map::HostMap,
    inventory::variables::LoginFlags,
    lease, nodetool_call,
    passwords::Needed,
    policy::guarantee,
    preflight::Ground,
    targets::{by_address, named_hosts, pick, seeds},
};
use quorate_journal::NodeHost;
use quorate_ports::{Cluster, Logins, NodeKey};
use quorate_ring::{NodeId, Topology};
use quorate_runner::{Checkup, Discovered, discover, second_view};
use quorate_schedule::{
    Guard, Health, Look, Policy, ServiceIssue, ServiceIssueKind, Trouble, observers, troubles,
};
use quorate_spec::{Guarded, Place, Spec};
use quorate_views::{counted, findings, unsettled, work_of_others};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// The default of `--service` in the bundled commands.
const DEFAULT_SERVICE: &str = "service cassandra {verb}";

/// Clusters that somebody wants to look at.
pub struct Survey {
    caller: Caller,
    logins: Arc<dyn Logins>,
    cluster: Arc<dyn Cluster>,
    map: HostMap,
    guarantee: Guarded,
    lease_dir: Option<String>,
    found: Vec<Found>,
}

/// What a look at every node of a cluster found.
#[derive(Clone, Debug)]
pub struct Examined {
    /// What each node is called.
    pub keys: Vec<NodeKey>,
    /// What its nodes said.
    pub look: Look,
    /// What would be in the way of a job.
    pub troubles: Vec<Trouble>,
    /// What of the ring isn't settled.
    pub unsettled: Vec<String>,
    /// What else a person should know.
    pub notes: Vec<String>,
}

/// How well the nodes of a cluster are.
#[derive(Clone, Debug)]
pub struct HealthReport {
    /// What each node is called.
    pub keys: Vec<NodeKey>,
    /// What the nodes told.
    pub health: Health,
    /// What others do to the cluster, and what else a person should know.
    pub notes: Vec<String>,
}

impl Survey {
    /// Reads the clusters that a specification's targets belong to. Its command means nothing here.
    ///
    /// # Errors
    /// A host that can't be read, or a ring that can't be understood.
    pub async fn read(caller: &Caller, spec: &Spec) -> Result<Self, Error> {
        spec.check()?;
        if spec.reach.resolve_hostnames || !spec.targets.data_centers.is_empty() {
            let what = "a look calls nodes by their addresses, and leaves out no data center";
            return Err(Error::usage(what));
        }
        let by = LoginFlags::by(&spec.login);
        let (seeds, named) = (seeds(&spec.targets)?, named_hosts(caller, &spec.targets, by)?);
        let map = HostMap::read(caller, &spec.targets, &spec.reach, by)?;
        // The last ones: they may ask a person.
        let call = nodetool_call::call(caller, &spec.nodetool, &Place::Node)?;
        let ssh = connect(caller, &spec.login, Needed::IfNamed)?;
        let (cql, nodetool_timeout_ms) = (&spec.cql, spec.nodetool.timeout_ms);
        let asking = Asking { call: &call, nodetool_timeout_ms, cql, place: &Place::Node };
        let Way { logins, cluster, .. } = Way::new(caller, ssh.clone(), ssh, asking)?;
        let given = spec.guarantee.replications();
        let found = read_clusters(caller, &logins, &*cluster, &seeds, &named, &given, &map).await?;
        let (guarantee, lease_dir) = (spec.guarantee.clone(), spec.login.lease_dir.clone());
        Ok(Self { caller: caller.clone(), logins, cluster, map, guarantee, lease_dir, found })
    }

    /// The clusters as they were read.
    pub fn clusters(&self) -> impl ExactSizeIterator<Item = &Discovered> {
        self.found.iter().map(|found| &found.discovered)
    }

    /// What the guard would keep in one of them.
    ///
    /// # Errors
    /// The specification names a keyspace that isn't there.
    pub fn policy(&self, topology: &Topology) -> Result<Policy, Error> {
        Ok(Policy { guarantee: guarantee(&self.guarantee, topology)?, ..Policy::default() })
    }

    /// How another node shows the ring of the cluster at a place, where that differs, or can't be
    /// told.
    ///
    /// # Errors
    /// How its nodes are reached can't be told.
    pub async fn second_view(&self, place: usize) -> Result<Vec<String>, Error> {
        let Discovered { topology, seed, .. } = &self.found[place].discovered;
        let hosts = self.hosts(topology).await?;
        Ok(second_view(&*self.cluster, topology, seed, &hosts).await.findings())
    }

    async fn hosts(&self, topology: &Topology) -> Result<Vec<NodeHost>, Error> {
        let mut hosts: Vec<NodeHost> = topology.nodes.iter().map(by_address).collect();
        self.map.apply(&self.logins, topology, &mut hosts).await?;
        Ok(hosts)
    }

    /// How the nodes of the cluster at a place are reached, and those of them that were named, or
    /// all.
    async fn named(&self, place: usize) -> Result<(Vec<NodeHost>, BTreeSet<NodeId>), Error> {
        let Found { discovered: Discovered { topology, .. }, named } = &self.found[place];
        let mut hosts = self.hosts(topology).await?;
        let nodes = match named.is_empty() {
            true => topology.ids().collect(),
            false => pick(&*self.logins, topology, named, &self.map, &mut hosts).await?,
        };
        Ok((hosts, nodes))
    }

    /// Reads the clusters anew, from other nodes where a seed has gone.
    ///
    /// # Errors
    /// None of the nodes that were tried can be read.
    pub async fn read_anew(&mut self) -> Result<(), Error> {
        for place in 0..self.found.len() {
            let Discovered { topology, seed, .. } = &self.found[place].discovered;
            let hosts = self.hosts(topology).await?;
            let others = observers(topology, &BTreeSet::new(), 0, 3);
            let mut seeds = vec![seed.clone()];
            seeds.extend(others.iter().map(|id| hosts[id.index()].clone()));
            let read = discover(&*self.cluster, &seeds, &self.guarantee.replications()).await;
            self.found[place].discovered =
                read.map_err(|error| Error::not_started(&error).hint(error.hint()))?;
        }
        Ok(())
    }

    /// Asks the nodes of the cluster at a place how well they are. `quick`: only observers run a
    /// nodetool. `now` is milliseconds since 1970.
    ///
    /// # Errors
    /// As with [`examine`](Self::examine).
    pub async fn health(
        &self,
        place: usize,
        max_latency_ms: u64,
        quick: bool,
        now: u64,
    ) -> Result<HealthReport, Error> {
        let Discovered { topology, notes, .. } = &self.found[place].discovered;
        let (hosts, nodes) = self.named(place).await?;
        let asked = nodes.iter().map(|id| hosts[id.index()].host.clone());
        ready_for(&self.caller, &*self.logins, asked.collect()).await?;
        let keys: Vec<NodeKey> = hosts.iter().map(|host| host.key.clone()).collect();
        let checkup = Checkup { max_latency_ms, quick, ..self.checkup(topology, &hosts) };
        let health = Arc::new(checkup).health(&nodes).await;
        let others = work_of_others(topology, &keys, &health.nodes, now);
        let mut notes = [unsettled(topology), others, notes.clone()].concat();
        if quick && self.cluster.cql().is_none() {
            notes.push("no node was asked whether it accepts clients: that needs CQL, or a look that isn't quick".into());
        }
        Ok(HealthReport { keys, health, notes })
    }

    /// A quick one, for which no port is slow.
    fn checkup(&self, topology: &Topology, hosts: &[NodeHost]) -> Checkup {
        let (cluster, topology) = (self.cluster.clone(), topology.clone());
        Checkup { cluster, topology, hosts: hosts.to_vec(), max_latency_ms: u64::MAX, quick: true }
    }

    /// Looks at every node of the cluster at a place, or at those that were named. `now` is
    /// milliseconds since 1970. `service` is the value of `--service`, if one was given.
    ///
    /// # Errors
    /// How its nodes are reached can't be told, or this process may not hold so many connections.
    pub async fn examine(
        &self,
        place: usize,
        now: u64,
        service: Option<&str>,
    ) -> Result<Examined, Error> {
        let is_usable = |text: &&str| text.contains("{verb}") && shlex::split(text).is_some();
        if let Some(text) = service.filter(|text| !is_usable(text)) {
            return Err(Error::usage(format!(
                "--service '{text}' lacks {{verb}} or a closing quote"
            )));
        }
        let discovered = &self.found[place].discovered;
        let topology = &discovered.topology;
        let (hosts, nodes) = self.named(place).await?;
        let looked_at = counted(nodes.len(), "node");
        self.caller.tell(&format!("looking at {looked_at} of {}", topology.cluster));
        let ground = Ground {
            caller: &self.caller,
            transport: &self.logins,
            cluster: &self.cluster,
            topology,
            hosts: &hosts,
            lease_dir: self.lease_dir.clone(),
            down: None,
        };
        let mut look = ground.look(&nodes, true, Some(service.unwrap_or(DEFAULT_SERVICE))).await?;
        let service_notes = take_service_notes(&mut look, &ground.keys(), service.is_some());
        let policy = self.policy(topology)?;
        let mut unsettled = unsettled(topology);
        let mut notes = findings(topology, &Guard::new(topology, &policy), &policy);
        notes.retain(|note| !unsettled.contains(note));
        let second = second_view(&*self.cluster, topology, &discovered.seed, &hosts).await;
        unsettled.extend(second.findings());
        notes.extend(discovered.notes.iter().cloned());
        let passed = discovered.passed_over.iter();
        notes.extend(passed.map(|why| format!("a seed was passed over: {why}")));
        notes.extend(lease::told(&self.logins, self.lease_dir.clone(), topology, &hosts).await);
        let is_asked = self.cluster.cql().is_some_and(|cql| cql.is_promising());
        let reached = look.nodes.iter().filter(|it| is_asked && it.probe.is_ok());
        let reached = reached.map(|checked| checked.node).collect();
        let told = Arc::new(self.checkup(topology, &hosts)).of_nodes(&reached).await;
        notes.extend(work_of_others(topology, &ground.keys(), &told, now));
        let problem = told.values().find_map(|node| node.problem.as_ref());
        notes.extend(problem.map(|why| format!("{why}; `quorate health` shows all CQL ports")));
        notes.extend(service_notes);
        let reached = look.nodes.iter().filter(|it| it.probe.is_ok()).map(|it| it.node).collect();
        notes.extend(ground.downtime_notes(&reached).await);
        let troubles = troubles(&look);
        Ok(Examined { keys: ground.keys(), look, troubles, unsettled, notes })
    }
}

/// Turns the findings about the service that are no fault of a node into notes: what can't be
/// checked, and a default service that doesn't exist, since jobs may name another.
fn take_service_notes(look: &mut Look, keys: &[NodeKey], is_named: bool) -> Vec<String> {
    let mut notes: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for checked in &mut look.nodes {
        let Ok(probe) = &mut checked.probe else { continue };
        let is_note = |issue: &mut ServiceIssue| match issue.kind {
            ServiceIssueKind::Unchecked => true,
            ServiceIssueKind::Missing => !is_named,
            ServiceIssueKind::Denied => false,
        };
        for issue in probe.service.extract_if(.., is_note) {
            let nodes = notes.entry(format!("{}; {}", issue.text, issue.hint)).or_default();
            nodes.push(&keys[checked.node.index()].0);
        }
    }
    let line = |(text, nodes): (String, Vec<&str>)| match nodes.len() {
        1 => format!("{}: {text}", nodes[0]),
        count => format!("{} and {} more: {text}", nodes[0], count - 1),
    };
    notes.into_iter().map(line).collect()
}
