//! What a person asks for: one command on the nodes of some clusters, with everything that bounds
//! it.
//!
//! A [`Spec`] is a value: it comes from a command line or from JSON, a job's first record holds it,
//! and [`Spec::to_line`] gives the command line again. It names where secrets come from and never
//! holds one. Whether the nodes, keyspaces and files that it names exist is found out by whoever
//! carries it out.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod check;
mod cql;
mod duration;
mod lease;
mod line;
mod login;
mod notify;
mod order;
mod place;
mod targets;

pub use check::{Contradiction, check_job_id};
pub use cql::{Cql, Verify, Via};
pub use duration::duration;
pub use lease::LeaseWish;
pub use line::quoted;
pub use login::{JmxPassword, Login, Nodetool, PasswordFrom, Sudo};
pub use notify::{Notify, Renotify, WebAddress};
pub use order::{Guarded, Keep, Limits, Order};
pub use place::Place;
pub use targets::{Reach, Targets};

use quorate_schedule::{Gate, Impact};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, path::PathBuf};

/// The version of [`Spec`] that this crate writes and reads.
pub const FORMAT: u32 = 1;

/// What was given for one of a command's own arguments.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Given {
    /// A flag, which takes no value.
    Flag(bool),
    /// A text for each time that it was given; of a file its path.
    Texts(Vec<String>),
}

/// One command on the nodes of some clusters. Durations are milliseconds. Whatever JSON leaves out
/// is as on a command line without that flag.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct Spec {
    /// [`FORMAT`].
    pub format: u32,
    /// The command's name.
    pub command: String,
    /// Its own arguments, by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub arguments: BTreeMap<String, Given>,
    /// What stands behind `--`: a program and its arguments.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub words: Vec<String>,
    /// A command line in one word, for a command that runs here: split as a shell would.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub line: Option<String>,
    /// Where its actions run.
    #[serde(default, skip_serializing_if = "Place::is_node")]
    pub place: Place,
    /// Which clusters, and which of their nodes.
    #[serde(default)]
    pub targets: Targets,
    /// How nodes are reached, and called.
    #[serde(default, skip_serializing_if = "is_default")]
    pub reach: Reach,
    /// How nodes are logged in to.
    #[serde(default, skip_serializing_if = "is_default")]
    pub login: Login,
    /// How nodetool is called.
    #[serde(default, skip_serializing_if = "is_default")]
    pub nodetool: Nodetool,
    /// Whether and how nodes are asked over CQL.
    #[serde(default, skip_serializing_if = "is_default")]
    pub cql: Cql,
    /// In which order, and how many at a time.
    #[serde(default, skip_serializing_if = "is_default")]
    pub order: Order,
    /// What must go on working meanwhile.
    #[serde(default, skip_serializing_if = "is_default")]
    pub guarantee: Guarded,
    /// What the command does to its node; absent: as the command says.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub impact: Option<Impact>,
    /// What else must hold before a node counts as back.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub gates: Vec<Gate>,
    /// The names of gates that are left out.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub no_gates: Vec<String>,
    /// How long things may take.
    #[serde(default, skip_serializing_if = "is_default")]
    pub limits: Limits,
    /// A person consents to what would otherwise be refused (`--force`).
    #[serde(default, skip_serializing_if = "is_default")]
    pub force: bool,
    /// How the job stands to jobs of others.
    #[serde(default, skip_serializing_if = "is_default")]
    pub lease: LeaseWish,
    /// A file with variables for single hosts. Its values may be secret, and are read anew each
    /// time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hosts_variables: Option<PathBuf>,
    /// The job's id, where a person chose it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub job: Option<String>,
    /// Where outputs go, if not below the home directory.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub output_directory: Option<PathBuf>,
    /// Who is told of the job without watching it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub notify: Notify,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

impl Spec {
    /// A command on nodes, with nothing else said.
    pub fn new(command: impl Into<String>, targets: Targets) -> Self {
        Self {
            format: FORMAT,
            command: command.into(),
            arguments: BTreeMap::new(),
            words: Vec::new(),
            line: None,
            place: Place::Node,
            targets,
            reach: Reach::default(),
            login: Login::default(),
            nodetool: Nodetool::default(),
            cql: Cql::default(),
            order: Order::default(),
            guarantee: Guarded::default(),
            impact: None,
            gates: Vec::new(),
            no_gates: Vec::new(),
            limits: Limits::default(),
            force: false,
            lease: LeaseWish::default(),
            hosts_variables: None,
            job: None,
            output_directory: None,
            notify: Notify::default(),
        }
    }
}

impl Spec {
    /// Every path that it names, but for those in arguments of the command.
    pub fn paths(&mut self) -> impl Iterator<Item = &mut PathBuf> {
        let targets = [&mut self.targets.host_file, &mut self.targets.inventory];
        let others = [
            &mut self.reach.host_map,
            &mut self.login.config,
            &mut self.hosts_variables,
            &mut self.output_directory,
        ];
        let password = match &mut self.login.password {
            Some(PasswordFrom::File(path)) => Some(path),
            Some(PasswordFrom::Asked) | None => None,
        };
        let jmx = match &mut self.nodetool.password {
            Some(JmxPassword::File(path)) => Some(path),
            Some(JmxPassword::Asked | JmxPassword::OnNodes(_)) | None => None,
        };
        let named = targets.into_iter().chain(others).flatten();
        let several = self.login.identity_files.iter_mut().chain(&mut self.notify.url_files);
        named.chain(password).chain(jmx).chain(several).chain(self.cql.paths())
    }
}
