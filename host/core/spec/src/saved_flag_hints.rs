//! Hints for errors that name a flag which nobody typed, because a named cluster saves its value.
use crate::{Spec, cluster::ClusterSpec, cluster_settings::find_setting, released_spelling};
use std::collections::BTreeSet;

/// The settings whose removal is no cure: quorate finds nodes, machines and its state through them.
const NEEDED_SETTINGS: [&str; 6] =
    ["seed-host", "lease-dir", "remote-dir", "provider", "provider-setting", "provider-tag"];

impl ClusterSpec {
    /// Returns a hint for each flag in the text of an error whose value came from this cluster.
    /// `request` must not have the cluster's saved arguments yet.
    pub fn saved_flag_hints(&self, request: &Spec, text: &str) -> Vec<String> {
        let words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '-');
        let flags = BTreeSet::from_iter(words.filter_map(|word| word.strip_prefix("--")));
        flags.into_iter().filter_map(|flag| self.saved_flag_hint(request, flag)).collect()
    }

    fn saved_flag_hint(&self, request: &Spec, flag: &str) -> Option<String> {
        let (selection, command) = (request.cluster.as_ref()?, &request.command);
        let setting = released_spelling(flag);
        if request.arguments.contains_key(flag) || selection.without.contains(setting) {
            return None;
        }
        let key = if self.arguments.get(command).is_some_and(|saved| saved.contains_key(flag)) {
            format!("arguments.{command}.{flag}")
        } else if self.is_set(setting) && !selection.replaces(find_setting(setting)?) {
            setting.to_owned()
        } else {
            return None;
        };
        let set = format!("quorate cluster set {}", selection.name);
        let hint = format!("--{flag} is saved with the cluster: give a new value to `{set}`");
        Some(match NEEDED_SETTINGS.contains(&flag) {
            true => hint,
            false => format!("{hint}, or run `{set} --unset {key}`"),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{ArgumentValue, ClusterSelection, SettingValue, Targets};

    fn hints(text: &str, change: impl FnOnce(&mut Spec, &mut ClusterSelection)) -> Vec<String> {
        let saved = |key: &str| (key.to_owned(), SettingValue::Text("x".into()));
        let cluster = ClusterSpec {
            settings: ["seed-host", "inventory", "sudo"].map(saved).into(),
            arguments: [("repair".to_owned(), [saved("intensity")].into())].into(),
            ..ClusterSpec::default()
        };
        let mut request = Spec::new("repair", Targets::default());
        let mut selection = ClusterSelection { name: "shop".into(), ..Default::default() };
        change(&mut request, &mut selection);
        cluster.saved_flag_hints(&Spec { cluster: Some(selection), ..request }, text)
    }

    #[test]
    fn saved_flag_gets_a_cure_for_the_cluster() {
        for (text, end) in [
            ("--inventory: bad; use --inventory b", "`quorate cluster set shop --unset inventory`"),
            ("remove --sudo, or pass --ssh-username", "--unset sudo`"),
            ("--intensity is too high", "--unset arguments.repair.intensity`"),
            ("check --seed-host", "`quorate cluster set shop`"),
        ] {
            let found = hints(text, |_, _| {});
            assert!(matches!(&found[..], [hint] if hint.ends_with(end)), "{found:?}");
        }
        assert!(NEEDED_SETTINGS.iter().all(|key| find_setting(key).is_some()));
    }

    #[test]
    fn typed_or_ignored_flag_gets_no_hint() {
        let found = hints("--inventory --sudo --intensity --sudo-args", |request, selection| {
            request.arguments.insert("intensity".into(), ArgumentValue::Texts(vec!["9".into()]));
            selection.overrides.insert("inventory".into());
            selection.without.insert("sudo".into());
        });
        assert_eq!(found, [""; 0]);
    }
}
