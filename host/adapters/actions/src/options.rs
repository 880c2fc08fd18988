//! The operator's options for everything that runs on nodes.
use crate::sudo::SudoOptions;
use std::time::Duration;

/// Options for actions and queries on nodes, independent of the login.
#[derive(Clone, Debug)]
pub struct ActionOptions {
    /// State of actions on nodes: absolute, or below the home directory there. `~/.quorate` when
    /// absent.
    pub remote_dir: Option<String>,
    /// Runs everything on the node as another user.
    pub sudo: Option<SudoOptions>,
    /// Between SIGTERM and SIGKILL when an action's time limit has passed.
    pub kill_grace: Duration,
}

impl Default for ActionOptions {
    /// Runs as the login user, in its home directory, with a grace of 10 s.
    fn default() -> Self {
        Self { remote_dir: None, sudo: None, kill_grace: Duration::from_secs(10) }
    }
}
