//! Sends the requests of `openidconnect`, within limits of time and size.
use super::config::{is_loopback, read_text};
use openidconnect::{HttpRequest, HttpResponse, SyncHttpClient, url::Url};
use std::{io, path::Path, sync::Arc, time::Duration};
use ureq::{
    Agent,
    tls::{PemItem, RootCerts, TlsConfig, TlsProvider, parse_pem},
};

const TIMEOUT: Duration = Duration::from_secs(10);
const MAX_ANSWER_BYTES: u64 = 1 << 20;

pub(super) struct Transport {
    agent: Agent,
    /// The provider is on loopback, and has no TLS.
    is_plain: bool,
}

fn tls_config(ca_file: &Path) -> Result<TlsConfig, String> {
    let pem = read_text(ca_file)?;
    let roots = Vec::from_iter(parse_pem(pem.as_bytes()).filter_map(|item| match item {
        Ok(PemItem::Certificate(certificate)) => Some(certificate),
        _ => None,
    }));
    if roots.is_empty() {
        return Err("ca-file: expected a certificate in PEM format".into());
    }
    Ok(TlsConfig::builder()
        .provider(TlsProvider::Rustls)
        .unversioned_rustls_crypto_provider(Arc::new(quorate_tls::crypto_provider()))
        .root_certs(RootCerts::Specific(Arc::new(roots)))
        .build())
}

impl Transport {
    pub(super) fn new(issuer: &Url, ca_file: Option<&Path>) -> Result<Self, String> {
        // A code works only once, so its request must not meet a connection that has gone stale.
        let mut config = Agent::config_builder()
            .timeout_global(Some(TIMEOUT))
            .max_idle_age(Duration::from_secs(2))
            .max_redirects(0)
            .http_status_as_error(false)
            .user_agent("quorate");
        if is_loopback(issuer.host_str()) {
            config = config.proxy(None);
        }
        let is_plain = issuer.scheme() == "http";
        if !is_plain {
            let tls = ca_file.map_or_else(quorate_tls::system_tls_config, tls_config)?;
            config = config.tls_config(tls);
        }
        Ok(Self { agent: config.build().into(), is_plain })
    }
}

impl SyncHttpClient for Transport {
    type Error = io::Error;

    fn call(&self, request: HttpRequest) -> io::Result<HttpResponse> {
        let uri = request.uri().clone();
        let is_allowed = match self.is_plain {
            true => uri.scheme_str() == Some("http") && is_loopback(uri.host()),
            false => uri.scheme_str() == Some("https"),
        };
        if !is_allowed {
            return Err(io::Error::other(format!("both the issuer and {uri} must use https")));
        }
        let failed = |error: ureq::Error| io::Error::other(format!("{uri}: {error}"));
        let answer = match request.body().is_empty() {
            true => self.agent.run(request.map(drop)),
            false => self.agent.run(request),
        };
        let (head, mut body) = answer.map_err(failed)?.into_parts();
        let bytes = body.with_config().limit(MAX_ANSWER_BYTES).read_to_vec().map_err(failed)?;
        Ok(HttpResponse::from_parts(head, bytes))
    }
}
