//! Builds the TLS settings of a database's URL.
use super::url::TlsOptions;
use quorate_tls::AnyNameVerifier;
use rustls::{
    ClientConfig, RootCertStore,
    client::{WebPkiServerVerifier, danger::ServerCertVerifier},
    pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject},
};
use std::{path::Path, sync::Arc};

/// Reads a PEM file, without the byte order mark of some editors.
fn read_pem(key: &str, path: &Path) -> Result<Vec<u8>, String> {
    let bytes = std::fs::read(path);
    let bytes = bytes.map_err(|error| format!("{key}: cannot read {}: {error}", path.display()))?;
    Ok(bytes.strip_prefix(b"\xef\xbb\xbf").map(<[u8]>::to_vec).unwrap_or(bytes))
}

fn read_certificates(key: &str, path: &Path) -> Result<Vec<CertificateDer<'static>>, String> {
    let found: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&read_pem(key, path)?).collect();
    let found = found.ok().filter(|all| !all.is_empty());
    found.ok_or_else(|| format!("{key}: {} has no certificate in PEM format", path.display()))
}

fn verifier(options: &TlsOptions) -> Result<Arc<dyn ServerCertVerifier>, String> {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(match &options.root_certificates {
        Some(path) => read_certificates("sslrootcert", path)?,
        None => quorate_tls::system_authorities()?,
    });
    let provider = Arc::new(quorate_tls::crypto_provider());
    let full = WebPkiServerVerifier::builder_with_provider(roots.into(), provider).build();
    let full = full.map_err(|error| format!("sslrootcert: {error}"))?;
    Ok(if options.checks_name { full } else { Arc::new(AnyNameVerifier(full)) })
}

/// Returns the settings. Without options, TLS is off, and the settings trust nobody.
pub(super) fn client_config(options: &Option<TlsOptions>) -> Result<ClientConfig, String> {
    let builder = ClientConfig::builder_with_provider(Arc::new(quorate_tls::crypto_provider()));
    let builder = builder.with_safe_default_protocol_versions().map_err(|it| it.to_string())?;
    let Some(options) = options else {
        return Ok(builder.with_root_certificates(RootCertStore::empty()).with_no_client_auth());
    };
    let builder = builder.dangerous().with_custom_certificate_verifier(verifier(options)?);
    let Some((certificate, key)) = &options.identity else {
        return Ok(builder.with_no_client_auth());
    };
    // The parser's error may quote the file.
    let private_key = PrivateKeyDer::from_pem_slice(&read_pem("sslkey", key)?)
        .map_err(|_| format!("sslkey: {} has no unencrypted key in PEM format", key.display()))?;
    builder
        .with_client_auth_cert(read_certificates("sslcert", certificate)?, private_key)
        .map_err(|error| format!("sslkey does not belong to sslcert: {error}"))
}
