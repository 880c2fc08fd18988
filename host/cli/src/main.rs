//! The `quorate` binary: parses the command line and dispatches to one file per verb in `verbs/`.
#![cfg_attr(test, allow(clippy::unwrap_used))]

#[cfg(feature = "mimalloc")]
mod allocator;
mod args;
mod clock;
mod command_catalog;
mod control;
mod error_output;
mod exit_code;
mod flags_to_spec;
mod help;
mod invoked_name;
mod last_job_check;
mod logging;
mod manifest_flags;
#[cfg(test)]
mod released_tests;
mod remote;
mod terminal_client;
mod ui;
mod usage_errors;
mod verbs;
mod version;

use args::{Cli, DetachArgs, DisplayArgs, DryRunArgs, IgnoredCommandArgs, Verb};
use clap::{ArgMatches, CommandFactory, FromArgMatches};
use clock::now;
use command_catalog::CommandCatalog;
use invoked_name::{ProgramName, with_invoked_name};
use quorate_contract::Manifest;
use quorate_engine::EngineError;
use quorate_spec::Spec;
use std::{ffi::OsString, process::ExitCode};
use terminal_client::Passwords;
use ui::stdout_stderr::{eprint_line, print_line};
use verbs::{
    cancel, cleanup_jobs, cluster, command, compile, completions, continue_, demo, doctor, explain,
    health, jobs, logs, man, par, pause, plan, plugin, resume, serve, set, show, skip, stop,
    successor, topology, watch as watch_,
};

/// How long this process waits at exit for tasks that are still running.
const SHUTDOWN_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(5);

fn main() -> ExitCode {
    raise_descriptor_limit();
    // Before anything is started.
    if let Err(error) = control::signals::install_handlers() {
        eprint_line(&format!("error: cannot install signal handlers: {error}"));
        return ExitCode::from(error_output::ExitStatus::NotStarted as u8);
    }
    // Use at least two threads, so that one slow task does not block everything on a single CPU.
    let threads = std::thread::available_parallelism().map_or(2, |cpus| cpus.get().max(2));
    let mut runtime = tokio::runtime::Builder::new_multi_thread();
    let runtime = match runtime.worker_threads(threads).enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => {
            eprint_line(&format!("error: cannot start the async runtime: {error}"));
            return ExitCode::from(error_output::ExitStatus::NotStarted as u8);
        }
    };
    let words: Vec<OsString> = std::env::args_os().collect();
    let is_json = wants_json(&words);
    if is_json {
        ui::stdout_stderr::set_json_mode();
    }
    ProgramName::from_args(&words).remember();
    let code = runtime.block_on(run(words)).unwrap_or_else(|error| {
        eprint_line(&with_invoked_name(&error_output::text(&error)));
        if is_json {
            print_line(&error_output::json(&error, now()));
        }
        error_output::exit_status(&error) as u8
    });
    ui::stdout_stderr::flush_all();
    // An unanswered prompt or a hanging `Match exec` program may still be running.
    runtime.shutdown_timeout(SHUTDOWN_TIMEOUT);
    ExitCode::from(code)
}

/// Returns whether JSON output is requested. Errors, including usage errors, are then also printed
/// as JSON on standard output.
fn wants_json(words: &[OsString]) -> bool {
    let ours: Vec<_> = words.iter().skip(1).map_while(|word| word.to_str()).collect();
    let ours = ours.split(|word| *word == "--").next().unwrap_or_default();
    ours.contains(&"--output=json") || ours.windows(2).any(|pair| pair == ["--output", "json"])
}

/// Raises the limit on open files. A running node needs three descriptors, so the usual 1,024 allow
/// only about 300 nodes.
fn raise_descriptor_limit() {
    // The engine reports it if the limit is still too low for a job.
    let _ = rlimit::increase_nofile_limit(1 << 20);
}

async fn run(words: Vec<OsString>) -> Result<u8, EngineError> {
    let program = ProgramName::from_args(&words);
    let words = par::move_line_first(program, program.normalize_args(words));
    let words = usage_errors::join_jvm_options(words);
    let own = Cli::command();
    let first_word = words.get(1).and_then(|word| word.to_str()).unwrap_or_default();
    // Load components only if a command, or the list of commands, is needed.
    let is_own = own.get_subcommands().any(|verb| verb.get_name() == first_word);
    let plugins = match is_own && !["completions", "man"].contains(&first_word) {
        true => CommandCatalog::default(),
        false => command_catalog::load_commands(&words)?,
    };
    let tree = with_commands(own, program, &plugins);
    let is_json = wants_json(&words);
    if help::is_options_request(&words) {
        return completions::print_bytes(help::options_page(help::page_width()).as_bytes());
    }
    let matches = match parse(&tree, &words) {
        Ok(matches) => matches,
        Err(error) => return report_clap_error(&error, tree, &words, is_json),
    };
    logging::init(&matches)?;
    last_job_check::check_last_job(&matches).await?;
    let named = |name: &str| {
        let name = if name == par::NAME { par::COMPONENT } else { name };
        plugins.manifests.iter().find(|manifest| manifest.name == name)
    };
    match matches.subcommand() {
        Some(("plan", matches)) => {
            if let Some((name, matches)) = matches.subcommand()
                && let Some(plugin) = named(name)
            {
                let (spec, passwords, show) = parse_command_args(name, plugin, matches)?;
                return plan::plan(spec, passwords, show).await;
            }
        }
        Some((name, matches)) => {
            if let Some(plugin) = named(name) {
                let (spec, passwords, show) = parse_command_args(name, plugin, matches)?;
                let mode = DryRunArgs::from_arg_matches(matches).map_err(EngineError::usage)?;
                return match mode.dry_run {
                    true => plan::plan(spec, passwords, show).await,
                    false => command::run(spec, passwords, show).await,
                };
            }
        }
        None => {}
    }
    let invalid =
        |error: clap::Error| EngineError::usage(error.to_string().trim_start_matches("error: "));
    match Cli::from_arg_matches(&matches).map_err(invalid)?.verb {
        Verb::Demo(args) => demo::demo(args).await,
        Verb::Cluster(args) => cluster::cluster(*args).await,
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
        Verb::Continue(args) => continue_::continue_(*args).await,
        Verb::Pause(args) => pause::pause(&args.job).await,
        Verb::Resume(args) => resume::resume(&args.job).await,
        Verb::Stop(args) => stop::stop(&args.job).await,
        Verb::Cancel(args) => cancel::cancel(&args).await,
        Verb::Set(args) => set::set(&args).await,
        Verb::Skip(args) => skip::skip(&args).await,
        Verb::CleanupJobs(args) => cleanup_jobs::cleanup(args).await,
        Verb::Serve(args) => serve::serve(*args).await,
        Verb::Plugin(args) => plugin::plugin(args).await,
        Verb::Completions(args) => completions::completions(args, tree),
        Verb::Man(args) => man::man(&args, tree),
    }
}

/// Parses a command line. A named cluster may supply a command's required arguments, so with one
/// it is the engine that checks for them.
fn parse(tree: &clap::Command, words: &[OsString]) -> Result<ArgMatches, clap::Error> {
    let error = match tree.clone().try_get_matches_from(words) {
        Err(error) if error.kind() == clap::error::ErrorKind::MissingRequiredArgument => error,
        parsed => return parsed,
    };
    let relaxed = manifest_flags::without_required_arguments(tree.clone());
    let Ok(matches) = relaxed.try_get_matches_from(words) else { return Err(error) };
    let innermost = std::iter::successors(Some(&matches), |it| Some(it.subcommand()?.1)).last();
    match innermost.map(args::ClusterChoice::from_arg_matches) {
        Some(Ok(choice)) if choice.is_made() => Ok(matches),
        _ => Err(error),
    }
}

/// Builds the whole command line: the built-in verbs, the commands, and `plan` for each command.
fn with_commands(
    own: clap::Command,
    program: ProgramName,
    plugins: &CommandCatalog,
) -> clap::Command {
    let own = own.mut_subcommands(logging::with_verbose_flag);
    let mut cli = own.name(program.name()).subcommand_required(true).arg_required_else_help(true);
    let mut plan = clap::Command::new("plan")
        .about("Show what a command would do, and change nothing")
        .subcommand_required(true)
        .subcommand_value_name("COMMAND");
    for plugin in &plugins.manifests {
        let subcommand = manifest_flags::subcommand(plugin);
        plan = plan.subcommand(subcommand.clone());
        cli = cli.subcommand(subcommand);
        if plugin.name == par::COMPONENT {
            plan = plan.subcommand(par::subcommand(plugin));
            cli = cli.subcommand(match program {
                ProgramName::Cstarpar => par::cstarpar_command(plugin)
                    .override_usage("cstarpar COMMAND --seed-host HOST [OPTIONS]"),
                _ => par::subcommand(plugin),
            });
        }
    }
    if !plugins.unusable.is_empty() {
        cli =
            cli.after_help(format!("Scripts that cannot be run:\n{}", plugins.unusable.join("\n")));
    }
    cli.subcommand(plan)
}

/// Prints a usage error or the requested help. Returns the exit code.
fn report_clap_error(
    refused: &clap::Error,
    mut tree: clap::Command,
    words: &[OsString],
    is_json: bool,
) -> Result<u8, EngineError> {
    use clap::error::ErrorKind::{DisplayHelp, DisplayHelpOnMissingArgumentOrSubcommand};
    let (path, command) = help::find_command(&mut tree, words);
    let text = match refused.kind() {
        DisplayHelp | DisplayHelpOnMissingArgumentOrSubcommand => {
            help::command_page(&path, command, help::page_width())
        }
        _ => usage_errors::render(refused, command, words),
    };
    if !refused.use_stderr() {
        return completions::print_bytes(text.as_bytes());
    }
    if is_json {
        let text = text.trim_start_matches("error: ").trim_end();
        print_line(&error_output::json(&EngineError::usage(text), now()));
    }
    eprint_line(text.trim_end());
    Ok(error_output::ExitStatus::Usage as u8)
}

/// Reads the spec, passwords and display options for a job of this command.
fn parse_command_args(
    name: &str,
    command: &Manifest,
    matches: &ArgMatches,
) -> Result<(Spec, Passwords, DisplayArgs), EngineError> {
    let cstar = IgnoredCommandArgs::from_arg_matches(matches).map_err(EngineError::usage)?;
    cstar.notes().iter().for_each(|note| eprint_line(&format!("quorate: {note}")));
    let unfit = manifest_flags::WITHOUT_CANARY.iter().find(|(unfit, _)| *unfit == name);
    if let Some((_, why)) = unfit.filter(|_| matches.get_flag("canary")) {
        return Err(EngineError::usage(format!("`{name}` has no --canary: {why}")));
    }
    let (mut spec, passwords) = flags_to_spec::from_matches(command, matches)?;
    if name == par::NAME {
        par::apply_par_args(&mut spec, matches)?;
    }
    let DetachArgs { detach } =
        DetachArgs::from_arg_matches(matches).map_err(EngineError::usage)?;
    let show = DisplayArgs::from_arg_matches(matches).map_err(EngineError::usage)?;
    let show = DisplayArgs { detach, ..show };
    Ok((spec, passwords, show))
}
