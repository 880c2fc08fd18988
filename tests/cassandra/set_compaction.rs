//! The command `set-compaction`: changes one table's compaction options until the next restart.
use quorate_sdk::*;
quorate_sdk::export_command!(manifest: manifest, run: run);
const TABLES: &str = "org.apache.cassandra.db:type=Tables";
const OPTIONS: &str = "CompactionParametersJson";
#[derive(Arguments)]
pub struct Flags {
    /// The table to change.
    #[argument(role = Keyspaces, value_name = "KS.TABLE")]
    pub table: String,
    /// The new compaction options.
    #[argument(role = AttributeValue, value_name = "JSON")]
    pub options: String,
}
pub fn manifest() -> Manifest {
    Manifest {
        arguments: Flags::describe(),
        writable_attributes: vec![WritableAttribute::new(&format!("{TABLES},*"), OPTIONS)],
        roles: Some(Vec::new()),
        ..quorate_sdk::manifest("set-compaction", "0.1.0", "Set compaction options", Impact::Load)
    }
}
pub fn run<H: Host + JmxWrite>(node: &Node<H>, flags: &Flags) -> Result<Outcome, Failure> {
    let (ks, table) = flags.table.split_once('.').ok_or(Failure::usage("--table needs KS.TABLE"))?;
    let bean = format!("{TABLES},keyspace={ks},table={table}");
    let change = node.host().set_attribute(&bean, OPTIONS, flags.options.as_str())?;
    Ok(Outcome::done(format!("from {} to {}", change.before, change.after)))
}
