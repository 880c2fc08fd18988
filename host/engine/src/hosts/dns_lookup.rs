//! Resolves host names to IP addresses.
use crate::EngineError;
use quorate_ports::LoginTransport;
use std::{io, net::IpAddr};

/// Resolves a name through the SSH configuration and the system's resolver.
///
/// # Errors
/// As [`try_resolve_host`], or the name has no address.
pub(crate) async fn resolve_host(
    logins: &dyn LoginTransport,
    name: &str,
) -> Result<Vec<IpAddr>, EngineError> {
    try_resolve_host(logins, name).await?.map_err(|error| {
        EngineError::not_started(format!("cannot resolve {name}: {error}"))
            .hint("check the name, or use an address that `nodetool status` shows")
    })
}

/// Resolves a name that may have no address. The inner error does not distinguish that case from a
/// failed lookup.
///
/// # Errors
/// A directive of the SSH configuration applies to the name and is not supported.
pub(crate) async fn try_resolve_host(
    logins: &dyn LoginTransport,
    name: &str,
) -> Result<io::Result<Vec<IpAddr>>, EngineError> {
    let host = logins.host_name(name)?;
    if let Ok(ip) = host.parse() {
        return Ok(Ok(vec![ip]));
    }
    let found = tokio::net::lookup_host((host.as_str(), 0)).await;
    Ok(found.map(|found| found.map(|socket| socket.ip()).collect()))
}
