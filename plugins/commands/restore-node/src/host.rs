//! The permissions of `restore-node`.
use quorate_bootstrap::BootstrapHost;
use quorate_repair::embedded::SegmentHost;
use quorate_sdk::Cql;

/// A host with every interface that the command uses.
pub trait RestoreHost: BootstrapHost + Cql + SegmentHost {}

impl<H: BootstrapHost + Cql + SegmentHost> RestoreHost for H {}
