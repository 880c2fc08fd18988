//! How CQL ports are reached and logged in to, as a specification says.
mod cqlshrc;
mod ini;
mod tunnel;

use crate::{Caller, Error, Wanted, passwords};
use cqlshrc::Cqlshrc;
use quorate_actions::Ssh;
use quorate_cql::{CqlOptions, Credentials, Dial, Direct, Tls, TlsFiles};
use quorate_ports::{CQL_PASSWORD_VARIABLE, Secret};
use quorate_spec::{Cql, Place, Verify, Via};
use std::{sync::Arc, time::Duration};

/// How long an answer may take unless a person says otherwise.
const TIMEOUT_MS: u64 = 5_000;

/// None where only nodetool is asked. May ask for a password.
///
/// # Errors
/// Flags that don't go together; a file or a password that can't be had.
pub(crate) fn options(
    caller: &Caller,
    spec: &Cql,
    ssh: &Arc<Ssh>,
    place: &Place,
) -> Result<Option<CqlOptions>, Error> {
    caller.heritage.learn_cql(spec);
    let dial: Arc<dyn Dial> = match place {
        _ if spec.via == Some(Via::Nodetool) => return Ok(None),
        _ if spec.direct => Arc::new(Direct),
        Place::Here { nodetool: true, .. } if *spec == Cql::default() => return Ok(None),
        Place::Here { nodetool: true, .. } => {
            let what = "with --local-nodetool no SSH leads to the CQL ports";
            return Err(Error::usage(what).hint("add --cql-direct"));
        }
        Place::Here { .. } | Place::Node => Arc::new(tunnel::Tunnel(ssh.clone())),
    };
    let file = spec.cqlshrc.as_deref().map(|path| Cqlshrc::read(path, spec));
    let file = file.transpose()?.unwrap_or_default();
    file.warnings.iter().for_each(|warning| caller.tell(&format!("warning: {warning}")));
    let mut spec = Cql { cqlshrc: None, ..spec.clone().or(file.settings) };
    for path in spec.paths() {
        *path = std::path::absolute(&path).map_err(Error::usage)?;
    }
    caller.heritage.learn_cql(&spec);
    let timeout_ms = spec.timeout_ms.unwrap_or(TIMEOUT_MS);
    if !(1..=30_000).contains(&timeout_ms) {
        return Err(Error::usage("--cql-timeout: 1ms to 30s"));
    }
    let tells = caller.clone();
    Ok(Some(CqlOptions {
        dial,
        port: spec.port,
        tls: tls(&spec)?,
        credentials: credentials(caller, &spec, file.password)?,
        timeout: Duration::from_millis(timeout_ms),
        required: spec.via == Some(Via::Cql),
        tell: Arc::new(move |line| tells.tell(line)),
    }))
}

fn tls(spec: &Cql) -> Result<Option<Tls>, Error> {
    if spec.cert.is_some() != spec.key.is_some() {
        return Err(Error::usage("--cql-cert and --cql-key go together"));
    }
    if !spec.tls && spec.ca.is_none() && spec.cert.is_none() && spec.verify.is_none() {
        return Ok(None);
    }
    if spec.verify == Some(Verify::Ca) && spec.ca.is_none() {
        let what = "--cql-verify ca needs --cql-ca: public authorities sign for anybody";
        return Err(Error::usage(what));
    }
    // Through SSH the host key has shown which machine answers.
    let usual = if spec.direct || spec.ca.is_none() { Verify::Full } else { Verify::Ca };
    let identity = spec.cert.as_deref().zip(spec.key.as_deref());
    let files = TlsFiles { authorities: spec.ca.as_deref(), identity };
    let checks_names = spec.verify.unwrap_or(usual) == Verify::Full;
    Tls::new(files, checks_names).map(Some).map_err(Error::not_started)
}

fn credentials(
    caller: &Caller,
    spec: &Cql,
    in_cqlshrc: Option<Secret>,
) -> Result<Option<Credentials>, Error> {
    let Some(user) = &spec.user else {
        let alone = |_| Err(Error::usage("--cql-password-file needs --cql-username"));
        return spec.password_file.as_ref().map_or(Ok(None), alone);
    };
    let wanted = Wanted::CqlPassword(user);
    let password = match (caller.heritage.secret(wanted), &spec.password_file) {
        (Some(inherited), _) => inherited,
        (None, Some(path)) => passwords::from_file("--cql-password-file", path)?,
        (None, None) => in_cqlshrc.or_else(|| caller.secret(wanted)).ok_or_else(|| {
            Error::not_started(format!("nobody can be asked here for the CQL password of {user}"))
                .hint(format!(
                    "name a file with --cql-password-file, or set {CQL_PASSWORD_VARIABLE}"
                ))
        })?,
    };
    caller.heritage.learn(wanted, &password);
    Ok(Some(Credentials { user: user.clone(), password }))
}
