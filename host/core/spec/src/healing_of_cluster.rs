//! Reads the settings of self-healing from those of a cluster.
use crate::{
    cluster::ClusterSpec,
    healing::{HEAL_SETTING, HEAL_WAIT_SETTING, HealSettings},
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{HealRule, SettingValue::Text};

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
