//! Decides whether nodes are read over JMX, and builds the client's options from a spec.
use super::{
    nodetool_jmx_options::{is_wrapped, parse_jmx_args, parse_program},
    ssh_dialer::tunnel_dialer,
};
use crate::{Caller, EngineError};
use quorate_actions::SshTransport;
use quorate_dial::{ClientTls, TlsFiles};
use quorate_jmx::{DEFAULT_PORT, JmxFirstCluster, JmxOptions, Login};
use quorate_nodetool::{JmxPassword, Nodetool, NodetoolCall};
use quorate_ports::Cluster;
use quorate_schedule::ReadPath;
use quorate_spec::{
    JmxMode, JmxPassword as PasswordSource, JmxSettings, NodetoolSettings, QueryVia, Spec,
    TlsVerify,
};
use std::{sync::Arc, time::Duration};

/// A setting with which JMX is not even tried.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum JmxObstacle {
    Off,
    ViaNodetool,
    LocalNodetool,
    WrapperWithLogin,
    Wrapper,
    PasswordOnNodes,
    UnknownArguments,
    MissingAuthority,
}

impl JmxObstacle {
    fn reason(self) -> &'static str {
        match self {
            Self::Off => "--jmx is off",
            Self::ViaNodetool => "--via nodetool turns JMX off",
            Self::LocalNodetool => "--local-nodetool opens no SSH connection",
            Self::Wrapper => "--nodetool is a wrapper, so the JMX port is unknown",
            Self::WrapperWithLogin | Self::PasswordOnNodes => {
                "quorate does not read --jmx-remote-password-file from the nodes"
            }
            Self::UnknownArguments => "--jmx-args has options that only nodetool knows",
            Self::MissingAuthority => "--jmx-args turns TLS on, but no CA certificate is given",
        }
    }

    /// Returns the remedy; `None` if the operator has chosen nodetool.
    fn hint(self) -> Option<&'static str> {
        Some(match self {
            Self::Off | Self::ViaNodetool | Self::LocalNodetool => return None,
            Self::WrapperWithLogin => "a wrapper of nodetool needs that file, so use --jmx off",
            Self::Wrapper => "add --jmx-port PORT if the SSH host reaches it, or use --jmx off",
            Self::PasswordOnNodes => "use --jmx-password-from SOURCE instead, or --jmx off",
            Self::UnknownArguments => "keep only --ssl and -D options there, or use --jmx off",
            Self::MissingAuthority => "add --jmx-ca FILE, or use --jmx off",
        })
    }
}

/// Checks the settings of nodetool and JMX, without reading a file or a password. Returns `None` if
/// JMX is to be tried.
///
/// # Errors
/// Flags are invalid or conflict.
pub(crate) fn check_settings(
    spec: &NodetoolSettings,
    via: Option<QueryVia>,
    runs_locally: bool,
) -> Result<Option<JmxObstacle>, EngineError> {
    let (mut program, args) = (parse_program(spec.command.as_deref())?, parse_jmx_args(spec)?);
    let jmx = &spec.jmx;
    if jmx.cert.is_some() != jmx.key.is_some() {
        return Err(EngineError::usage("--jmx-cert and --jmx-key must be given together"));
    }
    if jmx.verify == Some(TlsVerify::Ca) && jmx.ca.is_none() {
        let what = "--jmx-verify ca needs --jmx-ca, or any publicly signed certificate would pass";
        return Err(EngineError::usage(what));
    }
    // `env -i` stays on the same machine.
    program.retain(|word| word != "-i");
    let (has_wrapper, has_tls) = (is_wrapped(&program), args.iter().any(|word| word == "--ssl"));
    let is_on_nodes = matches!(spec.password, Some(PasswordSource::OnNodes(_)));
    // Any other option may name another host, port or user.
    let is_harmless = |word: &String| word == "--ssl" || word.starts_with("-D");
    let obstacle = match () {
        () if jmx.mode == Some(JmxMode::Off) => JmxObstacle::Off,
        () if via == Some(QueryVia::NodetoolOnly) => JmxObstacle::ViaNodetool,
        () if runs_locally => JmxObstacle::LocalNodetool,
        () if is_on_nodes && has_wrapper => JmxObstacle::WrapperWithLogin,
        () if is_on_nodes => JmxObstacle::PasswordOnNodes,
        () if has_wrapper && spec.port.is_none() => JmxObstacle::Wrapper,
        () if !args.iter().all(is_harmless) => JmxObstacle::UnknownArguments,
        () if has_tls && !jmx.uses_tls() => JmxObstacle::MissingAuthority,
        () => return Ok(None),
    };
    if jmx.mode == Some(JmxMode::Require) {
        let what = format!("--jmx require cannot be used: {}", obstacle.reason());
        return Err(EngineError::usage(what).hint(obstacle.hint().unwrap_or("use --jmx off")));
    }
    Ok(Some(obstacle))
}

/// Returns `true` if CQL may say which node a seed is. A saved cluster knows that itself, and a
/// `--nodetool` without a port may be there to select one of several Cassandras.
pub(crate) fn may_cql_vouch(spec: &Spec) -> bool {
    spec.cluster.is_none() && (spec.nodetool.command.is_none() || spec.nodetool.port.is_some())
}

/// The use of JMX in one request, with its files read.
pub(crate) enum JmxSetup {
    Tried(Box<JmxOptions>),
    Skipped(JmxObstacle),
}

impl JmxSetup {
    /// Decides whether JMX is tried. If not, tells an operator who has not asked for that.
    ///
    /// # Errors
    /// Flags conflict, or a file is unusable.
    pub(crate) fn new(
        caller: &Caller,
        spec: &NodetoolSettings,
        call: &NodetoolCall,
        via: Option<QueryVia>,
        ssh: &Arc<SshTransport>,
    ) -> Result<Self, EngineError> {
        if let Some(obstacle) = check_settings(spec, via, call.runs_locally)? {
            if let Some(hint) = obstacle.hint() {
                let reason = obstacle.reason();
                caller.report(&format!("using nodetool instead of JMX: {reason} ({hint})"));
            }
            return Ok(Self::Skipped(obstacle));
        }
        let login = call.user.as_ref().and_then(|user| match &user.password {
            JmxPassword::Given(password) => {
                Some(Login { user: user.name.clone(), password: password.clone() })
            }
            JmxPassword::OnNode(_) => None,
        });
        let reporter = caller.clone();
        Ok(Self::Tried(Box::new(JmxOptions {
            dialer: tunnel_dialer(ssh),
            port: spec.port.unwrap_or(DEFAULT_PORT),
            is_port_given: spec.port.is_some(),
            login,
            tls: build_tls(&spec.jmx)?,
            is_required: spec.jmx.mode == Some(JmxMode::Require),
            timeout: Duration::from_millis(spec.timeout_ms),
            on_fallback: Arc::new(move |line| reporter.report(line)),
        })))
    }

    /// Returns the adapter for all reads that CQL does not answer. Its tunnels go through `ssh`.
    pub(crate) fn open(
        &self,
        nodetool: Arc<Nodetool>,
        ssh: &Arc<SshTransport>,
    ) -> Arc<dyn Cluster> {
        let Self::Tried(options) = self else { return nodetool };
        let options = JmxOptions { dialer: tunnel_dialer(ssh), ..JmxOptions::clone(options) };
        Arc::new(JmxFirstCluster::new(nodetool, options))
    }

    /// Returns the way in which all nodes are read; `None` if that depends on the node.
    pub(crate) fn fixed_path(&self) -> Option<ReadPath> {
        let Self::Skipped(obstacle) = self else { return None };
        let hint = obstacle.hint().unwrap_or_default().into();
        Some(ReadPath::Nodetool { reason: obstacle.reason().into(), hint })
    }
}

fn build_tls(spec: &JmxSettings) -> Result<Option<ClientTls>, EngineError> {
    if !spec.uses_tls() {
        return Ok(None);
    }
    // The SSH host key has already authenticated the machine.
    let checks_names = spec.verify.map_or(spec.ca.is_none(), |verify| verify == TlsVerify::Full);
    let identity = spec.cert.as_deref().zip(spec.key.as_deref());
    let files = TlsFiles { authorities: spec.ca.as_deref(), identity };
    ClientTls::new(files, checks_names, "jmx").map(Some).map_err(|error| {
        EngineError::not_started(error).hint("check --jmx-ca, --jmx-cert and --jmx-key")
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use JmxObstacle::{
        LocalNodetool, MissingAuthority, Off, PasswordOnNodes, UnknownArguments, ViaNodetool,
        Wrapper, WrapperWithLogin,
    };
    use serde_json::{Value, json};

    const CERTIFICATE: &str = "\
-----BEGIN CERTIFICATE-----
MIIBbDCCAROgAwIBAgIUMRKOvgcmxMJ2H9XpM4YqMxVK/b8wCgYIKoZIzj0EAwIw
DDEKMAgGA1UEAwwBdDAeFw0yNzAxMDEyMDMwMTNaFw0yNzAxMzEyMDMwMTNaMAwx
CjAIBgNVBAMMAXQwWTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAATHCs3HJLCuPVad
H1ynRB/gRyChfJNlolMylsEE9ykvthrM+JxueKirX/IOeX+8kl02ow3xit+f/Mga
f3l45rQ9o1MwUTAdBgNVHQ4EFgQUBnObV05imoLUejdo8MB6F/iL5VowHwYDVR0j
BBgwFoAUBnObV05imoLUejdo8MB6F/iL5VowDwYDVR0TAQH/BAUwAwEB/zAKBggq
hkjOPQQDAgNHADBEAiAWmQXm001tNwAz0g8ekJAxq8OTruJaUevbVjCcdGOX2wIg
MDg++uOJeZBIEWe1w5OWvhL9wbJGh0k2ZTnNTVoHVUk=
-----END CERTIFICATE-----
";

    fn settings(json: Value) -> NodetoolSettings {
        serde_json::from_value(json).unwrap()
    }

    #[test]
    fn auto_skips_what_require_refuses() {
        let (docker, file) = ("docker exec -i c nodetool", json!({ "on-nodes": "/etc/pw" }));
        let cases = [
            (json!({}), None),
            (json!({ "command": "/opt/cassandra/bin/nodetool" }), None),
            (json!({ "command": "env 'JVM_OPTS=-Xa -Xb' nodetool" }), None),
            (json!({ "command": "/usr/bin/env -i A=b /opt/nodetool" }), None),
            (json!({ "command": "env A=b sudo nodetool" }), Some(Wrapper)),
            (json!({ "command": "nodetool -p 7299" }), Some(Wrapper)),
            (json!({ "command": docker }), Some(Wrapper)),
            (json!({ "command": docker, "port": 7199 }), None),
            (json!({ "command": docker, "password": file }), Some(WrapperWithLogin)),
            (json!({ "password": file }), Some(PasswordOnNodes)),
            (json!({ "args": "-Dcom.sun.jndi.rmiURLParsing=legacy" }), None),
            (json!({ "args": "-h 192.0.2.1" }), Some(UnknownArguments)),
            (json!({ "args": "--ssl" }), Some(MissingAuthority)),
            (json!({ "args": "--ssl", "jmx": { "ca": "/ca" } }), None),
        ];
        let chosen = [
            (json!({}), Some(QueryVia::NodetoolOnly), false, Some(ViaNodetool)),
            (json!({}), None, true, Some(LocalNodetool)),
        ];
        let cases = cases.into_iter().map(|(json, expected)| (json, None, false, expected));
        for (json, via, is_local, expected) in cases.chain(chosen) {
            let check = |mode| {
                let mut spec = settings(json.clone());
                spec.jmx.mode = mode;
                check_settings(&spec, via, is_local)
            };
            assert_eq!(check(None).unwrap(), expected, "{json}");
            assert_eq!(check(Some(JmxMode::Off)).unwrap(), Some(Off), "{json}");
            let refusal = check(Some(JmxMode::Require)).err().map(|error| error.message);
            let reason = expected.map(JmxObstacle::reason);
            assert_eq!(refusal, reason.map(|why| format!("--jmx require cannot be used: {why}")));
        }
    }

    #[test]
    fn rejects_incomplete_tls_settings() {
        for (jmx, text) in [
            (json!({ "cert": "/c" }), "together"),
            (json!({ "key": "/k" }), "together"),
            (json!({ "verify": "ca" }), "needs --jmx-ca"),
        ] {
            let error = check_settings(&settings(json!({ "jmx": jmx })), None, false).unwrap_err();
            assert!(error.message.contains(text), "{error}");
        }
    }

    #[test]
    fn reads_pem_as_editors_save_it() {
        let directory = tempfile::tempdir().unwrap();
        let read = |bytes: &[u8]| {
            let path = directory.path().join("our CA (2).PEM");
            std::fs::write(&path, bytes).unwrap();
            let tls = build_tls(&JmxSettings { ca: Some(path), ..JmxSettings::default() });
            tls.map(|tls| tls.is_some()).map_err(|error| error.message)
        };
        for text in [
            CERTIFICATE.replace('\n', "\r\n"),
            CERTIFICATE.replace('\n', "\r"),
            CERTIFICATE.replace('\n', " \n"),
            CERTIFICATE.trim_end().into(),
            format!("\u{feff}{CERTIFICATE}"),
            format!("Alias name: ca\n\n{CERTIFICATE}\n\n"),
        ] {
            assert_eq!(read(text.as_bytes()), Ok(true), "{text:?}");
        }
        for (bytes, cause) in [
            (&b""[..], "is empty"),
            (b"\xff\xfe-\0", "UTF-16"),
            (b"\xfe\xed\xfe\xed", "keytool"),
            (b"\x30\x82\x03\xf2\x02\x01\x03", "keytool"),
            (b"\x30\x82\x01\x6c\x30\x82\x01", "-inform der"),
        ] {
            assert!(read(bytes).unwrap_err().contains(cause), "{cause}");
        }
    }
}
