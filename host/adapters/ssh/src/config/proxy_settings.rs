//! The values of `ProxyJump` and `ProxyCommand`, for hosts that are not reached directly.
use std::fmt;

/// Limit for the name of a host or user: DNS allows 253 bytes, Linux 255. If a jump host is named
/// by tokens (`%h.%r`) that its own configuration expands again, names would multiply in length
/// with each hop.
const MAX_NAME_BYTES: usize = 255;

/// How the connection to a host is made.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Proxy {
    /// Directly.
    None,
    /// Through these hosts, the first one first.
    JumpHost(Vec<JumpHost>),
    /// Through a command's standard input and output; its tokens are expanded.
    Command(String),
}

/// A jump host, as it was given.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct JumpHost {
    /// Its user, if one was named.
    pub(crate) user: Option<String>,
    /// Its name, as `ssh` would be given it: the configuration may say more of it.
    pub(crate) host: String,
    /// Its port, if one was named.
    pub(crate) port: Option<u16>,
}

impl fmt::Display for JumpHost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(user) = &self.user {
            write!(f, "{user}@")?;
        }
        match self.port {
            Some(port) if self.host.contains(':') => write!(f, "[{}]:{port}", self.host),
            Some(port) => write!(f, "{}:{port}", self.host),
            None => f.write_str(&self.host),
        }
    }
}

/// Parses the value of `ProxyJump`: `none`, or hosts as `[user@]host[:port]` or `ssh://…`,
/// separated by commas.
///
/// # Errors
/// A message that names the invalid host.
pub(crate) fn parse_jump_hosts(text: &str) -> Result<Vec<JumpHost>, String> {
    if text.eq_ignore_ascii_case("none") {
        return Ok(Vec::new());
    }
    text.split(',').map(|given| parse_jump_host(given.trim())).collect()
}

fn parse_jump_host(given: &str) -> Result<JumpHost, String> {
    let wrong = || format!("invalid jump host {given:?}: expected [user@]host[:port]");
    let bare = given.strip_prefix("ssh://").map_or(given, |uri| uri.trim_end_matches('/'));
    let (user, address) = match bare.rsplit_once('@') {
        Some((user, address)) => (Some(user.to_owned()), address),
        None => (None, bare),
    };
    let (host, port) = match address.strip_prefix('[') {
        Some(rest) => {
            let (host, after) = rest.split_once(']').ok_or_else(wrong)?;
            (
                host,
                if after.is_empty() {
                    None
                } else {
                    after.strip_prefix(':').map(Some).ok_or_else(wrong)?
                },
            )
        }
        // More than one colon and no brackets: an IPv6 address without a port.
        None => match address.split_once(':') {
            Some((host, port)) if !port.contains(':') => (host, Some(port)),
            _ => (address, None),
        },
    };
    let port = match port {
        Some(port) => Some(port.parse().ok().filter(|port| *port != 0).ok_or_else(wrong)?),
        None => None,
    };
    let odd =
        |text: &str| text.is_empty() || text.starts_with('-') || text.contains(char::is_whitespace);
    if let Some(name) =
        [Some(host), user.as_deref()].into_iter().flatten().find(|name| name.len() > MAX_NAME_BYTES)
    {
        let begin: String = name.chars().take(40).collect();
        return Err(format!(
            "the jump host or user name {begin:?}… is too long ({} bytes, limit {MAX_NAME_BYTES})",
            name.len()
        ));
    }
    if odd(host) || user.as_deref().is_some_and(odd) {
        return Err(wrong());
    }
    Ok(JumpHost { user, host: host.to_owned(), port })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn one(text: &str) -> (Option<String>, String, Option<u16>) {
        let [jump] = <[JumpHost; 1]>::try_from(parse_jump_hosts(text).unwrap()).unwrap();
        (jump.user, jump.host, jump.port)
    }

    #[test]
    fn parses_jump_hosts_as_ssh_does() {
        let user = |name: &str| Some(name.to_owned());
        assert_eq!(one("b"), (None, "b".into(), None));
        assert_eq!(one("ann@b:2222"), (user("ann"), "b".into(), Some(2222)));
        assert_eq!(one("a@x@b"), (user("a@x"), "b".into(), None));
        assert_eq!(one("ssh://ann@b:22/"), (user("ann"), "b".into(), Some(22)));
        assert_eq!(one("[::1]:2200"), (None, "::1".into(), Some(2200)));
        assert_eq!(one("ann@fe80::1"), (user("ann"), "fe80::1".into(), None));
        assert_eq!(one("[fe80::1]"), (None, "fe80::1".into(), None));
        assert_eq!(parse_jump_hosts("a, b:1").unwrap().len(), 2);
        assert_eq!(parse_jump_hosts("None").unwrap(), []);
        for bad in
            ["", "a,,b", "@b", "b:", "b:0", "b:99999", "[::1", "[::1]x", "-oProxyCommand=x", "a b"]
        {
            assert!(parse_jump_hosts(bad).is_err(), "{bad}");
        }
        for long in ["x".repeat(256), format!("{}@b", "x".repeat(256))] {
            assert_eq!(parse_jump_hosts(&long[1..]).unwrap().len(), 1);
            assert!(parse_jump_hosts(&long).unwrap_err().contains("255"));
        }
        for text in ["ann@b:2222", "[::1]:22", "b"] {
            assert_eq!(parse_jump_hosts(text).unwrap()[0].to_string(), text);
        }
    }
}
