//! Flags for SSH logins, sudo and the directories used on the nodes.
use super::secret_reference::SecretReferenceParser;
use clap::Args;
use quorate_spec::SecretReference;
use std::path::PathBuf;

/// How to log in.
#[derive(Clone, Debug, Default, Args)]
#[command(next_help_heading = "SSH")]
pub(crate) struct SshArgs {
    /// Read this ssh_config instead of ~/.ssh/config
    #[arg(short = 'F', long = "ssh-config", value_name = "FILE")]
    pub(crate) ssh_config: Option<PathBuf>,
    /// SSH user
    #[arg(long, value_name = "USER")]
    pub(crate) ssh_username: Option<String>,
    /// SSH private key
    ///
    /// May be repeated.
    #[arg(long, value_name = "FILE")]
    pub(crate) ssh_identity_file: Vec<PathBuf>,
    /// Connect through jump hosts, as `ssh -J` does
    ///
    /// The form is `[USER@]HOST[:PORT],…`. `none` turns off the jump hosts of the ssh_config.
    #[arg(short = 'J', long, value_name = "HOSTS", value_parser = parse_jump_hosts)]
    pub(crate) ssh_jump: Option<String>,
    #[command(flatten)]
    pub(crate) password: PasswordArgs,
    /// Maximum number of SSH handshakes at a time
    #[arg(long, value_name = "N", default_value_t = 64)]
    pub(crate) ssh_handshakes: usize,
    /// Directory for quorate's state on the nodes [default: ~/.quorate]
    #[arg(long, value_name = "DIR", value_parser = remote_dir)]
    pub(crate) remote_dir: Option<String>,
    /// Directory for the cluster lock files on the nodes [default: /tmp]
    ///
    /// It must be writable by all users, and the same for every operator.
    #[arg(long, value_name = "DIR", value_parser = lease_dir)]
    pub(crate) lease_dir: Option<String>,
    /// Use sudo on the nodes, as root or as USER
    ///
    /// sudo must not ask for a password.
    #[arg(long, value_name = "USER", num_args = 0..=1, require_equals = true, alias = "use-sudo")]
    pub(crate) sudo: Option<Option<String>>,
    /// Extra arguments for sudo, such as '-g cassandra'
    #[arg(long, value_name = "ARGS", requires = "sudo", allow_hyphen_values = true)]
    pub(crate) sudo_args: Option<String>,
}

fn parse_jump_hosts(text: &str) -> Result<String, String> {
    quorate_engine::check_jump_hosts(text).map(|()| text.to_owned())
}

fn remote_dir(text: &str) -> Result<String, String> {
    quorate_engine::check_remote_dir(text).map(|()| text.to_owned())
}

fn lease_dir(text: &str) -> Result<String, String> {
    quorate_engine::check_lease_dir(text).map(|()| text.to_owned())
}

/// Where the password comes from. It is tried behind the keys, and never written down.
#[derive(Clone, Default, Args)]
#[command(next_help_heading = "SSH")]
#[group(id = "password", multiple = false)]
pub(crate) struct PasswordArgs {
    /// SSH password (unsafe: other local users can see it in `ps`)
    ///
    /// A password is used only if key authentication fails.
    #[arg(long, value_name = "PASSWORD")]
    pub(crate) ssh_password: Option<String>,
    /// Read the SSH password from `file:PATH`, `env:NAME` or `exec:COMMAND`
    #[arg(long, value_name = "SOURCE", value_parser = SecretReferenceParser)]
    pub(crate) ssh_password_from: Option<SecretReference>,
    /// Local file with the SSH password on its first line
    #[arg(long, value_name = "FILE")]
    pub(crate) ssh_password_file: Option<PathBuf>,
    /// Prompt for the SSH password
    #[arg(long)]
    pub(crate) ask_ssh_password: bool,
}

/// Omits the password.
impl std::fmt::Debug for PasswordArgs {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("PasswordArgs")
            .field("file", &self.ssh_password_file)
            .finish_non_exhaustive()
    }
}
