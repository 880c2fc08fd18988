//! Removes the settings that a job keeps in cassandra.yaml only until a node is ready.
use crate::{config_edits::TRANSPORT_KEY, token_settings};
use quorate_confedit::{Refusal, Yaml};
use quorate_membership::start_block;

/// Cassandra exits on a key that it does not know, and names that key in its log.
pub(crate) const BLOCK_KEY: &str = "being_restored_by_quorate_job";

/// Removes the keys with which an earlier job has blocked a host that has no data now.
pub(crate) fn remove_blocks(yaml: &mut Yaml) -> Result<(), Refusal> {
    yaml.unset(start_block::KEY)?;
    yaml.unset(BLOCK_KEY)
}

/// A member keeps its tokens in its data. In the file, they could be copied to another host.
pub(crate) fn remove_temporary_settings(yaml: &mut Yaml) -> Result<(), Refusal> {
    token_settings::remove(yaml)?;
    yaml.set(TRANSPORT_KEY, "true")
}
