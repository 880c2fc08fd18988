//! Expands `~`, `%` tokens and `${VARIABLES}` in the values of directives.
use std::{
    env,
    path::{Path, PathBuf},
};

/// The values of `%` tokens. Empty if a token is not known yet.
#[derive(Clone, Debug)]
pub(crate) struct ConfigTokens<'a> {
    /// `%h`: the name that is connected to.
    pub(crate) host: &'a str,
    /// `%n`: the name as given.
    pub(crate) original: &'a str,
    /// `%p`
    pub(crate) port: u16,
    /// `%r`: the remote user.
    pub(crate) user: &'a str,
    /// `%u`: the local user.
    pub(crate) local_user: &'a str,
    /// `%d`, and `~`.
    pub(crate) home: &'a Path,
    /// `%k`: the `HostKeyAlias`, or else the name as given.
    pub(crate) key_alias: &'a str,
}

impl ConfigTokens<'_> {
    /// Expands variables, tokens and `~` in a path.
    ///
    /// # Errors
    /// A message that names what cannot be expanded.
    pub(crate) fn expand_path(&self, value: &str) -> Result<PathBuf, String> {
        let value = expand_variables(value)?;
        let value = self.expand_tokens(&value)?;
        Ok(match value.strip_prefix('~') {
            Some("") => self.home.to_owned(),
            Some(rest) if rest.starts_with('/') => self.home.join(rest.trim_start_matches('/')),
            Some(_) => {
                return Err(format!("{value}: ~USER is not supported; write the full path"));
            }
            None => PathBuf::from(value),
        })
    }

    /// Expands the tokens in a shell command. Callers must call [`check_shell_safe`] on the tokens.
    ///
    /// # Errors
    /// A message that names what cannot be expanded.
    pub(crate) fn expand_command(&self, value: &str) -> Result<String, String> {
        self.expand_tokens(value)
    }

    fn expand_tokens(&self, value: &str) -> Result<String, String> {
        let mut expanded = String::with_capacity(value.len());
        let mut chars = value.chars();
        while let Some(c) = chars.next() {
            if c != '%' {
                expanded.push(c);
                continue;
            }
            match chars.next() {
                Some('%') => expanded.push('%'),
                Some('h') => expanded.push_str(self.host),
                Some('n') => expanded.push_str(self.original),
                Some('p') => expanded.push_str(&self.port.to_string()),
                Some('r') => expanded.push_str(self.user),
                Some('u') => expanded.push_str(self.local_user),
                Some('d') => expanded.push_str(&self.home.to_string_lossy()),
                Some('k') => expanded.push_str(self.key_alias),
                Some(other) => return Err(format!("{value}: the token %{other} is not supported")),
                None => {
                    return Err(format!(
                        "{value}: a single % at the end is not valid; write %% for a percent sign"
                    ));
                }
            }
        }
        Ok(expanded)
    }
}

/// Rejects names that a shell would read as more than one word. Host names may come from a
/// cluster's gossip.
///
/// # Errors
/// A message with the unsafe name.
pub(crate) fn check_shell_safe(tokens: &ConfigTokens<'_>) -> Result<(), String> {
    for text in [tokens.host, tokens.original, tokens.user, tokens.key_alias] {
        let plain =
            |c: char| !c.is_control() && !c.is_whitespace() && !"'`\"$\\;&<>|(){}*?!#~".contains(c);
        if text.starts_with('-') || !text.chars().all(plain) {
            return Err(format!(
                "cannot use the name {text:?} in a shell command: it contains unsafe characters"
            ));
        }
    }
    Ok(())
}

/// Expands the value of `HostName`, where only `%h` and `%%` are allowed.
pub(crate) fn expand_host_name(value: &str, original: &str) -> Result<String, String> {
    let mut expanded = String::with_capacity(value.len());
    let mut chars = value.chars();
    while let Some(c) = chars.next() {
        match c {
            '%' => match chars.next() {
                Some('h') => expanded.push_str(original),
                Some('%') => expanded.push('%'),
                _ => return Err(format!("{value}: HostName supports only the tokens %h and %%")),
            },
            c => expanded.push(c),
        }
    }
    Ok(expanded)
}

/// Escapes each `%` in the value of a variable, because OpenSSH expands no tokens there.
fn expand_variables(value: &str) -> Result<String, String> {
    let mut expanded = String::with_capacity(value.len());
    let mut rest = value;
    while let Some((before, after)) = rest.split_once("${") {
        let (name, after) =
            after.split_once('}').ok_or_else(|| format!("{value}: ${{ is not closed"))?;
        let content =
            env::var(name).map_err(|_| format!("{value}: the variable {name} is not set"))?;
        expanded.push_str(before);
        expanded.push_str(&content.replace('%', "%%"));
        rest = after;
    }
    expanded.push_str(rest);
    Ok(expanded)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_expand_home_tokens_and_variables() {
        let tokens = ConfigTokens {
            host: "n1.example",
            original: "n1",
            port: 2222,
            user: "cass",
            local_user: "ann",
            home: Path::new("/home/ann"),
            key_alias: "n1.example",
        };
        for (value, path) in [
            ("~/.ssh/id", "/home/ann/.ssh/id"),
            ("~", "/home/ann"),
            ("%d/k/%h-%n-%p-%r-%u-%k%%", "/home/ann/k/n1.example-n1-2222-cass-ann-n1.example%"),
            ("/a/~b", "/a/~b"),
            ("relative", "relative"),
        ] {
            assert_eq!(tokens.expand_path(value).unwrap(), PathBuf::from(path), "{value}");
        }
        let path = env::var("PATH").unwrap();
        assert_eq!(tokens.expand_path("/x/${PATH}").unwrap(), PathBuf::from(format!("/x/{path}")));
        for bad in ["~bob/x", "%z", "x%", "${QUORATE_SURELY_NOT_SET}", "${x"] {
            assert!(tokens.expand_path(bad).is_err(), "{bad}");
        }
        assert_eq!(
            tokens.expand_command("nc %h %p # '100%%'").unwrap(),
            "nc n1.example 2222 # '100%'"
        );
        assert_eq!(check_shell_safe(&tokens), Ok(()));
        for bad in ["n1;reboot", "$(x)", "-oX", "a b", "`x`", "a\nb"] {
            assert!(
                check_shell_safe(&ConfigTokens { host: bad, ..tokens.clone() }).is_err(),
                "{bad}"
            );
        }
        assert_eq!(expand_host_name("%h.example.com", "n1").unwrap(), "n1.example.com");
        assert!(expand_host_name("%p", "n1").is_err());
    }
}
