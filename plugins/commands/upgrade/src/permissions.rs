//! The host interfaces that the command uses.
use quorate_repair::embedded::SegmentHost;
use quorate_sdk::{Files, Shell};

/// Every permission that an upgrade needs.
pub trait UpgradeHost: SegmentHost + Shell + Files {}
impl<H: SegmentHost + Shell + Files> UpgradeHost for H {}
