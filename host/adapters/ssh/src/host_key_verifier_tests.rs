use super::*;
use std::thread;

const ED: &str = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJdD7y3aLq454yWBdwLWbieU1ebz9/cu7/QEXn9OIeZJ";
const ED_2: &str =
    "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIA6rWI3G1sz07DnfFlrouTcysQlj2P+jpNSOEWD9OJ3X";
const EC: &str = "ecdsa-sha2-nistp256 AAAAE2VjZHNhLXNoYTItbmlzdHAyNTYAAAAIbmlzdHAyNTYAAABBBMxBTpMIGvo7CnordO7wP0QQRqpBwUjOLl4eMhfucfE1sjTYyK5wmTl1UqoSDS1PtRVTBdl+0+9pquFb46U7fwg=";

fn key(text: &str) -> PublicKey {
    text.parse().unwrap()
}

impl HostKeyVerifier {
    fn verify_text(&self, presented: &str) -> Result<KeyAcceptance, TransportFault> {
        self.verify(&PublicKeyOrCertificate::from(key(presented)))
    }

    fn offered(&self) -> Vec<Algorithm> {
        self.preferred_algorithms().unwrap().0
    }
}

struct TempFiles {
    _directory: tempfile::TempDir,
    user: PathBuf,
}

/// Host keys of `name` (and the plain name) with one user's file of this text.
fn verifier_for(
    text: &str,
    name: &str,
    plain: Option<&str>,
    policy: HostKeyPolicy,
) -> (TempFiles, HostKeyVerifier) {
    let directory = tempfile::tempdir().unwrap();
    let user = directory.path().join("known_hosts");
    if !text.is_empty() {
        fs::write(&user, text).unwrap();
    }
    let keys = HostKeyVerifier {
        name: name.into(),
        name_without_port: plain.map(str::to_owned),
        principal: plain.unwrap_or(name).into(),
        revoked_files: Vec::new(),
        algorithms: Algorithms::defaults(),
        skip_verification: false,
        policy,
        user_files: vec![user.clone()],
        global_files: vec![directory.path().join("global")],
        hash_names: false,
        is_isolated: false,
        pinned: Vec::new(),
        reporting_machine: None,
    };
    (TempFiles { _directory: directory, user }, keys)
}

#[test]
fn pinned_key_overrides_known_hosts_but_not_revocation() {
    let known = format!("[127.0.0.5]:2222 {ED}\n@revoked * {EC}");
    let (files, keys) =
        verifier_for(&known, "[127.0.0.5]:2222", Some("127.0.0.5"), HostKeyPolicy::Off);
    let file = files.user.with_file_name("pinned");
    let pinned = || keys.clone().with_pinned_keys(&file, &["127.0.0.5".into()]).unwrap();
    assert_eq!(pinned().verify_text(ED).unwrap(), KeyAcceptance::Known);
    fs::write(&file, format!("127.0.0.5 {ED_2} m\n127.0.0.5 {EC} m\n")).unwrap();
    assert_eq!(pinned().verify_text(ED_2).unwrap(), KeyAcceptance::Known);
    assert!(pinned().verify_text(ED).unwrap_err().message.contains("provider reported"));
    assert!(pinned().verify_text(EC).unwrap_err().message.contains("revoked"));
}

#[test]
fn reported_key_replaces_a_known_one_only_if_approved() {
    let verifier = |known: &str, is_approved| {
        let (files, keys) = verifier_for(known, "127.0.0.5", None, HostKeyPolicy::Off);
        let reported =
            crate::ReportedKeys { machine: "m1".into(), keys: vec![ED_2.into()], is_approved };
        let source = crate::ReportedKeySource(std::sync::Arc::new(move |_| Some(reported.clone())));
        (files, keys.with_reported_keys(&source, &["127.0.0.5".into()]).unwrap())
    };
    let known = format!("127.0.0.5 {ED}");
    let (_files, listed) = verifier(&known, false);
    assert_eq!(listed.verify_text(ED).unwrap(), KeyAcceptance::Known);
    assert_ne!(listed.verify_text(ED_2).ok(), Some(KeyAcceptance::Known));
    for (_files, keys) in [verifier("", false), verifier(&known, true)] {
        assert_eq!(keys.verify_text(ED_2).unwrap(), KeyAcceptance::Known);
        assert!(keys.verify_text(ED).unwrap_err().hint.contains("check-in forget m1"));
    }
}

#[test]
fn finds_key_under_every_name_form() {
    let hashed_line = "|1|O33ESRMWPVkMYIwJ1Uw+n877jTo=|nuuC5vEqXlEZ/8BXQR7m619W6Ak=";
    for (line, name) in [
        (format!("n1 {ED}"), "n1"),
        (format!("n0,N1,10.0.0.1 {ED} a comment"), "n1"),
        (format!("[n1]:2222\t{ED}"), "[n1]:2222"),
        (format!("*.example.com,!x.example.com {ED}"), "n1.example.com"),
        (format!("[*]:2222 {ED}"), "[n1]:2222"),
        (format!("{hashed_line} {ED}"), "example.com"),
        (format!("# n1 {ED_2}\n\nn1 garbage\n@cert-authority n1 {ED_2}\n  n1   {ED}\n"), "n1"),
    ] {
        let (_files, keys) = verifier_for(&line, name, None, HostKeyPolicy::Strict);
        assert_eq!(keys.verify_text(ED).unwrap(), KeyAcceptance::Known, "{line}");
        assert_eq!(keys.verify_text(ED_2).unwrap_err().kind, TransportErrorKind::HostKey, "{line}");
    }
    for (line, name) in [
        (format!("n1 {ED}"), "[n1]:2222"),
        (format!("*.example.com,!x.example.com {ED}"), "x.example.com"),
        (format!("{hashed_line} {ED}"), "example.org"),
        (format!("@cert-authority * {ED}"), "n1"),
        (format!("n1 {ED}").replace("ssh-ed25519", "ssh-unheard"), "n1"),
    ] {
        let (_files, keys) = verifier_for(&line, name, None, HostKeyPolicy::Strict);
        let fault = keys.verify_text(ED).unwrap_err();
        assert!(
            fault.message.contains("not known") && fault.message.contains("SHA256:"),
            "{}",
            fault.message
        );
    }
}

#[test]
fn portless_entry_matches_any_port() {
    let (_files, keys) =
        verifier_for(&format!("n1 {ED}"), "[n1]:2222", Some("n1"), HostKeyPolicy::Strict);
    assert_eq!(keys.verify_text(ED).unwrap(), KeyAcceptance::Known);
    // Another key there is merely unknown: the line is about another server.
    assert!(keys.verify_text(ED_2).unwrap_err().message.contains("not known"));
}

#[test]
fn changed_key_error_names_line_and_fingerprints() {
    for policy in [HostKeyPolicy::AcceptNew, HostKeyPolicy::Strict] {
        let (files, keys) = verifier_for(&format!("other {EC}\n\nn1 {ED}\n"), "n1", None, policy);
        for presented in [ED_2, EC] {
            let fault = keys.verify_text(presented).unwrap_err();
            let place = format!("{}:3", files.user.display());
            for part in [
                place,
                key(ED).fingerprint(HashAlg::Sha256).to_string(),
                key(presented).fingerprint(HashAlg::Sha256).to_string(),
            ] {
                assert!(fault.message.contains(&part), "{part}: {}", fault.message);
            }
            assert!(
                fault.hint.contains(&format!("ssh-keygen -R 'n1' -f '{}'", files.user.display())),
                "{}",
                fault.hint
            );
        }
        assert_eq!(
            fs::read_to_string(&files.user).unwrap().lines().count(),
            3,
            "nothing is learnt over a known key"
        );
    }
}

#[test]
fn tolerated_changed_key_is_marked() {
    let (files, keys) = verifier_for(&format!("\nn1 {ED}\n"), "n1", None, HostKeyPolicy::Off);
    for presented in [ED_2, EC] {
        let accepted = keys.verify_text(presented).unwrap();
        let KeyAcceptance::Changed { change, warning: Some(message) } = accepted else {
            panic!("not marked: {accepted:?}")
        };
        let place = format!("CHANGED: {}:2 has ", files.user.display());
        assert!(change.message.contains(&place), "{}", change.message);
        assert!(change.hint.contains("ssh-keygen -R 'n1' -f "), "{}", change.hint);
        assert!(
            message.starts_with(&change.message) && message.contains("no password"),
            "{message}"
        );
    }
    assert_eq!(keys.verify_text(ED).unwrap(), KeyAcceptance::Known);
    // The line of another port is about another server.
    let (_files, keys) =
        verifier_for(&format!("n1 {ED}\n"), "[n1]:22022", Some("n1"), HostKeyPolicy::Off);
    assert!(matches!(keys.verify_text(ED_2).unwrap(), KeyAcceptance::New(_)));
}

/// As where two processes meet a host for the first time, and somebody is between one of them and
/// the host.
#[test]
fn concurrently_learnt_key_counts_as_known() {
    let (files, keys) = verifier_for("", "n1", None, HostKeyPolicy::Off);
    fs::write(&files.user, format!("n1 {ED}\n")).unwrap();
    assert!(matches!(keys.learn(&key(ED_2)).unwrap(), KeyAcceptance::Changed { .. }));
}

#[test]
fn revoked_key_is_refused_under_every_policy() {
    for policy in [HostKeyPolicy::Off, HostKeyPolicy::AcceptNew, HostKeyPolicy::Strict] {
        let (_files, keys) =
            verifier_for(&format!("n1 {ED}\n@revoked * {ED}\n"), "n1", None, policy);
        let fault = keys.verify_text(ED).unwrap_err();
        assert!(
            fault.message.contains("revoked") && fault.message.contains(":2"),
            "{}",
            fault.message
        );
        let (_files, keys) =
            verifier_for(&format!("@revoked n1 {ED}\n"), "[n1]:22022", Some("n1"), policy);
        assert!(keys.verify_text(ED).unwrap_err().message.contains("revoked"));
    }
}

#[test]
fn an_unknown_host_is_learnt_and_then_known() {
    // The last line of the file has no end.
    let (files, keys) =
        verifier_for(&format!("other {EC}"), "[n1]:2222", Some("n1"), HostKeyPolicy::AcceptNew);
    let KeyAcceptance::New(message) = keys.verify_text(ED).unwrap() else {
        panic!("nothing was told")
    };
    assert!(message.contains(&key(ED).fingerprint(HashAlg::Sha256).to_string()), "{message}");
    assert_eq!(fs::read_to_string(&files.user).unwrap(), format!("other {EC}\n[n1]:2222 {ED}\n"));
    assert_eq!(keys.verify_text(ED).unwrap(), KeyAcceptance::Known);
    assert!(keys.verify_text(ED_2).unwrap_err().message.contains("CHANGED"));
}

#[test]
fn hashes_names_if_configured() {
    let (files, mut keys) = verifier_for("", "n1", None, HostKeyPolicy::AcceptNew);
    keys.hash_names = true;
    keys.verify_text(ED).unwrap();
    let text = fs::read_to_string(&files.user).unwrap();
    assert!(text.starts_with("|1|") && !text.contains("n1 "), "{text}");
    assert_eq!(keys.verify_text(ED).unwrap(), KeyAcceptance::Known);
}

#[test]
fn unwritable_file_is_reported_but_not_fatal() {
    let (_files, mut keys) = verifier_for("", "n1", None, HostKeyPolicy::AcceptNew);
    keys.user_files = vec!["/proc/none/known_hosts".into()];
    assert!(
        matches!(keys.verify_text(ED).unwrap(), KeyAcceptance::New(text) if text.contains("cannot save it"))
    );
    keys.user_files = vec!["/dev/null".into()];
    assert!(matches!(keys.verify_text(ED).unwrap(), KeyAcceptance::New(_)));
}

#[test]
fn concurrent_connections_learn_each_host_once() {
    let (files, keys) = verifier_for("", "n", None, HostKeyPolicy::AcceptNew);
    thread::scope(|scope| {
        for worker in 0..8 {
            let mut keys = keys.clone();
            keys.name = format!("n{}", worker % 4);
            scope.spawn(move || keys.verify_text(ED).unwrap());
        }
    });
    let text = fs::read_to_string(&files.user).unwrap();
    let mut lines: Vec<_> = text.lines().collect();
    lines.sort_unstable();
    assert_eq!(lines, (0..4).map(|n| format!("n{n} {ED}")).collect::<Vec<_>>());
}

#[test]
fn types_of_known_keys_are_negotiated_first() {
    let (_files, keys) = verifier_for(&format!("n1 {EC}\n"), "n1", None, HostKeyPolicy::AcceptNew);
    assert_eq!(keys.offered()[0], key(EC).algorithm());
    assert!(!keys.offered().contains(&Algorithm::Rsa { hash: None }));
    let (_files, keys) =
        verifier_for(&format!("n1 {EC}\n"), "[n1]:1", Some("n1"), HostKeyPolicy::AcceptNew);
    assert_eq!(keys.offered()[0], key(EC).algorithm());
    let (_files, keys) = verifier_for("", "n1", None, HostKeyPolicy::AcceptNew);
    assert_eq!(keys.offered()[0], Algorithm::Ed25519);
}

/// A certificate for a fresh host key, made by ssh-keygen with these options; and the key of its
/// authority.
fn certified(directory: &Path, options: &[&str]) -> (PublicKeyOrCertificate, PublicKey) {
    let run = |program: &str, args: &[&str]| {
        let output = std::process::Command::new(program).args(args).current_dir(directory).output();
        let output = output.unwrap();
        assert!(output.status.success(), "{output:?}");
    };
    for name in ["ca", "host"] {
        if !directory.join(name).exists() {
            run("ssh-keygen", &["-q", "-t", "ed25519", "-N", "", "-C", "", "-f", name]);
        }
    }
    let mut args = vec!["-q", "-s", "ca", "-I", "a host"];
    args.extend(options);
    args.push("host.pub");
    run("ssh-keygen", &args);
    let text = fs::read_to_string(directory.join("host-cert.pub")).unwrap();
    let certificate = russh::keys::Certificate::from_openssh(&text).unwrap();
    let authority = key(&fs::read_to_string(directory.join("ca.pub")).unwrap());
    (PublicKeyOrCertificate::Certificate(certificate), authority)
}

#[test]
fn accepts_certificate_of_known_authority() {
    let directory = tempfile::tempdir().unwrap();
    let (presented, authority) = certified(directory.path(), &["-h", "-n", "n1.example,10.0.0.1"]);
    let authority = authority.to_openssh().unwrap();
    for (line, name, plain) in [
        (format!("@cert-authority *.example {authority}"), "n1.example", None),
        (format!("@cert-authority 10.0.0.* {authority}"), "[10.0.0.1]:2222", Some("10.0.0.1")),
        (format!("@cert-authority [*]:2222 {authority}"), "[10.0.0.1]:2222", Some("10.0.0.1")),
        (format!("@cert-authority {} {authority}", hash_name("n1.example")), "n1.example", None),
    ] {
        let (files, keys) = verifier_for(&line, name, plain, HostKeyPolicy::Strict);
        assert_eq!(keys.verify(&presented).unwrap(), KeyAcceptance::Known, "{line}");
        assert!(!keys.preferred_algorithms().unwrap().1.is_empty());
        assert_eq!(fs::read_to_string(&files.user).unwrap(), line, "nothing is learnt");
    }
    // An authority of other hosts vouches for nothing here: the key counts.
    let line = format!("@cert-authority *.other {authority}");
    let (_files, keys) = verifier_for(&line, "n1.example", None, HostKeyPolicy::Strict);
    assert!(keys.verify(&presented).unwrap_err().message.contains("not known"));
    assert!(keys.preferred_algorithms().unwrap().1.is_empty(), "no certificate is asked for");
}

#[test]
fn invalid_certificate_is_refused_under_every_policy() {
    let directory = tempfile::tempdir().unwrap();
    for (options, problem) in [
        (&["-h", "-n", "n2"][..], "is for n2, not for n1"),
        (&["-h", "-n", "n1", "-V", "20200101:20200102"], "days ago"),
        (&["-h", "-n", "n1", "-V", "+1d:+2d"], "is not valid yet"),
        (&["-n", "n1"], "is a user certificate"),
    ] {
        let (presented, authority) = certified(directory.path(), options);
        let line = format!("@cert-authority * {}", authority.to_openssh().unwrap());
        for policy in [HostKeyPolicy::Off, HostKeyPolicy::AcceptNew, HostKeyPolicy::Strict] {
            let (_files, keys) = verifier_for(&line, "n1", None, policy);
            let fault = keys.verify(&presented).unwrap_err();
            assert_eq!(fault.kind, TransportErrorKind::HostKey);
            assert!(fault.message.contains(problem), "{problem}: {}", fault.message);
            assert!(
                fault.message.contains(":1)") && fault.message.contains("a host"),
                "{}",
                fault.message
            );
        }
    }
    // Names may be patterns; no names at all are a certificate for every host, as OpenSSH has it.
    for options in [&["-h", "-n", "n*"][..], &["-h"]] {
        let (presented, authority) = certified(directory.path(), options);
        let line = format!("@cert-authority * {}", authority.to_openssh().unwrap());
        let (_files, keys) = verifier_for(&line, "n1", None, HostKeyPolicy::Strict);
        assert_eq!(keys.verify(&presented).unwrap(), KeyAcceptance::Known);
    }
}

#[test]
fn refuses_certificate_with_revoked_key_or_authority() {
    let directory = tempfile::tempdir().unwrap();
    let (presented, authority) = certified(directory.path(), &["-h", "-n", "n1"]);
    let authority = authority.to_openssh().unwrap();
    let host = presented.public_key().to_openssh().unwrap();
    for revoked in [&authority, &host] {
        let text = format!("@cert-authority * {authority}\n@revoked * {revoked}\n");
        let (_files, keys) = verifier_for(&text, "n1", None, HostKeyPolicy::Off);
        let fault = keys.verify(&presented).unwrap_err();
        assert!(
            fault.message.contains("revoked") && fault.message.contains(":2"),
            "{}",
            fault.message
        );
        let (files, mut keys) = verifier_for(
            &format!("@cert-authority * {authority}\n"),
            "n1",
            None,
            HostKeyPolicy::Off,
        );
        let list = files.user.with_extension("list");
        fs::write(&list, revoked).unwrap();
        keys.revoked_files = vec![list];
        assert!(keys.verify(&presented).unwrap_err().message.contains("revoked"));
    }
}

#[test]
fn reads_entries_in_any_encoding() {
    for bytes in [
        [b"# K\xf6ln\nk\xf6ln,n1 ", ED.as_bytes(), b" K\xf6ln\n"].concat(),
        [b"# Windows\r\nn1 ", ED.as_bytes(), b"\r\n"].concat(),
        [b"\xef\xbb\xbfn1 ", ED.as_bytes(), b"\n"].concat(),
        [b"n1\t", ED.as_bytes()].concat(),
    ] {
        let (files, keys) = verifier_for("", "n1", None, HostKeyPolicy::Strict);
        fs::write(&files.user, &bytes).unwrap();
        assert_eq!(keys.verify_text(ED), Ok(KeyAcceptance::Known), "{bytes:?}");
    }
}

#[test]
fn byte_order_mark_hides_no_later_line() {
    let revoked = format!("n1 {ED}\n\u{feff}@revoked * {ED}\n");
    let changed = format!("n2 {ED}\n\u{feff}n1 {ED_2}\n");
    for (text, words) in [(revoked, "revoked"), (changed, "CHANGED")] {
        let (_files, keys) = verifier_for(&text, "n1", None, HostKeyPolicy::AcceptNew);
        assert!(keys.verify_text(ED).unwrap_err().message.contains(words), "{text}");
    }
}

/// Regression: each of these was treated as an empty file, so any key was learnt.
#[test]
fn unreadable_file_refuses_every_key() {
    for policy in [HostKeyPolicy::Strict, HostKeyPolicy::AcceptNew, HostKeyPolicy::Off] {
        for global in [false, true] {
            let (files, mut keys) = verifier_for("", "n1", None, policy);
            let refused = |keys: &HostKeyVerifier, words: &str| {
                let fault = keys.verify_text(ED).unwrap_err();
                assert_eq!(fault.kind, TransportErrorKind::Configuration);
                assert!(fault.message.contains(words), "{words}: {}", fault.message);
                assert!(keys.preferred_algorithms().is_err());
            };
            let wide: Vec<u8> = format!("n1 {ED_2}\n").bytes().flat_map(|byte| [byte, 0]).collect();
            let text = files.user.with_file_name("wide");
            fs::write(&text, [b"\xff\xfe", wide.as_slice()].concat()).unwrap();
            let fifo = files.user.with_file_name("fifo");
            assert!(std::process::Command::new("mkfifo").arg(&fifo).status().unwrap().success());
            let endless = files.user.with_file_name("endless");
            fs::File::create(&endless).unwrap().set_len(100 << 20).unwrap();
            for (path, words) in [
                (text.as_path(), "line 1 contains a NUL byte: the file may be UTF-16"),
                (files.user.parent().unwrap(), "it is a directory"),
                (fifo.as_path(), "it is a FIFO"),
                (Path::new("/dev/zero"), "it is a device"),
                (endless.as_path(), "line 1 is too long"),
                // Regular, and root can't read it either.
                (Path::new("/proc/self/mem"), "cannot read the known_hosts file"),
            ] {
                let list = if global { &mut keys.global_files } else { &mut keys.user_files };
                *list = vec![path.to_owned()];
                refused(&keys, words);
            }
            let list = if global { &mut keys.global_files } else { &mut keys.user_files };
            *list = vec!["/dev/null".into()];
            assert_eq!(keys.verify_text(ED).is_ok(), policy != HostKeyPolicy::Strict);
        }
    }
}

/// Regression: these lines were ignored, and another key was learnt next to them.
#[test]
fn unreadable_line_for_host_refuses_key() {
    for line in [
        "n1 ssh-ed25519 AAAAx".to_owned(),
        "n1".to_owned(),
        "n1 ssh-ed25519".to_owned(),
        "@revoked n1 ssh-ed25519 AAAAx".to_owned(),
        format!("@revokd n1 {ED}"),
        "@cert-authority *1 ssh-ed25519 AAAAx".to_owned(),
    ] {
        let (_files, keys) =
            verifier_for(&format!("{line}\n"), "n1", None, HostKeyPolicy::AcceptNew);
        let fault = keys.verify_text(ED).unwrap_err();
        assert_eq!(fault.kind, TransportErrorKind::HostKey);
        assert!(fault.message.contains("known_hosts:1 matches this host"), "{}", fault.message);
        // Others don't mind.
        let (_files, keys) =
            verifier_for(&format!("{line}\n"), "m2", None, HostKeyPolicy::AcceptNew);
        assert!(keys.verify_text(ED).is_ok(), "{line}");
    }
    // A revocation that can't be read counts also where a key is known.
    let text = format!("n1 {ED}\n@revoked n1 ssh-ed25519 AAAAx\n");
    let (_files, keys) = verifier_for(&text, "n1", None, HostKeyPolicy::AcceptNew);
    assert!(keys.verify_text(ED).is_err());
}

#[test]
fn trusted_loopback_accepts_any_unrevoked_key() {
    let (files, mut keys) =
        verifier_for(&format!("n1 {ED_2}\n"), "n1", None, HostKeyPolicy::Strict);
    assert!(keys.verify_text(ED).is_err());
    keys.skip_verification = true;
    assert_eq!(keys.verify_text(ED_2), Ok(KeyAcceptance::Known));
    // It passes in silence, and gets no password.
    assert!(matches!(keys.verify_text(ED), Ok(KeyAcceptance::Changed { warning: None, .. })));
    assert_eq!(keys.offered()[0], Algorithm::Ed25519);
    keys.name = "n2".into();
    assert_eq!(keys.verify_text(ED), Ok(KeyAcceptance::Known));
    let list = files.user.with_file_name("revoked");
    fs::write(&list, format!("{ED}\n")).unwrap();
    keys.revoked_files = vec!["/dev/null".into(), list];
    assert!(keys.verify_text(ED).is_err());
}
