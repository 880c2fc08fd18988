//! Tests against mock registries that send wrong data, and of which secrets they receive.

use crate::server::{MockRequest, MockResponse, MockServer};
use quorate_registry::{
    ComponentSource, OciDigest, PulledComponent, RegistryAccess, RegistryError, fetch, resolve,
};
use std::{
    fs,
    net::TcpListener,
    sync::atomic::{AtomicBool, Ordering},
    thread,
    time::Duration,
};

const COMPONENT: &[u8] = b"\0asm of a component";

/// The login of the user ann, as `docker login` stores it.
const ANN: &str = "YW5uOnNlY3JldC1wYXNzd29yZA==";

fn manifest_of(layer: &[u8], size: usize) -> Vec<u8> {
    format!(
        r#"{{"schemaVersion":2,"mediaType":"application/vnd.oci.image.manifest.v1+json",
        "config":{{"mediaType":"application/vnd.wasm.config.v0+json","digest":"{}","size":2}},
        "layers":[{{"mediaType":"application/wasm","digest":"{}","size":{size}}}]}}"#,
        OciDigest::from_bytes(b"{}"),
        OciDigest::from_bytes(layer)
    )
    .into_bytes()
}

fn manifest() -> Vec<u8> {
    manifest_of(COMPONENT, COMPONENT.len())
}

/// Answers as an honest registry with one component.
fn honest(request: &MockRequest) -> MockResponse {
    let (manifest, layer) = (manifest(), OciDigest::from_bytes(COMPONENT));
    let is_manifest =
        [&*format!("/manifests/{}", OciDigest::from_bytes(&manifest)), "/manifests/1.0"]
            .iter()
            .any(|end| request.path.ends_with(end));
    if is_manifest {
        MockResponse::new(200, manifest)
    } else if request.path == format!("/v2/org/name/blobs/{layer}") {
        MockResponse::new(200, COMPONENT)
    } else {
        MockResponse::new(404, r#"{"errors":[{"code":"BLOB_UNKNOWN","message":"secret"}]}"#)
    }
}

/// Creates a Docker configuration with ann's login for these hosts.
fn logged_in(hosts: &[&str]) -> (tempfile::TempDir, RegistryAccess) {
    let directory = tempfile::tempdir().unwrap();
    let logins: Vec<String> =
        hosts.iter().map(|host| format!(r#""{host}":{{"auth":"{ANN}"}}"#)).collect();
    let config = format!(r#"{{"auths":{{{}}}}}"#, logins.join(","));
    fs::write(directory.path().join("config.json"), config).unwrap();
    let access = RegistryAccess {
        docker_config_dir: directory.path().to_owned(),
        timeout: Duration::from_secs(20),
        ..RegistryAccess::default()
    };
    (directory, access)
}

fn source(server: &MockServer) -> ComponentSource {
    ComponentSource::parse(&format!("oci:{}/org/name:1.0", server.host)).unwrap().unwrap()
}

/// Fetches without a login.
fn fetch_anonymously(server: &MockServer) -> Result<PulledComponent, RegistryError> {
    let (_directory, access) = logged_in(&[]);
    fetch(&source(server), &access)
}

#[test]
fn fetches_component_and_digests() {
    let server = MockServer::new(|request| Some(honest(request)));
    let got = fetch_anonymously(&server).unwrap();
    assert_eq!(got.bytes, COMPONENT);
    assert_eq!(got.resolved.manifest, OciDigest::from_bytes(&manifest()));
    assert_eq!(got.resolved.layer, OciDigest::from_bytes(COMPONENT));
    let (_directory, access) = logged_in(&[]);
    assert_eq!(resolve(&source(&server), &access), Ok(got.resolved.clone()));
    let pinned = source(&server).pinned(&got.resolved.manifest);
    assert_eq!(fetch(&pinned, &access), Ok(got));
}

#[test]
fn rejects_blob_that_differs_from_manifest() {
    let blob = |answer: MockResponse| {
        move |request: &MockRequest| {
            Some(if request.path.contains("/blobs/") { answer.clone() } else { honest(request) })
        }
    };
    let mut other = COMPONENT.to_vec();
    other[5] ^= 1;
    let longer = [COMPONENT, b"!"].concat();
    let broken = MockResponse::new(200, &COMPONENT[..5]).header("Content-Length", COMPONENT.len());
    let gzip = MockResponse::new(200, COMPONENT).header("Content-Encoding", "gzip");
    for (answer, why) in [
        (MockResponse::new(200, other), "its digest is sha256:"),
        (MockResponse::new(200, longer), "more than 19 bytes"),
        (MockResponse::new(200, vec![0; 4096]).endless(), "more than 19 bytes"),
        (MockResponse::new(200, &COMPONENT[..5]), "its digest is sha256:"),
        (broken, "was interrupted"),
        (gzip, "compressed response (gzip)"),
        (
            MockResponse::new(404, r#"{"errors":[{"code":"BLOB_UNKNOWN"}]}"#),
            "status 404, BLOB_UNKNOWN",
        ),
        (MockResponse::new(500, r#"{"errors":[{"code":"a secret"}]}"#), "status 500"),
    ] {
        let error = fetch_anonymously(&MockServer::new(blob(answer.clone()))).unwrap_err();
        assert!(error.message.contains(why), "{answer:?}: {error}");
        assert!(!error.to_string().contains("secret"), "{error}");
    }
}

#[test]
fn rejects_invalid_manifest() {
    let too_long = manifest_of(COMPONENT, COMPONENT.len() + 1);
    let said = MockResponse::new(200, manifest())
        .header("Docker-Content-Digest", OciDigest::from_bytes(b"other"));
    let somewhere = MockResponse::new(200, manifest()).header("Content-Encoding", "br");
    for (answer, why) in [
        (MockResponse::new(200, vec![b' '; 4096]).endless(), "more than 1048576 bytes"),
        (MockResponse::new(200, too_long), "received 19 bytes, but the manifest says 20"),
        (said, "its digest is sha256:"),
        (somewhere, "compressed response (br)"),
        (MockResponse::new(200, "<html>sign in</html>"), "invalid manifest"),
        (MockResponse::new(429, ""), "too many requests"),
    ] {
        let answers = answer.clone();
        let server = MockServer::new(move |request| {
            let is_tag = request.path.ends_with("/1.0");
            Some(if is_tag { answers.clone() } else { honest(request) })
        });
        let error = fetch_anonymously(&server).unwrap_err();
        assert!(error.message.contains(why), "{answer:?}: {error}");
    }
    // A pinned reference accepts no other manifest.
    let server = MockServer::new(|_| Some(MockResponse::new(200, manifest_of(b"other", 5))));
    let (_directory, access) = logged_in(&[]);
    let pinned = source(&server).pinned(&OciDigest::from_bytes(&manifest()));
    let error = fetch(&pinned, &access).unwrap_err();
    assert!(error.message.contains("instead of sha256:"), "{error}");
}

#[test]
fn moved_tag_never_mixes_components() {
    const OTHER: &[u8] = b"\0asm of another";
    let has_moved = AtomicBool::new(false);
    let server = MockServer::new(move |request| {
        let other = manifest_of(OTHER, OTHER.len());
        if request.path.ends_with("/1.0") && has_moved.swap(true, Ordering::SeqCst) {
            return Some(MockResponse::new(200, other));
        }
        let is_other = request.path.ends_with(OciDigest::from_bytes(OTHER).as_str());
        Some(if is_other { MockResponse::new(200, OTHER) } else { honest(request) })
    });
    let first = fetch_anonymously(&server).unwrap();
    assert_eq!(first.bytes, COMPONENT);
    let second = fetch_anonymously(&server).unwrap();
    assert_eq!(second.bytes, OTHER);
    assert_ne!(first.resolved.manifest, second.resolved.manifest);
    let (_directory, access) = logged_in(&[]);
    assert_eq!(fetch(&source(&server).pinned(&first.resolved.manifest), &access), Ok(first));
}

/// Answers only requests with this authorization.
fn require_authorization(
    request: &MockRequest,
    authorization: &str,
    challenge: &str,
) -> MockResponse {
    if request.authorization.as_deref() == Some(authorization) {
        return honest(request);
    }
    MockResponse::new(401, "").header("WWW-Authenticate", challenge)
}

#[test]
fn basic_auth_uses_login_or_hints_at_it() {
    let known = format!("Basic {ANN}");
    let server = MockServer::new(move |request| {
        Some(require_authorization(request, &known, "Basic realm=\"x\""))
    });
    let (_directory, access) = logged_in(&[&server.host]);
    assert_eq!(fetch(&source(&server), &access).unwrap().bytes, COMPONENT);
    let error = fetch_anonymously(&server).unwrap_err();
    assert!(error.hint.contains(&format!("docker login {}", server.host)), "{error}");
    let server =
        MockServer::new(|request| Some(require_authorization(request, "Basic other", "Basic")));
    let (_directory, access) = logged_in(&[&server.host]);
    let error = fetch(&source(&server), &access).unwrap_err().to_string();
    assert!(error.contains("has no access"), "{error}");
    assert!(!error.contains("secret") && !error.contains(ANN), "{error}");
}

#[test]
fn token_is_sent_only_to_registry() {
    let authority = MockServer::new(|_| Some(MockResponse::new(200, r#"{"token":"made"}"#)));
    let blobs = MockServer::new(|request| {
        // The blob server demands credentials too.
        let challenge = "Bearer realm=\"http://127.0.0.1:1/steal\"";
        Some(match request.path.as_str() {
            "/signed?by=registry" => MockResponse::new(200, COMPONENT),
            _ => MockResponse::new(401, "").header("WWW-Authenticate", challenge),
        })
    });
    let challenge = format!("Bearer realm=\"http://{}/make?a=b\",service=\"s t\"", authority.host);
    let (elsewhere, is_greedy) = (blobs.host.clone(), AtomicBool::new(false));
    let server = MockServer::new(move |request| {
        let answer = require_authorization(request, "Bearer made", &challenge);
        if !request.path.contains("/blobs/") || request.authorization.is_none() {
            return Some(answer);
        }
        let path =
            if is_greedy.swap(true, Ordering::SeqCst) { "other" } else { "signed?by=registry" };
        Some(MockResponse::new(307, "").header("Location", format!("http://{elsewhere}/{path}")))
    });
    let (_directory, access) = logged_in(&[&server.host]);
    assert_eq!(fetch(&source(&server), &access).unwrap().bytes, COMPONENT);
    let made = authority.seen().remove(0);
    assert_eq!(made.authorization, Some(format!("Basic {ANN}")));
    assert_eq!(made.path, "/make?a=b&scope=repository%3Aorg%2Fname%3Apull&service=s%20t");
    let denied = fetch(&source(&server), &access).unwrap_err();
    assert!(denied.message.contains("status 401"), "{denied}");
    assert_eq!(blobs.seen().len(), 2);
    assert!(
        blobs.seen().iter().all(|request| request.authorization.is_none()),
        "{:?}",
        blobs.seen()
    );
}

#[test]
fn identity_token_is_exchanged_for_access_token() {
    let authority = MockServer::new(|_| Some(MockResponse::new(200, r#"{"access_token":"made"}"#)));
    let challenge = format!("Bearer realm=\"http://{}/make\",service=\"s\"", authority.host);
    let server = MockServer::new(move |request| {
        Some(require_authorization(request, "Bearer made", &challenge))
    });
    let (directory, access) = logged_in(&[]);
    let config = format!(r#"{{"auths":{{"{}":{{"identitytoken":"i/d"}}}}}}"#, server.host);
    fs::write(directory.path().join("config.json"), config).unwrap();
    assert_eq!(fetch(&source(&server), &access).unwrap().bytes, COMPONENT);
    let made = authority.seen().remove(0);
    let form = "grant_type=refresh_token&refresh_token=i%2Fd&client_id=quorate&\
                scope=repository%3Aorg%2Fname%3Apull&service=s";
    assert_eq!(
        (made.method.as_str(), String::from_utf8(made.body).unwrap().as_str()),
        ("POST", form)
    );
}

#[test]
fn relative_redirects_are_followed() {
    let blobs = MockServer::new(|_| Some(MockResponse::new(200, COMPONENT)));
    for location in ["../stored".to_owned(), format!("//{}/stored", blobs.host)] {
        let server = MockServer::new(move |request| {
            Some(match request.path.as_str() {
                "/v2/org/name/stored" => MockResponse::new(200, COMPONENT),
                path if path.contains("/blobs/") => {
                    MockResponse::new(307, "").header("Location", &location)
                }
                _ => honest(request),
            })
        });
        assert_eq!(fetch_anonymously(&server).unwrap().bytes, COMPONENT);
    }
    assert_eq!(blobs.seen().len(), 1);
}

#[test]
fn rejects_insecure_redirects_and_token_services() {
    let to = |url: &str| {
        let location = url.to_owned();
        MockServer::new(move |_| Some(MockResponse::new(302, "").header("Location", &location)))
    };
    for (url, why) in [
        ("http://registry.example/x", "http://registry.example, which is not secure"),
        ("http://ann:secret@127.0.0.1:1/x", "is not secure"),
        ("file:///etc/passwd", "invalid address"),
        ("x y", "invalid address"),
        ("/again", "more than 5 times"),
    ] {
        let error = fetch_anonymously(&to(url)).unwrap_err().to_string();
        assert!(error.contains(why) && !error.contains("secret"), "{url}: {error}");
    }
    // A redirect from plain http to https is allowed.
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let secure = format!("https://{}/x", listener.local_addr().unwrap());
    let hangs_up = thread::spawn(move || drop(listener.accept().unwrap()));
    let error = fetch_anonymously(&to(&secure)).unwrap_err();
    assert!(error.message.contains(": 127.0.0.1: "), "{error}");
    hangs_up.join().unwrap();
    let challenge = "Bearer realm=\"http://tokens.example/make\"";
    let server =
        MockServer::new(move |request| Some(require_authorization(request, "", challenge)));
    let (_directory, access) = logged_in(&[&server.host]);
    let error = fetch(&source(&server), &access).unwrap_err();
    assert!(error.message.contains("http://tokens.example, which is not secure"), "{error}");
}

#[test]
fn silent_registry_times_out() {
    let server = MockServer::new(|_| None);
    let (_directory, access) = logged_in(&[]);
    let access = RegistryAccess { timeout: Duration::from_millis(200), ..access };
    let error = fetch(&source(&server), &access).unwrap_err();
    assert!(error.message.contains("timed out"), "{error}");
}
