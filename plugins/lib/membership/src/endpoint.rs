//! Addresses as seed lists, nodetool and operators write them.
use core::{fmt, net::IpAddr};

/// A host with an optional port.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Endpoint {
    /// An IP address in its shortest form, or a host name in lower case.
    pub host: String,
    /// The port, if the text has one.
    pub port: Option<u16>,
}

impl Endpoint {
    /// Parses `HOST`, `HOST:PORT` or `[IPV6]:PORT`, also after Java's prefix `NAME/`.
    pub fn parse(text: &str) -> Self {
        let text = text.rsplit('/').next().unwrap_or(text).trim();
        let with_port = text
            .rsplit_once(':')
            .filter(|(host, _)| host.ends_with(']') || !host.contains(':'))
            .and_then(|(host, port)| Some((host, Some(port.parse().ok()?))));
        let (host, port) = with_port.unwrap_or((text, None));
        let host = host.trim_matches(['[', ']']);
        let ip = host.split('%').next().and_then(|it| it.parse::<IpAddr>().ok());
        let host = ip.map_or_else(|| host.to_ascii_lowercase(), |ip| ip.to_canonical().to_string());
        Self { host, port }
    }

    /// Returns `true` if the hosts are equal, and also the ports if both have one.
    pub fn matches(&self, other: &Self) -> bool {
        self.host == other.host && self.port.zip(other.port).is_none_or(|(a, b)| a == b)
    }

    /// Returns the IP address, or `None` for a host name.
    pub fn ip(&self) -> Option<IpAddr> {
        self.host.parse().ok()
    }

    /// Returns the host as Java prints it: an IPv6 address has all eight groups.
    pub fn java_host(&self) -> String {
        match self.ip() {
            Some(IpAddr::V6(ip)) => ip.segments().map(|group| format!("{group:x}")).join(":"),
            Some(IpAddr::V4(_)) | None => self.host.clone(),
        }
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.port {
            Some(port) if self.host.contains(':') => write!(f, "[{}]:{port}", self.host),
            Some(port) => write!(f, "{}:{port}", self.host),
            None => f.write_str(&self.host),
        }
    }
}

/// Returns `true` if two texts name the same endpoint. Host names are not resolved.
pub fn same(left: &str, right: &str) -> bool {
    Endpoint::parse(left).matches(&Endpoint::parse(right))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spellings_have_one_canonical_form() {
        for (text, canonical) in [
            ("db1/192.0.2.1:7000", "192.0.2.1:7000"),
            (" DB1.example:7001", "db1.example:7001"),
            ("/2001:DB8:0:0:0:0:0:7000", "2001:db8::7000"),
            ("[2001:db8:0::1]:7000", "[2001:db8::1]:7000"),
            ("[fe80::1%eth0]", "fe80::1"),
            ("db1:x", "db1:x"),
        ] {
            assert_eq!(Endpoint::parse(text).to_string(), canonical);
        }
        assert_eq!(Endpoint::parse("2001:db8::1").java_host(), "2001:db8:0:0:0:0:0:1");
        assert!(same("a:1", "a") && !same("a:1", "a:2") && !same("192.0.2.1", "192.0.2.10"));
    }
}
