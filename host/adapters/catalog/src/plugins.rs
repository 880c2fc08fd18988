//! What is installed on this machine, who said so, and what it may do.
//!
//! - [`Installed`] keeps components below the home directory, each under its digest, and what is
//!   known of them in `plugins.lock`, which people read and may edit.
//! - [`Policies`] are files that cut what plugins may do, of this machine and of its user.
//!   [`Policies::decide`] is the one place where a plugin is allowed or refused.
//! - [`Signature`] is what `ssh-keygen -Y sign` made of a component.
//!
//! No component is run or compiled here.

mod allowed_signers;
mod decision;
mod described;
mod digest;
mod error;
mod file_access;
mod growth;
mod installed;
mod lock_file;
mod name;
mod policy;
mod signature;
mod time;

#[cfg(test)]
mod decision_tests;
#[cfg(test)]
mod installed_tests;
#[cfg(test)]
mod signature_tests;

pub use decision::{Asked, Denied, Grant};
pub use described::Described;
pub use digest::Digest;
pub use error::PluginError;
pub use growth::{Growth, Side, growth};
pub use installed::{Found, Installed, Listed, New};
pub use lock_file::Entry;
pub use name::Name;
pub use policy::Policies;
pub use semver::Version;
pub use signature::{NAMESPACE, Signature};
