//! What is asked over http, and which addresses are.
use crate::{
    Access, Digest, Error, Reference,
    digest::{self, Unread},
    reference::is_here,
};
use std::time::Duration;
use ureq::{
    Agent, Body,
    http::{Response, Uri},
};

/// How long any answer may take as a whole: 64 MiB at 37 kB/s.
const LONGEST_ANSWER: Duration = Duration::from_secs(30 * 60);

/// Asks a registry, and whom it names.
pub(crate) struct Http<'a> {
    /// What it is all about.
    pub(crate) reference: &'a Reference,
    pub(crate) access: &'a Access,
    pub(crate) agent: Agent,
    /// Whether the registry is reached by plain http.
    is_plain: bool,
    /// Why nothing can be asked over https.
    untrusting: Option<String>,
}

impl<'a> Http<'a> {
    /// `patience` is for answers; who can't be reached is given up earlier.
    pub(crate) fn new(
        reference: &'a Reference,
        access: &'a Access,
        patience: Duration,
    ) -> Result<Self, Error> {
        let is_local = is_here(&reference.host);
        let is_plain = is_local || access.plain_http;
        let mut config = Agent::config_builder()
            .timeout_resolve(Some(access.patience))
            .timeout_connect(Some(access.patience))
            .timeout_recv_response(Some(patience))
            .timeout_per_read(Some(patience))
            .timeout_per_write(Some(access.patience))
            .timeout_global(Some(LONGEST_ANSWER))
            .max_redirects(0)
            .http_status_as_error(false)
            .user_agent("quorate");
        if is_local {
            // To a proxy, this machine would be another one.
            config = config.proxy(None);
        }
        // Also for plain http, which may lead to an address that is secure.
        let tls = quorate_tls::of_this_machine();
        let untrusting = tls.as_ref().err().cloned();
        if let Ok(tls) = tls {
            config = config.tls_config(tls);
        }
        if let Some(why) = untrusting.as_ref().filter(|_| !is_plain) {
            return Err(Error::new(why));
        }
        let agent = config.build().into();
        Ok(Self { reference, access, agent, is_plain, untrusting })
    }

    /// An address within the repository, such as `manifests/1.0.0`.
    pub(crate) fn url(&self, path: &str) -> Result<Uri, Error> {
        let scheme = if self.is_plain { "http" } else { "https" };
        let (host, repository) = (self.reference.api_host(), &self.reference.repository);
        let url = format!("{scheme}://{host}/v2/{repository}/{path}");
        url.parse().map_err(|error| Error::new(format!("{}: {error}", self.reference)))
    }

    /// An address that the registry named, if it may be asked. `how` says what the registry does
    /// with it.
    pub(crate) fn allowed(&self, url: &str, how: &str) -> Result<Uri, Error> {
        let url: Uri = url.parse().map_err(|_| {
            self.error(&format!("the registry {how} an address that can't be read"))
        })?;
        let host = url.host().unwrap_or_default();
        let is_secure = url.scheme_str() == Some("https");
        let may_be_plain = self.is_plain
            && url.scheme_str() == Some("http")
            && (is_here(host) || self.access.plain_http);
        // A name and a password in an address are never meant.
        let is_clean = url.authority().is_some_and(|authority| !authority.as_str().contains('@'));
        if let Some(why) = self.untrusting.as_ref().filter(|_| is_secure) {
            return Err(self.error(why));
        }
        if is_clean && (is_secure || may_be_plain) {
            return Ok(url);
        }
        let scheme = url.scheme_str().unwrap_or_default();
        Err(self.error(&format!("the registry {how} {scheme}://{host}, which isn't secure")))
    }

    /// All of an answer, and its digest.
    pub(crate) fn body(
        &self,
        answer: Response<Body>,
        most: u64,
    ) -> Result<(Vec<u8>, Digest), Error> {
        digest::read(answer.into_body().into_reader(), most).map_err(|unread| match unread {
            Unread::Longer => {
                self.error(&format!("more than {most} bytes came, which is too much"))
            }
            Unread::Broken(error) => self.error(&format!(
                "it broke off in the middle: {}",
                self.in_words(&ureq::Error::from(error))
            )),
        })
    }

    /// An error about the reference.
    pub(crate) fn error(&self, why: &str) -> Error {
        Error::new(format!("{}: {why}", self.reference))
    }

    /// Why a request failed. Some errors repeat the address, which may hold a signature.
    pub(crate) fn in_words(&self, error: &ureq::Error) -> String {
        match error {
            ureq::Error::Timeout(ureq::Timeout::Global) => {
                format!("it took more than {} min", LONGEST_ANSWER.as_secs() / 60)
            }
            ureq::Error::Timeout(_) => "there was no answer in time".into(),
            ureq::Error::Io(error) => error.to_string(),
            ureq::Error::Rustls(error) => error.to_string(),
            ureq::Error::HostNotFound => "its name has no address".into(),
            ureq::Error::ConnectionFailed => "no connection".into(),
            ureq::Error::Protocol(_) => "its answer isn't HTTP".into(),
            ureq::Error::InvalidProxyUrl | ureq::Error::ConnectProxyFailed(_) => {
                "the proxy that the environment names can't be used".into()
            }
            _ => "the address, or its answer, can't be used".into(),
        }
    }
}
