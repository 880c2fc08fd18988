//! `serve`: runs the server until a signal stops it.
use crate::{VERSION, database, serve_demo::ServerDemo};
use quorate_command_line::{
    ServeArgs, ServerUrl, SignalReceiver, StopSignal, available_manifests, bundled_manifests,
    eprint_line, home, open_server_session, print_line,
};
use quorate_engine::EngineError;
use quorate_fleet::DEFAULT_POOL;
use quorate_server::{Server, ServerOptions, SharedOptions, TlsFiles, WebhookFiles};
use quorate_spec::{SecretReference, shell_quote};
use quorate_store::{Home, PostgresStore};
use std::{path::Path, sync::Arc, time::Duration};

/// Runs the server. Returns the exit code.
pub(crate) async fn serve(args: ServeArgs) -> Result<u8, EngineError> {
    let mut signals = SignalReceiver::new();
    if args.demo {
        return serve_demo(args, &mut signals).await;
    }
    let (home, options) = (home()?, options(args)?);
    tokio::select! {
        waited = quorate_server::wait_for_older_servers(&home, &options) => waited?,
        () = async { while signals.next().await == StopSignal::HangUp {} } => return Ok(0),
    }
    let server = start(home, options).await?;
    print_access(&server);
    run_until_stopped(server, &mut signals).await;
    Ok(0)
}

/// Runs a server on simulated clusters. Nothing is worth waiting for, so any signal ends it.
async fn serve_demo(args: ServeArgs, signals: &mut SignalReceiver) -> Result<u8, EngineError> {
    if !args.listen.ip().is_loopback() {
        return Err(EngineError::usage(
            "--demo listens only on loopback: its nodes run commands on this machine",
        )
        .hint("use --listen 127.0.0.1:PORT"));
    }
    // The usual list of commands would open the operator's own home directory.
    let options = ServerOptions { commands: Arc::new(bundled_manifests), ..options(args)? };
    let demo = ServerDemo::start().await?;
    let served: Result<(), EngineError> = async {
        let server = start(demo.home()?, options).await?;
        let filled = tokio::select! {
            result = demo.fill(&server) => Some(result),
            _ = signals.next() => None,
        };
        if let Some(Ok(())) = filled {
            print_access(&server);
            demo.print_suggestions();
            signals.next().await;
        }
        server.stop().await;
        filled.unwrap_or(Ok(()))
    }
    .await;
    let stopped = demo.stop().await;
    served.and(stopped).map(|()| 0)
}

fn shared_options(args: &ServeArgs) -> Result<Option<SharedOptions>, EngineError> {
    let Some(database) = database::open(&args.database)? else { return Ok(None) };
    let url = args.advertise_url.as_deref().map(ServerUrl::parse).transpose();
    let url = url.map_err(|error| error.at("--advertise-url"))?.map(|url| url.base);
    if args.behind_proxy && url.is_none() {
        return Err(EngineError::usage("--behind-proxy with --database needs --advertise-url")
            .hint("give a URL that the proxy forwards only to this server"));
    }
    let default_pool = args.pool.is_empty().then(|| DEFAULT_POOL.into());
    Ok(Some(SharedOptions {
        database,
        password_variable: match &args.database.database_password_from {
            Some(SecretReference::Env(name)) => Some(name.clone()),
            Some(SecretReference::File(_) | SecretReference::Exec(_)) | None => None,
        },
        name: args.name.clone(),
        url,
        pools: args.pool.iter().cloned().chain(default_pool).collect(),
        leader_timeout: Duration::from_millis(args.leader_timeout),
    }))
}

fn webhooks(args: &ServeArgs) -> Result<Vec<WebhookFiles>, EngineError> {
    // The error for a missing file would put the URL, which may be a secret, into the log.
    let is_url = |path: &Path| path.to_string_lossy().contains("://");
    if args.webhook_url_file.iter().any(|path| is_url(path)) {
        return Err(EngineError::usage("--webhook-url-file takes a file, not a URL")
            .hint("write the URL into a file, and give its path"));
    }
    if args.webhooks.as_deref().is_some_and(is_url) {
        return Err(EngineError::usage("--webhooks takes a TOML file, not a URL")
            .hint("write the URL into a file, and give its path to --webhook-url-file"));
    }
    let webhook = |url| {
        let secret = args.webhook_secret_file.clone()?;
        Some(WebhookFiles { url, secret, ..WebhookFiles::default() })
    };
    let mut all = Vec::from_iter(args.webhook_url_file.iter().cloned().filter_map(webhook));
    if let Some(path) = &args.webhooks {
        quorate_server::add_webhooks_from_file(&mut all, path)?;
    }
    Ok(all)
}

fn options(args: ServeArgs) -> Result<ServerOptions, EngineError> {
    let webhooks = webhooks(&args)?;
    Ok(ServerOptions {
        shared: shared_options(&args)?,
        backups: crate::server_backup::schedule(&args.backups)?,
        listen: args.listen,
        tls: args
            .tls_cert
            .zip(args.tls_key)
            .map(|(certificate, key)| TlsFiles { certificate, key }),
        client_ca: args.tls_client_ca,
        behind_proxy: args.behind_proxy,
        trusted_proxies: args.trusted_proxy,
        max_running: args.max_running.into(),
        rate_limit: args.rate_limit,
        probe_interval: Duration::from_millis(args.probe_interval),
        keep_jobs: Duration::from_millis(args.keep_jobs),
        webhooks,
        sign_on: args.sso.as_deref().map(quorate_server::SignOn::open).transpose()?,
        reset_admin_token: args.reset_admin_token,
        version: VERSION.into(),
        commands: Arc::new(available_manifests),
        log: Arc::new(eprint_line),
    })
}

async fn start(home: Home, options: ServerOptions) -> Result<Server, EngineError> {
    let shared = options.shared.as_ref();
    let store = shared.map(|shared| PostgresStore::new(&shared.database, home.clone()));
    Server::start(open_server_session(home, store)?, options).await
}

/// Prints how to reach the server.
fn print_access(server: &Server) {
    let (url, (token_file, is_new)) = (server.url(), server.admin_token_file());
    let quoted = |path: &Path| shell_quote(&path.to_string_lossy());
    print_line(&format!("listening on {url}"));
    server.role().iter().for_each(|role| print_line(role));
    if is_new {
        print_line(&format!("wrote the admin token to {}", token_file.display()));
    }
    let secrets = server.secrets_directory().display();
    print_line(&format!("SSH keys, known_hosts and passwords are read from {secrets}"));
    let ways = if server.has_sign_on() { "single sign-on or a token" } else { "a token" };
    print_line(&format!("the dashboard is at {url}/ (log in with {ways})"));
    print_line("to use the server:");
    print_line(&format!("  export QUORATE_SERVER={}", shell_quote(&url)));
    print_line(&match token_file.exists() || server.role().is_none() {
        true => format!("  export QUORATE_TOKEN_FILE={}", quoted(&token_file)),
        false => "  export QUORATE_TOKEN_FILE=FILE    # a token from any of the servers".into(),
    });
    if let Some(certificate) = server.own_certificate() {
        print_line(&format!("  export QUORATE_SERVER_CA={}", quoted(certificate)));
    }
}

/// Waits for SIGINT or SIGTERM. SIGHUP reloads the files of TLS and of single sign-on.
async fn wait_for_stop(server: &Server, signals: &mut SignalReceiver) {
    while signals.next().await == StopSignal::HangUp {
        server.reload_tls();
        server.reload_sign_on();
    }
}

/// The first signal lets running nodes finish; the second stops at once.
async fn run_until_stopped(server: Server, signals: &mut SignalReceiver) {
    wait_for_stop(&server, signals).await;
    tokio::select! {
        () = server.drain() => {}
        () = wait_for_stop(&server, signals) => {}
    }
    server.stop().await;
}
