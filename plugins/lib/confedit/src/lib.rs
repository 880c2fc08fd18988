//! Edits of Cassandra's configuration files that leave every other line as it is.
//!
//! [`Yaml`] reads values as Cassandra does, so an oddity in one setting never blocks another.
//! An edit does exactly what was asked, or is refused with the line that is in the way. An edit
//! that is in place already changes no byte. The crate does no input or output.
//!
//! ```
//! let mut yaml = quorate_confedit::Yaml::parse("concurrent_reads: 32 # 16 a disk\n")?;
//! yaml.set("concurrent_reads", "64")?;
//! assert_eq!(yaml.text(), "concurrent_reads: 64 # 16 a disk\n");
//! # Ok::<(), quorate_confedit::Refusal>(())
//! ```

mod boolean;
mod dialect;
pub mod env;
pub mod jvm;
mod lines;
mod lookup;
mod placing;
pub mod properties;
mod refusal;
pub mod spelling;
mod tree;
mod yaml;

pub use boolean::{is_false, is_true};
pub use refusal::Refusal;
pub use yaml::Yaml;
