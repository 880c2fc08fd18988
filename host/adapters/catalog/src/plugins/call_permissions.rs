//! The part of a grant that no import stands for, and that the host checks at calls and in plans.
use crate::plugins::{LockEntry, PluginManifest};
use quorate_contract::{CommandRole, Permission};
use quorate_ports::ComponentKind;
use quorate_spec::legacy_names;
use std::collections::BTreeSet;

/// Returns the permissions among the names of a grant.
pub fn named_permissions(names: &BTreeSet<String>) -> BTreeSet<Permission> {
    names.iter().filter_map(|name| Permission::from_name(name)).collect()
}

/// Returns the permissions of a command that was installed before they needed a grant. They are
/// what the manual of that time allowed every plugin, so policies do not apply to them.
pub fn legacy_permissions(local_name: &str) -> BTreeSet<Permission> {
    let is_backup = legacy_names::command_role(local_name) == Some(CommandRole::Backup);
    let backups = is_backup.then_some(Permission::ReportBackups);
    [Permission::ChangeRing, Permission::ReportRepairs].into_iter().chain(backups).collect()
}

impl LockEntry {
    /// Returns the permissions that the plugin has without a grant.
    pub fn implied_permissions(&self, local_name: &str) -> BTreeSet<Permission> {
        match self.kind == ComponentKind::Command && !self.explicit_grants {
            true => legacy_permissions(local_name),
            false => BTreeSet::new(),
        }
    }

    /// Adds permissions to the grant.
    pub fn grant(&mut self, permissions: impl IntoIterator<Item = Permission>) {
        self.capabilities.extend(permissions.into_iter().map(|granted| granted.name().to_owned()));
    }

    /// Carries over to an update's entry what the operator granted beyond the old manifest. The
    /// implied permissions last until a version declares its own.
    pub fn keep_permissions_of(&mut self, old: &Self, old_manifest: Option<&PluginManifest>) {
        self.explicit_grants =
            old.explicit_grants || !named_permissions(&self.capabilities).is_empty();
        let declared = old_manifest.map(PluginManifest::permission_names).unwrap_or_default();
        self.grant(named_permissions(&(&old.capabilities - &declared)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn entry(grant: &str) -> LockEntry {
        let digest = "0".repeat(64);
        toml::from_str(&format!(
            "kind = 'command'\nversion = '1.0.0'\nsource = 's'\nsha256 = '{digest}'\nby = 'ann'\n\
             at = 2026-12-20T20:15:00Z\n{grant}"
        ))
        .unwrap()
    }

    #[test]
    fn released_entry_keeps_documented_permissions() {
        let old = entry("capabilities = ['cql', 'nodetool']");
        let documented = [Permission::ChangeRing, Permission::ReportRepairs];
        assert_eq!(old.implied_permissions("mend"), documented.into());
        assert!(old.implied_permissions("backup").contains(&Permission::ReportBackups));
        let new = entry("capabilities = []\nexplicit-grants = true");
        assert!(new.implied_permissions("backup").is_empty());
    }

    #[test]
    fn update_keeps_only_the_operators_additions() {
        let manifest = json!({
            "name": "a", "version": "1.0.0", "summary": "s", "impact": "none",
            "permissions": ["change-ring"],
        });
        let manifest = PluginManifest::from_json(ComponentKind::Command, &manifest).unwrap();
        let old =
            entry("capabilities = ['cql', 'change-ring', 'default-login']\nexplicit-grants = true");
        let mut new = entry("capabilities = []\nexplicit-grants = true");
        new.keep_permissions_of(&old, Some(&manifest));
        assert_eq!(new, entry("capabilities = ['default-login']\nexplicit-grants = true"));
    }

    #[test]
    fn declaration_ends_implied_permissions() {
        for (declared, is_explicit) in [("'cql'", false), ("'report-repairs'", true)] {
            let mut new = entry(&format!("capabilities = [{declared}]\nexplicit-grants = true"));
            new.keep_permissions_of(&entry("capabilities = ['default-login']"), None);
            assert_eq!(new.explicit_grants, is_explicit);
        }
    }
}
