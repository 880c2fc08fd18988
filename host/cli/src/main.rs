//! The binary `quorate`: the command line over everything else. One file per verb.
#![cfg_attr(test, allow(clippy::unwrap_used))]

mod args;
mod asking;
mod clock;
mod commands;
mod display;
mod error;
mod exit_code;
mod instructing;
mod leaving;
mod live_board;
mod logging;
mod notices;
mod plugin_args;
mod printing;
mod program;
mod prompt;
#[cfg(test)]
mod released_tests;
mod screen;
mod shown_job;
mod signals;
mod spec;
mod terminal;
mod verbs;
mod watch;

use args::{Cli, CstarArgs, DetachArgs, ShowArgs, Verb};
use clap::{ArgMatches, CommandFactory, FromArgMatches};
use clock::now;
use commands::Commands;
use printing::{complain, say};
use program::{Program, as_called};
use quorate_contract::Manifest;
use quorate_engine::Error;
use quorate_spec::Spec;
use std::{ffi::OsString, process::ExitCode};
use terminal::Passwords;
use verbs::{
    cancel, cleanup_jobs, command, compile, completions, continue_, demo, doctor, explain, health,
    jobs, logs, man, par, pause, plan, plugin, resume, set, show, skip, stop, successor, topology,
    watch as watch_,
};

/// How long the end of this process waits for what still runs in it.
const PATIENCE: std::time::Duration = std::time::Duration::from_secs(5);

fn main() -> ExitCode {
    raise_descriptor_limit();
    // Before anything is started.
    if let Err(error) = signals::hear() {
        complain(&format!("error: signals can't be heard: {error}"));
        return ExitCode::from(error::Code::NotStarted as u8);
    }
    // Where there is one CPU, what takes its time in one thread doesn't hold everything else.
    let threads = std::thread::available_parallelism().map_or(2, |cpus| cpus.get().max(2));
    let mut runtime = tokio::runtime::Builder::new_multi_thread();
    let runtime = match runtime.worker_threads(threads).enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => {
            complain(&format!("error: the runtime can't be started: {error}"));
            return ExitCode::from(error::Code::NotStarted as u8);
        }
    };
    let words: Vec<OsString> = std::env::args_os().collect();
    let is_json = wants_json(&words);
    if is_json {
        printing::programs_read();
    }
    Program::of(&words).remember();
    let code = runtime.block_on(run(words)).unwrap_or_else(|error| {
        complain(&as_called(&error::text(&error)));
        if is_json {
            say(&error::json(&error, now()));
        }
        error::code(&error) as u8
    });
    printing::finish();
    // A question that nobody answers any more, or a program of `Match exec` that hangs.
    runtime.shutdown_timeout(PATIENCE);
    ExitCode::from(code)
}

/// Whether a program reads what is printed: it is told of errors where it reads, also of those in
/// the command line.
fn wants_json(words: &[OsString]) -> bool {
    let ours: Vec<_> = words.iter().skip(1).map_while(|word| word.to_str()).collect();
    let ours = ours.split(|word| *word == "--").next().unwrap_or_default();
    ours.contains(&"--output=json") || ours.windows(2).any(|pair| pair == ["--output", "json"])
}

/// A node that runs needs three descriptors; a shell's default of 1,024 ends at some 300 nodes.
fn raise_descriptor_limit() {
    // Where it can't be raised far enough for the nodes of a job, the engine says so.
    let _ = rlimit::increase_nofile_limit(1 << 20);
}

async fn run(words: Vec<OsString>) -> Result<u8, Error> {
    let program = Program::of(&words);
    let words = par::line_first(program, program.spelled_out(words));
    let own = Cli::command();
    let asked = words.get(1).and_then(|word| word.to_str()).unwrap_or_default();
    // Components are looked at only where a command, or the list of them, is asked for.
    let is_own = own.get_subcommands().any(|verb| verb.get_name() == asked);
    let plugins = match is_own && !["completions", "man"].contains(&asked) {
        true => Commands::default(),
        false => commands::all(&words)?,
    };
    let tree = with_commands(own, program, &plugins);
    let is_json = wants_json(&words);
    let matches = match tree.clone().try_get_matches_from(words) {
        Ok(matches) => matches,
        Err(error) => return Ok(told(&error, is_json)),
    };
    logging::init(&matches)?;
    let named = |name: &str| {
        let name = if name == par::NAME { par::COMPONENT } else { name };
        plugins.known.iter().find(|manifest| manifest.name == name)
    };
    match matches.subcommand() {
        Some(("plan", matches)) => {
            if let Some((name, matches)) = matches.subcommand()
                && let Some(plugin) = named(name)
            {
                let (spec, passwords, show) = read(name, plugin, matches)?;
                return plan::plan(spec, passwords, show).await;
            }
        }
        Some((name, matches)) => {
            if let Some(plugin) = named(name) {
                let (spec, passwords, show) = read(name, plugin, matches)?;
                return command::run(spec, passwords, show).await;
            }
        }
        None => {}
    }
    match Cli::from_arg_matches(&matches).map_err(Error::usage)?.verb {
        Verb::Demo(args) => demo::demo(args).await,
        Verb::Jobs(args) => jobs::jobs(args).await,
        Verb::Show { job, output } => show::show(&job, output),
        Verb::Watch(args) => watch_::watch(args).await,
        Verb::Successor(args) => successor::succeed(args.job).await,
        Verb::Compile(args) => compile::compile(&args),
        Verb::Logs(args) => logs::logs(&args).await,
        Verb::Explain(args) => explain::explain(&args),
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
        Verb::Plugin(args) => plugin::plugin(args).await,
        Verb::Completions(args) => completions::completions(args, tree),
        Verb::Man(args) => man::man(&args, tree),
    }
}

/// The whole command line: the verbs of its own, the commands, and `plan` for each of them.
fn with_commands(own: clap::Command, program: Program, plugins: &Commands) -> clap::Command {
    let own = own.mut_subcommands(logging::with_verbose_flag);
    let mut cli = own.name(program.name()).subcommand_required(true).arg_required_else_help(true);
    let mut plan = clap::Command::new("plan")
        .about("Says what a command would do: the waves, what limits them, the warnings; starts nothing")
        .subcommand_required(true)
        .subcommand_value_name("COMMAND");
    for plugin in &plugins.known {
        let subcommand = plugin_args::subcommand(plugin);
        plan = plan.subcommand(subcommand.clone());
        cli = cli.subcommand(subcommand);
        if plugin.name == par::COMPONENT {
            plan = plan.subcommand(par::subcommand(plugin));
            cli = cli.subcommand(match program {
                Program::Cstarpar => par::cstarpar(plugin)
                    .override_usage("cstarpar COMMAND [OPTIONS] --seed-host <HOST>..."),
                _ => par::subcommand(plugin),
            });
        }
    }
    if !plugins.unusable.is_empty() {
        cli =
            cli.after_help(format!("Scripts that can't be run:\n{}", plugins.unusable.join("\n")));
    }
    cli.subcommand(plan)
}

/// Says what is wrong with a command line, or the help that it asks for. The exit code.
fn told(refused: &clap::Error, is_json: bool) -> u8 {
    if is_json && refused.use_stderr() {
        let text = refused.render().to_string();
        let text = text.trim_start_matches("error: ").trim_end();
        say(&error::json(&Error::usage(text), now()));
    }
    // Nothing is left to do where even this can't be printed.
    let _ = refused.print();
    if refused.use_stderr() { error::Code::Usage as u8 } else { 0 }
}

/// What a person gave for a job of this command.
fn read(
    name: &str,
    command: &Manifest,
    matches: &ArgMatches,
) -> Result<(Spec, Passwords, ShowArgs), Error> {
    let cstar = CstarArgs::from_arg_matches(matches).map_err(Error::usage)?;
    cstar.notes().iter().for_each(|note| complain(&format!("quorate: {note}")));
    let (mut spec, passwords) = spec::read(command, matches)?;
    if name == par::NAME {
        par::here(&mut spec, matches)?;
    }
    let DetachArgs { detach } = DetachArgs::from_arg_matches(matches).map_err(Error::usage)?;
    let show = ShowArgs::from_arg_matches(matches).map_err(Error::usage)?;
    let show = ShowArgs { detach, ..show };
    Ok((spec, passwords, show))
}
