//! A fetched component that the operator may install.
use super::fetch_source::{FetchedComponent, fetch_component};
use crate::EngineError;
use quorate_catalog::plugins::{ComponentDigest, LockEntry, PluginPolicies, Signature};
use quorate_ports::{ComponentKind, UnixMs};
use quorate_wasm::{Capability, inspect};
use std::{collections::BTreeSet, path::Path};

/// A component as static inspection shows it: none of its code has run.
#[derive(Clone, Debug)]
pub struct PluginCandidate {
    /// Its source, as `plugins.lock` records it.
    pub source: String,
    /// The digest of its bytes.
    pub sha256: ComponentDigest,
    /// Whether it is a command or a strategy.
    pub kind: ComponentKind,
    /// The capabilities that it imports.
    pub capabilities: Vec<Capability>,
    /// Its signature, verified against its bytes.
    pub signature: Option<Signature>,
    /// The signer's name from a policy's allowed signers, or the reason why the signer is unknown.
    pub signer: Result<String, String>,
    /// The time at which the signer's key must be valid: that of the installation if it is
    /// installed, and otherwise now.
    pub(super) installed_at: UnixMs,
    pub(super) bytes: Vec<u8>,
    pub(super) signature_text: Option<String>,
}

impl PluginCandidate {
    /// Returns the names of its capabilities.
    pub(super) fn capabilities(&self) -> BTreeSet<String> {
        self.capabilities.iter().map(|capability| capability.name().to_owned()).collect()
    }

    /// Fetches and inspects a component. If it is the one in `installed`, it keeps that
    /// installation time.
    pub(super) fn fetch(
        policies: &PluginPolicies,
        source: &str,
        signature: Option<&Path>,
        installed: Option<&LockEntry>,
        now: UnixMs,
    ) -> Result<Self, EngineError> {
        let FetchedComponent { source, bytes, signature: signature_text } =
            fetch_component(source, signature)?;
        let fault = |what: String| EngineError::unreadable(what).at(&source);
        let inspected = inspect(&bytes).map_err(fault)?;
        let signature = signature_text.as_ref().map(|text| Signature::verify(text, &bytes));
        // A signature that does not match is an error, not ignored: it was meant to match.
        let signature = signature
            .transpose()
            .map_err(|why| fault(format!("invalid plugin signature: {why}")))?;
        let sha256 = ComponentDigest::from_bytes(&bytes);
        let installed_at =
            installed.filter(|entry| entry.sha256 == sha256).map_or(now, |entry| entry.at);
        let signer = match &signature {
            Some(signature) => policies.find_signer(signature, installed_at).map(str::to_owned),
            None => Err("it is not signed".into()),
        };
        Ok(Self {
            sha256,
            kind: inspected.kind,
            capabilities: inspected.capabilities,
            source,
            signature,
            signer,
            installed_at,
            bytes,
            signature_text,
        })
    }
}
