//! The permissions of the command.
use quorate_membership::MembershipHost;
use quorate_sdk::{Cql, CqlChange, Repairs, Results, Tunables};

/// A host with the interfaces that the command uses.
pub trait ReplicationHost: MembershipHost + Cql + CqlChange + Repairs + Results + Tunables {}

impl<H: MembershipHost + Cql + CqlChange + Repairs + Results + Tunables> ReplicationHost for H {}
