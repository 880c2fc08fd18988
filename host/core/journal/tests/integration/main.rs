//! Integration tests of `quorate-journal`, in one binary so that they link once.
#![allow(clippy::unwrap_used)]

mod backup_with_purge;
mod backups;
mod coverage;
mod formats;
mod golden;
mod host_calls;
mod notices;
mod records;
mod scopes;
mod topology_records;
