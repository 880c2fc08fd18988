//! Verifies a host against the keys that it brought when it checked in with a server.
//!
//! The machine itself reported them, and it could name any address. So they count only for a host
//! that no other file lists, unless an admin has approved them.
use super::HostKeyVerifier;
use crate::{
    known_hosts_parser::{KeyRole, KnownHostEntries},
    options::ReportedKeySource,
    transport_fault::TransportFault,
};
use quorate_ports::TransportErrorKind;
use std::path::Path;

impl HostKeyVerifier {
    /// Adds the keys that `source` has for the first of `names` that it knows.
    ///
    /// # Errors
    /// A `known_hosts` file cannot be read, or none of the keys can.
    pub(crate) fn with_reported_keys(
        self,
        source: &ReportedKeySource,
        names: &[String],
    ) -> Result<Self, TransportFault> {
        let Some(reported) = names.iter().find_map(|name| (source.0)(name)) else {
            return Ok(self);
        };
        if !reported.is_approved && (!self.pinned.is_empty() || self.is_listed()?) {
            return Ok(self);
        }
        let mut found = KnownHostEntries::default();
        for (number, key) in (1..).zip(&reported.keys) {
            found.add_line(Path::new("check-in"), number, &format!("host {key}"));
        }
        if found.entries.is_empty() {
            let what = format!("machine {} checked in with no usable host key", reported.machine);
            return Err(TransportFault::new(TransportErrorKind::HostKey, what)
                .hint("create keys there with `ssh-keygen -A`, and check in again"));
        }
        Ok(Self { pinned: found.entries, reporting_machine: Some(reported.machine), ..self })
    }

    /// Returns `true` if a `known_hosts` file has a key or an authority for the host.
    fn is_listed(&self) -> Result<bool, TransportFault> {
        let (named, plain) = self.entries_with_and_without_port()?;
        let lists = |found: &KnownHostEntries| {
            let mut roles = found.entries.iter().map(|entry| entry.role);
            !found.unreadable.is_empty() || roles.any(|role| role != KeyRole::Revoked)
        };
        Ok(lists(&named) || lists(&plain))
    }
}
