//! What the operator sets for all that runs on nodes.
use crate::sudo::Sudo;
use std::time::Duration;

/// How actions and queries run on nodes, whoever logs in there.
#[derive(Clone, Debug)]
pub struct ActionOptions {
    /// State of actions on nodes: absolute, or below the home directory there. `~/.quorate` when
    /// absent.
    pub remote_dir: Option<String>,
    /// Becomes another user there, for everything.
    pub sudo: Option<Sudo>,
    /// Between SIGTERM and SIGKILL when an action's time limit has passed.
    pub kill_grace: Duration,
}

impl Default for ActionOptions {
    /// As the login, in its home directory, with a grace of 10 s.
    fn default() -> Self {
        Self { remote_dir: None, sudo: None, kill_grace: Duration::from_secs(10) }
    }
}
