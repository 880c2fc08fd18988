//! Opens the SSH, nodetool, JMX and CQL adapters as a spec says. The rest of the engine uses them
//! through their ports.
use crate::{
    Caller, EngineError, SecretRequest, Session,
    access::{cql_options, jmx_options::JmxSetup, passwords},
};
use quorate_actions::{ActionOptions, LocalTransport, SshTransport, SudoOptions};
use quorate_cql::CqlFirstCluster;
use quorate_nodetool::{Nodetool, NodetoolCall};
use quorate_ports::{Cluster, LoginTransport, Secret, Transport};
use quorate_schedule::ReadPath;
use quorate_spec::{CqlSettings, ExecutionSite, LoginSettings, NodetoolSettings};
use quorate_ssh::SshOptions;
use std::{sync::Arc, time::Duration};
use tokio::runtime::{Handle, RuntimeFlavor};

/// Creates the SSH client for `login`. A password is tried after the keys.
///
/// # Errors
/// A file or an option of the SSH configuration is unusable.
pub(crate) fn open_ssh(
    caller: &Caller,
    login: &LoginSettings,
    password: passwords::PasswordNeed,
) -> Result<Arc<SshTransport>, EngineError> {
    for file in &login.identity_files {
        if let Err(error) = std::fs::File::open(file) {
            let what = format!("--ssh-identity-file: {}: {error}", file.display());
            return Err(EngineError::usage(what));
        }
    }
    let mut options = account_or_server_options(caller)?;
    options.config_file.clone_from(&login.config);
    options.user.clone_from(&login.user);
    options.identity_files.clone_from(&login.identity_files);
    options.max_handshakes = login.max_handshakes.max(1);
    options.pinned_keys.clone_from(&login.pinned_keys);
    options.jump.clone_from(&login.jump);
    options.password =
        blocking(|| passwords::ssh_password(caller, login.password.as_ref(), password))?;
    let reporter = caller.clone();
    options.notice = Arc::new(move |line: &str| reporter.report(line));
    let sudo = login.sudo.clone();
    let actions = ActionOptions {
        remote_dir: login.remote_dir.clone(),
        sudo: sudo.map(|sudo| SudoOptions { user: sudo.user, args: sudo.args }),
        ..ActionOptions::default()
    };
    Ok(Arc::new(SshTransport::new(options, actions)?))
}

/// Returns the defaults of the client's own SSH setup, or else those of the process's account.
fn account_or_server_options(caller: &Caller) -> Result<SshOptions, EngineError> {
    if let Some(environment) = caller.ssh_environment() {
        let mut options = SshOptions::isolated(environment.directory)?;
        options.shared_handshakes = Some(environment.handshakes);
        options.reported_keys = environment.reported_keys;
        return Ok(options);
    }
    let (mut options, prompter) = (SshOptions::from_env()?, caller.clone());
    options.passphrase_prompt = Some(Arc::new(move |question: &str| -> Option<Secret> {
        prompter.secret(SecretRequest::Passphrase(question))
    }));
    Ok(options)
}

/// Runs `work`, which may wait minutes for a password command, while another thread takes over
/// this thread's tasks.
pub(crate) fn blocking<T>(work: impl FnOnce() -> T) -> T {
    match Handle::try_current().map(|runtime| runtime.runtime_flavor()) {
        Ok(RuntimeFlavor::MultiThread) => tokio::task::block_in_place(work),
        _ => work(),
    }
}

/// Returns the transport for a job's actions and queries: SSH, or this machine.
///
/// # Errors
/// The home directory cannot store the state of actions.
pub(crate) fn open_transport(
    session: &Session,
    logins: &Arc<SshTransport>,
    place: &ExecutionSite,
) -> Result<Arc<dyn Transport>, EngineError> {
    let ExecutionSite::Local { directory, nodetool } = place else { return Ok(logins.clone()) };
    let logins = (!nodetool).then(|| logins.clone() as Arc<dyn Transport>);
    Ok(Arc::new(LocalTransport::new(session.home.root().to_owned(), directory.into(), logins)?))
}

/// The options for querying a cluster through nodetool, JMX and CQL.
pub(crate) struct QueryOptions<'a> {
    pub(crate) call: &'a NodetoolCall,
    pub(crate) nodetool: &'a NodetoolSettings,
    pub(crate) cql: &'a CqlSettings,
    pub(crate) place: &'a ExecutionSite,
}

/// The adapters through which one request reaches its nodes. They hold the passwords, because a
/// pipe yields a password only once, and a wrong one must be tried only once.
pub(crate) struct ClusterAccess {
    pub(crate) logins: Arc<dyn LoginTransport>,
    /// The transport of actions and queries: SSH, or this machine.
    pub(crate) transport: Arc<dyn Transport>,
    pub(crate) cluster: Arc<dyn Cluster>,
    /// The same adapter as `cluster`, unless CQL is off.
    pub(crate) cql: Option<Arc<CqlFirstCluster>>,
    /// The lowest adapter of `cluster`, which counts the JVMs that reads start.
    pub(crate) nodetool: Arc<Nodetool>,
    /// The way in which all nodes are read; `None` if JMX is tried.
    pub(crate) fixed_path: Option<ReadPath>,
    /// The job's command may run nodetool.
    pub(crate) needs_nodetool: bool,
}

impl ClusterAccess {
    /// Opens the cluster adapter: CQL over JMX over nodetool. May ask for a password.
    ///
    /// # Errors
    /// The JMX or CQL options are unusable.
    pub(crate) fn new(
        caller: &Caller,
        ssh: Arc<SshTransport>,
        transport: Arc<dyn Transport>,
        query_options: QueryOptions<'_>,
    ) -> Result<Self, EngineError> {
        let QueryOptions { call, nodetool: settings, cql, place } = query_options;
        let timeout = Duration::from_millis(settings.timeout_ms);
        let nodetool = Arc::new(Nodetool::new(transport.clone(), call.clone(), timeout));
        let jmx = JmxSetup::new(caller, settings, call, cql.via, &ssh)?;
        let below_cql = jmx.open(nodetool.clone(), &ssh);
        let options = blocking(|| cql_options::build_options(caller, cql, &ssh, place))?;
        let cql = options.map(|options| Arc::new(CqlFirstCluster::new(below_cql.clone(), options)));
        let cluster: Arc<dyn Cluster> = match cql.clone() {
            Some(cql) => cql,
            None => below_cql,
        };
        let fixed_path = jmx.fixed_path();
        Ok(Self {
            logins: ssh,
            transport,
            cluster,
            cql,
            nodetool,
            fixed_path,
            needs_nodetool: false,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{SshEnvironment, session::client::tests::server_caller};

    #[test]
    fn server_uses_its_own_directory_and_shared_limit() {
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join("config"), "Host n1\nHostName 127.0.0.7\n").unwrap();
        let caller = server_caller(&SshEnvironment::new(directory.path().to_owned()));
        let options = account_or_server_options(&caller).unwrap();
        assert!(options.passphrase_prompt.is_none() && options.shared_handshakes.is_some());
        let ssh = open_ssh(&caller, &LoginSettings::default(), passwords::PasswordNeed::IfNamed);
        assert_eq!(ssh.unwrap().host_name("n1").unwrap(), "127.0.0.7");
    }
}
