//! Finds the candidates for the word at the cursor, from the clap tree and from a site's names.
use super::{
    line::{CQL_VERB, YES_ALL, statement_index, verb_index},
    servers::ALL,
    tokens::{Token, TokenKind, tokenize},
};
use crate::manifest_flags::takes_keyspace;
use clap::{Arg, Command};

/// The shell's own words, with their descriptions.
pub(super) const OWN_WORDS: [(&str, &str); 4] = [
    ("use", "Select a cluster, a server, or both"),
    ("servers", "List the servers, and check that they answer"),
    ("help", "Show the commands, or the help of one"),
    ("exit", "Leave the shell; jobs continue"),
];

const FILTERS: [(&str, &str); 2] =
    [("json", "Print JSON instead of text"), ("grep", "Print only the lines with a word")];

/// The CQL words that a keyspace may follow.
const BEFORE_KEYSPACE: [&str; 6] = ["FROM", "INTO", "KEYSPACE", "TABLE", "TRUNCATE", "UPDATE"];

/// A word and its description.
pub(super) type Candidate = (String, String);

/// A kind of names that a site has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Names {
    Clusters,
    Jobs,
    Schedules,
    Findings,
    Machines,
    Nodes(Owner),
    DataCenters(Owner),
    Racks(Owner),
    Keyspaces(Owner),
    Tables(Owner),
}

/// The way in which a line names the cluster whose nodes or keyspaces are wanted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Owner {
    Selected,
    Cluster(String),
    Job(String),
}

/// The knowledge that completion needs. `site` is a name after `@`; `None` for the selected site.
pub(super) trait NameSource {
    fn sites(&mut self) -> Vec<Candidate>;
    fn tree(&mut self, site: Option<&str>) -> Command;
    fn names(&mut self, site: Option<&str>, names: Names) -> Vec<Candidate>;
}

fn owned(pairs: &[(&str, &str)]) -> Vec<Candidate> {
    pairs.iter().map(|(word, text)| ((*word).into(), (*text).into())).collect()
}

fn describe(text: Option<impl ToString>) -> String {
    text.map(|text| text.to_string()).unwrap_or_default()
}

fn subcommands(command: &Command) -> Vec<Candidate> {
    let visible =
        command.get_subcommands().filter(|it| !it.is_hide_set() && it.get_name() != "help");
    visible.map(|it| (it.get_name().into(), describe(it.get_about()))).collect()
}

/// Returns the candidates for the end of `line`, and the offset of the text that they replace.
pub(super) fn complete(line: &str, source: &mut dyn NameSource) -> (usize, Vec<Candidate>) {
    let mut tokens = tokenize(line);
    let typed = tokens.pop_if(|it| it.kind == TokenKind::Word && it.span.end == line.len());
    let word = typed.as_ref().map_or("", |it| &it.text);
    let before = tokens.last().map_or(0, |it| it.span.end);
    let is_comment = typed.is_none() && line[before..].contains('#');
    if is_comment || typed.as_ref().is_some_and(|it| !it.is_plain()) {
        return (line.len(), Vec::new());
    }
    // In a list, or after `--flag=`, only the last part is completed.
    let separators: &[char] = if word.starts_with('-') { &[',', '='] } else { &[','] };
    let mut partial = word.rsplit(separators).next().unwrap_or_default();
    let takes_site = tokens.is_empty() || tokens.len() == 1 && tokens[0].is("use");
    let mut found = match word.starts_with('@') && takes_site {
        true => {
            partial = partial.trim_start_matches('@');
            let all = tokens.is_empty().then(|| (ALL.into(), "All servers".into()));
            source.sites().into_iter().chain(all).collect()
        }
        false => candidates(&tokens, word, source),
    };
    found.retain(|(name, _)| name.starts_with(partial));
    (line.len() - partial.len(), found)
}

/// Returns everything that may follow `tokens`. `word` is what has been typed of it.
fn candidates(tokens: &[Token], word: &str, source: &mut dyn NameSource) -> Vec<Candidate> {
    if tokens.last().is_some_and(|it| it.kind == TokenKind::Pipe) {
        return owned(&FILTERS);
    }
    if tokens.iter().any(|it| it.kind != TokenKind::Word) {
        return Vec::new();
    }
    let servers = tokens.first().and_then(|it| it.text.strip_prefix('@'));
    let site = servers.and_then(|names| names.split(',').next());
    let words = Vec::from_iter(tokens[verb_index(tokens)..].iter().map(|it| it.text.as_str()));
    let mut found = match words[..] {
        [] => {
            let own = owned(if tokens.is_empty() { &OWN_WORDS } else { &[] });
            let mut verbs = [own, subcommands(&source.tree(site))].concat();
            verbs.retain(|(name, _)| name != "shell");
            verbs.sort();
            return verbs;
        }
        ["use"] => return source.names(None, Names::Clusters),
        ["use", site] if site.starts_with('@') => {
            return source.names(Some(&site[1..]), Names::Clusters);
        }
        ["help", ref path @ ..] => {
            let tree = source.tree(site);
            let found = path.iter().try_fold(&tree, |it, name| it.find_subcommand(name));
            return found.map(subcommands).unwrap_or_default();
        }
        _ => {
            let tree = source.tree(site);
            let cql = tree.find_subcommand(CQL_VERB);
            let has_statement = cql.and_then(|cql| statement_index(tokens, cql)).is_some();
            Arguments { site, source }.complete(&tree, &words, word, has_statement)
        }
    };
    if word.starts_with("--") && servers.is_some_and(|it| it == ALL || it.contains(',')) {
        found.push((YES_ALL.into(), "Allow a change on several servers".into()));
    }
    found
}

fn find_flag<'a>(command: &'a Command, word: &str) -> Option<&'a Arg> {
    command.get_arguments().find(|arg| match word.strip_prefix("--") {
        Some(long) => crate::flag_names::has_long(arg, long),
        None => arg.get_short().is_some_and(|short| word == format!("-{short}")),
    })
}

/// Completes the arguments of a verb.
struct Arguments<'a> {
    site: Option<&'a str>,
    source: &'a mut dyn NameSource,
}

impl Arguments<'_> {
    fn complete(
        &mut self,
        tree: &Command,
        words: &[&str],
        word: &str,
        has_statement: bool,
    ) -> Vec<Candidate> {
        let (mut command, mut path) = (tree, Vec::new());
        let (mut owner, mut positionals, mut awaited) = (Owner::Selected, 0, None::<&Arg>);
        for (index, typed) in words.iter().enumerate() {
            let (name, value) = match typed.split_once('=') {
                Some((name, value)) if typed.starts_with("--") => (name, Some(value)),
                _ => (*typed, None),
            };
            let given = if *typed == "--" {
                // Only a schedule has a command of quorate after the dashes.
                return match (&path[..], &words[index + 1..]) {
                    (["schedule", "add"], []) => {
                        subcommands(tree.find_subcommand("plan").unwrap_or(tree))
                    }
                    (["schedule", "add"], rest) => self.complete(tree, rest, word, false),
                    _ => Vec::new(),
                };
            } else if typed.starts_with('-') {
                let flag = find_flag(command, name);
                let takes_next =
                    |arg: &&Arg| arg.get_action().takes_values() && !arg.is_require_equals_set();
                awaited = flag.filter(takes_next).filter(|_| value.is_none());
                flag.zip(value)
            } else if let Some(flag) = awaited.take() {
                Some((flag, *typed))
            } else if let Some(found) = command.find_subcommand(typed) {
                command = found;
                path.push(*typed);
                None
            } else if path.is_empty() {
                return Vec::new();
            } else {
                positionals += 1;
                command.get_positionals().nth(positionals - 1).map(|arg| (arg, *typed))
            };
            match given.map(|(arg, value)| (arg.get_id().as_str(), value)) {
                Some(("cluster", name)) => owner = Owner::Cluster(name.into()),
                Some(("job", name)) => owner = Owner::Job(name.into()),
                _ => {}
            }
        }
        if has_statement {
            let last = words.last().map(|it| it.to_ascii_uppercase()).unwrap_or_default();
            return match BEFORE_KEYSPACE.contains(&last.as_str()) {
                true => self.source.names(self.site, Names::Keyspaces(owner)),
                false => Vec::new(),
            };
        }
        if word.starts_with('-') {
            return match word.split_once('=') {
                Some((name, _)) => find_flag(command, name)
                    .map_or_else(Vec::new, |flag| self.values(command, flag, &path, owner)),
                None => flags(command),
            };
        }
        let repeated = command.get_positionals().last().filter(|_| path == ["watch"]);
        let positional = command.get_positionals().nth(positionals).or(repeated);
        match awaited.or(positional.filter(|arg| !arg.is_last_set())) {
            Some(arg) => self.values(command, arg, &path, owner),
            None if command.has_subcommands() && path.len() == words.len() => subcommands(command),
            None => flags(command),
        }
    }

    fn values(
        &mut self,
        command: &Command,
        arg: &Arg,
        path: &[&str],
        owner: Owner,
    ) -> Vec<Candidate> {
        let placeholder = arg.get_value_names().and_then(<[_]>::first).map_or("", |it| it.as_str());
        let names = match (arg.get_id().as_str(), path) {
            ("cluster", _) | ("name", ["cluster", "show" | "set" | "remove" | "waive"]) => {
                Names::Clusters
            }
            ("name", ["schedule", verb]) if *verb != "add" => Names::Schedules,
            ("name", ["findings", "reset"]) => Names::Clusters,
            ("finding", _) => Names::Findings,
            ("machine", ["check-in", "forget"]) => Names::Machines,
            ("job" | "task", _) => Names::Jobs,
            ("node" | "host" | "seed_host", _) => Names::Nodes(owner),
            _ if placeholder == "DC" => Names::DataCenters(owner),
            _ if placeholder == "RACK" => Names::Racks(owner),
            _ if placeholder == "NODE" => Names::Nodes(owner),
            _ if ["KS.TABLE", "[KS.]TABLE"].contains(&placeholder) => Names::Tables(owner),
            _ if placeholder == quorate_spec::KEYSPACE_OR_TABLE => {
                let kinds = [Names::Keyspaces(owner.clone()), Names::Tables(owner)];
                return kinds.map(|names| self.source.names(self.site, names)).concat();
            }
            _ if placeholder == "KEYSPACE" || takes_keyspace(command, arg) => {
                Names::Keyspaces(owner)
            }
            _ => {
                let visible = arg.get_possible_values().into_iter().filter(|it| !it.is_hide_set());
                return visible.map(|it| (it.get_name().into(), describe(it.get_help()))).collect();
            }
        };
        self.source.names(self.site, names)
    }
}

fn flags(command: &Command) -> Vec<Candidate> {
    let visible = command.get_arguments().filter(|arg| !arg.is_hide_set());
    let long = |arg: &Arg| Some((format!("--{}", arg.get_long()?), describe(arg.get_help())));
    visible.filter_map(long).chain(owned(&[("--help", "Print help")])).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        args::Cli, command_catalog::CommandCatalog, command_line::with_commands,
        invoked_name::ProgramName,
    };
    use clap::CommandFactory;

    /// Has the bundled commands, and names that say what was asked for.
    struct EchoSource;

    impl NameSource for EchoSource {
        fn sites(&mut self) -> Vec<Candidate> {
            owned(&[("eu", ""), ("us", "")])
        }

        fn tree(&mut self, _: Option<&str>) -> Command {
            let manifests = crate::bundled_manifests().unwrap();
            let commands = CommandCatalog { manifests, unusable: Vec::new() };
            with_commands(Cli::command(), ProgramName::Quorate, &commands)
        }

        fn names(&mut self, site: Option<&str>, names: Names) -> Vec<Candidate> {
            vec![(format!("{names:?}{}", site.unwrap_or_default()), String::new())]
        }
    }

    /// Returns each line that Tab can make of this one.
    fn completed(line: &str) -> Vec<String> {
        let (start, found) = complete(line, &mut EchoSource);
        found.iter().map(|(word, _)| format!("{}{word}", &line[..start])).collect()
    }

    #[test]
    fn words_come_from_the_clap_tree() {
        for (line, expected) in [
            ("restar", "restart"),
            ("us", "use"),
            ("@eu quorate cluster li", "@eu quorate cluster list"),
            ("plan reb", "plan reboot"),
            ("help schedule pa", "help schedule pause"),
            ("restart -c x --no-dr", "restart -c x --no-drain"),
            ("jobs --state fa", "jobs --state failed"),
            ("jobs --state=done,fa", "jobs --state=done,failed"),
            ("schedule add x -- repair --inte", "schedule add x -- repair --intensity"),
            ("jobs | j", "jobs | json"),
            ("@e", "@eu"),
            ("@eu,u", "@eu,us"),
            ("use @u", "use @us"),
            ("@* flush --yes-a", "@* flush --yes-all"),
        ] {
            assert_eq!(completed(line), [expected]);
        }
        let (_, found) = complete("paus", &mut EchoSource);
        assert!(found[0].1.starts_with("Pause a job"), "{found:?}");
    }

    #[test]
    fn names_come_from_the_line_s_server_and_cluster() {
        for (line, expected) in [
            ("use ", "Clusters"),
            ("use @us ", "Clustersus"),
            ("@eu,us restart -c ", "Clusterseu"),
            ("cluster show ", "Clusters"),
            ("watch a ", "Jobs"),
            ("queue front ", "Jobs"),
            ("schedule run ", "Schedules"),
            ("findings accept ", "Findings"),
            ("findings reset -c ", "Clusters"),
            ("check-in forget ", "Machines"),
            ("restart --sudo --host a,", "Nodes(Selected)"),
            ("restart --except ", "Nodes(Selected)"),
            ("restart --dc ", "DataCenters(Selected)"),
            ("health --rack a,", "Racks(Selected)"),
            ("skip k1 ", "Nodes(Job(\"k1\"))"),
            ("continue k1 --retry ", "Nodes(Job(\"k1\"))"),
            ("repair --cluster=x --keyspace-name ", "Keyspaces(Cluster(\"x\"))"),
            ("repair --exclude-table ", "Tables(Selected)"),
            ("change-compaction --table ", "Tables(Selected)"),
            ("topology -c x --ranges=", "Keyspaces(Cluster(\"x\"))"),
        ] {
            assert_eq!(completed(line), [format!("{line}{expected}")]);
        }
        for line in ["repairs status -c x --table ", "backup -c x --table "] {
            let both = ["Keyspaces", "Tables"].map(|kind| format!("{line}{kind}(Cluster(\"x\"))"));
            assert_eq!(completed(line), both);
        }
    }

    #[test]
    fn free_text_gets_no_candidates() {
        for line in ["run -- ", "run --command '--", "jobs # ", "jobs > ", "nonsense ", "ü", "succ"]
        {
            assert_eq!(completed(line), [""; 0], "{line}");
        }
    }
}
