//! Passwords and client encryption on CQL ports.
use crate::stage::{Stage, Successor, end_of, holding};
use quorate_sim::{CqlSpec, CqlTls};
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair, date_time_ymd};
use std::{fs, io::Write, os::unix::fs::PermissionsExt};
use tempfile::TempDir;

const PASSWORD: &str = "correct horse 4711";

fn private(directory: &TempDir, name: &str, text: &str) -> String {
    let path = directory.path().join(name);
    fs::write(&path, text).unwrap();
    fs::set_permissions(&path, fs::Permissions::from_mode(0o600)).unwrap();
    path.display().to_string()
}

async fn with_login(views_forbidden: bool) -> Stage {
    let login = Some(("anna".into(), PASSWORD.into()));
    Stage::with(Stage::cql(1, CqlSpec { login, views_forbidden, ..CqlSpec::default() })).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_wrong_password_is_tried_once_in_a_whole_job() {
    let (stage, files) = (with_login(false).await, TempDir::new().unwrap());
    stage.refuses_cql(&[], "wants a login").await;
    let wrong = ["--cql-username", "anna", "--cql-password-file", &private(&files, "p", "wrong")];
    stage.job("restart", &wrong).await.code(0).complains("login of anna was refused");
    assert_eq!(stage.sim.cql_logins(), 1);
    stage.look("health", &wrong).await.code(1).says("UNAUTHORISED");
    assert_eq!(stage.sim.cql_logins(), 2);
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_password_comes_from_the_environment_a_file_or_cqlshrc_and_is_kept_nowhere() {
    let (stage, files) = (with_login(false).await, TempDir::new().unwrap());
    let flags = ["--via", "cql", "--cql-username", "anna", "--stop-after", "1", "--", "env"];
    let words = stage.words("par", &flags);
    let mut par = stage.command(&words.iter().map(String::as_str).collect::<Vec<_>>());
    let first = end_of(par.env("QUORATE_CQL_PASSWORD", PASSWORD).spawn().unwrap()).await.code(4);
    let job = first.job();
    stage.call(&["continue", &job]).await.code(3).complains("QUORATE_CQL_PASSWORD");
    let file = private(&files, "password", PASSWORD);
    let second = stage.call(&["continue", &job, "--cql-password-file", &file]).await.code(0);
    let text = format!("[authentication]\nusername = anna\npassword = {PASSWORD}\n");
    let flags = ["--via", "cql", "--cqlshrc", &private(&files, "cqlshrc", &text)];
    let third = stage.job("restart", &flags).await.code(0);
    assert!(!format!("{first:?}{second:?}{third:?}{:?}", stage.sim.commands(0)).contains(PASSWORD));
    assert!(!holding(stage.home.path(), "USER=operator").is_empty());
    for directory in [stage.home.path(), &stage.sim.home(0)] {
        assert!(holding(directory, PASSWORD).is_empty());
    }
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_role_without_rights_is_told_the_grant_and_its_nodes_are_up() {
    let (stage, files) = (with_login(true).await, TempDir::new().unwrap());
    let login = ["--cql-username", "anna", "--cql-password-file", &private(&files, "p", PASSWORD)];
    stage.job("restart", &login).await.code(0).complains("GRANT SELECT");
    stage.look("health", &[&login[..], &["--max-latency", "5s"]].concat()).await.code(0);
    stage.end().await;
}

type Authority = CertifiedIssuer<'static, KeyPair>;

fn authority() -> Authority {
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

async fn with_tls(by: &Authority, years: (i32, i32), mutual: bool) -> Stage {
    let (certificate, key) = signed(by, years);
    let (certificate, key) = (certificate.der().to_vec(), key.serialize_der());
    let tls = Some(CqlTls { certificate, key, client_ca: mutual.then(|| by.der().to_vec()) });
    Stage::with(Stage::cql(1, CqlSpec { tls, ..CqlSpec::default() })).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_certificate_that_is_refused_has_its_reason() {
    let (own, files) = (authority(), TempDir::new().unwrap());
    let ca = private(&files, "ca", &own.pem());
    for (by, years, verify, told) in [
        (&own, (2000, 2001), "ca", "has expired"),
        (&own, (2200, 2201), "ca", "isn't valid yet"),
        (&authority(), (2000, 2200), "ca", "signed by nobody who is trusted"),
        (&own, (2000, 2200), "full", "doesn't name 127."),
    ] {
        let stage = with_tls(by, years, false).await;
        stage.refuses_cql(&["--cql-ca", &ca, "--cql-verify", verify], told).await;
        stage.end().await;
    }
    let stage = Stage::with(Stage::cql(1, CqlSpec::default())).await;
    stage.refuses_cql(&["--cql-ca", &ca], "needs no --cql-tls").await;
    let keystore = private(&files, "trust.jks", "no PEM");
    stage.look("topology", &["--cql-ca", &keystore]).await.code(3).complains("keytool");
    stage.look("topology", &["--cql-verify", "ca"]).await.code(2).complains("needs --cql-ca");
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_wants_a_client_certificate_gets_one() {
    let (own, files) = (authority(), TempDir::new().unwrap());
    let stage = with_tls(&own, (2000, 2200), true).await;
    let ca = private(&files, "ca", &own.pem());
    stage.refuses_cql(&[], "needs --cql-tls").await;
    stage.refuses_cql(&["--cql-ca", &ca], "--cql-cert").await;
    let (certificate, key) = signed(&own, (2000, 2200));
    let cert = private(&files, "cert", &certificate.pem());
    let other = private(&files, "key", &KeyPair::generate().unwrap().serialize_pem());
    let flags = ["--via", "cql", "--cql-ca", &ca, "--cql-cert", &cert, "--cql-key", &other];
    stage.look("topology", &flags).await.code(3).complains("doesn't fit");
    private(&files, "key", &key.serialize_pem());
    stage.job("restart", &flags).await.code(0);
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_job_in_the_background_has_the_login_of_a_cqlshrc_that_came_through_a_pipe() {
    let stage = with_login(false).await;
    let words = stage.words("restart", &["--via", "cql", "--cqlshrc", "/dev/stdin", "--detach"]);
    let (reader, mut writer) = std::io::pipe().unwrap();
    write!(writer, "[authentication]\nusername = anna\npassword = {PASSWORD}\n").unwrap();
    drop(writer);
    let mut restart = stage.command(&words.iter().map(String::as_str).collect::<Vec<_>>());
    let said = end_of(restart.stdin(reader).spawn().unwrap()).await.code(0);
    let _successor = Successor::of(&said);
    stage.call(&["watch", &said.job()]).await.code(0).says("all 3 nodes done");
    stage.end().await;
}
