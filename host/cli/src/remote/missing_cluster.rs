//! Suggests the commands that add a cluster which a server does not have.
use super::connection_settings::{Credentials, ServerUrl};
use crate::terminal_client::{home, home_path};
use quorate_engine::{ClusterManager, SavedCluster};
use quorate_spec::{
    BUNDLED_PROVIDERS, ClusterSpec, SettingKind, SettingValue, check_cluster_name, find_setting,
    shell_quote,
};
use std::path::Path;

/// The files in `~/.ssh` that a local job reads without a setting.
const USUAL_SSH_FILES: [&str; 5] = ["config", "known_hosts", "id_ed25519", "id_ecdsa", "id_rsa"];

/// Returns hints for the refusal `unknown-cluster`.
pub(super) fn hints(url: &str, name: &str) -> Vec<String> {
    if check_cluster_name(name).is_err() {
        return Vec::new();
    }
    let is_here = ServerUrl::parse(url).is_ok_and(|url| url.is_loopback);
    let known = Credentials::Environment.secrets_directory().filter(|_| is_here);
    let secrets = known.as_ref().map_or("SECRETS".into(), |it| shell_quote(&it.to_string_lossy()));
    let local = local_cluster(name);
    let mut lines = vec![format!("a server needs its own copy of a cluster; to add {name}, run:")];
    if local.as_ref().is_none_or(|it| it.spec.texts("ssh-config").is_empty()) {
        let has_key = local.iter().any(|it| !it.spec.texts("ssh-identity-file").is_empty());
        let ssh = std::env::home_dir().unwrap_or_default().join(".ssh");
        let needed = USUAL_SSH_FILES.iter().filter(|file| !has_key || !file.starts_with("id_"));
        lines.extend(needed.filter(|file| ssh.join(file).is_file()).map(|file| match *file {
            "known_hosts" => format!("  cat ~/.ssh/{file} >>{secrets}/{file}"),
            _ => format!("  cp -n ~/.ssh/{file} {secrets}/"),
        }));
    }
    match &local {
        Some(saved) => lines.extend(copy_commands(name, &saved.spec, &saved.path, &secrets)),
        None => lines.push(format!("  quorate cluster add {name} --seed-host HOST")),
    }
    lines.push(format!("the server does not read ~/.ssh: keys and known_hosts go into {secrets}"));
    if known.is_none() {
        lines.push("SECRETS is a directory on the server, which prints it when it starts".into());
    }
    lines
}

/// Reads a local cluster, without creating a home.
fn local_cluster(name: &str) -> Option<SavedCluster> {
    home_path().ok().filter(|path| path.is_dir())?;
    ClusterManager::new(&home().ok()?).get(name).ok()
}

/// Returns the commands that copy the cluster in `file` to a server. `secrets` is already quoted.
fn copy_commands(name: &str, spec: &ClusterSpec, file: &Path, secrets: &str) -> Vec<String> {
    let (mut lines, mut notes) = (Vec::new(), Vec::new());
    let mut words = vec![format!("  quorate cluster add {name}")];
    for (key, value) in &spec.settings {
        if ["notify", "ask-ssh-password"].contains(&key.as_str()) {
            notes.push(format!("--{key} is left out, because a server cannot use it"));
            continue;
        }
        words.extend((*value == SettingValue::Switch(true)).then(|| format!("--{key}")));
        let kind = find_setting(key).map(|setting| setting.kind);
        for (index, mut text) in value.texts().into_iter().enumerate() {
            // The files of two clusters may have the same name.
            let number = if index == 0 { String::new() } else { format!("-{}", index + 1) };
            let copy = format!("{name}-{key}{number}");
            let command = |path: &str| format!("  cp {} {secrets}/{copy}", source(file, path));
            if kind == Some(SettingKind::Secret) {
                match text.strip_prefix("file:") {
                    Some(path) => lines.push(command(path)),
                    None => notes.push(format!("first write the password into {secrets}/{copy}")),
                }
                text = format!("file:{copy}");
            } else if matches!(kind, Some(SettingKind::Path | SettingKind::Paths)) && text != "none"
                || kind == Some(SettingKind::Provider) && !BUNDLED_PROVIDERS.contains(&&*text)
            {
                lines.push(command(&text));
                text = copy;
            }
            words.push(format!("--{key}={}", shell_quote(&text)));
        }
    }
    let pair = |key: &str, text: &str| shell_quote(&format!("{key}={text}"));
    for (command, arguments) in &spec.arguments {
        for (argument, value) in arguments {
            let (key, mut texts) = (format!("{command}.{argument}"), value.texts());
            if let SettingValue::Switch(is_on) = value {
                texts.push(is_on.to_string());
            }
            words.extend(texts.iter().map(|text| format!("--arg {}", pair(&key, text))));
        }
    }
    words.extend(spec.labels.iter().map(|(key, text)| format!("--label {}", pair(key, text))));
    [lines, vec![words.join(" ")], notes].concat()
}

/// Quotes a path that a cluster file names.
fn source(file: &Path, path: &str) -> String {
    match path.strip_prefix("~/") {
        Some(rest) => format!("~/{}", shell_quote(rest)),
        None => shell_quote(&file.with_file_name("").join(path).to_string_lossy()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{from_value, json};

    #[test]
    fn files_are_copied_and_settings_are_kept() {
        let spec = json!({
            "settings": {
                "cql-password-from": "exec:echo hidden",
                "notify": "mail",
                "protect": true,
                "ssh-identity-file": ["/my key", "~/key"],
            },
            "arguments": {"own": {"fast": false}},
            "labels": {"env": "prod"},
        });
        let lines = copy_commands("p", &from_value(spec).unwrap(), Path::new("/p.toml"), "/s");
        assert_eq!(lines[0], "  cp '/my key' /s/p-ssh-identity-file");
        assert_eq!(lines[1], "  cp ~/key /s/p-ssh-identity-file-2");
        assert_eq!(
            shlex::split(&lines[2]).unwrap().join(" "),
            "quorate cluster add p --cql-password-from=file:p-cql-password-from --protect \
             --ssh-identity-file=p-ssh-identity-file --ssh-identity-file=p-ssh-identity-file-2 \
             --arg own.fast=false --label env=prod"
        );
        assert_eq!(lines[3], "first write the password into /s/p-cql-password-from");
        assert!(lines[4].starts_with("--notify is left out"));
    }
}
