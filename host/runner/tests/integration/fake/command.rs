//! The port `CommandHost`: a command that is a closure.
use quorate_contract::{Impact, Manifest, PlanContext, PlanDocument};
use quorate_ports::{
    ActionKind, ActionRequest, BoxFuture, CommandError, CommandHost, HostCalls, OnLost, Outcome,
    RunInput,
};
use std::sync::Arc;

type Run = dyn Fn(RunInput, Arc<dyn HostCalls>) -> BoxFuture<'static, Outcome> + Send + Sync;

pub struct FakeCommand {
    manifest: Manifest,
    run: Box<Run>,
}

impl CommandHost for FakeCommand {
    fn manifest(&self) -> &Manifest {
        &self.manifest
    }

    fn digest(&self) -> &str {
        "00"
    }

    fn plan(&self, _: PlanContext) -> BoxFuture<'_, Result<PlanDocument, CommandError>> {
        Box::pin(async { Ok(PlanDocument::default()) })
    }

    fn run(&self, input: RunInput, effects: Arc<dyn HostCalls>) -> BoxFuture<'_, Outcome> {
        (self.run)(input, effects)
    }
}

pub fn command(
    run: impl Fn(RunInput, Arc<dyn HostCalls>) -> BoxFuture<'static, Outcome> + Send + Sync + 'static,
) -> Arc<dyn CommandHost> {
    let manifest = Manifest {
        name: "fake".into(),
        version: "1".into(),
        summary: String::new(),
        arguments: Vec::new(),
        strategy: None,
        cluster_parallel: false,
        dc_parallel: false,
        impact: Impact::Down,
        gates: Vec::new(),
        programs: Vec::new(),
        variables: Vec::new(),
        minimum_host: None,
        cluster_change: None,
        optional_cql: false,
        optional_ring: false,
        roles: None,
        heal_through: None,
        dry_run_stages: Vec::new(),
        settings: Vec::new(),
        help: Default::default(),
        no_canary: None,
        report: false,
        permissions: Vec::new(),
        lighter_stages: Vec::new(),
        nodetool_commands: Vec::new(),
        tables: Vec::new(),
        writable_tables: Vec::new(),
        directories: Vec::new(),
        writable_directories: Vec::new(),
        beans: Vec::new(),
        jmx_operations: Vec::new(),
        writable_attributes: Vec::new(),
        saved_settings: Vec::new(),
    };
    Arc::new(FakeCommand { manifest, run: Box::new(run) })
}

/// Returns a shell action with these words.
pub fn shell(words: &[&str]) -> ActionRequest {
    ActionRequest {
        secrets: Default::default(),
        block: None,
        kind: ActionKind::Shell(words.iter().map(|word| (*word).to_owned()).collect()),
        stdin: Vec::new(),
        env: Vec::new(),
        timeout_ms: None,
        on_lost: OnLost::Fail,
        internal: false,
    }
}

/// Returns a command that runs `true` once and reports its exit status or error.
pub fn run_true_once() -> Arc<dyn CommandHost> {
    command(|_, effects| {
        Box::pin(async move {
            match effects.run_action(shell(&["true"])).await {
                Ok(outcome) => Outcome::Done(outcome.exit.to_string()),
                Err(error) => Outcome::failed("act", error.to_string()),
            }
        })
    })
}
