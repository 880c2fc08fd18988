//! Long text that many scripts repeat. A shell keeps it in a variable, so that the later scripts
//! are short lines, which it reads without starting a program.
use super::{Script, dir_names::short_digest, loadable, script};
use crate::shell_quote;
use bytes::Bytes;
use quorate_ssh::TransportFault;

/// A text, and the variable that holds it. The name is a digest of the text.
pub(super) struct KeptText {
    variable: String,
    word: String,
}

/// A script without its long part.
#[derive(Clone)]
pub(crate) struct ShortForm {
    /// The variable that the shell must have. The script's full text sets it.
    pub(crate) variable: String,
    pub(crate) text: Bytes,
}

impl KeptText {
    /// # Errors
    /// The text has a NUL byte.
    pub(super) fn new(text: &str) -> Result<Self, TransportFault> {
        let word = shell_quote::word("the remote command", text)?;
        Ok(Self { variable: format!("kept_{}", short_digest(text)), word })
    }

    /// Returns the shell word that expands to the text.
    pub(super) fn reference(&self) -> String {
        format!("\"${}\"", self.variable)
    }

    /// Returns a script of `commands`, which use the [reference](Self::reference).
    pub(super) fn script(&self, commands: &str) -> Script {
        let full = script(&format!("{}={}; ", self.variable, self.word), &[commands]);
        let (variable, text) = (self.variable.clone(), loadable(commands, &full.mark));
        Script { short_form: Some(ShortForm { variable, text }), ..full }
    }
}
