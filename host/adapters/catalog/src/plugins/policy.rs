//! Policy files: what plugins may do on this machine, and for whom.
use crate::plugins::{
    PluginError, Signature, allowed_signers::AllowedSigners, file_access::read_trusted,
};
use quorate_ports::UnixMs;
use serde::Deserialize;
use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

/// The machine's own, which its administrator writes.
const SYSTEM: &str = "/etc/quorate/policy.toml";

/// All policies that count here. Each can only cut what the others leave.
#[derive(Clone, Debug, Default)]
pub struct Policies {
    pub(crate) files: Vec<Policy>,
}

/// A policy file.
#[derive(Clone, Debug)]
pub(crate) struct Policy {
    pub(crate) path: PathBuf,
    /// What holds everywhere.
    pub(crate) all: Rule,
    /// By pattern of the cluster's name: what holds there besides.
    pub(crate) clusters: BTreeMap<String, Rule>,
    /// By name of the plugin: patterns of the clusters that it may be used on, and no others.
    pub(crate) only_on: BTreeMap<String, BTreeSet<String>>,
}

/// What is allowed. What a key doesn't say isn't cut.
#[derive(Clone, Debug, Default)]
pub(crate) struct Rule {
    pub(crate) capabilities: Option<BTreeSet<String>>,
    pub(crate) programs: Option<BTreeSet<String>>,
    /// `None` allows no variable if `programs` is set, and any otherwise.
    pub(crate) variables: Option<BTreeSet<String>>,
    pub(crate) plugins: Option<BTreeSet<String>>,
    /// Whether one of the signers has to have signed it.
    pub(crate) require_signature: bool,
    pub(crate) signers: Option<AllowedSigners>,
}

/// The text of a file.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct PolicyText {
    capabilities: Option<BTreeSet<String>>,
    programs: Option<BTreeSet<String>>,
    variables: Option<BTreeSet<String>>,
    plugins: Option<BTreeSet<String>>,
    #[serde(default)]
    require_signature: bool,
    allowed_signers: Option<PathBuf>,
    #[serde(default)]
    cluster: BTreeMap<String, RuleText>,
    #[serde(default)]
    plugin: BTreeMap<String, PluginText>,
}

/// `[cluster."PATTERN"]`: the same keys.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct RuleText {
    capabilities: Option<BTreeSet<String>>,
    programs: Option<BTreeSet<String>>,
    variables: Option<BTreeSet<String>>,
    plugins: Option<BTreeSet<String>>,
    #[serde(default)]
    require_signature: bool,
    allowed_signers: Option<PathBuf>,
}

/// `[plugin.NAME]`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct PluginText {
    clusters: BTreeSet<String>,
}

impl Policies {
    /// Reads those of the machine and of the user whose home directory this is.
    ///
    /// # Errors
    /// One can't be read, says what isn't known, or can be written by others. Nothing is allowed
    /// then.
    pub fn read(home: &Path) -> Result<Self, PluginError> {
        Self::of(&[Path::new(SYSTEM), &home.join("policy.toml")])
    }

    /// Reads these files, as far as they exist.
    pub(crate) fn of(paths: &[&Path]) -> Result<Self, PluginError> {
        let read = |path: &&Path| Policy::read(path).transpose();
        let files: Result<_, _> = paths.iter().filter_map(read).collect();
        let hint = "no plugin and no script is used until this is mended; the rest goes on working";
        Ok(Self { files: files.map_err(|error: PluginError| error.hint(hint))? })
    }

    /// Whose signature it is, by any policy that names signers.
    ///
    /// # Errors
    /// Why it is nobody's who is known; for people.
    pub fn signer(&self, signature: &Signature, at: UnixMs) -> Result<&str, String> {
        let rules = self
            .files
            .iter()
            .flat_map(|policy| std::iter::once(&policy.all).chain(policy.clusters.values()));
        let mut why = None;
        for signers in rules.filter_map(|rule| rule.signers.as_ref()) {
            match signers.who(signature, at) {
                Ok(who) => return Ok(who),
                Err(refusal) => why = why.or(Some(refusal)),
            }
        }
        Err(why.unwrap_or_else(|| "no policy names allowed-signers".into()))
    }
}

impl Policy {
    fn read(path: &Path) -> Result<Option<Self>, PluginError> {
        let Some(text) = read_trusted(path)? else { return Ok(None) };
        let file: PolicyText =
            toml::from_str(&text).map_err(|error| PluginError::toml(path, &text, &error))?;
        let signers = file.allowed_signers;
        let all = RuleText {
            capabilities: file.capabilities,
            programs: file.programs,
            variables: file.variables,
            plugins: file.plugins,
            require_signature: file.require_signature,
            allowed_signers: signers.clone(),
        };
        let rule = |(pattern, rule): (String, RuleText)| {
            Ok((pattern, rule.read(path, signers.as_deref())?))
        };
        Ok(Some(Self {
            path: path.to_owned(),
            all: all.read(path, None)?,
            clusters: file.cluster.into_iter().map(rule).collect::<Result<_, PluginError>>()?,
            only_on: file.plugin.into_iter().map(|(name, text)| (name, text.clusters)).collect(),
        }))
    }
}

impl RuleText {
    /// With the signers of the whole file where it names none of its own.
    fn read(self, path: &Path, signers: Option<&Path>) -> Result<Rule, PluginError> {
        let signers = self.allowed_signers.as_deref().or(signers);
        if self.require_signature && signers.is_none() {
            let what = "require-signature needs allowed-signers, a file: whose signatures count";
            return Err(PluginError::file(path, what));
        }
        // A relative path begins beside the policy.
        let directory = path.parent().unwrap_or(Path::new("/"));
        let signers = signers.map(|signers| AllowedSigners::read(&directory.join(signers)));
        let Self { capabilities, programs, variables, plugins, require_signature, .. } = self;
        Ok(Rule {
            capabilities,
            programs,
            variables,
            plugins,
            require_signature,
            signers: signers.transpose()?,
        })
    }
}
