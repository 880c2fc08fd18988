//! The edges that an engine works with, opened as a specification says. Everything else here knows
//! their ports.
use crate::{Caller, Error, Session, Wanted, cql, passwords};
use quorate_actions::{ActionOptions, Here, Ssh, Sudo};
use quorate_cql::CqlFirst;
use quorate_nodetool::{Nodetool, NodetoolCall};
use quorate_ports::{Cluster, Logins, Secret, Transport};
use quorate_spec::{Cql, Login, Place};
use quorate_ssh::SshOptions;
use std::{sync::Arc, time::Duration};

/// Logs in to nodes like this, with this password behind the keys.
///
/// # Errors
/// A file or an option of the client's configuration can't be used.
pub(crate) fn connect(
    caller: &Caller,
    login: &Login,
    password: passwords::Needed,
) -> Result<Arc<Ssh>, Error> {
    for file in &login.identity_files {
        if let Err(error) = std::fs::File::open(file) {
            let what = format!("--ssh-identity-file: {}: {error}", file.display());
            return Err(Error::usage(what));
        }
    }
    let mut options = SshOptions::from_env()?;
    options.config_file.clone_from(&login.config);
    options.user.clone_from(&login.user);
    options.identity_files.clone_from(&login.identity_files);
    options.handshakes = login.handshakes.max(1);
    options.jump.clone_from(&login.jump);
    options.password = passwords::ssh(caller, login.password.as_ref(), password)?;
    let (asks, tells) = (caller.clone(), caller.clone());
    options.ask = Some(Arc::new(move |question: &str| -> Option<Secret> {
        asks.secret(Wanted::Passphrase(question))
    }));
    options.notice = Arc::new(move |line: &str| tells.tell(line));
    let sudo = login.sudo.clone();
    let actions = ActionOptions {
        remote_dir: login.remote_dir.clone(),
        sudo: sudo.map(|sudo| Sudo { user: sudo.user, args: sudo.args }),
        ..ActionOptions::default()
    };
    Ok(Arc::new(Ssh::new(options, actions)?))
}

/// What a job's actions and queries go through.
///
/// # Errors
/// A home directory that can't keep the state of actions.
pub(crate) fn through(
    session: &Session,
    logins: &Arc<Ssh>,
    place: &Place,
) -> Result<Arc<dyn Transport>, Error> {
    let Place::Here { directory, nodetool } = place else { return Ok(logins.clone()) };
    let logins = (!nodetool).then(|| logins.clone() as Arc<dyn Transport>);
    Ok(Arc::new(Here::new(session.home.root().to_owned(), directory.into(), logins)?))
}

/// How clusters are asked.
pub(crate) struct Asking<'a> {
    pub(crate) call: &'a NodetoolCall,
    pub(crate) nodetool_timeout_ms: u64,
    pub(crate) cql: &'a Cql,
    pub(crate) place: &'a Place,
}

/// The way to the nodes of a request, with the passwords for it: a pipe gives one only once, and a
/// wrong one is tried only once.
pub(crate) struct Way {
    pub(crate) logins: Arc<dyn Logins>,
    /// What actions and queries go through: the logins, or this machine.
    pub(crate) transport: Arc<dyn Transport>,
    pub(crate) cluster: Arc<dyn Cluster>,
}

impl Way {
    /// May ask for a password.
    ///
    /// # Errors
    /// CQL can't be used as it was asked for.
    pub(crate) fn new(
        caller: &Caller,
        ssh: Arc<Ssh>,
        transport: Arc<dyn Transport>,
        asking: Asking<'_>,
    ) -> Result<Self, Error> {
        let timeout = Duration::from_millis(asking.nodetool_timeout_ms);
        let nodetool = Arc::new(Nodetool::new(transport.clone(), asking.call.clone(), timeout));
        let cluster: Arc<dyn Cluster> = match cql::options(caller, asking.cql, &ssh, asking.place)?
        {
            Some(options) => Arc::new(CqlFirst::new(nodetool, options)),
            None => nodetool,
        };
        Ok(Self { logins: ssh, transport, cluster })
    }
}
