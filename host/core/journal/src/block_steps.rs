//! Describes the actions of building blocks, with the same words in `plugin test` and `plugin why`.
use crate::{ActionKind, ActionRequest};

impl ActionRequest {
    /// Returns the words for one step of a block, without quorate's own scripts and digests.
    pub(crate) fn block_step(&self) -> Vec<String> {
        match &self.kind {
            ActionKind::Shell(argv) => argv.clone(),
            ActionKind::Nodetool(args) => [vec!["nodetool".into()], args.clone()].concat(),
            ActionKind::Files(words) => words.iter().take(2).cloned().collect(),
            ActionKind::Script { args, .. } => [vec!["find".into()], args.clone()].concat(),
        }
    }

    /// Returns the plugin's call and this step of it, such as `service stop: nodetool drain`.
    /// Returns `None` for an action that the plugin itself has chosen.
    pub fn block_line(&self) -> Option<String> {
        let call = self.block.as_ref()?.replacen('.', " ", 1);
        Some(format!("{call}: {}", self.block_step().join(" ")))
    }
}
