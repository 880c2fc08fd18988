//! Files on a node.
use crate::is_default;
use alloc::string::String;
use serde::{Deserialize, Serialize};

/// The metadata of a file or directory.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub struct FileFacts {
    /// The path with symbolic links resolved.
    pub path: String,
    /// SHA-256 of a regular file, in lower-case hexadecimal; a directory has none.
    pub sha256: Option<String>,
    /// The size in bytes.
    pub size: u64,
    /// Permission bits in octal: `644`.
    pub mode: String,
    /// The last change, in milliseconds since 1970 by the node's clock.
    pub modified_ms: u64,
    /// Whether the account that actions run as could replace the file and keep its owner.
    pub replaceable: bool,
}

/// The options for writing a file. A replaced file keeps its owner and its group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub struct WriteOptions {
    /// SHA-256 of the file to replace. If absent, the file must not exist. A mismatch is the error
    /// `changed`, unless the file already has the new content.
    #[serde(skip_serializing_if = "is_default")]
    pub replaces: Option<String>,
    /// Permission bits in octal. The default is the mode of the replaced file, then that of a
    /// copy's source, then `600`.
    #[serde(skip_serializing_if = "is_default")]
    pub mode: Option<String>,
    /// The path at which the old file is saved first, with its owner and mode.
    #[serde(skip_serializing_if = "is_default")]
    pub backup: Option<String>,
    /// For `put`: each `{{NAME}}` becomes the node's value of `--hosts-variables`.
    #[serde(skip_serializing_if = "is_default")]
    pub render: bool,
    /// Writes nothing. The call returns the facts that the file would have, or the reason why it
    /// cannot be written.
    #[serde(skip_serializing_if = "is_default")]
    pub dry_run: bool,
}

/// The value of an argument of the kind `upload`, which is typed as `LOCAL` or `LOCAL:REST`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub struct Upload {
    /// The local file's name, without its directory.
    pub name: String,
    /// SHA-256 of the file when the job was created. `put` identifies the file by this digest.
    pub sha256: String,
    /// The size in bytes.
    pub size: u64,
    /// The text after the first colon. The command defines its meaning.
    pub rest: Option<String>,
}
