//! The settings that the operator asks for, and those that are expected to differ between nodes.
use quorate_drift::is_readable;
use quorate_lifecycle::{
    Line,
    settings::{closest, is_known, other_names, top},
};
use quorate_sdk::{Args, Failure};

const RACK_FILE_KEYS: [&str; 4] = ["dc", "dc_suffix", "prefer_local", "rack"];
/// Parts of the names of addresses, paths, tokens, and of settings for a node's first start.
const PER_NODE_PARTS: [&str; 11] = [
    "_address",
    "_interface",
    "_director",
    "_path",
    "allocate_tokens_",
    "auto_bootstrap",
    "initial_token",
    ".hostname",
    ".host",
    "-Dcassandra-pidfile",
    "-Dcassandra.config",
];

/// Returns `true` for a setting that is not compared between nodes.
pub(crate) fn is_per_node(name: &str) -> bool {
    matches!(name, "dc" | "rack" | "cassandra.yaml")
        || PER_NODE_PARTS.iter().any(|part| name.contains(part))
}

/// The values of the arguments `setting` and `ignore`.
pub(crate) struct Selection {
    /// The names of the one setting to show; empty for all settings.
    pub(crate) only: Vec<String>,
    ignored: Vec<String>,
}

/// Returns all names of a setting. A JVM option may lack its dash, so that it is no flag.
fn all_names(name: &str) -> Vec<String> {
    if name.starts_with(['X', 'D']) {
        return vec![format!("-{name}")];
    }
    [name].into_iter().chain(other_names(name)).map(String::from).collect()
}

fn check_name(argument: &str, name: &str) -> Result<(), Failure> {
    let is_word = !name.is_empty() && name.chars().all(|c| c.is_ascii_graphic());
    let is_option = name.starts_with(['-', 'X', 'D']);
    let has_size = name.trim_start_matches('-').get(..3).is_some_and(|start| {
        ["Xmx", "Xms", "Xmn", "Xss"].contains(&start) && !name.ends_with(start)
    });
    let why = if !is_word {
        "expected the name of one setting or JVM option".to_owned()
    } else if !name.starts_with("--") && name.contains('=') || has_size || name.contains(":+") {
        "give only the name, such as concurrent_reads, Xmx or XX:UseG1GC".to_owned()
    } else if is_option || is_readable(name) || RACK_FILE_KEYS.contains(&name) {
        return Ok(());
    } else if is_known(top(name)) {
        format!("{name} is not read, because it could be a secret; try {}", top(name))
    } else if let Some(meant) = closest(name, Line(5, 0)).or_else(|| closest(name, Line(3, 11))) {
        format!("Cassandra has no setting {name}; did you mean {meant}?")
    } else if argument == "ignore" {
        // A vendor's key is compared too, so it can be ignored.
        return Ok(());
    } else {
        format!("quorate knows no setting {name}; name a JVM option as in Xmx")
    };
    Err(Failure::usage(why).for_argument(argument))
}

impl Selection {
    pub(crate) fn parse(args: &Args) -> Result<Self, Failure> {
        let (mut only, mut ignored) = (Vec::new(), Vec::new());
        if let Some(name) = args.text("setting")? {
            check_name("setting", name)?;
            only = all_names(name);
        }
        for name in args.texts("ignore")?.iter().flat_map(|list| list.split(',')).map(str::trim) {
            check_name("ignore", name)?;
            ignored.extend(all_names(name));
        }
        Ok(Self { only, ignored })
    }

    /// Returns `true` if the setting is read. A name that the operator asks for is never ignored.
    pub(crate) fn includes(&self, name: &str) -> bool {
        let is_in = |names: &[String]| {
            names.iter().any(|it| it == name || !name.starts_with('-') && it == top(name))
        };
        if self.only.is_empty() { !is_in(&self.ignored) } else { is_in(&self.only) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::testing::args;
    use serde_json::json;

    #[test]
    fn name_covers_old_names_and_members() {
        let ignored = json!(["read_request_timeout, Xmx", "client_encryption_options", "vendor_x"]);
        let selection = Selection::parse(&args([("ignore", ignored)])).unwrap();
        for name in ["read_request_timeout_in_ms", "-Xmx", "client_encryption_options.enabled"] {
            assert!(!selection.includes(name), "{name}");
        }
        assert!(selection.includes("-Xms") && selection.includes("request_timeout"));
    }

    #[test]
    fn rejects_secret_or_misspelt_name() {
        for (name, expected) in [
            ("concurent_reads", "did you mean concurrent_reads?"),
            ("client_encryption_options.keystore_password", "could be a secret"),
            ("Xmx8G", "only the name"),
            ("concurrent_reads=3", "only the name"),
            ("a' OR", "one setting"),
            ("", "one setting"),
            ("nonsense", "knows no setting"),
        ] {
            let failure = Selection::parse(&args([("setting", json!(name))])).err().unwrap();
            assert!(failure.message.contains(expected), "{name}: {failure}");
        }
    }
}
