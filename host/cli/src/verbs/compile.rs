//! `compile-component`: an internal verb that compiles an untrusted component in a process of its
//! own.
use crate::{args::CompileArgs, invoked_name::COMPILER_VERB};
use quorate_engine::{CompilerProcess, EngineError};
use rlimit::{Resource, getrlimit, setrlimit};
use std::{env, panic, process};

/// Returns this program as the compiler for untrusted components.
///
/// # Errors
/// The path of this program is unknown.
pub(crate) fn compiler() -> Result<CompilerProcess, EngineError> {
    let program = env::current_exe().map_err(|error| {
        EngineError::not_started(format!(
            "cannot find the quorate executable to compile the plugin: {error}"
        ))
    })?;
    Ok(CompilerProcess { program, args: vec![COMPILER_VERB.into()] })
}

/// Compiles the component on standard input to standard output, within the given limits. Returns
/// the exit code.
pub(crate) fn compile(args: &CompileArgs) -> Result<u8, EngineError> {
    set_limit(Resource::CPU, args.seconds, "seconds of processor time (ulimit -t)")?;
    set_limit(Resource::DATA, args.bytes, "bytes of memory (ulimit -d)")?;
    // A core dump would be useless.
    setrlimit(Resource::CORE, 0, 0).map_err(EngineError::not_started)?;
    // If a thread cannot get memory, the others would wait for it forever.
    panic::set_hook(Box::new(|panic| {
        eprintln!("{panic}");
        process::exit(1);
    }));
    match quorate_engine::compile_stdin() {
        Ok(()) => Ok(0),
        Err(error) => {
            // The parent process turns this into its own message.
            eprintln!("{error}");
            Ok(1)
        }
    }
}

/// Limits a resource of this process. An existing lower limit stays and is reported, because no
/// quorate option can raise it.
fn set_limit(resource: Resource, wanted: u64, what: &str) -> Result<(), EngineError> {
    let (_, allowed) = getrlimit(resource).map_err(EngineError::not_started)?;
    if allowed < wanted {
        eprintln!("the limit on this machine is {allowed} {what}");
    }
    // At the soft limit the process gets a signal and ends. At the hard limit it would be killed,
    // which looks like the system running out of memory.
    let soft = match resource {
        Resource::CPU => wanted.min(allowed.saturating_sub(1)),
        _ => wanted.min(allowed),
    };
    setrlimit(resource, soft, allowed.min(wanted.saturating_add(1)))
        .map_err(EngineError::not_started)
}
