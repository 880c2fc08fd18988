//! The components that come with quorate, as bytes. `build.rs` builds them from `plugins/`.
use quorate_bundle::{Bundle, Bundled};
use std::sync::LazyLock;
use zstd::bulk::Decompressor;

static BUNDLE: LazyLock<Bundle> =
    LazyLock::new(|| include!(concat!(env!("OUT_DIR"), "/bundle.rs")));

/// The scenario `stored_manifests` compares this file with the components.
const MANIFESTS: &str = include_str!("../manifests.json");

/// Returns the plugins that are embedded in this program.
pub fn bundle() -> &'static Bundle {
    &BUNDLE
}

/// Creates a plugin from compressed bytes. `base` names the command that is their dictionary.
fn packed(
    name: &'static str,
    bytes: &'static [u8],
    length: usize,
    base: Option<&'static str>,
) -> Bundled {
    Bundled::new(name, move || {
        let base = bundle().commands.iter().find(|command| Some(command.name) == base);
        Decompressor::with_dictionary(base.map(Bundled::bytes).unwrap_or_default())
            .and_then(|mut decompressor| decompressor.decompress(bytes, length))
            .unwrap_or_else(|error| {
                unreachable!("cannot unpack the bundled plugin {name}: {error}")
            })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(all: &[Bundled]) -> Vec<&str> {
        all.iter().map(|component| component.name).collect()
    }

    #[test]
    fn what_is_bundled_are_components() {
        let Bundle { commands, scripts, strategies, script_runner, .. } = bundle();
        assert_eq!(
            names(commands).join(" "),
            "add-dc advise assassinate backup backups change-compaction configure create delete \
             drift flatten grow list-snapshots metric move-dc no-slowdown node-start node-stop nodetool reboot \
             remove-dc \
             remove-node repair replace replication restart restore restore-cluster restore-node \
             run scrub seeds shrink tables tls upgrade wait"
        );
        assert_eq!(
            names(scripts).join(" "),
            "cleanup clear-snapshots compact flush snapshot status upgradesstables"
        );
        assert_eq!(names(strategies), ["canary", "longest-first", "rack"]);
        for component in commands.iter().chain(strategies).chain([script_runner]) {
            // The magic number, then version 13 of layer 1: a component and no core module.
            assert_eq!(&component.bytes()[..8], b"\0asm\x0d\0\x01\0", "{}", component.name);
        }
    }
}
