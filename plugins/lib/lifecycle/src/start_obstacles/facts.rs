//! The input of the list of obstacles, and the parser of the script that collects it.
use crate::{Release, ScriptReport};
use quorate_confedit::Yaml;
use quorate_sdk::NodeFacts;

/// Shell code that only defines functions, among them `start_facts CONF_DIR YAML`. That one prints
/// the lines that [`StartFacts::from_report`] reads, all of which begin with `start-`. It changes
/// nothing, starts no JVM, prints no secret and always succeeds.
pub const SCRIPT: &str = concat!(include_str!("../daemon.sh"), include_str!("start_facts.sh"));

/// The name of the file with a node's data center and rack.
pub const RACKDC: &str = "cassandra-rackdc.properties";
const YAML: &str = "cassandra.yaml";
/// The start of a process and the change of a file are both known only in whole seconds.
const DOUBT_SECONDS: u64 = 2;

/// The time of a file's last change, compared with the start of the running process.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum FileAge {
    /// The process has started with this content.
    Unchanged,
    /// The process may have started with this content.
    #[default]
    Unknown,
    /// The file was written after the start, or a job is about to write it.
    Changed,
}

/// A file that the next start reads. It has no `Debug`, since the text may hold passwords.
#[derive(Clone, Default)]
pub struct ConfigFile {
    /// The file's name or path, for messages.
    pub name: String,
    /// The content, or the lines of it that [`SCRIPT`] prints.
    pub text: String,
    /// Only a changed file gives a certain obstacle. The exception is a left-over
    /// `-Dcassandra.replace_address`, which works for one start.
    pub age: FileAge,
}

impl ConfigFile {
    /// Makes a file with which no process has started yet.
    pub fn changed(name: &str, text: &str) -> Self {
        Self { name: name.into(), text: text.into(), age: FileAge::Changed }
    }
}

/// A member as the ring knows it. `None` is an unknown value.
#[derive(Clone, Debug, Default)]
pub struct NodeIdentity {
    /// The release that runs.
    pub release: Option<Release>,
    /// Cassandra's name of the cluster.
    pub cluster_name: Option<String>,
    /// The number of the node's tokens.
    pub tokens: Option<usize>,
    /// The node's data center.
    pub data_center: Option<String>,
    /// The node's rack.
    pub rack: Option<String>,
    /// The partitioner's class, with or without its package.
    pub partitioner: Option<String>,
}

impl NodeIdentity {
    /// Takes the release, the data center and the rack.
    pub fn from_facts(facts: &NodeFacts) -> Self {
        let known = |text: &String| Some(text.clone()).filter(|text| !text.is_empty());
        Self {
            release: Release::of(facts).ok(),
            data_center: known(&facts.data_center),
            rack: known(&facts.rack),
            ..Self::default()
        }
    }

    /// Takes the cluster's name, the number of tokens and the partitioner, with their defaults.
    pub fn from_yaml(yaml: &Yaml) -> Self {
        let value = |key, default| Some(yaml.scalar(key).ok()?.or(default)?.to_owned());
        // YAML reads a number with a leading zero as octal.
        let tokens = value("num_tokens", Some("1")).filter(|count| !count.starts_with('0'));
        Self {
            cluster_name: value("cluster_name", Some("Test Cluster")),
            tokens: tokens.and_then(|count| count.parse().ok()),
            partitioner: value("partitioner", None),
            ..Self::default()
        }
    }
}

/// The known facts about the next start of a node that has joined its ring.
#[derive(Clone, Default)]
pub struct StartFacts {
    /// The node in the ring.
    pub identity: NodeIdentity,
    /// The release of the next start, if a job installs another.
    pub next_release: Option<Release>,
    /// cassandra.yaml.
    pub yaml: Option<ConfigFile>,
    /// The cassandra.yaml before a job's edit. The running build may know all of its keys.
    pub earlier_yaml: Option<Yaml>,
    /// cassandra-rackdc.properties.
    pub rackdc: Option<ConfigFile>,
    /// cassandra-env.sh.
    pub env_script: Option<ConfigFile>,
    /// The release's jvm.options or jvm-server.options.
    pub main_options: Option<ConfigFile>,
    /// The files jvmNN-server.options, of which the next start reads one.
    pub java_options: Vec<ConfigFile>,
    /// Options that the start may also get: the process's properties and the service's variables.
    pub other_options: Vec<String>,
    /// A file is unreadable, or something may rewrite the files before the start. Then only a key
    /// that the `next_release` rejects is certain.
    pub has_unseen_input: bool,
}

impl StartFacts {
    /// Reads the output of [`SCRIPT`]'s `start_facts`, and ignores all other lines. `yaml` is the
    /// text of cassandra.yaml.
    pub fn from_report(output: &str, yaml: Option<&str>, identity: NodeIdentity) -> Self {
        let report = ScriptReport(output.into());
        let about = |kind, name: &str| {
            let values = report.values(kind).filter_map(|it| it.strip_prefix(name));
            Vec::from_iter(values.filter_map(|it| it.strip_prefix(' ')))
        };
        let age = |name: &str| {
            let (written, touched) = about("start-times", name).pop()?.split_once(' ')?;
            let (written, touched): (u64, u64) = (written.parse().ok()?, touched.parse().ok()?);
            let started = report.number("start-process")?;
            // `mv` and `cp -p` keep the time of the content, and `chmod` changes that of the inode.
            match touched > started.saturating_add(DOUBT_SECONDS) {
                true => (written > started + DOUBT_SECONDS).then_some(FileAge::Changed),
                false => (touched < started).then_some(FileAge::Unchanged),
            }
        };
        let with_text = |name: &str, text: String| ConfigFile {
            name: name.into(),
            text,
            age: age(name).unwrap_or_default(),
        };
        let names = Vec::from_iter(report.values("start-file"));
        let file = |name: &str| {
            names.contains(&name).then(|| with_text(name, about("start-line", name).join("\n")))
        };
        let main = identity.release.as_ref().map(Release::jvm_options_file);
        let is_for_a_java = |name: &&&str| {
            main == Some("jvm-server.options")
                && main != Some(name)
                && name.ends_with("-server.options")
        };
        Self {
            yaml: yaml.map(|text| with_text(YAML, text.into())),
            rackdc: file(RACKDC),
            env_script: file("cassandra-env.sh"),
            main_options: main.and_then(file),
            java_options: names.iter().filter(is_for_a_java).filter_map(|it| file(it)).collect(),
            other_options: report.values("start-option").map(Into::into).collect(),
            has_unseen_input: report.last_value("start-unseen").is_some(),
            identity,
            ..Self::default()
        }
    }
}
