//! The manifest of a plugin of either kind.
use quorate_contract::{Manifest, latest::StrategyManifest};
use quorate_ports::{ComponentKind, Scopes};
use quorate_spec::PluginEffects;
use serde::Deserialize;
use serde_json::Value;
use std::collections::BTreeSet;

/// The manifest of a command or a strategy.
#[derive(Clone, Debug, PartialEq)]
#[expect(clippy::large_enum_variant, reason = "there are few, and most are commands")]
pub enum PluginManifest {
    /// A command's manifest.
    Command(Manifest),
    /// A strategy's manifest.
    Strategy(StrategyManifest),
}

impl PluginManifest {
    pub(crate) fn from_json(kind: ComponentKind, manifest: &Value) -> serde_json::Result<Self> {
        match kind {
            ComponentKind::Command => Manifest::deserialize(manifest).map(Self::Command),
            ComponentKind::Strategy => StrategyManifest::deserialize(manifest).map(Self::Strategy),
        }
    }

    pub(crate) fn to_json(&self) -> serde_json::Result<Value> {
        match self {
            Self::Command(manifest) => serde_json::to_value(manifest),
            Self::Strategy(manifest) => serde_json::to_value(manifest),
        }
    }

    /// Returns whether it is a command or a strategy.
    pub fn kind(&self) -> ComponentKind {
        match self {
            Self::Command(_) => ComponentKind::Command,
            Self::Strategy(_) => ComponentKind::Strategy,
        }
    }

    /// Returns the name that its author gave it.
    pub fn name(&self) -> &str {
        match self {
            Self::Command(manifest) => &manifest.name,
            Self::Strategy(manifest) => &manifest.name,
        }
    }

    /// Returns its version.
    pub fn version(&self) -> &str {
        match self {
            Self::Command(manifest) => &manifest.version,
            Self::Strategy(manifest) => &manifest.version,
        }
    }

    /// Returns its one-line summary.
    pub fn summary(&self) -> &str {
        match self {
            Self::Command(manifest) => &manifest.summary,
            Self::Strategy(manifest) => &manifest.summary,
        }
    }

    /// Returns the programs that it may run through `shell`; empty means any.
    pub fn programs(&self) -> &[String] {
        match self {
            Self::Command(manifest) => &manifest.programs,
            Self::Strategy(_) => &[],
        }
    }

    /// Returns the names of the permissions that it needs besides its imports.
    pub fn permission_names(&self) -> BTreeSet<String> {
        match self {
            Self::Command(manifest) => {
                PluginEffects::of(manifest).permissions().iter().map(ToString::to_string).collect()
            }
            Self::Strategy(_) => BTreeSet::new(),
        }
    }

    /// Returns the lists that narrow its grants.
    pub fn scopes(&self) -> Scopes {
        match self {
            Self::Command(manifest) => Scopes::of(manifest),
            Self::Strategy(_) => Scopes::default(),
        }
    }

    /// Returns the variables that it sets for its programs.
    pub fn variables(&self) -> BTreeSet<String> {
        self.with_programs().iter().flat_map(|manifest| &manifest.variables).cloned().collect()
    }

    /// Returns the names of the arguments in which the operator may name a further program.
    pub fn program_arguments(&self) -> BTreeSet<String> {
        let arguments = self.with_programs().into_iter().flat_map(|manifest| &manifest.arguments);
        arguments.filter(|argument| argument.program).map(|it| it.name.clone()).collect()
    }

    /// Returns the manifest of a command that is held to a list of programs; otherwise `None`.
    fn with_programs(&self) -> Option<&Manifest> {
        match self {
            Self::Command(manifest) => (!manifest.programs.is_empty()).then_some(manifest),
            Self::Strategy(_) => None,
        }
    }
}
