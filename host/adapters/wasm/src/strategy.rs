//! A loaded strategy.
use crate::{
    cache::{CacheUse, Compiled},
    ended::printable,
    limits::Limits,
    linked::LinkedComponent,
    manifest::Described as _,
    state::{Purpose, State},
    ticker::Ticking,
    v0_1::StrategyPlugin,
};
use quorate_contract::{Proposal, StrategyManifest, StrategyView, wishes};
use quorate_ports::{BoxFuture, CommandError, LogLevel, StrategyAnswer, StrategyHost};
use wasmtime::{Engine, Store};

/// More characters of what a guest says about its refusal aren't kept.
const MESSAGE_CHARS: usize = 4_000;

/// Nodes that a proposal may name beyond those that there are.
const MISTAKES: usize = 100;

/// A component that exports a strategy. Every proposal has an instance of its own, in which clocks
/// stand at 1970 and all chance has one seed: it can hang on nothing but the view.
///
/// What it logs counts against its limits and comes with the answer.
pub struct Strategy {
    component: LinkedComponent<StrategyPlugin>,
    pub(crate) manifest: StrategyManifest,
    pub(crate) digest: String,
    pub(crate) cache: CacheUse,
}

impl Strategy {
    /// Checks and links a component, and asks it for its manifest where that isn't known yet.
    pub(crate) async fn new(
        engine: &Engine,
        compiled: &Compiled<StrategyManifest>,
        limits: Limits,
        name: &str,
    ) -> Result<Self, CommandError> {
        let (component, manifest) = LinkedComponent::link(engine, compiled, limits, name).await?;
        Ok(Self { component, manifest, digest: compiled.digest.clone(), cache: CacheUse::None })
    }

    /// How the cache served when it was loaded.
    pub fn cache(&self) -> &CacheUse {
        &self.cache
    }

    /// The proposal, and what was logged meanwhile.
    async fn proposed(
        &self,
        view: StrategyView,
    ) -> (Result<Proposal, String>, Vec<(LogLevel, String)>) {
        let purpose = Purpose::Sandbox("propose");
        let mut store = self.component.store(purpose);
        let proposal = self.ask(&mut store, view).await;
        (proposal, store.data().log.kept())
    }

    async fn ask(&self, store: &mut Store<State>, view: StrategyView) -> Result<Proposal, String> {
        let targets = view.nodes.len();
        let view = serde_json::to_string(&view).map_err(|error| error.to_string())?;
        let answer = async {
            let answer = self.component.exports.propose(&mut *store, &view).await?;
            let size = answer.as_ref().map_or_else(|refused| refused.message.len(), String::len);
            store.data().fits(size)?;
            Ok(answer)
        };
        let answer = answer.await.map_err(|error| store.data().why_ended(&error))?;
        let text = answer.map_err(|refused| refusal(&refused.message))?;
        let proposal: Proposal = wishes::read(&text).map_err(|error| {
            printable(&format!("its proposal can't be read: {error}"), MESSAGE_CHARS)
        })?;
        check(&proposal, targets)?;
        Ok(proposal)
    }
}

impl StrategyHost for Strategy {
    fn manifest(&self) -> &StrategyManifest {
        &self.manifest
    }

    fn digest(&self) -> &str {
        &self.digest
    }

    fn propose(&self, view: StrategyView) -> BoxFuture<'_, StrategyAnswer> {
        Box::pin(Ticking::new(async move {
            let (proposal, lines) = self.proposed(view).await;
            let proposal = proposal.map_err(|message| CommandError {
                kind: StrategyManifest::KIND,
                command: self.manifest.name.clone(),
                message,
            });
            StrategyAnswer { proposal, lines }
        }))
    }
}

/// Why a component proposed nothing.
fn refusal(why: &str) -> String {
    match why.trim() {
        "" => "it proposes nothing and doesn't say why".into(),
        why => printable(why, MESSAGE_CHARS),
    }
}

/// Refuses what could never be carried out, whatever the nodes are, and what names far more nodes
/// than there are: a job tells of each that it can't use.
fn check(proposal: &Proposal, targets: usize) -> Result<(), String> {
    let named: usize = proposal.groups.iter().map(|group| group.nodes.len()).sum();
    if named > targets + MISTAKES {
        return Err(format!("its proposal names {named} nodes, and the job has {targets}"));
    }
    match proposal.groups.iter().position(|group| group.max_out == Some(0)) {
        Some(place) => Err(format!(
            "its proposal is wrong: max-out of group {} is 0, so none of its nodes could start",
            place + 1
        )),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_is_told_in_one_printable_text() {
        assert_eq!(refusal(" no node \u{1b}[2J"), "no node \u{fffd}[2J");
        assert_eq!(refusal(" "), "it proposes nothing and doesn't say why");
    }
}
