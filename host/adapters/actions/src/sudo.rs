//! Runs scripts as another user on nodes: builds the sudo command line and explains sudo's
//! refusals.
use crate::remote::{LOADER, POSIX_LOADER};
use quorate_ports::{Exit, TransportErrorKind};
use quorate_ring::parse::{SudoDenial, sudoers_hint};
use quorate_ssh::{TransportFault, one_line};

/// Options for `sudo -n -H`, under which everything on a node then runs: supervisors and their
/// state, attaching, ending, removing, queries.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SudoOptions {
    /// The user to become. `None` means the default of sudoers, usually root.
    pub user: Option<String>,
    /// Extra arguments for sudo, before the command.
    pub args: Vec<String>,
}

/// Flags that use the standard input, which carries the script, or that leave the command running
/// in the background.
const FORBIDDEN_FLAGS: [&str; 8] =
    ["-S", "--stdin", "-A", "--askpass", "-b", "--background", "-e", "--edit"];

impl SudoOptions {
    /// Returns the command for the login shell. `-n` never prompts, and `-H` sets HOME to that of
    /// the target user. The working directory moves there too, because that user may have no access
    /// to the login's own.
    ///
    /// # Errors
    /// A word cannot work, or some login shell would read it differently.
    pub(crate) fn loader(&self) -> Result<String, TransportFault> {
        let mut line = "exec sudo -n -H".to_owned();
        if let Some(user) = &self.user {
            if user.is_empty() || user.starts_with('-') {
                return Err(config_fault(format!("--sudo={user}: not a valid user name")));
            }
            line.push_str(&format!(" -u {}", quote_portable("--sudo", user)?));
        }
        for arg in &self.args {
            if FORBIDDEN_FLAGS.contains(&arg.as_str()) {
                return Err(config_fault(format!(
                    "--sudo-args {arg} is not supported: sudo must run in the foreground, without \
                     prompting or reading standard input"
                )));
            }
            line.push_str(&format!(" {}", quote_portable("--sudo-args", arg)?));
        }
        Ok(format!("{line} -- sh -c 'cd 2>/dev/null || cd /; {POSIX_LOADER}'"))
    }

    /// Returns the user that sudo becomes.
    fn target_user(&self) -> &str {
        let given = || {
            let at = self.args.iter().position(|arg| arg == "-u" || arg == "--user")?;
            self.args.get(at + 1).map(String::as_str)
        };
        self.user.as_deref().or_else(given).unwrap_or("root")
    }

    /// Returns a fault if the text printed instead of our script's output shows that sudo refused
    /// or is missing.
    pub(crate) fn denial_fault(
        &self,
        login: &str,
        printed: &str,
        exit: Option<Exit>,
    ) -> Option<TransportFault> {
        let user = self.target_user();
        let allow = || sudoers_hint(&format!("{login} ALL=({user}) NOPASSWD: ALL"));
        let (what, hint) = match SudoDenial::from_output(printed) {
            _ if is_sudo_missing(printed) => (
                format!("there is no sudo in the PATH of {login}"),
                format!("install sudo, or remove --sudo and log in with --ssh-username {user}"),
            ),
            Some(denial @ SudoDenial::UnknownUser) => (
                denial.text(login, user),
                "pass a user that exists on the node: --sudo=USER".into(),
            ),
            Some(denial) => (denial.text(login, user), denial.hint(login).unwrap_or_else(allow)),
            None if is_from_sudo(printed, exit) => {
                (format!("{login} may not become {user}"), allow())
            }
            None => return None,
        };
        let mut message = format!("sudo denied: {what}");
        let printed = one_line(printed);
        if !printed.is_empty() {
            message.push_str(&format!("; it printed: {printed}"));
        }
        Some(TransportFault::new(TransportErrorKind::Sudo, message).hint(hint))
    }
}

/// Returns the command for the login shell, with or without sudo.
///
/// # Errors
/// As [`SudoOptions::loader`].
pub(crate) fn loader(sudo: Option<&SudoOptions>) -> Result<String, TransportFault> {
    sudo.map_or_else(|| Ok(LOADER.to_owned()), SudoOptions::loader)
}

/// Quotes a word for every login shell. Rejects the characters that csh and fish interpret within
/// single quotes.
fn quote_portable(flag: &str, text: &str) -> Result<String, TransportFault> {
    match text.contains(['\'', '\\', '!']) || text.contains(char::is_control) {
        true => Err(config_fault(format!(
            "{flag}: {text:?} contains characters that some login shells cannot pass on"
        ))),
        false => Ok(format!("'{text}'")),
    }
}

fn config_fault(message: String) -> TransportFault {
    TransportFault::new(TransportErrorKind::Configuration, message)
}

/// Returns `true` if the login shell says that it finds no sudo.
fn is_sudo_missing(printed: &str) -> bool {
    let text = printed.to_lowercase();
    ["sudo: not found", "sudo: command not found", "command: sudo", "not found: sudo"]
        .iter()
        .any(|words| text.contains(words))
}

/// Returns `true` for a refusal in any language: sudo exits with 1 and starts its lines with its
/// name.
fn is_from_sudo(printed: &str, exit: Option<Exit>) -> bool {
    let text = printed.to_lowercase();
    let names_itself = text.lines().any(|line| line.trim_start().starts_with("sudo:"));
    exit.is_none_or(|exit| exit == Exit::Code(1)) && names_itself && !text.contains("sudo: sh:")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sudo_to(user: &str) -> SudoOptions {
        SudoOptions { user: Some(user.into()), args: Vec::new() }
    }

    #[test]
    fn sudo_line_is_safe_in_every_login_shell() {
        let sudo = SudoOptions { user: Some("ann".into()), args: vec!["-g".into(), "#100".into()] };
        let line = sudo.loader().unwrap();
        let script = format!("cd 2>/dev/null || cd /; {POSIX_LOADER}");
        assert_eq!(line, format!("exec sudo -n -H -u 'ann' '-g' '#100' -- sh -c '{script}'"));
        assert_eq!(
            SudoOptions::default().loader().unwrap(),
            format!("exec sudo -n -H -- sh -c '{script}'")
        );
        assert_eq!(loader(None).unwrap(), LOADER);
        for user in ["", "-x", "a'b", "a\\b", "a!b", "a\nb"] {
            assert_eq!(
                sudo_to(user).loader().unwrap_err().kind,
                TransportErrorKind::Configuration,
                "{user:?}"
            );
        }
        for arg in ["-S", "--background", "it's"] {
            let sudo = SudoOptions { user: None, args: vec![arg.into()] };
            assert_eq!(
                sudo.loader().unwrap_err().kind,
                TransportErrorKind::Configuration,
                "{arg:?}"
            );
        }
    }

    #[test]
    fn sudo_refusals_get_message_and_hint() {
        let one = Some(Exit::Code(1));
        for (printed, exit, message, hint) in [
            (
                "sudo: a password is required",
                one,
                "ann needs a password to become cassandra",
                "ann ALL=(cassandra) NOPASSWD: ALL",
            ),
            (
                "sudo: no tty present and no askpass program specified",
                one,
                "a password",
                "NOPASSWD",
            ),
            ("sudo: sorry, you must have a tty to run sudo", one, "requiretty", "Defaults:ann"),
            ("ann is not in the sudoers file.", one, "no rule lets ann", "NOPASSWD"),
            (
                "Sorry, user ann is not allowed to execute '/bin/sh' as cassandra on n1.",
                one,
                "no rule lets ann become cassandra",
                "NOPASSWD",
            ),
            ("sudo: unknown user: cassandra", one, "unknown user cassandra", "--sudo=USER"),
            ("sudo: unknown user cassandra", one, "unknown user cassandra", "--sudo=USER"),
            (
                "sudo: effective uid is not 0, is /usr/bin/sudo on a file system with the 'nosuid' option set",
                one,
                "no root privileges",
                "setuid root",
            ),
            (
                "sudo: il est nécessaire de saisir un mot de passe",
                one,
                "ann may not become",
                "NOPASSWD",
            ),
            (
                "sh: 1: exec: sudo: not found",
                Some(Exit::Code(127)),
                "no sudo in the PATH",
                "install",
            ),
            ("sudo: Command not found.", one, "no sudo in the PATH of ann", "--ssh-username"),
            ("fish: Unknown command: sudo", Some(Exit::Code(127)), "no sudo", "install"),
            ("zsh:1: command not found: sudo", Some(Exit::Code(127)), "no sudo", "install"),
        ] {
            let fault = sudo_to("cassandra").denial_fault("ann", printed, exit).unwrap();
            assert_eq!(fault.kind, TransportErrorKind::Sudo);
            assert!(fault.message.starts_with("sudo denied: "), "{}", fault.message);
            assert!(fault.message.contains(message), "{printed}: {}", fault.message);
            assert!(fault.message.ends_with(printed) && fault.hint.contains(hint), "{fault:?}");
        }
    }

    #[test]
    fn other_output_is_not_blamed_on_sudo() {
        for (printed, code) in [
            ("this account is closed", 1),
            ("sudo: sh: command not found", 1),
            ("sh: not found", 127),
            ("", 1),
        ] {
            assert_eq!(
                sudo_to("root").denial_fault("ann", printed, Some(Exit::Code(code))),
                None,
                "{printed}"
            );
        }
    }
}
