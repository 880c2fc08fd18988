//! Installed plugins, their signatures, and the policies that limit them.
//!
//! - [`PluginStore`] stores components below the home directory, each under its digest, and their
//!   grants in `plugins.lock`, which the operator may read and edit.
//! - [`PluginPolicies`] are the machine's and the user's files that limit what plugins may do.
//!   [`PluginPolicies::authorize`] is the one place where a plugin is allowed or refused.
//! - [`Signature`] is a component's signature from `ssh-keygen -Y sign`.
//!
//! No component is run or compiled here.

mod allowed_signers;
mod call_permissions;
mod datetime;
mod digest;
mod lock_file;
mod manifest;
mod name;
mod permission_decision;
mod permission_diff;
mod plugin_store;
mod policy_file;
mod signature;

#[cfg(test)]
mod permission_decision_tests;
#[cfg(test)]
mod plugin_store_tests;
#[cfg(test)]
mod signature_tests;

pub use call_permissions::{legacy_permissions, named_permissions};
pub use digest::ComponentDigest;
pub use lock_file::LockEntry;
pub use manifest::PluginManifest;
pub use name::PluginName;
pub use permission_decision::{GrantedPermissions, PermissionDenial, PermissionRequest};
pub use permission_diff::{PermissionDiff, PluginRevision, diff_permissions};
pub use plugin_store::{ListedPlugin, NewPlugin, PluginStore, StoredPlugin};
pub use policy_file::PluginPolicies;
pub use semver::Version;
pub use signature::{SIGNATURE_NAMESPACE, Signature};
