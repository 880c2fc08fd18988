//! What connections with TLS trust: the certificate authorities of this machine, since companies
//! have authorities of their own.
use rustls::{
    crypto::{CryptoProvider, ring},
    pki_types::CertificateDer,
};
use std::sync::Arc;
use ureq::tls::{Certificate, RootCerts, TlsConfig, TlsProvider};

/// For an agent of `ureq`.
///
/// # Errors
/// This machine trusts nobody.
pub fn of_this_machine() -> Result<TlsConfig, String> {
    let trusted = authorities()?;
    let trusted = trusted.iter().map(|known| Certificate::from_der(known).to_owned());
    Ok(TlsConfig::builder()
        .provider(TlsProvider::Rustls)
        .unversioned_rustls_crypto_provider(Arc::new(ciphers()))
        .root_certs(RootCerts::Specific(Arc::new(trusted.collect())))
        .build())
}

/// The certificates of the authorities.
///
/// # Errors
/// This machine trusts nobody.
pub fn authorities() -> Result<Vec<CertificateDer<'static>>, String> {
    let trusted = rustls_native_certs::load_native_certs().certs;
    if trusted.is_empty() {
        return Err("this machine trusts no certificate authority (/etc/ssl/certs)".into());
    }
    Ok(trusted)
}

/// Those of ring, which connections over SSH use as well.
#[expect(deprecated, reason = "nothing sent needs to be secret once there are quantum computers")]
pub fn ciphers() -> CryptoProvider {
    ring::default_provider()
}
