//! Resolves the configuration and the operator's options into a `HostConfig` for one host. As in
//! OpenSSH the first value wins, except that `IdentityFile` lines add up.
use super::{
    algorithm_selection::Algorithms,
    destination::Destination,
    file_parser::{ConfigFile, ConfigLine},
    host_matching::{EffectiveDirectives, MatchContext, MatchExecCache, collect_directives},
    proxy_settings::{JumpHost, Proxy, parse_jump_hosts},
    token_expansion::{ConfigTokens, check_shell_safe, expand_host_name},
};
use crate::{options::SshOptions, transport_fault::TransportFault};
use quorate_ports::TransportErrorKind;
use std::{
    net::IpAddr,
    path::{Path, PathBuf},
    time::Duration,
};

/// The resolved settings for connecting to a host.
#[derive(Clone, Debug)]
pub(crate) struct HostConfig {
    /// The host as it was given.
    pub(crate) original: String,
    /// Name or address to connect to.
    pub(crate) host_name: String,
    /// Its port.
    pub(crate) port: u16,
    /// The remote user.
    pub(crate) user: String,
    /// Key files in the order in which they are offered.
    pub(crate) identities: Vec<IdentityFile>,
    /// Keys of the agent that belong to none of the files are not offered.
    pub(crate) identities_only: bool,
    /// The agent.
    pub(crate) agent: AgentSetting,
    /// What to do with host keys.
    pub(crate) host_key_policy: HostKeyPolicy,
    /// `HostKeyAlias`: looked up instead of name and port.
    pub(crate) key_alias: Option<String>,
    /// Known hosts files of the user. New keys are written to the first one.
    pub(crate) user_known_hosts: Vec<PathBuf>,
    /// Known hosts files that are only read.
    pub(crate) global_known_hosts: Vec<PathBuf>,
    /// Whether names are written hashed.
    pub(crate) hash_known_hosts: bool,
    /// For TCP, and again for the key exchange.
    pub(crate) connect_timeout: Duration,
    /// Which addresses of a name are used.
    pub(crate) family: Option<AddressFamily>,
    /// The proxy, if any.
    pub(crate) proxy: Proxy,
    /// `CertificateFile`: certificates of the user's keys, in addition to those next to the key
    /// files.
    pub(crate) certificates: Vec<PathBuf>,
    /// Authentication methods, in the order in which they are tried.
    pub(crate) methods: Vec<AuthMethod>,
    /// The local address that connections come from.
    pub(crate) bind_address: Option<IpAddr>,
    /// `ConnectionAttempts`, which can only raise our own retry budget.
    pub(crate) connection_attempts: u32,
    /// `RevokedHostKeys`: lists of keys that no host may show.
    pub(crate) revoked_key_files: Vec<PathBuf>,
    /// The algorithms allowed for the connection.
    pub(crate) algorithms: Algorithms,
    /// `NoHostAuthenticationForLocalhost`: at a loopback address any key passes.
    pub(crate) trusts_loopback: bool,
    /// `KbdInteractiveDevices`: the devices that the server is asked to use.
    pub(crate) kbd_interactive_devices: Option<String>,
    /// Authentication methods that the configuration enables and quorate does not support.
    pub(crate) unsupported_methods: Vec<&'static str>,
    /// Messages for the operator about settings without effect: obsolete directives and unknown
    /// algorithms.
    pub(crate) ignored: Vec<String>,
    /// The host is a jump host. It does not get the password, which is for the nodes.
    pub(crate) is_jump: bool,
    /// The directory that a server has in place of `~/.ssh`, for messages.
    pub(crate) server_directory: Option<PathBuf>,
    /// [`crate::SshOptions::pinned_keys`].
    pub(crate) pinned_keys: Option<PathBuf>,
    /// [`crate::SshOptions::reported_keys`].
    pub(crate) reported_keys: Option<crate::options::ReportedKeySource>,
}

/// An authentication method.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AuthMethod {
    /// With a key, or a certificate of one.
    PublicKey,
    /// With the password, as the answer to the server's only question.
    KeyboardInteractive,
    /// With the password.
    Password,
}

/// A key file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct IdentityFile {
    /// Where it is.
    pub(crate) path: PathBuf,
    /// It was named explicitly, so its absence is reported.
    pub(crate) is_explicit: bool,
}

/// The SSH agent to use.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum AgentSetting {
    /// No agent.
    None,
    /// The agent at this socket.
    Socket(PathBuf),
}

/// `StrictHostKeyChecking`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum HostKeyPolicy {
    /// Only known keys.
    Strict,
    /// Unknown hosts are learnt, changed keys refused.
    AcceptNew,
    /// Changed keys are accepted too.
    Off,
}

/// `AddressFamily`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AddressFamily {
    /// IPv4 only.
    V4,
    /// IPv6 only.
    V6,
}

impl AddressFamily {
    /// Whether an address is of this family.
    pub(crate) fn contains(self, address: IpAddr) -> bool {
        address.is_ipv4() == (self == Self::V4)
    }
}

/// Resolves hosts against one configuration.
#[derive(Debug)]
pub(crate) struct ConfigResolver<'a> {
    /// The configuration: the operator's file, then the system's.
    pub(crate) files: &'a [ConfigFile],
    /// Options that override the configuration.
    pub(crate) options: &'a SshOptions,
    /// `Match exec`
    pub(crate) commands: &'a MatchExecCache,
}

/// Settings that override the files for one host.
struct HostOverrides<'a> {
    user: Option<&'a str>,
    port: Option<u16>,
    identity_files: &'a [PathBuf],
    proxy: Option<Proxy>,
}

impl ConfigResolver<'_> {
    /// Resolves a node that was given as `[user@]host`.
    ///
    /// # Errors
    /// A directive that applies to the host is invalid or unsupported.
    pub(crate) fn resolve(&self, given: &str) -> Result<HostConfig, TransportFault> {
        let wrong = |message| TransportFault::new(TransportErrorKind::Configuration, message);
        let Destination { user: given_user, host: original, port: given_port } =
            Destination::parse(given).map_err(wrong)?;
        let proxy = match &self.options.jump {
            Some(text) => Some(proxy_from_jumps(parse_jump_hosts(text).map_err(|message| {
                TransportFault::new(
                    TransportErrorKind::Configuration,
                    format!("--ssh-jump: {message}"),
                )
            })?)),
            None => None,
        };
        let overrides = HostOverrides {
            user: self.options.user.as_deref().or(given_user),
            port: self.options.port.or(given_port),
            identity_files: &self.options.identity_files,
            proxy,
        };
        self.build_config(original, overrides)
    }

    /// Resolves a jump host. As with `ssh`, the command line does not apply to it. With
    /// `has_previous_hop`, it is reached through its predecessor in the list, whatever the files
    /// say.
    ///
    /// # Errors
    /// As for a node.
    pub(crate) fn resolve_jump(
        &self,
        jump: &JumpHost,
        has_previous_hop: bool,
    ) -> Result<HostConfig, TransportFault> {
        let overrides = HostOverrides {
            user: jump.user.as_deref(),
            port: jump.port,
            identity_files: &[],
            proxy: has_previous_hop.then_some(Proxy::None),
        };
        Ok(HostConfig { is_jump: true, ..self.build_config(&jump.host, overrides)? })
    }

    /// Returns the directives that apply to a host, and the name to connect to.
    fn effective_directives<'v>(
        &'v self,
        original: &str,
        overrides: &HostOverrides<'_>,
    ) -> Result<(EffectiveDirectives<'v>, String), TransportFault> {
        let mut values = EffectiveDirectives::default();
        let context = MatchContext {
            original,
            host: original,
            is_final_pass: false,
            user: overrides.user,
            port: overrides.port,
            local_user: &self.options.local_user,
            home: &self.options.home,
            exec_cache: self.commands,
        };
        for file in self.files {
            collect_directives(file, &context, true, &mut values)?;
        }
        let host_name = match values.first.get("hostname") {
            Some(line) => expand_host_name(&line.arguments[0], original)
                .map_err(|message| line.fault(message))?,
            None => original.to_owned(),
        };
        // OpenSSH leaves an IPv6 address as it is: its zone is the name of an interface.
        let host_name = if host_name.contains(':') { host_name } else { host_name.to_lowercase() };
        if values.needs_final_pass {
            let host = host_name.to_lowercase();
            for file in self.files {
                collect_directives(
                    file,
                    &MatchContext { host: &host, is_final_pass: true, ..context },
                    true,
                    &mut values,
                )?;
            }
        }
        Ok((values, host_name))
    }

    fn build_config(
        &self,
        original: &str,
        overrides: HostOverrides<'_>,
    ) -> Result<HostConfig, TransportFault> {
        let (values, host_name) = self.effective_directives(original, &overrides)?;
        let port = match (overrides.port, values.first.get("port")) {
            (Some(port), _) => port,
            (None, Some(line)) => line.number()?,
            (None, None) => 22,
        };
        let user = match (overrides.user, values.user()?) {
            (Some(user), _) | (None, Some(user)) => user.to_owned(),
            (None, None) => self.options.local_user.clone(),
        };
        let key_alias = values.text("hostkeyalias").map(str::to_lowercase);
        let tokens = ConfigTokens {
            host: &host_name,
            original,
            port,
            user: &user,
            local_user: &self.options.local_user,
            home: &self.options.home,
            key_alias: key_alias.as_deref().unwrap_or(original),
        };
        let ssh = self.options.ssh_directory();
        let mut ignored = values.obsolete_notices();
        Ok(HostConfig {
            identities: identities(&values, overrides.identity_files, &tokens, &ssh)?,
            identities_only: values.flag("identitiesonly")?.unwrap_or(false),
            agent: self.agent(&values, &tokens, &mut ignored)?,
            host_key_policy: values.policy()?,
            user_known_hosts: values
                .known_hosts("userknownhostsfile", &tokens)?
                .unwrap_or_else(|| vec![ssh.join("known_hosts"), ssh.join("known_hosts2")]),
            global_known_hosts: values
                .known_hosts("globalknownhostsfile", &tokens)?
                .unwrap_or_else(|| {
                    let files = ["/etc/ssh/ssh_known_hosts", "/etc/ssh/ssh_known_hosts2"];
                    if self.options.is_isolated {
                        Vec::new()
                    } else {
                        files.map(PathBuf::from).to_vec()
                    }
                }),
            hash_known_hosts: values.flag("hashknownhosts")?.unwrap_or(false),
            connect_timeout: values.connect_timeout()?,
            family: values.family()?,
            proxy: match overrides.proxy {
                Some(proxy) => proxy,
                None => proxy(&values, &tokens)?,
            },
            algorithms: values.algorithms(&mut ignored)?,
            trusts_loopback: key_alias.is_none()
                && values.flag("nohostauthenticationforlocalhost")?.unwrap_or(false),
            kbd_interactive_devices: values.text("kbdinteractivedevices").map(str::to_owned),
            unsupported_methods: values.unsupported_methods()?,
            certificates: paths(&values.certificate_files, &tokens)?,
            methods: values.methods()?,
            bind_address: values.bind()?,
            connection_attempts: values
                .first
                .get("connectionattempts")
                .map_or(Ok(1), |line| line.number())?,
            revoked_key_files: values.known_hosts("revokedhostkeys", &tokens)?.unwrap_or_default(),
            ignored,
            is_jump: false,
            original: original.to_owned(),
            pinned_keys: self.options.pinned_keys.clone(),
            reported_keys: self.options.reported_keys.clone(),
            server_directory: self.options.is_isolated.then_some(ssh),
            host_name,
            port,
            user,
            key_alias,
        })
    }

    fn agent(
        &self,
        values: &EffectiveDirectives<'_>,
        tokens: &ConfigTokens<'_>,
        ignored: &mut Vec<String>,
    ) -> Result<AgentSetting, TransportFault> {
        let from_environment =
            || self.options.agent_socket.clone().map_or(AgentSetting::None, AgentSetting::Socket);
        let Some(line) = values.first.get("identityagent") else { return Ok(from_environment()) };
        let value = line.arguments[0].as_str();
        match value.strip_prefix('$') {
            _ if value == "none" => Ok(AgentSetting::None),
            _ if self.options.is_isolated => {
                ignored.push(format!(
                    "{}:{}: ignoring IdentityAgent because the quorate server uses no SSH agent",
                    line.file.display(),
                    line.number
                ));
                Ok(AgentSetting::None)
            }
            _ if value == "SSH_AUTH_SOCK" => Ok(from_environment()),
            Some(name) if !name.starts_with('{') => match std::env::var_os(name) {
                Some(path) => Ok(AgentSetting::Socket(path.into())),
                None => Err(line.fault(format!("IdentityAgent: the variable {name} is not set"))),
            },
            _ => tokens
                .expand_path(value)
                .map(AgentSetting::Socket)
                .map_err(|message| line.fault(message)),
        }
    }
}

fn proxy_from_jumps(jumps: Vec<JumpHost>) -> Proxy {
    if jumps.is_empty() { Proxy::None } else { Proxy::JumpHost(jumps) }
}

fn proxy(
    values: &EffectiveDirectives<'_>,
    tokens: &ConfigTokens<'_>,
) -> Result<Proxy, TransportFault> {
    if let Some(line) = values.first.get("proxyjump") {
        // As OpenSSH reads it: the rest of the line, up to a comment.
        let given = line.raw_arguments.split('#').next().unwrap_or_default().trim_end();
        let read =
            || tokens.expand_command(&unquoted(given)).and_then(|text| parse_jump_hosts(&text));
        return read().map(proxy_from_jumps).map_err(|message| line.fault(message));
    }
    match values.first.get("proxycommand") {
        Some(line) if !line.raw_arguments.eq_ignore_ascii_case("none") => {
            if values.flag("proxyusefdpass")? == Some(true) {
                let line = values.first["proxyusefdpass"];
                return Err(line.fault("ProxyUseFdpass is not supported").hint(
                    "remove ProxyUseFdpass, and use a ProxyCommand that talks over its \
                         standard input and output, such as `nc %h %p`",
                ));
            }
            check_shell_safe(tokens).map_err(|message| line.fault(message))?;
            tokens
                .expand_command(&line.raw_arguments)
                .map(Proxy::Command)
                .map_err(|message| line.fault(message))
        }
        _ => Ok(Proxy::None),
    }
}

/// Without the quotes around the whole.
fn unquoted(text: &str) -> String {
    let inside = text.strip_prefix('"').and_then(|text| text.strip_suffix('"'));
    inside.unwrap_or(text).to_owned()
}

/// The files that lines name, each once: a `Match final` has all lines read twice.
fn paths(lines: &[&ConfigLine], tokens: &ConfigTokens<'_>) -> Result<Vec<PathBuf>, TransportFault> {
    let mut paths = Vec::new();
    for line in lines.iter().filter(|line| !line.arguments[0].eq_ignore_ascii_case("none")) {
        let path = tokens.expand_path(&line.arguments[0]).map_err(|message| line.fault(message))?;
        if !paths.contains(&path) {
            paths.push(path);
        }
    }
    Ok(paths)
}

fn identities(
    values: &EffectiveDirectives<'_>,
    given: &[PathBuf],
    tokens: &ConfigTokens<'_>,
    ssh: &Path,
) -> Result<Vec<IdentityFile>, TransportFault> {
    let mut identities: Vec<IdentityFile> = Vec::new();
    let mut add = |path: PathBuf, is_explicit| {
        if !identities.iter().any(|identity| identity.path == path) {
            identities.push(IdentityFile { path, is_explicit });
        }
    };
    given.iter().for_each(|path| add(path.clone(), true));
    paths(&values.identity_files, tokens)?.into_iter().for_each(|path| add(path, true));
    if values.identity_files.is_empty() && given.is_empty() {
        for name in ["id_ed25519", "id_ecdsa", "id_rsa"] {
            add(ssh.join(name), false);
        }
    }
    Ok(identities)
}

#[cfg(test)]
#[path = "host_config_tests.rs"]
mod tests;
