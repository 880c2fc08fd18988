//! Named clusters: saved settings that stand in for the flags of a request.
use crate::{
    Spec, Targets, check_job_id,
    cluster_settings::{
        JMX_SETTINGS, NO_REPAIR_ALARM, PROTECT_SETTING, SETTINGS, SHARED_ARGUMENTS, Setting,
        SettingKind, SettingValue, find_setting,
    },
    roles::CommandRoles,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The name that selects no cluster.
pub const NO_CLUSTER: &str = "none";

/// The part of a [`Spec`] that belongs to a cluster. It names secrets and holds none.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", default, deny_unknown_fields)]
#[schemars(rename = "ClusterSettings", extend("required" = ["settings"]))]
#[schemars(description = "The keys of a cluster file. Paths are names in the secrets directory.")]
pub struct ClusterSpec {
    /// The values by [`Setting::key`].
    #[schemars(description = "The values by key.")]
    #[schemars(extend("examples" = [{"seed-host": "127.0.0.1"}]))]
    pub settings: BTreeMap<String, SettingValue>,
    /// Arguments of single commands, by command and then by name.
    pub arguments: BTreeMap<String, BTreeMap<String, SettingValue>>,
    /// The operator's own labels.
    pub labels: BTreeMap<String, String>,
}

/// A request's choice of a named cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default, deny_unknown_fields)]
pub struct ClusterSelection {
    /// The cluster's name.
    pub name: String,
    /// The settings for which the request has a flag. A `Spec` alone cannot tell a flag with the
    /// default value from a missing one.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub overrides: BTreeSet<String>,
    /// The saved settings that the request ignores (`--without`).
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub without: BTreeSet<String>,
    /// The saved `conf-dir`. The host's checks need it, even if the command has no such argument.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub conf_dir: Option<String>,
    /// The command's store is the saved one, and was not typed. The engine sets it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub uses_saved_store: bool,
}

impl ClusterSelection {
    /// Returns `false` if the request says itself where the ring is read. An inventory does: its
    /// hosts are the targets, and with the saved seeds all nodes would be.
    pub fn uses_saved_seeds(&self) -> bool {
        !["seed-host", "inventory"].iter().any(|flag| self.overrides.contains(*flag))
            && !self.without.contains("seed-host")
    }

    /// Returns `true` if the request replaces or ignores the saved value of `setting`.
    pub(crate) fn replaces(&self, setting: &Setting) -> bool {
        self.without.contains(setting.key)
            || setting.key == "seed-host" && !self.uses_saved_seeds()
            || setting.parent.is_some_and(|parent| self.without.contains(parent))
            || !setting.adds_up && self.overrides.iter().any(|flag| setting.is_replaced_by(flag))
    }
}

/// Checks that `name` can name a cluster. Like a job's id, it becomes a file name.
///
/// # Errors
/// A description of valid names.
pub fn check_cluster_name(name: &str) -> Result<(), String> {
    match name {
        NO_CLUSTER => Err(format!("`{NO_CLUSTER}` is reserved for \"no cluster\"")),
        name => check_job_id(name),
    }
}

/// Returns `true` if a cluster's labels have `env=prod` or `env=production`, in any case.
pub fn is_production(labels: &BTreeMap<String, String>) -> bool {
    let is = |text: &str, word: &str| text.trim().eq_ignore_ascii_case(word);
    labels.iter().any(|(key, it)| is(key, "env") && (is(it, "prod") || is(it, "production")))
}

impl ClusterSpec {
    /// Returns those flags of a request that a cluster can save.
    pub fn from_request(spec: &Spec, roles: &CommandRoles) -> Self {
        let shared = |(key, role): (&str, _)| {
            Some((key.to_owned(), roles.value(role, &spec.arguments)?.clone()))
        };
        let arguments = SHARED_ARGUMENTS.into_iter().filter_map(shared).collect();
        let spec = Spec { words: Vec::new(), arguments, ..spec.clone() };
        let mut words = spec.to_words().into_iter().peekable();
        let mut settings = BTreeMap::<String, SettingValue>::new();
        while let Some(word) = words.next() {
            let Some(flag) = word.strip_prefix("--") else { continue };
            // A value that begins with a dash is always attached to its flag.
            let (key, text) = match flag.split_once('=') {
                Some((key, text)) => (key, Some(text.to_owned())),
                None => (flag, words.next_if(|next| !next.starts_with('-'))),
            };
            let Some(Setting { kind, .. }) = find_setting(key) else { continue };
            let value = match text {
                None => SettingValue::Switch(true),
                Some(text) if matches!(kind, SettingKind::List | SettingKind::Paths) => {
                    let earlier = settings.get(key).map(SettingValue::texts).unwrap_or_default();
                    SettingValue::List([earlier, vec![text]].concat())
                }
                Some(text) => {
                    let number = text.parse().ok().filter(|_| *kind == SettingKind::Number);
                    number.map_or(SettingValue::Text(text), SettingValue::Number)
                }
            };
            settings.insert(key.to_owned(), value);
        }
        Self { settings, ..Self::default() }
    }

    /// Returns the value that is saved for an argument: the command's own, or else a shared one.
    pub fn saved_argument(
        &self,
        command: &str,
        roles: &CommandRoles,
        name: &str,
    ) -> Option<&SettingValue> {
        let own = self.arguments.get(command).and_then(|saved| saved.get(name));
        let shared = SHARED_ARGUMENTS.iter().find(|(_, role)| roles.argument_has(name, *role));
        own.or_else(|| self.settings.get(shared?.0))
    }

    /// Returns `true` if `--without KEY` means a saved argument of this command, and not the
    /// setting with the same name.
    pub fn argument_hides_setting(&self, command: &str, key: &str) -> bool {
        JMX_SETTINGS.contains(&key)
            && self.arguments.get(command).is_some_and(|saved| saved.contains_key(key))
    }

    fn selection_of_settings(&self, spec: &Spec) -> ClusterSelection {
        let mut selection = spec.cluster.clone().unwrap_or_default();
        selection.without.retain(|key| !self.argument_hides_setting(&spec.command, key));
        selection
    }

    /// Returns the values of a setting; none if it is not saved.
    pub fn texts(&self, key: &str) -> Vec<String> {
        self.settings.get(key).map(SettingValue::texts).unwrap_or_default()
    }

    /// Returns `true` if jobs that stop nodes or cannot be undone need the operator's consent.
    pub fn is_protected(&self) -> bool {
        self.is_set(PROTECT_SETTING)
    }

    /// Returns the keyspaces and tables whose repair is never due.
    pub fn no_repair_alarm(&self) -> Vec<String> {
        let lists = self.texts(NO_REPAIR_ALARM);
        lists.iter().flat_map(|list| list.split(',')).map(|it| it.trim().to_owned()).collect()
    }

    /// Checks every setting, and their combination.
    ///
    /// # Errors
    /// The key at fault, if there is one, and the problem.
    pub fn validate(&self) -> Result<(), (Option<&str>, String)> {
        let seeds = vec!["seed".to_owned()];
        let mut spec = Spec::new("", Targets { seeds, ..Targets::default() });
        for (key, value) in &self.settings {
            let fault = |why: String| (Some(key.as_str()), why);
            let setting = find_setting(key).ok_or_else(|| fault("unknown key".into()))?;
            setting.apply(value, &mut spec).map_err(fault)?;
            spec.validate().map_err(|error| fault(error.message))?;
            if !self.is_set(key) {
                continue;
            }
            let is_rival = |other: &&str| other != key && self.is_set(other);
            if let Some(other) = setting.alternatives.iter().copied().find(is_rival) {
                return Err(fault(format!("cannot be used together with {other}")));
            }
            if let Some(parent) = setting.parent.filter(|parent| !self.is_set(parent)) {
                return Err(fault(format!("needs {parent} too")));
            }
        }
        match self.settings.get("seed-host").is_some_and(|seeds| !seeds.texts().is_empty()) {
            true => Ok(()),
            false => Err((None, "seed-host is missing: name at least one node".into())),
        }
    }

    pub(crate) fn is_set(&self, key: &str) -> bool {
        self.settings.get(key).is_some_and(|value| *value != SettingValue::Switch(false))
    }

    /// Fills `spec` with the saved settings that `is_wanted` accepts and the request does not
    /// replace. Commands' arguments are left to the caller, who knows the command.
    ///
    /// # Errors
    /// A value is invalid; see [`validate`](Self::validate).
    pub fn apply(
        &self,
        spec: &mut Spec,
        is_wanted: impl Fn(&Setting) -> bool,
    ) -> Result<(), String> {
        let selection = self.selection_of_settings(spec);
        for setting in SETTINGS.iter().filter(|it| is_wanted(it) && !selection.replaces(it)) {
            let Some(value) = self.settings.get(setting.key) else { continue };
            // Never try one account's password on another.
            if setting.user.is_some_and(|user| self.names_other_user(user, spec)) {
                continue;
            }
            setting.apply(value, spec).map_err(|why| format!("{}: {why}", setting.key))?;
        }
        Ok(())
    }

    /// Returns `true` if the user of `spec` under this key is not the saved one.
    fn names_other_user(&self, key: &str, spec: &Spec) -> bool {
        let given = match key {
            "ssh-username" => &spec.login.user,
            "jmx-username" => &spec.nodetool.user,
            "prometheus-url" => &spec.checks.prometheus_url,
            _ => &spec.cql.user,
        };
        self.settings.get(key).is_some_and(|saved| saved.texts().first() != given.as_ref())
    }

    /// Replaces the credentials and the `conf-dir` that a job took from this cluster with those
    /// saved now.
    ///
    /// The SSH user, sudo and the directories on the nodes stay. They decide where the job's
    /// actions keep their claims, and an action whose claim is not found could run twice.
    /// The provider and its settings are replaced too, unless the cluster now has another tag. The
    /// tag stays, or the job would not find its machines and would create them again.
    ///
    /// # Errors
    /// A value is invalid; see [`validate`](Self::validate).
    pub fn refresh_credentials(&self, spec: &mut Spec) -> Result<(), String> {
        let selection = self.selection_of_settings(spec);
        let saved_user = self.settings.get("ssh-username").map(SettingValue::texts);
        let is_same_user =
            saved_user.as_ref().and_then(|it| it.first()) == spec.login.user.as_ref();
        let is_same_tag = self.texts("provider-tag").pop() == spec.provider.tag;
        let is_renewed = |setting: &Setting| {
            setting.reset.is_some()
                && (is_same_user || !setting.key.contains("ssh-"))
                && (is_same_tag || !setting.key.starts_with("provider"))
        };
        let renewed = SETTINGS.iter().filter(|it| is_renewed(it) && !selection.replaces(it));
        renewed.filter_map(|setting| setting.reset).for_each(|reset| reset(spec));
        self.apply(spec, is_renewed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{JmxMode, JmxPassword, SecretReference};
    use SettingValue::{List, Number, Switch, Text};

    fn cluster(settings: &[(&str, SettingValue)]) -> ClusterSpec {
        let seed = [("seed-host", Text("n1".into()))];
        let all = seed.iter().chain(settings);
        let settings = all.map(|(key, value)| ((*key).to_owned(), value.clone())).collect();
        ClusterSpec { settings, ..ClusterSpec::default() }
    }

    fn request(overrides: &[&str], without: &[&str]) -> Spec {
        let set = |keys: &[&str]| keys.iter().map(|key| (*key).to_owned()).collect();
        let selection = ClusterSelection {
            name: "p".into(),
            overrides: set(overrides),
            without: set(without),
            ..ClusterSelection::default()
        };
        Spec { cluster: Some(selection), ..Spec::new("restart", Targets::default()) }
    }

    fn logins() -> ClusterSpec {
        cluster(&[
            ("ssh-username", Text("ops".into())),
            ("ssh-identity-file", Text("/old".into())),
            ("ssh-handshakes", Number(8)),
            ("sudo", Switch(true)),
            ("sudo-args", Text("-g db".into())),
            ("jmx-username", Text("jmx".into())),
            ("jmx-password-from", Text("env:OLD".into())),
        ])
    }

    fn from_env(name: &str) -> Option<JmxPassword> {
        Some(JmxPassword::Reference(SecretReference::Env(name.into())))
    }

    #[test]
    fn flag_with_default_value_overrides_setting() {
        let (mut plain, mut flagged) = (request(&[], &[]), request(&["ssh-handshakes"], &[]));
        logins().apply(&mut plain, |_| true).unwrap();
        logins().apply(&mut flagged, |_| true).unwrap();
        assert_eq!((plain.login.max_handshakes, flagged.login.max_handshakes), (8, 64));
        assert_eq!(plain.login.sudo.unwrap().args, ["-g", "db"]);
        assert_eq!(plain.nodetool.password, from_env("OLD"));
    }

    #[test]
    fn without_drops_setting_and_its_dependents() {
        let mut spec = request(&[], &["sudo", "jmx-username"]);
        logins().apply(&mut spec, |_| true).unwrap();
        assert_eq!((spec.login.sudo, spec.nodetool.password), (None, None));
    }

    #[test]
    fn saved_password_is_only_for_saved_user() {
        for (user, password) in [("jmx", from_env("OLD")), ("other", None)] {
            let mut spec = request(&["jmx-username"], &[]);
            spec.nodetool.user = Some(user.into());
            logins().apply(&mut spec, |_| true).unwrap();
            assert_eq!(spec.nodetool.password, password);
        }
    }

    #[test]
    fn any_password_flag_overrides_saved_reference() {
        let mut spec = request(&["jmx-password"], &[]);
        spec.nodetool.password = Some(JmxPassword::Prompt);
        logins().apply(&mut spec, |_| true).unwrap();
        assert_eq!(spec.nodetool.password, Some(JmxPassword::Prompt));
    }

    #[test]
    fn blackouts_add_up_and_windows_do_not() {
        let saved = List(vec!["Sat UTC".into()]);
        let mut spec = request(&["between", "not-between"], &[]);
        spec.order.windows.between.push("Mon UTC".parse().unwrap());
        spec.order.windows.not_between.push("Tue UTC".parse().unwrap());
        let cluster = cluster(&[("between", saved.clone()), ("not-between", saved)]);
        cluster.apply(&mut spec, |_| true).unwrap();
        let windows = spec.order.windows;
        assert_eq!((windows.between.len(), windows.not_between.len()), (1, 2));
    }

    #[test]
    fn level_of_one_keyspace_keeps_the_other_saved_levels() {
        let mut spec = request(&["keep"], &[]);
        spec.guarantee.keep.push("shop=ONE".parse().unwrap());
        cluster(&[("keep", Text("QUORUM,shop=QUORUM".into()))]).apply(&mut spec, |_| true).unwrap();
        assert_eq!(spec.guarantee.keep, ["shop=ONE", "QUORUM"].map(|it| it.parse().unwrap()));
    }

    #[test]
    fn refresh_renews_credentials_but_not_the_account() {
        let mut spec = request(&[], &[]);
        logins().apply(&mut spec, |_| true).unwrap();
        let mut changed = logins();
        changed.settings.insert("ssh-identity-file".into(), Text("/new".into()));
        changed.settings.insert("jmx-password-from".into(), Text("env:NEW".into()));
        changed.settings.retain(|key, _| !key.starts_with("sudo"));
        let mut same_user = spec.clone();
        changed.refresh_credentials(&mut same_user).unwrap();
        assert_eq!(same_user.login.identity_files, [std::path::Path::new("/new")]);
        assert_eq!(same_user.nodetool.password, from_env("NEW"));
        assert_eq!(same_user.login.sudo, spec.login.sudo);

        changed.settings.insert("ssh-username".into(), Text("root".into()));
        let mut other_user = spec.clone();
        changed.refresh_credentials(&mut other_user).unwrap();
        assert_eq!(other_user.login, spec.login);
    }

    #[test]
    fn refresh_renews_jmx_mode_unless_it_was_typed() {
        use JmxMode::{Auto, Off, Require};
        let off = cluster(&[("jmx", Text("off".into()))]);
        for (stored, typed, saved, expected) in [
            (None, &[][..], &logins(), None),
            (Some(Require), &[], &logins(), Some(Auto)),
            (Some(Require), &[], &off, Some(Off)),
            (Some(Auto), &["jmx"], &off, Some(Auto)),
        ] {
            let mut spec = request(typed, &[]);
            spec.nodetool.jmx.mode = stored;
            saved.refresh_credentials(&mut spec).unwrap();
            assert_eq!(spec.nodetool.jmx.mode, expected);
            assert_eq!(spec.to_words().join(" ").contains("--jmx auto"), !typed.is_empty());
        }
    }

    fn provided(tag: &str, entries: [&str; 2]) -> ClusterSpec {
        cluster(&[
            ("provider", Text("ec2".into())),
            ("provider-tag", Text(tag.into())),
            ("provider-setting", List(entries.map(String::from).into())),
        ])
    }

    #[test]
    fn refresh_renews_provider_settings_but_not_flags_or_tag() {
        let mut spec = request(&["provider-setting"], &[]);
        spec.provider.settings.insert("image".into(), "new".into());
        let values = |spec: &Spec| Vec::from_iter(spec.provider.merged_settings().into_values());
        provided("t", ["image=old", "size=typo"]).apply(&mut spec, |_| true).unwrap();
        assert_eq!(values(&spec), ["new", "typo"]);
        provided("t", ["image=old", "size=big"]).refresh_credentials(&mut spec).unwrap();
        assert_eq!(values(&spec), ["new", "big"]);
        let before = spec.clone();
        provided("other", ["image=x", "size=y"]).refresh_credentials(&mut spec).unwrap();
        assert_eq!(spec, before);
    }

    #[test]
    fn settings_of_a_request_give_the_same_request() {
        let (mut spec, mut again) = (request(&[], &[]), request(&[], &[]));
        logins().apply(&mut spec, |_| true).unwrap();
        provided("t", ["a=--sudo", "b=x=y, z"]).apply(&mut spec, |_| true).unwrap();
        ClusterSpec::from_request(&spec, &CommandRoles::of_released(&spec.command))
            .apply(&mut again, |_| true)
            .unwrap();
        assert_eq!(again, spec);
    }

    #[test]
    fn validate_names_the_key() {
        assert_eq!(logins().validate(), Ok(()));
        for (key, value, why) in [
            ("jmx-port", Number(70_000), "between 1 and 65535"),
            ("jmx-port", List(vec![]), "a number"),
            ("jmx", Text("on".into()), "auto, require, off"),
            ("cql-tls", Text("yes".into()), "true or false"),
            ("stable", Text("1w".into()), "such as 90s"),
            ("sudo-args", Text("-g db".into()), "needs sudo"),
            ("provider", Text("ec2".into()), "needs provider-tag"),
            ("provider-tag", Text("../x".into()), "letters, digits"),
            ("provider-setting", Text("image".into()), "KEY=VALUE"),
            ("provider-setting", List(vec!["a=1".into(), "a=2".into()]), "twice"),
            ("keep", Text("ALL".into()), "LOCAL_QUORUM"),
            ("ssh-handshakes", Number(0), "ssh-handshakes"),
        ] {
            let cluster = cluster(&[(key, value)]);
            let (at, message) = cluster.validate().unwrap_err();
            assert!(at == Some(key) && message.contains(why), "{key}: {message}");
        }
        let both =
            [("ssh-password-from", Text("env:A".into())), ("ask-ssh-password", Switch(true))];
        assert!(cluster(&both).validate().unwrap_err().1.contains("together"));
        assert!(ClusterSpec::default().validate().unwrap_err().1.contains("seed-host"));
    }
}
