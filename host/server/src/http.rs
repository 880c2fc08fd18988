//! HTTP/1.1 and TLS, with limits on what one client can take.
pub(crate) mod body;
pub(crate) mod cross_site;
pub(crate) mod listener;
pub(crate) mod proxies;
pub(crate) mod rate_limit;
pub(crate) mod reply;
pub(crate) mod tls;
mod write_timeout;
