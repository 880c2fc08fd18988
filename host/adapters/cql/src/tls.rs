//! Client encryption.
use crate::{
    Stream,
    error::{error, shown},
};
use quorate_ports::{CqlError, CqlFault};
use rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme,
    client::{
        WebPkiServerVerifier,
        danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
        verify_server_name,
    },
    pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime, pem::PemObject},
    server::ParsedCertificate,
};
use std::{io, path::Path, sync::Arc};
use tokio_rustls::TlsConnector;

/// The PEM files of client encryption.
#[derive(Clone, Copy, Debug)]
pub struct TlsFiles<'a> {
    /// The authorities that sign the nodes' certificates; absent: those of this machine.
    pub authorities: Option<&'a Path>,
    /// The client's certificate and its key.
    pub identity: Option<(&'a Path, &'a Path)>,
}

/// How streams are encrypted.
pub struct Tls {
    connector: TlsConnector,
    checks_names: bool,
}

impl Tls {
    /// Reads the files. `checks_names`: a node's certificate has to name the node.
    ///
    /// # Errors
    /// In words: which file can't be used, and what helps.
    pub fn new(files: TlsFiles<'_>, checks_names: bool) -> Result<Self, String> {
        let mut roots = RootCertStore::empty();
        let authorities = files.authorities.map_or_else(quorate_tls::authorities, certificates)?;
        roots.add_parsable_certificates(authorities);
        let ciphers = Arc::new(quorate_tls::ciphers());
        let chain = WebPkiServerVerifier::builder_with_provider(roots.into(), ciphers.clone());
        let chain = chain.build().map_err(|error| format!("--cql-ca: {error}"))?;
        let config = ClientConfig::builder_with_provider(ciphers)
            .with_safe_default_protocol_versions()
            .map_err(|error| error.to_string())?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(AnyName(chain)));
        let config = match files.identity {
            None => config.with_no_client_auth(),
            Some((certificate, path)) => config
                .with_client_auth_cert(certificates(certificate)?, key(path)?)
                .map_err(|error| format!("--cql-key doesn't fit --cql-cert: {error}"))?,
        };
        Ok(Self { connector: Arc::new(config).into(), checks_names })
    }

    /// Encrypts a stream to a node that has these names and addresses.
    pub(crate) async fn wrap(
        &self,
        stream: Box<dyn Stream>,
        names: &[String],
    ) -> Result<Box<dyn Stream>, CqlError> {
        let valid = names.iter().filter_map(|name| ServerName::try_from(name.clone()).ok());
        let valid: Vec<ServerName<'static>> = valid.collect();
        let unnamed = || {
            let message = format!("the node's certificate doesn't name {}", names.join(" or "));
            error(CqlFault::Refused, message, "--cql-verify ca checks only who signed it")
        };
        let first = valid.first().ok_or_else(unnamed)?.clone();
        let stream = self.connector.connect(first, stream).await.map_err(refused)?;
        let shown = stream.get_ref().1.peer_certificates().and_then(<[_]>::first);
        let shown = shown.and_then(|shown| ParsedCertificate::try_from(shown).ok());
        let is_named = |it| valid.iter().any(|name| verify_server_name(&it, name).is_ok());
        if self.checks_names && !shown.is_some_and(is_named) {
            return Err(unnamed());
        }
        Ok(Box::new(stream))
    }
}

fn refused(cause: io::Error) -> CqlError {
    use CertificateError::{BadSignature, ExpiredContext, NotValidYetContext, UnknownIssuer};
    let plain = "a port without client encryption needs no --cql-tls and no --cql-ca";
    let (what, hint) = match cause.get_ref().and_then(|inner| inner.downcast_ref()) {
        Some(rustls::Error::InvalidCertificate(why)) => match why {
            ExpiredContext { .. } => ("has expired".into(), "renew the certificate"),
            NotValidYetContext { .. } => {
                ("isn't valid yet".into(), "is this machine's clock right?")
            }
            UnknownIssuer | BadSignature => {
                ("is signed by nobody who is trusted".into(), "--cql-ca names the authority")
            }
            other => (
                format!("is refused: {}", shown(&other.to_string())),
                "it has to be of X.509 version 3, and no authority's own",
            ),
        },
        Some(rustls::Error::InvalidMessage(_)) => {
            return error(CqlFault::Refused, "the CQL port speaks no TLS", plain);
        }
        Some(_) => return crate::frame::broken(cause),
        None => return error(CqlFault::Closed, "the CQL port closed in the TLS handshake", plain),
    };
    error(CqlFault::Refused, format!("the node's certificate {what}"), hint)
}

fn certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, String> {
    let name = path.display();
    let bytes = std::fs::read(path).map_err(|error| format!("{name}: {error}"))?;
    let read: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&bytes).collect();
    read.ok().filter(|read| !read.is_empty()).ok_or_else(|| {
        format!(
            "{name} holds no certificate in PEM; `keytool -list -rfc -keystore {name}` prints \
             those of a Java keystore"
        )
    })
}

/// The parser's own error isn't told: it may quote the key.
fn key(path: &Path) -> Result<PrivateKeyDer<'static>, String> {
    let name = path.display();
    let bytes = std::fs::read(path).map_err(|error| format!("{name}: {error}"))?;
    PrivateKeyDer::from_pem_slice(&zeroize::Zeroizing::new(bytes)).map_err(|_| {
        format!("{name} holds no unencrypted key in PEM; `openssl pkey -in {name}` decrypts one")
    })
}

/// Checks everything but the name. A node has several names, which [`Tls::wrap`] tries before
/// anything is sent.
#[derive(Debug)]
struct AnyName(Arc<WebPkiServerVerifier>);

impl ServerCertVerifier for AnyName {
    fn verify_server_cert(
        &self,
        own: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        use CertificateError::{NotValidForName, NotValidForNameContext};
        // rustls looks at the name last.
        match self.0.verify_server_cert(own, chain, name, ocsp, now) {
            Err(rustls::Error::InvalidCertificate(
                NotValidForName | NotValidForNameContext { .. },
            )) => Ok(ServerCertVerified::assertion()),
            verdict => verdict,
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        own: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.0.verify_tls12_signature(message, own, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        own: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.0.verify_tls13_signature(message, own, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_verify_schemes()
    }
}
