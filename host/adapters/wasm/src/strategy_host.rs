//! [`WasmStrategy`]: a loaded strategy component, which implements [`StrategyHost`].
use crate::{
    compile_cache::CacheUse,
    epoch_ticker::WithTicks,
    guest_error::printable,
    guest_limits::GuestLimits,
    guest_state::{GuestPurpose, GuestState},
    linked_component::{LinkedComponent, LoadedComponent},
    manifest_parser::ComponentManifest as _,
    v0_1::StrategyPlugin,
};
use quorate_contract::{
    Proposal,
    latest::{StrategyManifest, StrategyView},
    wishes,
};
use quorate_ports::{BoxFuture, CommandError, LogLevel, StrategyHost, StrategyResponse};
use wasmtime::Store;

/// The maximum length of a guest's refusal. The rest is dropped.
const MAX_MESSAGE_CHARS: usize = 4_000;

/// How many more nodes a proposal may name than the job has.
const MAX_EXTRA_NODES: usize = 100;

/// A component that exports a strategy. Every proposal has its own instance, with clocks fixed at
/// 1970 and a fixed random seed, so it depends only on the view.
///
/// Its log lines count against its limits and are returned with the response.
pub struct WasmStrategy {
    component: LinkedComponent<StrategyPlugin>,
    manifest: StrategyManifest,
    digest: String,
    cache_use: CacheUse,
}

impl WasmStrategy {
    /// Creates a strategy with its own limits.
    pub(crate) fn new(
        loaded: &LoadedComponent<StrategyPlugin, StrategyManifest>,
        limits: GuestLimits,
        cache_use: CacheUse,
    ) -> Self {
        let (manifest, digest) = (loaded.manifest.clone(), loaded.digest.clone());
        Self { component: loaded.linked.with_limits(limits), manifest, digest, cache_use }
    }

    /// Returns the role that the cache played in loading it.
    pub fn cache_use(&self) -> &CacheUse {
        &self.cache_use
    }

    /// The proposal, and what was logged meanwhile.
    async fn propose_with_log(
        &self,
        view: StrategyView,
    ) -> (Result<Proposal, String>, Vec<(LogLevel, String)>) {
        let purpose = GuestPurpose::Sandbox("propose");
        let mut store = self.component.store(purpose);
        let proposal = self.call_propose(&mut store, view).await;
        (proposal, store.data().log.take_buffered())
    }

    async fn call_propose(
        &self,
        store: &mut Store<GuestState>,
        view: StrategyView,
    ) -> Result<Proposal, String> {
        let targets = view.nodes.len();
        let view = serde_json::to_string(&view).map_err(|error| error.to_string())?;
        let answer = async {
            let answer = self.component.exports.propose(&mut *store, &view).await?;
            let size = answer.as_ref().map_or_else(|refused| refused.message.len(), String::len);
            store.data().check_size(size)?;
            Ok(answer)
        };
        let answer = answer.await.map_err(|error| store.data().describe_failure(&error))?;
        let text = answer.map_err(|refused| refusal_text(&refused.message))?;
        let proposal: Proposal = wishes::read(&text).map_err(|error| {
            printable(&format!("it returned an invalid proposal: {error}"), MAX_MESSAGE_CHARS)
        })?;
        check_proposal(&proposal, targets)?;
        Ok(proposal)
    }
}

impl StrategyHost for WasmStrategy {
    fn manifest(&self) -> &StrategyManifest {
        &self.manifest
    }

    fn digest(&self) -> &str {
        &self.digest
    }

    fn propose(&self, view: StrategyView) -> BoxFuture<'_, StrategyResponse> {
        Box::pin(WithTicks::new(async move {
            let (proposal, lines) = self.propose_with_log(view).await;
            let proposal = proposal.map_err(|message| CommandError {
                kind: StrategyManifest::KIND,
                command: self.manifest.name.clone(),
                message,
                argument: None,
            });
            StrategyResponse { proposal, lines }
        }))
    }
}

/// Why a component proposed nothing.
fn refusal_text(reason: &str) -> String {
    match reason.trim() {
        "" => "it proposed no order and gave no reason".into(),
        reason => printable(reason, MAX_MESSAGE_CHARS),
    }
}

/// Rejects a proposal that no set of nodes could carry out. Also rejects one that names far more
/// nodes than exist, because a job reports each unusable node.
fn check_proposal(proposal: &Proposal, targets: usize) -> Result<(), String> {
    let named: usize = proposal.groups.iter().map(|group| group.nodes.len()).sum();
    if named > targets + MAX_EXTRA_NODES {
        return Err(format!("its proposal lists {named} nodes, but the job has only {targets}"));
    }
    match proposal.groups.iter().position(|group| group.max_out == Some(0)) {
        Some(index) => Err(format!(
            "it returned an invalid proposal: max-out of group {} is 0, so none of its nodes \
             could be processed",
            index + 1
        )),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refusal_is_one_printable_text() {
        assert_eq!(refusal_text(" no node \u{1b}[2J"), "no node \u{fffd}[2J");
        assert_eq!(refusal_text(" "), "it proposed no order and gave no reason");
    }
}
