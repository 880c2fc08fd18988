//! Signatures that the real ssh-keygen makes, against files of allowed signers.
use crate::plugins::{NAMESPACE, Policies, Signature, allowed_signers::AllowedSigners};
use quorate_ports::UnixMs;
use std::{
    fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};
use tempfile::TempDir;

/// 2026-06-15.
const NOW: UnixMs = 1_781_481_600_000;

fn ssh_keygen(words: &[&str]) {
    let output = Command::new("ssh-keygen").args(words).stdin(Stdio::null()).output();
    let output = output.expect("ssh-keygen has to be installed (openssh-client)");
    let text = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "ssh-keygen {words:?}: {text}");
}

/// A directory with a component and a key.
struct Desk(TempDir);

impl Desk {
    fn new(kind: &[&str]) -> Self {
        let dir = TempDir::new().unwrap();
        let key = dir.path().join("key");
        let key = key.to_str().unwrap();
        ssh_keygen(&[kind, &["-q", "-N", "", "-C", "anna", "-f", key]].concat());
        fs::write(dir.path().join("a.wasm"), "component").unwrap();
        Self(dir)
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn sign(&self, key: &str, namespace: &str) -> Result<Signature, String> {
        let (key, file, signature) = (self.path(key), self.path("a.wasm"), self.path("a.wasm.sig"));
        let _ = fs::remove_file(&signature);
        let words = ["-Y", "sign", "-q", "-n", namespace, "-f"];
        ssh_keygen(&[&words[..], &[key.to_str().unwrap(), file.to_str().unwrap()]].concat());
        Signature::read(&fs::read_to_string(signature).unwrap(), b"component")
    }

    fn public_key(&self) -> String {
        fs::read_to_string(self.path("key.pub")).unwrap().trim_end().to_owned()
    }

    /// Whose signature it is, with this file of allowed signers.
    fn who(&self, text: &str, signature: &Signature) -> Result<String, String> {
        let path = self.path("allowed_signers");
        fs::write(&path, text).unwrap();
        let signers =
            AllowedSigners::read(&path).map_err(|error| format!("{error} {}", error.at))?;
        signers.who(signature, NOW).map(str::to_owned)
    }
}

/// Of the same bytes, by two keys.
pub(crate) fn two_signatures() -> (Signature, Signature) {
    let sign = || Desk::new(&["-t", "ed25519"]).sign("key", NAMESPACE).unwrap();
    (sign(), sign())
}

#[test]
fn every_kind_of_key_signs() {
    for kind in [
        &["-t", "ed25519"][..],
        &["-t", "ecdsa", "-b", "256"],
        &["-t", "ecdsa", "-b", "384"],
        &["-t", "ecdsa", "-b", "521"],
        &["-t", "rsa", "-b", "2048"],
    ] {
        let desk = Desk::new(kind);
        let signature = desk.sign("key", NAMESPACE).unwrap();
        let allowed = format!("anna@example.com {}\n", desk.public_key());
        assert_eq!(desk.who(&allowed, &signature).as_deref(), Ok("anna@example.com"), "{kind:?}");
        let text = fs::read_to_string(desk.path("a.wasm.sig")).unwrap();
        let why = Signature::read(&text, b"Component").unwrap_err();
        assert!(why.contains("isn't the file that was signed"), "{kind:?}: {why}");
    }
}

#[test]
fn what_was_signed_for_something_else_does_not_count() {
    let desk = Desk::new(&["-t", "ed25519"]);
    let why = desk.sign("key", "git").unwrap_err();
    assert!(why.contains("made for 'git'") && why.contains("-n quorate-plugin"), "{why}");
    let why = Signature::read("hello", b"").unwrap_err();
    assert!(why.contains("ssh-keygen -Y sign"), "{why}");
    let text = fs::read_to_string(desk.path("a.wasm.sig")).unwrap();
    assert!(Signature::read(&text[..text.len() / 2], b"component").is_err());
}

#[test]
fn a_certificate_is_told_from_a_key() {
    let desk = Desk::new(&["-t", "ed25519"]);
    let path = |name: &str| desk.path(name).to_str().unwrap().to_owned();
    ssh_keygen(&["-q", "-t", "ed25519", "-N", "", "-f", &path("ca")]);
    ssh_keygen(&["-q", "-s", &path("ca"), "-I", "anna", "-n", "anna", &path("key.pub")]);
    let why = desk.sign("key-cert.pub", NAMESPACE).unwrap_err();
    assert!(why.contains("made with a certificate"), "{why}");
}

#[test]
fn a_line_says_for_what_and_when_a_key_counts() {
    let desk = Desk::new(&["-t", "ed25519"]);
    let signature = desk.sign("key", NAMESPACE).unwrap();
    let who = |options: &str| {
        let text =
            format!("# Who signs plugins.\n\n\"*@example.com\" {options} {}\n", desk.public_key());
        desk.who(&text, &signature)
    };
    for options in [
        "",
        r#"namespaces="git,quorate-plugin""#,
        r#"Namespaces="quorate-*",valid-after="20260101",valid-before="20261231235959Z""#,
        r#"valid-before="202606150000Z""#,
    ] {
        assert_eq!(who(options).as_deref(), Ok("*@example.com"), "{options}");
    }
    for (options, what) in [
        (r#"namespaces="git""#, "may not sign for quorate-plugin"),
        (r#"namespaces="*,!quorate-plugin""#, "may not sign for quorate-plugin"),
        (r#"valid-after="20260616Z""#, "could not sign yet"),
        (r#"valid-before="20260614Z""#, "could not sign any more"),
        // Somewhere this is over.
        (r#"valid-before="202606150900""#, "could not sign any more"),
        (r#"valid-after="20260614200000""#, "could not sign yet"),
        ("cert-authority", "certificates aren't supported"),
    ] {
        let why = who(options).unwrap_err();
        assert!(why.contains(what) && why.contains("allowed_signers:3"), "{options}: {why}");
    }
    for options in [
        r#"valid-before="20261331Z""#,
        r#"valid-before="soon""#,
        r#"valid-after="20260101é""#,
        r#"namespaces="""#,
        r#"namespaces="git"#,
        "no-pty",
    ] {
        let why = who(options).unwrap_err();
        assert!(why.ends_with("allowed_signers:3"), "{options}: {why}");
    }
}

#[test]
fn an_unknown_signer_is_shown_by_the_key() {
    let (desk, other) = (Desk::new(&["-t", "ed25519"]), Desk::new(&["-t", "ed25519"]));
    let signature = desk.sign("key", NAMESPACE).unwrap();
    let why = desk.who(&format!("bob {}", other.public_key()), &signature).unwrap_err();
    assert!(why.contains(&format!("has no key {signature}")) && why.contains("SHA256:"), "{why}");
    // A second line of the same key may allow what the first one doesn't.
    let key = desk.public_key();
    let text = format!("anna valid-before=\"20200101Z\" {key}\nanna {key}\n");
    assert_eq!(desk.who(&text, &signature).as_deref(), Ok("anna"));
    assert!(AllowedSigners::read(Path::new("/nowhere/allowed_signers")).is_err());
    let nobody = Policies::default();
    assert!(nobody.signer(&signature, NOW).unwrap_err().contains("no policy names"));
}
