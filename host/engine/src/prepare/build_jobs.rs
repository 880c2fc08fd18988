//! Builds one [`PreparedJob`] per cluster from a spec: targets, policy, command and warnings.
//! Changes nothing on a node or in a journal.
use crate::{
    EngineError, EngineErrorKind, Session,
    access::open_adapters::ClusterAccess,
    execute::notifier_setup,
    health_checks::selection::exemption_warning,
    hosts::new_host_list::planned_machines,
    hosts::reverse_dns::use_dns_names,
    machines::check_provider,
    maintenance::{MarkedNodes, check_own_nodes},
    plugins::parse_resource_limits::parse_plugin_limits,
    plugins::{
        backup_reports::may_report_backups, plan_permissions::check_plan,
        service_argument::check_service_form,
    },
    prepare::past_durations::past_durations,
    prepare::{cluster_changes, ring_changes, ringless_jobs},
    prepare::{
        cluster_discovery::{ClusterReader, TargetCluster, check_host_ids_are_unique, rings_of},
        command_arguments, full_outage, gate_selection,
        host_variables::NodeVariables,
        launch_request::LaunchRequest,
        node_filter::{NodeFilter, empty_selection_error},
        policy::{self, ClusterPolicy},
        secret_arguments,
        strategy_facts::read_strategy_facts,
        table_arguments,
        targets::{default_host, resolve_targets},
        upload_arguments,
    },
};
use quorate_contract::{ArgumentKind, ClusterChange, Manifest, PlanContext, Stage};
use quorate_journal::{
    FORMAT, JobCommand, JobDefinition, NodeHost, StoredSpec, coverage::replication_maps,
};
use quorate_ports::{JobId, PreemptedHolder, StrategyHost};
use quorate_ring::{NodeId, Topology};
use quorate_runner::{new_host_keys, node_facts};
use quorate_schedule::{Guard, ReplicationGroup};
use quorate_spec::{ArgumentValue, JmxMode, JmxPassword, Spec};
use quorate_store::new_nonce;
use quorate_views::findings;
use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
    sync::Arc,
};

/// A job that is fully decided and not yet journalled.
pub(crate) struct PreparedJob {
    pub(crate) created: JobDefinition,
    pub(crate) guard: Guard,
    /// Warnings for the operator.
    pub(crate) warnings: Vec<String>,
    pub(crate) strategy: Option<Arc<dyn StrategyHost>>,
    /// The variables of single nodes.
    pub(crate) variables: NodeVariables,
    /// A keyspace loses its consistency level in any order of nodes, so the client has to confirm.
    pub(crate) causes_outage: bool,
    /// The warning that all replicas of a range may be down together.
    pub(crate) full_outage: Option<String>,
    /// The lease holders that this job preempts.
    pub(crate) preempted: Vec<PreemptedHolder>,
    /// The host from which the topology was read.
    pub(crate) seed: String,
    /// The hosts that were named to run on; empty means all.
    pub(crate) named_hosts: Vec<String>,
}

/// Reads the clusters, and prepares one job for each. Changes nothing.
pub(crate) async fn prepare_jobs(
    request: &LaunchRequest,
    session: &Session,
    access: &ClusterAccess,
) -> Result<Vec<PreparedJob>, EngineError> {
    let (seeds, named) = (&request.seeds, &request.named_hosts);
    let (clusters, filter) = read_selection(request, session, access, seeds, named).await?;
    filter.check_names(&rings_of(&clusters))?;
    let prepared = prepare_clusters(request, session, access, clusters, &filter).await?;
    check_unused_hosts(request, session, &prepared)?;
    let rings = prepared.iter().map(|job| &job.created.topology);
    check_host_ids_are_unique(rings, request.variables.hosts())?;
    let needs_provider =
        |job: &PreparedJob| job.created.policy.stages.iter().any(|it| it.planned.needs_provider);
    if prepared.iter().any(needs_provider) {
        let rings = Vec::from_iter(prepared.iter().map(|job| &job.created.topology));
        check_provider(session, &request.spec, &rings).await?;
    }
    Ok(prepared)
}

/// Refuses entries of the host map or the host variables that match no node. A named cluster's
/// saved files outlive nodes that leave, so there such an entry is only reported.
fn check_unused_hosts(
    request: &LaunchRequest,
    session: &Session,
    prepared: &[PreparedJob],
) -> Result<(), EngineError> {
    let is_saved =
        |flag: &str| request.spec.cluster.as_ref().is_some_and(|it| !it.overrides.contains(flag));
    // Otherwise the entry may be mistyped, and its node would run without its variables.
    let covers_targets =
        |job: &PreparedJob| job.created.targets.iter().all(|id| job.variables.contains_key(id));
    for (checked, is_harmless) in [
        (request.host_map.check_all_used(), is_saved("host-map")),
        (
            request.variables.check_all_used(),
            is_saved("hosts-variables") && prepared.iter().all(covers_targets),
        ),
    ] {
        match checked {
            Err(unused) if is_harmless => {
                session.caller.report(&format!("{}; ignoring it", unused.message))
            }
            checked => checked?,
        }
    }
    Ok(())
}

/// Prepares jobs from these seeds and named hosts instead of the request's. The names in the
/// filter are not checked again, since they may belong to the request's other clusters.
pub(crate) async fn prepare_jobs_from(
    request: &LaunchRequest,
    session: &Session,
    access: &ClusterAccess,
    seeds: &[String],
    named: &[String],
) -> Result<Vec<PreparedJob>, EngineError> {
    let (clusters, filter) = read_selection(request, session, access, seeds, named).await?;
    prepare_clusters(request, session, access, clusters, &filter).await
}

async fn read_selection(
    request: &LaunchRequest,
    session: &Session,
    access: &ClusterAccess,
    seeds: &[String],
    named: &[String],
) -> Result<(Vec<TargetCluster>, NodeFilter), EngineError> {
    let given = request.spec.guarantee.replications();
    let reader = ClusterReader {
        caller: &session.caller,
        logins: &access.logins,
        cluster: &*access.cluster,
        given: &given,
        map: &request.host_map,
        expected: request.cluster.as_ref(),
    };
    let cluster_change = request.command.manifest().cluster_change;
    let clusters = match cluster_change {
        Some(ClusterChange::Create) => {
            vec![cluster_changes::empty_cluster(&request.roles, &request.arguments)?]
        }
        None if request.is_ringless() => {
            vec![cluster_changes::empty_cluster(&request.roles, &request.arguments)?]
        }
        Some(ClusterChange::Delete) | None => reader.read_clusters(seeds, named).await?,
    };
    let filter = NodeFilter::resolve(&request.spec.targets, &*access.logins, &request.host_map);
    Ok((clusters, filter.await?))
}

async fn prepare_clusters(
    request: &LaunchRequest,
    session: &Session,
    access: &ClusterAccess,
    clusters: Vec<TargetCluster>,
    filter: &NodeFilter,
) -> Result<Vec<PreparedJob>, EngineError> {
    let changes_ring = |stage: &Stage| stage.change.is_some() || stage.cluster_change.is_some();
    if clusters.len() > 1 && request.stages.iter().any(changes_ring) {
        let what =
            format!("`{}` changes the topology of one cluster at a time", request.spec.command);
        return Err(EngineError::usage(what).hint("name hosts of one cluster only"));
    }
    let no_match = empty_selection_error(&rings_of(&clusters));
    let mut prepared = Vec::new();
    for found in clusters {
        prepared.extend(prepare_job(request, session, access, found, filter).await?);
    }
    if prepared.is_empty() {
        return Err(no_match);
    }
    enforce_id(request, session, &mut prepared).await?;
    Ok(prepared)
}

/// Prepares the job of one cluster; `None` if the cluster has no target.
async fn prepare_job(
    request: &LaunchRequest,
    session: &Session,
    access: &ClusterAccess,
    TargetCluster { discovered: mut found, named_hosts }: TargetCluster,
    filter: &NodeFilter,
) -> Result<Option<PreparedJob>, EngineError> {
    let mut new_hosts = request.new_hosts.clone();
    let member = new_hosts.iter().find(|host| found.topology.by_address(host.address).is_some());
    if let Some(member) = member.filter(|_| request.is_drill()) {
        let what = format!("{} is a node of the cluster", member.address);
        return Err(EngineError::not_started(what).hint("a drill needs a spare host"));
    }
    // A plan that asks for machines is made again, with a new host for each.
    let (ResolvedHosts { hosts, targets, mut warnings }, nodes, plan) = loop {
        ring_changes::add_new_hosts(&mut found.topology, &new_hosts, &request.stages)?;
        let resolved =
            resolve_hosts(request, access, &found.topology, &named_hosts, filter).await?;
        if resolved.targets.is_empty() && !found.topology.nodes.is_empty() {
            return Ok(None);
        }
        if request.roles.has(quorate_contract::CommandRole::EndsMaintenance) {
            let nodes = resolved.targets.iter().map(|id| (*id, &resolved.hosts[id.index()]));
            let nodes = Vec::from_iter(nodes);
            Box::pin(crate::maintenance::note_stopped(access, &mut found.topology, nodes)).await;
        }
        let context = resolved.plan_context(&found.topology);
        let nodes = context.nodes.clone();
        let plan = request.plan_command(context).await;
        let plan = plan.map_err(|error| error.with_kind(EngineErrorKind::NotStarted))?;
        let machines = planned_machines(&plan)?;
        if machines.is_empty() || !new_hosts.is_empty() {
            break (resolved, nodes, plan);
        }
        new_hosts = machines;
    };
    let keyspaces = found.topology.keyspaces.iter().map(|known| known.name.as_str().to_owned());
    let keyspaces = Vec::from_iter(keyspaces);
    table_arguments::check_names(request.command.manifest(), &request.spec.arguments, &keyspaces)?;
    let variables = request.variables.by_node(&*access.logins, &found.topology, &hosts).await?;
    let stages = request.validate_stages(plan)?;
    let draft = request.draft_policy(session, &stages).await?;
    let ClusterPolicy { policy, component, strategy } =
        policy::finalize_policy(draft, &request.spec, &found.topology, &hosts)?;
    cluster_changes::check_first_node(&policy)?;
    match request.is_ringless() || request.is_drill() {
        true => ringless_jobs::check_policy(&policy)?,
        false => ring_changes::place_new_hosts(&mut found.topology, &new_hosts, &policy)?,
    }
    let (ring, now) = ((&found.topology, &hosts[..]), session.clock.wall_now());
    let marked = MarkedNodes::read(&access.logins, request, ring, (&policy, &targets)).await;
    ring_changes::check_changes(&found.topology, &policy, &targets, &request.roles)
        .map_err(|error| marked.explain(error, &hosts, now))?;
    let cluster = found.topology.cluster.as_str();
    session.components.check_policies(&*request.command, component.as_ref(), cluster)?;
    let manifest = request.command.manifest();
    check_service_form(manifest, &request.arguments)?;
    let permissions =
        session.components.authorize_command(&*request.command, &request.arguments, cluster)?;
    check_plan(&permissions, manifest, &request.spec, &nodes, &stages)?;
    let guard = Guard::new(&found.topology, &policy);
    let is_unaccepted = |(family, _): &(&ReplicationGroup, usize)| !family.is_outage_accepted;
    // A keyspace with an unknown replication factor counts as an outage only with `--strict`.
    let unsure =
        request.spec.guarantee.strict && guard.groups_with_unknown_rf().iter().any(is_unaccepted);
    let causes_outage = policy.checks_quorum()
        && (unsure || guard.groups_tolerating_no_outage().iter().any(is_unaccepted));
    warnings.extend(found.skipped_seeds.iter().map(|why| format!("skipped a seed host: {why}")));
    warnings.extend(found.notes);
    let mut roles = request.roles.clone();
    if quorate_wasm::is_own_dry_run(manifest, &request.arguments) {
        roles.remove_maintenance_roles();
        warnings.push(format!(
            "this --dry-run is a flag of `{}`, so quorate starts a job for it. That job cannot \
             stop Cassandra",
            manifest.name
        ));
    }
    warnings.extend(ring_changes::mixed_releases_warning(&found.topology, &policy));
    // The start of a node that is down costs no replica.
    if policy.observes() && !request.roles.has(quorate_contract::CommandRole::EndsMaintenance) {
        warnings.extend(request.restart_warning());
        warnings.extend(findings(&found.topology, &guard, &policy));
    }
    let full_outage = full_outage::describe(&found.topology, &guard, &policy, &targets);
    warnings.extend(full_outage.clone());
    if policy.unguarded && policy.observes() && full_outage.is_none() {
        warnings.extend(shared_ranges_warning(&found.topology, &guard, &targets));
    }
    let command = JobCommand {
        name: request.command.manifest().name.clone(),
        version: request.command.manifest().version.clone(),
        digest: request.command.digest().to_owned(),
        stage: stages[0].name.clone(),
        arguments: request.arguments.clone(),
        limits: parse_plugin_limits(&request.spec.limits.plugin)?.assignments(),
        summary: command_arguments::command_summary(request.command.manifest(), &request.spec),
        roles: Some(roles),
        reports_backups: Some(may_report_backups(
            session.components.bundle,
            &permissions,
            manifest,
            &mut warnings,
        )?),
    };
    let saved_cluster = request.spec.cluster.as_ref().map(|cluster| cluster.name.as_str());
    let mut created = JobDefinition {
        format: FORMAT,
        spec: Some(StoredSpec::Known(Box::new(spec_to_store(
            &request.spec,
            request.command.manifest(),
        )?))),
        job: session.unused_job_id().await?,
        nonce: Some(new_nonce()?),
        durations: past_durations(session, &command.name, saved_cluster, &found.topology).await?,
        command,
        topology: found.topology,
        hosts,
        targets,
        policy,
        strategy: component,
        ssh: BTreeMap::new(),
        execution_site: request.spec.site.clone(),
        nodetool: BTreeMap::new(),
        variables: request.variables.names(),
        addresses: request.host_map.entries_to_store(),
        operator: Some(session.caller.operator()),
    };
    created.policy.leaves_down =
        created.command.roles().has(quorate_contract::CommandRole::BeginsMaintenance);
    created.policy.checks = request.checks.names();
    warnings.extend(request.checks.check_usable(&created)?);
    warnings.extend(exemption_warning(&request.spec, &created));
    check_own_nodes(&request.spec, &created)?;
    warnings.extend(marked.check(&created, now)?);
    gate_selection::check_satisfiable(&*access.cluster, &created).await?;
    if let Some(strategy) = &strategy {
        read_strategy_facts(access, &found.seed, &strategy.manifest().needs, &mut created).await?;
    }
    let seed = found.seed.host;
    Ok(Some(PreparedJob {
        created,
        guard,
        warnings,
        strategy,
        variables,
        causes_outage,
        full_outage,
        preempted: Vec::new(),
        seed,
        named_hosts,
    }))
}

/// The key and the SSH destination of each node of a cluster, and the targets among them.
struct ResolvedHosts {
    hosts: Vec<NodeHost>,
    targets: BTreeSet<NodeId>,
    warnings: Vec<String>,
}

async fn resolve_hosts(
    request: &LaunchRequest,
    access: &ClusterAccess,
    topology: &Topology,
    named: &[String],
    filter: &NodeFilter,
) -> Result<ResolvedHosts, EngineError> {
    let mut hosts: Vec<NodeHost> = topology.nodes.iter().map(default_host).collect();
    let mut warnings = Vec::new();
    if request.spec.addressing.resolve_hostnames {
        warnings.extend(use_dns_names(&mut hosts).await);
    }
    for new in &request.new_hosts {
        if let (Some(id), Some(ssh)) = (topology.member_or_new_host(new.address), &new.ssh) {
            hosts[id.index()].host.clone_from(ssh);
        }
    }
    request.host_map.apply(&access.logins, topology, &mut hosts).await?;
    let mut targets: BTreeSet<NodeId> = topology.ids().collect();
    if !named.is_empty() {
        targets = resolve_targets(&*access.logins, topology, named, &request.host_map, &mut hosts)
            .await?;
    }
    filter.apply(topology, &mut targets);
    warnings.extend(filter.warnings(topology, &targets));
    if request.is_drill() {
        targets.clear();
    }
    targets.extend(&topology.new_hosts);
    access.cluster.expect_topology(topology, &hosts);
    warnings.extend(
        request
            .host_map
            .verify_host_ids(&*access.logins, &access.cluster, topology, &hosts, &targets)
            .await?,
    );
    Ok(ResolvedHosts { hosts, targets, warnings })
}

impl ResolvedHosts {
    fn plan_context(&self, topology: &Topology) -> PlanContext {
        PlanContext {
            cluster: topology.cluster.to_string(),
            nodes: node_facts(topology, &self.hosts),
            new_hosts: new_host_keys(topology, &self.hosts),
            targets: self.targets.iter().map(|id| self.hosts[id.index()].key.0.clone()).collect(),
            replication: replication_maps(topology),
            ..PlanContext::default()
        }
    }
}

/// Gives the job the id of `--enforced-job-id`, if no other job has it.
async fn enforce_id(
    request: &LaunchRequest,
    session: &Session,
    prepared: &mut [PreparedJob],
) -> Result<(), EngineError> {
    let Some(id) = request.spec.job.clone().map(JobId) else { return Ok(()) };
    let [only] = prepared else {
        let what = format!("--enforced-job-id: {} jobs cannot share the id {id}", prepared.len());
        return Err(EngineError::usage(what)
            .hint("each cluster has its own job; run the command once per cluster"));
    };
    request.check_id_is_free(session).await?;
    only.created.job = id;
    Ok(())
}

/// Returns a warning if `--strategy all` runs nodes together that share token ranges.
fn shared_ranges_warning(
    topology: &Topology,
    guard: &Guard,
    targets: &BTreeSet<NodeId>,
) -> Option<String> {
    let (keyspace, one, other) = guard.find_shared_range(targets)?;
    let name = |id: NodeId| topology.node(id).address;
    Some(format!(
        "--strategy all runs on replicas of the same data at once, such as {} and {} in {keyspace}; \
         requests fail if the command takes them down",
        name(one),
        name(other)
    ))
}

/// Returns the spec as a job stores it: with its JMX mode and absolute paths, and without JMX or
/// CQL password files that are pipes, since those can be read only once.
fn spec_to_store(spec: &Spec, manifest: &Manifest) -> Result<Spec, EngineError> {
    let mut stored = spec.clone();
    stored.confirm.clear();
    if let Some(JmxPassword::File(path)) = &stored.nodetool.password
        && !path.is_file()
    {
        stored.nodetool.password = Some(JmxPassword::Prompt);
    }
    stored.nodetool.jmx.mode.get_or_insert(JmxMode::Auto);
    stored.cql.password_file.take_if(|path| !path.is_file());
    for path in stored.paths_mut() {
        *path = absolute_path(path)?;
    }
    stored.notify = notifier_setup::with_absolute_paths(&stored.notify)?;
    for argument in manifest.arguments.iter().filter(|a| a.kind == ArgumentKind::File) {
        if let Some(ArgumentValue::Texts(paths)) = stored.arguments.get_mut(&argument.name) {
            for path in paths {
                *path = absolute_path(Path::new(path))?.display().to_string();
            }
        }
    }
    secret_arguments::make_absolute(manifest, &mut stored)?;
    upload_arguments::make_absolute(manifest, &mut stored)?;
    Ok(stored)
}

fn absolute_path(path: &Path) -> Result<PathBuf, EngineError> {
    // These two name no file.
    if path == Path::new("-") || path == Path::new("none") {
        return Ok(path.to_owned());
    }
    std::path::absolute(path)
        .map_err(|error| EngineError::usage(format!("{}: {error}", path.display())))
}
