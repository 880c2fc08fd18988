//! Variables of an Ansible inventory that say how a host is reached or proved. Each is used or,
//! where the host is a node, refused by name; a flag that says the same wins over it. Values may be
//! secret, and aren't shown.
use crate::Error;
use quorate_spec::Login;
use quorate_ssh::directive_matters;
use serde_json::Value;
use std::collections::BTreeMap;

/// Of one host, its own and its groups'.
pub(crate) type Variables = BTreeMap<String, Value>;

/// What flags say, so that nothing in an inventory is lost that says it too.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct LoginFlags {
    /// `--ssh-username`
    user: bool,
    /// `--ssh-identity-file`
    key: bool,
    /// `--ssh-password-file` and its like.
    password: bool,
    /// `-J`
    way: bool,
    /// `-F` with an ssh_config, which says all of it; `none` says nothing.
    config: bool,
    /// `--sudo`
    sudo: bool,
}

impl LoginFlags {
    /// What these flags say.
    pub(crate) fn by(login: &Login) -> Self {
        Self {
            user: login.user.is_some(),
            key: !login.identity_files.is_empty(),
            password: login.password.is_some(),
            way: login.jump.is_some(),
            config: login.config.as_ref().is_some_and(|path| path.as_os_str() != "none"),
            sudo: login.sudo.is_some(),
        }
    }
}

/// Why a host can't be reached as its inventory says, and the cure.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Refusal {
    /// What is refused.
    pub(crate) what: String,
    /// What to do.
    pub(crate) hint: &'static str,
}

impl Refusal {
    /// The error, for the host at a place.
    pub(crate) fn error(&self, place: &str) -> Error {
        Error::usage(format!("{place}: {}", self.what)).hint(self.hint)
    }
}

/// What isn't used of a host's variables.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Unused {
    /// The first that must not be passed over.
    pub(crate) refused: Option<Refusal>,
    /// Those that a flag wins over.
    pub(crate) overridden: Vec<String>,
}

/// What a variable is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum About {
    User,
    Key,
    Password,
    /// Words for `ssh`.
    Words,
    /// Words for `ssh` that only say the way there.
    Way,
    /// `ansible_host_key_checking`
    Checking,
    /// `ansible_connection`
    Connection,
    /// `ansible_become`
    Sudo,
    /// A module for hardware keys.
    Module,
    /// An SSH setting that nobody here knows.
    Unknown,
}

/// Used, each with its older name.
pub(crate) const HOST: [&str; 2] = ["ansible_host", "ansible_ssh_host"];
/// The same of ports.
pub(crate) const PORT: [&str; 2] = ["ansible_port", "ansible_ssh_port"];
/// The same of users.
pub(crate) const USER: [&str; 2] = ["ansible_user", "ansible_ssh_user"];

/// The name under which the ring knows the host.
pub(crate) const NODE: &str = "quorate_node";

/// Which of two groups as deep as each other wins.
pub(crate) const PRIORITY: &str = "ansible_group_priority";

/// Why a group's priority is refused, unless it is the one that all have.
pub(crate) fn priority(group: &str, value: &Value) -> Option<Refusal> {
    (text(value) != "1").then(|| Refusal {
        what: format!("{PRIORITY} of {group} is not read"),
        hint: "ansible-inventory -i FILE --list settles which group wins: give what it prints with --inventory",
    })
}

/// Settings of Ansible's SSH connections that say nothing of how a host is reached or proved:
/// times, tries, file transfer, sharing.
const APART: &[&str] = &[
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
    about(name).is_some() || used.iter().any(|names| names.contains(&name))
}

fn about(name: &str) -> Option<About> {
    if HOST.contains(&name) || PORT.contains(&name) || USER.contains(&name) || APART.contains(&name)
    {
        return None;
    }
    Some(match name {
        "remote_user" | "ansible_remote_user" => About::User,
        "ansible_ssh_private_key_file"
        | "ansible_private_key_file"
        | "ansible_ssh_private_key"
        | "ansible_private_key"
        | "ansible_ssh_private_key_passphrase"
        | "ansible_private_key_passphrase" => About::Key,
        "ansible_password" | "ansible_ssh_pass" | "ansible_ssh_password" => About::Password,
        "ansible_ssh_common_args" | "ansible_ssh_extra_args" | "ansible_ssh_args" => About::Words,
        "ansible_paramiko_proxy_command" => About::Way,
        "ansible_host_key_checking"
        | "ansible_ssh_host_key_checking"
        | "ansible_paramiko_host_key_checking" => About::Checking,
        "ansible_connection" => About::Connection,
        "ansible_become" | "ansible_sudo" | "ansible_su" => About::Sudo,
        "ansible_pkcs11_provider" | "ansible_ssh_pkcs11_provider" => About::Module,
        // Facts that somebody gathered.
        name if name.starts_with("ansible_ssh_host_key_") => return None,
        name if name.starts_with("ansible_ssh_") || name.starts_with("ansible_paramiko_") => {
            About::Unknown
        }
        _ => return None,
    })
}

/// What of a host's variables isn't used, and must not be lost in silence.
pub(crate) fn unused(variables: &Variables, given: LoginFlags) -> Unused {
    let mut unused = Unused::default();
    for names in [HOST, PORT, USER] {
        if let (Some(one), Some(other)) = (variables.get(names[0]), variables.get(names[1]))
            && text(one) != text(other)
        {
            refuse(
                &mut unused,
                Refusal {
                    what: format!(
                        "{} and {} are two names of one thing, and differ",
                        names[0], names[1]
                    ),
                    hint: "keep one of them",
                },
            );
        }
    }
    for (name, value) in variables {
        let Some(about) = about(name) else { continue };
        let Some((about, what)) = problem(about, name, value) else { continue };
        let (wins, hint) = instead(about, given);
        match wins {
            true => unused.overridden.push(name.clone()),
            false => refuse(&mut unused, Refusal { what, hint }),
        }
    }
    unused
}

fn refuse(unused: &mut Unused, refusal: Refusal) {
    unused.refused.get_or_insert(refusal);
}

/// What would be lost, in words without the value, and what that is about.
fn problem(about: About, name: &str, value: &Value) -> Option<(About, String)> {
    let text = text(value);
    if text.is_empty() {
        return None;
    }
    if is_template(&text) {
        return Some((about, format!("{name} is a template, which is not filled in")));
    }
    let is = |words: [&str; 6]| words.contains(&text.to_lowercase().as_str());
    let is_true = is(["true", "yes", "on", "1", "y", "t"]);
    let what = match about {
        About::Words => {
            let (about, word) = word_that_matters(&text)?;
            return Some((about, format!("{name} has {word}, which is not read")));
        }
        About::Unknown
            if name == "ansible_ssh_executable" && (text == "ssh" || text.ends_with("/ssh")) =>
        {
            return None;
        }
        // With checking the ssh_config decides, as here.
        About::Checking if is_true => return None,
        About::Checking => {
            format!("{name} switches the proof of host keys off, which is not read")
        }
        About::Connection => match text.rsplit('.').next().unwrap_or_default() {
            "ssh" | "smart" | "paramiko" | "paramiko_ssh" => return None,
            kind => format!("ansible_connection is {kind}: it is not reached over SSH"),
        },
        About::Sudo if is(["false", "no", "off", "0", "n", "f"]) => return None,
        _ => format!("{name} is not read"),
    };
    Some((about, what))
}

/// Whether Ansible would put something else in its place, which `ansible-inventory --list` doesn't
/// do either.
pub(crate) fn is_template(text: &str) -> bool {
    text.contains("{{") || text.contains("{%")
}

/// Whether a flag says it, and what to do where none does.
fn instead(about: About, given: LoginFlags) -> (bool, &'static str) {
    match about {
        About::User => (given.user, "write ansible_user, which is read, or give --ssh-username"),
        About::Key => (
            given.key || given.config,
            "give the key with --ssh-identity-file, or IdentityFile in an ssh_config that -F names: either wins over the inventory",
        ),
        About::Password => (
            given.password,
            "give it with --ssh-password-file or --ask-ssh-password: either wins over the inventory",
        ),
        About::Way => (
            given.way || given.config,
            "give jump hosts with -J, or say it in an ssh_config that -F names: either wins over the inventory",
        ),
        About::Checking => (
            given.config,
            "StrictHostKeyChecking and UserKnownHostsFile in an ssh_config that -F names say it, and win over the inventory",
        ),
        About::Connection => {
            (false, "a node is reached over SSH: take the variable out, or give another file")
        }
        About::Sudo => (
            given.sudo,
            "--sudo runs everything on the nodes as root, --sudo=USER as another user; either wins over the inventory",
        ),
        About::Words | About::Module | About::Unknown => {
            (given.config, "say it in an ssh_config that -F names: that wins over the inventory")
        }
    }
}

/// The first of the words for `ssh` that says how a host is reached or proved: its letter, or its
/// directive. One that says more than the way comes before all that only say the way: `-J` doesn't
/// say it, too.
fn word_that_matters(args: &str) -> Option<(About, String)> {
    let more = |what: &str| Some((About::Words, what.to_owned()));
    let Some(words) = shlex::split(args) else { return more("a quote that is not closed") };
    let mut words = words.into_iter();
    let mut way = None;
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
                    way.get_or_insert("-J".to_owned());
                    continue;
                }
                None if word.starts_with('-') => {
                    return more(&word.chars().take(2).collect::<String>());
                }
                None => return more("a word that is no option"),
            },
        };
        let end = option.find(|c: char| c == '=' || c.is_whitespace()).unwrap_or(option.len());
        let directive = &option[..end];
        match directive.to_lowercase().as_str() {
            "proxyjump" | "proxycommand" => {
                way.get_or_insert(directive.to_owned());
            }
            _ if directive_matters(directive.trim()) => return more(directive),
            _ => {}
        }
    }
    way.map(|word| (About::Way, word))
}

/// Letters of `ssh` without a value that change neither.
fn is_plain_flag(word: &str) -> bool {
    let letters = word.strip_prefix('-').unwrap_or_default();
    !letters.is_empty() && letters.chars().all(|letter| "AaCfKkNnqTtvXxY".contains(letter))
}

/// A value as Ansible would write it into a command; what is no text stays recognizable as none.
pub(crate) fn text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.trim().to_owned(),
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(name: &str, value: impl Into<Value>, given: LoginFlags) -> Unused {
        unused(&Variables::from([(name.to_owned(), value.into())]), given)
    }

    fn all() -> LoginFlags {
        LoginFlags { user: true, key: true, password: true, way: true, config: true, sudo: true }
    }

    /// Each of these was passed over in silence.
    #[test]
    fn what_says_how_a_host_is_reached_or_proved_is_refused_by_name_and_never_shown() {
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
            ("ansible_ssh_args", "-o \"x", "a quote"),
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
            let refused = of(name, value, LoginFlags::default()).refused.unwrap();
            assert!(refused.what.contains(words), "{name}: {}", refused.what);
            assert!(!refused.what.contains("s3cret"), "{}", refused.what);
            let won = of(name, value, all());
            assert_eq!((won.refused, won.overridden), (None, vec![name.to_owned()]), "{name}");
        }
        for kind in ["local", "docker", "community.docker.docker", "winrm"] {
            let refused = of("ansible_connection", kind, all()).refused.unwrap();
            assert!(refused.what.contains("not reached over SSH"), "{}", refused.what);
        }
        assert!(of("ansible_become", true, LoginFlags::default()).refused.is_some());
        assert!(of("ansible_host_key_checking", false, LoginFlags::default()).refused.is_some());
        let vault = serde_json::json!({"__ansible_vault": "s3cret"});
        assert!(of("ansible_password", vault, LoginFlags::default()).refused.is_some());
        let both = Variables::from([
            ("ansible_host".to_owned(), "a".into()),
            ("ansible_ssh_host".to_owned(), "b".into()),
        ]);
        assert!(unused(&both, all()).refused.unwrap().what.contains("differ"));
    }

    /// `-J` won over all of them, and the check of host keys was lost in silence.
    #[test]
    fn a_jump_host_wins_over_the_way_and_nothing_else() {
        let jump = LoginFlags { way: true, ..LoginFlags::default() };
        for args in ["-J b", "-Jb -C", "-o ProxyJump=b", "-o proxycommand='nc %h' -J b"] {
            let won = of("ansible_ssh_common_args", args, jump);
            assert_eq!(won.refused, None, "{args}");
            assert_eq!(won.overridden, ["ansible_ssh_common_args"], "{args}");
        }
        for (args, word) in [
            ("-o StrictHostKeyChecking=yes -o UserKnownHostsFile=/k", "StrictHostKeyChecking"),
            ("-o ProxyJump=b -o UserKnownHostsFile=/k", "UserKnownHostsFile"),
            ("-J b -i /k", "-i"),
            ("-Jb b2", "a word that is no option"),
        ] {
            let refused = of("ansible_ssh_common_args", args, jump).refused.unwrap();
            assert!(refused.what.contains(word), "{args}: {}", refused.what);
            assert!(!refused.hint.contains("-J"), "{args}: {}", refused.hint);
        }
        for (name, value) in
            [("ansible_ssh_executable", "/opt/wrapper"), ("ansible_ssh_args", "{{ x }}")]
        {
            assert!(of(name, value, jump).refused.is_some(), "{name}");
        }
        assert_eq!(of("ansible_paramiko_proxy_command", "nc %h", jump).refused, None);
        // No ssh_config says nothing.
        let args = "-o UserKnownHostsFile=/k";
        for (config, wins) in [("none", false), ("/c", true)] {
            let login = Login { config: Some(config.into()), ..Login::default() };
            let refused = of("ansible_ssh_common_args", args, LoginFlags::by(&login)).refused;
            assert_eq!(refused.is_none(), wins, "{config}");
        }
    }

    #[test]
    fn what_says_neither_is_no_matter() {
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
            assert_eq!(of(name, value, LoginFlags::default()), Unused::default(), "{name}");
        }
    }
}
