//! The settings of a named cluster: their keys, their types, and their places in a [`Spec`].
use crate::{
    HEALTH_CHECK_SETTING, HealthCheck, JmxMode, JmxPassword, PasswordSource, QueryVia,
    SecretReference, Spec, TlsVerify,
    healing::{
        HEAL_COMMAND_SETTING, HEAL_SETTING, HEAL_WAIT_SETTING, HealSettings, parse_heal_command,
    },
    order_and_limits::parse_max_out,
    parse_duration,
    provider::{PROVIDER_SETTING, add_provider_setting},
};
use quorate_contract::ArgumentRole;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// A saved value.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
#[schemars(inline)]
pub enum SettingValue {
    /// A flag without a value: given, or not.
    Switch(bool),
    /// A whole number.
    Number(i64),
    /// One text.
    Text(String),
    /// The values of a flag that may be repeated.
    List(Vec<String>),
}

impl SettingValue {
    /// Returns the values as a command line would have them. A switch has none.
    pub fn texts(&self) -> Vec<String> {
        match self {
            Self::Switch(_) => Vec::new(),
            Self::Number(number) => vec![number.to_string()],
            Self::Text(text) => vec![text.clone()],
            Self::List(texts) => texts.clone(),
        }
    }
}

/// The type of a setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SettingKind {
    /// `true` or `false`.
    Switch,
    /// `true`, `false` or a user's name.
    SwitchOrText,
    /// A whole number.
    Number,
    /// A text, or a number that is read as one.
    Text,
    /// One text or several.
    List,
    /// A local path.
    Path,
    /// One local path or several.
    Paths,
    /// A local path, or one of [`crate::BUNDLED_PROVIDERS`].
    Provider,
    /// A [`crate::SecretReference`].
    Secret,
}

type Setter = fn(&mut Spec, &str) -> Result<(), String>;

/// One setting of a named cluster.
#[derive(Debug)]
pub struct Setting {
    /// Its key, which is also the name of its flag.
    pub key: &'static str,
    /// Its type.
    pub kind: SettingKind,
    /// Flags that say the same thing in other ways. At most one of them can be used.
    pub alternatives: &'static [&'static str],
    /// The setting without which this one has no meaning.
    pub(crate) parent: Option<&'static str>,
    /// The setting that names the owner of this password.
    pub(crate) user: Option<&'static str>,
    /// A flag adds to the saved values, and replaces only those for the same keyspace or key.
    pub(crate) adds_up: bool,
    /// Clears the setting. Only the settings that `continue` reads again have this.
    pub(crate) reset: Option<fn(&mut Spec)>,
    /// Stores one value. A switch that is on has the empty text.
    set: Setter,
}

/// The settings of the JMX client. Released plugins may have arguments with these names.
pub const JMX_SETTINGS: [&str; 5] = ["jmx", "jmx-ca", "jmx-cert", "jmx-key", "jmx-verify"];

/// The settings that are arguments of commands, each with the role of the argument that gets it.
pub const SHARED_ARGUMENTS: [(&str, ArgumentRole); 4] = [
    ("service", ArgumentRole::Service),
    ("conf-dir", ArgumentRole::ConfDir),
    ("store", ArgumentRole::Store),
    (STORE_KEY_SETTING, ArgumentRole::StoreKey),
];

/// The setting that refers to the key of the saved store.
pub const STORE_KEY_SETTING: &str = "encrypt-key-from";

/// The settings that limit when a job works.
pub const WINDOW_SETTINGS: [&str; 2] = ["between", "not-between"];

/// The setting that names the keyspaces and tables whose repair is never due.
pub const NO_REPAIR_ALARM: &str = "no-repair-alarm";

/// The setting with which a cluster asks for consent. No request can override it.
pub const PROTECT_SETTING: &str = "protect";

/// The setting that names the pool of a server's cluster.
pub const POOL_SETTING: &str = "pool";

/// Flags whose values are secret and are never saved, each with the setting to use instead.
pub const SECRET_FLAGS: [(&str, &str); 4] = [
    ("ssh-password", "ssh-password-from"),
    ("jmx-password", "jmx-password-from"),
    ("cql-password", "cql-password-from"),
    ("notify-url", "notify-url-file"),
];

const SSH_PASSWORD: &[&str] =
    &["ssh-password-from", "ssh-password-file", "ask-ssh-password", "ssh-password"];
const JMX_PASSWORD: &[&str] =
    &["jmx-password-from", "jmx-password-file", "jmx-passwordfile", "jmx-password"];
const CQL_PASSWORD: &[&str] = &["cql-password-from", "cql-password-file"];

const fn setting(key: &'static str, kind: SettingKind, set: Setter) -> Setting {
    let (parent, user, reset) = (None, None, None);
    Setting { key, kind, alternatives: &[], parent, user, adds_up: false, reset, set }
}

const fn ssh_password(key: &'static str, kind: SettingKind, set: Setter) -> Setting {
    let base = setting(key, kind, set).credential(|spec| spec.login.password = None);
    Setting { alternatives: SSH_PASSWORD, user: Some("ssh-username"), ..base }
}

const fn jmx_password(key: &'static str, kind: SettingKind, set: Setter) -> Setting {
    let base = setting(key, kind, set).credential(|spec| spec.nodetool.password = None);
    let user = Some("jmx-username");
    Setting { alternatives: JMX_PASSWORD, user, parent: user, ..base }
}

const fn cql_password(key: &'static str, kind: SettingKind, set: Setter) -> Setting {
    let reset = |spec: &mut Spec| (spec.cql.password_file, spec.cql.password_from) = (None, None);
    let base = setting(key, kind, set).credential(reset);
    Setting { alternatives: CQL_PASSWORD, user: Some("cql-username"), ..base }
}

fn put<T>(field: &mut T, value: impl Into<T>) -> Result<(), String> {
    *field = value.into();
    Ok(())
}

fn some<T: for<'a> From<&'a str>>(field: &mut Option<T>, text: &str) -> Result<(), String> {
    put(field, T::from(text))
}

fn push<T>(list: &mut Vec<T>, value: impl Into<T>) -> Result<(), String> {
    list.push(value.into());
    Ok(())
}

/// Appends `value`, unless the request has given one with the same `key`.
fn push_new<T, K: PartialEq>(list: &mut Vec<T>, value: T, key: fn(&T) -> &K) -> Result<(), String> {
    if list.iter().any(|given| key(given) == key(&value)) { Ok(()) } else { push(list, value) }
}

/// Calls `add` for each comma-separated part, as the flag's parser does.
fn each(text: &str, add: impl FnMut(&str) -> Result<(), String>) -> Result<(), String> {
    text.split(',').map(str::trim).try_for_each(add)
}

fn port(text: &str) -> Result<u16, String> {
    let port = text.parse().ok().filter(|port| *port > 0);
    port.ok_or_else(|| "expected a port between 1 and 65535".into())
}

fn choice<T: Copy>(all: &[T], name: fn(T) -> &'static str, text: &str) -> Result<T, String> {
    let names: Vec<&str> = all.iter().copied().map(name).collect();
    let found = all.iter().copied().find(|it| name(*it) == text);
    found.ok_or_else(|| format!("expected one of {}", names.join(", ")))
}

fn window(text: &str) -> Result<quorate_schedule::Window, String> {
    text.parse().map_err(|error| format!("{error}"))
}

fn check_table_pattern(text: &str) -> Result<(), String> {
    let is_word = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let is_name = |name: &str| !name.is_empty() && name.chars().all(is_word);
    match text == "*" || text.splitn(2, '.').all(is_name) {
        true => Ok(()),
        false => Err("expected KEYSPACE, KEYSPACE.TABLE or *".into()),
    }
}

/// All settings, in the order in which they are applied. A user comes before its password.
pub const SETTINGS: &[Setting] = {
    use SettingKind::{List, Number, Path, Paths, Provider, Secret, Switch, SwitchOrText, Text};
    &[
        setting("seed-host", List, |s, v| each(v, |host| push(&mut s.targets.seeds, host))),
        setting("inventory", Path, |s, v| some(&mut s.targets.inventory, v)),
        setting("host-map", Path, |s, v| some(&mut s.addressing.host_map, v)),
        setting("resolve-hostnames", Switch, |s, _| put(&mut s.addressing.resolve_hostnames, true)),
        setting("hosts-variables", Path, |s, v| some(&mut s.hosts_variables, v))
            .credential(|s| s.hosts_variables = None),
        setting("ssh-config", Path, |s, v| some(&mut s.login.config, v)),
        setting("ssh-username", Text, |s, v| some(&mut s.login.user, v)),
        setting("ssh-identity-file", Paths, |s, v| push(&mut s.login.identity_files, v))
            .credential(|s| s.login.identity_files.clear()),
        setting("ssh-jump", Text, |s, v| some(&mut s.login.jump, v))
            .credential(|s| s.login.jump = None),
        ssh_password("ssh-password-from", Secret, |s, v| {
            put(&mut s.login.password, PasswordSource::Reference(v.parse()?))
        }),
        ssh_password("ssh-password-file", Path, |s, v| {
            put(&mut s.login.password, PasswordSource::File(v.into()))
        }),
        ssh_password("ask-ssh-password", Switch, |s, _| {
            put(&mut s.login.password, PasswordSource::Prompt)
        }),
        setting("ssh-handshakes", Number, |s, v| {
            put(&mut s.login.max_handshakes, v.parse::<usize>().map_err(|_| "expected a number")?)
        }),
        setting("remote-dir", Text, |s, v| some(&mut s.login.remote_dir, v)),
        setting("lease-dir", Text, |s, v| some(&mut s.login.lease_dir, v)),
        setting("sudo", SwitchOrText, |s, v| {
            let user = (!v.is_empty()).then(|| v.to_owned());
            put(&mut s.login.sudo.get_or_insert_default().user, user)
        }),
        Setting {
            parent: Some("sudo"),
            ..setting("sudo-args", Text, |s, v| {
                let args: Vec<String> = v.split_whitespace().map(str::to_owned).collect();
                put(&mut s.login.sudo.get_or_insert_default().args, args)
            })
        },
        setting("service", Text, |_, _| Ok(())),
        Setting {
            reset: Some(|s| s.cluster.iter_mut().for_each(|cluster| cluster.conf_dir = None)),
            ..setting("conf-dir", Text, |s, v| {
                s.cluster.iter_mut().try_for_each(|cluster| some(&mut cluster.conf_dir, v))
            })
        },
        setting("store", Text, |_, url| crate::store_urls::check_store(url)),
        Setting {
            parent: Some("store"),
            ..setting(STORE_KEY_SETTING, Secret, |_, v| v.parse::<SecretReference>().map(drop))
        },
        setting("nodetool", Text, |s, v| some(&mut s.nodetool.command, v)),
        setting("nodetool-timeout", Text, |s, v| {
            put(&mut s.nodetool.timeout_ms, parse_duration(v)?)
        }),
        setting("jmx-port", Number, |s, v| put(&mut s.nodetool.port, port(v)?))
            .credential(|s| s.nodetool.port = None),
        setting("jmx-username", Text, |s, v| some(&mut s.nodetool.user, v))
            .credential(|s| s.nodetool.user = None),
        jmx_password("jmx-password-from", Secret, |s, v| {
            put(&mut s.nodetool.password, JmxPassword::Reference(v.parse()?))
        }),
        jmx_password("jmx-password-file", Path, |s, v| {
            put(&mut s.nodetool.password, JmxPassword::File(v.into()))
        }),
        jmx_password("jmx-passwordfile", Text, |s, v| {
            put(&mut s.nodetool.password, JmxPassword::OnNodes(v.into()))
        }),
        setting("jmx-args", Text, |s, v| some(&mut s.nodetool.args, v))
            .credential(|s| s.nodetool.args = None),
        setting("jmx", Text, |s, v| {
            put(&mut s.nodetool.jmx.mode, choice(&JmxMode::ALL, JmxMode::name, v)?)
        })
        // A job without a mode stays without one.
        .credential(|s| s.nodetool.jmx.mode = s.nodetool.jmx.mode.and(Some(JmxMode::Auto))),
        setting("jmx-ca", Path, |s, v| some(&mut s.nodetool.jmx.ca, v))
            .credential(|s| s.nodetool.jmx.ca = None),
        setting("jmx-cert", Path, |s, v| some(&mut s.nodetool.jmx.cert, v))
            .credential(|s| s.nodetool.jmx.cert = None),
        setting("jmx-key", Path, |s, v| some(&mut s.nodetool.jmx.key, v))
            .credential(|s| s.nodetool.jmx.key = None),
        setting("jmx-verify", Text, |s, v| {
            put(&mut s.nodetool.jmx.verify, choice(&TlsVerify::ALL, TlsVerify::name, v)?)
        })
        .credential(|s| s.nodetool.jmx.verify = None),
        setting("via", Text, |s, v| {
            put(&mut s.cql.via, choice(&QueryVia::ALL, QueryVia::name, v)?)
        }),
        setting("cql-direct", Switch, |s, _| put(&mut s.cql.direct, true)),
        setting("cql-port", Number, |s, v| put(&mut s.cql.port, port(v)?))
            .credential(|s| s.cql.port = None),
        setting("cql-timeout", Text, |s, v| put(&mut s.cql.timeout_ms, parse_duration(v)?)),
        setting("cql-username", Text, |s, v| some(&mut s.cql.user, v))
            .credential(|s| s.cql.user = None),
        cql_password("cql-password-from", Secret, |s, v| {
            put(&mut s.cql.password_from, Some(v.parse()?))
        }),
        cql_password("cql-password-file", Path, |s, v| {
            put(&mut s.cql.password_file, PathBuf::from(v))
        }),
        setting("cqlshrc", Path, |s, v| some(&mut s.cql.cqlshrc, v))
            .credential(|s| s.cql.cqlshrc = None),
        setting("cql-tls", Switch, |s, _| put(&mut s.cql.tls, true))
            .credential(|s| s.cql.tls = false),
        setting("cql-ca", Path, |s, v| some(&mut s.cql.ca, v)).credential(|s| s.cql.ca = None),
        setting("cql-cert", Path, |s, v| some(&mut s.cql.cert, v))
            .credential(|s| s.cql.cert = None),
        setting("cql-key", Path, |s, v| some(&mut s.cql.key, v)).credential(|s| s.cql.key = None),
        setting("cql-verify", Text, |s, v| {
            put(&mut s.cql.verify, choice(&TlsVerify::ALL, TlsVerify::name, v)?)
        })
        .credential(|s| s.cql.verify = None),
        Setting {
            parent: Some("provider-tag"),
            reset: Some(|s| s.provider.program = None),
            ..setting("provider", Provider, |s, v| some(&mut s.provider.program, v))
        },
        Setting {
            parent: Some("provider"),
            adds_up: true,
            reset: Some(|s| s.provider.saved_settings.clear()),
            ..setting(PROVIDER_SETTING, List, |s, v| {
                add_provider_setting(&mut s.provider.saved_settings, v)
            })
        },
        setting("provider-tag", Text, |s, v| some(&mut s.provider.tag, v)),
        Setting {
            adds_up: true,
            ..setting("keep", List, |s, v| {
                each(v, |keep| push_new(&mut s.guarantee.keep, keep.parse()?, |it| &it.keyspace))
            })
        },
        Setting {
            adds_up: true,
            ..setting("rf", List, |s, v| {
                let keyspace = quorate_ring::parse::replication_from_flag(v)?;
                push_new(&mut s.guarantee.replications, keyspace, |it| &it.name)
            })
        },
        setting("accept-outage", List, |s, v| {
            each(v, |keyspace| push(&mut s.guarantee.accept_outage, keyspace))
        }),
        setting("max-out", Text, |s, v| put(&mut s.guarantee.max_out, parse_max_out(v)?)),
        setting("strict", Switch, |s, _| put(&mut s.guarantee.strict, true)),
        setting("stable", Text, |s, v| put(&mut s.limits.stable_ms, parse_duration(v)?)),
        setting("round-pause", Text, |spec, value| {
            spec.limits.set_round_pause(Some(parse_duration(value)?));
            Ok(())
        }),
        Setting {
            adds_up: true,
            ..setting(HEALTH_CHECK_SETTING, List, |s, v| {
                push(&mut s.checks.saved, v.parse::<HealthCheck>()?)
            })
            .credential(|s| s.checks.saved.clear())
        },
        setting("prometheus-url", Text, |s, v| some(&mut s.checks.prometheus_url, v))
            .credential(|s| s.checks.prometheus_url = None),
        Setting {
            parent: Some("prometheus-url"),
            user: Some("prometheus-url"),
            ..setting("prometheus-login-from", Secret, |s, v| {
                put(&mut s.checks.prometheus_login, Some(v.parse()?))
            })
            .credential(|s| s.checks.prometheus_login = None)
        },
        setting("between", List, |s, v| push(&mut s.order.windows.between, window(v)?)),
        Setting {
            adds_up: true,
            ..setting("not-between", List, |s, v| {
                push_new(&mut s.order.windows.not_between, window(v)?, |it| it)
            })
        },
        setting("notify", List, |s, v| push(&mut s.notify.commands, v)),
        setting("notify-url-file", Paths, |s, v| push(&mut s.notify.url_files, v)),
        setting("notify-after", Text, |s, v| put(&mut s.notify.after_ms, parse_duration(v)?)),
        setting(POOL_SETTING, Text, |_, v| crate::check_job_id(v).map_err(|why| why.to_string())),
        setting(HEAL_SETTING, List, |_, v| each(v, |it| HealSettings::default().set_mode(it))),
        setting(HEAL_WAIT_SETTING, List, |_, v| each(v, |it| HealSettings::default().set_wait(it))),
        setting(HEAL_COMMAND_SETTING, List, |_, v| {
            each(v, |entry| parse_heal_command(entry).map(drop))
        }),
        setting(PROTECT_SETTING, Switch, |_, _| Ok(())),
        setting(NO_REPAIR_ALARM, List, |_, v| each(v, check_table_pattern)),
    ]
};

/// Returns the setting with this key.
pub fn find_setting(key: &str) -> Option<&'static Setting> {
    SETTINGS.iter().find(|setting| setting.key == key)
}

impl Setting {
    const fn credential(self, reset: fn(&mut Spec)) -> Self {
        Self { reset: Some(reset), ..self }
    }

    /// Returns `true` if the flag with this name overrides the setting.
    pub fn is_replaced_by(&self, flag: &str) -> bool {
        self.key == flag || self.alternatives.contains(&flag)
    }

    /// Checks the type of `value`, and stores it in `spec`.
    pub(crate) fn apply(&self, value: &SettingValue, spec: &mut Spec) -> Result<(), String> {
        use SettingKind::{
            List, Number, Path, Paths, Provider, Secret, Switch, SwitchOrText, Text,
        };
        let (is_switch, is_list) =
            (matches!(value, SettingValue::Switch(_)), matches!(value, SettingValue::List(_)));
        let expected = match self.kind {
            Switch => (!is_switch).then_some("true or false, without quotes"),
            SwitchOrText => is_list.then_some("true, false or a user name"),
            Number => (is_switch || is_list).then_some("a number"),
            Text | Path | Provider | Secret => (is_switch || is_list).then_some("one string"),
            List | Paths => is_switch.then_some("a string or an array of strings"),
        };
        if let Some(expected) = expected {
            return Err(format!("expected {expected}"));
        }
        if *value == SettingValue::Switch(true) {
            return (self.set)(spec, "");
        }
        value.texts().iter().try_for_each(|text| match text.trim() {
            "" => Err("the value is empty".into()),
            "true" | "false" | "yes" | "no" if self.kind == SwitchOrText => {
                Err("expected true or false without quotes, or a user name".into())
            }
            _ => (self.set)(spec, text),
        })
    }
}
