//! `shell`: a prompt, or a script, whose lines are quorate's command lines for several servers.
//!
//! The `interpreter` parses each `line`. For every site, `preparation` finds its `effect` and the
//! `production` clusters that it reaches. `execution` gets the confirmations, and runs the line in
//! child processes. The `editor` adds `completion`, `history` and `events`.
mod cache;
mod children;
mod completion;
mod editor;
mod effect;
mod events;
mod execution;
mod history;
mod interpreter;
mod known_names;
mod line;
mod lookup;
mod output;
mod preparation;
mod production;
pub(crate) mod script;
mod secrets;
mod servers;
mod terminal_mode;
pub(crate) mod tokens;

use crate::{
    args::{ShellArgs, Verb, cluster_of_variable},
    command_catalog::{CommandCatalog, load_commands},
    command_line::{self, first_word},
    control::signals::{SignalReceiver, StopSignal},
    invoked_name::ProgramName,
    logging,
};
use children::{Children, signal_exit_code};
use execution::{Confirmation, STACK_BYTES};
use interpreter::{Interpreter, cql_verb};
use quorate_engine::EngineError;
use quorate_spec::{NO_CLUSTER, cql_has_secret};
use rustix::process::Signal;
use script::ScriptLine;
use servers::{Selection, Sites};
use std::{
    env,
    ffi::OsString,
    io::{IsTerminal, stderr, stdin, stdout},
    ops::ControlFlow,
    path::Path,
    sync::Arc,
    thread,
    time::Duration,
};
use terminal_mode::TerminalMode;
use tokio::{runtime::Handle, sync::oneshot, time::sleep};

const VERB: &str = "shell";

/// The name that reaches `shell` if a user's command hides it.
const ALIAS: &str = "quorate-shell";

/// The interval of the checks for the shell's end. A prompt notices no signal and no hang-up.
const CHECK_INTERVAL: Duration = Duration::from_millis(200);

/// Returns `true` if this is the shell, whatever commands the user has. Without a server, a user's
/// command named `shell` wins.
pub(crate) fn takes(words: &[OsString], has_server: bool) -> Result<bool, EngineError> {
    Ok(match first_word(words) {
        VERB => has_server,
        ALIAS => load_commands(words)?.find(ALIAS).is_none(),
        _ => false,
    })
}

/// Runs a command line that [`takes`] has accepted. Returns the exit code.
pub(crate) async fn parse_and_run(
    server: Option<String>,
    mut words: Vec<OsString>,
) -> Result<u8, EngineError> {
    words[1] = VERB.into();
    let program = ProgramName::from_args(&words);
    let commands = CommandCatalog::default();
    let matches = match command_line::parse_or_report(program, &commands, &words)? {
        ControlFlow::Continue(matches) => matches,
        ControlFlow::Break(code) => return Ok(code),
    };
    logging::init(&matches)?;
    match command_line::parse_verb(&matches)? {
        Verb::Shell(args) => run(server, args).await,
        _ => unreachable!("the verb is `shell`"),
    }
}

/// Returns the lines of the script; `None` if the operator types them.
fn read_script(args: &ShellArgs) -> Result<Option<Vec<ScriptLine>>, EngineError> {
    if !args.execute.is_empty() {
        let numbered = args.execute.iter().zip(1..).flat_map(|(text, number)| {
            let location = format!("-e number {number}");
            let lines = script::split(text, "").into_iter();
            lines.map(move |line| ScriptLine { location: location.clone(), ..line })
        });
        let lines = Vec::from_iter(numbered);
        if let Some(line) =
            lines.iter().find(|it| script::is_cql(&it.text) && cql_has_secret(&it.text))
        {
            let what = "the statement may hold a password, which other users can see in `ps`";
            let hint = "pass the line in a file with -f FILE, or on standard input";
            return Err(EngineError::usage(what).at(&line.location).hint(hint));
        }
        return Ok(Some(lines));
    }
    let piped = (!stdin().is_terminal()).then_some(Path::new("-"));
    args.file.as_deref().or(piped).map(script::read).transpose()
}

fn check_prompt_is_possible(args: &ShellArgs) -> Result<(), EngineError> {
    let is_dumb = env::var_os("TERM").is_some_and(|term| term == "dumb");
    let text = match () {
        () if !args.confirm.is_empty() => "--confirm is only for scripts",
        () if is_dumb => "cannot show a prompt with TERM=dumb",
        () if !stdout().is_terminal() || !stderr().is_terminal() => {
            "cannot show a prompt: the output is not a terminal"
        }
        () => return Ok(()),
    };
    Err(EngineError::usage(text).hint("to run lines without a prompt, use -e LINE or -f FILE"))
}

/// Runs the shell. `server` is the value of `--server` or `QUORATE_SERVER`. Returns the exit code.
pub(crate) async fn run(server: Option<String>, args: ShellArgs) -> Result<u8, EngineError> {
    // The first `--server` was removed from the command line before it was parsed.
    if args.server.is_some() {
        return Err(EngineError::usage("--server cannot be used more than once")
            .hint("the shell knows all servers in ~/.quorate/servers.toml"));
    }
    let (sites, site) = Sites::load(server.as_deref())?;
    let lines = read_script(&args)?;
    if lines.is_none() {
        check_prompt_is_possible(&args)?;
    }
    let cluster = args.cluster.or_else(cluster_of_variable).filter(|name| name != NO_CLUSTER);
    let (children, terminal) = (Arc::new(Children::default()), TerminalMode::save(lines.is_none()));
    let mut shell = Interpreter {
        cql: cql_verb(&site)?,
        sites: Arc::new(sites),
        selection: Selection { site, cluster },
        children: children.clone(),
        confirmation: match lines {
            Some(_) => Confirmation::Given(args.confirm),
            None => Confirmation::Typed,
        },
        runtime: Handle::current(),
    };
    let (signals, (done, result), mode) =
        (SignalReceiver::new(), oneshot::channel(), terminal.clone());
    let work = move || {
        let _ = done.send(match lines.map(|lines| shell.run(&lines)) {
            Some(ControlFlow::Break(code) | ControlFlow::Continue(code)) => Ok(code),
            None => editor::run(shell, &mode),
        });
    };
    let builder = thread::Builder::new().name(VERB.into()).stack_size(STACK_BYTES);
    builder.spawn(work).map_err(EngineError::not_started)?;
    let code = supervise(result, signals, &children, &terminal).await;
    terminal.abandon_prompt();
    code
}

/// Handles signals until the shell's thread has a result, or a signal has ended all children.
async fn supervise(
    mut result: oneshot::Receiver<Result<u8, EngineError>>,
    mut signals: SignalReceiver,
    children: &Children,
    terminal: &TerminalMode,
) -> Result<u8, EngineError> {
    let mut ended_by = None;
    loop {
        let request = tokio::select! {
            result = &mut result => return match ended_by {
                Some(code) => Ok(code),
                None => result.map_err(|_| EngineError::lost("the shell has crashed"))?,
            },
            request = signals.next() => request,
            () = sleep(CHECK_INTERVAL) => match ended_by {
                Some(code) if children.is_idle() => return Ok(code),
                // Not every closed terminal sends a signal.
                None if terminal.is_gone() => StopSignal::HangUp,
                _ => continue,
            },
        };
        let signal = match request {
            StopSignal::Terminate => Signal::TERM,
            StopSignal::HangUp => Signal::HUP,
            StopSignal::Interrupt | StopSignal::Leave => {
                children.set_interrupted(true);
                continue;
            }
        };
        children.end(signal);
        ended_by = Some(signal_exit_code(signal));
    }
}
