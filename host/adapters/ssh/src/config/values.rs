//! The values of directives, read.
use super::{
    directives::Values,
    expand::Tokens,
    lines::Line,
    resolve::{Family, HostKeyPolicy, Method},
};
use crate::fault::Fault;
use std::{net::IpAddr, path::PathBuf, time::Duration};

impl Line {
    /// The first argument as a number.
    pub(super) fn number<T: std::str::FromStr>(&self) -> Result<T, Fault> {
        self.arguments[0].parse().map_err(|_| {
            self.fault(format!("{} {:?} is not a number in range", self.keyword, self.arguments[0]))
        })
    }
}

impl Values<'_> {
    pub(super) fn flag(&self, keyword: &str) -> Result<Option<bool>, Fault> {
        let Some(line) = self.first.get(keyword) else { return Ok(None) };
        match line.arguments[0].to_lowercase().as_str() {
            "yes" | "true" => Ok(Some(true)),
            "no" | "false" => Ok(Some(false)),
            other => Err(line.fault(format!("{keyword} {other:?} is neither yes nor no"))),
        }
    }

    pub(super) fn policy(&self) -> Result<HostKeyPolicy, Fault> {
        let Some(line) = self.first.get("stricthostkeychecking") else {
            return Ok(HostKeyPolicy::AcceptNew);
        };
        match line.arguments[0].to_lowercase().as_str() {
            "yes" | "true" => Ok(HostKeyPolicy::Strict),
            // There is nobody to ask in the middle of a job.
            "accept-new" | "ask" => Ok(HostKeyPolicy::AcceptNew),
            "no" | "off" | "false" => Ok(HostKeyPolicy::Off),
            other => Err(line.fault(format!("StrictHostKeyChecking {other:?} is not known"))),
        }
    }

    pub(super) fn known_hosts(
        &self,
        keyword: &str,
        tokens: &Tokens<'_>,
    ) -> Result<Option<Vec<PathBuf>>, Fault> {
        let Some(line) = self.first.get(keyword) else { return Ok(None) };
        let paths = line.arguments.iter().filter(|argument| *argument != "none");
        paths
            .map(|argument| tokens.path(argument).map_err(|message| line.fault(message)))
            .collect::<Result<_, _>>()
            .map(Some)
    }

    pub(super) fn connect_timeout(&self) -> Result<Duration, Fault> {
        match self.first.get("connecttimeout") {
            Some(line) if !matches!(line.arguments[0].as_str(), "none" | "0") => {
                seconds(&line.arguments[0]).map(Duration::from_secs).ok_or_else(|| {
                    line.fault(format!("ConnectTimeout {:?} is no time", line.arguments[0]))
                        .hint("seconds, or a sum such as 1m30s")
                })
            }
            _ => Ok(Duration::from_secs(10)),
        }
    }

    /// Who logs in, by the configuration.
    pub(super) fn user(&self) -> Result<Option<&str>, Fault> {
        match self.first.get("user") {
            // Newer releases of OpenSSH expand these.
            Some(line) if line.arguments[0].contains(['%', '$']) => Err(line
                .fault(format!(
                    "User {:?}: tokens and variables are not supported there",
                    line.arguments[0]
                ))
                .hint("write the user's name out, or give --ssh-username")),
            line => Ok(line.map(|line| line.arguments[0].as_str())),
        }
    }

    /// The ways to log in that are switched on and aren't had here.
    pub(super) fn other_ways(&self) -> Result<Vec<&'static str>, Fault> {
        let mut ways = Vec::new();
        for (keyword, way) in
            [("gssapiauthentication", "gssapi-with-mic"), ("hostbasedauthentication", "hostbased")]
        {
            let preferred = self.text("preferredauthentications");
            let tried = preferred.is_none_or(|list| list.split(',').any(|name| name.trim() == way));
            if tried && self.flag(keyword)? == Some(true) {
                ways.push(way);
            }
        }
        Ok(ways)
    }

    pub(super) fn family(&self) -> Result<Option<Family>, Fault> {
        let Some(line) = self.first.get("addressfamily") else { return Ok(None) };
        match line.arguments[0].to_lowercase().as_str() {
            "any" => Ok(None),
            "inet" => Ok(Some(Family::V4)),
            "inet6" => Ok(Some(Family::V6)),
            other => Err(line.fault(format!("AddressFamily {other:?} is not known"))),
        }
    }

    pub(super) fn bind(&self) -> Result<Option<IpAddr>, Fault> {
        let Some(line) = self.first.get("bindaddress") else { return Ok(None) };
        match line.arguments[0].as_str() {
            "*" => Ok(None),
            text => text.parse().map(Some).map_err(|_| {
                line.fault(format!("BindAddress {text:?} is not an address"))
                    .hint("give an address of this machine, not a name")
            }),
        }
    }

    /// Ways to log in, in their order, less those that are switched off.
    pub(super) fn methods(&self) -> Result<Vec<Method>, Fault> {
        let off = |keyword: &str| Ok::<_, Fault>(self.flag(keyword)? == Some(false));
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
                "publickey" => (Method::PublicKey, keys_off),
                "keyboard-interactive" => (Method::KeyboardInteractive, questions_off),
                "password" => (Method::Password, password_off),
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
                .hint("publickey, keyboard-interactive and password are")),
            _ => Ok(methods),
        }
    }
}

/// A time as OpenSSH writes it: seconds, or numbers with `s`, `m`, `h`, `d` or `w` behind them,
/// added up.
fn seconds(text: &str) -> Option<u64> {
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
