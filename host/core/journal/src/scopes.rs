//! The lists that narrow a plugin's grants.
//!
//! A manifest declares them. `plugins.lock`, a job's grant, policies, updates and the consent
//! screen all work on [`Scopes`], so a new kind of list is one variant of [`Scope`].
use crate::{
    attribute_write::{check_writable, scope_entry, split_scope_entry},
    bean_pattern::BeanPattern,
};
use core::fmt;
use quorate_contract::{DEFAULT_BEANS, JmxOperation, Manifest, Permission};
use quorate_spec::PluginEffects;
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::LazyLock,
};

/// The consent screen shows each pattern of beans whole.
const MAX_PATTERN_BYTES: usize = 200;

/// A kind of list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Scope {
    /// Commands of nodetool.
    NodetoolCommands,
    /// Keyspaces and tables that may be read. The writable ones are among them.
    Tables,
    /// Keyspaces and tables that may be changed.
    WritableTables,
    /// Directories that may be read. The writable ones are among them.
    Directories,
    /// Directories whose files may be written and removed.
    WritableDirectories,
    /// Patterns of the MBeans that may be read.
    Beans,
    /// Names of the JMX operations that may be invoked.
    JmxOperations,
    /// JMX attributes that may be set, each as `ATTRIBUTE of PATTERN`.
    WritableAttributes,
    /// Keys of `cassandra.yaml` that may be edited.
    Settings,
    /// Keys of `cassandra.yaml` whose running values may be saved.
    SavedSettings,
    /// Flags that take a name without `--allow-shell`.
    OperatorArguments,
    /// Flags with which the command counts as read-only.
    SkipConfirmation,
    /// Flags that allow an exception from the topology check.
    ExceptionFlags,
}

impl Scope {
    /// All kinds.
    pub const ALL: &[Self] = &[
        Self::NodetoolCommands,
        Self::Tables,
        Self::WritableTables,
        Self::Directories,
        Self::WritableDirectories,
        Self::Beans,
        Self::JmxOperations,
        Self::WritableAttributes,
        Self::Settings,
        Self::SavedSettings,
        Self::OperatorArguments,
        Self::SkipConfirmation,
        Self::ExceptionFlags,
    ];

    /// Returns the names of the grants that the list narrows.
    pub fn grants(self) -> &'static [&'static str] {
        match self {
            Self::NodetoolCommands => &["nodetool"],
            // A conditional write returns the existing row.
            Self::Tables => &["cql", "cql-change"],
            Self::WritableTables => &["cql-change"],
            Self::Directories => &["files", "peer-files"],
            Self::WritableDirectories => &["files"],
            Self::Beans => &["jmx"],
            Self::JmxOperations => &["jmx-change"],
            Self::WritableAttributes => &["jmx-write"],
            Self::Settings => &["settings-change"],
            Self::SavedSettings => &["settings-save"],
            Self::OperatorArguments => &["operator-arguments"],
            Self::SkipConfirmation => &["skip-confirmation"],
            Self::ExceptionFlags => &["exception-flags"],
        }
    }

    /// Returns `true` if the list's grants are interfaces, so that it works only with an import.
    pub fn needs_import(self) -> bool {
        !matches!(self, Self::OperatorArguments | Self::SkipConfirmation | Self::ExceptionFlags)
    }

    /// Returns `true` if a plugin without this list may do everything. Otherwise it gets the
    /// default list, or nothing.
    pub fn is_optional(self) -> bool {
        match self {
            Self::NodetoolCommands
            | Self::Tables
            | Self::WritableTables
            | Self::Directories
            | Self::WritableDirectories => true,
            Self::Beans
            | Self::JmxOperations
            | Self::WritableAttributes
            | Self::Settings
            | Self::SavedSettings
            | Self::OperatorArguments
            | Self::SkipConfirmation
            | Self::ExceptionFlags => false,
        }
    }

    /// Returns the list of a plugin that declares none, if the contract has one.
    fn default_list(self) -> Option<&'static BTreeSet<String>> {
        static BEANS: LazyLock<BTreeSet<String>> =
            LazyLock::new(|| DEFAULT_BEANS.iter().map(ToString::to_string).collect());
        (self == Self::Beans).then(|| &*BEANS)
    }

    /// Returns `true` if the list narrows one of these grants.
    pub fn applies_to(self, grants: &BTreeSet<String>) -> bool {
        self.grants().iter().any(|name| grants.contains(*name))
    }

    /// Returns the manifest's list; `None` if it has none.
    fn declared(self, manifest: &Manifest) -> Option<BTreeSet<String>> {
        let Manifest { tables, writable_tables, directories, writable_directories, .. } = manifest;
        let all =
            |lists: &[&Vec<String>]| BTreeSet::from_iter(lists.iter().copied().flatten().cloned());
        let if_any = |lists: &[&Vec<String>]| Some(all(lists)).filter(|list| !list.is_empty());
        let flags = |permission| {
            Some(PluginEffects::of(manifest).scope(permission)).filter(|list| !list.is_empty())
        };
        match self {
            Self::NodetoolCommands => if_any(&[&manifest.nodetool_commands]),
            Self::Tables => if_any(&[tables, writable_tables]),
            Self::WritableTables => {
                Self::Tables.declared(manifest).map(|_| all(&[writable_tables]))
            }
            Self::Directories => if_any(&[directories, writable_directories]),
            Self::WritableDirectories => {
                Self::Directories.declared(manifest).map(|_| all(&[writable_directories]))
            }
            Self::Beans => if_any(&[&manifest.beans]),
            Self::JmxOperations => if_any(&[&manifest.jmx_operations]),
            Self::WritableAttributes => {
                let pairs = manifest.writable_attributes.iter();
                if_any(&[&pairs.map(|pair| scope_entry(&pair.bean, &pair.attribute)).collect()])
            }
            Self::Settings => if_any(&[&manifest.settings]),
            Self::SavedSettings => if_any(&[&manifest.saved_settings]),
            Self::OperatorArguments => flags(Permission::OperatorArguments),
            Self::SkipConfirmation => flags(Permission::SkipConfirmation),
            Self::ExceptionFlags => flags(Permission::ExceptionFlags),
        }
    }

    /// Returns `true` if a list's entry is the item, or contains it.
    fn covers(self, entry: &str, item: &str) -> bool {
        let is_below = |separator: char| {
            item.strip_prefix(entry.trim_end_matches(separator))
                .is_some_and(|rest| rest.is_empty() || rest.starts_with(separator))
        };
        match self {
            Self::NodetoolCommands
            | Self::JmxOperations
            | Self::OperatorArguments
            | Self::SkipConfirmation
            | Self::ExceptionFlags => entry == item,
            Self::Beans => BeanPattern::parse(entry)
                .is_ok_and(|entry| BeanPattern::parse(item).is_ok_and(|item| entry.covers(&item))),
            Self::WritableAttributes => split_scope_entry(entry)
                .zip(split_scope_entry(item))
                .is_some_and(|(own, asked)| own.1 == asked.1 && Self::Beans.covers(own.0, asked.0)),
            Self::Tables | Self::WritableTables | Self::Settings | Self::SavedSettings => {
                is_below('.')
            }
            Self::Directories | Self::WritableDirectories => {
                is_below('/') && item.split('/').all(|part| part != "..")
            }
        }
    }

    /// Returns the form that an entry must have, unless it has that form.
    fn missed_form(self, entry: &str) -> Option<&'static str> {
        let is_word = |word: &str, others: &str| {
            !word.is_empty()
                && word.chars().all(|sign| sign.is_ascii_alphanumeric() || others.contains(sign))
        };
        let is_part = |part: &str| is_word(part, "_-+.@=:") && !matches!(part, "." | "..");
        let (is_valid, form) = match self {
            Self::NodetoolCommands => (
                is_word(entry, "_-") && !entry.starts_with('-'),
                "one command without arguments, such as tpstats",
            ),
            Self::Tables | Self::WritableTables => (
                entry.splitn(2, '.').all(|name| is_word(name, "_")),
                "KEYSPACE or KEYSPACE.TABLE, without quotes",
            ),
            Self::Directories | Self::WritableDirectories => (
                entry.strip_prefix('/').is_some_and(|path| path.split_terminator('/').all(is_part)),
                "an absolute path of letters, digits and _-+.@=: without the parts . and ..",
            ),
            Self::Beans
                if BeanPattern::parse(entry).is_ok_and(|own| !own.matches_in_linear_time()) =>
            {
                (false, "a pattern that has no ? between two * of one domain or value")
            }
            Self::Beans => (
                entry.len() <= MAX_PATTERN_BYTES && BeanPattern::parse(entry).is_ok(),
                "a bean's name or pattern of at most 200 bytes, such as java.lang:type=Memory,*",
            ),
            Self::JmxOperations => (
                JmxOperation::NAMES.contains(&entry),
                "an operation of jmx-change, such as bulk-load",
            ),
            Self::WritableAttributes => {
                let Some((bean, attribute)) = split_scope_entry(entry) else {
                    return Some("ATTRIBUTE of PATTERN");
                };
                return check_writable(bean, attribute).err().or(Self::Beans.missed_form(bean));
            }
            Self::Settings | Self::SavedSettings => {
                (entry.split('.').all(|key| is_word(key, "_-")), "KEY or KEY.CHILD")
            }
            Self::OperatorArguments | Self::SkipConfirmation | Self::ExceptionFlags => return None,
        };
        (!is_valid).then_some(form)
    }
}

/// The key in `plugins.lock` and in policies.
impl fmt::Display for Scope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

/// An entry that cannot stand in its list.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid entry {entry:?} in `{scope}`: expected {form}")]
pub struct ScopeError {
    scope: Scope,
    entry: String,
    form: &'static str,
}

/// Lists by their kind. An empty list allows nothing; for a missing one, see
/// [`Scope::is_optional`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Scopes(BTreeMap<Scope, BTreeSet<String>>);

impl Scopes {
    /// No lists.
    pub const EMPTY: &Self = &Self(BTreeMap::new());

    /// Returns the lists that a command declares.
    pub fn of(manifest: &Manifest) -> Self {
        let declared = |&scope: &Scope| Some((scope, scope.declared(manifest)?));
        Self(Scope::ALL.iter().filter_map(declared).collect())
    }

    /// Writes out the default lists of these grants, so that the operator can read them.
    #[must_use]
    pub fn with_defaults(mut self, grants: &BTreeSet<String>) -> Self {
        for &scope in Scope::ALL.iter().filter(|scope| scope.applies_to(grants)) {
            if let Some(list) = scope.default_list() {
                self.0.entry(scope).or_insert_with(|| list.clone());
            }
        }
        self
    }

    /// Returns `true` if there is no list.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns one list or its default; `None` if it has neither.
    pub fn list(&self, scope: Scope) -> Option<&BTreeSet<String>> {
        self.0.get(&scope).or_else(|| scope.default_list())
    }

    /// Returns all lists.
    pub fn lists(&self) -> impl DoubleEndedIterator<Item = (Scope, &BTreeSet<String>)> {
        self.0.iter().map(|(scope, list)| (*scope, list))
    }

    /// Returns `true` if the plugin may use the item.
    pub fn allows(&self, scope: Scope, item: &str) -> bool {
        self.list(scope)
            .map_or(scope.is_optional(), |list| list.iter().any(|entry| scope.covers(entry, item)))
    }

    /// Checks the form of all entries.
    ///
    /// # Errors
    /// Names an invalid entry.
    pub fn validate(&self) -> Result<(), ScopeError> {
        // A writable entry is in two lists. Name the one in which its author wrote it.
        for (scope, list) in self.lists().rev() {
            for entry in list {
                if let Some(form) = scope.missed_form(entry) {
                    return Err(ScopeError { scope, entry: entry.clone(), form });
                }
            }
        }
        Ok(())
    }

    /// Returns a plugin's granted lists as limits for [`Self::beyond`], which skips missing lists.
    pub fn to_limits(&self) -> Self {
        let required = Scope::ALL.iter().filter(|scope| !scope.is_optional());
        let unlisted = |scope: &Scope| (*scope, scope.default_list().cloned().unwrap_or_default());
        let mut limits = BTreeMap::from_iter(required.map(unlisted));
        limits.extend(self.0.clone());
        Self(limits)
    }

    /// Returns the entries that exceed `limits`, for a plugin with these grants. `None` stands for
    /// a list that only `limits` has.
    pub fn beyond(&self, limits: &Self, grants: &BTreeSet<String>) -> Vec<(Scope, Option<&str>)> {
        let mut excess = Vec::new();
        for (scope, _) in limits.lists().filter(|(scope, _)| scope.applies_to(grants)) {
            let Some(list) = self.list(scope) else {
                excess.extend(scope.is_optional().then_some((scope, None)));
                continue;
            };
            let wider = list.iter().filter(|entry| !limits.allows(scope, entry));
            excess.extend(wider.map(|entry| (scope, Some(entry.as_str()))));
        }
        excess
    }

    /// Returns the grants through which a plugin with these lists may be able to run any program.
    /// A written file can be a script, and a listed program can be a shell.
    pub fn grants_that_run_code(&self, grants: &BTreeSet<String>) -> Vec<&'static str> {
        let writes = self.list(Scope::WritableDirectories).is_none_or(|list| !list.is_empty());
        let names = ["shell", "script", "peer-script"].into_iter().chain(writes.then_some("files"));
        names.filter(|name| grants.contains(*name)).collect()
    }

    /// Returns the other grants through which a plugin may reach what one of its lists excludes.
    pub fn grants_around(&self, scope: Scope, grants: &BTreeSet<String>) -> Vec<&'static str> {
        let mut names = BTreeSet::from_iter(self.grants_that_run_code(grants));
        // `import` moves or copies SSTables from any directory into any table.
        let imports = self.allows(Scope::NodetoolCommands, "import").then_some("nodetool");
        match scope {
            Scope::NodetoolCommands | Scope::Settings | Scope::SavedSettings => {}
            // Commands such as `setconcurrency` set attributes.
            Scope::WritableAttributes => {
                let is_setter = |name: &String| {
                    ["set", "enable", "disable"].iter().any(|verb| name.starts_with(verb))
                };
                let commands = self.list(Scope::NodetoolCommands);
                names.extend(
                    commands.is_none_or(|all| all.iter().any(is_setter)).then_some("nodetool"),
                );
            }
            Scope::JmxOperations => names.extend(imports),
            // nodetool prints most of Cassandra's beans.
            Scope::Beans => {
                names.extend(self.list(Scope::NodetoolCommands).is_none().then_some("nodetool"))
            }
            // quorate itself acts on these, and no node is involved.
            Scope::OperatorArguments | Scope::SkipConfirmation | Scope::ExceptionFlags => {
                names.clear()
            }
            Scope::Tables => {
                names.extend(imports);
                if self.allows(Scope::Directories, "/") {
                    names.extend(Scope::Directories.grants());
                }
            }
            Scope::WritableTables => names.extend(imports.into_iter().chain(["nodetool-files"])),
            Scope::Directories | Scope::WritableDirectories => names.extend(["nodetool-files"]),
        }
        let loads = ["import-sstables", "load-new-sstables", "bulk-load"];
        if matches!(scope, Scope::Tables | Scope::WritableTables)
            && loads.iter().any(|name| self.allows(Scope::JmxOperations, name))
        {
            names.insert("jmx-change");
        }
        names.retain(|name| grants.contains(*name) && !scope.grants().contains(name));
        names.into_iter().collect()
    }
}
