//! Compares our reading of a configuration with what the installed `ssh -G` prints for a host.
use super::*;
use crate::options::SshOptions;
use std::{fs, path::Path, process::Command};

/// What `ssh` makes of a file: the values of these keywords, or `None` where it refuses the file.
fn resolve_with_openssh(config: &Path, host: &str) -> Option<[String; 4]> {
    let output =
        Command::new("ssh").args(["-G", "-F"]).arg(config).arg("--").arg(host).output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    output.status.success().then(|| {
        ["hostname", "port", "user", "proxyjump"].map(|keyword| {
            let mut values =
                text.lines().filter_map(|line| line.strip_prefix(keyword)?.strip_prefix(' '));
            values.next_back().unwrap_or_default().to_owned()
        })
    })
}

/// Returns the same values as quorate resolves them.
fn resolve_with_quorate(config: &Path, host: &str) -> Result<[String; 4], String> {
    let user = Command::new("id").arg("-un").output().unwrap().stdout;
    let options = SshOptions::new("/nonexistent", String::from_utf8(user).unwrap().trim());
    let commands = MatchExecCache::default();
    let read = ConfigFile::read(config, &options.home, true);
    let found = read.and_then(|file| {
        let resolver = ConfigResolver { files: &[file], options: &options, commands: &commands };
        resolver.resolve(host)
    });
    let found = found.map_err(|fault| fault.message)?;
    let jumps = match &found.proxy {
        Proxy::JumpHost(jumps) => {
            jumps.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")
        }
        _ => String::new(),
    };
    Ok([found.host_name, found.port.to_string(), found.user, jumps])
}

/// Returns a directory with an include file that is not UTF-8, as in a bug report.
fn fixture_dir() -> tempfile::TempDir {
    let directory = tempfile::tempdir().unwrap();
    let nodes = b"# Zug\xe4nge f\xfcr K\xf6ln\nHost 192.0.2.*\n  HostName 127.0.0.1\n  Port 9\n  StrictHostKeyChecking yes\n";
    fs::write(directory.path().join("nodes.conf"), nodes).unwrap();
    fs::write(directory.path().join("final"), "Match final all\nUser bob\n").unwrap();
    directory
}

#[test]
fn reads_config_as_openssh_does() {
    let directory = fixture_dir();
    let at = directory.path().display().to_string();
    let config = directory.path().join("config");
    let texts: &[&[u8]] = &[
        b"Include @DIR@/nodes.conf\nHost *\n  ConnectTimeout 3\n",
        b"Include \"@DIR@/n*.conf\"\r\nUser cass\r\n",
        b"Include @DIR@/[a-n]odes.conf @DIR@/absent @DIR@/x*\nPort 7\n",
        b"Host other\nInclude @DIR@/nodes.conf\nHost *\nPort 7\n",
        b"# K\xf6ln\nPort 7 # K\xf6ln\n",
        b"Host K\xf6ln-* 192.0.2.1\nPort 7\n",
        b"Host * # all of them\nUser ann\n",
        b"User=ann\nPort = 7\nHostName\t= \t10.0.0.1\n",
        b"\"User\" ann\n  Port 7  \n",
        b"User \"an n\"\nPort 7\n",
        b"User a\\\"b\n",
        b"User one\nUser two\nPort 1\nPort 2\n",
        b"ProxyJump b # through it\n",
        b"ProxyJump ann@b:22,c\n",
        b"ProxyJump none\nPort 7\n",
        b"IgnoreUnknown Nice*\nNiceThing 1\nPort 7\n",
        b"RSAAuthentication yes\nCipher 3des\nProtocol 2\nPort 7\n",
        b"UseRoaming no\nKeepAlive yes\nPort 7\n",
        b"Match host 192.0.2.* user ann\nPort 7\nMatch all\nPort 8\n",
        b"MACs -none-such\nKexAlgorithms curve25519-sha256\nPort 7\n",
        b"#\0\nPort 7\n",
        b"Port 7",
        b"HostName Real\n",
        b"HostName real\nHost other\nInclude @DIR@/final\nHost real\nPort 7\n",
        b"\r\n\t \nPort 7\r\n",
        // Refused by both.
        b"\xef\xbb\xbfPort 7\n",
        b"\xff\xfeP\0o\0r\0t\0 \x007\0\n",
        b"NoSuchThing 1\n",
        b"Host other\n  NoSuchThing 1\n",
        b"NoSuchThing 1\nIgnoreUnknown NoSuchThing\n",
        b"Port 7 8\n",
        b"User a b\n",
        b"Port seven\n",
        b"Port\n",
        b"Port # 7\n",
        b"User \"ann\n",
        b"Include @DIR@/config\nInclude @DIR@/config\n",
        b"Match nobody x\nPort 7\n",
        b"User a\rPort 7\r",
        b"KexAlgorithms none-such\n",
    ];
    let mut differing = Vec::new();
    for text in texts {
        let text = replaced(text, &at);
        fs::write(&config, &text).unwrap();
        let shown = String::from_utf8_lossy(&text);
        let (theirs, ours) = (
            resolve_with_openssh(&config, "192.0.2.1"),
            resolve_with_quorate(&config, "192.0.2.1"),
        );
        if theirs != ours.clone().ok() {
            differing.push(format!("{shown}: ssh {theirs:?}, here {ours:?}"));
        }
    }
    assert!(differing.is_empty(), "{}", differing.join("\n"));
}

/// A newer OpenSSH may know the name, and it is no less an offer then: such a list isn't refused
/// here.
#[test]
fn tolerates_unknown_algorithms_that_openssh_rejects() {
    let directory = fixture_dir();
    let config = directory.path().join("config");
    for text in
        ["KexAlgorithms curve25519-sha256,none-such\n", "Ciphers +none-such\n", "MACs ^none-such\n"]
    {
        fs::write(&config, format!("{text}Port 7\n")).unwrap();
        assert_eq!(resolve_with_openssh(&config, "192.0.2.1"), None, "{text}");
        assert_eq!(resolve_with_quorate(&config, "192.0.2.1").unwrap()[1], "7", "{text}");
    }
}

#[test]
fn case_sensitivity_matches_openssh() {
    let directory = tempfile::tempdir().unwrap();
    let config = directory.path().join("config");
    let user = Command::new("id").arg("-un").output().unwrap().stdout;
    let local_user = String::from_utf8(user).unwrap().trim().to_uppercase();
    let local = format!("Match localuser {local_user}\n Port 5\n");
    let mut ports = Vec::new();
    for (text, host) in [
        ("Host LOCALHOST\n Port 5\n", "localhost"),
        ("Host LOCALHOST\n Port 5\n", "LOCALHOST"),
        ("Host localhost\n Port 5\n", "LOCALHOST"),
        ("Host * !N1\n Port 5\n", "n1"),
        ("Host * !N1\n Port 5\n", "N1"),
        ("Match originalhost N1\n Port 5\n", "n1"),
        ("Match host N*\n Port 5\n", "n1"),
        ("Match host n1\n Port 5\n", "N1"),
        ("HostName Real\nMatch host real\n Port 5\n", "n1"),
        ("User ann\nMatch user ANN\n Port 5\n", "n1"),
        ("User ann\nMatch user ann\n Port 5\n", "n1"),
        (&local, "n1"),
        // The second reading is about the name in lower case.
        ("HostName Real\nHost Real\n Port 5\nMatch final all\n", "n1"),
        ("HostName Real\nHost real\n Port 5\nMatch final all\n", "n1"),
        ("Host N1\n Port 5\nMatch final all\n", "N1"),
        ("Host n1\n Port 5\nMatch final all\n", "N1"),
        ("IgnoreUnknown NICE*\nNiceThing 1\nPort 5\n", "n1"),
    ] {
        fs::write(&config, text).unwrap();
        let port = |found: Option<[String; 4]>| found.map(|[_, port, ..]| port);
        ports.push((
            text,
            host,
            port(resolve_with_openssh(&config, host)),
            port(resolve_with_quorate(&config, host).ok()),
        ));
    }
    let differing: Vec<_> = ports.iter().filter(|(.., theirs, ours)| theirs != ours).collect();
    assert!(differing.is_empty(), "text, host, ssh's port, ours: {differing:#?}");
    for port in ["5", "22"] {
        assert!(ports.iter().any(|(.., ours)| ours.as_deref() == Some(port)), "{port}");
    }
}

fn replaced(text: &[u8], directory: &str) -> Vec<u8> {
    let mut whole = Vec::new();
    let mut rest = text;
    while let Some(at) = rest.windows(5).position(|window| window == b"@DIR@") {
        whole.extend_from_slice(&rest[..at]);
        whole.extend_from_slice(directory.as_bytes());
        rest = &rest[at + 5..];
    }
    whole.extend_from_slice(rest);
    whole
}

/// Regression: the included file was ignored, so the host was reached by its bare address under
/// another policy.
#[test]
fn reads_included_file_that_is_not_utf8() {
    let directory = fixture_dir();
    let config = directory.path().join("config");
    let text =
        format!("Include {}/nodes.conf\nHost *\n  ConnectTimeout 3\n", directory.path().display());
    fs::write(&config, text).unwrap();
    let file = ConfigFile::read(&config, Path::new("/nonexistent"), true).unwrap();
    let options = SshOptions::new("/nonexistent", "ann");
    let commands = MatchExecCache::default();
    let resolver = ConfigResolver { files: &[file], options: &options, commands: &commands };
    let found = resolver.resolve("192.0.2.1").unwrap();
    assert_eq!((found.host_name.as_str(), found.port), ("127.0.0.1", 9));
    assert_eq!(found.host_key_policy, HostKeyPolicy::Strict);
    assert_eq!(found.connect_timeout.as_secs(), 3);
}
