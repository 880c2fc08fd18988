//! The permissions of `restore-node`.
use quorate_bootstrap::BootstrapHost;
use quorate_sdk::{Cql, Repairs};

/// A host with every interface that the command uses.
pub trait RestoreHost: BootstrapHost + Cql + Repairs {}

impl<H: BootstrapHost + Cql + Repairs> RestoreHost for H {}
