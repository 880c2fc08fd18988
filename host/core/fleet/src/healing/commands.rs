//! Builds the request with which a rule repairs its fault, for the command that the cluster names.
use super::finding::Diagnosis;
use crate::request::{ArgumentInput, TaskRequest};
use quorate_contract::{ArgumentRole, Manifest};
use quorate_spec::{ClusterSpec, CommandRoles, HealRule};

/// The command of one rule in one cluster.
pub(super) struct HealCommand {
    name: String,
    /// `None` if the server has no such command.
    roles: Option<CommandRoles>,
}

impl HealCommand {
    pub(super) fn of(rule: HealRule, cluster: &ClusterSpec, commands: &[Manifest]) -> Self {
        let name = rule.command_in(cluster);
        let roles = commands.iter().find(|command| command.name == name).map(CommandRoles::of);
        Self { name, roles }
    }

    /// Returns `true` if the cluster saves an argument with this role for the command.
    pub(super) fn has_saved(&self, role: ArgumentRole, cluster: &ClusterSpec) -> bool {
        let found = self.roles.as_ref().zip(cluster.arguments.get(&self.name));
        found.is_some_and(|(roles, saved)| {
            roles.arguments(role).any(|name| saved.contains_key(name))
        })
    }

    /// Returns the request with these values. Adds a doubt instead if the command cannot take them.
    pub(super) fn request(
        &self,
        values: &[(ArgumentRole, &String)],
        diagnosis: &mut Diagnosis,
    ) -> Option<TaskRequest> {
        let name = &self.name;
        let Some(roles) = &self.roles else {
            diagnosis.doubt(format!("the server has no command `{name}`; check heal-command"));
            return None;
        };
        let yes_through = roles.heal_through.clone();
        let mut request =
            TaskRequest { command: name.clone(), yes_through, ..TaskRequest::default() };
        for &(role, value) in values {
            let Some(argument) = roles.argument(role) else {
                let role = serde_json::json!(role);
                diagnosis.doubt(format!(
                    "`{name}` has no argument with the role {role}; check heal-command"
                ));
                return None;
            };
            request.arguments.insert(argument.into(), ArgumentInput::Text(value.clone()));
        }
        diagnosis.spellings = Some(roles.spellings.clone());
        Some(request)
    }
}
