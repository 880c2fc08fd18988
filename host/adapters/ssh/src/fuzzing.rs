//! Fuzz entry points for the parsers of the operator's files, which may reject input but must not
//! panic. They run no command and read no file.
use crate::{
    config::{ConfigFile, ConfigResolver, MatchExecCache},
    known_hosts_index::KnownHostsIndex,
    known_hosts_parser::KnownHostEntries,
    options::SshOptions,
};
use std::path::Path;

/// Parses an `ssh_config` and resolves some routes with it.
pub fn ssh_config(text: &str) {
    if let Ok(file) = ConfigFile::from_text(text) {
        let options = SshOptions::new("/nonexistent", "ann");
        let commands = MatchExecCache::disabled();
        let resolver = ConfigResolver { files: &[file], options: &options, commands: &commands };
        for host in ["n1", "ann@n1.example.com", "::1"] {
            drop(resolver.route(host));
        }
    }
}

/// Parses a `known_hosts` file as it grows. Its index and a scan must find the same lines.
pub fn known_hosts(text: &str) {
    let mut index = KnownHostsIndex::default();
    for part in [&text.as_bytes()[..text.len() / 2], text.as_bytes()] {
        // What isn't text is refused.
        if index.update(part).is_ok() {
            compare_with_scan(&index, part);
        }
    }
}

fn compare_with_scan(index: &KnownHostsIndex, text: &[u8]) {
    for name in ["n1", "[n1.example.com]:2222", "::1"] {
        let file = Path::new("known_hosts");
        let (mut indexed, mut scanned) = (KnownHostEntries::default(), KnownHostEntries::default());
        index.find(file, name, &mut indexed);
        scanned.add_from_file(file, text, name).expect("the index has read this text");
        assert_eq!(format!("{indexed:?}"), format!("{scanned:?}"));
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn fuzz_targets_have_no_side_effects() {
        let made = std::env::temp_dir().join(format!("quorate-fuzzing-{}", std::process::id()));
        super::ssh_config(&format!(
            "Match exec \"touch {}\"\nPort 1\nInclude /etc/passwd\n",
            made.display()
        ));
        super::ssh_config("Host *\nProxyJump a%h\n");
        super::known_hosts("|1|x|y ssh-ed25519\n@revoked\n@cert-authority * ssh-rsa AAAA\n");
        assert!(!made.exists());
    }
}
