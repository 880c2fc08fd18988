//! The defaults that a command declares for the jobs of schedules.
use crate::request::TaskRequest;
use quorate_contract::{Argument, ArgumentKind, Manifest};
use quorate_spec::{ArgumentValue, ClusterSpec, CommandRoles, legacy_names};

impl TaskRequest {
    /// Returns the arguments that a schedule adds to this request. A given or saved value wins,
    /// also one of a conflicting argument.
    pub fn scheduled_defaults(
        &self,
        cluster: &ClusterSpec,
        command: &Manifest,
    ) -> Vec<(String, ArgumentValue)> {
        let roles = CommandRoles::of(command);
        let has_value = |Argument { name, trailing, .. }: &Argument| {
            self.arguments.contains_key(name)
                || *trailing && !self.words.is_empty()
                || cluster.saved_argument(&self.command, &roles, name).is_some()
                    && !self.without.contains(name)
        };
        let default_of = |argument: &Argument| {
            let by_name =
                !roles.is_declared && legacy_names::is_on_when_scheduled(&self.command, argument);
            let value = match &argument.scheduled_default {
                Some(text) if argument.kind != ArgumentKind::Flag => {
                    ArgumentValue::Texts(vec![text.clone()])
                }
                None if !by_name => return None,
                Some(_) | None => ArgumentValue::Flag(true),
            };
            let is_rival = |other: &&Argument| {
                other.name == argument.name
                    || other.conflicts.contains(&argument.name)
                    || argument.conflicts.contains(&other.name)
            };
            let is_replaced = command.arguments.iter().filter(is_rival).any(has_value);
            (!is_replaced).then(|| (argument.name.clone(), value))
        };
        command.arguments.iter().filter_map(default_of).collect()
    }
}
