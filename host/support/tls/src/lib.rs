//! TLS settings that trust this machine's certificate authorities, since companies have their own.
mod any_name;

pub use any_name::AnyNameVerifier;

use rustls::{
    crypto::{CryptoProvider, ring},
    pki_types::CertificateDer,
};
use std::sync::Arc;
use ureq::tls::{Certificate, RootCerts, TlsConfig, TlsProvider};

/// Returns the TLS configuration for a `ureq` agent.
///
/// # Errors
/// This machine trusts no certificate authority.
pub fn system_tls_config() -> Result<TlsConfig, String> {
    let trusted = system_authorities()?;
    let trusted = trusted.iter().map(|known| Certificate::from_der(known).to_owned());
    Ok(TlsConfig::builder()
        .provider(TlsProvider::Rustls)
        .unversioned_rustls_crypto_provider(Arc::new(crypto_provider()))
        .root_certs(RootCerts::Specific(Arc::new(trusted.collect())))
        .build())
}

/// Returns the certificates of this machine's authorities.
///
/// # Errors
/// This machine trusts no certificate authority.
pub fn system_authorities() -> Result<Vec<CertificateDer<'static>>, String> {
    let trusted = rustls_native_certs::load_native_certs().certs;
    if trusted.is_empty() {
        return Err("no CA certificates found on this machine (/etc/ssl/certs): install the \
             ca-certificates package"
            .into());
    }
    Ok(trusted)
}

/// Returns the crypto provider of `ring`, which the SSH client uses as well.
#[expect(deprecated, reason = "nothing sent needs to be secret once there are quantum computers")]
pub fn crypto_provider() -> CryptoProvider {
    ring::default_provider()
}
