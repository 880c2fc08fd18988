//! [`WasmCommand`]: a loaded command component, which implements [`CommandHost`].
use crate::{
    action_permissions::Permissions,
    call_relay::CallRelay,
    compile_cache::CacheUse,
    epoch_ticker::WithTicks,
    guest_error::{self, printable},
    guest_limits::GuestLimits,
    guest_state::GuestPurpose,
    import_capabilities::Capability,
    linked_component::{LinkedComponent, LoadedComponent},
    manifest_parser::ComponentManifest as _,
    result_notes::parse_notes,
    v0_1::{CommandPlugin, GuestRefusal},
};
use quorate_contract::{self as contract, Manifest, PlanContext, PlanDocument, wishes};
use quorate_ports::{BoxFuture, CommandError, CommandHost, HostCalls, Outcome, RunInput};
use std::sync::Arc;

/// The maximum length of a guest's final message. The rest is dropped.
const MAX_MESSAGE_CHARS: usize = 4_000;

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
    ) -> Self {
        Self {
            component: loaded.linked.with_limits(limits),
            capabilities: loaded.linked.imports.capabilities(),
            permissions,
            manifest: loaded.manifest.clone(),
            digest: loaded.digest.clone(),
            cache_use,
        }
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

    async fn call_plan(&self, context: PlanContext) -> Result<PlanDocument, String> {
        let context = serde_json::to_string(&context).map_err(|error| error.to_string())?;
        let mut store = self.component.store(GuestPurpose::Sandbox("plan"));
        let answer = async {
            let answer = self.component.exports.plan(&mut store, &context).await?;
            store.data().check_size(answer.as_ref().map_or(0, String::len))?;
            Ok(answer)
        };
        let answer = answer.await.map_err(|error| store.data().describe_failure(&error))?;
        let text = answer.map_err(|refused| printable(&refused.message, MAX_MESSAGE_CHARS))?;
        wishes::read(&text).map_err(|error| {
            printable(&format!("it returned an invalid plan: {error}"), MAX_MESSAGE_CHARS)
        })
    }

    async fn call_run(&self, input: RunInput, calls: Arc<dyn HostCalls>) -> Outcome {
        let RunInput { seed, now_ms, node, context } = input;
        let rules = self.permissions.rules(&self.manifest, &context.arguments);
        let documents = serde_json::to_string(&node)
            .and_then(|node| Ok((node, serde_json::to_string(&context)?)));
        let (node, context) = match documents {
            Ok(documents) => documents,
            Err(error) => {
                let message = format!("cannot encode the node's data as JSON: {error}");
                return Outcome::Failed { code: "plugin".into(), message };
            }
        };
        let purpose = GuestPurpose::Run { seed, now_ms, rules, calls: calls.clone() };
        let mut store = self.component.store(purpose);
        let end = self.component.exports.run(&mut store, &node, &context).await;
        store.data().log.finish();
        match end {
            Ok(Ok(text)) => {
                let notes = parse_notes(&text);
                if !notes.is_empty()
                    && let Err(error) = calls.record_notes(notes).await
                {
                    return Outcome::Failed { code: "journal".into(), message: error.to_string() };
                }
                parse_outcome(&text)
            }
            Ok(Err(GuestRefusal { code, message })) => {
                let code = match code.trim() {
                    "" => "failed".to_owned(),
                    code => printable(code, 40),
                };
                Outcome::Failed { code, message: printable(&message, MAX_MESSAGE_CHARS) }
            }
            Err(error) => {
                let (code, mut message) =
                    guest_error::describe_failure(&error, &self.label(), &self.component.limits);
                if code == "trap" {
                    message = store.data().log.with_last_warning(message);
                }
                Outcome::Failed { code: code.into(), message }
            }
        }
    }
}

impl CommandHost for WasmCommand {
    fn uses_cql(&self) -> bool {
        [Capability::Cql, Capability::CqlChange].iter().any(|it| self.capabilities.contains(it))
    }

    fn manifest(&self) -> &Manifest {
        &self.manifest
    }

    fn digest(&self) -> &str {
        &self.digest
    }

    fn plan(&self, context: PlanContext) -> BoxFuture<'_, Result<PlanDocument, CommandError>> {
        Box::pin(WithTicks::new(async move {
            let planned = self.call_plan(context).await;
            planned.map_err(|message| CommandError {
                kind: Manifest::KIND,
                command: self.manifest.name.clone(),
                message,
            })
        }))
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
            Outcome::Failed {
                code: "plugin".into(),
                message: printable(&message, MAX_MESSAGE_CHARS),
            }
        }
    }
}
