//! Client encryption.
use crate::dialer::ByteStream;
use quorate_tls::AnyNameVerifier;
use rustls::{
    CertificateError, ClientConfig, RootCertStore,
    client::{VerifierBuilderError, WebPkiServerVerifier, verify_server_name},
    pki_types::{CertificateDer, PrivateKeyDer, ServerName, pem::PemObject},
    server::ParsedCertificate,
};
use std::{
    io,
    path::{Path, PathBuf},
    sync::Arc,
};
use tokio_rustls::TlsConnector;

/// The PEM files of client encryption.
#[derive(Clone, Copy, Debug)]
pub struct TlsFiles<'a> {
    /// The authorities that sign the nodes' certificates; absent: those of this machine.
    pub authorities: Option<&'a Path>,
    /// The client's certificate and its key.
    pub identity: Option<(&'a Path, &'a Path)>,
}

/// The reason why the files give no TLS configuration.
#[derive(Debug, thiserror::Error)]
pub enum TlsSetupError {
    /// A file cannot be read.
    #[error("cannot read {name}: {1}", name = .0.display())]
    Unreadable(PathBuf, io::Error),
    /// A file has no bytes.
    #[error("{name} is empty", name = .0.display())]
    Empty(PathBuf),
    /// A file has the encoding of some Windows tools.
    #[error("{name} is UTF-16; save it as UTF-8", name = .0.display())]
    Utf16(PathBuf),
    /// A file has a binary certificate, as `keytool -exportcert` writes it.
    #[error(
        "{name} is a DER certificate; convert it to PEM with `openssl x509 -inform der -in {name}`",
        name = .0.display()
    )]
    Der(PathBuf),
    /// A file has no certificate.
    #[error(
        "{name} contains no PEM certificate; if it is a Java keystore, export it with \
         `keytool -list -rfc -keystore {name}`",
        name = .0.display()
    )]
    NoCertificate(PathBuf),
    /// A file has no key.
    #[error(
        "{name} contains no unencrypted PEM key; decrypt it with `openssl pkey -in {name}`",
        name = .0.display()
    )]
    NoKey(PathBuf),
    /// No authority is usable. The text is the prefix of the flags.
    #[error("--{0}-ca: {1}")]
    Authorities(&'static str, VerifierBuilderError),
    /// The key belongs to another certificate. The text is the prefix of the flags.
    #[error("--{0}-key does not match --{0}-cert: {1}")]
    KeyMismatch(&'static str, rustls::Error),
    /// This machine has no authorities or no ciphers.
    #[error("{0}")]
    System(String),
}

/// The reason why TLS with a node failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TlsError {
    /// The certificate has none of these names.
    #[error("the node's certificate is not valid for {}", .0.join(" or "))]
    WrongName(Vec<String>),
    /// The certificate is too old.
    #[error("the node's certificate has expired")]
    Expired,
    /// The certificate is too new.
    #[error("the node's certificate isn't valid yet")]
    NotValidYet,
    /// The certificate is from an unknown authority.
    #[error("the node's certificate is not signed by a trusted CA")]
    Untrusted,
    /// The certificate has another fault.
    #[error("the node's certificate is invalid: {0}")]
    Invalid(String),
    /// The port answered in another protocol.
    #[error("the port does not use TLS")]
    NotTls,
    /// The node ended the session, usually because it wants another client certificate.
    #[error("the port closed the TLS session: {0}")]
    Rejected(String),
    /// The stream ended, and TLS gave no reason.
    #[error("the port closed the connection during the TLS handshake")]
    Closed,
}

impl TlsError {
    /// Classifies an error of an encrypted stream. Under TLS 1.3, a node refuses a client's
    /// certificate only after the handshake.
    pub fn from_io(cause: &io::Error) -> Self {
        use CertificateError::{BadSignature, ExpiredContext, NotValidYetContext, UnknownIssuer};
        match cause.get_ref().and_then(|inner| inner.downcast_ref()) {
            Some(rustls::Error::InvalidCertificate(why)) => match why {
                ExpiredContext { .. } => Self::Expired,
                NotValidYetContext { .. } => Self::NotValidYet,
                UnknownIssuer | BadSignature => Self::Untrusted,
                other => Self::Invalid(other.to_string()),
            },
            Some(rustls::Error::InvalidMessage(_)) => Self::NotTls,
            Some(refusal) => Self::Rejected(refusal.to_string()),
            None => Self::Closed,
        }
    }
}

/// TLS configuration for streams to nodes.
#[derive(Clone)]
pub struct ClientTls {
    connector: TlsConnector,
    checks_names: bool,
}

impl ClientTls {
    /// Reads the files. With `checks_names`, a node's certificate must name the node. Errors name
    /// flags that begin with `flag_prefix`, such as `cql`.
    ///
    /// # Errors
    /// A file is unusable.
    pub fn new(
        files: TlsFiles<'_>,
        checks_names: bool,
        flag_prefix: &'static str,
    ) -> Result<Self, TlsSetupError> {
        let mut roots = RootCertStore::empty();
        let authorities = match files.authorities {
            Some(path) => read_certificates(path)?,
            None => quorate_tls::system_authorities().map_err(TlsSetupError::System)?,
        };
        roots.add_parsable_certificates(authorities);
        let ciphers = Arc::new(quorate_tls::crypto_provider());
        let chain = WebPkiServerVerifier::builder_with_provider(roots.into(), ciphers.clone());
        let chain =
            chain.build().map_err(|error| TlsSetupError::Authorities(flag_prefix, error))?;
        // A node has several names, which `wrap` tries before anything is sent.
        let config = ClientConfig::builder_with_provider(ciphers)
            .with_safe_default_protocol_versions()
            .map_err(|error| TlsSetupError::System(error.to_string()))?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(AnyNameVerifier(chain)));
        let config = match files.identity {
            None => config.with_no_client_auth(),
            Some((certificate, path)) => config
                .with_client_auth_cert(read_certificates(certificate)?, read_key(path)?)
                .map_err(|error| TlsSetupError::KeyMismatch(flag_prefix, error))?,
        };
        Ok(Self { connector: Arc::new(config).into(), checks_names })
    }

    /// Encrypts a stream to a node that has these names and addresses.
    ///
    /// # Errors
    /// The handshake fails, or the certificate names another node.
    pub async fn wrap(
        &self,
        stream: Box<dyn ByteStream>,
        names: &[String],
    ) -> Result<Box<dyn ByteStream>, TlsError> {
        let valid = names.iter().filter_map(|name| ServerName::try_from(name.clone()).ok());
        let valid: Vec<ServerName<'static>> = valid.collect();
        let unnamed = || TlsError::WrongName(names.to_vec());
        let first = valid.first().ok_or_else(unnamed)?.clone();
        let stream = self
            .connector
            .connect(first, stream)
            .await
            .map_err(|cause| TlsError::from_io(&cause))?;
        let presented = stream.get_ref().1.peer_certificates().and_then(<[_]>::first);
        let presented = presented.and_then(|presented| ParsedCertificate::try_from(presented).ok());
        let is_named =
            |certificate| valid.iter().any(|name| verify_server_name(&certificate, name).is_ok());
        if self.checks_names && !presented.is_some_and(is_named) {
            return Err(unnamed());
        }
        Ok(Box::new(stream))
    }
}

/// Reads a PEM file, without the byte order mark of some editors.
fn read_file(path: &Path) -> Result<Vec<u8>, TlsSetupError> {
    let mut bytes =
        std::fs::read(path).map_err(|error| TlsSetupError::Unreadable(path.into(), error))?;
    match bytes[..] {
        [] => return Err(TlsSetupError::Empty(path.into())),
        [0xff, 0xfe, ..] | [0xfe, 0xff, ..] => return Err(TlsSetupError::Utf16(path.into())),
        // Two nested sequences. In a key or a PKCS #12 store, a version number comes second.
        [0x30, 0x82, _, _, 0x30, 0x81 | 0x82, ..] => return Err(TlsSetupError::Der(path.into())),
        [0xef, 0xbb, 0xbf, ..] => drop(bytes.drain(..3)),
        _ => {}
    }
    Ok(bytes)
}

fn read_certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, TlsSetupError> {
    let read: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&read_file(path)?).collect();
    read.ok()
        .filter(|read| !read.is_empty())
        .ok_or_else(|| TlsSetupError::NoCertificate(path.into()))
}

/// Reads a private key. The parser's error is dropped, because it may quote the key.
fn read_key(path: &Path) -> Result<PrivateKeyDer<'static>, TlsSetupError> {
    PrivateKeyDer::from_pem_slice(&zeroize::Zeroizing::new(read_file(path)?))
        .map_err(|_| TlsSetupError::NoKey(path.into()))
}
