//! The roles of a command and of its arguments, resolved from its manifest. Every decision of the
//! host about a kind of command or flag reads them.
pub(crate) mod effects;
pub mod legacy_names;

use crate::flag_spellings::FlagSpellings;
use effects::{argument_grant, command_grant, exception_roles};
use quorate_contract::{Argument, ArgumentRole, ClusterChange, CommandRole, Manifest, Permission};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The roles, besides the exceptions, whose usual flags stand in messages of the host or of
/// `plugins/lib`.
const NAMED_IN_MESSAGES: [ArgumentRole; 8] = {
    use ArgumentRole::*;
    [ConfDir, DeletesMachines, Keyspaces, NewHost, NewMachines, Service, Settings, Store]
};

/// The resolved roles of one command. Jobs and schedules store them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default)]
pub struct CommandRoles {
    /// The manifest declared the roles. Otherwise they were inferred from names.
    #[serde(rename = "declared")]
    pub is_declared: bool,
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    command: BTreeSet<CommandRole>,
    /// The roles of each argument that has any.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    arguments: BTreeMap<String, BTreeSet<ArgumentRole>>,
    /// The role that the command has if an argument has a value, by argument and then by value.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    values: BTreeMap<String, BTreeMap<String, CommandRole>>,
    /// See [`Manifest::heal_through`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub heal_through: Option<String>,
    /// The spellings of its flags.
    #[serde(skip_serializing_if = "FlagSpellings::is_default")]
    pub spellings: FlagSpellings,
}

impl CommandRoles {
    /// Resolves the roles of a command. A manifest without `roles` is read by names alone: its
    /// arguments may come from libraries, whose roles must not change a rebuilt plugin.
    pub fn of(manifest: &Manifest) -> Self {
        if manifest.roles.is_none() {
            let is_deletion = manifest.cluster_change == Some(ClusterChange::Delete);
            let mut roles = Self::from_names(&manifest.name, is_deletion);
            roles
                .arguments
                .retain(|name, _| manifest.arguments.iter().any(|own| own.name == *name));
            roles.heal_through = manifest.heal_through.clone().or(roles.heal_through);
            roles.spellings = FlagSpellings::of(manifest);
            return roles;
        }
        let with_roles = manifest.arguments.iter().filter(|argument| !argument.roles.is_empty());
        Self {
            is_declared: true,
            spellings: FlagSpellings::of(manifest),
            command: manifest.roles.iter().flatten().copied().collect(),
            arguments: with_roles
                .map(|argument| (argument.name.clone(), argument.roles.iter().copied().collect()))
                .collect(),
            values: manifest.arguments.iter().filter_map(roles_of_values).collect(),
            heal_through: manifest.heal_through.clone(),
        }
    }

    /// Returns the roles for a stored record that has only the command's name.
    pub fn of_released(command: &str) -> Self {
        Self::from_names(command, false)
    }

    fn from_names(command: &str, is_deletion: bool) -> Self {
        Self {
            is_declared: false,
            spellings: FlagSpellings::released(),
            command: legacy_names::command_role(command).into_iter().collect(),
            arguments: legacy_names::argument_roles(is_deletion),
            values: BTreeMap::new(),
            heal_through: legacy_names::heal_through(command).map(str::to_owned),
        }
    }

    /// Removes the roles that set or remove maintenance marks.
    pub fn remove_maintenance_roles(&mut self) {
        self.command.remove(&CommandRole::BeginsMaintenance);
        self.command.remove(&CommandRole::EndsMaintenance);
    }

    /// Returns `true` if the command has this role.
    pub fn has(&self, role: CommandRole) -> bool {
        self.command.contains(&role)
    }

    /// Returns `true` if the command has this role, always or by the value of an argument.
    /// `is_given` takes an argument's name and a value.
    pub fn has_with(&self, role: CommandRole, is_given: impl Fn(&str, &str) -> bool) -> bool {
        self.has(role) || self.values_with(role).any(|(name, value)| is_given(name, value))
    }

    /// Returns `true` if the argument of this name has this role.
    pub fn argument_has(&self, name: &str, role: ArgumentRole) -> bool {
        self.arguments.get(name).is_some_and(|roles| roles.contains(&role))
    }

    /// Returns the names of all arguments with this role.
    pub fn arguments(&self, role: ArgumentRole) -> impl Iterator<Item = &str> {
        let found = self.arguments.iter().filter(move |(_, roles)| roles.contains(&role));
        found.map(|(name, _)| name.as_str())
    }

    /// Returns the name of the argument with a role that only one can have.
    pub fn argument(&self, role: ArgumentRole) -> Option<&str> {
        self.arguments(role).next()
    }

    /// Looks up the argument with this role in values by name.
    pub fn value<'a, T>(
        &self,
        role: ArgumentRole,
        values: &'a BTreeMap<String, T>,
    ) -> Option<&'a T> {
        values.get(self.argument(role)?)
    }

    /// Returns the flag with this role for a message, or the usual one if the command has none.
    pub fn flag(&self, role: ArgumentRole) -> String {
        let name = self.arguments(role).min_by_key(|name| self.spellings.is_hidden(name));
        let name = name.unwrap_or_else(|| legacy_names::usual_name(role));
        format!("--{}", self.spellings.own_flag(name))
    }

    /// Returns `true` if the argument has a role that does not count, for want of `roles` in its
    /// manifest.
    pub fn ignores_role_of(&self, argument: &Argument) -> bool {
        argument.roles.iter().any(|role| !self.argument_has(&argument.name, *role))
    }

    /// Returns this command's name for the argument that the host and the libraries call `usual`.
    pub fn own_name(&self, usual: &str) -> Option<&str> {
        let mut roles = exception_roles().chain(NAMED_IN_MESSAGES);
        let role = roles.find(|role| legacy_names::usual_name(*role) == usual)?;
        self.arguments(role).find(|name| *name == usual).or_else(|| self.argument(role))
    }

    /// Replaces the usual flags in a hint of the host with those that this command has for them.
    pub fn with_own_flags(&self, hint: &str) -> String {
        rename_flags(hint, |usual| Some(self.spellings.own_flag(self.own_name(usual)?)))
    }

    /// Returns `true` if the command backs up all data of its targets with the given arguments.
    pub fn is_full_backup(&self, is_given: impl Fn(&str) -> bool) -> bool {
        let limits = [ArgumentRole::Keyspaces, ArgumentRole::NarrowsScope, ArgumentRole::OnlyReads];
        self.has(CommandRole::Backup)
            && !limits.into_iter().flat_map(|role| self.arguments(role)).any(is_given)
    }

    /// Returns each argument and value that gives the command this role.
    pub(crate) fn values_with(&self, role: CommandRole) -> impl Iterator<Item = (&str, &str)> {
        self.values.iter().flat_map(move |(name, values)| {
            let found = values.iter().filter(move |(_, own)| **own == role);
            found.map(move |(value, _)| (name.as_str(), value.as_str()))
        })
    }

    /// Returns `true` if giving this argument overrides a safety check.
    pub fn overrides_check(&self, argument: &Argument) -> bool {
        argument.needs_approval
            || exception_roles().any(|role| self.argument_has(&argument.name, role))
            || !self.is_declared && legacy_names::OVERRIDES.contains(&argument.name.as_str())
    }
}

fn roles_of_values(argument: &Argument) -> Option<(String, BTreeMap<String, CommandRole>)> {
    let with = |role| move |value: &String| (value.clone(), role);
    let reading = argument.reading_values.iter().map(with(CommandRole::OnlyReads));
    let irreversible = argument.irreversible_values.iter().map(with(CommandRole::Irreversible));
    let drill = argument.drill_values.iter().map(with(CommandRole::Drill));
    let roles = BTreeMap::from_iter(reading.chain(irreversible).chain(drill));
    (!roles.is_empty()).then(|| (argument.name.clone(), roles))
}

/// Replaces each `--NAME` in a message for which `new_name` has a name. Text in backticks stays,
/// since it is the command line of another command.
pub fn rename_flags<'a>(message: &str, new_name: impl Fn(&str) -> Option<&'a str>) -> String {
    let is_border = |letter: char| !letter.is_ascii_alphanumeric() && letter != '-';
    let mut is_quoted = false;
    let convert = |piece: &str| {
        let word = piece.trim_end_matches(is_border);
        let name = word.strip_prefix("--").filter(|_| !is_quoted).and_then(&new_name);
        is_quoted ^= piece.ends_with('`');
        name.map_or_else(|| piece.to_owned(), |name| format!("--{name}{}", &piece[word.len()..]))
    };
    message.split_inclusive(is_border).map(convert).collect()
}

/// Removes the roles that need a grant from the manifest of a script, which cannot have one. A role
/// that a name implies stays, since a script without roles has it too. Returns `true` if any went.
pub fn remove_ungranted_roles(manifest: &mut Manifest) -> bool {
    let before = CommandRoles::of(manifest);
    let by_name = legacy_names::command_role(&manifest.name);
    if let Some(roles) = &mut manifest.roles {
        roles.retain(|role| command_grant(*role).is_none() || Some(*role) == by_name);
    }
    for argument in &mut manifest.arguments {
        argument.reading_values.clear();
        argument.drill_values.clear();
        for role in std::mem::take(&mut argument.roles) {
            match argument_grant(role).filter(|_| !legacy_names::has_role(&argument.name, role)) {
                None => argument.roles.push(role),
                Some(Permission::ExceptionFlags) => argument.needs_approval = true,
                Some(Permission::SkipConfirmation) => {
                    argument.roles.push(ArgumentRole::NarrowsScope)
                }
                Some(_) => {}
            }
        }
    }
    before != CommandRoles::of(manifest)
}
