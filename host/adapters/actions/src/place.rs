//! Where scripts run: on a node, over the connection to it, or on the operator's own machine.
use crate::{
    linger::Lingering,
    options::ActionOptions,
    shell::Shell,
    sudo::{self, Sudo},
};
use quorate_ssh::{Connection, Connections, Fault, Stay};
use std::{path::PathBuf, sync::Arc, time::Duration};

/// The place of a script.
#[derive(Clone, Copy)]
pub(crate) enum Place<'a> {
    /// One of the nodes.
    Node {
        /// The nodes, and the way to each.
        nodes: &'a Nodes,
        /// The host's name, as given.
        host: &'a str,
    },
    /// This machine.
    Here(&'a Machine),
}

/// What is set for scripts on nodes, and the way there.
pub(crate) struct Nodes {
    /// The connections.
    pub(crate) connections: Connections,
    /// Where the state of actions lies on nodes, as the operator set it.
    pub(crate) remote_dir: Option<String>,
    /// Between SIGTERM and SIGKILL.
    kill_grace: Duration,
    /// What login shells are given.
    loader: String,
    /// Knows the words of a sudo that refuses.
    sudo: Option<Arc<Sudo>>,
    /// The shells of actions that have ended.
    lingering: Lingering,
}

impl Nodes {
    /// Connects to nothing yet.
    ///
    /// # Errors
    /// A user or a word for sudo that can't be passed on.
    pub(crate) fn new(connections: Connections, options: ActionOptions) -> Result<Self, Fault> {
        let ActionOptions { remote_dir, sudo, kill_grace } = options;
        let loader = sudo::loader(sudo.as_ref())?;
        Ok(Self {
            connections,
            remote_dir,
            kill_grace,
            loader,
            sudo: sudo.map(Arc::new),
            lingering: Lingering::default(),
        })
    }

    /// Opens a channel to a shell that waits for a script, once it is the channel's turn.
    pub(crate) async fn shell(&self, connection: &Connection, stay: Stay) -> Result<Shell, Fault> {
        let channel = connection.exec(&self.loader, stay).await?;
        Ok(Shell::there(channel, self.sudo.clone()))
    }
}

/// What is set for scripts on this machine.
#[derive(Debug)]
pub(crate) struct Machine {
    /// Where the state of actions lies, below `actions`.
    pub(crate) root: String,
    /// Where programs start.
    pub(crate) directory: PathBuf,
    /// Variables of the shells, beside this process's own.
    pub(crate) environment: Vec<(String, String)>,
    /// Between SIGTERM and SIGKILL when an action's time limit has passed.
    pub(crate) kill_grace: Duration,
    /// The shells of actions that have ended.
    pub(crate) lingering: Lingering,
}

/// A place that was reached.
pub(crate) enum Reached<'a> {
    /// A connection to one of the nodes.
    Node(&'a Nodes, Arc<Connection>),
    /// Nothing had to be done.
    Here(&'a Machine),
}

impl<'a> Place<'a> {
    /// Connects, where there is something to connect to.
    pub(crate) async fn reach(&self) -> Result<Reached<'a>, Fault> {
        match self {
            Self::Node { nodes, host } => {
                Ok(Reached::Node(nodes, nodes.connections.to(host).await?))
            }
            Self::Here(here) => Ok(Reached::Here(here)),
        }
    }

    /// Where the state of actions lies there; a default below the home directory when absent.
    pub(crate) fn root(&self) -> Option<&str> {
        match self {
            Self::Node { nodes, .. } => nodes.remote_dir.as_deref(),
            Self::Here(here) => Some(&here.root),
        }
    }

    /// Between SIGTERM and SIGKILL.
    pub(crate) fn kill_grace(&self) -> Duration {
        match self {
            Self::Node { nodes, .. } => nodes.kill_grace,
            Self::Here(here) => here.kill_grace,
        }
    }

    /// The shells of actions that have ended here.
    pub(crate) fn lingering(&self) -> &Lingering {
        match self {
            Self::Node { nodes, .. } => &nodes.lingering,
            Self::Here(here) => &here.lingering,
        }
    }

    /// The host's name, as given; this machine has none.
    pub(crate) fn host(&self) -> &str {
        match self {
            Self::Node { host, .. } => host,
            Self::Here(_) => "",
        }
    }

    /// For people.
    pub(crate) fn name(&self) -> &'static str {
        match self {
            Self::Node { .. } => "the node",
            Self::Here(_) => "this machine",
        }
    }

    /// Why files can't be laid down there, as our script says it, and what helps, where that isn't
    /// said with it.
    pub(crate) fn cured(&self, why: &str) -> (String, &'static str) {
        let (moves, hint) = match self {
            Self::Node { .. } => (
                "--remote-dir",
                "is its disk full, or closed to the login? --remote-dir moves what is kept there to another directory",
            ),
            Self::Here(_) => {
                ("QUORATE_HOME", "QUORATE_HOME moves what is kept here to another directory")
            }
        };
        // Said with its cure, or what no directory cures.
        let told = ["--remote-dir", "chmod ", "see each other", "the job is over"];
        let hint = match why {
            why if told.iter().any(|told| why.contains(told)) => "",
            why if why.contains("neither setsid") => "install util-linux there",
            _ => hint,
        };
        (why.replace("--remote-dir", moves), hint)
    }
}

impl Reached<'_> {
    /// Opens a channel to a shell that waits for a script, once it is the channel's turn.
    pub(crate) async fn open(&self, stay: Stay) -> Result<Shell, Fault> {
        match self {
            Self::Node(nodes, connection) => nodes.shell(connection, stay).await,
            Self::Here(here) => Shell::here(&here.directory, &here.environment),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_disk_is_asked_after_only_where_one_may_be_the_cause() {
        let here = Machine {
            root: String::new(),
            directory: PathBuf::new(),
            environment: Vec::new(),
            kill_grace: Duration::ZERO,
            lingering: Lingering::default(),
        };
        let place = Place::Here(&here);
        for (why, hint) in [
            ("the job is over: cleanup-jobs removed what it left in /x", ""),
            ("others may write to /x (drwxrwxrwx), and could change what runs: chmod go-w /x", ""),
            ("ls -ldn tells nothing of /x: give --remote-dir another directory", ""),
            (
                "/x: the node has neither setsid (util-linux, BusyBox) nor",
                "install util-linux there",
            ),
            (
                "/x: No space left on device",
                "QUORATE_HOME moves what is kept here to another directory",
            ),
        ] {
            assert_eq!(place.cured(why), (why.replace("--remote-dir", "QUORATE_HOME"), hint));
        }
    }
}
