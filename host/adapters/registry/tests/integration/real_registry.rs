//! Debian's `docker-registry`, run by `.ci/run`.

use quorate_registry::{
    ComponentSource, OciDigest, OciReference, RegistryAccess, fetch, push, resolve,
};
use std::{
    fs,
    io::{BufRead, BufReader},
    path::Path,
    process::{Child, Command, Stdio},
    thread,
};
use tempfile::TempDir;

const CREATED: &str = "2001-02-03T04:05:06Z";

/// Lets in ann with `secret-password`.
const PASSWORDS: &str = "ann:$2b$04$dE.JijRSJdJCSfPqSafAdOHq2UxZUVfIwf9NaJaYR01225JR3t.nO\n";

/// A registry on a port of its own; it ends with the test.
struct Registry {
    process: Child,
    host: String,
    directory: TempDir,
}

impl Registry {
    /// `more` is the rest of its configuration.
    fn start(more: impl Fn(&Path) -> String) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path();
        let config = format!(
            "version: 0.1\nhttp: {{addr: '127.0.0.1:0'}}\n\
             storage: {{filesystem: {{rootdirectory: {}/data}}}}\n{}",
            path.display(),
            more(path)
        );
        fs::write(path.join("config.yml"), config).unwrap();
        let mut process = Command::new("docker-registry")
            .arg("serve")
            .arg(path.join("config.yml"))
            .env("OTEL_TRACES_EXPORTER", "none")
            .stderr(Stdio::piped())
            .stdout(Stdio::null())
            .spawn()
            .expect("docker-registry is installed");
        let mut log = BufReader::new(process.stderr.take().unwrap()).lines().map_while(Result::ok);
        let host = log
            .by_ref()
            .find_map(|line| {
                Some(line.split_once("listening on ")?.1.split('"').next()?.to_owned())
            })
            .expect("it says where it listens");
        // It ends when nobody reads what it says.
        thread::spawn(move || log.for_each(drop));
        Self { process, host, directory }
    }

    fn reference(&self, end: &str) -> OciReference {
        format!("oci:{}/org/name{end}", self.host).parse().unwrap()
    }

    fn access(&self) -> RegistryAccess {
        RegistryAccess {
            docker_config_dir: self.directory.path().to_owned(),
            ..RegistryAccess::default()
        }
    }
}

impl Drop for Registry {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// A component that does nothing, with this many bytes in a section that nobody reads.
fn component(size: u32) -> Vec<u8> {
    let mut component = b"\0asm\x0d\0\x01\0\0".to_vec();
    let mut rest = size + 1;
    // The section's length, seven bits a byte.
    while rest >= 0x80 {
        component.push((rest & 0x7f) as u8 | 0x80);
        rest >>= 7;
    }
    component.push(rest as u8);
    // A section without a name.
    component.push(0);
    component.extend((0..size).map(|at| (at % 251) as u8));
    component
}

#[test]
#[ignore = "needs docker-registry; run by `.ci/run`"]
fn pushed_component_is_fetched_by_tag_and_digest() {
    let registry = Registry::start(|_| String::new());
    let (to, access) = (registry.reference(":1.0.0"), registry.access());
    let (first, second) = (component(9_000_000), component(100));
    let pushed = push(&first, &to, CREATED, &access).unwrap();
    let source = ComponentSource::Registry(to.clone());
    let got = fetch(&source, &access).unwrap();
    assert!(got.bytes == first);
    assert_eq!(
        (&got.resolved.manifest, got.resolved.layer),
        (&pushed, OciDigest::from_bytes(&first))
    );
    // The same bytes have the same digests.
    assert_eq!(push(&first, &to, CREATED, &access).unwrap(), pushed);
    let moved = push(&second, &to, CREATED, &access).unwrap();
    assert_eq!(resolve(&source, &access).unwrap().manifest, moved);
    assert!(fetch(&source, &access).unwrap().bytes == second);
    assert!(fetch(&source.pinned(&pushed), &access).unwrap().bytes == first);
    let error = resolve(&ComponentSource::Registry(registry.reference(":2")), &access).unwrap_err();
    assert!(error.message.contains("(status 404, MANIFEST_UNKNOWN)"), "{error}");
    let error = push(&first, &to.pinned(&pushed), CREATED, &access).unwrap_err();
    assert!(error.hint.ends_with("/org/name:1.0.0"), "{error}");
}

#[test]
#[ignore = "needs docker-registry; run by `.ci/run`"]
fn protected_registry_needs_valid_login() {
    let registry = Registry::start(|directory| {
        fs::write(directory.join("passwords"), PASSWORDS).unwrap();
        let path = directory.join("passwords");
        format!("auth: {{htpasswd: {{realm: here, path: {}}}}}\n", path.display())
    });
    let (to, access) = (registry.reference(":1.0.0"), registry.access());
    let log_in = |auth: &str| {
        let config = format!(r#"{{"auths": {{"{}": {{"auth": "{auth}"}}}}}}"#, registry.host);
        fs::write(registry.directory.path().join("config.json"), config).unwrap();
    };
    let error = push(&component(9), &to, CREATED, &access).unwrap_err();
    assert!(error.hint.contains(&format!("docker login {}", registry.host)), "{error}");
    // ann:wrong
    log_in("YW5uOndyb25n");
    let error = push(&component(9), &to, CREATED, &access).unwrap_err();
    assert!(error.message.contains("has no access"), "{error}");
    log_in("YW5uOnNlY3JldC1wYXNzd29yZA==");
    push(&component(9), &to, CREATED, &access).unwrap();
    assert!(fetch(&ComponentSource::Registry(to), &access).unwrap().bytes == component(9));
}
