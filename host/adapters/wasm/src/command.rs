//! A loaded command.
use crate::{
    cache::{CacheUse, Compiled},
    capability::Capability,
    ended::{self, printable},
    limits::Limits,
    linked::LinkedComponent,
    manifest::Described as _,
    permissions::Permissions,
    state::Purpose,
    ticker::Ticking,
    v0_1::{CommandPlugin, Refused},
};
use quorate_contract::{self as contract, Manifest, PlanContext, PlanDocument, wishes};
use quorate_ports::{BoxFuture, CommandError, CommandHost, HostCalls, Outcome, RunInput};
use std::sync::Arc;
use wasmtime::Engine;

/// More characters of what a guest says about its end aren't kept.
const MESSAGE_CHARS: usize = 4_000;

/// A component that exports a command. Runs are independent of each other and may be as many as
/// wanted.
pub struct Command {
    component: LinkedComponent<CommandPlugin>,
    capabilities: Vec<Capability>,
    permissions: Permissions,
    pub(crate) manifest: Manifest,
    pub(crate) digest: String,
    pub(crate) cache: CacheUse,
}

impl Command {
    /// Checks and links a component, and asks it for its manifest where that isn't known yet.
    pub(crate) async fn new(
        engine: &Engine,
        compiled: &Compiled<Manifest>,
        limits: Limits,
        permissions: Permissions,
        name: &str,
    ) -> Result<Self, CommandError> {
        let (component, manifest) = LinkedComponent::link(engine, compiled, limits, name).await?;
        Ok(Self {
            capabilities: component.imports.capabilities(),
            permissions,
            component,
            manifest,
            digest: compiled.digest.clone(),
            cache: CacheUse::None,
        })
    }

    /// What it may do beyond what every command may: what it imports.
    pub fn capabilities(&self) -> &[Capability] {
        &self.capabilities
    }

    /// How the cache served when it was loaded.
    pub fn cache(&self) -> &CacheUse {
        &self.cache
    }

    /// As messages about a run call it.
    fn who(&self) -> String {
        format!("{} {}", Manifest::KIND, self.manifest.name)
    }

    async fn planned(&self, context: PlanContext) -> Result<PlanDocument, String> {
        let context = serde_json::to_string(&context).map_err(|error| error.to_string())?;
        let mut store = self.component.store(Purpose::Sandbox("plan"));
        let answer = async {
            let answer = self.component.exports.plan(&mut store, &context).await?;
            store.data().fits(answer.as_ref().map_or(0, String::len))?;
            Ok(answer)
        };
        let answer = answer.await.map_err(|error| store.data().why_ended(&error))?;
        let text = answer.map_err(|refused| printable(&refused.message, MESSAGE_CHARS))?;
        wishes::read(&text)
            .map_err(|error| printable(&format!("its plan can't be read: {error}"), MESSAGE_CHARS))
    }

    async fn ran(&self, input: RunInput, calls: Arc<dyn HostCalls>) -> Outcome {
        let RunInput { seed, now_ms, node, context } = input;
        let rules = self.permissions.rules(&self.manifest, &context.arguments);
        let documents = serde_json::to_string(&node)
            .and_then(|node| Ok((node, serde_json::to_string(&context)?)));
        let (node, context) = match documents {
            Ok(documents) => documents,
            Err(error) => {
                let message = format!("the node's facts can't be written as JSON: {error}");
                return Outcome::Failed { code: "plugin".into(), message };
            }
        };
        let purpose = Purpose::Run { seed, now_ms, rules, calls };
        let mut store = self.component.store(purpose);
        let end = self.component.exports.run(&mut store, &node, &context).await;
        store.data().log.finish();
        match end {
            Ok(Ok(text)) => outcome(&text),
            Ok(Err(Refused { code, message })) => {
                let code = match code.trim() {
                    "" => "failed".to_owned(),
                    code => printable(code, 40),
                };
                Outcome::Failed { code, message: printable(&message, MESSAGE_CHARS) }
            }
            Err(error) => {
                let (code, mut message) =
                    ended::describe(&error, &self.who(), &self.component.limits);
                if code == "trap" {
                    message = store.data().log.with_last_words(message);
                }
                Outcome::Failed { code: code.into(), message }
            }
        }
    }
}

impl CommandHost for Command {
    fn manifest(&self) -> &Manifest {
        &self.manifest
    }

    fn digest(&self) -> &str {
        &self.digest
    }

    fn plan(&self, context: PlanContext) -> BoxFuture<'_, Result<PlanDocument, CommandError>> {
        Box::pin(Ticking::new(async move {
            let planned = self.planned(context).await;
            planned.map_err(|message| CommandError {
                kind: Manifest::KIND,
                command: self.manifest.name.clone(),
                message,
            })
        }))
    }

    fn run(&self, input: RunInput, calls: Arc<dyn HostCalls>) -> BoxFuture<'_, Outcome> {
        Box::pin(Ticking::new(self.ran(input, calls)))
    }
}

/// How a guest says that its run ended well.
fn outcome(text: &str) -> Outcome {
    match serde_json::from_str(text) {
        Ok(contract::Outcome::Done(what)) => Outcome::Done(printable(&what, MESSAGE_CHARS)),
        Ok(contract::Outcome::Skipped(why)) => Outcome::Skipped(printable(&why, MESSAGE_CHARS)),
        Err(error) => {
            let message = format!("its run ended with what is no outcome: {error}");
            Outcome::Failed { code: "plugin".into(), message: printable(&message, MESSAGE_CHARS) }
        }
    }
}
