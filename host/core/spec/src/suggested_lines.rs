//! Completes the command lines that messages suggest, so that they can be pasted. A message writes
//! its line in backticks and without a cluster; the client that prints it adds the cluster.
use crate::{
    FlagSpellings, Spec, Targets, check_cluster_name, released_spelling,
    to_command_line::shell_quote,
};

/// quorate's verbs that reach no cluster, or name it in another way. All commands take a cluster.
const VERBS_WITHOUT_CLUSTER: &str = "audit cancel check-in cleanup-jobs cluster completions \
    continue demo explain findings help jobs login logout logs machines man pause plugin queue \
    resume runbook schedule serve server set shell show skip stop suspend token watch";

/// Returns `true` if a line, without the program's name, works on the nodes of a cluster.
pub fn works_on_cluster(line: &str) -> bool {
    let verb = line.split_whitespace().next().unwrap_or_default();
    verb.starts_with(|letter: char| letter.is_ascii_lowercase())
        && VERBS_WITHOUT_CLUSTER.split(' ').all(|other| other != verb)
}

/// Adds `flags` to each line that stands between the two marks and lacks its cluster.
pub fn with_cluster_flags(text: &str, [open, close]: [&str; 2], flags: &str) -> String {
    let start = format!("{open}quorate ");
    let complete = |piece: &str| {
        let line = piece.split_once(close)?.0.split(" -- ").next()?;
        let is_whole = line.split([' ', '\n', '=']).any(|word| {
            ["-c", "--cluster", "--seed-host", "--inventory", "--help"].contains(&word)
        });
        (works_on_cluster(line) && !is_whole).then(|| [line, flags, &piece[line.len()..]].concat())
    };
    let mut pieces = text.split(&start);
    let first = pieces.next().unwrap_or_default().to_owned();
    pieces.fold(first, |done, piece| done + &start + complete(piece).as_deref().unwrap_or(piece))
}

impl Spec {
    /// Returns the flags that select and reach this request's cluster, each after a blank. Labels
    /// give none, because a line with them would work on other clusters too.
    pub fn cluster_flags(&self) -> String {
        let Self { cluster, targets, addressing, login, mut nodetool, cql, .. } = self.clone();
        // Messages end up in logs.
        let args = nodetool.args.as_deref().unwrap_or_default().to_lowercase().replace("-pwf", "");
        if args.contains("password") || args.contains("-pw") {
            nodetool.args = Some("ARGS".into());
        }
        let name = self.new_cluster.as_ref().or(cluster.as_ref().map(|cluster| &cluster.name));
        let Targets { mut seeds, hosts, inventory, .. } = targets;
        if name.is_none() && seeds.is_empty() {
            seeds.extend(hosts.into_iter().take(1));
        }
        if name.map_or(seeds.is_empty() && inventory.is_none(), |name| {
            check_cluster_name(name).is_err()
        }) {
            return String::new();
        }
        // An inventory's group would add its hosts to those that the line names.
        let bare = Self::new("", Targets { seeds, inventory, ..Targets::default() });
        let access = Self { addressing, login, nodetool, cql, ..bare };
        let mut words = access.to_words_for(&FlagSpellings::default()).split_off(1);
        if let Some(name) = name {
            // A job's request also has the saved settings, which the name stands for.
            let typed = cluster.as_ref().map(|cluster| &cluster.overrides);
            let mut is_typed = false;
            words.retain(|word| {
                if let Some(flag) = word.strip_prefix("--").and_then(|rest| rest.split('=').next())
                {
                    is_typed = typed.is_some_and(|typed| typed.contains(released_spelling(flag)));
                }
                is_typed
            });
            words.splice(..0, ["-c".to_owned(), name.clone()]);
        }
        words.iter().flat_map(|word| [" ".to_owned(), shell_quote(word)]).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ClusterSelection;

    #[test]
    fn only_lines_that_lack_their_cluster_get_it() {
        for marked in [
            "run `quorate node start n1^`, then `quorate repair^`",
            "`quorate own --fast^ -- sh -c true`",
            "`quorate continue k1`, `quorate repair --help`, `quorate --server U jobs`",
            "`quorate health -c lab`, `quorate health --cluster=lab`, `quorate COMMAND`",
            "quorate health is no line, and `quorate repair --node n… was cut",
        ] {
            let text = with_cluster_flags(&marked.replace('^', ""), ["`"; 2], " -c prod");
            assert_eq!(text, marked.replace('^', " -c prod"));
        }
    }

    #[test]
    fn flags_have_the_access_but_no_targets_or_saved_settings() {
        let mut spec = Spec::new("own", Targets::default());
        (spec.login.user, spec.login.jump) = (Some("a b".into()), Some("gate".into()));
        assert_eq!(spec.cluster_flags(), "");
        spec.targets.inventory_group = Some("db".into());
        (spec.targets.hosts, spec.force) = (vec!["n1".into(), "n2".into()], true);
        assert_eq!(spec.cluster_flags(), " --seed-host n1 --ssh-username 'a b' --ssh-jump gate");
        spec.nodetool.args = Some("-DkeyStorePassword=hunter2".into());
        assert!(spec.cluster_flags().ends_with(" --jmx-args ARGS"));
        for (name, flags) in [("prod", " -c prod --ssh-jump gate"), ("env=prod", "")] {
            let (name, overrides) = (name.into(), ["ssh-jump".into()].into());
            spec.cluster = Some(ClusterSelection { name, overrides, ..Default::default() });
            assert_eq!(spec.cluster_flags(), flags);
        }
        (spec.cluster, spec.new_cluster) = (None, Some("new".into()));
        assert_eq!(spec.cluster_flags(), " -c new");
    }
}
