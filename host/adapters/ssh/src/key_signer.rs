//! Signs authentication requests, with a key file or through the agent.
use crate::{
    key_candidates::{AgentConnection, KeyCandidate, SigningSource},
    key_passphrases::Keyring,
    rsa_signature::sign_with_rsa,
    transport_fault::{describe_error, one_line},
};
use russh::{
    SendError,
    keys::{
        HashAlg, PrivateKey,
        agent::AgentIdentity,
        signature::Signer as _,
        ssh_encoding::Encode,
        ssh_key::{Signature, private::KeypairData},
    },
};
use std::future::Future;

/// The message that explains why nothing was signed.
#[derive(Debug)]
pub(crate) struct SignError(pub(crate) String);

impl From<SendError> for SignError {
    fn from(_: SendError) -> Self {
        Self(describe_error(&russh::Error::SendError))
    }
}

/// Signs with one key. russh calls it only after the server has accepted the key, so no passphrase
/// is requested in vain.
pub(crate) struct KeySigner<'a> {
    key: &'a KeyCandidate,
    agent: Option<&'a mut AgentConnection>,
    keyring: &'a Keyring,
    /// A passphrase was needed.
    pub(crate) prompted_passphrase: bool,
}

impl<'a> KeySigner<'a> {
    /// Creates a signer for `key`.
    pub(crate) fn new(
        key: &'a KeyCandidate,
        agent: Option<&'a mut AgentConnection>,
        keyring: &'a Keyring,
    ) -> Self {
        Self { key, agent, keyring, prompted_passphrase: false }
    }

    async fn sign(
        &mut self,
        identity: &AgentIdentity,
        hash: Option<HashAlg>,
        text: Vec<u8>,
    ) -> Result<Vec<u8>, SignError> {
        let plain = AgentIdentity::from(self.key.public.clone());
        let identity = match &self.key.signer {
            SigningSource::File(private) => return append_signature(private, hash, text),
            SigningSource::Locked(path) => {
                self.prompted_passphrase = true;
                let private = self.keyring.unlock(path).await.map_err(SignError)?;
                return append_signature(&private, hash, text);
            }
            // An agent knows nothing of a certificate that lies in a file.
            SigningSource::Agent => &plain,
            SigningSource::AgentCertificate => identity,
        };
        let Some(agent) = &mut self.agent else {
            return Err(SignError("the connection to the agent was lost".into()));
        };
        let signed = agent.sign_request(identity, hash, text).await;
        signed.map_err(|error| {
            SignError(format!(
                "the agent did not sign the login request: {}",
                one_line(&error.to_string())
            ))
        })
    }
}

impl russh::Signer for KeySigner<'_> {
    type Error = SignError;

    fn auth_sign(
        &mut self,
        key: &AgentIdentity,
        hash_alg: Option<HashAlg>,
        to_sign: Vec<u8>,
    ) -> impl Future<Output = Result<Vec<u8>, Self::Error>> + Send {
        self.sign(key, hash_alg, to_sign)
    }
}

/// Appends the signature of `text` to it, as a string of RFC 4251.
fn append_signature(
    key: &PrivateKey,
    hash: Option<HashAlg>,
    mut text: Vec<u8>,
) -> Result<Vec<u8>, SignError> {
    let signed: Result<Signature, _> = match key.key_data() {
        KeypairData::Rsa(pair) => sign_with_rsa(pair, hash, &text),
        pair => pair.try_sign(&text),
    };
    let encode = || {
        let mut blob = Vec::new();
        signed
            .map_err(|error| error.to_string())?
            .encode(&mut blob)
            .map_err(|error| error.to_string())?;
        blob.as_slice().encode(&mut text).map_err(|error| error.to_string())
    };
    encode().map_err(|error: String| {
        SignError(format!("cannot sign the login request: {}", one_line(&error)))
    })?;
    Ok(text)
}
