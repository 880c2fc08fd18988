//! A component that somebody may want to install.
use super::source::{Taken, take};
use crate::Error;
use quorate_catalog::plugins::{Digest, Entry, Policies, Signature};
use quorate_ports::{ComponentKind, UnixMs};
use quorate_wasm::{Capability, inspect};
use std::{collections::BTreeSet, path::Path};

/// A component as it shows from outside: none of its code has run.
#[derive(Clone, Debug)]
pub struct Offer {
    /// Where it was taken from, as `plugins.lock` says it.
    pub source: String,
    /// What it is known by.
    pub sha256: Digest,
    /// Whether it is a command or a strategy.
    pub kind: ComponentKind,
    /// What it may do where it is used: its imports.
    pub capabilities: Vec<Capability>,
    /// The signature, which fits it.
    pub signature: Option<Signature>,
    /// Who signed it, as a policy's file of signers calls them; else why nobody known did.
    pub signer: Result<String, String>,
    /// The time for which a key has to be good: that of the installation, where it is installed.
    pub(super) at: UnixMs,
    pub(super) bytes: Vec<u8>,
    pub(super) signature_text: Option<String>,
}

impl Offer {
    /// The names of what it wants.
    pub(super) fn capabilities(&self) -> BTreeSet<String> {
        self.capabilities.iter().map(|capability| capability.name().to_owned()).collect()
    }

    /// `installed`: what may be there already, and is no new one then.
    pub(super) fn read(
        policies: &Policies,
        source: &str,
        signature: Option<&Path>,
        installed: Option<&Entry>,
        now: UnixMs,
    ) -> Result<Self, Error> {
        let Taken { source, bytes, signature: signature_text } = take(source, signature)?;
        let fault = |what: String| Error::unreadable(what).at(&source);
        let inspected = inspect(&bytes).map_err(fault)?;
        let signature = signature_text.as_ref().map(|text| Signature::read(text, &bytes));
        // One that doesn't fit isn't passed over: somebody meant it to.
        let signature = signature
            .transpose()
            .map_err(|why| fault(format!("its signature can't be used: {why}")))?;
        let sha256 = Digest::of(&bytes);
        let at = installed.filter(|entry| entry.sha256 == sha256).map_or(now, |entry| entry.at);
        let signer = match &signature {
            Some(signature) => policies.signer(signature, at).map(str::to_owned),
            None => Err("it isn't signed".into()),
        };
        Ok(Self {
            sha256,
            kind: inspected.kind,
            capabilities: inspected.capabilities,
            source,
            signature,
            signer,
            at,
            bytes,
            signature_text,
        })
    }
}
