//! Passwords, and passphrases of keys.
use crate::{
    logins::assert_login_works,
    server::{PASSWORD, TestSshd, keygen, keygen_with, wait_for},
};
use quorate_ports::{LoginTransport, Secret, TransportErrorKind};
use quorate_ssh::SshOptions;
use std::{
    fs,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

fn with_password(password: &'static str) -> impl Fn(&mut SshOptions) {
    move |options| options.password = Some(Secret::new(password))
}

#[tokio::test(flavor = "multi_thread")]
async fn password_is_tried_after_keys_by_either_method() {
    for (more, method) in [
        ("KbdInteractiveAuthentication no", "password"),
        ("PasswordAuthentication no", "keyboard-interactive/pam"),
    ] {
        let Some(server) = TestSshd::start_with_password(more) else { return };
        assert_login_works(&server.ssh_with(with_password(PASSWORD))).await;
        assert!(server.log().contains("Accepted publickey"), "keys come first");
        server.authorize_nobody();
        assert_login_works(&server.ssh_with(with_password(PASSWORD))).await;
        assert!(server.log().contains(&format!("Accepted {method}")), "{}", server.log());
        // Without keys, and without having been told which methods there are.
        server.configure("PubkeyAuthentication no\n");
        assert_login_works(&server.ssh_with(with_password(PASSWORD))).await;
        assert!(!server.log().contains(PASSWORD));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn wrong_password_is_tried_once_and_never_shown() {
    let Some(server) = TestSshd::start_with_password("") else { return };
    server.authorize_nobody();
    let error = server.ssh_with(with_password("not this one")).query(&["true"]).await.unwrap_err();
    assert_eq!(error.kind, TransportErrorKind::Authentication);
    assert!(error.message.contains("the password was refused"), "{error}");
    assert!(!format!("{error:?}").contains("not this one"), "{error:?}");
    // Nobody gave one: what would help is said.
    let error = server.ssh().query(&["true"]).await.unwrap_err();
    assert!(error.hint.contains("--ask-ssh-password"), "{error:?}");
    let failed = || {
        let log = server.log();
        ["Failed keyboard-interactive", "Failed password"].map(|word| log.matches(word).count())
    };
    // Its log is behind its answers.
    wait_for("sshd's word of the password", || failed().iter().sum::<usize>() > 0);
    assert_eq!(failed().iter().sum::<usize>(), 1, "{}", server.log());
}

/// Puts another key of the server into a client's known_hosts.
fn remember_another_key(server: &TestSshd, client: &TestSshd) {
    let other = server.path("other_key");
    keygen(&other, &["ed25519"]);
    let key = fs::read_to_string(other.with_extension("pub")).unwrap();
    fs::write(client.known_hosts(), format!("[127.0.0.1]:{} {key}", server.port)).unwrap();
}

/// Whether sshd was asked for a login by password, well or not.
fn was_offered_a_password(server: &TestSshd) -> bool {
    server.log().contains(" password for ") || server.log().contains("keyboard-interactive")
}

#[tokio::test(flavor = "multi_thread")]
async fn changed_host_key_gets_no_password() {
    for config in [
        "StrictHostKeyChecking no\n",
        "StrictHostKeyChecking no\nPreferredAuthentications password\n",
        "StrictHostKeyChecking no\nPreferredAuthentications keyboard-interactive\n",
        "NoHostAuthenticationForLocalhost yes\n",
    ] {
        let Some(server) = TestSshd::start_with_password("") else { return };
        remember_another_key(&server, &server);
        server.authorize_nobody();
        server.configure(config);
        let client = server.ssh_with(with_password(PASSWORD));
        let error = client.query(&["true"]).await.unwrap_err();
        assert_eq!(error.kind, TransportErrorKind::Authentication, "{config}");
        let place = format!("{}:1 has ssh-ed25519", server.known_hosts().display());
        for part in ["password and keyboard-interactive were not tried", "CHANGED", &place] {
            assert!(error.message.contains(part), "{part}: {error}");
        }
        let fix = format!("ssh-keygen -R '[127.0.0.1]:{}' -f ", server.port);
        assert!(error.hint.contains(&fix), "{}", error.hint);
        let warned = client.messages().iter().any(|line| line.contains("CHANGED"));
        assert_eq!(warned, config.starts_with("Strict"), "{:?}", client.messages());
        assert!(!was_offered_a_password(&server), "{config}: {}", server.log());

        // Apply the hint.
        fs::remove_file(server.known_hosts()).unwrap();
        assert_login_works(&server.ssh_with(with_password(PASSWORD))).await;
        assert!(was_offered_a_password(&server), "{config}: {}", server.log());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn changed_host_key_allows_only_key_logins() {
    for config in ["StrictHostKeyChecking no\n", "NoHostAuthenticationForLocalhost yes\n"] {
        let Some(server) = TestSshd::start_with_password("") else { return };
        remember_another_key(&server, &server);
        server.configure(config);
        assert_login_works(&server.ssh_with(with_password(PASSWORD))).await;
        assert!(server.log().contains("Accepted publickey"), "{}", server.log());
    }
    for second in ["password", "keyboard-interactive"] {
        let more = format!("AuthenticationMethods publickey,{second}");
        let Some(server) = TestSshd::start_with_password(&more) else { return };
        remember_another_key(&server, &server);
        server.configure("StrictHostKeyChecking no\n");
        let error = server.ssh_with(with_password(PASSWORD)).query(&["true"]).await.unwrap_err();
        assert!(
            error.message.contains("were not tried, because the host key has CHANGED"),
            "{error}"
        );
        assert!(!was_offered_a_password(&server), "{}", server.log());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn jump_host_gets_no_password() {
    let Some(jump) = TestSshd::start_with_password("") else { return };
    let node = TestSshd::start();
    node.configure(&format!(
        "Host jump\n HostName 127.0.0.1\n Port {}\n StrictHostKeyChecking no\nHost n1\n HostName 127.0.0.1\n ProxyJump jump\n",
        jump.port
    ));
    let error = node.ssh_with(with_password(PASSWORD)).query_at("n1", &["true"]).await.unwrap_err();
    assert_eq!(error.kind, TransportErrorKind::Authentication);
    assert!(error.message.starts_with("jump host "), "{error}");
    for part in ["User in the ssh_config", "the password only to nodes", "needs a key or an agent"]
    {
        assert!(error.hint.contains(part), "{part}: {}", error.hint);
    }
    assert!(!was_offered_a_password(&jump), "{}", jump.log());

    // A changed key is told as well.
    remember_another_key(&jump, &node);
    let error = node.ssh_with(with_password(PASSWORD)).query_at("n1", &["true"]).await.unwrap_err();
    assert!(error.message.contains("were not tried, because the host key has CHANGED"), "{error}");
    assert!(
        error.hint.contains(&format!("ssh-keygen -R '[127.0.0.1]:{}'", jump.port)),
        "{error:?}"
    );
    assert!(!was_offered_a_password(&jump), "{}", jump.log());
}

#[tokio::test(flavor = "multi_thread")]
async fn disabled_methods_are_not_tried() {
    let Some(server) = TestSshd::start_with_password("") else { return };
    server.authorize_nobody();
    for (config, accepted) in [
        ("KbdInteractiveAuthentication no\n", Some("Accepted password")),
        ("PreferredAuthentications password,publickey\n", Some("Accepted password")),
        ("PasswordAuthentication no\n", Some("Accepted keyboard-interactive")),
        ("PasswordAuthentication no\nKbdInteractiveAuthentication no\n", None),
        ("PreferredAuthentications publickey\n", None),
    ] {
        server.configure(config);
        let before = server.log().len();
        let answer = server.ssh_with(with_password(PASSWORD)).query(&["true"]).await;
        match accepted {
            Some(accepted) => {
                answer.unwrap();
                assert!(server.log()[before..].contains(accepted), "{config}: {}", server.log());
            }
            None => {
                assert_eq!(answer.unwrap_err().kind, TransportErrorKind::Authentication, "{config}")
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn completes_multi_method_authentication() {
    for methods in [
        "publickey,password",
        "publickey,keyboard-interactive",
        "password,publickey",
        "publickey,publickey",
    ] {
        let more = format!("AuthenticationMethods {methods}");
        let Some(server) = TestSshd::start_with_password(&more) else { return };
        let second = server.client_home().join("second");
        keygen(&second, &["ecdsa"]);
        server.authorize(&second.with_extension("pub"));
        server.configure("IdentityFile ~/.ssh/id_ed25519\nIdentityFile ~/second\n");
        assert_login_works(&server.ssh_with(with_password(PASSWORD))).await;
        if methods != "publickey,publickey" {
            let error = server.ssh_with(with_password("wrong")).query(&["true"]).await.unwrap_err();
            assert_eq!(error.kind, TransportErrorKind::Authentication, "{methods}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn passphrase_is_prompted_once_and_on_demand() {
    let server = TestSshd::start_with("MaxStartups 100");
    let key = server.client_home().join("locked");
    keygen_with(&key, &["ed25519"], PASSWORD);
    let asked = Arc::new(AtomicUsize::new(0));
    let client = || {
        let (asked, key) = (asked.clone(), key.clone());
        server.ssh_with(|options| {
            options.identity_files = vec![key];
            options.passphrase_prompt = Some(Arc::new(move |question| {
                assert!(question.contains("/locked"), "{question}");
                let first = asked.fetch_add(1, Ordering::SeqCst) == 0;
                Some(Secret::new(if first { "wrong" } else { PASSWORD }))
            }));
        })
    };
    // The server doesn't take the key: nobody is asked.
    assert_eq!(
        client().query(&["true"]).await.unwrap_err().kind,
        TransportErrorKind::Authentication
    );
    assert_eq!(asked.load(Ordering::SeqCst), 0);

    server.authorize(&key.with_extension("pub"));
    server.configure("Host n*\n HostName 127.0.0.1\n");
    let client = Arc::new(client());
    // Before a board has the screen.
    client.ssh.unlock_keys(&(0..3).map(|n| format!("n{n}")).collect::<Vec<_>>()).await;
    assert_eq!(asked.load(Ordering::SeqCst), 2);
    assert_eq!(server.log().matches("Accepted publickey").count(), 1, "one host is enough to ask");
    let queries: Vec<_> = (0..30)
        .map(|n| {
            let client = client.clone();
            tokio::spawn(async move { client.query_at(&format!("n{n}"), &["true"]).await.unwrap() })
        })
        .collect();
    for query in queries {
        query.await.unwrap();
    }
    assert_eq!(asked.load(Ordering::SeqCst), 2, "wrong once, then right, then never again");
    assert!(!client.messages().join("\n").contains(PASSWORD));
    fs::remove_file(&key).unwrap();
}
