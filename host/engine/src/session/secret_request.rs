//! The secrets that the engine may ask its client for.

/// A secret that is needed and that no flag supplies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SecretRequest<'a> {
    /// The SSH password.
    SshPassword,
    /// The password of this JMX user.
    JmxPassword(&'a str),
    /// The password of this CQL role.
    CqlPassword(&'a str),
    /// The passphrase of a key, with the text of the prompt.
    Passphrase(&'a str),
}
