//! Settings for a job's notices: their receivers and their delay.
use crate::duration::YEAR_MS;
use serde::{Deserialize, Serialize};
use std::{fmt, path::PathBuf};

/// The default time for which a job may be held before a notice is sent: ten minutes.
const DEFAULT_AFTER_MS: u64 = 600_000;

/// The receivers of a job's notices.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields, default)]
pub struct NotifySettings {
    /// Command lines that run locally through `sh -c`, once per notice.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub commands: Vec<String>,
    /// Web addresses that get each notice as JSON.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub urls: Vec<WebAddress>,
    /// Files that hold a secret address. They are read again whenever a process starts running the
    /// job.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub url_files: Vec<PathBuf>,
    /// The directory in which the commands run. `None` if there are no commands, in the operator's
    /// request, and in jobs from before it was stored. Then the notifying process's directory is
    /// used.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub directory: Option<String>,
    /// How long a node's start or confirmation may be held before a notice is sent.
    pub after_ms: u64,
}

impl Default for NotifySettings {
    fn default() -> Self {
        let (commands, urls, url_files) = (Vec::new(), Vec::new(), Vec::new());
        Self { commands, urls, url_files, directory: None, after_ms: DEFAULT_AFTER_MS }
    }
}

impl NotifySettings {
    /// Returns the number of receivers.
    pub fn receiver_count(&self) -> usize {
        self.commands.len() + self.urls.len() + self.url_files.len()
    }

    /// Returns these settings with the operator's changes. If the changes name any receiver, they
    /// replace all earlier receivers.
    pub fn with_changes(&self, to: NotifyChanges) -> Self {
        let after_ms = to.after_ms.unwrap_or(self.after_ms);
        let NotifyChanges { commands, urls, url_files, .. } = to;
        let named = Self { commands, urls, url_files, directory: None, after_ms };
        match named.receiver_count() {
            0 => Self { after_ms, ..self.clone() },
            _ => named,
        }
    }

    /// Validates the settings.
    ///
    /// # Errors
    /// The problem, in terms of command-line flags. Never contains an address.
    pub fn validate(&self) -> Result<(), String> {
        for address in &self.urls {
            address.validate().map_err(|error| format!("--notify-url: {error}"))?;
        }
        if self.commands.iter().any(|command| command.trim().is_empty()) {
            return Err("--notify: the command is empty".into());
        }
        if self.after_ms > YEAR_MS {
            return Err("--notify-after: the maximum is one year".into());
        }
        Ok(())
    }
}

/// Changes to a job's [`NotifySettings`]. Anything not given stays as it is.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NotifyChanges {
    /// As [`NotifySettings::commands`].
    pub commands: Vec<String>,
    /// As [`NotifySettings::urls`].
    pub urls: Vec<WebAddress>,
    /// As [`NotifySettings::url_files`].
    pub url_files: Vec<PathBuf>,
    /// As [`NotifySettings::after_ms`].
    pub after_ms: Option<u64>,
}

/// A web address. It may hold a token, so only its scheme and host are ever shown.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct WebAddress(String);

impl WebAddress {
    /// Trims and validates an address.
    ///
    /// # Errors
    /// A description of valid addresses. It does not contain the address.
    pub fn new(text: &str) -> Result<Self, String> {
        let address = Self::new_unchecked(text);
        address.validate()?;
        Ok(address)
    }

    /// Trims an address without validating it; see [`validate`](Self::validate).
    pub fn new_unchecked(text: &str) -> Self {
        Self(text.trim().to_owned())
    }

    /// Checks that a notice can be sent to the address.
    ///
    /// # Errors
    /// A description of valid addresses.
    pub fn validate(&self) -> Result<(), String> {
        let parts = self.parts().filter(|(_, host, _)| !host.is_empty());
        match parts.is_some() && self.0.chars().all(|c| c.is_ascii_graphic()) {
            true => Ok(()),
            false => Err(
                "expected a URL that begins with http:// or https:// and a host, without spaces \
                 or non-ASCII characters"
                    .into(),
            ),
        }
    }

    /// Returns the full address, for sending.
    pub fn expose(&self) -> &str {
        &self.0
    }

    /// Returns the scheme, the host with its port, and the rest.
    fn parts(&self) -> Option<(&str, &str, &str)> {
        let (scheme, rest) = self.0.split_once("://")?;
        if !["http", "https"].contains(&scheme) {
            return None;
        }
        let end = rest.find(['/', '?', '#']).unwrap_or(rest.len());
        let (authority, path) = rest.split_at(end);
        // A user name and a password may precede the host.
        let host = authority.rsplit_once('@').map_or(authority, |(_, host)| host);
        Some((scheme, host, path))
    }
}

/// Scheme and host; `/…` stands for whatever else there is.
impl fmt::Display for WebAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some((scheme, host, _)) = self.parts() else { return f.write_str("…") };
        let displayed = format!("{scheme}://{host}");
        let rest = if displayed == self.0 { "" } else { "/…" };
        write!(f, "{displayed}{rest}")
    }
}

impl fmt::Debug for WebAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "WebAddress({self})")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn address_displays_only_scheme_and_host() {
        for (address, displayed) in [
            ("https://hooks.example/services/T0/B0/secret", "https://hooks.example/…"),
            ("https://ann:secret@hooks.example:8443", "https://hooks.example:8443/…"),
            ("http://[::1]:80?key=secret", "http://[::1]:80/…"),
            ("http://10.0.0.1#secret@b", "http://10.0.0.1/…"),
            ("https://hooks.example", "https://hooks.example"),
        ] {
            let address = WebAddress::new(address).unwrap();
            assert_eq!(address.to_string(), displayed);
            assert_eq!(format!("{address:?}"), format!("WebAddress({displayed})"));
        }
    }

    #[test]
    fn invalid_address_is_rejected_without_echo() {
        for bad in ["", "hooks.example/secret", "ftp://a/secret", "https:///secret", "http://a/ b"]
        {
            let refused = WebAddress::new(bad).unwrap_err();
            assert!(!refused.contains("secret"), "{refused}");
        }
        assert_eq!(WebAddress::new(" http://a/b\n").unwrap().expose(), "http://a/b");
    }

    #[test]
    fn changes_replace_only_what_they_name() {
        let before = NotifySettings {
            commands: vec!["mail ops".into()],
            directory: Some("/work".into()),
            after_ms: 5,
            ..NotifySettings::default()
        };
        let later =
            before.with_changes(NotifyChanges { after_ms: Some(7), ..NotifyChanges::default() });
        assert_eq!(later, NotifySettings { after_ms: 7, ..before.clone() });
        let url_files = vec![PathBuf::from("/url")];
        let others = before.with_changes(NotifyChanges {
            url_files: url_files.clone(),
            ..NotifyChanges::default()
        });
        assert_eq!(others, NotifySettings { url_files, after_ms: 5, ..NotifySettings::default() });
        assert_eq!(before.with_changes(NotifyChanges::default()), before);
    }
}
