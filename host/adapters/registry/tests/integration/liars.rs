//! Registries that lie, and what secrets they get to see.

use crate::server::{Answer, Request, Server};
use quorate_registry::{Access, Digest, Error, Fetched, Source, fetch, find};
use std::{
    fs,
    net::TcpListener,
    sync::atomic::{AtomicBool, Ordering},
    thread,
    time::Duration,
};

const COMPONENT: &[u8] = b"\0asm of a component";

/// What `docker login` kept of one who is known as ann.
const ANN: &str = "YW5uOnNlY3JldC1wYXNzd29yZA==";

fn manifest_of(layer: &[u8], size: usize) -> Vec<u8> {
    format!(
        r#"{{"schemaVersion":2,"mediaType":"application/vnd.oci.image.manifest.v1+json",
        "config":{{"mediaType":"application/vnd.wasm.config.v0+json","digest":"{}","size":2}},
        "layers":[{{"mediaType":"application/wasm","digest":"{}","size":{size}}}]}}"#,
        Digest::of(b"{}"),
        Digest::of(layer)
    )
    .into_bytes()
}

fn manifest() -> Vec<u8> {
    manifest_of(COMPONENT, COMPONENT.len())
}

/// What a registry of good faith with one component answers.
fn honest(request: &Request) -> Answer {
    let (manifest, layer) = (manifest(), Digest::of(COMPONENT));
    let is_manifest = [&*format!("/manifests/{}", Digest::of(&manifest)), "/manifests/1.0"]
        .iter()
        .any(|end| request.path.ends_with(end));
    if is_manifest {
        Answer::new(200, manifest)
    } else if request.path == format!("/v2/org/name/blobs/{layer}") {
        Answer::new(200, COMPONENT)
    } else {
        Answer::new(404, r#"{"errors":[{"code":"BLOB_UNKNOWN","message":"secret"}]}"#)
    }
}

/// A directory with the login of one who is known as ann, for these hosts.
fn logged_in(hosts: &[&str]) -> (tempfile::TempDir, Access) {
    let directory = tempfile::tempdir().unwrap();
    let logins: Vec<String> =
        hosts.iter().map(|host| format!(r#""{host}":{{"auth":"{ANN}"}}"#)).collect();
    let config = format!(r#"{{"auths":{{{}}}}}"#, logins.join(","));
    fs::write(directory.path().join("config.json"), config).unwrap();
    let access = Access {
        docker: directory.path().to_owned(),
        patience: Duration::from_secs(20),
        ..Access::default()
    };
    (directory, access)
}

fn source(server: &Server) -> Source {
    Source::named(&format!("oci:{}/org/name:1.0", server.host)).unwrap().unwrap()
}

/// Fetches without a login.
fn fetched(server: &Server) -> Result<Fetched, Error> {
    let (_directory, access) = logged_in(&[]);
    fetch(&source(server), &access)
}

#[test]
fn an_honest_registry_gives_a_component_and_its_digests() {
    let server = Server::new(|request| Some(honest(request)));
    let got = fetched(&server).unwrap();
    assert_eq!(got.bytes, COMPONENT);
    assert_eq!(got.found.manifest, Digest::of(&manifest()));
    assert_eq!(got.found.layer, Digest::of(COMPONENT));
    let (_directory, access) = logged_in(&[]);
    assert_eq!(find(&source(&server), &access), Ok(got.found.clone()));
    let pinned = source(&server).pinned(&got.found.manifest);
    assert_eq!(fetch(&pinned, &access), Ok(got));
}

#[test]
fn what_isnt_what_its_manifest_says_is_refused() {
    let blob = |answer: Answer| {
        move |request: &Request| {
            Some(if request.path.contains("/blobs/") { answer.clone() } else { honest(request) })
        }
    };
    let mut other = COMPONENT.to_vec();
    other[5] ^= 1;
    let longer = [COMPONENT, b"!"].concat();
    let broken = Answer::new(200, &COMPONENT[..5]).header("Content-Length", COMPONENT.len());
    let gzip = Answer::new(200, COMPONENT).header("Content-Encoding", "gzip");
    for (answer, why) in [
        (Answer::new(200, other), "its digest is sha256:"),
        (Answer::new(200, longer), "more than 19 bytes"),
        (Answer::new(200, vec![0; 4096]).endless(), "more than 19 bytes"),
        (Answer::new(200, &COMPONENT[..5]), "its digest is sha256:"),
        (broken, "broke off"),
        (gzip, "compresses its answer (gzip)"),
        (Answer::new(404, r#"{"errors":[{"code":"BLOB_UNKNOWN"}]}"#), "status 404, BLOB_UNKNOWN"),
        (Answer::new(500, r#"{"errors":[{"code":"a secret"}]}"#), "status 500"),
    ] {
        let error = fetched(&Server::new(blob(answer.clone()))).unwrap_err();
        assert!(error.what.contains(why), "{answer:?}: {error}");
        assert!(!error.to_string().contains("secret"), "{error}");
    }
}

#[test]
fn a_manifest_that_lies_is_refused() {
    let too_long = manifest_of(COMPONENT, COMPONENT.len() + 1);
    let said = Answer::new(200, manifest()).header("Docker-Content-Digest", Digest::of(b"other"));
    let somewhere = Answer::new(200, manifest()).header("Content-Encoding", "br");
    for (answer, why) in [
        (Answer::new(200, vec![b' '; 4096]).endless(), "more than 1048576 bytes"),
        (Answer::new(200, too_long), "19 bytes came where its manifest says 20"),
        (said, "its digest is sha256:"),
        (somewhere, "compresses its answer (br)"),
        (Answer::new(200, "<html>sign in</html>"), "its manifest can't be read"),
        (Answer::new(429, ""), "too much was asked"),
    ] {
        let answers = answer.clone();
        let server = Server::new(move |request| {
            let is_tag = request.path.ends_with("/1.0");
            Some(if is_tag { answers.clone() } else { honest(request) })
        });
        let error = fetched(&server).unwrap_err();
        assert!(error.what.contains(why), "{answer:?}: {error}");
    }
    // By its digest, no other may come.
    let server = Server::new(|_| Some(Answer::new(200, manifest_of(b"other", 5))));
    let (_directory, access) = logged_in(&[]);
    let pinned = source(&server).pinned(&Digest::of(&manifest()));
    let error = fetch(&pinned, &access).unwrap_err();
    assert!(error.what.contains("instead of sha256:"), "{error}");
}

#[test]
fn a_tag_that_moves_is_seen_and_never_mixes_two_components() {
    const OTHER: &[u8] = b"\0asm of another";
    let has_moved = AtomicBool::new(false);
    let server = Server::new(move |request| {
        let other = manifest_of(OTHER, OTHER.len());
        if request.path.ends_with("/1.0") && has_moved.swap(true, Ordering::SeqCst) {
            return Some(Answer::new(200, other));
        }
        let is_other = request.path.ends_with(Digest::of(OTHER).as_str());
        Some(if is_other { Answer::new(200, OTHER) } else { honest(request) })
    });
    let first = fetched(&server).unwrap();
    assert_eq!(first.bytes, COMPONENT);
    let second = fetched(&server).unwrap();
    assert_eq!(second.bytes, OTHER);
    assert_ne!(first.found.manifest, second.found.manifest);
    let (_directory, access) = logged_in(&[]);
    assert_eq!(fetch(&source(&server).pinned(&first.found.manifest), &access), Ok(first));
}

/// Answers only those who bring this.
fn wants(request: &Request, authorization: &str, challenge: &str) -> Answer {
    if request.authorization.as_deref() == Some(authorization) {
        return honest(request);
    }
    Answer::new(401, "").header("WWW-Authenticate", challenge)
}

#[test]
fn a_registry_that_wants_a_password_gets_it_and_without_one_says_how_to_log_in() {
    let known = format!("Basic {ANN}");
    let server = Server::new(move |request| Some(wants(request, &known, "Basic realm=\"x\"")));
    let (_directory, access) = logged_in(&[&server.host]);
    assert_eq!(fetch(&source(&server), &access).unwrap().bytes, COMPONENT);
    let error = fetched(&server).unwrap_err();
    assert!(error.hint.contains(&format!("docker login {}", server.host)), "{error}");
    let server = Server::new(|request| Some(wants(request, "Basic other", "Basic")));
    let (_directory, access) = logged_in(&[&server.host]);
    let error = fetch(&source(&server), &access).unwrap_err().to_string();
    assert!(error.contains("doesn't give access"), "{error}");
    assert!(!error.contains("secret") && !error.contains(ANN), "{error}");
}

#[test]
fn tokens_are_made_where_the_registry_says_and_go_to_the_registry_alone() {
    let authority = Server::new(|_| Some(Answer::new(200, r#"{"token":"made"}"#)));
    let blobs = Server::new(|request| {
        // It would like to know who is there, too.
        let challenge = "Bearer realm=\"http://127.0.0.1:1/steal\"";
        Some(match request.path.as_str() {
            "/signed?by=registry" => Answer::new(200, COMPONENT),
            _ => Answer::new(401, "").header("WWW-Authenticate", challenge),
        })
    });
    let challenge = format!("Bearer realm=\"http://{}/make?a=b\",service=\"s t\"", authority.host);
    let (elsewhere, is_greedy) = (blobs.host.clone(), AtomicBool::new(false));
    let server = Server::new(move |request| {
        let answer = wants(request, "Bearer made", &challenge);
        if !request.path.contains("/blobs/") || request.authorization.is_none() {
            return Some(answer);
        }
        let path =
            if is_greedy.swap(true, Ordering::SeqCst) { "other" } else { "signed?by=registry" };
        Some(Answer::new(307, "").header("Location", format!("http://{elsewhere}/{path}")))
    });
    let (_directory, access) = logged_in(&[&server.host]);
    assert_eq!(fetch(&source(&server), &access).unwrap().bytes, COMPONENT);
    let made = authority.seen().remove(0);
    assert_eq!(made.authorization, Some(format!("Basic {ANN}")));
    assert_eq!(made.path, "/make?a=b&scope=repository%3Aorg%2Fname%3Apull&service=s%20t");
    let denied = fetch(&source(&server), &access).unwrap_err();
    assert!(denied.what.contains("status 401"), "{denied}");
    assert_eq!(blobs.seen().len(), 2);
    assert!(
        blobs.seen().iter().all(|request| request.authorization.is_none()),
        "{:?}",
        blobs.seen()
    );
}

#[test]
fn a_token_of_identity_is_exchanged_for_one_of_the_registry() {
    let authority = Server::new(|_| Some(Answer::new(200, r#"{"access_token":"made"}"#)));
    let challenge = format!("Bearer realm=\"http://{}/make\",service=\"s\"", authority.host);
    let server = Server::new(move |request| Some(wants(request, "Bearer made", &challenge)));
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
    let blobs = Server::new(|_| Some(Answer::new(200, COMPONENT)));
    for location in ["../stored".to_owned(), format!("//{}/stored", blobs.host)] {
        let server = Server::new(move |request| {
            Some(match request.path.as_str() {
                "/v2/org/name/stored" => Answer::new(200, COMPONENT),
                path if path.contains("/blobs/") => {
                    Answer::new(307, "").header("Location", &location)
                }
                _ => honest(request),
            })
        });
        assert_eq!(fetched(&server).unwrap().bytes, COMPONENT);
    }
    assert_eq!(blobs.seen().len(), 1);
}

#[test]
fn nothing_goes_where_it_could_be_read_on_the_way() {
    let to = |url: &str| {
        let location = url.to_owned();
        Server::new(move |_| Some(Answer::new(302, "").header("Location", &location)))
    };
    for (url, why) in [
        ("http://registry.example/x", "http://registry.example, which isn't secure"),
        ("http://ann:secret@127.0.0.1:1/x", "isn't secure"),
        ("file:///etc/passwd", "can't be read"),
        ("x y", "can't be read"),
        ("/again", "more than 5 times"),
    ] {
        let error = fetched(&to(url)).unwrap_err().to_string();
        assert!(error.contains(why) && !error.contains("secret"), "{url}: {error}");
    }
    // From plain http to https is fine, where somebody speaks it.
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let secure = format!("https://{}/x", listener.local_addr().unwrap());
    let hangs_up = thread::spawn(move || drop(listener.accept().unwrap()));
    let error = fetched(&to(&secure)).unwrap_err();
    assert!(error.what.contains(": 127.0.0.1: "), "{error}");
    hangs_up.join().unwrap();
    let challenge = "Bearer realm=\"http://tokens.example/make\"";
    let server = Server::new(move |request| Some(wants(request, "", challenge)));
    let (_directory, access) = logged_in(&[&server.host]);
    let error = fetch(&source(&server), &access).unwrap_err();
    assert!(error.what.contains("http://tokens.example, which isn't secure"), "{error}");
}

#[test]
fn a_registry_that_says_nothing_is_given_up() {
    let server = Server::new(|_| None);
    let (_directory, access) = logged_in(&[]);
    let access = Access { patience: Duration::from_millis(200), ..access };
    let error = fetch(&source(&server), &access).unwrap_err();
    assert!(error.what.contains("no answer in time"), "{error}");
}
