//! Where scripts run: on a node over SSH, or on the operator's machine. Opens shells at either
//! site.
use crate::{
    idle_shells::IdleShells,
    options::ActionOptions,
    script_shell::Shell,
    sudo::{self, SudoOptions},
};
use quorate_ssh::{ChannelLifetime, SshConnection, SshConnectionPool, TransportFault};
use std::{path::PathBuf, sync::Arc, time::Duration};

/// The site where a script runs.
#[derive(Clone, Copy)]
pub(crate) enum ScriptSite<'a> {
    /// One of the nodes.
    Remote {
        /// The connections and settings for all nodes.
        nodes: &'a RemoteNodes,
        /// The host's name, as given.
        host: &'a str,
    },
    /// This machine.
    Local(&'a LocalMachine),
}

/// Connections to nodes, and the settings for scripts there.
pub(crate) struct RemoteNodes {
    /// The connections.
    pub(crate) connections: SshConnectionPool,
    /// Where the state of actions lies on nodes, as the operator set it.
    pub(crate) remote_dir: Option<String>,
    /// Between SIGTERM and SIGKILL.
    kill_grace: Duration,
    /// The command line for the login shell.
    loader: String,
    /// Used to recognise a refusal by sudo.
    sudo: Option<Arc<SudoOptions>>,
    /// The shells of actions and queries that have ended.
    idle_shells: IdleShells,
}

impl RemoteNodes {
    /// Stores the settings without connecting.
    ///
    /// # Errors
    /// A user or an argument for sudo cannot be passed safely.
    pub(crate) fn new(
        connections: SshConnectionPool,
        options: ActionOptions,
    ) -> Result<Self, TransportFault> {
        let ActionOptions { remote_dir, sudo, kill_grace } = options;
        let loader = sudo::loader(sudo.as_ref())?;
        Ok(Self {
            connections,
            remote_dir,
            kill_grace,
            loader,
            sudo: sudo.map(Arc::new),
            idle_shells: IdleShells::default(),
        })
    }

    /// Opens a shell that waits for a script, as soon as a channel is free.
    pub(crate) async fn open_shell(
        &self,
        connection: &SshConnection,
        stay: ChannelLifetime,
    ) -> Result<Shell, TransportFault> {
        let channel = connection.exec(&self.loader, stay).await?;
        Ok(Shell::remote(channel, self.sudo.clone()))
    }
}

/// Settings for scripts on this machine.
#[derive(Debug)]
pub(crate) struct LocalMachine {
    /// Where the state of actions lies, below `actions`.
    pub(crate) state_dir: String,
    /// Where programs start.
    pub(crate) directory: PathBuf,
    /// Variables for the shells, in addition to this process's own.
    pub(crate) environment: Vec<(String, String)>,
    /// Between SIGTERM and SIGKILL when an action's time limit has passed.
    pub(crate) kill_grace: Duration,
    /// The shells of actions and queries that have ended.
    pub(crate) idle_shells: IdleShells,
}

/// A site at which shells can be opened.
pub(crate) enum ConnectedSite<'a> {
    /// A connection to one of the nodes.
    Remote(&'a RemoteNodes, Arc<SshConnection>),
    /// This machine, which needs no connection.
    Local(&'a LocalMachine),
}

impl<'a> ScriptSite<'a> {
    /// Connects if the site is a node.
    pub(crate) async fn connect(&self) -> Result<ConnectedSite<'a>, TransportFault> {
        match self {
            Self::Remote { nodes, host } => {
                Ok(ConnectedSite::Remote(nodes, nodes.connections.get(host).await?))
            }
            Self::Local(machine) => Ok(ConnectedSite::Local(machine)),
        }
    }

    /// Returns the directory for the state of actions; `None` means the default below the home
    /// directory.
    pub(crate) fn state_dir(&self) -> Option<&str> {
        match self {
            Self::Remote { nodes, .. } => nodes.remote_dir.as_deref(),
            Self::Local(machine) => Some(&machine.state_dir),
        }
    }

    /// Between SIGTERM and SIGKILL.
    pub(crate) fn kill_grace(&self) -> Duration {
        match self {
            Self::Remote { nodes, .. } => nodes.kill_grace,
            Self::Local(machine) => machine.kill_grace,
        }
    }

    /// The shells of actions and queries that have ended here.
    pub(crate) fn idle_shells(&self) -> &IdleShells {
        match self {
            Self::Remote { nodes, .. } => &nodes.idle_shells,
            Self::Local(machine) => &machine.idle_shells,
        }
    }

    /// Returns the host's name as given; empty for this machine.
    pub(crate) fn host(&self) -> &str {
        match self {
            Self::Remote { host, .. } => host,
            Self::Local(_) => "",
        }
    }

    /// Returns the site's name for messages.
    pub(crate) fn label(&self) -> &'static str {
        match self {
            Self::Remote { .. } => "the node",
            Self::Local(_) => "this machine",
        }
    }

    /// Adapts our script's reason for failing to write files to this site, and returns it with a
    /// hint. The hint is empty if the reason needs none.
    pub(crate) fn with_hint(&self, reason: &str) -> (String, &'static str) {
        let (setting, hint) = match self {
            Self::Remote { .. } => (
                "--remote-dir",
                "check that the disk is not full and that the SSH user may write there, or choose \
                 another directory with --remote-dir",
            ),
            Self::Local(_) => ("QUORATE_HOME", "set QUORATE_HOME to use another directory"),
        };
        // These reasons include their own hint, or another directory would not help.
        let phrase = ["--remote-dir", "chmod ", "for cluster locks", "the job has finished"];
        let hint = match reason {
            reason if phrase.iter().any(|phrase| reason.contains(phrase)) => "",
            reason if reason.contains("neither setsid") => "install util-linux on the node",
            _ => hint,
        };
        (reason.replace("--remote-dir", setting), hint)
    }
}

impl ConnectedSite<'_> {
    /// Opens a shell that waits for a script, as soon as a channel is free.
    pub(crate) async fn open_shell(&self, stay: ChannelLifetime) -> Result<Shell, TransportFault> {
        match self {
            Self::Remote(nodes, connection) => nodes.open_shell(connection, stay).await,
            Self::Local(machine) => Shell::local(&machine.directory, &machine.environment),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn disk_hint_appears_only_if_relevant() {
        let machine = LocalMachine {
            state_dir: String::new(),
            directory: PathBuf::new(),
            environment: Vec::new(),
            kill_grace: Duration::ZERO,
            idle_shells: IdleShells::default(),
        };
        let site = ScriptSite::Local(&machine);
        for (reason, hint) in [
            ("the job has finished: cleanup-jobs removed its files in /x", ""),
            (
                "other users may write to /x (drwxrwxrwx), and could change what runs: run chmod \
                 go-w /x",
                "",
            ),
            ("cannot check /x with ls -ldn: set --remote-dir to another directory", ""),
            (
                "/x: the node has neither setsid (util-linux, BusyBox) nor",
                "install util-linux on the node",
            ),
            ("/x: No space left on device", "set QUORATE_HOME to use another directory"),
        ] {
            assert_eq!(
                site.with_hint(reason),
                (reason.replace("--remote-dir", "QUORATE_HOME"), hint)
            );
        }
    }
}
