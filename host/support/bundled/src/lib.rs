//! The components that come with quorate, as bytes. `build.rs` builds them from `plugins/`.
use std::sync::OnceLock;
use zstd::bulk::Decompressor;

/// A bundled component or script. It is stored compressed, and unpacked when it is first needed.
#[derive(Debug)]
pub struct Bundled {
    /// The name of the command or strategy: that of its directory or file under `plugins/`.
    pub name: &'static str,
    packed: &'static [u8],
    length: usize,
    /// The command whose bytes are the compression dictionary.
    base: Option<&'static str>,
    unpacked: OnceLock<Vec<u8>>,
}

impl Bundled {
    const fn new(
        name: &'static str,
        packed: &'static [u8],
        length: usize,
        base: Option<&'static str>,
    ) -> Self {
        Self { name, packed, length, base, unpacked: OnceLock::new() }
    }

    /// Returns the component, or the script's text.
    ///
    /// # Panics
    /// The program's own file is damaged.
    pub fn bytes(&self) -> &[u8] {
        self.unpacked.get_or_init(|| match self.unpack() {
            Ok(bytes) => bytes,
            Err(error) => unreachable!("cannot unpack the bundled plugin {}: {error}", self.name),
        })
    }

    fn unpack(&self) -> std::io::Result<Vec<u8>> {
        let base = COMMANDS.iter().find(|command| Some(command.name) == self.base);
        let dictionary = base.map(Self::bytes).unwrap_or_default();
        Decompressor::with_dictionary(dictionary)?.decompress(self.packed, self.length)
    }
}

/// Every bundled command that is a component, sorted by name.
pub fn commands() -> &'static [Bundled] {
    &COMMANDS
}

/// Returns the manifests of [`commands`] as a JSON list in the same order, so that commands are
/// listed without compiling any. A test of `quorate-wasm` compares the file with the components,
/// and rewrites it with `UPDATE_EXPECTED=1`.
pub fn manifests() -> &'static str {
    include_str!("../manifests.json")
}

/// Every bundled command that is a script, sorted by name.
pub fn scripts() -> &'static [Bundled] {
    &SCRIPTS
}

/// Every bundled strategy, sorted by name.
pub fn strategies() -> &'static [Bundled] {
    &STRATEGIES
}

/// The component that runs a script: a copy of it has the script in it, and is a command. As it is
/// it has none, and is no command.
pub fn script() -> &'static [u8] {
    SCRIPT.bytes()
}

include!(concat!(env!("OUT_DIR"), "/components.rs"));

#[cfg(test)]
mod tests {
    use super::*;

    fn names(all: &[Bundled]) -> Vec<&str> {
        all.iter().map(|component| component.name).collect()
    }

    #[test]
    fn what_is_bundled_are_components() {
        assert_eq!(
            names(commands()).join(" "),
            "add-dc advise assassinate backup backups configure create delete drift flatten grow \
             list-snapshots metric move-dc no-slowdown node-start node-stop reboot remove-dc \
             remove-node repair replace replication restart restore restore-cluster restore-node \
             run scrub seeds shrink tls upgrade"
        );
        assert_eq!(
            names(scripts()).join(" "),
            "change-compaction cleanup clear-snapshots compact flush snapshot status upgradesstables"
        );
        assert_eq!(names(strategies()), ["canary", "longest-first", "rack"]);
        for component in commands().iter().chain(strategies()).chain([&SCRIPT]) {
            // The magic number, then version 13 of layer 1: a component and no core module.
            assert_eq!(&component.bytes()[..8], b"\0asm\x0d\0\x01\0", "{}", component.name);
        }
    }
}
