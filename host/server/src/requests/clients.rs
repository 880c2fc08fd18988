//! The server as a client of the engine: who asks, on which cluster, and where messages go.
use crate::{problem::Problem, state::State};
use parking_lot::Mutex;
use quorate_contract::Manifest;
use quorate_engine::{
    Caller, Client, ClusterDefinition, EngineError, HandoverState, JobDisplay, JobEvents,
    KnownNode, KnownRing, ReportedKeySource, ReportedKeys, SeedChange, Session, SshEnvironment,
};
use quorate_fleet::{Cluster, ClusterNode, KeyUse, Record, pool_of, resolve_paths};
use quorate_journal::{JobDefinition, JobView};
use quorate_ports::BoxFuture;
use quorate_spec::{ClusterSpec, SettingValue};
use quorate_store::Home;
use std::sync::Arc;

/// Receives the events of a job, and returns the handles that control it.
pub(crate) type JobObserver = Box<dyn Fn(Vec<JobView>, JobEvents) -> JobDisplay + Send + Sync>;

/// Decides whether a job with this command and plan may be created.
pub(crate) type PlanCheck =
    Box<dyn Fn(&Manifest, &JobDefinition) -> Result<(), EngineError> + Send + Sync>;

/// The engine's client for one request on one cluster. It knows no secret and asks nobody.
pub(crate) struct ServerClient {
    state: Arc<State>,
    /// The name of a token or a schedule.
    by: String,
    cluster: String,
    /// The version of the cluster's settings; `None` for settings that are not saved yet.
    version: Option<u64>,
    /// The settings, with absolute paths.
    spec: ClusterSpec,
    on_message: Box<dyn Fn(&str) + Send + Sync>,
    observer: Option<JobObserver>,
    plan_check: Option<PlanCheck>,
    keeps_backups: bool,
}

pub(crate) fn ring_of(cluster: &Cluster) -> Option<KnownRing> {
    let known = |node: &ClusterNode| KnownNode {
        host_id: node.host_id.clone(),
        address: node.address.clone(),
        first_token: node.first_token.clone(),
    };
    Some(KnownRing::new(cluster.cassandra_name.clone()?, cluster.nodes.iter().map(known).collect()))
}

pub(crate) fn nodes_of(ring: &KnownRing) -> Vec<ClusterNode> {
    let node = |it: &KnownNode| ClusterNode {
        host_id: it.host_id.clone(),
        address: it.address.clone(),
        first_token: it.first_token.clone(),
    };
    ring.nodes.iter().map(node).collect()
}

impl ServerClient {
    /// Creates a client for settings that are not saved yet.
    pub(crate) fn for_settings(
        state: &Arc<State>,
        by: &str,
        cluster: &str,
        spec: &ClusterSpec,
    ) -> Result<Self, Problem> {
        Ok(Self {
            spec: resolve_paths(spec, |name| state.directories.secret(name))?,
            state: state.clone(),
            by: by.into(),
            cluster: cluster.into(),
            version: None,
            on_message: Box::new(|_| {}),
            observer: None,
            plan_check: None,
            keeps_backups: false,
        })
    }

    /// Creates a client for a saved cluster. Fails if one of its files is missing.
    pub(crate) fn new(state: &Arc<State>, by: &str, cluster: &Cluster) -> Result<Self, Problem> {
        let client = Self::for_settings(state, by, &cluster.name, &cluster.spec)?;
        Ok(Self { version: Some(cluster.version), ..client })
    }

    /// Creates a client that only checks requests. A server that does not lead the cluster need not
    /// have its secrets.
    pub(crate) fn for_checks(
        state: &Arc<State>,
        by: &str,
        cluster: &Cluster,
    ) -> Result<Self, Problem> {
        if state.leads(cluster) {
            return Self::new(state, by, cluster);
        }
        let path = |name: &str| Ok(state.directories.secrets.join(name).display().to_string());
        let (spec, name) = (resolve_paths(&cluster.spec, path)?, cluster.name.clone());
        Ok(Self { spec, cluster: name, ..Self::for_instructions(state, by)? })
    }

    /// Creates a client that only instructs jobs, and so needs none of the cluster's files.
    pub(crate) fn for_instructions(state: &Arc<State>, by: &str) -> Result<Self, Problem> {
        Self::for_settings(state, by, "", &ClusterSpec::default())
    }

    pub(crate) fn on_message(self, receive: impl Fn(&str) + Send + Sync + 'static) -> Self {
        Self { on_message: Box::new(receive), ..self }
    }

    /// Collects the engine's messages, for an answer.
    pub(crate) fn collecting(self) -> (Self, Arc<Mutex<Vec<String>>>) {
        let messages = Arc::<Mutex<Vec<String>>>::default();
        let sink = messages.clone();
        (self.on_message(move |line| sink.lock().push(line.into())), messages)
    }

    pub(crate) fn with_observer(self, observer: JobObserver) -> Self {
        Self { observer: Some(observer), ..self }
    }

    pub(crate) fn with_plan_check(self, check: PlanCheck) -> Self {
        Self { plan_check: Some(check), ..self }
    }

    /// With `true`, a backup runs without its purge.
    pub(crate) fn keeping_backups(self, keeps_backups: bool) -> Self {
        Self { keeps_backups, ..self }
    }

    pub(crate) fn settings(&self) -> &ClusterSpec {
        &self.spec
    }

    pub(crate) fn into_session(self) -> Session {
        let (state, pool) = (self.state.clone(), pool_of(&self.spec));
        let mut session = state.session.with_client(Arc::new(self));
        session.clock = state.clock.for_job();
        state.fenced(session, &pool)
    }

    pub(crate) fn into_caller(self) -> Caller {
        Caller::new(Arc::new(self))
    }
}

/// A client that uses the trait's default methods.
struct DefaultClient;

impl Client for DefaultClient {}

impl Client for ServerClient {
    fn operator(&self) -> String {
        format!("{}@{}", self.by, self.state.host)
    }

    fn secret_variables(&self) -> Vec<String> {
        self.state
            .options
            .shared
            .iter()
            .filter_map(|shared| shared.password_variable.clone())
            .collect()
    }

    fn ssh_environment(&self) -> Option<SshEnvironment> {
        let (state, cluster, mut ssh) =
            (self.state.clone(), self.cluster.clone(), self.state.ssh.clone());
        ssh.reported_keys = Some(ReportedKeySource(Arc::new(move |address| {
            state.fleet().machine_at(&cluster, address).map(|machine| ReportedKeys {
                machine: machine.id.clone(),
                keys: machine.report.host_keys.clone(),
                is_approved: machine.key_use == KeyUse::Approved,
            })
        })));
        Some(ssh)
    }

    fn has_approvals(&self) -> bool {
        true
    }

    /// Never returns `None`: the cluster files of the server's account must not be used.
    fn cluster_definition(&self, _name: &str) -> Option<ClusterDefinition> {
        let ring = self.state.fleet().clusters.get(&self.cluster).and_then(ring_of);
        Some(ClusterDefinition { spec: self.spec.clone(), ring })
    }

    fn on_ring_changed(&self, _name: &str, ring: &KnownRing) -> Result<(), EngineError> {
        let (cluster, nodes) = (self.cluster.clone(), nodes_of(ring));
        let cassandra_name = Some(ring.cluster_name.clone());
        self.state
            .fleet()
            .check_ring_is_new(&cluster, cassandra_name.as_deref(), &nodes)
            .map_err(Problem::from)?;
        let Some(version) = self.version else { return Ok(()) };
        let state = self.state.clone();
        tokio::spawn(async move {
            // A failure is logged, and the next read of the ring tries again.
            let _ = state
                .record(move |fleet, _| {
                    let saved = fleet.clusters.get(&cluster);
                    let is_news = saved.is_some_and(|it| {
                        it.version == version
                            && (it.nodes != nodes || it.cassandra_name != cassandra_name)
                    }) && fleet
                        .check_ring_is_new(&cluster, cassandra_name.as_deref(), &nodes)
                        .is_ok();
                    Vec::from_iter(is_news.then_some(Record::RingSeen {
                        cluster: cluster.clone(),
                        cassandra_name: cassandra_name.clone(),
                        nodes: nodes.clone(),
                    }))
                })
                .await;
        });
        Ok(())
    }

    fn on_nodes_departed<'a>(
        &'a self,
        ring: &'a KnownRing,
        seeds: &'a SeedChange,
    ) -> BoxFuture<'a, Result<(), EngineError>> {
        let (cluster, nodes, SeedChange { old, new }) =
            (self.cluster.clone(), nodes_of(ring), seeds.clone());
        let cassandra_name = Some(ring.cluster_name.clone());
        let recorded = self.state.record(move |fleet, _| {
            let Some(saved) = fleet.clusters.get(&cluster) else { return Vec::new() };
            let mut records = Vec::new();
            if new != old && saved.spec.texts("seed-host") == old {
                let (mut spec, version) = (saved.spec.clone(), fleet.next_version());
                spec.settings.insert("seed-host".into(), SettingValue::List(new.clone()));
                records.push(Record::ClusterSaved { cluster: cluster.clone(), spec, version });
            }
            if saved.nodes != nodes {
                let (cassandra_name, nodes) = (cassandra_name.clone(), nodes.clone());
                records.push(Record::RingSeen { cluster: cluster.clone(), cassandra_name, nodes });
            }
            records
        });
        Box::pin(async move { Ok(recorded.await?) })
    }

    fn home(&self) -> Option<&Home> {
        Some(&self.state.session.home)
    }

    fn other_homes(&self) -> Vec<String> {
        let own = self.state.session.home.root();
        self.state.fleet().homes.iter().filter(|home| own != *home).cloned().collect()
    }

    fn is_attended(&self) -> bool {
        false
    }

    fn report(&self, line: &str) {
        (self.on_message)(line);
    }

    /// Requests are strict, so this is not asked. If it were, nobody could answer.
    fn confirm_outage<'a>(&'a self, _warnings: &'a [String]) -> BoxFuture<'a, bool> {
        Box::pin(std::future::ready(false))
    }

    fn keeps_backups(&self) -> bool {
        self.keeps_backups
    }

    fn check_plan(&self, command: &Manifest, job: &JobDefinition) -> Result<(), EngineError> {
        self.plan_check.as_ref().map_or(Ok(()), |check| check(command, job))
    }

    fn display_jobs(
        &self,
        views: Vec<JobView>,
        events: JobEvents,
        handover: HandoverState,
    ) -> JobDisplay {
        match &self.observer {
            Some(observer) => observer(views, events),
            None => DefaultClient.display_jobs(views, events, handover),
        }
    }
}
