//! Verifies components' signatures from `ssh-keygen -Y sign`.
use ssh_key::{Algorithm, Error, HashAlg, PublicKey, SshSig, public::KeyData};
use std::fmt;

/// The namespace that a signature must have, so that one made for another purpose is not accepted.
pub const SIGNATURE_NAMESPACE: &str = "quorate-plugin";

/// A signature that was verified against a component. A file of allowed signers identifies the
/// signer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Signature {
    pub(crate) key: PublicKey,
    text: String,
}

impl Signature {
    /// Parses the text of a `.sig` file, and verifies it against `bytes`.
    ///
    /// # Errors
    /// The text is no supported signature, or does not match.
    pub fn verify(text: &str, bytes: &[u8]) -> Result<Self, String> {
        let signature = SshSig::from_pem(text.trim_start())
            .map_err(|error| format!("it is not a signature from `ssh-keygen -Y sign`: {error}"))?;
        if matches!(signature.public_key(), KeyData::Certificate(_)) {
            return Err(
                "it was made with a certificate, which is not supported: sign with the key itself"
                    .into(),
            );
        }
        if signature.algorithm() == (Algorithm::Rsa { hash: None }) {
            return Err("it uses SHA-1, which is not secure: sign again".into());
        }
        let key = PublicKey::from(signature.public_key().clone());
        match key.verify(SIGNATURE_NAMESPACE, bytes, &signature) {
            Ok(()) => Ok(Self { key, text: text.to_owned() }),
            Err(Error::Namespace) => Err(format!(
                "it was made for the namespace '{}': sign with -n {SIGNATURE_NAMESPACE}",
                signature.namespace().escape_debug()
            )),
            Err(Error::AlgorithmUnsupported { .. }) => {
                Err(format!("the key type {} is not supported", key.algorithm()))
            }
            Err(_) => Err("it does not match: the plugin is not the file that was signed".into()),
        }
    }

    /// Returns the text of the `.sig` file.
    pub fn text(&self) -> &str {
        &self.text
    }
}

/// The fingerprint of the key, as ssh shows it.
impl fmt::Display for Signature {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.key.fingerprint(HashAlg::Sha256).fmt(f)
    }
}
