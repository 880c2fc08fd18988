//! The place of a command in the host's help.
use crate::{FieldContent, FormField, Offer, Purpose, is_default};
use alloc::{string::String, vec::Vec};
use serde::{Deserialize, Serialize};

/// A command's part of the help pages and of usage errors.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub struct CommandHelp {
    /// The group in `quorate --help`. Without one, the command is listed with the user's own.
    #[serde(skip_serializing_if = "is_default")]
    pub group: Option<HelpGroup>,
    /// The place in the group, lowest first. Commands without one come last.
    #[serde(skip_serializing_if = "is_default")]
    pub position: Option<u32>,
    /// Example calls, each without `quorate` and the command's name: `-c prod --canary`.
    #[serde(skip_serializing_if = "is_default")]
    pub examples: Vec<String>,
    /// Unknown command names for which the host suggests this command.
    #[serde(skip_serializing_if = "is_default")]
    pub suggest_for: Vec<String>,
    /// Hints for common mistakes in the command line.
    #[serde(skip_serializing_if = "is_default")]
    pub hints: Vec<UsageHint>,
    /// The help shows `--impact`, because only the operator knows the command's effect.
    #[serde(skip_serializing_if = "is_default")]
    pub shows_impact: bool,
    /// The fields of the dashboard's form, in order. If there are any, the other optional arguments
    /// are folded away.
    #[serde(skip_serializing_if = "is_default")]
    pub form: Vec<FormField>,
    /// The buttons and lists of the dashboard that this command serves.
    #[serde(skip_serializing_if = "is_default")]
    pub offers: Vec<Offer>,
}

impl CommandHelp {
    /// The number of examples for which a help page has room.
    pub const MAX_EXAMPLES: usize = 3;
    /// The maximum length of each text.
    pub const MAX_TEXT_CHARS: usize = 300;

    /// Creates the help of a command in a group.
    pub fn new(group: HelpGroup, position: u32, examples: &[&str]) -> Self {
        let examples = owned(examples);
        Self { group: Some(group), position: Some(position), examples, ..Self::default() }
    }

    /// Adds fields to the form.
    #[must_use]
    pub fn with_fields(mut self, fields: impl IntoIterator<Item = FormField>) -> Self {
        self.form.extend(fields);
        self
    }

    /// Adds plain fields to the form, each as the name of an argument and its label.
    #[must_use]
    pub fn with_labels(self, labels: &[(&str, &str)]) -> Self {
        self.with_fields(labels.iter().map(|(argument, label)| FormField::new(argument, label)))
    }

    /// Adds an offer, with arguments such as `action=list`.
    #[must_use]
    pub fn with_offer(mut self, purpose: Purpose, arguments: &[&str]) -> Self {
        self.offers.push(Offer { purpose, arguments: owned(arguments) });
        self
    }

    /// Returns the offer for a purpose.
    pub fn offer(&self, purpose: Purpose) -> Option<&Offer> {
        self.offers.iter().find(|offer| offer.purpose == purpose)
    }

    /// Returns the name of the first argument whose field declares this content.
    pub fn argument_for(&self, content: FieldContent) -> Option<&str> {
        let field = self.form.iter().find(|field| field.content == Some(content))?;
        Some(&field.argument)
    }
}

/// A group of commands in `quorate --help`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum HelpGroup {
    /// Set up and check.
    Check,
    /// Change nodes.
    Nodes,
    /// Repair, back up and maintain data.
    Data,
    /// Maintain SSTables and snapshots.
    Sstables,
    /// Create, change and delete clusters.
    Clusters,
    /// Find faults, and measure.
    Measure,
}

/// The hint for a mistake in a command line.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct UsageHint {
    /// The mistakes: unknown flags, stray words after the command's name, or flags of the command
    /// whose value is followed by a stray word.
    pub words: Vec<String>,
    /// The hint.
    pub text: String,
}

impl UsageHint {
    /// Creates a hint.
    pub fn new(words: &[&str], text: impl Into<String>) -> Self {
        Self { words: owned(words), text: text.into() }
    }
}

fn owned(texts: &[&str]) -> Vec<String> {
    texts.iter().map(|&text| text.into()).collect()
}
