//! The limits on a cluster's settings that arrive over REST.
use crate::fixtures::cluster_spec;
use quorate_fleet::{RefusalKind, check_remote_settings, resolve_paths};
use quorate_spec::{ClusterSpec, SECRET_FLAGS, SETTINGS, SettingKind, Spec, Targets};
use serde_json::{Value, json};

const OUTSIDE: [&str; 6] = ["/hidden", "../hidden", "a/../../hidden", "~/hidden", "hidden/", "-"];

/// Returns a cluster with this setting, and the other settings that secrets need.
fn with(key: &str, value: Value) -> ClusterSpec {
    cluster_spec(json!({
        "jmx-username": "u", "cql-username": "u", "store": "s3://b",
        "prometheus-url": "https://prometheus.example.com", key: value,
    }))
}

fn assert_refused(key: &str, value: Value) {
    let refusal = check_remote_settings(&with(key, value.clone())).unwrap_err();
    assert!(refusal.message.starts_with(&format!("{key}: ")), "{value}: {refusal}");
    assert!(!format!("{refusal:?}").contains("hidden"), "{refusal:?}");
}

#[test]
fn only_a_bad_path_is_refused_as_one() {
    let kind = |key| check_remote_settings(&with(key, json!("/a"))).unwrap_err().kind;
    assert_eq!(kind("ssh-config"), RefusalKind::InvalidPath);
    assert_eq!(kind("notify"), RefusalKind::Invalid);
}

/// Returns the local paths of a job on this cluster.
fn paths_of(cluster: &ClusterSpec) -> Vec<String> {
    let resolved = resolve_paths(cluster, |name| Ok(format!("/secrets/{name}"))).unwrap();
    let mut spec = Spec::new("restart", Targets::default());
    // A value that a setting does not accept cannot be a path.
    let _ = resolved.apply(&mut spec, |_| true);
    // The key becomes an argument of a command.
    let key = resolved.texts(quorate_spec::STORE_KEY_SETTING).pop();
    let key = key.map(|reference| reference.replace("file:", ""));
    spec.paths_mut().map(|path| path.display().to_string()).chain(key).collect()
}

#[test]
fn every_path_stays_in_the_secrets_directory() {
    for setting in SETTINGS {
        let prefix = match setting.kind {
            SettingKind::Path | SettingKind::Paths => "",
            SettingKind::Secret => "file:",
            // It has a test of its own.
            SettingKind::Provider => continue,
            _ => {
                assert_eq!(paths_of(&with(setting.key, json!("/a"))), [""; 0], "{}", setting.key);
                continue;
            }
        };
        for name in ["prod/key", "7"] {
            let cluster = with(setting.key, json!(format!("{prefix}{name}")));
            assert_eq!(check_remote_settings(&cluster), Ok(()));
            assert_eq!(paths_of(&cluster), [format!("/secrets/{name}")], "{}", setting.key);
        }
        for path in OUTSIDE {
            assert_refused(setting.key, json!(format!("{prefix}{path}")));
            assert_refused(setting.key, json!([format!("{prefix}key"), format!("{prefix}{path}")]));
        }
    }
    assert_eq!(paths_of(&with("cql-ca", json!(7))), ["/secrets/7"]);
    assert_eq!(paths_of(&with("ssh-config", json!("none"))), ["none"]);
}

#[test]
fn passwords_come_only_from_files() {
    for setting in SETTINGS.iter().filter(|it| it.kind == SettingKind::Secret) {
        for value in ["env:hidden", "exec:hidden", "hidden"] {
            assert_refused(setting.key, json!(value));
        }
    }
    SECRET_FLAGS.iter().for_each(|(key, _)| assert_refused(key, json!("hidden")));
    assert_refused("ask-ssh-password", json!(true));
}

#[test]
fn refuses_local_commands_and_unknown_keys() {
    assert_refused("notify", json!(["hidden"]));
    assert_refused("output-directory", json!("hidden"));
    let mut cluster = cluster_spec(json!({}));
    cluster.labels.insert("env".into(), "a\"b".into());
    assert!(check_remote_settings(&cluster).unwrap_err().message.starts_with("labels: "));
}

#[test]
fn provider_uses_only_files_in_the_secrets_directory() {
    let cluster = |provider: &str, entry: &str| {
        cluster_spec(
            json!({"provider": provider, "provider-tag": "t", "provider-setting": [entry]}),
        )
    };
    for (provider, entry, expected) in [
        ("ec2", "user-data.dc1=init", ["ec2", "user-data.dc1=/secrets/init"]),
        ("pool", "image=a/b", ["/secrets/pool", "image=a/b"]),
    ] {
        let cluster = cluster(provider, entry);
        assert_eq!(check_remote_settings(&cluster), Ok(()));
        let resolved = resolve_paths(&cluster, |name| Ok(format!("/secrets/{name}"))).unwrap();
        assert_eq!(
            [resolved.texts("provider"), resolved.texts("provider-setting")].concat(),
            expected
        );
    }
    for path in OUTSIDE {
        assert!(check_remote_settings(&cluster(path, "a=b")).is_err(), "{path}");
        assert!(check_remote_settings(&cluster("nova", &format!("user-data={path}"))).is_err());
    }
    assert!(check_remote_settings(&cluster("netns", "a=b")).is_err());
}
