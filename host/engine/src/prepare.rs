//! Deciding on jobs: which clusters, targets, policy. Nothing is touched here.
use crate::{
    Error, Session, arguments, bundled,
    clusters::{Found, known_centers, read_clusters},
    edges::{Asking, Way, connect, through},
    gates,
    host_map::HostMap,
    inventory::variables::LoginFlags,
    lease::LeaseTerms,
    names::name_nodes,
    nodetool_call, notices,
    passwords::Needed,
    plugin_limits::plugin_limits,
    policy::{self, Chosen, Wished},
    stages,
    targets::{by_address, filter_centers, named_hosts, pick, seeds},
    uploads,
    variables::{NodeVariables, Variables},
};
use quorate_contract::{ArgumentKind, Impact, Manifest, PlanContext, PlanDocument, Stage};
use quorate_journal::{Asked, Command, Created, FORMAT, NodeHost};
use quorate_nodetool::NodetoolCall;
use quorate_ports::{CommandError, CommandHost, ComponentKind, JobId, StrategyHost, Victim};
use quorate_ring::{HostId, NodeId, Topology};
use quorate_runner::node_facts;
use quorate_schedule::{Family, Guard};
use quorate_spec::{Given, JmxPassword, Place, Spec};
use quorate_store::new_nonce;
use quorate_views::findings;
use serde_json::Value;
use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
    sync::Arc,
};

/// How many past jobs are looked at for durations.
const PAST_JOBS: usize = 20;

/// Words that tell of a node that goes and comes back.
const GOES: [&str; 3] = ["reboot", "restart", "shutdown"];

/// A specification with all that it names, read.
pub(crate) struct Launch {
    pub(crate) spec: Spec,
    /// The hosts to ask for the ring.
    seeds: Vec<String>,
    /// The hosts to run on; empty: all.
    named: Vec<String>,
    pub(crate) command: Arc<dyn CommandHost>,
    arguments: BTreeMap<String, Value>,
    call: NodetoolCall,
    map: HostMap,
    variables: Variables,
    /// The files that the command may put on nodes.
    pub(crate) uploads: quorate_runner::Uploads,
}

impl Launch {
    /// Reads what a specification names, and refuses what that alone shows to be wrong, before
    /// anybody is asked for a password and a ring is read.
    ///
    /// # Errors
    /// What makes no sense, by itself or together; a file that can't be read.
    pub(crate) async fn new(session: &Session, spec: Spec) -> Result<Self, Error> {
        spec.check()?;
        session.check_windows(&spec.order.windows)?;
        let caller = &session.caller;
        let given = LoginFlags::by(&spec.login);
        let command = session.components.load(&spec.command, &spec.limits.plugin).await?;
        let mut launch = Self {
            map: HostMap::read(caller, &spec.targets, &spec.reach, given)?,
            variables: Variables::read(caller, spec.hosts_variables.as_deref())?,
            seeds: seeds(&spec.targets)?,
            named: named_hosts(caller, &spec.targets, given)?,
            arguments: arguments::values(command.manifest(), &spec)?,
            call: NodetoolCall::default(),
            uploads: quorate_runner::Uploads::default(),
            command,
            spec,
        };
        launch.uploads = uploads::open(launch.command.manifest(), &launch.spec, &launch.arguments)?;
        if matches!(launch.spec.place, Place::Here { nodetool: true, .. })
            && launch.spec.login.sudo.is_some()
        {
            let what = "--sudo is for what runs on nodes; with --local-nodetool nothing does";
            return Err(Error::usage(what));
        }
        launch.keyspace_is_meant()?;
        // Which cluster it will be isn't known yet.
        let plan = launch.planned(PlanContext::default()).await.map_err(Error::usage)?;
        launch.wished(session, &launch.stages(plan)?).await?;
        launch.spec.output_directory.as_deref().map_or(Ok(()), can_hold_outputs)?;
        // The last: it may ask a person.
        launch.call = nodetool_call::call(caller, &launch.spec.nodetool, &launch.spec.place)?;
        Ok(launch)
    }

    /// Refuses `--keyspace` where a person would take it to limit a bundled command's work. Scripts
    /// of cstar's keep the flag as it was.
    fn keyspace_is_meant(&self) -> Result<(), Error> {
        const OWN: &str = "keyspace-name";
        let Manifest { name, arguments, impact, .. } = self.command.manifest();
        let has_own = arguments.iter().any(|argument| argument.name == OWN);
        let misleads = !self.spec.guarantee.keyspaces.is_empty()
            && !self.spec.arguments.contains_key(OWN)
            && (has_own || *impact == Impact::None)
            && bundled::by_digest(name, ComponentKind::Command, self.command.digest()).is_some();
        if !misleads {
            return Ok(());
        }
        let what =
            format!("--keyspace names what the guard keeps: `{name}` would work on all keyspaces");
        Err(Error::usage(what).hint(if has_own {
            "--keyspace-name limits the work"
        } else {
            "leave it out"
        }))
    }

    /// What its jobs say of leases.
    pub(crate) fn lease_terms(&self) -> LeaseTerms {
        LeaseTerms { dir: self.spec.login.lease_dir.clone(), wish: self.spec.lease.clone() }
    }

    /// Whether clusters run side by side. Where only the command says so, `--stop-after` has them
    /// run in turn, over which alone it can count.
    pub(crate) fn clusters_in_parallel(&self) -> bool {
        let order = &self.spec.order;
        let usual = self.command.manifest().cluster_parallel && order.stop_after.is_none();
        order.clusters_in_parallel.unwrap_or(usual)
    }

    /// What its command is called by whoever typed it.
    fn typed(&self) -> &str {
        match self.spec.place {
            Place::Here { .. } => arguments::HERE,
            Place::Node => &self.command.manifest().name,
        }
    }

    async fn wished(&self, session: &Session, stages: &[Stage]) -> Result<Wished, Error> {
        policy::wished(&session.components, &self.spec, self.command.manifest(), stages).await
    }

    /// Refuses an id that another job has.
    pub(crate) fn id_is_free(&self, session: &Session) -> Result<(), Error> {
        let Some(id) = self.spec.job.clone().map(JobId) else { return Ok(()) };
        match session.store.contains(&id)? {
            false => Ok(()),
            true => Err(is_taken(&id)),
        }
    }

    /// The way to its nodes. May ask for passwords.
    pub(crate) fn way(&self, session: &Session) -> Result<Way, Error> {
        let Spec { login, nodetool, cql, place, .. } = &self.spec;
        let ssh = connect(&session.caller, login, Needed::IfNamed)?;
        let transport = through(session, &ssh, place)?;
        let asking =
            Asking { call: &self.call, nodetool_timeout_ms: nodetool.timeout_ms, cql, place };
        Way::new(&session.caller, ssh, transport, asking)
    }

    /// What a person should know of what was asked for.
    fn warning(&self) -> Option<String> {
        let is_here = matches!(self.spec.place, Place::Here { .. });
        (is_here && self.spec.gates.is_empty() && goes(&self.arguments)).then(|| {
            "the command seems to take nodes down and back, and whether they went isn't looked at: \
             --gate new-process waits until each has another process"
                .into()
        })
    }

    /// What the command says of its arguments.
    async fn planned(&self, context: PlanContext) -> Result<PlanDocument, CommandError> {
        let context = PlanContext { arguments: self.arguments.clone(), ..context };
        let planned = self.command.plan(context).await;
        planned.map_err(|error| CommandError { command: self.typed().to_owned(), ..error })
    }

    fn stages(&self, plan: PlanDocument) -> Result<Vec<Stage>, Error> {
        let checked = stages::checked(self.command.manifest(), plan);
        checked.map_err(|what| Error::not_started(what).at(self.typed()))
    }
}

/// A job that could begin, and what it needs.
pub(crate) struct Prepared {
    pub(crate) created: Created,
    pub(crate) guard: Guard,
    /// What a person should know before it begins.
    pub(crate) warnings: Vec<String>,
    pub(crate) strategy: Option<Arc<dyn StrategyHost>>,
    /// The variables of single nodes.
    pub(crate) variables: NodeVariables,
    /// Whether a keyspace loses its level whatever the order is: the client has to consent.
    pub(crate) costly: bool,
    /// The jobs that its lease passes over.
    pub(crate) victims: Vec<Victim>,
    /// Who described the ring.
    pub(crate) seed: String,
    /// The hosts given to run on; empty: all.
    pub(crate) named: Vec<String>,
}

/// Reads the rings and decides everything that their jobs need: one for each cluster. Nothing is
/// touched.
pub(crate) async fn prepare(
    launch: &Launch,
    session: &Session,
    way: &Way,
) -> Result<Vec<Prepared>, Error> {
    let (seeds, named) = (&launch.seeds, &launch.named);
    let prepared = prepare_from(launch, session, way, seeds, named).await?;
    launch.map.all_used()?;
    launch.variables.all_used()?;
    Ok(prepared)
}

/// The same from these hosts.
pub(crate) async fn prepare_from(
    launch: &Launch,
    session: &Session,
    way: &Way,
    seeds: &[String],
    named: &[String],
) -> Result<Vec<Prepared>, Error> {
    let given = launch.spec.guarantee.replications();
    let clusters = read_clusters(
        &session.caller,
        &way.logins,
        &*way.cluster,
        seeds,
        named,
        &given,
        &launch.map,
    )
    .await?;
    known_centers(&clusters, &launch.spec.targets.data_centers)?;
    let mut prepared = Vec::new();
    for found in clusters {
        prepared.extend(prepare_one(launch, session, way, found).await?);
    }
    if prepared.is_empty() {
        return Err(Error::not_started("no node is left to run on"));
    }
    enforce_id(launch, session, &mut prepared)?;
    Ok(prepared)
}

/// The job of one cluster; none where no node of it is left to run on.
async fn prepare_one(
    launch: &Launch,
    session: &Session,
    way: &Way,
    Found { discovered: found, named }: Found,
) -> Result<Option<Prepared>, Error> {
    let Reached { hosts, targets, mut warnings } =
        reached(launch, way, &found.topology, &named).await?;
    if targets.is_empty() {
        return Ok(None);
    }
    let variables = launch.variables.of_nodes(&*way.logins, &found.topology, &hosts).await?;
    let context = PlanContext {
        cluster: found.topology.cluster.to_string(),
        nodes: found.topology.nodes.iter().zip(&hosts).map(|(a, b)| node_facts(a, b)).collect(),
        targets: targets.iter().map(|id| hosts[id.index()].key.0.clone()).collect(),
        ..PlanContext::default()
    };
    let stages = launch.stages(launch.planned(context).await?)?;
    let wished = launch.wished(session, &stages).await?;
    let Chosen { policy, component, strategy } =
        policy::choose(wished, &launch.spec, &found.topology, &hosts)?;
    let cluster = found.topology.cluster.as_str();
    session.components.are_allowed(&*launch.command, component.as_ref(), cluster)?;
    session.components.check_named_programs(&*launch.command, &launch.arguments, cluster)?;
    let guard = Guard::new(&found.topology, &policy);
    let is_costly = |(family, _): &(&Family, usize)| !family.accepted;
    // A keyspace whose replication factor isn't known counts as costly with `--strict` only.
    let unsure = launch.spec.guarantee.strict && guard.open().iter().any(is_costly);
    let costly = policy.guards() && (unsure || guard.bears_none().iter().any(is_costly));
    warnings.extend(found.passed_over.iter().map(|why| format!("a seed was passed over: {why}")));
    warnings.extend(found.notes);
    if policy.observes() {
        warnings.extend(launch.warning());
        warnings.extend(findings(&found.topology, &guard, &policy));
    }
    if policy.unguarded && policy.observes() {
        warnings.extend(together(&found.topology, &guard, &targets));
    }
    let command = Command {
        name: launch.command.manifest().name.clone(),
        version: launch.command.manifest().version.clone(),
        digest: launch.command.digest().to_owned(),
        stage: stages[0].name.clone(),
        arguments: launch.arguments.clone(),
        limits: plugin_limits(&launch.spec.limits.plugin)?.assignments(),
        summary: arguments::summary(launch.command.manifest(), &launch.spec),
    };
    let created = Created {
        format: FORMAT,
        spec: Some(Asked::Known(Box::new(kept(&launch.spec, launch.command.manifest())?))),
        job: session.unused_job_id()?,
        nonce: Some(new_nonce()?),
        durations: durations(session, &command.name, &found.topology)?,
        command,
        topology: found.topology,
        hosts,
        targets,
        policy,
        strategy: component,
        ssh: BTreeMap::new(),
        place: launch.spec.place.clone(),
        nodetool: BTreeMap::new(),
        variables: launch.variables.names(),
        addresses: launch.map.remembered(),
    };
    gates::can_hold(&*way.cluster, &created).await?;
    let seed = found.seed.host;
    Ok(Some(Prepared {
        created,
        guard,
        warnings,
        strategy,
        variables,
        costly,
        victims: Vec::new(),
        seed,
        named,
    }))
}

/// The nodes of a cluster, how each is called and reached, and which of them are targets.
struct Reached {
    hosts: Vec<NodeHost>,
    targets: BTreeSet<NodeId>,
    warnings: Vec<String>,
}

async fn reached(
    launch: &Launch,
    way: &Way,
    topology: &Topology,
    named: &[String],
) -> Result<Reached, Error> {
    let mut hosts: Vec<NodeHost> = topology.nodes.iter().map(by_address).collect();
    let mut warnings = Vec::new();
    if launch.spec.reach.resolve_hostnames {
        warnings.extend(name_nodes(&mut hosts).await);
    }
    launch.map.apply(&way.logins, topology, &mut hosts).await?;
    let mut targets: BTreeSet<NodeId> = topology.ids().collect();
    if !named.is_empty() {
        targets = pick(&*way.logins, topology, named, &launch.map, &mut hosts).await?;
    }
    filter_centers(topology, &launch.spec.targets.data_centers, &mut targets);
    warnings
        .extend(launch.map.verify(&*way.logins, &way.cluster, topology, &hosts, &targets).await?);
    Ok(Reached { hosts, targets, warnings })
}

/// Gives the job the id that a person wants, if no other has it.
fn enforce_id(launch: &Launch, session: &Session, prepared: &mut [Prepared]) -> Result<(), Error> {
    let Some(id) = launch.spec.job.clone().map(JobId) else { return Ok(()) };
    let [only] = prepared else {
        let what = format!("--enforced-job-id: {id} can't be the id of {} jobs", prepared.len());
        return Err(
            Error::usage(what).hint("each cluster has a job of its own: start them one by one")
        );
    };
    launch.id_is_free(session)?;
    only.created.job = id;
    Ok(())
}

/// The id that a person wants is another job's.
pub(crate) fn is_taken(id: &JobId) -> Error {
    Error::not_started(format!("--enforced-job-id: there is a job {id} already"))
        .hint(format!("quorate show {id}; `quorate cleanup-jobs` removes old ones"))
}

/// Whether outputs could go to a directory: as far as there is something of its path, that must be
/// one.
fn can_hold_outputs(dir: &Path) -> Result<(), Error> {
    match dir.ancestors().find(|part| part.exists()) {
        Some(part) if !part.is_dir() => {
            let (dir, part) = (dir.display(), part.display());
            let what = format!("--output-directory {dir}: {part} isn't a directory");
            Err(Error::usage(what).hint(
                "outputs go to DIR/NODE/{out,err,status}: name a directory, or one to be made",
            ))
        }
        _ => Ok(()),
    }
}

/// What `--strategy all` by hand does to ranges.
fn together(topology: &Topology, guard: &Guard, targets: &BTreeSet<NodeId>) -> Option<String> {
    let (keyspace, one, other) = guard.shared(targets)?;
    let name = |id: NodeId| topology.node(id).address;
    Some(format!(
        "strategy all runs nodes together that share ranges, {} and {} of {keyspace} among them: \
         if the command takes them down, requests fail",
        name(one),
        name(other)
    ))
}

/// The specification as a job keeps it: its paths are absolute, and what came through a pipe comes
/// once.
fn kept(spec: &Spec, manifest: &Manifest) -> Result<Spec, Error> {
    let mut kept = spec.clone();
    if let Some(JmxPassword::File(path)) = &kept.nodetool.password
        && !path.is_file()
    {
        kept.nodetool.password = Some(JmxPassword::Asked);
    }
    kept.cql.password_file.take_if(|path| !path.is_file());
    for path in kept.paths() {
        *path = absolute(path)?;
    }
    kept.notify = notices::kept(&kept.notify)?;
    for argument in manifest.arguments.iter().filter(|a| a.kind == ArgumentKind::File) {
        if let Some(Given::Texts(paths)) = kept.arguments.get_mut(&argument.name) {
            for path in paths {
                *path = absolute(Path::new(path))?.display().to_string();
            }
        }
    }
    uploads::make_absolute(manifest, &mut kept)?;
    Ok(kept)
}

fn absolute(path: &Path) -> Result<PathBuf, Error> {
    // These two name no file.
    if path == Path::new("-") || path == Path::new("none") {
        return Ok(path.to_owned());
    }
    std::path::absolute(path).map_err(|error| Error::usage(format!("{}: {error}", path.display())))
}

/// How long each node of a cluster took in the newest ended job of a command that ran on it. Nodes
/// are known by their host id.
fn durations(
    session: &Session,
    command: &str,
    topology: &Topology,
) -> Result<BTreeMap<NodeId, u64>, Error> {
    let mut durations = BTreeMap::new();
    let known: BTreeMap<&HostId, NodeId> =
        topology.ids().filter_map(|id| Some((topology.node(id).host_id.as_ref()?, id))).collect();
    // The newest first.
    for job in session.store.jobs()?.into_iter().rev().take(PAST_JOBS) {
        // One that another version wrote tells nothing.
        let Ok(past) = session.view(&job) else { continue };
        if past.created.command.name != command || past.created.topology.cluster != topology.cluster
        {
            continue;
        }
        for (id, run) in past.job.nodes() {
            let host = past.job.topology().node(*id).host_id.as_ref();
            let Some(node) = host.and_then(|host| known.get(host)) else { continue };
            if let (Some(start), Some(end)) = (run.started_at, run.confirmed_at) {
                durations.entry(*node).or_insert(end.saturating_sub(start));
            }
        }
    }
    Ok(durations)
}

fn goes(arguments: &BTreeMap<String, Value>) -> bool {
    let text =
        |value: &Value| GOES.iter().any(|word| value.as_str().is_some_and(|t| t.contains(word)));
    arguments.values().any(|value| match value {
        Value::Array(words) => words.iter().any(text),
        value => text(value),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_takes_nodes_down_is_recognised_by_its_words() {
        let of = |name: &str, value: Value| goes(&[(name.to_owned(), value)].into());
        assert!(of("argv", serde_json::json!(["ssh", "{}", "sudo reboot"])));
        assert!(of("command", "aws ec2 reboot-instances --instance-ids $(id_of {})".into()));
        assert!(!of("argv", serde_json::json!(["ping", "{}"])));
    }
}
