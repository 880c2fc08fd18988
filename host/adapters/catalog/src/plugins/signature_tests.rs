//! Tests of signatures from the real ssh-keygen against files of allowed signers.
use crate::plugins::{
    PluginPolicies, SIGNATURE_NAMESPACE, Signature, allowed_signers::AllowedSigners,
};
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
struct SigningDir(TempDir);

impl SigningDir {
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
        Signature::verify(&fs::read_to_string(signature).unwrap(), b"component")
    }

    fn public_key(&self) -> String {
        fs::read_to_string(self.path("key.pub")).unwrap().trim_end().to_owned()
    }

    /// Finds the signer, with `text` as the file of allowed signers.
    fn find_signer(&self, text: &str, signature: &Signature) -> Result<String, String> {
        let path = self.path("allowed_signers");
        fs::write(&path, text).unwrap();
        let signers =
            AllowedSigners::read(&path).map_err(|error| format!("{error} {}", error.at))?;
        signers.find_signer(signature, NOW).map(str::to_owned)
    }
}

/// Signs the same bytes with two keys.
pub(crate) fn two_signatures() -> (Signature, Signature) {
    let sign = || SigningDir::new(&["-t", "ed25519"]).sign("key", SIGNATURE_NAMESPACE).unwrap();
    (sign(), sign())
}

#[test]
fn verifies_every_key_type() {
    for kind in [
        &["-t", "ed25519"][..],
        &["-t", "ecdsa", "-b", "256"],
        &["-t", "ecdsa", "-b", "384"],
        &["-t", "ecdsa", "-b", "521"],
        &["-t", "rsa", "-b", "2048"],
    ] {
        let signing = SigningDir::new(kind);
        let signature = signing.sign("key", SIGNATURE_NAMESPACE).unwrap();
        let allowed = format!("anna@example.com {}\n", signing.public_key());
        assert_eq!(
            signing.find_signer(&allowed, &signature).as_deref(),
            Ok("anna@example.com"),
            "{kind:?}"
        );
        let text = fs::read_to_string(signing.path("a.wasm.sig")).unwrap();
        let why = Signature::verify(&text, b"Component").unwrap_err();
        assert!(why.contains("is not the file that was signed"), "{kind:?}: {why}");
    }
}

#[test]
fn rejects_other_namespace_and_malformed_signature() {
    let signing = SigningDir::new(&["-t", "ed25519"]);
    let why = signing.sign("key", "git").unwrap_err();
    assert!(why.contains("namespace 'git'") && why.contains("-n quorate-plugin"), "{why}");
    let why = Signature::verify("hello", b"").unwrap_err();
    assert!(why.contains("ssh-keygen -Y sign"), "{why}");
    let text = fs::read_to_string(signing.path("a.wasm.sig")).unwrap();
    assert!(Signature::verify(&text[..text.len() / 2], b"component").is_err());
}

#[test]
fn rejects_signature_made_with_certificate() {
    let signing = SigningDir::new(&["-t", "ed25519"]);
    let path = |name: &str| signing.path(name).to_str().unwrap().to_owned();
    ssh_keygen(&["-q", "-t", "ed25519", "-N", "", "-f", &path("ca")]);
    ssh_keygen(&["-q", "-s", &path("ca"), "-I", "anna", "-n", "anna", &path("key.pub")]);
    let why = signing.sign("key-cert.pub", SIGNATURE_NAMESPACE).unwrap_err();
    assert!(why.contains("made with a certificate"), "{why}");
}

#[test]
fn signer_options_limit_namespace_and_validity() {
    let signing = SigningDir::new(&["-t", "ed25519"]);
    let signature = signing.sign("key", SIGNATURE_NAMESPACE).unwrap();
    let signer_with = |options: &str| {
        let text = format!(
            "# Who signs plugins.\n\n\"*@example.com\" {options} {}\n",
            signing.public_key()
        );
        signing.find_signer(&text, &signature)
    };
    for options in [
        "",
        r#"namespaces="git,quorate-plugin""#,
        r#"Namespaces="quorate-*",valid-after="20260101",valid-before="20261231235959Z""#,
        r#"valid-before="202606150000Z""#,
    ] {
        assert_eq!(signer_with(options).as_deref(), Ok("*@example.com"), "{options}");
    }
    for (options, what) in [
        (r#"namespaces="git""#, "may not sign for quorate-plugin"),
        (r#"namespaces="*,!quorate-plugin""#, "may not sign for quorate-plugin"),
        (r#"valid-after="20260616Z""#, "not valid yet"),
        (r#"valid-before="20260614Z""#, "had expired"),
        // In some time zone this has passed.
        (r#"valid-before="202606150900""#, "had expired"),
        (r#"valid-after="20260614200000""#, "not valid yet"),
        ("cert-authority", "certificates are not supported"),
    ] {
        let why = signer_with(options).unwrap_err();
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
        let why = signer_with(options).unwrap_err();
        assert!(why.ends_with("allowed_signers:3"), "{options}: {why}");
    }
}

#[test]
fn unknown_signer_is_named_by_fingerprint() {
    let (signing, other) =
        (SigningDir::new(&["-t", "ed25519"]), SigningDir::new(&["-t", "ed25519"]));
    let signature = signing.sign("key", SIGNATURE_NAMESPACE).unwrap();
    let why = signing.find_signer(&format!("bob {}", other.public_key()), &signature).unwrap_err();
    assert!(
        why.contains(&format!("{signature} is not listed")) && why.contains("SHA256:"),
        "{why}"
    );
    // A second line of the same key may allow what the first one doesn't.
    let key = signing.public_key();
    let text = format!("anna valid-before=\"20200101Z\" {key}\nanna {key}\n");
    assert_eq!(signing.find_signer(&text, &signature).as_deref(), Ok("anna"));
    assert!(AllowedSigners::read(Path::new("/nowhere/allowed_signers")).is_err());
    let nobody = PluginPolicies::default();
    assert!(nobody.find_signer(&signature, NOW).unwrap_err().contains("no policy sets"));
}
