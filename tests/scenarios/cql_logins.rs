//! Passwords and client encryption on CQL ports.
use crate::test_env::{SuccessorGuard, TestEnv, files_containing, wait_for_exit};
use quorate_sim::{CqlSpec, CqlTls};
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair, date_time_ymd};
use std::{fs, io::Write, os::unix::fs::PermissionsExt};
use tempfile::TempDir;

pub const PASSWORD: &str = "correct horse 4711";

pub fn write_private_file(directory: &TempDir, name: &str, text: &str) -> String {
    let path = directory.path().join(name);
    fs::write(&path, text).unwrap();
    fs::set_permissions(&path, fs::Permissions::from_mode(0o600)).unwrap();
    path.display().to_string()
}

pub async fn with_login(views_forbidden: bool) -> TestEnv {
    let login = Some(("anna".into(), PASSWORD.into()));
    TestEnv::from_spec(TestEnv::cql_spec(
        1,
        CqlSpec { login, views_forbidden, ..CqlSpec::default() },
    ))
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn wrong_password_is_tried_once_per_job() {
    let (env, files) = (with_login(false).await, TempDir::new().unwrap());
    env.assert_cql_refused(&[], "CQL requires a login").await;
    let wrong = [
        "--cql-username",
        "anna",
        "--cql-password-file",
        &write_private_file(&files, "p", "wrong"),
    ];
    env.run_job("restart", &wrong).await.code(0).assert_stderr("login of anna was refused");
    assert_eq!(env.sim.cql_logins(), 1);
    env.inspect("health", &wrong).await.code(1).assert_stdout("UNAUTHORISED");
    assert_eq!(env.sim.cql_logins(), 2);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn password_from_any_source_is_never_stored() {
    let (env, files) = (with_login(false).await, TempDir::new().unwrap());
    let flags = ["--via", "cql", "--cql-username", "anna", "--stop-after", "1", "--", "env"];
    let words = env.job_args("par", &flags);
    let mut par = env.command(&words.iter().map(String::as_str).collect::<Vec<_>>());
    let first =
        wait_for_exit(par.env("QUORATE_CQL_PASSWORD", PASSWORD).spawn().unwrap()).await.code(4);
    let job = first.job_id();
    env.run_cli(&["continue", &job]).await.code(3).assert_stderr("QUORATE_CQL_PASSWORD");
    let file = write_private_file(&files, "password", PASSWORD);
    let second = env.run_cli(&["continue", &job, "--cql-password-file", &file]).await.code(0);
    let text = format!("[authentication]\nusername = anna\npassword = {PASSWORD}\n");
    let flags = ["--via", "cql", "--cqlshrc", &write_private_file(&files, "cqlshrc", &text)];
    let third = env.run_job_on_seed("restart", &flags).await.code(0);
    assert!(!format!("{first:?}{second:?}{third:?}{:?}", env.sim.commands(0)).contains(PASSWORD));
    assert!(!files_containing(env.home.path(), "USER=operator").is_empty());
    for directory in [env.home.path(), &env.sim.home(0)] {
        assert!(files_containing(directory, PASSWORD).is_empty());
    }
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn role_without_rights_gets_grant_hint() {
    let (env, files) = (with_login(true).await, TempDir::new().unwrap());
    let login = [
        "--cql-username",
        "anna",
        "--cql-password-file",
        &write_private_file(&files, "p", PASSWORD),
    ];
    env.run_job_on_seed("restart", &login).await.code(0).assert_stderr("GRANT SELECT");
    env.inspect("health", &[&login[..], &["--max-latency", "5s"]].concat()).await.code(0);
    env.shutdown().await;
}

type Authority = CertifiedIssuer<'static, KeyPair>;

pub fn authority() -> Authority {
    let mut params = CertificateParams::default();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap()
}

/// A certificate for another name than any node's, valid between these years.
fn signed(by: &Authority, years: (i32, i32)) -> (rcgen::Certificate, KeyPair) {
    let mut params = CertificateParams::new(["cassandra.example".to_owned()]).unwrap();
    params.not_before = date_time_ymd(years.0, 1, 1);
    params.not_after = date_time_ymd(years.1, 1, 1);
    let key = KeyPair::generate().unwrap();
    (params.signed_by(&key, by).unwrap(), key)
}

pub async fn with_tls(by: &Authority, years: (i32, i32), mutual: bool) -> TestEnv {
    let (certificate, key) = signed(by, years);
    let (certificate, key) = (certificate.der().to_vec(), key.serialize_der());
    let tls = Some(CqlTls { certificate, key, client_ca: mutual.then(|| by.der().to_vec()) });
    TestEnv::from_spec(TestEnv::cql_spec(1, CqlSpec { tls, ..CqlSpec::default() })).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn refused_certificates_are_reported_with_reason() {
    let (own, files) = (authority(), TempDir::new().unwrap());
    let ca = write_private_file(&files, "ca", &own.pem());
    for (by, years, verify, told) in [
        (&own, (2000, 2001), "ca", "has expired"),
        (&own, (2200, 2201), "ca", "isn't valid yet"),
        (&authority(), (2000, 2200), "ca", "is not signed by a trusted CA"),
        (&own, (2000, 2200), "full", "is not valid for 127."),
    ] {
        let env = with_tls(by, years, false).await;
        env.assert_cql_refused(&["--cql-ca", &ca, "--cql-verify", verify], told).await;
        env.shutdown().await;
    }
    let env = TestEnv::from_spec(TestEnv::cql_spec(1, CqlSpec::default())).await;
    env.assert_cql_refused(&["--cql-ca", &ca], "remove --cql-tls").await;
    let keystore = write_private_file(&files, "trust.jks", "no PEM");
    env.inspect("topology", &["--cql-ca", &keystore]).await.code(3).assert_stderr("keytool");
    env.inspect("topology", &["--cql-verify", "ca"]).await.code(2).assert_stderr("needs --cql-ca");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn client_certificate_is_sent_when_required() {
    let (own, files) = (authority(), TempDir::new().unwrap());
    let env = with_tls(&own, (2000, 2200), true).await;
    let ca = write_private_file(&files, "ca", &own.pem());
    env.assert_cql_refused(&[], "add --cql-tls").await;
    env.assert_cql_refused(&["--cql-ca", &ca], "--cql-cert").await;
    let (certificate, key) = signed(&own, (2000, 2200));
    let cert = write_private_file(&files, "cert", &certificate.pem());
    let other = write_private_file(&files, "key", &KeyPair::generate().unwrap().serialize_pem());
    let flags = ["--via", "cql", "--cql-ca", &ca, "--cql-cert", &cert, "--cql-key", &other];
    env.inspect("topology", &flags).await.code(3).assert_stderr("does not match --cql-cert");
    write_private_file(&files, "key", &key.serialize_pem());
    env.run_job_on_seed("restart", &flags).await.code(0);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn detached_job_keeps_login_from_piped_cqlshrc() {
    let env = with_login(false).await;
    let words = env.job_args("restart", &["--via", "cql", "--cqlshrc", "/dev/stdin", "--detach"]);
    let (reader, mut writer) = std::io::pipe().unwrap();
    write!(writer, "[authentication]\nusername = anna\npassword = {PASSWORD}\n").unwrap();
    drop(writer);
    let mut restart = env.command(&words.iter().map(String::as_str).collect::<Vec<_>>());
    let output = wait_for_exit(restart.stdin(reader).spawn().unwrap()).await.code(0);
    let _successor = SuccessorGuard::from_output(&output);
    env.run_cli(&["watch", &output.job_id()]).await.code(0).assert_stdout("all 3 nodes done");
    env.shutdown().await;
}
