//! Who is told of a job without watching it, and how.
use crate::duration::YEAR_MS;
use serde::{Deserialize, Serialize};
use std::{fmt, path::PathBuf};

/// How long a job holds until somebody is told, where nothing else is said: ten minutes.
const USUAL_AFTER_MS: u64 = 600_000;

/// Who is told of a job without watching it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields, default)]
pub struct Notify {
    /// Command lines that run here, through `sh -c`, once for each notice.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub commands: Vec<String>,
    /// Web addresses that get each notice as JSON.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub urls: Vec<WebAddress>,
    /// Files that hold such an address, for one that is secret. They are read anew whenever a
    /// process takes the job up.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub url_files: Vec<PathBuf>,
    /// The directory that commands run in. Absent where there are none, in what a person asks for,
    /// and in jobs that were begun before it was kept: it is that of whoever tells then.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub directory: Option<String>,
    /// How long a node's start or confirmation is held until that is told, in milliseconds.
    pub after_ms: u64,
}

impl Default for Notify {
    fn default() -> Self {
        let (commands, urls, url_files) = (Vec::new(), Vec::new(), Vec::new());
        Self { commands, urls, url_files, directory: None, after_ms: USUAL_AFTER_MS }
    }
}

impl Notify {
    /// How many there are to tell.
    pub fn receivers(&self) -> usize {
        self.commands.len() + self.urls.len() + self.url_files.len()
    }

    /// The same with what a person says anew: whoever is named replaces all who were told before.
    pub fn changed(&self, to: Renotify) -> Self {
        let after_ms = to.after_ms.unwrap_or(self.after_ms);
        let Renotify { commands, urls, url_files, .. } = to;
        let named = Self { commands, urls, url_files, directory: None, after_ms };
        match named.receivers() {
            0 => Self { after_ms, ..self.clone() },
            _ => named,
        }
    }

    /// Whether somebody can be told so.
    ///
    /// # Errors
    /// In the words of the command line: what can't be. An address isn't repeated.
    pub fn check(&self) -> Result<(), String> {
        for address in &self.urls {
            address.check().map_err(|what| format!("--notify-url: {what}"))?;
        }
        if self.commands.iter().any(|command| command.trim().is_empty()) {
            return Err("--notify: there is no command in it".into());
        }
        if self.after_ms > YEAR_MS {
            return Err("--notify-after: a year is the most".into());
        }
        Ok(())
    }
}

/// What a person says of those who are told. What isn't said stays as it was.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Renotify {
    /// As [`Notify::commands`].
    pub commands: Vec<String>,
    /// As [`Notify::urls`].
    pub urls: Vec<WebAddress>,
    /// As [`Notify::url_files`].
    pub url_files: Vec<PathBuf>,
    /// As [`Notify::after_ms`].
    pub after_ms: Option<u64>,
}

/// A web address. It may hold a token, so that only its scheme and host are ever shown.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct WebAddress(String);

impl WebAddress {
    /// An address as a person gave it, without the white space around it.
    ///
    /// # Errors
    /// In words: what it has to be. The address itself isn't repeated.
    pub fn new(text: &str) -> Result<Self, String> {
        let address = Self::given(text);
        address.check()?;
        Ok(address)
    }

    /// What a person gave for an address, which may be none: [`check`](Self::check) tells.
    pub fn given(text: &str) -> Self {
        Self(text.trim().to_owned())
    }

    /// Whether something can be sent there.
    ///
    /// # Errors
    /// In words: what it has to be.
    pub fn check(&self) -> Result<(), String> {
        let parts = self.parts().filter(|(_, host, _)| !host.is_empty());
        match parts.is_some() && self.0.chars().all(|c| c.is_ascii_graphic()) {
            true => Ok(()),
            false => Err("an address begins with http:// or https:// and a host, \
                          and holds neither white space nor letters beyond ASCII"
                .into()),
        }
    }

    /// All of it, to send something there.
    pub fn secret(&self) -> &str {
        &self.0
    }

    /// Its scheme, its host with the port, and what is behind.
    fn parts(&self) -> Option<(&str, &str, &str)> {
        let (scheme, rest) = self.0.split_once("://")?;
        if !["http", "https"].contains(&scheme) {
            return None;
        }
        let end = rest.find(['/', '?', '#']).unwrap_or(rest.len());
        let (authority, behind) = rest.split_at(end);
        // A name and a password may stand before it.
        let host = authority.rsplit_once('@').map_or(authority, |(_, host)| host);
        Some((scheme, host, behind))
    }
}

/// Scheme and host; `/…` stands for whatever else there is.
impl fmt::Display for WebAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some((scheme, host, _)) = self.parts() else { return f.write_str("…") };
        let shown = format!("{scheme}://{host}");
        let rest = if shown == self.0 { "" } else { "/…" };
        write!(f, "{shown}{rest}")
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
    fn of_an_address_only_scheme_and_host_are_shown() {
        for (address, shown) in [
            ("https://hooks.example/services/T0/B0/secret", "https://hooks.example/…"),
            ("https://ann:secret@hooks.example:8443", "https://hooks.example:8443/…"),
            ("http://[::1]:80?key=secret", "http://[::1]:80/…"),
            ("http://10.0.0.1#secret@b", "http://10.0.0.1/…"),
            ("https://hooks.example", "https://hooks.example"),
        ] {
            let address = WebAddress::new(address).unwrap();
            assert_eq!(address.to_string(), shown);
            assert_eq!(format!("{address:?}"), format!("WebAddress({shown})"));
        }
    }

    #[test]
    fn what_is_no_address_is_refused_and_not_repeated() {
        for bad in ["", "hooks.example/secret", "ftp://a/secret", "https:///secret", "http://a/ b"]
        {
            let refused = WebAddress::new(bad).unwrap_err();
            assert!(!refused.contains("secret"), "{refused}");
        }
        assert_eq!(WebAddress::new(" http://a/b\n").unwrap().secret(), "http://a/b");
    }

    #[test]
    fn what_is_said_anew_replaces_that_and_nothing_else() {
        let before = Notify {
            commands: vec!["mail ops".into()],
            directory: Some("/work".into()),
            after_ms: 5,
            ..Notify::default()
        };
        let later = before.changed(Renotify { after_ms: Some(7), ..Renotify::default() });
        assert_eq!(later, Notify { after_ms: 7, ..before.clone() });
        let url_files = vec![PathBuf::from("/url")];
        let others =
            before.changed(Renotify { url_files: url_files.clone(), ..Renotify::default() });
        assert_eq!(others, Notify { url_files, after_ms: 5, ..Notify::default() });
        assert_eq!(before.changed(Renotify::default()), before);
    }
}
