//! The operator's options for all SSH connections.
use crate::handshake_limit::SharedHandshakeLimit;
use quorate_ports::{Secret, TransportError, TransportErrorKind};
use std::{env, fmt, path::PathBuf, sync::Arc};

/// Receives one-line messages that the operator should see once, such as accepted fingerprints and
/// ignored directives.
pub type MessageSink = Arc<dyn Fn(&str) + Send + Sync>;

/// Prompts the operator for a secret, without echo. Returns `None` if there is no operator or no
/// answer.
pub type SecretPrompt = Arc<dyn Fn(&str) -> Option<Secret> + Send + Sync>;

/// The host keys that a machine brought when it checked in with a server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReportedKeys {
    /// The machine's id.
    pub machine: String,
    /// Each key, as `TYPE BASE64`.
    pub keys: Vec<String>,
    /// An admin has approved them, so they override all other keys of the address.
    pub is_approved: bool,
}

type KeyLookup = dyn Fn(&str) -> Option<ReportedKeys> + Send + Sync;

/// Returns the reported keys of the machine at an address. It is asked before each login.
#[derive(Clone)]
pub struct ReportedKeySource(pub Arc<KeyLookup>);

impl fmt::Debug for ReportedKeySource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ReportedKeySource")
    }
}

/// Options for reaching hosts. They override `~/.ssh/config`.
#[derive(Clone)]
pub struct SshOptions {
    /// Read instead of `~/.ssh/config` and the system's file; `none` reads no file.
    pub config_file: Option<PathBuf>,
    /// Read after `~/.ssh/config`: the system's file.
    pub system_config: Option<PathBuf>,
    /// Jump hosts for all nodes, as `ssh -J` takes them; `none`: no node is reached through one.
    pub jump: Option<String>,
    /// Logs in as this user everywhere.
    pub user: Option<String>,
    /// Connects to this port everywhere.
    pub port: Option<u16>,
    /// Offered first, before what the configuration names and the agent holds.
    pub identity_files: Vec<PathBuf>,
    /// A `known_hosts` file of addresses without ports. A host that it lists must have one of
    /// those keys, whatever the configuration and the other files say.
    pub pinned_keys: Option<PathBuf>,
    /// The keys of hosts that no file lists.
    pub reported_keys: Option<ReportedKeySource>,
    /// Tried if no key is accepted.
    pub password: Option<Secret>,
    /// Prompts for the passphrases of encrypted keys, once each and only if a host accepts the key.
    /// `None` disables prompting.
    pub passphrase_prompt: Option<SecretPrompt>,
    /// Limit for concurrent handshakes.
    pub max_handshakes: usize,
    /// A further limit, which this pool shares with others.
    pub shared_handshakes: Option<SharedHandshakeLimit>,
    /// These are a server's options: `home` itself takes the place of `~/.ssh`, and no agent, no
    /// system-wide `known_hosts` and no passphrase is used.
    pub is_isolated: bool,
    /// The operator's home directory: `~` in the configuration, and where `.ssh` is.
    pub home: PathBuf,
    /// The operator's user name, used if nothing names another.
    pub local_user: String,
    /// The agent's socket, used unless `IdentityAgent` names another.
    pub agent_socket: Option<PathBuf>,
    /// Receives messages for the operator.
    pub notice: MessageSink,
}

impl SshOptions {
    /// Defaults for a home directory and user name: no overrides, no system's file, no agent, 64
    /// handshakes.
    pub fn new(home: impl Into<PathBuf>, local_user: impl Into<String>) -> Self {
        Self {
            config_file: None,
            system_config: None,
            jump: None,
            user: None,
            port: None,
            identity_files: Vec::new(),
            pinned_keys: None,
            reported_keys: None,
            password: None,
            passphrase_prompt: None,
            max_handshakes: 64,
            shared_handshakes: None,
            is_isolated: false,
            home: home.into(),
            local_user: local_user.into(),
            agent_socket: None,
            notice: Arc::new(|_| {}),
        }
    }

    /// Defaults from the environment: `HOME`, `USER` or `LOGNAME` (else `/etc/passwd`),
    /// `SSH_AUTH_SOCK`.
    ///
    /// # Errors
    /// When the environment names no home directory or no user.
    pub fn from_env() -> Result<Self, TransportError> {
        let home =
            env::home_dir().filter(|home| !home.as_os_str().is_empty()).ok_or_else(|| {
                missing(
                    "cannot find ~/.ssh and its keys: the home directory is unknown",
                    "set the environment variable HOME",
                )
            })?;
        let mut options = Self::new(home, required_user()?);
        options.system_config = Some("/etc/ssh/ssh_config".into());
        options.agent_socket =
            env::var_os("SSH_AUTH_SOCK").filter(|path| !path.is_empty()).map(PathBuf::from);
        Ok(options)
    }

    /// Defaults for a server, which has its own `directory` in place of `~/.ssh`. See
    /// [`Self::is_isolated`].
    ///
    /// # Errors
    /// When the environment names no user.
    pub fn isolated(directory: impl Into<PathBuf>) -> Result<Self, TransportError> {
        Ok(Self { is_isolated: true, ..Self::new(directory, required_user()?) })
    }

    /// Returns the directory of `config`, `known_hosts` and the default keys.
    pub(crate) fn ssh_directory(&self) -> PathBuf {
        if self.is_isolated { self.home.clone() } else { self.home.join(".ssh") }
    }
}

fn missing(message: &str, hint: &str) -> TransportError {
    TransportError {
        host: "ssh".into(),
        kind: TransportErrorKind::Configuration,
        message: message.into(),
        hint: hint.into(),
    }
}

fn required_user() -> Result<String, TransportError> {
    local_user().ok_or_else(|| {
        missing(
            "cannot find the local user name in USER, LOGNAME or /etc/passwd",
            "set the environment variable USER",
        )
    })
}

/// The user who runs this process: `USER` or `LOGNAME`, else as `/etc/passwd` has it.
pub fn local_user() -> Option<String> {
    let named = |name: &&str| env::var(name).ok().filter(|value| !value.is_empty());
    ["USER", "LOGNAME"].iter().find_map(named).or_else(account_name)
}

/// The name of this process's account in `/etc/passwd`: services and containers often set no USER.
fn account_name() -> Option<String> {
    use std::os::unix::fs::MetadataExt;
    let uid = std::fs::metadata("/proc/self").ok()?.uid().to_string();
    let accounts = std::fs::read_to_string("/etc/passwd").ok()?;
    accounts.lines().find_map(|line| {
        let mut fields = line.split(':');
        let (name, id) = (fields.next()?, fields.nth(1)?);
        (id == uid && !name.is_empty()).then(|| name.to_owned())
    })
}

impl fmt::Debug for SshOptions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SshOptions")
            .field("config_file", &self.config_file)
            .field("user", &self.user)
            .field("home", &self.home)
            .finish_non_exhaustive()
    }
}
