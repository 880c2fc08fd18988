//! The sentences of the consent screen: one for each declaration and each permission.
//!
//! Every sentence needs a row in docs/contributing/hostile-plugins.md, which names the test that
//! enforces it.
use super::short_text::{list_or_count, pattern_list, whole_list};
use crate::manifest_flags::taken_flags;
use quorate_contract::{Impact, Manifest, Permission};
use quorate_engine::{Capability, LockEntry, STOPPING_COMMANDS, named_permissions};
use quorate_ports::Scope;
use quorate_spec::PluginEffects;
use std::collections::BTreeSet;

/// The number of items up to which an effect lists them. That is enough for all flags.
const MAX_ITEMS: usize = 400;

/// Returns all lines about a command with this local name.
pub(super) fn permission_lines(name: &str, entry: &LockEntry, manifest: &Manifest) -> Vec<String> {
    let secrets = manifest.arguments.iter().filter(|argument| argument.secret);
    let secret_flags = secrets.map(|argument| format!("--{}", argument.name)).collect();
    let grant = Grant { entry, secret_flags };
    let capabilities = Capability::ALL.into_iter().filter(|known| grant.has(known.name()));
    let permissions = &named_permissions(&entry.capabilities) | &entry.implied_permissions(name);
    let mut lines = declaration_lines(manifest);
    lines.extend(capabilities.flat_map(|capability| grant.capability_lines(capability)));
    lines.extend(grant.secret_line());
    for permission in permissions {
        lines.push(grant.line(permission.name(), permission.description()));
    }
    lines
}

/// Returns the lines of the impact, and of the effects that need no grant.
fn declaration_lines(manifest: &Manifest) -> Vec<String> {
    let impact = match manifest.impact {
        Impact::None => "does not disturb the node, so it runs without the quorum check",
        Impact::Load => "slows the node down",
        Impact::Down => "takes the node down",
    };
    let mut lines = vec![format!("declared impact, which quorate takes on trust: {impact}")];
    let effects = PluginEffects::of(manifest).with_taken_flags(&taken_flags(manifest));
    for (effect, items) in effects.iter().filter(|(effect, _)| effect.permission().is_none()) {
        lines.push(match items.len() {
            0 => effect.text(),
            1..=MAX_ITEMS => format!("{}: {}", effect.text(), whole_list(items)),
            _ => format!("{}: {}", effect.text(), list_or_count(items, "name")),
        });
    }
    lines
}

/// A command's grant, as the screen describes it.
struct Grant<'a> {
    entry: &'a LockEntry,
    secret_flags: BTreeSet<String>,
}

impl Grant<'_> {
    fn has(&self, name: &str) -> bool {
        self.entry.capabilities.contains(name)
    }

    fn capability_lines(&self, capability: Capability) -> Vec<String> {
        let LockEntry { scopes, programs, .. } = self.entry;
        let name = capability.name();
        if capability == Capability::Shell && !programs.is_empty() {
            return vec![self.programs_line()];
        }
        if let Some(entries) = scopes.list(Scope::WritableAttributes)
            && capability == Capability::JmxWrite
        {
            let others = scopes.grants_around(Scope::WritableAttributes, &self.entry.capabilities);
            // A wildcard can be anywhere, so no entry is shortened.
            let line = |entry| format!("may set over JMX ({name}): {entry}{}", caveat(&others));
            return entries.iter().map(line).collect();
        }
        let listed = LISTED_SENTENCES.iter().filter(|(narrowed, scope, _)| {
            *narrowed == capability && scopes.list(*scope).is_some()
        });
        let lines = Vec::from_iter(listed.map(|(_, scope, text)| self.listed(name, text, *scope)));
        if !lines.is_empty() {
            return lines;
        }
        let mut line = self.line(name, &capability.to_string());
        let has_logins = self.has(Permission::DefaultLogin.name()) || !self.secret_flags.is_empty();
        if CQL.contains(&capability) && has_logins {
            line += "; the same for each other login below";
        }
        vec![line + &caveat(&self.grants_around(capability))]
    }

    /// Returns the grants that void the promise in a capability's own sentence.
    fn grants_around(&self, capability: Capability) -> Vec<&'static str> {
        let LockEntry { scopes, capabilities, .. } = self.entry;
        let mut others = BTreeSet::from_iter(scopes.grants_that_run_code(capabilities));
        if capability == Capability::Service {
            let stops = |command: &&str| scopes.allows(Scope::NodetoolCommands, command);
            others
                .extend(STOPPING_COMMANDS.iter().any(stops).then_some(Capability::Nodetool.name()));
        } else if capability == Capability::Settings {
            let shows_passwords = scopes.allows(Scope::Tables, "system_views.settings");
            others.extend(shows_passwords.then_some(Capability::Cql.name()));
            others.extend(Scope::Directories.grants());
        } else if !CQL.contains(&capability) {
            return Vec::new();
        }
        others.into_iter().filter(|name| self.has(name)).collect()
    }

    /// Returns the line of a grant, with its list if the grant works only with one.
    fn line(&self, name: &str, text: &str) -> String {
        match Scope::ALL.iter().find(|scope| !scope.is_optional() && scope.grants() == [name]) {
            Some(scope) => self.listed(name, text, *scope),
            None => format!("may {text} ({name})"),
        }
    }

    fn listed(&self, name: &str, text: &str, scope: Scope) -> String {
        let LockEntry { scopes, capabilities, .. } = self.entry;
        let list = match scopes.list(scope) {
            Some(patterns) if scope == Scope::Beans => pattern_list(patterns),
            list => whole_list(list.unwrap_or(&BTreeSet::new())),
        };
        format!("may {text} ({name}): {list}{}", caveat(&scopes.grants_around(scope, capabilities)))
    }

    fn programs_line(&self) -> String {
        let mut others = self.entry.scopes.grants_that_run_code(&self.entry.capabilities);
        others.retain(|name| *name != Capability::Shell.name());
        format!(
            "may run these programs, and whatever it can make them run (shell): {}{}",
            shell_scope_text(self.entry),
            caveat(&others)
        )
    }

    fn secret_line(&self) -> Option<String> {
        self.secret_flags.first()?;
        let mut line =
            format!("takes secret arguments: {}", list_or_count(&self.secret_flags, "argument"));
        if CQL.iter().any(|capability| self.has(capability.name())) {
            line += "; may log in as any role that has such a password";
        }
        if self.has(Capability::CqlChange.name()) && self.entry.scopes.list(Scope::Tables).is_none()
        {
            line += ", and give it to other roles";
        }
        Some(line)
    }
}

const CQL: [Capability; 2] = [Capability::Cql, Capability::CqlChange];

/// The sentences that replace a capability's own if the manifest has a list.
const LISTED_SENTENCES: [(Capability, Scope, &str); 6] = [
    (Capability::Nodetool, Scope::NodetoolCommands, "run these nodetool commands"),
    (Capability::Files, Scope::Directories, "read files in these directories"),
    (
        Capability::Files,
        Scope::WritableDirectories,
        "write and remove files, even scripts that the node runs, in these directories",
    ),
    (Capability::PeerFiles, Scope::Directories, "read files of any target in these directories"),
    (Capability::Cql, Scope::Tables, "read these keyspaces and tables"),
    (
        Capability::CqlChange,
        Scope::WritableTables,
        "read, change and drop these keyspaces and tables",
    ),
];

/// Returns the end of a line whose limit does not hold for these other grants.
fn caveat(others: &[&str]) -> String {
    match others {
        [] => String::new(),
        _ => format!("; this does NOT limit what it does through {}", others.join(", ")),
    }
}

/// Returns everything that `shell` may do for a plugin.
pub(super) fn shell_scope_text(entry: &LockEntry) -> String {
    if entry.programs.is_empty() {
        return "any program".into();
    }
    let mut text = list_or_count(&entry.programs, "program");
    if !entry.program_arguments.is_empty() {
        let names = list_or_count(&entry.program_arguments, "argument");
        text += &format!("; also any program that you name in these arguments: {names}");
    }
    if !entry.variables.is_empty() {
        let names = list_or_count(&entry.variables, "variable");
        text +=
            &format!("; sets variables ({names}), which can make a program run any other program");
    }
    text
}

#[cfg(test)]
#[path = "permission_lines_tests.rs"]
mod tests;
