//! Reads a job's original spec, login and nodetool options from its first record. Older jobs have
//! no spec, so their options are rebuilt from legacy fields.
use crate::EngineError;
use quorate_journal::{JobDefinition, StoredSpec};
use quorate_spec::{
    JmxPassword, LoginSettings, NodetoolSettings, PasswordSource, SPEC_FORMAT, Spec, SudoSettings,
};
use std::{collections::BTreeMap, path::PathBuf};

type LegacyOptions = BTreeMap<String, Vec<String>>;

fn first_value(legacy: &LegacyOptions, name: &str) -> Option<String> {
    legacy.get(name).and_then(|values| values.first()).cloned()
}

/// Returns the job's spec; `None` if the job predates stored specs.
pub(crate) fn stored_spec(created: &JobDefinition) -> Result<Option<&Spec>, EngineError> {
    match &created.spec {
        None => Ok(None),
        Some(StoredSpec::Known(spec)) if spec.format == SPEC_FORMAT => Ok(Some(spec)),
        Some(StoredSpec::Known(_) | StoredSpec::Newer(_)) => {
            let what = "the job was created by a newer version of quorate";
            Err(EngineError::unreadable(what).hint("continue it with that version"))
        }
    }
}

/// Returns the job's SSH login. A password file becomes [`PasswordSource::Prompt`], since it may
/// have been a pipe, unless a named cluster is used.
///
/// # Errors
/// The legacy fields of an older job cannot be read.
pub(crate) fn stored_login(created: &JobDefinition) -> Result<LoginSettings, EngineError> {
    if let Some(spec) = stored_spec(created)? {
        let password = spec.login.password.clone().map(|source| match source {
            PasswordSource::File(path) if spec.cluster.is_some() && path.is_file() => {
                PasswordSource::File(path)
            }
            PasswordSource::File(_) | PasswordSource::Prompt => PasswordSource::Prompt,
            PasswordSource::Reference(_) => source,
        });
        return Ok(LoginSettings { password, ..spec.login.clone() });
    }
    let legacy = &created.ssh;
    let handshakes = first_value(legacy, "handshakes")
        .map(|n| n.parse())
        .transpose()
        .map_err(|_| EngineError::not_started("invalid --ssh-handshakes in the job's journal"))?;
    Ok(LoginSettings {
        config: first_value(legacy, "config").map(PathBuf::from),
        user: first_value(legacy, "user"),
        identity_files: legacy.get("identity").into_iter().flatten().map(PathBuf::from).collect(),
        jump: first_value(legacy, "jump"),
        password: legacy.contains_key("password").then_some(PasswordSource::Prompt),
        max_handshakes: handshakes.unwrap_or(LoginSettings::default().max_handshakes),
        remote_dir: first_value(legacy, "remote-dir"),
        lease_dir: None,
        pinned_keys: None,
        sudo: legacy.get("sudo").map(|user| SudoSettings {
            user: user.first().cloned(),
            args: legacy.get("sudo-args").cloned().unwrap_or_default(),
        }),
    })
}

/// Returns the job's nodetool options; those in `overrides` win.
///
/// # Errors
/// The legacy fields of an older job cannot be read.
pub(crate) fn stored_nodetool(
    created: &JobDefinition,
    overrides: &NodetoolSettings,
) -> Result<NodetoolSettings, EngineError> {
    let before = match stored_spec(created)? {
        Some(spec) => spec.nodetool.clone(),
        None => legacy_nodetool(&created.nodetool)?,
    };
    // Another user has another password.
    let is_other_user = overrides.user.is_some() && overrides.user != before.user;
    let password = match overrides.password.is_some() || is_other_user {
        true => overrides.password.clone(),
        false => before.password,
    };
    Ok(NodetoolSettings {
        command: overrides.command.clone().or(before.command),
        port: overrides.port.or(before.port),
        user: overrides.user.clone().or(before.user),
        password,
        args: overrides.args.clone().or(before.args),
        jmx: overrides.jmx.clone().or_stored(before.jmx),
        timeout_ms: created.policy.nodetool_timeout_ms,
    })
}

fn legacy_nodetool(legacy: &LegacyOptions) -> Result<NodetoolSettings, EngineError> {
    let port = first_value(legacy, "port").map(|port| port.parse()).transpose();
    let port =
        port.map_err(|_| EngineError::not_started("invalid JMX port in the job's journal"))?;
    let command = legacy.get("program").map(|words| {
        shlex::try_join(words.iter().map(String::as_str))
            .map_err(|_| EngineError::not_started("invalid --nodetool in the job's journal"))
    });
    let in_file = first_value(legacy, "password-file").map(|path| JmxPassword::File(path.into()));
    let password =
        in_file.or_else(|| first_value(legacy, "node-password-file").map(JmxPassword::OnNodes));
    let (user, args) = (first_value(legacy, "user"), first_value(legacy, "args"));
    Ok(NodetoolSettings {
        command: command.transpose()?,
        port,
        user,
        password,
        args,
        ..NodetoolSettings::default()
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_fixtures::{ClusterFixture, created_record};
    use quorate_schedule::Policy;
    use quorate_spec::{JmxMode, JmxSettings, Spec, Targets};

    #[test]
    fn reads_options_of_legacy_job() {
        let topology = ClusterFixture::new("dc1 r1 1").keyspace("shop", "dc1=1").topology();
        let mut created = created_record(topology, Policy::default());
        let pair = |name: &str, values: &[&str]| {
            (name.to_owned(), values.iter().map(|value| (*value).to_owned()).collect::<Vec<_>>())
        };
        created.ssh = [
            pair("user", &["cass"]),
            pair("identity", &["/k"]),
            pair("jump", &["a,ann@b:22"]),
            pair("handshakes", &["7"]),
            pair("password", &[]),
            pair("sudo", &[]),
            pair("sudo-args", &["-g", "ops"]),
        ]
        .into();
        created.nodetool = [
            pair("program", &["docker", "exec", "it's", "nodetool"]),
            pair("user", &["ops"]),
            pair("password-file", &["/pw"]),
        ]
        .into();
        let login = stored_login(&created).unwrap();
        assert_eq!((login.user.as_deref(), login.max_handshakes), (Some("cass"), 7));
        assert_eq!(
            (login.jump.as_deref(), login.password),
            (Some("a,ann@b:22"), Some(PasswordSource::Prompt))
        );
        assert_eq!(
            login.sudo,
            Some(SudoSettings { user: None, args: vec!["-g".into(), "ops".into()] })
        );
        let before = stored_nodetool(&created, &NodetoolSettings::default()).unwrap();
        assert_eq!(before.password, Some(JmxPassword::File("/pw".into())));
        let command = shlex::split(before.command.as_deref().unwrap()).unwrap();
        assert_eq!(command, ["docker", "exec", "it's", "nodetool"]);
        let other = NodetoolSettings { user: Some("other".into()), ..NodetoolSettings::default() };
        assert_eq!(stored_nodetool(&created, &other).unwrap().password, None);
    }

    #[test]
    fn job_without_jmx_mode_stays_with_nodetool() {
        let topology = ClusterFixture::new("dc1 r1 1").topology();
        let mut created = created_record(topology, Policy::default());
        let released = StoredSpec::Known(Box::new(Spec::new("run", Targets::default())));
        for spec in [None, Some(released)] {
            created.spec = spec;
            let mut flags = NodetoolSettings::default();
            assert_eq!(stored_nodetool(&created, &flags).unwrap().jmx.mode, Some(JmxMode::Off));
            flags.jmx.mode = Some(JmxMode::Auto);
            assert_eq!(stored_nodetool(&created, &flags).unwrap().jmx.mode, Some(JmxMode::Auto));
        }
    }

    #[test]
    fn reads_stored_spec_except_password_source() {
        let topology = ClusterFixture::new("dc1 r1 1").keyspace("shop", "dc1=1").topology();
        let mut created = created_record(topology, Policy::default());
        let mut spec = Spec::new("run", Targets::default());
        spec.login.jump = Some("a,ann@b:22".into());
        spec.login.password = Some(PasswordSource::File("/ssh".into()));
        spec.nodetool = NodetoolSettings {
            command: Some("/opt/nodetool".into()),
            port: Some(7299),
            user: Some("ops".into()),
            password: Some(JmxPassword::OnNodes("/etc/pw".into())),
            args: Some("--ssl".into()),
            jmx: JmxSettings {
                mode: Some(JmxMode::Require),
                ca: Some("/ca".into()),
                ..JmxSettings::default()
            },
            timeout_ms: created.policy.nodetool_timeout_ms,
        };
        let nodetool = spec.nodetool.clone();
        created.spec = Some(StoredSpec::Known(Box::new(spec)));
        let login = stored_login(&created).unwrap();
        assert_eq!(
            (login.jump.as_deref(), login.password),
            (Some("a,ann@b:22"), Some(PasswordSource::Prompt))
        );
        assert_eq!(stored_nodetool(&created, &NodetoolSettings::default()).unwrap(), nodetool);
        let other = NodetoolSettings { user: Some("dba".into()), ..NodetoolSettings::default() };
        let expected = NodetoolSettings { user: other.user.clone(), password: None, ..nodetool };
        assert_eq!(
            stored_nodetool(&created, &other).unwrap(),
            expected,
            "another user, another password"
        );
    }
}
