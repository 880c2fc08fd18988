//! Client encryption.
use crate::{
    ByteStream,
    error::{cql_error, sanitize},
};
use quorate_ports::{CqlError, CqlErrorKind};
use quorate_tls::AnyNameVerifier;
use rustls::{
    CertificateError, ClientConfig, RootCertStore,
    client::{WebPkiServerVerifier, verify_server_name},
    pki_types::{CertificateDer, PrivateKeyDer, ServerName, pem::PemObject},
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

/// TLS configuration for CQL streams.
#[derive(Clone)]
pub struct ClientTls {
    connector: TlsConnector,
    checks_names: bool,
}

impl ClientTls {
    /// Reads the files. With `checks_names`, a node's certificate must name the node.
    ///
    /// # Errors
    /// A message that names the unusable file and gives a hint.
    pub fn new(files: TlsFiles<'_>, checks_names: bool) -> Result<Self, String> {
        let mut roots = RootCertStore::empty();
        let authorities =
            files.authorities.map_or_else(quorate_tls::system_authorities, read_certificates)?;
        roots.add_parsable_certificates(authorities);
        let ciphers = Arc::new(quorate_tls::crypto_provider());
        let chain = WebPkiServerVerifier::builder_with_provider(roots.into(), ciphers.clone());
        let chain = chain.build().map_err(|error| format!("--cql-ca: {error}"))?;
        // A node has several names, which `wrap` tries before anything is sent.
        let config = ClientConfig::builder_with_provider(ciphers)
            .with_safe_default_protocol_versions()
            .map_err(|error| error.to_string())?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(AnyNameVerifier(chain)));
        let config = match files.identity {
            None => config.with_no_client_auth(),
            Some((certificate, path)) => config
                .with_client_auth_cert(read_certificates(certificate)?, read_key(path)?)
                .map_err(|error| format!("--cql-key does not match --cql-cert: {error}"))?,
        };
        Ok(Self { connector: Arc::new(config).into(), checks_names })
    }

    /// Encrypts a stream to a node that has these names and addresses.
    pub(crate) async fn wrap(
        &self,
        stream: Box<dyn ByteStream>,
        names: &[String],
    ) -> Result<Box<dyn ByteStream>, CqlError> {
        let valid = names.iter().filter_map(|name| ServerName::try_from(name.clone()).ok());
        let valid: Vec<ServerName<'static>> = valid.collect();
        let unnamed = || {
            let message = format!("the node's certificate is not valid for {}", names.join(" or "));
            cql_error(
                CqlErrorKind::Refused,
                message,
                "use --cql-verify ca to check only who signed it",
            )
        };
        let first = valid.first().ok_or_else(unnamed)?.clone();
        let stream = self.connector.connect(first, stream).await.map_err(handshake_error)?;
        let presented = stream.get_ref().1.peer_certificates().and_then(<[_]>::first);
        let presented = presented.and_then(|presented| ParsedCertificate::try_from(presented).ok());
        let is_named = |it| valid.iter().any(|name| verify_server_name(&it, name).is_ok());
        if self.checks_names && !presented.is_some_and(is_named) {
            return Err(unnamed());
        }
        Ok(Box::new(stream))
    }
}

fn handshake_error(cause: io::Error) -> CqlError {
    use CertificateError::{BadSignature, ExpiredContext, NotValidYetContext, UnknownIssuer};
    let plain = "if the node does not use client encryption, remove --cql-tls and --cql-ca, \
                 and set `ssl = false` in the cqlshrc if you use one";
    let (what, hint) = match cause.get_ref().and_then(|inner| inner.downcast_ref()) {
        Some(rustls::Error::InvalidCertificate(why)) => match why {
            ExpiredContext { .. } => ("has expired".into(), "renew the certificate"),
            NotValidYetContext { .. } => ("isn't valid yet".into(), "check this machine's clock"),
            UnknownIssuer | BadSignature => (
                "is not signed by a trusted CA".into(),
                "pass the CA certificate with --cql-ca FILE",
            ),
            other => (
                format!("is invalid: {}", sanitize(&other.to_string())),
                "use an X.509 version 3 certificate that is not a CA certificate",
            ),
        },
        Some(rustls::Error::InvalidMessage(_)) => {
            return cql_error(CqlErrorKind::Refused, "the CQL port does not use TLS", plain);
        }
        Some(_) => return crate::response_frame::stream_error(cause),
        None => {
            return cql_error(
                CqlErrorKind::Closed,
                "the CQL port closed the connection during the TLS handshake",
                plain,
            );
        }
    };
    cql_error(CqlErrorKind::Refused, format!("the node's certificate {what}"), hint)
}

fn read_certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, String> {
    let name = path.display();
    let bytes = std::fs::read(path).map_err(|error| format!("cannot read {name}: {error}"))?;
    let read: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&bytes).collect();
    read.ok().filter(|read| !read.is_empty()).ok_or_else(|| {
        format!(
            "{name} contains no PEM certificate; if it is a Java keystore, export it with \
             `keytool -list -rfc -keystore {name}`"
        )
    })
}

/// Reads a private key. The parser's error is dropped, because it may quote the key.
fn read_key(path: &Path) -> Result<PrivateKeyDer<'static>, String> {
    let name = path.display();
    let bytes = std::fs::read(path).map_err(|error| format!("cannot read {name}: {error}"))?;
    PrivateKeyDer::from_pem_slice(&zeroize::Zeroizing::new(bytes)).map_err(|_| {
        format!("{name} contains no unencrypted PEM key; decrypt it with `openssl pkey -in {name}`")
    })
}
