//! Reads the policy files that limit what plugins may do on this machine.
use crate::plugins::{Signature, allowed_signers::AllowedSigners};
use crate::{CatalogError, trusted_io::read_trusted};
use quorate_ports::{Scopes, UnixMs};
use serde::Deserialize;
use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

/// The machine's policy file, which its administrator writes.
const SYSTEM_POLICY_PATH: &str = "/etc/quorate/policy.toml";

/// All policy files that apply. Each can only narrow what the others allow.
#[derive(Clone, Debug, Default)]
pub struct PluginPolicies {
    pub(crate) files: Vec<PolicyFile>,
}

/// A policy file.
#[derive(Clone, Debug)]
pub(crate) struct PolicyFile {
    pub(crate) path: PathBuf,
    /// The rule for all clusters.
    pub(crate) global: PolicyRule,
    /// Additional rules, by pattern of the cluster's name.
    pub(crate) clusters: BTreeMap<String, PolicyRule>,
    /// For each named plugin, the patterns of the only clusters on which it may be used.
    pub(crate) plugin_clusters: BTreeMap<String, BTreeSet<String>>,
}

/// The limits of one section. A missing key sets no limit.
#[derive(Clone, Debug, Default)]
pub(crate) struct PolicyRule {
    pub(crate) capabilities: Option<BTreeSet<String>>,
    pub(crate) programs: Option<BTreeSet<String>>,
    /// `None` allows no variable if `programs` is set, and any otherwise.
    pub(crate) variables: Option<BTreeSet<String>>,
    pub(crate) scopes: Scopes,
    pub(crate) plugins: Option<BTreeSet<String>>,
    /// One of the signers must have signed the plugin.
    pub(crate) require_signature: bool,
    pub(crate) signers: Option<AllowedSigners>,
}

/// A policy file as it is written.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct PolicyToml {
    capabilities: Option<BTreeSet<String>>,
    programs: Option<BTreeSet<String>>,
    variables: Option<BTreeSet<String>>,
    #[serde(default)]
    scopes: Scopes,
    plugins: Option<BTreeSet<String>>,
    #[serde(default)]
    require_signature: bool,
    allowed_signers: Option<PathBuf>,
    #[serde(default)]
    cluster: BTreeMap<String, RuleToml>,
    #[serde(default)]
    plugin: BTreeMap<String, PluginToml>,
}

/// `[cluster."PATTERN"]`: the same keys.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct RuleToml {
    capabilities: Option<BTreeSet<String>>,
    programs: Option<BTreeSet<String>>,
    variables: Option<BTreeSet<String>>,
    #[serde(default)]
    scopes: Scopes,
    plugins: Option<BTreeSet<String>>,
    #[serde(default)]
    require_signature: bool,
    allowed_signers: Option<PathBuf>,
}

/// `[plugin.NAME]`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct PluginToml {
    clusters: BTreeSet<String>,
}

impl PluginPolicies {
    /// Reads the machine's policy, and the user's from `home`.
    ///
    /// # Errors
    /// A file is unreadable, invalid or writable by others. Nothing is allowed then.
    pub fn read(home: &Path) -> Result<Self, CatalogError> {
        Self::from_paths(&[Path::new(SYSTEM_POLICY_PATH), &home.join("policy.toml")])
    }

    /// Reads those of `paths` that exist.
    pub(crate) fn from_paths(paths: &[&Path]) -> Result<Self, CatalogError> {
        let read = |path: &&Path| PolicyFile::read(path).transpose();
        let files: Result<_, _> = paths.iter().filter_map(read).collect();
        let hint =
            "all plugins and scripts are disabled until you fix this; built-in commands still work";
        Ok(Self { files: files.map_err(|error: CatalogError| error.hint(hint))? })
    }

    /// Returns the signer of `signature`, from any policy that names signers.
    ///
    /// # Errors
    /// Tells the operator why the signer is unknown.
    pub fn find_signer(&self, signature: &Signature, at: UnixMs) -> Result<&str, String> {
        let rules = self
            .files
            .iter()
            .flat_map(|policy| std::iter::once(&policy.global).chain(policy.clusters.values()));
        let mut why = None;
        for signers in rules.filter_map(|rule| rule.signers.as_ref()) {
            match signers.find_signer(signature, at) {
                Ok(who) => return Ok(who),
                Err(refusal) => why = why.or(Some(refusal)),
            }
        }
        Err(why.unwrap_or_else(|| "no policy sets allowed-signers".into()))
    }
}

impl PolicyFile {
    fn read(path: &Path) -> Result<Option<Self>, CatalogError> {
        let Some(text) = read_trusted(path)? else { return Ok(None) };
        let file: PolicyToml =
            toml::from_str(&text).map_err(|error| CatalogError::from_toml(path, &text, &error))?;
        let signers = file.allowed_signers;
        let all = RuleToml {
            capabilities: file.capabilities,
            programs: file.programs,
            variables: file.variables,
            scopes: file.scopes,
            plugins: file.plugins,
            require_signature: file.require_signature,
            allowed_signers: signers.clone(),
        };
        let rule = |(pattern, rule): (String, RuleToml)| {
            Ok((pattern, rule.into_rule(path, signers.as_deref())?))
        };
        Ok(Some(Self {
            path: path.to_owned(),
            global: all.into_rule(path, None)?,
            clusters: file.cluster.into_iter().map(rule).collect::<Result<_, CatalogError>>()?,
            plugin_clusters: file
                .plugin
                .into_iter()
                .map(|(name, text)| (name, text.clusters))
                .collect(),
        }))
    }
}

impl RuleToml {
    /// Builds the rule. `signers` is the file's default, for a section that names none.
    fn into_rule(self, path: &Path, signers: Option<&Path>) -> Result<PolicyRule, CatalogError> {
        let signers = self.allowed_signers.as_deref().or(signers);
        if self.require_signature && signers.is_none() {
            let what = "require-signature needs allowed-signers: set it to a file that lists \
                        the trusted keys";
            return Err(CatalogError::in_file(path, what));
        }
        // A relative path starts in the policy file's directory.
        let directory = path.parent().unwrap_or(Path::new("/"));
        let signers = signers.map(|signers| AllowedSigners::read(&directory.join(signers)));
        self.scopes.validate().map_err(|error| CatalogError::in_file(path, error.to_string()))?;
        let Self { capabilities, programs, variables, scopes, plugins, require_signature, .. } =
            self;
        Ok(PolicyRule {
            capabilities,
            programs,
            variables,
            scopes,
            plugins,
            require_signature,
            signers: signers.transpose()?,
        })
    }
}
