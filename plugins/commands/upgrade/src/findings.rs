//! Reasons why the new release may not start. Only a certain one refuses a node.
use crate::{
    options::{IGNORE_FLAG, UpgradeOptions},
    permissions::UpgradeHost,
};
use quorate_lifecycle::start_obstacles::StartObstacle;
use quorate_sdk::Node;

pub(crate) struct StartupFinding {
    pub(crate) text: String,
    pub(crate) is_certain: bool,
}

impl From<StartObstacle> for StartupFinding {
    fn from(obstacle: StartObstacle) -> Self {
        Self { text: obstacle.to_string(), is_certain: obstacle.is_certain }
    }
}

impl StartupFinding {
    pub(crate) fn certain(text: String) -> Self {
        Self { text, is_certain: true }
    }

    pub(crate) fn possible(text: String) -> Self {
        Self { text, is_certain: false }
    }

    /// Keeps the finding certain only if the condition holds.
    pub(crate) fn certain_if(self, condition: bool) -> Self {
        Self { is_certain: self.is_certain && condition, ..self }
    }
}

/// Warns of the findings that don't refuse the node, and returns the others as one obstacle.
pub(crate) fn obstacle(
    node: &Node<impl UpgradeHost>,
    options: &UpgradeOptions,
    findings: impl IntoIterator<Item = StartupFinding>,
) -> Option<String> {
    let mut certain = Vec::new();
    for finding in findings {
        match finding.is_certain && !options.ignores_startup_check {
            true => certain.push(finding.text),
            false => node.warn(&finding.text),
        }
    }
    let what = certain.join("; ");
    (!certain.is_empty())
        .then(|| format!("{what} (fix this, or start a new job with --{IGNORE_FLAG})"))
}
