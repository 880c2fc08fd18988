//! Client encryption.
use std::error::Error;
use std::sync::Arc;

use rustls::crypto::{CryptoProvider, ring};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer};
use rustls::server::WebPkiClientVerifier;
use rustls::{RootCertStore, ServerConfig};
use tokio_rustls::TlsAcceptor;

use crate::sim_spec::CqlTls;

pub(super) fn acceptor(tls: &CqlTls) -> Result<TlsAcceptor, Box<dyn Error + Send + Sync>> {
    let ciphers = Arc::new(ciphers());
    let builder = ServerConfig::builder_with_provider(Arc::clone(&ciphers))
        .with_safe_default_protocol_versions()?;
    let builder = match &tls.client_ca {
        Some(authority) => {
            let mut roots = RootCertStore::empty();
            roots.add(CertificateDer::from(authority.as_slice()))?;
            let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), ciphers);
            builder.with_client_cert_verifier(verifier.build()?)
        }
        None => builder.with_no_client_auth(),
    };
    let chain = vec![CertificateDer::from(tls.certificate.clone())];
    let key = PrivateKeyDer::Pkcs8(PrivatePkcs8KeyDer::from(tls.key.clone()));
    Ok(TlsAcceptor::from(Arc::new(builder.with_single_cert(chain, key)?)))
}

#[expect(deprecated, reason = "a simulation keeps no secrets from quantum computers")]
fn ciphers() -> CryptoProvider {
    ring::default_provider()
}
