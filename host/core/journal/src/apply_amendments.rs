//! Applies later records to the description that a job was created with.
use crate::{ComponentReplacement, ComponentRole, Correction, JobDefinition, StoredSpec};
use quorate_contract::ArgumentRole;
use quorate_spec::ArgumentValue;

impl Correction {
    /// Puts the new values into `created`.
    pub fn apply_to(&self, created: &mut JobDefinition) {
        created.command.summary.clone_from(&self.summary);
        let roles = created.command.roles();
        let values = [(ArgumentRole::Service, &self.service), (ArgumentRole::Store, &self.store)];
        for (role, value) in values {
            let Some((name, value)) = roles.argument(role).zip(value.as_ref()) else { continue };
            created.command.arguments.insert(name.into(), value.as_str().into());
            if let Some(StoredSpec::Known(spec)) = &mut created.spec {
                spec.arguments.insert(name.into(), ArgumentValue::Texts(vec![value.clone()]));
            }
        }
        if let Some(StoredSpec::Known(spec)) = &mut created.spec {
            spec.login.sudo = self.sudo.clone().or(spec.login.sudo.take());
        } else if let Some(sudo) = &self.sudo {
            created.ssh.insert("sudo".into(), sudo.user.iter().cloned().collect());
            created.ssh.insert("sudo-args".into(), sudo.args.clone());
        }
    }
}

impl ComponentReplacement {
    /// Makes `created` name the new component.
    pub fn apply_to(&self, created: &mut JobDefinition) {
        let (version, digest, arguments) = match (self.role, &mut created.strategy) {
            (ComponentRole::Command, _) => {
                let command = &mut created.command;
                (&mut command.version, &mut command.digest, &mut command.arguments)
            }
            (ComponentRole::Strategy, Some(strategy)) => {
                (&mut strategy.version, &mut strategy.digest, &mut strategy.arguments)
            }
            (ComponentRole::Strategy, None) => return,
        };
        version.clone_from(&self.version);
        digest.clone_from(&self.digest);
        for (name, value) in &self.defaults {
            arguments.entry(name.clone()).or_insert_with(|| value.clone());
        }
    }
}
