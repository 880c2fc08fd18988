//! Parses and renders `plugins.lock`: the list of installed plugins, which the operator may read,
//! edit and keep under version control.
use crate::CatalogError;
use crate::plugins::{ComponentDigest, PluginName, datetime};
use quorate_ports::{ComponentKind, Scopes, UnixMs};
use semver::Version;
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

/// The comment at the start of the file.
const HEADER: &str = "\
# The quorate plugins on this machine, and their permissions.
# You may edit this file. `quorate plugin` keeps your edits, but removes your comments.
";

/// An installed command or strategy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct LockEntry {
    /// Whether it is a command or a strategy.
    #[serde(with = "kind")]
    pub kind: ComponentKind,
    /// The component's own version.
    pub version: Version,
    /// The name in the component's manifest, if the local name differs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub own_name: Option<PluginName>,
    /// Its source: a file, or `oci:` and a reference.
    pub source: String,
    /// The digest of its bytes.
    pub sha256: ComponentDigest,
    /// The capabilities that it was granted: the names of interfaces and of other permissions.
    pub capabilities: BTreeSet<String>,
    /// `capabilities` is the whole grant. Otherwise a command has implied permissions too.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub explicit_grants: bool,
    /// The programs that it may run through `shell`; empty means any.
    #[serde(default)]
    pub programs: BTreeSet<String>,
    /// The variables that it may set for those programs.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub variables: BTreeSet<String>,
    /// The arguments in which the operator may name a further program.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub program_arguments: BTreeSet<String>,
    /// The signer's name from a file of allowed signers, for display only. If a policy requires a
    /// signature, it is checked at every use.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub signer: Option<String>,
    /// The operator who installed it.
    pub by: String,
    /// The time of the installation.
    #[serde(with = "datetime::in_toml")]
    pub at: UnixMs,
    /// The lists that narrow its capabilities. Those of the manifest must lie within them.
    #[serde(default, skip_serializing_if = "Scopes::is_empty")]
    pub scopes: Scopes,
}

/// The whole file.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct LockFile {
    #[serde(default)]
    plugin: BTreeMap<PluginName, LockEntry>,
}

/// Parses the file's text.
///
/// # Errors
/// Names what is missing or invalid, and the line.
pub(crate) fn read(
    path: &Path,
    text: &str,
) -> Result<BTreeMap<PluginName, LockEntry>, CatalogError> {
    let file: LockFile = toml::from_str(text).map_err(|error| {
        CatalogError::from_toml(path, text, &error).hint(
            "fix that line, or remove the whole entry and run `quorate plugin add SOURCE` \
                 again",
        )
    })?;
    Ok(file.plugin)
}

/// Renders the file's text.
pub(crate) fn render(plugin: BTreeMap<PluginName, LockEntry>) -> Result<String, toml::ser::Error> {
    Ok(format!("{HEADER}\n{}", toml::to_string(&LockFile { plugin })?))
}

mod kind {
    use quorate_ports::ComponentKind;
    use serde::{Deserialize, Deserializer, Serializer, de::Error};

    pub(super) fn serialize<S: Serializer>(kind: &ComponentKind, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(kind)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(
        from: D,
    ) -> Result<ComponentKind, D::Error> {
        let text = String::deserialize(from)?;
        let kinds = [ComponentKind::Command, ComponentKind::Strategy];
        let kind = kinds.into_iter().find(|kind| kind.to_string() == text);
        kind.ok_or_else(|| D::Error::custom("`kind` must be \"command\" or \"strategy\""))
    }
}

#[cfg(test)]
#[path = "../../../../../tests/golden/samples.rs"]
mod samples;

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = r#"# The quorate plugins on this machine, and their permissions.
# You may edit this file. `quorate plugin` keeps your edits, but removes your comments.

[plugin.clear]
kind = "command"
version = "1.2.0"
own-name = "clear-snapshots"
source = "/srv/clear.wasm"
sha256 = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"
capabilities = ["nodetool", "shell"]
programs = ["rm"]
signer = "anna@example.com"
by = "anna@bastion"
at = 2026-12-20T20:14:36Z

[plugin.halves]
kind = "strategy"
version = "0.1.0-rc.1"
source = "oci:registry.example.com/halves:0.1"
sha256 = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
capabilities = []
programs = []
by = "anna@bastion"
at = 2026-12-20T20:15:00Z
"#;

    fn read(text: &str) -> Result<BTreeMap<PluginName, LockEntry>, CatalogError> {
        super::read(Path::new("plugins.lock"), text)
    }

    #[test]
    fn lock_file_survives_round_trip() {
        assert_eq!(render(read(TEXT).unwrap()).unwrap(), TEXT);
        assert!(read("").unwrap().is_empty());
        assert!(read(&render(BTreeMap::new()).unwrap()).unwrap().is_empty());
    }

    #[test]
    fn golden_samples_keep_their_grants() {
        let mut explicit = 0;
        for sample in samples::of_all_releases("plugins.lock") {
            let text = samples::text(&sample);
            let entries = read(&text).unwrap();
            explicit += entries.values().filter(|entry| entry.explicit_grants).count();
            let written = render(entries).unwrap();
            let [old, new] = [text, written].map(|text| text.parse::<toml::Table>().unwrap());
            assert_eq!(old, new, "{}", sample.display());
        }
        assert!(explicit > 0, "no sample has explicit-grants");
    }

    #[test]
    fn accepts_valid_edit() {
        let edited = TEXT
            .replace("[\"nodetool\", \"shell\"]", "[\n  \"nodetool\", # no shell\n]")
            .replace("2026-12-20T20:14:36Z", "2026-12-20 21:14:36+01:00")
            .replace("programs = []\n", "");
        let (old, new) = (read(TEXT).unwrap(), read(&edited).unwrap());
        let clear = PluginName::try_from("clear".to_owned()).unwrap();
        assert_eq!(new[&clear].capabilities, BTreeSet::from(["nodetool".to_owned()]));
        assert_eq!(new[&clear].at, old[&clear].at);
    }

    #[test]
    fn invalid_edit_is_reported_with_line() {
        for (from, to, line, what) in [
            ("kind = \"command\"", "kind = \"comand\"", 5, "must be \"command\" or"),
            ("version = \"1.2.0\"", "version = \"1.2\"", 6, "version"),
            ("source = \"/srv/clear.wasm\"", "from = \"x\"", 8, "from"),
            ("source = \"/srv/clear.wasm\"\n", "", 4, "source"),
            ("sha256 = \"ba", "sha256 = \"../", 9, "64 digits"),
            ("[plugin.halves]", "[plugin.clear]", 16, "duplicate"),
            ("[plugin.halves]", "[plugin.\"../halves\"]", 16, "invalid plugin name"),
            ("[plugin.halves]", "[plugins.halves]", 16, "plugins"),
            ("at = 2026-12-20T20:15:00Z", "at = 2026-12-20", 24, "with a time zone"),
            ("capabilities = []", "capabilities = [", 22, ""),
        ] {
            let edited = TEXT.replace(from, to);
            assert_ne!(edited, TEXT);
            let error = read(&edited).unwrap_err();
            assert!(error.message.contains(what), "{to}: {error}");
            assert_eq!(error.at, format!("plugins.lock:{line}"), "{to}: {error}");
        }
    }
}
