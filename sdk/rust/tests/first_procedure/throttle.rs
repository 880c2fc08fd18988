//! The command `throttle`: changes the compaction throughput now, and saves it for the next start.
use quorate_sdk::*;

quorate_sdk::export_command!(manifest: manifest, run: run);

const STORAGE: &str = "org.apache.cassandra.db:type=StorageService";
const THROUGHPUT: &str = "CompactionThroughputMbPerSec";

/// The command's flags.
#[derive(Arguments)]
pub struct Flags {
    /// The new limit, in MiB/s.
    #[argument(role = AttributeValue)]
    pub mib: i64,
}

/// Each attribute and key that the command changes is listed.
pub fn manifest() -> Manifest {
    Manifest {
        arguments: Flags::describe(),
        writable_attributes: vec![WritableAttribute::new(STORAGE, THROUGHPUT)],
        saved_settings: vec!["compaction_throughput".into()],
        roles: Some(Vec::new()),
        ..quorate_sdk::manifest("throttle", "0.1.0", "Limit compactions", Impact::Load)
    }
}

/// Sets the value, and then saves it.
pub fn run<H>(node: &Node<H>, flags: &Flags) -> Result<Outcome, Failure>
where
    H: Host + JmxWrite + SettingsSave,
{
    let change = node.host().set_attribute(STORAGE, THROUGHPUT, flags.mib)?;
    node.host().save_settings(&[("compaction_throughput", &format!("{}MiB/s", flags.mib))])?;
    Ok(Outcome::done(format!("from {} to {} MiB/s", change.before, change.after)))
}
