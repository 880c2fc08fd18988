//! The host's side of a component's calls on one node: actions, waits and questions to the job.
//!
//! [`NodeCalls`] wires the parts of a run together and passes each call to one of them. Begin with
//! `state`, which has the states of a run and of an action.
//!
//! | part | job |
//! | --- | --- |
//! | `actions` | journals an action, sends it at most once, and journals its end |
//! | `builder` | makes an action of the component's request |
//! | `way`, `outage` | decide whether an action may be sent now, and hold the run until then |
//! | `handed_on`, `endings` | track and terminate actions that may still run |
//! | `conditions` | waits, and fresh facts of a node |
//! | `claims` | ranges, claims on replicas, tunables |
//! | `access` | reaches the node |
//! | `call_log` | numbers the calls and journals their answers |
//! | `link` | messages to the driver, and its news for the run |
mod access;
mod actions;
mod builder;
mod call_log;
mod claims;
mod conditions;
mod copies;
mod digest;
mod endings;
pub(crate) mod files;
mod handed_on;
mod link;
mod outage;
mod program;
mod reboot;
mod settings;
mod state;
mod way;

pub(crate) use access::NodeAccess;
pub(crate) use actions::{Forgets, LAST_WORD};
pub(crate) use builder::ActionBuilder;
pub(crate) use call_log::log;
pub(crate) use handed_on::HandedOn;
pub(crate) use link::{DriverLink, Note};
pub(crate) use settings::RunSettings;
pub(crate) use state::RunState;

use crate::{
    clock_wait::until, journal::Journal, ranges::Ranges, readings::Readings, uploads::Uploads,
};
use actions::ActionRunner;
use call_log::CallLog;
use claims::ReplicaClaims;
use conditions::ConditionWaiter;
use endings::ActionTerminator;
use outage::OutageHold;
use quorate_contract::{Condition, NodeFacts, WaitResult};
use quorate_journal::{Answer, JobCall, LogLevel, Record, Request};
use quorate_ports::{ActionOutcome, BoxFuture, CallError, HostCalls, Part, Work};
use quorate_ring::NodeId;
use serde_json::Value;
use std::sync::Arc;
use way::AdmissionControl;

/// A sleep of so many milliseconds is on disk before it begins: whoever repeats the run sleeps the
/// rest.
const LONG_SLEEP_MS: u64 = 1_000;

/// The resources of the job that outlive a run.
pub(crate) struct JobResources {
    pub(crate) journal: Journal,
    pub(crate) ranges: Arc<Ranges>,
    /// Present in a stage with claims.
    pub(crate) readings: Option<Arc<Readings>>,
    pub(crate) uploads: Uploads,
    pub(crate) forgets: Forgets,
    pub(crate) handed_on: Arc<HandedOn>,
}

/// The live calls of one run. Dropping it ends the run's claim on replicas.
pub(crate) struct NodeCalls {
    pub(crate) state: Arc<RunState>,
    pub(crate) access: Arc<NodeAccess>,
    pub(crate) link: DriverLink,
    pub(crate) log: Arc<CallLog>,
    pub(crate) actions: ActionRunner,
    pub(crate) claims: Arc<ReplicaClaims>,
    conditions: ConditionWaiter,
}

fn other(code: &str, message: String) -> CallError {
    CallError::Other { code: code.into(), message }
}

fn stopped() -> CallError {
    other("stopped", "the job, or the time of its node, is over".into())
}

/// Returns the value. After an error the job has ended, so this waits until the run is cancelled.
async fn or_end<T>(value: Result<T, CallError>) -> T {
    match value {
        Ok(value) => value,
        Err(_) => std::future::pending().await,
    }
}

impl NodeCalls {
    pub(crate) fn new(
        access: NodeAccess,
        link: DriverLink,
        settings: RunSettings,
        builder: ActionBuilder,
        job: JobResources,
    ) -> Self {
        let JobResources { journal, ranges, readings, uploads, forgets, handed_on } = job;
        let (state, access, settings) =
            (access.state.clone(), Arc::new(access), Arc::new(settings));
        let log = Arc::new(CallLog::new(access.node, journal, link.clone()));
        let claims = Arc::new(ReplicaClaims {
            state: state.clone(),
            access: access.clone(),
            link: link.clone(),
            log: log.clone(),
            settings: settings.clone(),
            ranges,
            readings,
            claim: Default::default(),
        });
        let conditions = ConditionWaiter::new(
            access.clone(),
            link.clone(),
            settings.clone(),
            &builder.variables,
        );
        let hold = OutageHold {
            state: state.clone(),
            access: access.clone(),
            link: link.clone(),
            log: log.clone(),
        };
        let admission = AdmissionControl {
            state: state.clone(),
            access: access.clone(),
            link: link.clone(),
            settings,
            claims: claims.clone(),
            handed_on: handed_on.clone(),
            hold,
        };
        let terminator = ActionTerminator {
            access: access.clone(),
            log: log.clone(),
            handed_on: handed_on.clone(),
        };
        let actions = ActionRunner {
            state: state.clone(),
            access: access.clone(),
            link: link.clone(),
            log: log.clone(),
            builder,
            admission,
            terminator,
            claims: claims.clone(),
            handed_on,
            uploads,
            forgets,
        };
        Self { state, access, link, log, actions, claims, conditions }
    }

    /// Terminates what still runs of a killed command. See [`ActionTerminator::kill`].
    pub(crate) async fn kill(&self) -> Result<&'static str, CallError> {
        self.state.touch();
        self.actions.terminator.kill(self.actions.admission.settings.observes).await
    }

    /// Sleeps until this moment, in milliseconds since 1970, and no longer than so many.
    pub(crate) async fn sleep_rest(&self, end: u64, most: u64) {
        let clock = &*self.access.clock;
        until(clock, end.min(clock.now().saturating_add(most))).await;
    }
}

impl HostCalls for NodeCalls {
    fn act(&self, work: Work) -> BoxFuture<'_, Result<ActionOutcome, CallError>> {
        Box::pin(self.actions.run(work, Vec::new(), None))
    }

    fn wait(
        &self,
        condition: Condition,
        timeout_ms: Option<u64>,
    ) -> BoxFuture<'_, Result<WaitResult, CallError>> {
        Box::pin(async move {
            let result = self.conditions.wait(&condition, timeout_ms).await;
            self.log
                .tell(Request::Wait { condition, timeout_ms }, Answer::Wait(result.clone()))
                .await?;
            result
        })
    }

    fn refresh(&self, node: String) -> BoxFuture<'_, Result<NodeFacts, CallError>> {
        Box::pin(async move {
            let targets = self.access.whereabouts.targets();
            let result = match targets.iter().position(|target| target.key.0 == node) {
                Some(place) => self.conditions.read_facts(NodeId(place as u32)).await,
                None => Err(CallError::Invalid(format!("{node} isn't a node of this cluster"))),
            };
            self.log.tell(Request::Refresh(node), Answer::Refresh(result.clone())).await?;
            result
        })
    }

    fn topology(&self) -> BoxFuture<'_, Result<quorate_contract::Topology, CallError>> {
        let (cluster, nodes) =
            (self.actions.builder.cluster_name.clone(), self.access.whereabouts.facts().to_vec());
        Box::pin(async move {
            let result = Ok(quorate_contract::Topology { cluster, nodes });
            self.log.tell(Request::Topology, Answer::Topology(result.clone())).await?;
            result
        })
    }

    fn ask_job(&self, call: JobCall) -> BoxFuture<'_, Result<Value, CallError>> {
        Box::pin(self.claims.answer_job_call(call))
    }

    fn sleep(&self, duration_ms: u64) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let end = self.access.clock.now().saturating_add(duration_ms);
            let mut told = self.log.tell(Request::Sleep(duration_ms), Answer::Sleep(end)).await;
            if told.is_ok() && duration_ms >= LONG_SLEEP_MS {
                told = self.log.write(Vec::new()).await;
            }
            or_end(told).await;
            self.sleep_rest(end, duration_ms).await;
        })
    }

    fn now(&self) -> BoxFuture<'_, u64> {
        Box::pin(async {
            let now = self.access.clock.now();
            or_end(self.log.tell(Request::Now, Answer::Now(now)).await).await;
            now
        })
    }

    fn refused(&self, _call: &str) -> Option<CallError> {
        None
    }

    fn refuse(&self, call: &str, why: CallError) -> BoxFuture<'_, Result<(), CallError>> {
        let request = Request::Refused(call.to_owned());
        Box::pin(self.log.tell(request, Answer::Refused(why)))
    }

    fn log(&self, level: LogLevel, text: String) {
        self.log.message(level, text);
    }

    fn progress(&self, text: String, part: Option<Part>) {
        self.log.journal.write_later(Record::Progress { node: self.access.node, text, part });
    }

    fn is_repeating(&self) -> bool {
        false
    }
}
