//! The command line: parses it, and dispatches to one file per verb in `verbs/`.
//!
//! The binary in `host/main` calls [`main`]. The other public items are for its own verbs.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod args;
mod binary;
mod build_facts;
mod clock;
mod command_catalog;
mod command_line;
mod consent;
mod control;
mod default_subcommand;
mod demo_cluster;
mod error_output;
mod error_report;
mod exit_code;
mod flag_names;
mod flags_to_spec;
mod guesses;
mod help;
mod hint_cluster;
#[cfg(test)]
mod hint_tests;
mod invoked_name;
mod last_job_check;
mod logging;
mod manifest_flags;
mod missing_job;
mod node_commands;
#[cfg(test)]
mod node_commands_tests;
mod positional_flags;
mod refusals;
#[cfg(test)]
mod released_tests;
mod remote;
mod runbook;
mod set_hint;
mod shell;
mod stage_question;
mod terminal_client;
mod ui;
mod upload_directories;
mod usage_errors;
mod verbs;

pub use args::{
    BackupPlaceArgs, BackupScheduleArgs, DEMO_COMMAND, DatabaseArgs, DemoArgs, DemoVersion,
    FormatArg, OutputFormat, ServeArgs, TryArgs,
};
pub use binary::{Binary, RunningVerb};
pub use build_facts::{BuildFacts, bundled_manifests};
pub use clock::clock;
pub use command_catalog::available_manifests;
pub use control::{
    detach::forbid_detach,
    signals::{SignalReceiver, StopSignal, stop_requested},
};
pub use demo_cluster::DemoCluster;
pub use error_output::ExitStatus;
pub use remote::{connection_settings::ServerUrl, demo_objects::put_demo_objects};
pub use terminal_client::{create_demo_home, home, home_path, open_server_session};
pub use ui::stdout_stderr::{eprint_line, print_line};
pub use verbs::plugin::trial::{Trial, prepare_trial};

use args::{Cli, ServerVerb, ServersVerb, Verb};
use clap::CommandFactory;
use command_catalog::{CommandCatalog, LATER_VERBS, SERVE_ALIAS};
use command_line::{CommandCall, wants_json, with_commands};
use invoked_name::ProgramName;
use quorate_engine::EngineError;
use std::{ffi::OsString, ops::ControlFlow, process::ExitCode};
use verbs::{
    cancel, cleanup_jobs, cluster, command, compile, completions, continue_, doctor, explain,
    health, jobs, logs, man, par, pause, plugin, resume, set, show, skip, stop, successor,
    topology, watch as watch_,
};

/// How long this process waits at exit for tasks that are still running.
const SHUTDOWN_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(5);

/// Runs the command line of this process.
pub fn main(facts: BuildFacts, binary: &'static dyn Binary) -> ExitCode {
    facts.remember();
    let words: Vec<OsString> = std::env::args_os().collect();
    let (_, normalized) = command_line::normalize(words.clone());
    let is_server = ["serve", SERVE_ALIAS].contains(&command_line::first_word(&normalized));
    if is_server {
        binary.prepare_to_serve();
    }
    raise_descriptor_limit();
    let reloads = is_server && !words.iter().any(|word| word == "--demo");
    // Before anything is started.
    if let Err(error) = control::signals::install_handlers(reloads) {
        eprint_line(&format!("error: cannot install signal handlers: {error}"));
        return ExitCode::from(ExitStatus::NotStarted as u8);
    }
    // Use at least two threads, so that one slow task does not block everything on a single CPU.
    let threads = std::thread::available_parallelism().map_or(2, |cpus| cpus.get().max(2));
    let mut runtime = tokio::runtime::Builder::new_multi_thread();
    let runtime = match runtime.worker_threads(threads).enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => {
            eprint_line(&format!("error: cannot start the async runtime: {error}"));
            return ExitCode::from(ExitStatus::NotStarted as u8);
        }
    };
    let is_json = wants_json(&words);
    if is_json {
        ui::stdout_stderr::set_json_mode();
    }
    ProgramName::from_args(&words).remember();
    let result = runtime.block_on(dispatch(binary, words.clone()));
    let result = result.map_err(|error| guesses::with_node_hint(error, &words));
    ui::stdout_stderr::set_report_mode(false);
    let code = result.unwrap_or_else(|error| error_report::report_error(&error, is_json));
    ui::stdout_stderr::flush_all();
    // An unanswered prompt or a hanging `Match exec` program may still be running.
    runtime.shutdown_timeout(SHUTDOWN_TIMEOUT);
    ExitCode::from(code)
}

/// Raises the limit on open files. A running node needs three descriptors, so the usual 1,024 allow
/// only about 300 nodes.
fn raise_descriptor_limit() {
    // The engine reports it if the limit is still too low for a job.
    let _ = rlimit::increase_nofile_limit(1 << 20);
}

/// Runs a command line on the selected server, or on this machine.
async fn dispatch(binary: &dyn Binary, words: Vec<OsString>) -> Result<u8, EngineError> {
    match remote::selection::select_server(words)? {
        (server, words) if shell::takes(&words, server.is_some())? => {
            shell::parse_and_run(server, words).await
        }
        (Some(url), words) => remote::dispatch::run(&url, words).await,
        (None, words) => run(binary, words).await,
    }
}

/// Runs a further command line in this process, and not on a server.
pub fn run_line(binary: &'static dyn Binary, words: Vec<OsString>) -> RunningVerb {
    Box::pin(run(binary, words))
}

/// Runs a command line on this machine.
async fn run(binary: &dyn Binary, words: Vec<OsString>) -> Result<u8, EngineError> {
    let (program, mut words) = command_line::normalize(words);
    // Load components only if a command, or the list of commands, is needed.
    let verb = command_line::first_word(&words);
    let is_own = command_line::is_built_in(verb) && !LATER_VERBS.contains(&verb)
        || command_line::is_version_flag(verb);
    let mut plugins = match is_own && !["completions", "man"].contains(&verb) {
        true => CommandCatalog::default(),
        false => command_catalog::load_commands(&words)?,
    };
    if verb == SERVE_ALIAS && plugins.find(SERVE_ALIAS).is_none() {
        (words[1], plugins) = ("serve".into(), CommandCatalog::default());
    }
    plugins.keep_named(&words);
    let tree = || with_commands(Cli::command(), program, &plugins);
    let matches = match command_line::parse_or_report(program, &plugins, &words)? {
        ControlFlow::Continue(matches) => matches,
        ControlFlow::Break(code) => {
            if let Err(error) = missing_job::print_job_hints(&words).await {
                eprint_line(&error_output::warning(&error));
            }
            return Ok(code);
        }
    };
    logging::init(&matches)?;
    last_job_check::check_last_job(&matches).await?;
    if let Some(call) = CommandCall::from_matches(&plugins, &matches)? {
        hint_cluster::remember_request(&call.spec);
        call.note_assumed_impact();
        return command::run_call(call.with_report_output()).await;
    }
    match command_line::parse_verb(&matches)? {
        Verb::Demo(args) => binary.demo(args).await,
        Verb::Cluster(args) => cluster::cluster(*args).await,
        Verb::Machines(args) => verbs::machines::machines(args.verb).await,
        Verb::Jobs(args) => jobs::jobs(args).await,
        Verb::Show(args) => show::show(&args).await,
        Verb::Watch(args) => watch_::watch(args).await,
        Verb::Successor(args) => successor::take_over(args.job).await,
        Verb::Compile(args) => compile::compile(&args),
        Verb::Logs(args) => logs::logs(&args).await,
        Verb::Explain(args) => explain::explain(&args).await,
        Verb::Topology(args) => topology::topology(*args).await,
        Verb::Doctor(args) => doctor::doctor(*args).await,
        Verb::Health(args) => health::health(*args).await,
        Verb::Node(args) => verbs::node::node(args.verb).await,
        Verb::Repairs(args) => verbs::repairs::repairs(args.verb).await,
        Verb::Cql(args) => verbs::cql::cql(*args).await,
        Verb::Stress(args) => verbs::stress::stress(*args).await,
        Verb::Continue(args) => continue_::continue_(binary, *args).await,
        Verb::Pause(args) => pause::pause(&args.job).await,
        Verb::Resume(args) => resume::resume(&args.job).await,
        Verb::Stop(args) => stop::stop(&args.job).await,
        Verb::Cancel(args) => cancel::cancel(&args).await,
        Verb::Set(args) => set::set(&args).await,
        Verb::Skip(args) => skip::skip(&args).await,
        Verb::Runbook(verb) => verbs::runbook::runbook(verb, &plugins).await,
        Verb::CleanupJobs(args) => cleanup_jobs::cleanup(args).await,
        Verb::Serve(args) => binary.serve(*args).await,
        Verb::Server(ServerVerb::Server(ServersVerb::Migrate { database, format })) => {
            binary.migrate_server(database, format).await
        }
        Verb::Server(ServerVerb::Server(ServersVerb::Backup {
            place,
            with_secrets,
            database,
            format,
        })) => binary.back_up_server(place, with_secrets, database, format).await,
        Verb::Server(ServerVerb::Server(ServersVerb::Restore { place, database, format })) => {
            binary.restore_server(place, database, format).await
        }
        Verb::Server(verb) => {
            if let ServerVerb::Audit(audit) = verb
                && let Some(args::AuditVerb::Verify { head, files, format }) = audit.verb
                && !files.is_empty()
            {
                return remote::audit_verify::run(None, &files, head, format);
            }
            let verb = command_line::first_word(&words);
            Err(EngineError::usage(format!("`{verb}` needs a server"))
                .hint("add --server URL, or set QUORATE_SERVER; `quorate serve` runs a server"))
        }
        Verb::Shell(args) => shell::run(None, args).await,
        Verb::Plugin(args) => plugin::plugin(binary, args).await,
        Verb::Completions(args) => completions::completions(args, tree()),
        Verb::Man(args) => man::man(&args, tree(), &plugins.manifests),
    }
}
