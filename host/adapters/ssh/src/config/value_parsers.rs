//! Parses the values of effective directives into typed settings.
use super::{
    file_parser::ConfigLine,
    host_config::{AddressFamily, AuthMethod, HostKeyPolicy},
    host_matching::EffectiveDirectives,
    token_expansion::ConfigTokens,
};
use crate::transport_fault::TransportFault;
use std::{net::IpAddr, path::PathBuf, time::Duration};

impl ConfigLine {
    /// The first argument as a number.
    pub(super) fn number<T: std::str::FromStr>(&self) -> Result<T, TransportFault> {
        self.arguments[0].parse().map_err(|_| {
            self.fault(format!(
                "invalid {} {:?}: not a number, or out of range",
                self.keyword, self.arguments[0]
            ))
        })
    }
}

impl EffectiveDirectives<'_> {
    pub(super) fn flag(&self, keyword: &str) -> Result<Option<bool>, TransportFault> {
        let Some(line) = self.first.get(keyword) else { return Ok(None) };
        match line.arguments[0].to_lowercase().as_str() {
            "yes" | "true" => Ok(Some(true)),
            "no" | "false" => Ok(Some(false)),
            other => Err(line.fault(format!("invalid {keyword} {other:?}: expected yes or no"))),
        }
    }

    pub(super) fn policy(&self) -> Result<HostKeyPolicy, TransportFault> {
        let Some(line) = self.first.get("stricthostkeychecking") else {
            return Ok(HostKeyPolicy::AcceptNew);
        };
        match line.arguments[0].to_lowercase().as_str() {
            "yes" | "true" => Ok(HostKeyPolicy::Strict),
            // There is nobody to ask in the middle of a job.
            "accept-new" | "ask" => Ok(HostKeyPolicy::AcceptNew),
            "no" | "off" | "false" => Ok(HostKeyPolicy::Off),
            other => Err(line.fault(format!(
                "invalid StrictHostKeyChecking {other:?}: expected yes, accept-new, ask or no"
            ))),
        }
    }

    pub(super) fn known_hosts(
        &self,
        keyword: &str,
        tokens: &ConfigTokens<'_>,
    ) -> Result<Option<Vec<PathBuf>>, TransportFault> {
        let Some(line) = self.first.get(keyword) else { return Ok(None) };
        let paths = line.arguments.iter().filter(|argument| !argument.eq_ignore_ascii_case("none"));
        paths
            .map(|argument| tokens.expand_path(argument).map_err(|message| line.fault(message)))
            .collect::<Result<_, _>>()
            .map(Some)
    }

    pub(super) fn connect_timeout(&self) -> Result<Duration, TransportFault> {
        match self.first.get("connecttimeout") {
            Some(line) if !matches!(line.arguments[0].as_str(), "none" | "0") => {
                parse_seconds(&line.arguments[0]).map(Duration::from_secs).ok_or_else(|| {
                    line.fault(format!("invalid ConnectTimeout {:?}", line.arguments[0]))
                        .hint("give a number of seconds, or a duration such as 1m30s")
                })
            }
            _ => Ok(Duration::from_secs(10)),
        }
    }

    /// Returns the user that the configuration names.
    pub(super) fn user(&self) -> Result<Option<&str>, TransportFault> {
        match self.first.get("user") {
            // Newer releases of OpenSSH expand these.
            Some(line) if line.arguments[0].contains(['%', '$']) => Err(line
                .fault(format!(
                    "User {:?}: tokens and variables are not supported in this option",
                    line.arguments[0]
                ))
                .hint("write the user name itself, or use --ssh-username USER")),
            line => Ok(line.map(|line| line.arguments[0].as_str())),
        }
    }

    /// Returns the authentication methods that are enabled but not supported.
    pub(super) fn unsupported_methods(&self) -> Result<Vec<&'static str>, TransportFault> {
        let mut methods = Vec::new();
        for (keyword, method) in
            [("gssapiauthentication", "gssapi-with-mic"), ("hostbasedauthentication", "hostbased")]
        {
            let preferred = self.text("preferredauthentications");
            let tried =
                preferred.is_none_or(|list| list.split(',').any(|name| name.trim() == method));
            if tried && self.flag(keyword)? == Some(true) {
                methods.push(method);
            }
        }
        Ok(methods)
    }

    pub(super) fn family(&self) -> Result<Option<AddressFamily>, TransportFault> {
        let Some(line) = self.first.get("addressfamily") else { return Ok(None) };
        match line.arguments[0].to_lowercase().as_str() {
            "any" => Ok(None),
            "inet" => Ok(Some(AddressFamily::V4)),
            "inet6" => Ok(Some(AddressFamily::V6)),
            other => {
                Err(line
                    .fault(format!("invalid AddressFamily {other:?}: expected any, inet or inet6")))
            }
        }
    }

    pub(super) fn bind(&self) -> Result<Option<IpAddr>, TransportFault> {
        let Some(line) = self.first.get("bindaddress") else { return Ok(None) };
        match line.arguments[0].as_str() {
            "*" => Ok(None),
            text => text.parse().map(Some).map_err(|_| {
                line.fault(format!("BindAddress {text:?} is not an IP address"))
                    .hint("give an IP address of this machine, not a host name")
            }),
        }
    }

    /// Returns the enabled authentication methods, in order of preference.
    pub(super) fn methods(&self) -> Result<Vec<AuthMethod>, TransportFault> {
        let off = |keyword: &str| Ok::<_, TransportFault>(self.flag(keyword)? == Some(false));
        let keys_off = match self.text("pubkeyauthentication").map(str::to_lowercase).as_deref() {
            Some("unbound" | "host-bound") => false,
            _ => off("pubkeyauthentication")?,
        };
        let questions_off = off("kbdinteractiveauthentication")?;
        let password_off = off("passwordauthentication")?;
        let preferred = self
            .text("preferredauthentications")
            .unwrap_or("publickey,keyboard-interactive,password");
        let (mut methods, mut unknown) = (Vec::new(), Vec::new());
        for name in preferred.split(',') {
            let (method, off) = match name.trim() {
                "publickey" => (AuthMethod::PublicKey, keys_off),
                "keyboard-interactive" => (AuthMethod::KeyboardInteractive, questions_off),
                "password" => (AuthMethod::Password, password_off),
                name => {
                    unknown.push(name);
                    continue;
                }
            };
            if !off && !methods.contains(&method) {
                methods.push(method);
            }
        }
        match self.first.get("preferredauthentications") {
            Some(line) if methods.is_empty() && !unknown.is_empty() => Err(line
                .fault(format!("preferredauthentications: {} is not supported", unknown.join(", ")))
                .hint("use publickey, keyboard-interactive or password")),
            _ => Ok(methods),
        }
    }
}

/// Parses a time as OpenSSH writes it: seconds, or a sum of numbers with the suffix `s`, `m`, `h`,
/// `d` or `w`.
fn parse_seconds(text: &str) -> Option<u64> {
    let (mut sum, mut rest) = (0u64, text);
    while !rest.is_empty() {
        let digits = rest.find(|c: char| !c.is_ascii_digit()).unwrap_or(rest.len());
        let number: u64 = rest[..digits].parse().ok()?;
        let unit = match rest[digits..].chars().next() {
            None | Some('s' | 'S') => 1,
            Some('m' | 'M') => 60,
            Some('h' | 'H') => 3600,
            Some('d' | 'D') => 86_400,
            Some('w' | 'W') => 604_800,
            Some(_) => return None,
        };
        sum = sum.checked_add(number.checked_mul(unit)?)?;
        rest = rest.get(digits + 1..).unwrap_or_default();
    }
    (sum > 0).then_some(sum)
}
