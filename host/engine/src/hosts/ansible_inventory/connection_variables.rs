//! Classifies the Ansible variables that say how a host is reached or authenticated. Each is used,
//! or overridden by a flag, or refused by name if the host is a node. Values may be secret, and are
//! never shown.
use crate::EngineError;
use quorate_spec::LoginSettings;
use quorate_ssh::directive_matters;
use serde_json::Value;
use std::collections::BTreeMap;

/// The hint for inventories that only Ansible can read. A saved cluster cannot use a pipe.
pub(super) const LIST_HINT: &str =
    "run `ansible-inventory -i FILE --list >hosts.json`, and use --inventory hosts.json";

/// The variables of one host or group.
pub(crate) type AnsibleVariables = BTreeMap<String, Value>;

/// The login settings that flags give, and that therefore override an inventory.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct LoginFlags {
    /// `--ssh-username`
    user: bool,
    /// `--ssh-identity-file`
    key: bool,
    /// `--ssh-password-file` and its like.
    password: bool,
    /// `-J`
    jump: bool,
    /// `-F` with an ssh_config, which covers all SSH settings; `none` covers nothing.
    config: bool,
    /// `--sudo`
    sudo: bool,
}

impl LoginFlags {
    /// Records which settings `login` gives.
    pub(crate) fn from_login(login: &LoginSettings) -> Self {
        Self {
            user: login.user.is_some(),
            key: !login.identity_files.is_empty(),
            password: login.password.is_some(),
            jump: login.jump.is_some(),
            config: login.config.as_ref().is_some_and(|path| path.as_os_str() != "none"),
            sudo: login.sudo.is_some(),
        }
    }
}

/// The reason why a host cannot be reached as its inventory says, with a hint.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct HostRefusal {
    /// The description of the refused setting.
    pub(crate) message: String,
    /// The fix.
    pub(crate) hint: &'static str,
}

impl HostRefusal {
    /// Builds the error for the host at `location`.
    pub(crate) fn to_error(&self, location: &str) -> EngineError {
        EngineError::usage(format!("{location}: {}", self.message)).hint(self.hint)
    }
}

/// The connection variables of a host that quorate does not use.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct UnusedVariables {
    /// The first one that must not be ignored.
    pub(crate) refused: Option<HostRefusal>,
    /// The name of that variable.
    pub(crate) refused_name: Option<String>,
    /// Those that a flag overrides.
    pub(crate) overridden: Vec<String>,
}

/// The subject of a connection variable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum VariableKind {
    User,
    Key,
    Password,
    /// Arguments for `ssh`.
    SshArgs,
    /// Arguments for `ssh` that only name a jump host or a proxy.
    JumpHost,
    /// `ansible_host_key_checking`
    HostKeyChecking,
    /// `ansible_connection`
    Connection,
    /// `ansible_become`
    Sudo,
    /// A module for hardware keys.
    Pkcs11Provider,
    /// An SSH setting that quorate does not know.
    Unknown,
}

/// The variable of the host's address, and its older name.
pub(crate) const HOST: [&str; 2] = ["ansible_host", "ansible_ssh_host"];
/// The variable of the port, and its older name.
pub(crate) const PORT: [&str; 2] = ["ansible_port", "ansible_ssh_port"];
/// The variable of the user, and its older name.
pub(crate) const USER: [&str; 2] = ["ansible_user", "ansible_ssh_user"];

/// The name under which the ring knows the host.
pub(crate) const NODE: &str = "quorate_node";

/// The key of the object that stands for a value encrypted with Ansible Vault.
pub(super) const VAULT_KEY: &str = "__ansible_vault";

/// The variable that ranks groups of equal depth.
pub(crate) const PRIORITY: &str = "ansible_group_priority";

/// Returns a refusal unless a group's priority is the default, 1.
pub(crate) fn check_priority(group: &str, value: &Value) -> Option<HostRefusal> {
    (value_text(value) != "1").then(|| HostRefusal {
        message: format!("{PRIORITY} of {group} is not supported"),
        hint: LIST_HINT,
    })
}

/// SSH settings of Ansible that affect neither route nor authentication: timeouts, retries, file
/// transfer, connection sharing.
const IRRELEVANT_VARIABLES: &[&str] = &[
    "ansible_ssh_control_path",
    "ansible_ssh_control_path_dir",
    "ansible_ssh_pipelining",
    "ansible_ssh_reconnection_retries",
    "ansible_ssh_retries",
    "ansible_ssh_timeout",
    "ansible_ssh_transfer_method",
    "ansible_ssh_use_tty",
    "ansible_ssh_verbosity",
    "ansible_ssh_agent",
];

/// Returns whether a variable is used, or is reported if it can't be.
pub(super) fn is_recognized(name: &str) -> bool {
    let used = [&HOST[..], &PORT, &USER, &[NODE]];
    classify(name).is_some() || used.iter().any(|names| names.contains(&name))
}

fn classify(name: &str) -> Option<VariableKind> {
    if HOST.contains(&name)
        || PORT.contains(&name)
        || USER.contains(&name)
        || IRRELEVANT_VARIABLES.contains(&name)
    {
        return None;
    }
    Some(match name {
        "remote_user" | "ansible_remote_user" => VariableKind::User,
        "ansible_ssh_private_key_file"
        | "ansible_private_key_file"
        | "ansible_ssh_private_key"
        | "ansible_private_key"
        | "ansible_ssh_private_key_passphrase"
        | "ansible_private_key_passphrase" => VariableKind::Key,
        "ansible_password" | "ansible_ssh_pass" | "ansible_ssh_password" => VariableKind::Password,
        "ansible_ssh_common_args" | "ansible_ssh_extra_args" | "ansible_ssh_args" => {
            VariableKind::SshArgs
        }
        "ansible_paramiko_proxy_command" => VariableKind::JumpHost,
        "ansible_host_key_checking"
        | "ansible_ssh_host_key_checking"
        | "ansible_paramiko_host_key_checking" => VariableKind::HostKeyChecking,
        "ansible_connection" => VariableKind::Connection,
        "ansible_become" | "ansible_sudo" | "ansible_su" => VariableKind::Sudo,
        "ansible_pkcs11_provider" | "ansible_ssh_pkcs11_provider" => VariableKind::Pkcs11Provider,
        // Facts that somebody gathered.
        name if name.starts_with("ansible_ssh_host_key_") => return None,
        name if name.starts_with("ansible_ssh_") || name.starts_with("ansible_paramiko_") => {
            VariableKind::Unknown
        }
        _ => return None,
    })
}

/// Finds the variables of a host that are not used and must not be ignored silently.
pub(crate) fn find_unused(
    variables: &AnsibleVariables,
    login_flags: LoginFlags,
) -> UnusedVariables {
    let mut unused = UnusedVariables::default();
    for names in [HOST, PORT, USER] {
        if let (Some(one), Some(other)) = (variables.get(names[0]), variables.get(names[1]))
            && value_text(one) != value_text(other)
        {
            let message =
                format!("{} and {} mean the same but have different values", names[0], names[1]);
            refuse(&mut unused, names[1], HostRefusal { message, hint: "keep one of them" });
        }
    }
    for (name, value) in variables {
        let Some(variable_kind) = classify(name) else { continue };
        let Some((variable_kind, message)) = describe_unsupported(variable_kind, name, value)
        else {
            continue;
        };
        let (wins, hint) = override_and_hint(variable_kind, login_flags);
        match wins {
            true => unused.overridden.push(name.clone()),
            false => refuse(&mut unused, name, HostRefusal { message, hint }),
        }
    }
    unused
}

fn refuse(unused: &mut UnusedVariables, name: &str, refusal: HostRefusal) {
    unused.refused.get_or_insert(refusal);
    unused.refused_name.get_or_insert_with(|| name.to_owned());
}

/// Describes the setting that would be lost, without its value, and returns its kind. Returns
/// `None` if the value is harmless.
fn describe_unsupported(
    variable_kind: VariableKind,
    name: &str,
    value: &Value,
) -> Option<(VariableKind, String)> {
    let text = value_text(value);
    if text.is_empty() {
        return None;
    }
    if is_encrypted(value) {
        return Some((variable_kind, format!("{name} is encrypted with Ansible Vault")));
    }
    if is_template(&text) {
        return Some((variable_kind, format!("{name} is a template, which quorate cannot expand")));
    }
    let is = |words: [&str; 6]| words.contains(&text.to_lowercase().as_str());
    let is_true = is(["true", "yes", "on", "1", "y", "t"]);
    let what = match variable_kind {
        VariableKind::SshArgs => {
            let (variable_kind, word) = first_relevant_ssh_option(&text)?;
            return Some((
                variable_kind,
                format!("{name} has {word}, which quorate does not read from an inventory"),
            ));
        }
        VariableKind::Unknown
            if name == "ansible_ssh_executable" && (text == "ssh" || text.ends_with("/ssh")) =>
        {
            return None;
        }
        // With checking on, the ssh_config decides, as it does here.
        VariableKind::HostKeyChecking if is_true => return None,
        VariableKind::HostKeyChecking => {
            format!(
                "{name} turns off host key checking, which quorate does not allow in an inventory"
            )
        }
        VariableKind::Connection => match text.rsplit('.').next().unwrap_or_default() {
            "ssh" | "smart" | "paramiko" | "paramiko_ssh" => return None,
            kind => format!("ansible_connection is {kind}, but quorate only connects over SSH"),
        },
        VariableKind::Sudo if is(["false", "no", "off", "0", "n", "f"]) => return None,
        _ => format!("{name} is not read from an inventory"),
    };
    Some((variable_kind, what))
}

/// Returns `true` for a value that is encrypted with Ansible Vault.
pub(super) fn is_encrypted(value: &Value) -> bool {
    value.get(VAULT_KEY).is_some()
}

/// Returns `true` for a Jinja template, which `ansible-inventory --list` does not expand either.
pub(crate) fn is_template(text: &str) -> bool {
    text.contains("{{") || text.contains("{%")
}

/// Returns whether a flag overrides this kind of variable, and the hint for when none does.
fn override_and_hint(variable_kind: VariableKind, login_flags: LoginFlags) -> (bool, &'static str) {
    match variable_kind {
        VariableKind::User => {
            (login_flags.user, "rename it to ansible_user, or pass --ssh-username")
        }
        VariableKind::Key => (
            login_flags.key || login_flags.config,
            "pass --ssh-identity-file, or -F with an ssh_config that sets IdentityFile",
        ),
        VariableKind::Password => {
            (login_flags.password, "pass --ssh-password-file or --ask-ssh-password")
        }
        VariableKind::JumpHost => (
            login_flags.jump || login_flags.config,
            "pass the jump hosts with -J, or -F with an ssh_config that sets them",
        ),
        VariableKind::HostKeyChecking => (
            login_flags.config,
            "set StrictHostKeyChecking and UserKnownHostsFile in an ssh_config, and pass it with -F",
        ),
        VariableKind::Connection => {
            (false, "remove the variable, or select only the nodes with --inventory-group")
        }
        VariableKind::Sudo => (
            login_flags.sudo,
            "pass --sudo to run commands as root, or --sudo=USER for another user",
        ),
        VariableKind::SshArgs | VariableKind::Pkcs11Provider | VariableKind::Unknown => {
            (login_flags.config, "put the setting into an ssh_config, and pass it with -F")
        }
    }
}

/// Returns the first `ssh` option that affects route or authentication, as its letter or directive.
/// Jump options come last, because `-J` overrides only those.
fn first_relevant_ssh_option(args: &str) -> Option<(VariableKind, String)> {
    let more = |what: &str| Some((VariableKind::SshArgs, what.to_owned()));
    let Some(words) = shlex::split(args) else { return more("an unclosed quote") };
    let mut words = words.into_iter();
    let mut jump_option = None;
    while let Some(word) = words.next() {
        let option = match word.strip_prefix("-o") {
            Some("") => words.next().unwrap_or_default(),
            Some(option) => option.to_owned(),
            None if is_plain_flag(&word) => continue,
            None => match word.strip_prefix("-J") {
                Some(jump) => {
                    if jump.is_empty() {
                        words.next();
                    }
                    jump_option.get_or_insert("-J".to_owned());
                    continue;
                }
                None if word.starts_with('-') => {
                    return more(&word.chars().take(2).collect::<String>());
                }
                None => return more("an argument that is not an option"),
            },
        };
        let end = option.find(|c: char| c == '=' || c.is_whitespace()).unwrap_or(option.len());
        let directive = &option[..end];
        match directive.to_lowercase().as_str() {
            "proxyjump" | "proxycommand" => {
                jump_option.get_or_insert(directive.to_owned());
            }
            _ if directive_matters(directive.trim()) => return more(directive),
            _ => {}
        }
    }
    jump_option.map(|word| (VariableKind::JumpHost, word))
}

/// Returns `true` for `ssh` flags without a value that affect neither route nor authentication.
fn is_plain_flag(word: &str) -> bool {
    let letters = word.strip_prefix('-').unwrap_or_default();
    !letters.is_empty() && letters.chars().all(|letter| "AaCfKkNnqTtvXxY".contains(letter))
}

/// Formats a value as Ansible would in a command. Values other than strings keep their JSON form.
pub(crate) fn value_text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.trim().to_owned(),
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn unused_of(name: &str, value: impl Into<Value>, login_flags: LoginFlags) -> UnusedVariables {
        find_unused(&AnsibleVariables::from([(name.to_owned(), value.into())]), login_flags)
    }

    fn all_flags() -> LoginFlags {
        LoginFlags { user: true, key: true, password: true, jump: true, config: true, sudo: true }
    }

    /// Regression: each of these was ignored silently.
    #[test]
    fn connection_variables_are_refused_without_their_values() {
        for (name, value, words) in [
            ("ansible_ssh_common_args", "-o ProxyJump=s3cret", "ProxyJump"),
            (
                "ansible_ssh_common_args",
                "-C -o ControlMaster=auto -oProxyCommand='ssh -W %h:%p s3cret'",
                "ProxyCommand",
            ),
            ("ansible_ssh_extra_args", "-J s3cret", "-J"),
            ("ansible_ssh_extra_args", "-Js3cret -p 2222", "-p"),
            (
                "ansible_ssh_args",
                "-o 'StrictHostKeyChecking no' -o UserKnownHostsFile=/dev/null",
                "StrictHostKeyChecking",
            ),
            ("ansible_ssh_args", "-i s3cret", "-i"),
            ("ansible_ssh_args", "-o \"x", "unclosed quote"),
            ("ansible_ssh_executable", "/opt/s3cret/wrapper", "ansible_ssh_executable"),
            ("ansible_ssh_private_key_file", "s3cret", "ansible_ssh_private_key_file"),
            ("ansible_private_key_file", "s3cret", "ansible_private_key_file"),
            ("ansible_password", "s3cret", "ansible_password"),
            ("ansible_ssh_pass", "s3cret", "ansible_ssh_pass"),
            ("ansible_ssh_password", "s3cret", "ansible_ssh_password"),
            ("ansible_host_key_checking", "False", "ansible_host_key_checking"),
            ("ansible_ssh_host_key_checking", "no", "ansible_ssh_host_key_checking"),
            ("remote_user", "s3cret", "remote_user"),
            ("ansible_become", "yes", "ansible_become"),
            ("ansible_become", "{{ s3cret }}", "ansible_become is a template"),
            ("ansible_become", "s3cret", "ansible_become"),
            ("ansible_become", "{% if s3cret %}no{% endif %}", "ansible_become is a template"),
            ("ansible_ssh_executable", "{{ s3cret }}/ssh", "is a template"),
            ("ansible_ssh_common_args", "-o ControlPersist={{s3cret}}", "is a template"),
            ("ansible_host_key_checking", "{{ s3cret }}", "is a template"),
            ("ansible_pkcs11_provider", "s3cret", "ansible_pkcs11_provider"),
            ("ansible_ssh_new_setting", "s3cret", "ansible_ssh_new_setting"),
        ] {
            let refused = unused_of(name, value, LoginFlags::default()).refused.unwrap();
            assert!(refused.message.contains(words), "{name}: {}", refused.message);
            assert!(!refused.message.contains("s3cret"), "{}", refused.message);
            let won = unused_of(name, value, all_flags());
            assert_eq!((won.refused, won.overridden), (None, vec![name.to_owned()]), "{name}");
        }
        for kind in ["local", "docker", "community.docker.docker", "winrm"] {
            let refused = unused_of("ansible_connection", kind, all_flags()).refused.unwrap();
            assert!(refused.message.contains("only connects over SSH"), "{}", refused.message);
        }
        assert!(unused_of("ansible_become", true, LoginFlags::default()).refused.is_some());
        assert!(
            unused_of("ansible_host_key_checking", false, LoginFlags::default()).refused.is_some()
        );
        let vault = serde_json::json!({"__ansible_vault": "s3cret"});
        assert!(unused_of("ansible_password", vault, LoginFlags::default()).refused.is_some());
        let both = AnsibleVariables::from([
            ("ansible_host".to_owned(), "a".into()),
            ("ansible_ssh_host".to_owned(), "b".into()),
        ]);
        assert!(find_unused(&both, all_flags()).refused.unwrap().message.contains("differ"));
    }

    /// Regression: `-J` overrode all of them, and the host key settings were lost silently.
    #[test]
    fn jump_flag_overrides_only_jump_options() {
        let jump = LoginFlags { jump: true, ..LoginFlags::default() };
        for args in ["-J b", "-Jb -C", "-o ProxyJump=b", "-o proxycommand='nc %h' -J b"] {
            let won = unused_of("ansible_ssh_common_args", args, jump);
            assert_eq!(won.refused, None, "{args}");
            assert_eq!(won.overridden, ["ansible_ssh_common_args"], "{args}");
        }
        for (args, word) in [
            ("-o StrictHostKeyChecking=yes -o UserKnownHostsFile=/k", "StrictHostKeyChecking"),
            ("-o ProxyJump=b -o UserKnownHostsFile=/k", "UserKnownHostsFile"),
            ("-J b -i /k", "-i"),
            ("-Jb b2", "an argument that is not an option"),
        ] {
            let refused = unused_of("ansible_ssh_common_args", args, jump).refused.unwrap();
            assert!(refused.message.contains(word), "{args}: {}", refused.message);
            assert!(!refused.hint.contains("-J"), "{args}: {}", refused.hint);
        }
        for (name, value) in
            [("ansible_ssh_executable", "/opt/wrapper"), ("ansible_ssh_args", "{{ x }}")]
        {
            assert!(unused_of(name, value, jump).refused.is_some(), "{name}");
        }
        assert_eq!(unused_of("ansible_paramiko_proxy_command", "nc %h", jump).refused, None);
        // `-F none` overrides nothing.
        let args = "-o UserKnownHostsFile=/k";
        for (config, wins) in [("none", false), ("/c", true)] {
            let login = LoginSettings { config: Some(config.into()), ..LoginSettings::default() };
            let refused =
                unused_of("ansible_ssh_common_args", args, LoginFlags::from_login(&login)).refused;
            assert_eq!(refused.is_none(), wins, "{config}");
        }
    }

    #[test]
    fn irrelevant_variables_are_ignored() {
        for (name, value) in [
            ("ansible_ssh_common_args", "-C -o ControlMaster=auto -o ControlPersist=60s -vvv"),
            ("ansible_ssh_common_args", ""),
            ("ansible_ssh_executable", "/usr/bin/ssh"),
            ("ansible_connection", "ssh"),
            ("ansible_connection", "ansible.builtin.ssh"),
            ("ansible_connection", "paramiko"),
            ("ansible_host_key_checking", "True"),
            ("ansible_become", "false"),
            ("ansible_become_user", "root"),
            ("ansible_python_interpreter", "/usr/bin/python3"),
            ("ansible_ssh_retries", "3"),
            ("ansible_ssh_host_key_rsa_public", "AAAA"),
            ("ansible_host", "10.0.0.1"),
            ("rack", "r1"),
        ] {
            assert_eq!(
                unused_of(name, value, LoginFlags::default()),
                UnusedVariables::default(),
                "{name}"
            );
        }
    }
}
