//! Compiling a component that anybody may have made: in a process of its own, which ends where it
//! takes too much. No limit of a guest bounds the compiler.
use crate::{
    ended::{first_line, printable},
    limits::{Breach, Limits},
    settings::config,
};
use std::{
    io::{self, Read, Write},
    os::unix::process::ExitStatusExt,
    path::PathBuf,
    process::{Command, Output, Stdio},
};
use wasmtime::component::Component;

/// The signal by which a process ends that passes its limit on processor time.
const TIME_IS_OVER: i32 = 24;
/// The one by which the system ends a process where the machine has no memory left.
const KILLED: i32 = 9;
/// The signal by which one ends that gets no more memory.
const ABORTED: i32 = 6;
/// What one says that gets no more memory and could still say so; the last is about its threads.
const NO_MEMORY: [&str; 3] = ["out of memory", "Cannot allocate memory", "ThreadPoolBuild"];

/// The compiled form may take such a part of the memory that compiling it may take. That of the
/// Python interpreter has 40 MB.
const COMPILED_PART: u64 = 8;

/// The program that compiles: it calls [`compile`] when it is started with these words, and with
/// the limits behind them: seconds of processor time, and bytes of memory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Compiler {
    /// The program.
    pub program: PathBuf,
    /// Its first arguments.
    pub args: Vec<String>,
}

impl Compiler {
    /// The compiled form of a component. Returns when it is there, which may take a minute.
    ///
    /// # Errors
    /// It is no component, or passed a limit; for people.
    pub(crate) fn run(&self, bytes: &[u8], limits: &Limits) -> Result<Vec<u8>, String> {
        let seconds = limits.compile_ms.div_ceil(1_000).max(1);
        let failed = |error: io::Error| format!("{}: {error}", self.program.display());
        let mut child = Command::new(&self.program)
            .args(&self.args)
            .args([seconds.to_string(), limits.compile_bytes.to_string()])
            // It would take memory where there is none.
            .env("RUST_BACKTRACE", "0")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .map_err(failed)?;
        if let Some(mut stdin) = child.stdin.take() {
            // One that ended early says why.
            let _ = stdin.write_all(bytes);
        }
        // This process keeps it, so that it is bounded too. Whoever writes more gets an error.
        let most = limits.compile_bytes / COMPILED_PART;
        let mut compiled = Vec::new();
        if let Some(stdout) = child.stdout.take() {
            stdout.take(most.saturating_add(1)).read_to_end(&mut compiled).map_err(failed)?;
        }
        let Output { status, stderr, .. } = child.wait_with_output().map_err(failed)?;
        if compiled.len() as u64 > most {
            return Err(Breach::CompileMemory.message("it", limits));
        }
        let text = printable(String::from_utf8_lossy(&stderr).trim(), 400);
        let passed = |breach: Breach| {
            let message = breach.message("it", limits);
            if text.is_empty() { message } else { format!("{message}; {text}") }
        };
        match status.signal() {
            None if status.success() => Ok(compiled),
            Some(TIME_IS_OVER) => Err(passed(Breach::CompileTime)),
            Some(ABORTED) => Err(passed(Breach::CompileMemory)),
            Some(KILLED) => {
                Err("it was killed while it was compiled: this machine has too little \
                                 memory left for that, or somebody ended it"
                    .into())
            }
            None if NO_MEMORY.iter().any(|what| text.contains(what)) => {
                Err(Breach::CompileMemory.message("it", limits))
            }
            _ if text.is_empty() => Err(format!("compiling it ended with {status}")),
            _ => Err(text),
        }
    }
}

/// Compiles the component on standard input to standard output: what a [`Compiler`] is started for.
/// Its process has to have its limits by then, and to end by SIGXCPU where its time is over.
///
/// # Errors
/// It is no component, or can't be read or written; for people.
pub fn compile() -> Result<(), String> {
    let mut bytes = Vec::new();
    io::stdin().lock().read_to_end(&mut bytes).map_err(|error| error.to_string())?;
    let engine = wasmtime::Engine::new(&config()).map_err(|error| first_line(&error))?;
    let component = from_binary(&engine, &bytes)?;
    let compiled = component.serialize().map_err(|error| first_line(&error))?;
    let mut stdout = io::stdout().lock();
    stdout.write_all(&compiled).and_then(|()| stdout.flush()).map_err(|error| error.to_string())
}

/// Compiles a component in this process.
///
/// # Errors
/// It is none; for people.
pub(crate) fn from_binary(engine: &wasmtime::Engine, bytes: &[u8]) -> Result<Component, String> {
    // Not `Component::new`, which would take a file name's worth of text for WebAssembly's text.
    Component::from_binary(engine, bytes)
        .map_err(|error| format!("it is no WebAssembly component: {}", first_line(&error)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_ended_a_compiler_is_told_by_its_signal() {
        for (script, told) in [
            ("kill -9 $$", "too little memory left"),
            ("kill -XCPU $$", "takes too long to compile"),
            ("echo lower here >&2; kill -XCPU $$", "raises it); lower here"),
            ("kill -ABRT $$", "too much memory to compile"),
            (
                "echo 'Cannot allocate memory (os error 12)' >&2; exit 1",
                "too much memory to compile",
            ),
            // More than it may have, although it ends well.
            ("head -c 200000 /dev/zero", "too much memory to compile"),
            ("exit 7", "exit status: 7"),
        ] {
            let args = vec!["-c".into(), format!("cat > /dev/null; {script}")];
            let compiler = Compiler { program: "/bin/sh".into(), args };
            let limits = Limits { compile_bytes: 1_000_000, ..Limits::default() };
            let why = compiler.run(b"", &limits).unwrap_err();
            assert!(why.contains(told), "{script}: {why}");
        }
    }
}
