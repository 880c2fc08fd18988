//! The spellings with which a command line of one command is printed.
use quorate_contract::Manifest;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// quorate's flags that have a new spelling, each with its released one. No command can take a
/// released one.
pub const RESPELLED_FLAGS: [(&str, &str); 5] = [
    ("dc", "dc-filter"),
    ("jmx-remote-password-file", "jmx-passwordfile"),
    ("node", "host"),
    ("node-file", "host-file"),
    ("quorum-keyspace", "keyspace"),
];

/// The other printed flags that are newer than released plugins.
const NEW_FLAGS: [&str; 7] =
    ["except", "jmx", "jmx-ca", "jmx-cert", "jmx-key", "jmx-verify", "rack"];

/// Returns the released spelling of a flag of quorate, without dashes.
pub fn released_spelling(flag: &str) -> &str {
    RESPELLED_FLAGS.iter().find(|(new, _)| *new == flag).map_or(flag, |(_, released)| released)
}

/// The ways in which a command's flags differ from the keys of a spec.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default)]
pub struct FlagSpellings {
    /// The shown flag of each argument that has one besides its name.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    shown: BTreeMap<String, String>,
    /// The arguments that help leaves out.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    hidden: BTreeSet<String>,
    /// The argument that is typed without a flag.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) positional: Option<String>,
    /// quorate's flags that the command uses for arguments of its own.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    taken: BTreeSet<String>,
}

impl FlagSpellings {
    /// Reads the spellings of a command.
    pub fn of(manifest: &Manifest) -> Self {
        let all = || manifest.arguments.iter();
        let new = RESPELLED_FLAGS.into_iter().map(|(new, _)| new).chain(NEW_FLAGS);
        let taken = new.filter(|flag| all().any(|own| own.is_spelled(flag)));
        Self {
            shown: all()
                .filter_map(|own| Some((own.name.clone(), own.shown_as.clone()?)))
                .collect(),
            hidden: all().filter(|own| own.hidden).map(|own| own.name.clone()).collect(),
            positional: all().find(|own| own.positional).map(|own| own.name.clone()),
            taken: taken.map(str::to_owned).collect(),
        }
    }

    /// Returns the released spellings, which mean the same to every command.
    pub fn released() -> Self {
        Self { taken: RESPELLED_FLAGS.map(|(new, _)| new.to_owned()).into(), ..Self::default() }
    }

    pub(crate) fn is_default(&self) -> bool {
        *self == Self::default()
    }

    /// Returns `true` if help leaves out the argument of this name.
    pub fn is_hidden(&self, name: &str) -> bool {
        self.hidden.contains(name)
    }

    /// Returns the shown flag of the argument of this name, without dashes.
    pub fn own_flag<'a>(&'a self, name: &'a str) -> &'a str {
        self.shown.get(name).map_or(name, String::as_str)
    }

    /// Joins flags that are stored with their released names, and spells them as help does.
    pub fn shown_list(&self, stored: &[String]) -> String {
        let shown = |flag: &String| {
            let Some(name) = flag.strip_prefix("--") else { return flag.clone() };
            match RESPELLED_FLAGS.iter().find(|(_, released)| *released == name) {
                Some((new, _)) => self.shared_flag(&format!("--{new}")),
                None => format!("--{}", self.own_flag(name)),
            }
        };
        Vec::from_iter(stored.iter().map(shown)).join(", ")
    }

    /// Returns the spelling that reaches a flag of quorate in this command. Both have dashes.
    pub fn shared_flag(&self, flag: &str) -> String {
        let name = flag.trim_start_matches('-');
        match released_spelling(name) {
            _ if !self.taken.contains(name) => flag.to_owned(),
            released if released != name => format!("--{released}"),
            _ => format!("--quorate-{name}"),
        }
    }
}
