//! Builds the CQL client's options from a spec: route, TLS and credentials.
mod configparser_ini;
mod cqlshrc;
mod ssh_tunnel;

use crate::{Caller, EngineError, SecretRequest, access::passwords};
use cqlshrc::Cqlshrc;
use quorate_actions::SshTransport;
use quorate_cql::{ClientTls, CqlCredentials, CqlOptions, Dialer, TcpDialer, TlsFiles};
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
            let what = "with --local-nodetool no SSH leads to the CQL ports";
            return Err(EngineError::usage(what).hint("add --cql-direct"));
        }
        ExecutionSite::Local { .. } | ExecutionSite::Node => {
            Arc::new(ssh_tunnel::SshTunnel(ssh.clone()))
        }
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
        return Err(EngineError::usage("--cql-timeout: 1ms to 30s"));
    }
    let reporter = caller.clone();
    Ok(Some(CqlOptions {
        dialer,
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
        return Err(EngineError::usage("--cql-cert and --cql-key go together"));
    }
    if !spec.tls && spec.ca.is_none() && spec.cert.is_none() && spec.verify.is_none() {
        return Ok(None);
    }
    if spec.verify == Some(TlsVerify::Ca) && spec.ca.is_none() {
        let what = "--cql-verify ca needs --cql-ca: public authorities sign for anybody";
        return Err(EngineError::usage(what));
    }
    // Through SSH, the host key has already authenticated the machine.
    let default_verify =
        if spec.direct || spec.ca.is_none() { TlsVerify::Full } else { TlsVerify::Ca };
    let identity = spec.cert.as_deref().zip(spec.key.as_deref());
    let files = TlsFiles { authorities: spec.ca.as_deref(), identity };
    let checks_names = spec.verify.unwrap_or(default_verify) == TlsVerify::Full;
    ClientTls::new(files, checks_names).map(Some).map_err(EngineError::not_started)
}

fn read_credentials(
    caller: &Caller,
    spec: &CqlSettings,
    in_cqlshrc: Option<Secret>,
) -> Result<Option<CqlCredentials>, EngineError> {
    let Some(user) = &spec.user else {
        let alone = |_| Err(EngineError::usage("--cql-password-file needs --cql-username"));
        return spec.password_file.as_ref().map_or(Ok(None), alone);
    };
    let request = SecretRequest::CqlPassword(user);
    let password = match (caller.handover.inherited_secret(request), &spec.password_file) {
        (Some(inherited), _) => inherited,
        (None, Some(path)) => passwords::read_password_file("--cql-password-file", path)?,
        (None, None) => in_cqlshrc.or_else(|| caller.secret(request)).ok_or_else(|| {
            EngineError::not_started(format!(
                "nobody can be asked here for the CQL password of {user}"
            ))
            .hint(format!("name a file with --cql-password-file, or set {CQL_PASSWORD_VARIABLE}"))
        })?,
    };
    caller.handover.set_secret(request, &password);
    Ok(Some(CqlCredentials { user: user.clone(), password }))
}
