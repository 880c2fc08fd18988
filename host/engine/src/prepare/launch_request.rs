//! Loads what a spec names, and makes the checks that need no cluster.
use crate::{
    EngineError, Session,
    access::{
        nodetool_jmx_options,
        open_adapters::{ClusterAccess, QueryOptions, open_ssh, open_transport},
        passwords::PasswordNeed,
    },
    clusters::{lifecycle, named_cluster::NamedCluster},
    health_checks::selection::JobChecks,
    hosts::new_host_list::{NewHost, parse_new_hosts},
    hosts::{ansible_inventory::connection_variables::LoginFlags, host_map::HostMap},
    machines::prepare_provider,
    preflight::lease_check::LeaseSettings,
    prepare::{
        command_access::fit_to_command,
        command_arguments,
        host_variables::HostVariables,
        policy::{self, PolicyDraft},
        ringless_jobs, stage_validation,
        targets::{named_hosts, seed_hosts},
        upload_arguments,
    },
};
use quorate_contract::{
    ArgumentRole, CommandRole, Impact, Manifest, PlanContext, PlanDocument, Stage,
};
use quorate_nodetool::NodetoolCall;
use quorate_ports::{CommandHost, JobId};
use quorate_spec::{CommandRoles, Consequence, ExecutionSite, Spec, takes_tables};
use serde_json::Value;
use std::{collections::BTreeMap, path::Path, sync::Arc};

/// Words which suggest that a command takes its node down.
const RESTART_WORDS: [&str; 3] = ["reboot", "restart", "shutdown"];

/// A validated spec, with the command and the files that it names already loaded.
pub(crate) struct LaunchRequest {
    pub(crate) spec: Spec,
    pub(crate) cluster: Option<NamedCluster>,
    /// The hosts to query for the topology.
    pub(crate) seeds: Vec<String>,
    /// The hosts to run on; empty means all.
    pub(super) named_hosts: Vec<String>,
    pub(crate) command: Arc<dyn CommandHost>,
    pub(crate) roles: CommandRoles,
    pub(super) arguments: BTreeMap<String, Value>,
    /// The hosts that are to join the cluster.
    pub(super) new_hosts: Vec<NewHost>,
    nodetool_call: NodetoolCall,
    pub(super) host_map: HostMap,
    pub(super) variables: HostVariables,
    /// The files that the command may put on nodes.
    pub(crate) uploads: quorate_runner::Uploads,
    /// The job will need the cluster's lease, as far as the arguments decide that.
    pub(crate) needs_lease: bool,
    /// The job will affect clients, as far as the arguments decide that.
    pub(crate) affects_clients: bool,
    /// The job's class, as far as the arguments decide it.
    pub(crate) consequence: Consequence,
    /// The command's stages, as far as the arguments decide them.
    pub(crate) stages: Vec<Stage>,
    /// The operator's own health checks that apply.
    pub(crate) checks: JobChecks,
    /// The job is only checked, so another job's lease does not refuse it.
    pub(crate) is_dry_run: bool,
    /// The client allows a backup, but not its purge.
    keeps_backups: bool,
}

impl LaunchRequest {
    /// Loads what a spec names, and makes the checks that need no cluster. Those come before any
    /// password prompt and before a topology is read.
    ///
    /// # Errors
    /// Options are invalid or conflict, or a file cannot be read.
    pub(crate) async fn new(session: &Session, mut spec: Spec) -> Result<Self, EngineError> {
        let cluster =
            NamedCluster::selected_by(&session.caller, || Ok(session.home.clone()), &spec)?;
        let command = session.components.load_command(&spec.command, &spec.limits.plugin).await?;
        lifecycle::prepare_creation(session, &mut spec, command.manifest())?;
        if let Some(cluster) = &cluster {
            let exists = |name: &str| session.components.has_command(name);
            cluster.check_argument_tables(command.manifest(), exists)?;
            cluster.apply_to_job(&mut spec, command.manifest())?;
        }
        ringless_jobs::name_hosts(&mut spec, command.manifest());
        spec.validate()?;
        prepare_provider(&session.home, &mut spec)?;
        let caller = &session.caller;
        let given = LoginFlags::from_login(&spec.login);
        let mut request = Self {
            host_map: HostMap::read(caller, &spec.targets, &spec.addressing, given)?,
            variables: HostVariables::read(caller, spec.hosts_variables.as_deref())?,
            seeds: seed_hosts(&spec.targets)?,
            named_hosts: named_hosts(caller, &spec.targets, given)?,
            arguments: command_arguments::parse_command_arguments(command.manifest(), &spec)?,
            new_hosts: Vec::new(),
            nodetool_call: NodetoolCall::default(),
            uploads: quorate_runner::Uploads::default(),
            needs_lease: false,
            affects_clients: false,
            consequence: Consequence::Reads,
            stages: Vec::new(),
            checks: JobChecks::default(),
            is_dry_run: false,
            keeps_backups: caller.keeps_backups(),
            roles: CommandRoles::of(command.manifest()),
            command,
            cluster,
            spec,
        };
        request.uploads =
            upload_arguments::open(request.command.manifest(), &request.spec, &request.arguments)?;
        if matches!(request.spec.site, ExecutionSite::Local { nodetool: true, .. })
            && request.spec.login.sudo.is_some()
        {
            let what = "--sudo has no effect with --local-nodetool: nothing runs on the nodes";
            return Err(EngineError::usage(what));
        }
        request.check_keyspace_flag()?;
        request.new_hosts = parse_new_hosts(request.command.manifest(), &request.arguments)?;
        // The cluster is not known yet.
        let plan = request.plan_command(PlanContext::default()).await?;
        request.stages = request.validate_stages(plan)?;
        let draft = request.draft_policy(session, &request.stages).await?;
        request.needs_lease = draft.needs_lease();
        request.affects_clients = draft.affects_clients();
        request.consequence = request.declared_consequence(session, &draft);
        let (cluster, job) =
            (request.cluster.as_ref(), (&request.spec, request.command.manifest()));
        request.checks =
            Box::pin(JobChecks::for_request(session, cluster, job, request.affects_clients))
                .await?;
        // A saved maintenance window does not delay a question such as `status`.
        if let Some(cluster) = request.cluster.as_ref().filter(|_| draft.affects_clients()) {
            cluster.apply_windows(&mut request.spec)?;
        }
        session.check_windows(&request.spec.order.windows)?;
        request.spec.output_directory.as_deref().map_or(Ok(()), check_output_directory)?;
        // Last, because it may prompt the operator.
        request.nodetool_call =
            nodetool_jmx_options::build_call(caller, &request.spec.nodetool, &request.spec.site)?;
        Ok(request)
    }

    /// Classes the draft. `--impact` lowers the class only of the operator's own commands: a
    /// restart stops its node whatever the flag says.
    fn declared_consequence(&self, session: &Session, draft: &PolicyDraft) -> Consequence {
        let (manifest, mut declared) = (self.command.manifest(), draft.policy.clone());
        if policy::heaviest_impact(manifest, &self.stages) == Impact::Down
            && !session.components.is_user_defined(&manifest.name)
        {
            declared.impact = quorate_schedule::Impact::Down;
        }
        quorate_journal::consequence_of(&self.roles, &self.arguments, &declared)
    }

    /// Returns `true` if the job runs on its new hosts alone, and reads no ring.
    pub(super) fn is_ringless(&self) -> bool {
        self.command.manifest().optional_ring && !self.new_hosts.is_empty() && !self.is_drill()
    }

    /// Returns `true` if the job reads the ring, but runs only on new hosts that never join it.
    pub(super) fn is_drill(&self) -> bool {
        !self.new_hosts.is_empty() && ringless_jobs::is_drill(&self.spec, self.command.manifest())
    }

    /// Refuses `--keyspace` if the operator could mistake it for a limit on the command's work. For
    /// commands without declared roles, such as cstar's scripts, the flag keeps its meaning.
    fn check_keyspace_flag(&self) -> Result<(), EngineError> {
        let Manifest { name, impact, .. } = self.command.manifest();
        let mut own = Vec::from_iter(self.roles.arguments(ArgumentRole::Keyspaces));
        let tables = self.command.manifest().arguments.iter().filter(|flag| takes_tables(flag));
        own.extend(tables.map(|flag| flag.name.as_str()));
        let misleads = self.roles.is_declared
            && !self.spec.guarantee.keyspaces.is_empty()
            && !own.iter().any(|flag| self.spec.arguments.contains_key(*flag))
            && (!own.is_empty() || *impact == Impact::None);
        if !misleads {
            return Ok(());
        }
        let what = format!(
            "--quorum-keyspace (or --keyspace) only limits the quorum check: `{name}` would still \
             work on all keyspaces"
        );
        let mut shown = self.command.manifest().arguments.iter().filter(|flag| !flag.hidden);
        Err(EngineError::usage(what).hint(match shown.find(|flag| own.contains(&&*flag.name)) {
            Some(flag) => format!("use --{} to work on one keyspace", flag.shown_name()),
            None => "remove that flag".into(),
        }))
    }

    /// Returns the lease settings of the request's jobs.
    pub(crate) fn lease_settings(&self) -> LeaseSettings {
        LeaseSettings { dir: self.spec.login.lease_dir.clone(), options: self.spec.lease.clone() }
    }

    /// Returns `true` if clusters run in parallel. If only the manifest asks for that,
    /// `--stop-after` makes them serial, because it cannot count across parallel clusters.
    pub(crate) fn clusters_in_parallel(&self) -> bool {
        let order = &self.spec.order;
        let usual = self.command.manifest().cluster_parallel && order.stop_after.is_none();
        order.clusters_in_parallel.unwrap_or(usual)
    }

    /// Returns the command's name as the operator typed it.
    fn display_name(&self) -> &str {
        match self.spec.site {
            ExecutionSite::Local { .. } => command_arguments::LOCAL_COMMAND_NAME,
            ExecutionSite::Node => &self.command.manifest().name,
        }
    }

    pub(super) async fn draft_policy(
        &self,
        session: &Session,
        stages: &[Stage],
    ) -> Result<PolicyDraft, EngineError> {
        policy::draft_policy(&session.components, &self.spec, self.command.manifest(), stages).await
    }

    /// Refuses an id that another job has.
    pub(crate) async fn check_id_is_free(&self, session: &Session) -> Result<(), EngineError> {
        let Some(id) = self.spec.job.clone().map(JobId) else { return Ok(()) };
        match session.store.contains(&id).await? {
            false => Ok(()),
            true => Err(id_taken_error(&id)),
        }
    }

    /// Opens access to the nodes. May ask for passwords.
    pub(crate) fn open_access(&self, session: &Session) -> Result<ClusterAccess, EngineError> {
        let Spec { login, nodetool, cql, site, .. } = &self.spec;
        let ssh = open_ssh(&session.caller, login, PasswordNeed::IfNamed)?;
        let transport = open_transport(session, &ssh, site)?;
        let asking = QueryOptions { call: &self.nodetool_call, nodetool, cql, place: site };
        fit_to_command(ClusterAccess::new(&session.caller, ssh, transport, asking)?, &*self.command)
    }

    /// Returns a warning if a local command seems to restart nodes and has no gate.
    pub(super) fn restart_warning(&self) -> Option<String> {
        let is_local = matches!(self.spec.site, ExecutionSite::Local { .. });
        (is_local && self.spec.gates.is_empty() && mentions_restart(&self.arguments)).then(|| {
            "the command seems to restart nodes, but quorate will not check that they restarted; \
             add --gate new-process to wait for that"
                .into()
        })
    }

    /// Calls the command's `plan` with the request's arguments.
    pub(crate) async fn plan_command(
        &self,
        context: PlanContext,
    ) -> Result<PlanDocument, EngineError> {
        let context = PlanContext { arguments: self.arguments.clone(), ..context };
        let refused = |refusal| EngineError::plan_refused(self.command.manifest(), refusal);
        let mut plan = self.command.plan(context).await.map_err(refused)?;
        if self.keeps_backups
            && self.roles.has(CommandRole::Backup)
            && let Some(last) = plan.stages.iter().rposition(|stage| !stage.removes_backups)
        {
            plan.stages.truncate(last + 1);
        }
        Ok(plan)
    }

    pub(super) fn validate_stages(&self, plan: PlanDocument) -> Result<Vec<Stage>, EngineError> {
        if plan.stages.iter().any(|it| it.needs_provider) && self.spec.provider.program.is_none() {
            let what = "cannot create or delete machines: the cluster has no provider";
            return Err(EngineError::usage(what).hint("add --provider ec2, nova, netns or PATH"));
        }
        let checked = stage_validation::validate_plan(self.command.manifest(), plan);
        checked.map_err(|what| EngineError::not_started(what).at(self.display_name()))
    }
}

/// Builds the error for a requested id that another job has.
pub(crate) fn id_taken_error(id: &JobId) -> EngineError {
    EngineError::not_started(format!("--enforced-job-id: job {id} already exists"))
        .hint(format!("see `quorate show {id}`; `quorate cleanup-jobs` removes old jobs"))
}

/// Checks that the longest existing part of the path is a directory.
fn check_output_directory(dir: &Path) -> Result<(), EngineError> {
    match dir.ancestors().find(|part| part.exists()) {
        Some(part) if !part.is_dir() => {
            let (dir, part) = (dir.display(), part.display());
            let what = format!("--output-directory {dir}: {part} is not a directory");
            Err(EngineError::usage(what)
                .hint("name a directory; quorate creates it and writes DIR/NODE/{out,err,status}"))
        }
        _ => Ok(()),
    }
}

fn mentions_restart(arguments: &BTreeMap<String, Value>) -> bool {
    let text = |value: &Value| {
        RESTART_WORDS.iter().any(|word| value.as_str().is_some_and(|t| t.contains(word)))
    };
    arguments.values().any(|value| match value {
        Value::Array(words) => words.iter().any(text),
        value => text(value),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn detects_restart_words_in_arguments() {
        let of = |name: &str, value: Value| mentions_restart(&[(name.to_owned(), value)].into());
        assert!(of("argv", serde_json::json!(["ssh", "{}", "sudo reboot"])));
        assert!(of("command", "aws ec2 reboot-instances --instance-ids $(id_of {})".into()));
        assert!(!of("argv", serde_json::json!(["ping", "{}"])));
    }
}
