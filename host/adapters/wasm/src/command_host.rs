//! [`WasmCommand`]: a loaded command component, which implements [`CommandHost`].
use crate::{
    action_permissions::Permissions,
    blocks::{BlockState, RunBlocks, manifest_rules},
    call_relay::CallRelay,
    compile_cache::CacheUse,
    epoch_ticker::WithTicks,
    failure_extra::{CommandFailure, MAX_MESSAGE_CHARS},
    guest_error::{self, printable},
    guest_limits::GuestLimits,
    guest_state::GuestPurpose,
    import_capabilities::Capability,
    linked_component::{LinkedComponent, LoadedComponent},
    manifest_parser::ComponentManifest as _,
    own_dry_run::is_own_dry_run,
    result_notes::parse_notes,
    v0_1::{CommandPlugin, GuestRefusal},
};
use quorate_contract::{
    self as contract, Manifest, PlanContext, PlanDocument, ResultBuffer, RunResult, wishes,
};
use quorate_ports::{
    BoxFuture, CommandError, CommandHost, FailureAdvice, HostCalls, Outcome, RunInput,
};
use std::sync::Arc;

/// A component that exports a command. Its runs are independent of each other, and their number is
/// unlimited.
pub struct WasmCommand {
    component: LinkedComponent<CommandPlugin>,
    capabilities: Vec<Capability>,
    permissions: Permissions,
    manifest: Manifest,
    digest: String,
    cache_use: CacheUse,
}

impl WasmCommand {
    /// Creates a command with its own limits and permissions.
    pub(crate) fn new(
        loaded: &LoadedComponent<CommandPlugin, Manifest>,
        limits: GuestLimits,
        permissions: Permissions,
        cache_use: CacheUse,
    ) -> Result<Self, CommandError> {
        let capabilities = loaded.linked.imports.capabilities();
        let manifest = manifest_rules::complete(loaded.manifest.clone(), &capabilities);
        let manifest = manifest.map_err(|problem| CommandError {
            kind: Manifest::KIND,
            command: loaded.manifest.name.clone(),
            message: format!("invalid manifest: {problem}"),
            argument: None,
        })?;
        Ok(Self {
            component: loaded.linked.with_limits(limits),
            capabilities,
            permissions,
            manifest,
            digest: loaded.digest.clone(),
            cache_use,
        })
    }

    /// Returns the capabilities that it imports, beyond what every command may do.
    pub fn capabilities(&self) -> &[Capability] {
        &self.capabilities
    }

    /// Returns the role that the cache played in loading it.
    pub fn cache_use(&self) -> &CacheUse {
        &self.cache_use
    }

    /// Returns the name used for it in messages about a run.
    fn label(&self) -> String {
        format!("{} {}", Manifest::KIND, self.manifest.name)
    }

    async fn call_plan(&self, context: PlanContext) -> Result<PlanDocument, CommandError> {
        let fail = |message: String| CommandError {
            kind: Manifest::KIND,
            command: self.manifest.name.clone(),
            message,
            argument: None,
        };
        let refuse = |message: &str, extra: &str| {
            let failure = CommandFailure::parse(message, extra, &self.manifest, &[]);
            CommandError { argument: failure.argument, ..fail(failure.message) }
        };
        if let Err(failure) =
            BlockState::new(&self.manifest, &self.capabilities, &context.arguments)
        {
            return Err(refuse(&failure.message, &serde_json::json!(failure.extra).to_string()));
        }
        let context = serde_json::to_string(&context).map_err(|error| fail(error.to_string()))?;
        let mut store = self.component.store(GuestPurpose::Sandbox("plan"));
        let answer = async {
            let answer = self.component.exports.plan(&mut store, &context).await?;
            store.data().check_size(answer.as_ref().map_or(0, String::len))?;
            Ok(answer)
        };
        let answer = answer.await.map_err(|error| fail(store.data().describe_failure(&error)))?;
        let text = answer.map_err(|refused| refuse(&refused.message, &refused.extra))?;
        wishes::read(&text).map_err(|error| {
            fail(printable(&format!("it returned an invalid plan: {error}"), MAX_MESSAGE_CHARS))
        })
    }

    async fn call_run(&self, input: RunInput, calls: Arc<dyn HostCalls>) -> Outcome {
        let blocks = match RunBlocks::new(&self.manifest, &self.capabilities, &input) {
            Ok(blocks) => blocks,
            Err(failure) => return Outcome::failed(failure.code, failure.message),
        };
        let RunInput { counts_as_out: _, seed, now_ms, node, context } = input;
        // Only a stage with `once` gets more room, since the runs of another stage would add up.
        let value_bytes = context.targets.as_ref().map_or(0, |_| calls.job_values().size_bytes());
        let limits = self.component.limits.with_room_for_values(value_bytes);
        let limits = limits.with_room_for_targets(context.targets.as_ref().map_or(0, Vec::len));
        let budget = usize::try_from(limits.value_bytes).unwrap_or(usize::MAX);
        let buffer = ResultBuffer::new(context.target_count).with_value_budget(budget);
        let is_dry_run_stage = self.manifest.dry_run_stages.contains(&context.stage);
        let is_own_dry_run = is_own_dry_run(&self.manifest, &context.arguments);
        let rules = self.permissions.rules(&self.manifest, &context.arguments);
        let documents = serde_json::to_string(&node)
            .and_then(|node| Ok((node, serde_json::to_string(&context)?)));
        let (node, context) = match documents {
            Ok(documents) => documents,
            Err(error) => {
                let message = format!("cannot encode the node's data as JSON: {error}");
                return Outcome::failed("plugin", message);
            }
        };
        let purpose = GuestPurpose::Run { seed, now_ms, rules, calls: calls.clone() };
        let mut store = self.component.store_with_limits(purpose, limits);
        store.data_mut().blocks = blocks;
        store.data_mut().result = buffer;
        store.data_mut().is_dry_run_stage = is_dry_run_stage;
        store.data_mut().is_own_dry_run = is_own_dry_run;
        store.data_mut().gets_output_start = !self.manifest.jmx_operations.is_empty();
        let end = self.component.exports.run(&mut store, &node, &context).await;
        store.data().log.finish();
        let blocks = store.data_mut().blocks.take();
        let has_unwritten_edits = blocks.as_deref().is_some_and(RunBlocks::has_unwritten_edits);
        if blocks.is_some_and(|blocks| blocks.has_left_node_stopped(&self.capabilities)) {
            let text = "the plugin has stopped Cassandra on this node, and has not started it";
            calls.log(quorate_ports::LogLevel::Warn, text.into());
        }
        let result = std::mem::take(&mut store.data_mut().result).finish();
        if result != RunResult::default() {
            calls.set_result(result);
        }
        match end {
            Ok(Ok(_)) if has_unwritten_edits => Outcome::failed(
                "plugin",
                "no setting was changed: after an edit, the plugin must stop and start Cassandra",
            ),
            Ok(Ok(text)) => {
                let notes = parse_notes(&text, &self.manifest.arguments);
                if !notes.is_empty()
                    && let Err(error) = calls.record_notes(notes).await
                {
                    return Outcome::failed("journal", error.to_string());
                }
                parse_outcome(&text)
            }
            Ok(Err(GuestRefusal { code, message, extra })) => {
                let code = match code.trim() {
                    "" => "failed".to_owned(),
                    code => printable(code, 40),
                };
                let CommandFailure { message, remedy, argument } = CommandFailure::parse(
                    &message,
                    &extra,
                    &self.manifest,
                    &store.data().action_flags,
                );
                let advice = FailureAdvice { remedy, argument: argument.map(|fault| fault.name) };
                Outcome::Failed { code, message, advice }
            }
            Err(error) => {
                let (code, mut message) =
                    guest_error::describe_failure(&error, &self.label(), &limits);
                if code == "trap" {
                    message = store.data().log.with_last_warning(message);
                }
                Outcome::failed(code, message)
            }
        }
    }
}

impl CommandHost for WasmCommand {
    fn uses_nodetool(&self) -> bool {
        let capabilities = [Capability::Nodetool, Capability::Service];
        capabilities.iter().any(|capability| self.capabilities.contains(capability))
    }

    fn uses_cql(&self) -> bool {
        let capabilities = [Capability::Cql, Capability::CqlChange, Capability::SettingsSave];
        capabilities.iter().any(|capability| self.capabilities.contains(capability))
    }

    fn manifest(&self) -> &Manifest {
        &self.manifest
    }

    fn digest(&self) -> &str {
        &self.digest
    }

    fn plan(&self, context: PlanContext) -> BoxFuture<'_, Result<PlanDocument, CommandError>> {
        Box::pin(WithTicks::new(self.call_plan(context)))
    }

    fn run(&self, input: RunInput, calls: Arc<dyn HostCalls>) -> BoxFuture<'_, Outcome> {
        let relay = CallRelay::new(calls);
        let guest = WithTicks::new(self.call_run(input, relay.clone()));
        Box::pin(async move { relay.drive(guest).await })
    }
}

/// Parses the outcome of a run that ended without an error.
fn parse_outcome(text: &str) -> Outcome {
    match serde_json::from_str(text) {
        Ok(contract::Outcome::Done(summary)) => {
            Outcome::Done(printable(&summary, MAX_MESSAGE_CHARS))
        }
        Ok(contract::Outcome::Skipped(reason)) => {
            Outcome::Skipped(printable(&reason, MAX_MESSAGE_CHARS))
        }
        Err(error) => {
            let message = format!("the plugin returned an invalid result: {error}");
            Outcome::failed("plugin", printable(&message, MAX_MESSAGE_CHARS))
        }
    }
}
