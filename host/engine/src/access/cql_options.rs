//! Builds the CQL client's options from a spec: route, TLS and credentials.
mod configparser_ini;
mod cqlshrc;

use crate::{
    Caller, EngineError, SecretRequest,
    access::{passwords, ssh_dialer::tunnel_dialer},
};
use cqlshrc::Cqlshrc;
use quorate_actions::SshTransport;
use quorate_cql::{CqlCredentials, CqlOptions};
use quorate_dial::{ClientTls, Dialer, TcpDialer, TlsFiles};
use quorate_ports::{CQL_PASSWORD_VARIABLE, Secret};
use quorate_spec::{CqlSettings, ExecutionSite, QueryVia, TlsVerify};
use std::{sync::Arc, time::Duration};

/// The default timeout of a CQL request.
const DEFAULT_TIMEOUT_MS: u64 = 5_000;

/// Builds the CQL options; `None` if only nodetool is used. May ask for a password.
///
/// # Errors
/// Flags conflict, or a file or the password is unavailable.
pub(crate) fn build_options(
    caller: &Caller,
    spec: &CqlSettings,
    ssh: &Arc<SshTransport>,
    place: &ExecutionSite,
) -> Result<Option<CqlOptions>, EngineError> {
    caller.handover.set_cql(spec);
    let dialer: Arc<dyn Dialer> = match place {
        _ if spec.via == Some(QueryVia::NodetoolOnly) => return Ok(None),
        _ if spec.direct => Arc::new(TcpDialer),
        ExecutionSite::Local { nodetool: true, .. } if *spec == CqlSettings::default() => {
            return Ok(None);
        }
        ExecutionSite::Local { nodetool: true, .. } => {
            let what = "--local-nodetool opens no SSH connection, so CQL cannot be tunnelled";
            return Err(EngineError::usage(what).hint("add --cql-direct"));
        }
        ExecutionSite::Local { .. } | ExecutionSite::Node => tunnel_dialer(ssh),
    };
    let file = spec.cqlshrc.as_deref().map(|path| Cqlshrc::read(path, spec));
    let file = file.transpose()?.unwrap_or_default();
    file.warnings.iter().for_each(|warning| caller.report(&format!("warning: {warning}")));
    let mut spec = CqlSettings { cqlshrc: None, ..spec.clone().or_fallback(file.settings) };
    for path in spec.paths_mut() {
        *path = std::path::absolute(&path).map_err(EngineError::usage)?;
    }
    caller.handover.set_cql(&spec);
    let timeout_ms = spec.timeout_ms.unwrap_or(DEFAULT_TIMEOUT_MS);
    if !(1..=30_000).contains(&timeout_ms) {
        return Err(EngineError::usage("--cql-timeout must be between 1ms and 30s"));
    }
    let reporter = caller.clone();
    Ok(Some(CqlOptions {
        dialer,
        tunnel: tunnel_dialer(ssh),
        port: spec.port,
        tls: build_tls(&spec)?,
        credentials: read_credentials(caller, &spec, file.password)?,
        timeout: Duration::from_millis(timeout_ms),
        required: spec.via == Some(QueryVia::CqlOnly),
        on_fallback: Arc::new(move |line| reporter.report(line)),
    }))
}

fn build_tls(spec: &CqlSettings) -> Result<Option<ClientTls>, EngineError> {
    if spec.cert.is_some() != spec.key.is_some() {
        return Err(EngineError::usage("--cql-cert and --cql-key must be given together"));
    }
    if !spec.tls && spec.ca.is_none() && spec.cert.is_none() && spec.verify.is_none() {
        return Ok(None);
    }
    if spec.verify == Some(TlsVerify::Ca) && spec.ca.is_none() {
        let what = "--cql-verify ca needs --cql-ca, or any publicly signed certificate would pass";
        return Err(EngineError::usage(what));
    }
    // Through SSH, the host key has already authenticated the machine.
    let default_verify =
        if spec.direct || spec.ca.is_none() { TlsVerify::Full } else { TlsVerify::Ca };
    let identity = spec.cert.as_deref().zip(spec.key.as_deref());
    let files = TlsFiles { authorities: spec.ca.as_deref(), identity };
    let checks_names = spec.verify.unwrap_or(default_verify) == TlsVerify::Full;
    ClientTls::new(files, checks_names, "cql").map(Some).map_err(EngineError::not_started)
}

fn read_credentials(
    caller: &Caller,
    spec: &CqlSettings,
    in_cqlshrc: Option<Secret>,
) -> Result<Option<CqlCredentials>, EngineError> {
    let Some(user) = &spec.user else {
        return match (&spec.password_file, &spec.password_from) {
            (Some(_), _) => Err(EngineError::usage("--cql-password-file needs --cql-username")),
            (_, Some(_)) => Err(EngineError::usage("--cql-password-from needs --cql-username")),
            (None, None) => Ok(None),
        };
    };
    let request = SecretRequest::CqlPassword(user);
    let inherited = caller.handover.inherited_secret(request);
    let password = match (inherited, &spec.password_file, &spec.password_from) {
        (Some(inherited), ..) => inherited,
        (None, _, Some(from)) => passwords::read_reference("--cql-password-from", from)?,
        (None, Some(path), None) => passwords::read_password_file("--cql-password-file", path)?,
        (None, None, None) => in_cqlshrc.or_else(|| caller.secret(request)).ok_or_else(|| {
            EngineError::not_started(format!(
                "cannot ask for the CQL password of {user}: no terminal"
            ))
            .hint(format!("pass --cql-password-file FILE or --cql-password-from SOURCE, or set {CQL_PASSWORD_VARIABLE}"))
        })?,
    };
    caller.handover.set_secret(request, &password);
    Ok(Some(CqlCredentials { user: user.clone(), password }))
}
