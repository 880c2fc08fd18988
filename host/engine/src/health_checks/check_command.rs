//! A command that serves as a health check: its loading, its job, and the verdict of that job.
use super::command_words::read_words;
use crate::{
    EngineError, Session,
    clusters::named_cluster::NamedCluster,
    prepare::{
        check_policy::{harmless_stages, plan_context_of, unguarded_policy},
        command_arguments::parse_command_arguments,
    },
};
use quorate_contract::{CommandRole, Impact, Manifest, PlanContext, ReportItem, Stage};
use quorate_journal::{JobCommand, JobDefinition, JobView, JournalEntry, Record};
use quorate_ports::{CheckReport, CommandHost, LogLevel, Outcome};
use quorate_schedule::{CheckValues, CheckVerdict, JobEnd, Transition};
use quorate_spec::{ClusterSelection, CommandRoles, Spec, Targets};
use serde_json::Value;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// The number of problems that a verdict quotes.
const QUOTED_PROBLEMS: usize = 2;

/// A loaded command with its arguments.
#[derive(Clone)]
pub(super) struct CheckCommand {
    pub(super) host: Arc<dyn CommandHost>,
    arguments: BTreeMap<String, Value>,
    /// The manifest with the impact that counts: the operator vouches for their own programs.
    manifest: Manifest,
}

impl CheckCommand {
    /// Loads a command, and gives it the arguments that the cluster saves for it.
    ///
    /// # Errors
    /// The command is unusable or may change something, or its arguments are invalid.
    pub(super) async fn load(
        session: &Session,
        cluster: Option<&NamedCluster>,
        name: &str,
        words: &[String],
    ) -> Result<Self, EngineError> {
        let host = session.components.load_command(name, &[]).await?;
        let (mut manifest, roles) = (host.manifest().clone(), CommandRoles::of(host.manifest()));
        if session.components.is_user_defined(name) {
            manifest.impact = Impact::None;
        } else if !roles.has(CommandRole::HealthCheck) && !roles.has(CommandRole::OnlyReads) {
            return Err(EngineError::usage(format!(
                "`{name}` does not declare that it only reads"
            )));
        }
        let mut spec = Spec::new(name, Targets::default());
        read_words(&manifest, words, &mut spec).map_err(EngineError::usage)?;
        if let Some(cluster) = cluster {
            spec.cluster = Some(ClusterSelection::default());
            cluster.apply_arguments(&mut spec, &manifest)?;
        }
        let command =
            Self { arguments: parse_command_arguments(&manifest, &spec)?, host, manifest };
        command.plan(PlanContext::default()).await?;
        Ok(command)
    }

    async fn plan(&self, context: PlanContext) -> Result<Vec<Stage>, EngineError> {
        let context = PlanContext { arguments: self.arguments.clone(), ..context };
        let plan = self.host.plan(context).await;
        let plan = plan.map_err(|refusal| EngineError::plan_refused(&self.manifest, refusal))?;
        harmless_stages(&self.manifest, plan.stages).map_err(EngineError::usage)
    }

    /// Checks the policies and the grant for this cluster.
    pub(super) fn authorize(&self, session: &Session, cluster: &str) -> Result<(), EngineError> {
        session.components.check_policies(&*self.host, None, cluster)?;
        session.components.authorize_command(&*self.host, &self.arguments, cluster).map(drop)
    }

    /// Makes `job` one of this command, with its stages.
    pub(super) async fn define(
        &self,
        mut job: JobDefinition,
    ) -> Result<JobDefinition, EngineError> {
        let stages = self.plan(plan_context_of(&job)).await?;
        job.command = JobCommand {
            name: self.manifest.name.clone(),
            version: self.manifest.version.clone(),
            digest: self.host.digest().to_owned(),
            stage: stages[0].name.clone(),
            arguments: self.arguments.clone(),
            roles: Some(CommandRoles::of(&self.manifest)),
            reports_backups: Some(false),
            ..job.command
        };
        job.policy = unguarded_policy(stages, &job)?;
        Ok(job)
    }
}

/// Judges a check's job from its first view and its later records. It passes only if it is
/// complete, and has no finding.
pub(super) fn judge(
    mut view: JobView,
    records: &[JournalEntry],
) -> Result<CheckReport, EngineError> {
    let (mut values, mut problems, mut warnings) =
        (CheckValues::new(), Vec::new(), BTreeSet::new());
    for entry in records {
        view.apply(entry)?;
        let of_node = |node, text: &str| format!("{}: {text}", view.key(node));
        if let Record::Step(Transition::Ended { node, outcome }) = &entry.record
            && let Outcome::Failed { message, .. } = outcome
        {
            problems.push(of_node(*node, message));
        }
        if let Record::Step(Transition::TimedOut { node, .. }) = &entry.record {
            problems.push(of_node(*node, "the check did not end in time"));
        }
        if let Record::Log { level: LogLevel::Warn | LogLevel::Error, text, .. } = &entry.record {
            warnings.insert(text.clone());
        }
        let Record::Returned { node, result } = &entry.record else { continue };
        if view.job.stages().len() == 1 {
            values.extend(result.value.clone().map(|value| (*node, value)));
        }
        for item in &result.report {
            if let ReportItem::Finding(text) = item {
                problems.push(text.clone());
            }
        }
    }
    let verdict = match problems.len() {
        0 if view.job.end() == Some(&JobEnd::Completed) => CheckVerdict::Passed(values),
        0 => CheckVerdict::Failed("it did not finish".into()),
        count => {
            problems.sort();
            problems.truncate(QUOTED_PROBLEMS);
            let more = count - problems.len();
            problems.extend((more > 0).then(|| format!("and {more} more")));
            CheckVerdict::Failed(problems.join("; "))
        }
    };
    Ok(CheckReport { verdict, warnings: warnings.into_iter().take(QUOTED_PROBLEMS).collect() })
}
