use super::*;
use std::path::Path;
use tempfile::TempDir;

const KEY: &str =
    "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJdD7y3aLq454yWBdwLWbieU1ebz9/cu7/QEXn9OIeZJ";

fn request() -> MachineRequest {
    MachineRequest { name: "m1".into(), data_center: "dc1".into(), zone: "a".into() }
}

fn answer() -> Value {
    json!({
        "name": "m1", "id": "i-1", "tag": "t", "zone": "a", "address": "127.0.0.9",
        "state": "running", "host-keys": [format!("{KEY} comment\n* {KEY}")], "later": 1,
    })
}

/// Returns a provider that runs `script` in a new directory, which has the file `answer`.
fn scripted(script: &str) -> (TempDir, ProgramProvider) {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path();
    fs::write(path.join("answer"), answer().to_string()).unwrap();
    // A file that this process writes could still be open in another test's child.
    let install = r#"printf '#!/bin/sh\ncd "${0%%/*}"\n%s\n' "$0" >program; chmod +x program"#;
    std::process::Command::new("sh")
        .args(["-c", install, script])
        .current_dir(path)
        .status()
        .unwrap();
    let provider = ProgramProvider {
        program: path.join("program").display().to_string(),
        tag: "t".into(),
        settings: [("image".into(), "a \"b\"".into())].into(),
        directory: path.into(),
        hidden_variables: Vec::new(),
        limits: ProviderLimits { retry_pauses: [Duration::ZERO; 3], ..ProviderLimits::default() },
    };
    (directory, provider)
}

fn read(directory: &Path, file: &str) -> String {
    fs::read_to_string(directory.join(file)).unwrap()
}

#[tokio::test]
async fn sends_request_and_keeps_only_the_key() {
    let (directory, provider) = scripted("cat >$1; cat answer");
    assert_eq!(provider.create(&request()).await.unwrap().host_keys, [KEY]);
    let expected = json!({
        "protocol": 1, "tag": "t", "settings": {"image": "a \"b\""},
        "name": "m1", "data-center": "dc1", "zone": "a",
    });
    assert_eq!(read(directory.path(), "create"), format!("{expected}\n"));
}

#[tokio::test]
async fn retries_only_exit_75_and_signals() {
    for (end, tries, code, text) in [
        ("exit 75", 4, "provider", "75): why"),
        ("kill -KILL $$", 4, "provider", "SIGKILL"),
        ("exit 69", 1, "quota", "out of quota or capacity: why"),
        ("exit 1", 1, "provider", "1): why"),
        ("echo hello; cat answer", 1, "provider", "one JSON object"),
        ("head -c 17000000 /dev/zero; sleep 600", 1, "provider", "more than 16 MiB"),
    ] {
        let (directory, provider) = scripted(&format!("cat >>requests; echo why >&2; {end}"));
        let error = provider.create(&request()).await.unwrap_err();
        assert!(error.code == code && error.message.contains(text), "{error:?}");
        assert_eq!(read(directory.path(), "requests").lines().count(), tries, "{end}");
    }
}

#[tokio::test]
async fn time_limit_ends_the_call_and_frees_the_name() {
    let (directory, mut provider) = scripted("sleep 600");
    provider.limits.change = Duration::ZERO;
    assert!(provider.create(&request()).await.unwrap_err().message.contains("did not finish"));
    assert!(RequestFile::lock(directory.path(), Some("m1"), Duration::ZERO).await.is_ok());
}

#[tokio::test]
async fn lock_blocks_only_its_own_name() {
    let directory = tempfile::tempdir().unwrap();
    let lock = |name| RequestFile::lock(directory.path(), Some(name), Duration::ZERO);
    let held = lock("m1").await.unwrap();
    let _kept_by_daemon = held.with_text("{}").unwrap();
    assert!(lock("m1").await.is_err_and(|error| error.to_string().contains("m1.lock")));
    assert!(lock("m2").await.is_ok());
    drop(held);
    assert!(lock("m1").await.is_ok());
}

#[test]
fn refuses_answers_that_do_not_fit_the_request() {
    for (field, value, text) in [
        ("name", json!("m2"), "another machine"),
        ("tag", json!("other"), "the cluster's tag is t"),
        ("zone", json!("b"), "not in a"),
        ("id", json!("a\nb"), "printable"),
        ("id", json!(7), "expected a string"),
        ("state", json!("stopped"), "is stopped"),
        ("address", json!(null), "no `address`"),
        ("address", json!("db1"), "not the IP address"),
        ("address", json!("0.0.0.0"), "not the IP address"),
        ("other-addresses", json!(["db1"]), "`other-addresses` of m1 is not the IP address"),
        ("host-keys", json!([]), "1 to 16"),
        ("host-keys", json!(["ssh-ed25519 AAAA"]), "TYPE BASE64"),
    ] {
        let mut answer = answer();
        answer[field] = value;
        let error = answers::parse_created(answer.to_string().as_bytes(), "t", &request());
        assert!(error.as_ref().unwrap_err().contains(text), "{error:?}");
    }
    assert!(answers::parse_empty(b"{}\n").is_ok() && answers::parse_empty(b"").is_err());
}

#[test]
fn list_refuses_duplicates() {
    let parse = |second: &Value| {
        answers::parse_list(json!({"machines": [answer(), second]}).to_string().as_bytes(), "t")
    };
    let mut second = answer();
    for (field, other) in [("id", "i-2"), ("name", "m2"), ("address", "127.0.0.8")] {
        assert!(parse(&second).unwrap_err().contains(&format!("both have the {field}")));
        second[field] = json!(other);
    }
    assert_eq!(parse(&second).unwrap().len(), 2);
}

#[test]
fn machine_is_found_at_any_address() {
    let second = json!({
        "name": "m2", "id": "i-2", "tag": "t", "zone": "a", "address": "127.0.0.8",
        "state": "running", "other-addresses": ["127.0.0.9", "2001:DB8:0::1"],
    });
    let text = json!({"machines": [answer(), second]}).to_string();
    let listed = answers::parse_list(text.as_bytes(), "t").unwrap();
    let names = |address: &str| -> String {
        let node = quorate_ring::Address(address.parse().unwrap());
        ProvidedMachine::all_at(&listed, node).map(|machine| machine.name.as_str()).collect()
    };
    assert_eq!(["127.0.0.9", "2001:db8::1", "127.0.0.7"].map(names), ["m1", "m2", ""]);
}
