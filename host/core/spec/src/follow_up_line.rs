//! Prints the command line of a job that follows another one, such as its undo.
use crate::{
    ArgumentValue, FlagSpellings, Spec, Targets, cluster_settings::SETTINGS, released_spelling,
    to_command_line::shell_quote,
};
use std::collections::BTreeMap;

impl Spec {
    /// Returns a line that runs the same command with other `arguments`, and with those of its own
    /// that `keep` names. It runs on `nodes`; `is_whole_ring` says that the ring has no others.
    ///
    /// The line has this job's connection, order and health checks, but none of its approvals.
    pub fn follow_up_line(
        &self,
        (arguments, keep): (&BTreeMap<String, Vec<String>>, &[String]),
        nodes: &[String],
        is_whole_ring: bool,
        spellings: &FlagSpellings,
    ) -> String {
        let mut next = self.clone();
        next.arguments.retain(|name, _| keep.contains(name));
        next.arguments.extend(arguments.iter().map(|(name, texts)| match texts.is_empty() {
            true => (name.clone(), ArgumentValue::Flag(true)),
            false => (name.clone(), ArgumentValue::Texts(texts.clone())),
        }));
        let Targets { seeds, inventory, .. } = self.targets.clone();
        let hosts = if is_whole_ring && !seeds.is_empty() { Vec::new() } else { nodes.to_vec() };
        next.targets = Targets { seeds, inventory, hosts, ..Targets::default() };
        (next.job, next.output_directory, next.force) = (None, None, false);
        (next.order.stop_after, next.order.yes_through) = (None, None);
        (next.order.allow_long_down, next.lease) = (false, Default::default());
        next.words.clear();
        // A web address may be a secret.
        next.notify.urls.clear();

        let (mut words, mut is_saved) = (next.to_words_for(spellings), false);
        // A value that begins with a dash is in one word with its flag.
        words.retain(|word| {
            if let Some(flag) = word.strip_prefix("--").and_then(|rest| rest.split('=').next()) {
                is_saved = !next.arguments.contains_key(flag)
                    && self.has_saved_value(released_spelling(flag.trim_start_matches("quorate-")));
            }
            !is_saved
        });
        format!("quorate {}", Vec::from_iter(words.iter().map(|word| shell_quote(word))).join(" "))
    }

    /// Returns `true` if the named cluster has filled in this flag. A server refuses most of these.
    fn has_saved_value(&self, flag: &str) -> bool {
        let Some(cluster) = &self.cluster else { return false };
        // The values of the request cannot be told from the saved ones, and none may get lost.
        let is_safety_rule = ["keep", "not-between", "rf"].contains(&flag);
        SETTINGS.iter().any(|setting| setting.key == flag)
            && !cluster.overrides.contains(flag)
            && !is_safety_rule
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ClusterSelection;

    #[test]
    fn line_has_no_approvals_and_no_saved_settings() {
        let mut spec = Spec::new("tune", Targets { seeds: vec!["s".into()], ..Targets::default() });
        for name in ["canary", "slow"] {
            spec.arguments.insert(name.into(), ArgumentValue::Flag(true));
        }
        (spec.force, spec.order.stop_after, spec.login.user) = (true, Some(1), Some("ann".into()));
        spec.targets.data_centers = vec!["dc1".into()];
        let arguments = BTreeMap::from([("set".into(), vec!["a=$x y".into(), "--b".into()])]);
        let line = |spec: &Spec, is_whole| {
            spec.follow_up_line(
                (&arguments, &["slow".into()]),
                &["n1".into()],
                is_whole,
                &FlagSpellings::default(),
            )
        };
        let start = "quorate tune --set 'a=$x y' --set=--b --slow";
        assert_eq!(line(&spec, true), format!("{start} --seed-host s --ssh-username ann"));
        let (name, overrides) = ("prod".into(), ["ssh-username".into()].into());
        spec.cluster = Some(ClusterSelection { name, overrides, ..ClusterSelection::default() });
        let expected = format!("{start} --cluster prod --node n1 --ssh-username ann");
        assert_eq!(line(&spec, false), expected);
    }
}
