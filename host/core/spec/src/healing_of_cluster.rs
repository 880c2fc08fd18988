//! Reads the settings of self-healing from those of a cluster.
use crate::{
    cluster::ClusterSpec,
    healing::{
        HEAL_COMMAND_SETTING, HEAL_SETTING, HEAL_WAIT_SETTING, HealRule, HealSettings,
        parse_heal_command,
    },
};

impl HealSettings {
    /// Reads the settings of a cluster. A later entry overrides an earlier one.
    pub fn of(cluster: &ClusterSpec) -> Self {
        let mut settings = Self::default();
        // The entries were checked when the cluster was saved.
        for list in cluster.texts(HEAL_SETTING) {
            list.split(',').for_each(|entry| drop(settings.set_mode(entry)));
        }
        for list in cluster.texts(HEAL_WAIT_SETTING) {
            list.split(',').for_each(|entry| drop(settings.set_wait(entry)));
        }
        settings
    }
}

impl HealRule {
    /// Returns the command with which the rule repairs its fault in this cluster.
    pub fn command_in(self, cluster: &ClusterSpec) -> String {
        let lists = cluster.texts(HEAL_COMMAND_SETTING);
        let mut entries =
            lists.iter().flat_map(|list| list.split(',')).flat_map(parse_heal_command);
        let saved = entries.rfind(|(rule, _)| *rule == self);
        saved.map_or(self.default_command(), |(_, command)| command).to_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::SettingValue::Text;

    fn cluster(key: &str, value: &str) -> ClusterSpec {
        let settings = [("seed-host", "n1"), (key, value)];
        let settings = settings.map(|(key, value)| (key.to_owned(), Text(value.into()))).into();
        ClusterSpec { settings, ..ClusterSpec::default() }
    }

    #[test]
    fn later_entry_overrides_all() {
        let settings = HealSettings::of(&cluster(HEAL_SETTING, "all=propose, replace-dead = off"));
        assert_eq!(HealRule::ALL.map(|rule| settings.is_on(rule)), [true, true, false, true]);
    }

    #[test]
    fn rejects_unknown_names_and_bare_numbers() {
        for (key, value, why) in [
            (HEAL_SETTING, "act", "RULE=MODE"),
            (HEAL_COMMAND_SETTING, "all=bounce", "start-stopped"),
            (HEAL_COMMAND_SETTING, "start-stopped=bounce --fast", "without flags"),
            (HEAL_SETTING, "start=act", "start-stopped"),
            (HEAL_SETTING, "all=on", "off, propose or act"),
            (HEAL_WAIT_SETTING, "replace-dead=30", "unit"),
            (HEAL_WAIT_SETTING, "all=1m", "quiet"),
        ] {
            let (_, message) = cluster(key, value).validate().unwrap_err();
            assert!(message.contains(why), "{value}: {message}");
        }
    }
}
