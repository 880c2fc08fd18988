//! The HTTP client for registries: timeouts, TLS, and the rules for which addresses may be
//! requested.
use crate::{
    OciDigest, OciReference, RegistryAccess, RegistryError,
    digest::{self, ReadError},
    reference::is_loopback,
};
use std::time::Duration;
use ureq::{
    Agent, Body,
    http::{Response, Uri},
};

/// The time limit of a whole response: 64 MiB at 37 kB/s.
const MAX_RESPONSE_TIME: Duration = Duration::from_secs(30 * 60);

/// The HTTP client for one registry and the addresses that it names.
pub(crate) struct HttpClient<'a> {
    /// The reference that is fetched or pushed.
    pub(crate) reference: &'a OciReference,
    pub(crate) access: &'a RegistryAccess,
    pub(crate) agent: Agent,
    /// Whether the registry is reached by plain http.
    is_plain_http: bool,
    /// The reason why https is unavailable, if it is.
    tls_error: Option<String>,
}

impl<'a> HttpClient<'a> {
    /// Creates the client. `response_timeout` applies to responses; connecting uses the timeout of
    /// `access`.
    pub(crate) fn new(
        reference: &'a OciReference,
        access: &'a RegistryAccess,
        response_timeout: Duration,
    ) -> Result<Self, RegistryError> {
        let is_local = is_loopback(&reference.host);
        let is_plain_http = is_local || access.plain_http;
        let mut config = Agent::config_builder()
            .timeout_resolve(Some(access.timeout))
            .timeout_connect(Some(access.timeout))
            .timeout_recv_response(Some(response_timeout))
            .timeout_per_read(Some(response_timeout))
            .timeout_per_write(Some(access.timeout))
            .timeout_global(Some(MAX_RESPONSE_TIME))
            .max_redirects(0)
            .http_status_as_error(false)
            .user_agent("quorate");
        if is_local {
            // For a proxy, `localhost` would mean another machine.
            config = config.proxy(None);
        }
        // Needed for plain http too, which may redirect to https.
        let tls = quorate_tls::system_tls_config();
        let tls_error = tls.as_ref().err().cloned();
        if let Ok(tls) = tls {
            config = config.tls_config(tls);
        }
        if let Some(why) = tls_error.as_ref().filter(|_| !is_plain_http) {
            return Err(RegistryError::new(why));
        }
        let agent = config.build().into();
        Ok(Self { reference, access, agent, is_plain_http, tls_error })
    }

    /// Builds an address within the repository from a path such as `manifests/1.0.0`.
    pub(crate) fn url(&self, path: &str) -> Result<Uri, RegistryError> {
        let scheme = if self.is_plain_http { "http" } else { "https" };
        let (host, repository) = (self.reference.api_host(), &self.reference.repository);
        let url = format!("{scheme}://{host}/v2/{repository}/{path}");
        url.parse().map_err(|error| RegistryError::new(format!("{}: {error}", self.reference)))
    }

    /// Parses an address that the registry named, and refuses it if it is insecure. `verb` says in
    /// errors what the registry does with it.
    pub(crate) fn check_url(&self, url: &str, verb: &str) -> Result<Uri, RegistryError> {
        let url: Uri = url
            .parse()
            .map_err(|_| self.error(&format!("the registry {verb} an invalid address")))?;
        let host = url.host().unwrap_or_default();
        let is_secure = url.scheme_str() == Some("https");
        let may_be_plain = self.is_plain_http
            && url.scheme_str() == Some("http")
            && (is_loopback(host) || self.access.plain_http);
        // Credentials in an address are never legitimate.
        let is_clean = url.authority().is_some_and(|authority| !authority.as_str().contains('@'));
        if let Some(why) = self.tls_error.as_ref().filter(|_| is_secure) {
            return Err(self.error(why));
        }
        if is_clean && (is_secure || may_be_plain) {
            return Ok(url);
        }
        let scheme = url.scheme_str().unwrap_or_default();
        Err(self.error(&format!("the registry {verb} {scheme}://{host}, which is not secure")))
    }

    /// Reads a response's whole body, and returns it with its digest.
    pub(crate) fn read_body(
        &self,
        response: Response<Body>,
        max_bytes: u64,
    ) -> Result<(Vec<u8>, OciDigest), RegistryError> {
        digest::read_and_hash(response.into_body().into_reader(), max_bytes).map_err(|unread| {
            match unread {
                ReadError::TooLong => {
                    self.error(&format!("the response is too large: more than {max_bytes} bytes"))
                }
                ReadError::Io(error) => self.error(&format!(
                    "the download was interrupted: {}",
                    self.describe_error(&ureq::Error::from(error))
                )),
            }
        })
    }

    /// Builds an error about the reference.
    pub(crate) fn error(&self, why: &str) -> RegistryError {
        RegistryError::new(format!("{}: {why}", self.reference))
    }

    /// Describes a failed request. Some of ureq's errors quote the address, which may hold a
    /// signature.
    pub(crate) fn describe_error(&self, error: &ureq::Error) -> String {
        match error {
            ureq::Error::Timeout(ureq::Timeout::Global) => {
                format!("the request took more than {} min", MAX_RESPONSE_TIME.as_secs() / 60)
            }
            ureq::Error::Timeout(_) => "the request timed out".into(),
            ureq::Error::Io(error) => error.to_string(),
            ureq::Error::Rustls(error) => error.to_string(),
            ureq::Error::HostNotFound => "cannot resolve the host name".into(),
            ureq::Error::ConnectionFailed => "cannot connect".into(),
            ureq::Error::Protocol(_) => "the response is not valid HTTP".into(),
            ureq::Error::InvalidProxyUrl | ureq::Error::ConnectProxyFailed(_) => {
                "cannot use the proxy that is set in HTTPS_PROXY, HTTP_PROXY or ALL_PROXY".into()
            }
            _ => "invalid address or response".into(),
        }
    }
}
