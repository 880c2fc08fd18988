//! Corrections of `--sudo` and `--service`, made when a job is continued.
use crate::{Asked, Created};
use quorate_spec::{Given, Sudo};
use serde::{Deserialize, Serialize};

/// New values for the rest of a job. No run is under way when they are journalled, so no run is
/// ever replayed with other values than it began with.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Correction {
    /// How sudo is called; `None`: as before.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sudo: Option<Sudo>,
    /// The command's argument `service`; `None`: as before.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub service: Option<String>,
    /// The command as it would be typed now.
    pub summary: String,
}

impl Correction {
    /// Puts the new values into `created`.
    pub fn apply_to(&self, created: &mut Created) {
        created.command.summary.clone_from(&self.summary);
        if let Some(service) = &self.service {
            created.command.arguments.insert("service".into(), service.as_str().into());
        }
        if let Some(Asked::Known(spec)) = &mut created.spec {
            spec.login.sudo = self.sudo.clone().or(spec.login.sudo.take());
            if let Some(service) = &self.service {
                spec.arguments.insert("service".into(), Given::Texts(vec![service.clone()]));
            }
        } else if let Some(sudo) = &self.sudo {
            created.ssh.insert("sudo".into(), sudo.user.iter().cloned().collect());
            created.ssh.insert("sudo-args".into(), sudo.args.clone());
        }
    }
}
