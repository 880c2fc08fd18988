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

#[cfg(test)]
mod tests {
    use super::*;
    use rustls::{ServerConfig, ServerConnection, StreamOwned, pki_types::PrivateKeyDer};
    use std::{
        io::{BufRead, BufReader, Write},
        net::TcpListener,
    };

    fn answer(listener: &TcpListener, tls: Arc<ServerConfig>) -> io::Result<()> {
        let stream = StreamOwned::new(ServerConnection::new(tls).unwrap(), listener.accept()?.0);
        let mut reader = BufReader::new(stream);
        while reader.read_line(&mut String::new())? > 2 {}
        reader.get_mut().write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\n{}")?;
        reader.get_mut().flush()
    }

    #[test]
    fn https_trusts_only_the_ca_file() {
        let [own, other] =
            [(); 2].map(|()| rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap());
        let key = PrivateKeyDer::Pkcs8(own.signing_key.serialize_der().into());
        let tls = ServerConfig::builder_with_provider(Arc::new(quorate_tls::crypto_provider()));
        let tls = tls.with_safe_default_protocol_versions().unwrap().with_no_client_auth();
        let tls = Arc::new(tls.with_single_cert(vec![own.cert.der().clone()], key).unwrap());
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("https://{}/", listener.local_addr().unwrap());
        let server = std::thread::spawn(move || [(); 2].map(|()| answer(&listener, tls.clone())));
        let get = |pem: &str, target: &str| -> Result<Vec<u8>, String> {
            let file = tempfile::NamedTempFile::new().unwrap();
            std::fs::write(&file, pem).unwrap();
            let transport = Transport::new(&Url::parse(&url).unwrap(), Some(file.path()))?;
            let request = hyper::Request::get(target).body(Vec::new()).unwrap();
            Ok(transport.call(request).map_err(|error| error.to_string())?.into_body())
        };
        assert_eq!(get(&own.cert.pem(), &url).unwrap(), b"{}");
        for (pem, target, cause) in [
            (other.cert.pem(), url.clone(), "invalid peer certificate"),
            (own.cert.pem(), url.replace("https", "http"), "must use https"),
            (own.signing_key.serialize_pem(), url.clone(), "expected a certificate"),
        ] {
            let error = get(&pem, &target).unwrap_err();
            assert!(error.contains(cause), "{error}");
        }
        assert!(matches!(server.join().unwrap(), [Ok(()), Err(_)]));
    }
}
