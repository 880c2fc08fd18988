//! Secrets that may have to be asked for.

/// A secret that is needed and wasn't named.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wanted<'a> {
    /// The password that nodes are logged in to with.
    SshPassword,
    /// The password of this JMX user.
    JmxPassword(&'a str),
    /// The password of this CQL role.
    CqlPassword(&'a str),
    /// What this question asks for: the passphrase of a key.
    Passphrase(&'a str),
}
