//! The reasons why a node that serves now would not start again. It does no I/O.
//!
//! The input is [`StartFacts`], which [`SCRIPT`] collects on a node, and a missing fact gives no
//! obstacle. A certain obstacle refuses a job, so each follows a check in Cassandra's own start-up,
//! and anything that could switch that check off makes the obstacle uncertain.
mod facts;
mod jvm_options;
mod jvm_unlocks;
#[cfg(test)]
mod tests;

use crate::{
    Line, Release,
    settings::{self, Support},
};
use core::fmt;
pub use facts::{ConfigFile, FileAge, NodeIdentity, RACKDC, SCRIPT, StartFacts};
pub use jvm_unlocks::known_unlock;
use quorate_confedit::{Refusal, Yaml, properties};

/// From this line on, Cassandra takes a member's tokens and location from the cluster's metadata.
const METADATA_SINCE: Line = Line(6, 0);

/// The cause of an obstacle.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ObstacleKind {
    /// cassandra.yaml cannot be parsed.
    InvalidYaml,
    /// The release does not accept this top-level key, or may not.
    UnknownKey(String),
    /// cassandra.yaml has an old and a new name of one setting.
    TwoNames,
    /// The value of this key is not the one that the node has in the ring.
    Identity(&'static str),
    /// `-Dcassandra.replace_address` is left over.
    ReplaceAddress,
    /// The JVM or the stock cassandra-env.sh refuses the options.
    JvmOptions,
}

/// A reason why Cassandra would not start, or may not. It quotes no value that could be a secret.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct StartObstacle {
    /// The cause.
    pub kind: ObstacleKind,
    /// The [`ConfigFile::name`] of the file that is at fault.
    pub file: String,
    /// The fault, as a sentence without a full stop.
    pub problem: String,
    /// The way forward, as an imperative.
    pub cure: String,
    /// `false` if the node may start all the same.
    pub is_certain: bool,
}

impl fmt::Display for StartObstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}; {}", self.problem, self.cure)
    }
}

impl StartObstacle {
    fn new(kind: ObstacleKind, file: &str, problem: String, cure: impl Into<String>) -> Self {
        Self { kind, file: file.into(), problem, cure: cure.into(), is_certain: true }
    }

    fn certain_if(self, condition: bool) -> Self {
        Self { is_certain: self.is_certain && condition, ..self }
    }
}

impl StartFacts {
    /// Returns the obstacles to the next start.
    pub fn obstacles(&self) -> Vec<StartObstacle> {
        // These properties choose another file or loader, or override the file's settings.
        let reads_yaml = !self.has_unseen_input && !self.mentions("-Dcassandra.config");
        let in_yaml = self.yaml.iter().flat_map(|file| self.yaml_obstacles(file)).map(|it| {
            // Whatever writes the file anew would bring back a key of the old release.
            let stays =
                self.next_release.is_some() && matches!(it.kind, ObstacleKind::UnknownKey(_));
            it.certain_if(reads_yaml || stays)
        });
        let in_options =
            jvm_options::replace_address(self).into_iter().chain(jvm_options::obstacles(self));
        in_yaml.chain(in_options.map(|it| it.certain_if(!self.has_unseen_input))).collect()
    }

    fn yaml_obstacles(&self, file: &ConfigFile) -> Vec<StartObstacle> {
        let (parsed, age) = (Yaml::parse(&file.text), self.age_of([file]));
        let mut found = match &parsed {
            // The running process has accepted this text.
            _ if age == FileAge::Unchanged => Vec::new(),
            Err(refusal) => vec![invalid_yaml(file, refusal)],
            Ok(yaml) => self.key_obstacles(&file.name, yaml),
        };
        found.extend(parsed.iter().flat_map(|yaml| self.identity_obstacles(&file.name, yaml)));
        found.iter_mut().for_each(|obstacle| obstacle.is_certain &= age == FileAge::Changed);
        found.extend(parsed.iter().flat_map(|yaml| self.location_obstacles(file, yaml)));
        found
    }

    /// Judges the keys of a changed cassandra.yaml.
    pub(crate) fn key_obstacles(&self, file: &str, yaml: &Yaml) -> Vec<StartObstacle> {
        let Some(to) = self.starting_release() else { return Vec::new() };
        let left = self.identity.release.as_ref().filter(|from| from.line() != to.line());
        let (keys, is_upgrade) = (yaml.keys(), self.next_release.is_some());
        let obstacle = |key: &&str| {
            // A build with its own keys may report a plain release.
            let has_run = self.earlier_yaml.as_ref().is_some_and(|earlier| earlier.has(key));
            let is_certain = match settings::support(key, to) {
                Support::Accepted => return two_names(file, key, &keys, to),
                Support::NoTable => return None,
                Support::Rejected => is_upgrade || !has_run,
                Support::Doubtful if is_upgrade && has_run && left.is_none() => return None,
                Support::Doubtful => {
                    left.is_some_and(|from| settings::support(key, from) == Support::Accepted)
                }
            };
            let verb = if is_certain { "does not accept" } else { "may not know" };
            let advice = settings::advice(key, to.line());
            let problem = format!("Cassandra {to} {verb} {key} in cassandra.yaml");
            let cure = format!("correct or remove that key{advice}");
            let kind = ObstacleKind::UnknownKey((*key).into());
            Some(StartObstacle::new(kind, file, problem, cure).certain_if(is_certain))
        };
        keys.iter().filter_map(obstacle).collect()
    }

    /// An unchanged file is compared too: a node may have joined with another `num_tokens`.
    fn identity_obstacles(&self, file: &str, yaml: &Yaml) -> Vec<StartObstacle> {
        let (ring, written) = (&self.identity, NodeIdentity::from_yaml(yaml));
        let count = |identity: &NodeIdentity| identity.tokens.map(|count| count.to_string());
        let class = |identity: &NodeIdentity| {
            Some(identity.partitioner.as_ref()?.rsplit('.').next()?.to_owned())
        };
        let tokens = count(ring).filter(|_| self.checks_tokens_and_location());
        [
            ("cluster_name", written.cluster_name.clone(), ring.cluster_name.clone(), None),
            ("num_tokens", count(&written), tokens, Some("-Dcassandra.join_ring")),
            ("partitioner", class(&written), class(ring), Some("-Dcassandra.partitioner")),
        ]
        .into_iter()
        .filter_map(|(key, written, in_ring, switch)| {
            let obstacle = changed_identity(file, key, &written?, &in_ring?)?;
            Some(obstacle.certain_if(!switch.is_some_and(|option| self.mentions(option))))
        })
        .collect()
    }

    fn location_obstacles(&self, yaml_file: &ConfigFile, yaml: &Yaml) -> Vec<StartObstacle> {
        let Some(file) = self.rackdc.as_ref().filter(|_| reads_rackdc(yaml)) else {
            return Vec::new();
        };
        let age = self.age_of([yaml_file, file]);
        let is_read = age == FileAge::Changed && !self.mentions("-Dcassandra-rackdc");
        // From 4.1, this key can switch the comparison off.
        let has_own_checks = yaml.keys().iter().any(|key| settings::top(key) == "startup_checks");
        let obstacle = |(key, in_ring): (&'static str, &Option<String>)| {
            let in_ring = in_ring.as_ref()?;
            let Some(written) = properties::get(&file.text, key).ok()? else {
                let (problem, cure) =
                    (format!("{RACKDC} has no {key}"), format!("add {key}={in_ring}"));
                let kind = ObstacleKind::Identity(key);
                return (age != FileAge::Unchanged)
                    .then(|| StartObstacle::new(kind, &file.name, problem, cure));
            };
            let is_ignored = has_own_checks || self.mentions(&format!("-Dcassandra.ignore_{key}"));
            changed_identity(&file.name, key, &written, in_ring)
                .filter(|_| self.checks_tokens_and_location())
                .map(|obstacle| obstacle.certain_if(!is_ignored))
        };
        let keys = [("dc", &self.identity.data_center), ("rack", &self.identity.rack)];
        keys.into_iter().filter_map(obstacle).map(|it| it.certain_if(is_read)).collect()
    }

    fn starting_release(&self) -> Option<&Release> {
        self.next_release.as_ref().or(self.identity.release.as_ref())
    }

    fn checks_tokens_and_location(&self) -> bool {
        self.starting_release().is_some_and(|release| release.line() < METADATA_SINCE)
    }

    /// Returns the age of the newest file. Another release has read none of them.
    fn age_of<'a>(&self, files: impl IntoIterator<Item = &'a ConfigFile>) -> FileAge {
        let upgrade = self.next_release.as_ref().map(|_| FileAge::Changed);
        files.into_iter().map(|file| file.age).chain(upgrade).max().unwrap_or_default()
    }

    /// Returns `true` if the next start may get an option that begins with this text.
    fn mentions(&self, start: &str) -> bool {
        let files = self.main_options.iter().chain(&self.java_options).chain(&self.env_script);
        let mut lines = files.flat_map(|file| file.text.lines());
        lines.any(|line| !line.trim_start().starts_with('#') && line.contains(start))
            || self.other_options.iter().any(|option| option.starts_with(start))
    }
}

/// Returns `true` if the snitch takes the node's data center and rack from [`RACKDC`].
pub fn reads_rackdc(yaml: &Yaml) -> bool {
    let snitch = yaml.scalar("endpoint_snitch").ok().flatten().unwrap_or_default();
    snitch.trim_start_matches("org.apache.cassandra.locator.") == "GossipingPropertyFileSnitch"
}

/// Our parser and SnakeYAML agree on plain keys and values, but may differ in advanced YAML.
fn invalid_yaml(file: &ConfigFile, refusal: &Refusal) -> StartObstacle {
    let is_plain = |line: &str| {
        let is_simple = |c: char| matches!(c, ' '..='~') && !"\\&*!|>%?{}[]".contains(c);
        let content = line.trim_start_matches([' ', '\t']);
        content.starts_with('#') || content.chars().all(is_simple)
    };
    let mut read = file.text.lines().take(refusal.line.unwrap_or(usize::MAX));
    let problem = format!("cassandra.yaml is invalid: {refusal}");
    StartObstacle::new(ObstacleKind::InvalidYaml, &file.name, problem, "correct the file")
        .certain_if(read.all(is_plain))
}

/// The table does not say in which release two names became one setting, so this is uncertain.
fn two_names(file: &str, key: &str, keys: &[&str], release: &Release) -> Option<StartObstacle> {
    let twin = settings::other_names(key).into_iter().find(|it| *it > key && keys.contains(it))?;
    let problem = format!("Cassandra {release} may refuse {key} together with {twin}");
    Some(StartObstacle::new(ObstacleKind::TwoNames, file, problem, "remove one").certain_if(false))
}

/// Java and nodetool may decode a name that is not ASCII in another way than we do.
fn changed_identity(
    file: &str,
    key: &'static str,
    written: &str,
    in_ring: &str,
) -> Option<StartObstacle> {
    let (written, in_ring) = (written.trim(), in_ring.trim());
    let name = file.rsplit('/').next().unwrap_or(file);
    let problem = format!("{key} is {written} according to {name}, but {in_ring} in the ring");
    let cure = format!("set {key} to {in_ring}");
    let obstacle = StartObstacle::new(ObstacleKind::Identity(key), file, problem, cure);
    (written != in_ring).then(|| obstacle.certain_if(written.is_ascii() && in_ring.is_ascii()))
}
