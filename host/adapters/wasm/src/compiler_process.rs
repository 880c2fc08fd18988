//! Compiles an untrusted component in a separate process, which is ended if it uses too much time
//! or memory. The limits on guests do not apply to the compiler.
use crate::{
    component_info::check_is_webassembly,
    guest_error::{first_line, printable},
    guest_limits::{ExceededLimit, GuestLimits},
    wasmtime_config::config,
};
use std::{
    io::{self, Read, Write},
    os::unix::process::ExitStatusExt,
    path::PathBuf,
    process::{Command, Output, Stdio},
};
use wasmtime::component::Component;

/// The signal that ends a process at its processor time limit.
const SIGXCPU: i32 = 24;
/// The signal with which the system ends a process when the machine is out of memory.
const SIGKILL: i32 = 9;
/// The signal that ends a process whose allocation fails.
const SIGABRT: i32 = 6;
/// Messages of a process that ran out of memory but could still report it. The last is about its
/// threads.
const OUT_OF_MEMORY_MESSAGES: [&str; 3] =
    ["out of memory", "Cannot allocate memory", "ThreadPoolBuild"];

/// The compiled form may be as large as the compiler's memory limit divided by this. The compiled
/// Python interpreter has 40 MB.
const COMPILED_SIZE_DIVISOR: u64 = 8;

/// The program that compiles components. It must call [`compile_stdin`] when started with these
/// arguments, followed by two limits: seconds of processor time and bytes of memory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CompilerProcess {
    /// The program.
    pub program: PathBuf,
    /// Its first arguments.
    pub args: Vec<String>,
}

impl CompilerProcess {
    /// Compiles a component and returns the compiled form. May block for a minute.
    ///
    /// # Errors
    /// A message for the operator, if the bytes are not a component or a limit was exceeded.
    pub(crate) fn run(&self, bytes: &[u8], limits: &GuestLimits) -> Result<Vec<u8>, String> {
        let seconds = limits.compile_ms.div_ceil(1_000).max(1);
        let failed = |error: io::Error| format!("{}: {error}", self.program.display());
        let mut child = Command::new(&self.program)
            .args(&self.args)
            .args([seconds.to_string(), limits.compile_bytes.to_string()])
            // A backtrace would need memory when there is none.
            .env("RUST_BACKTRACE", "0")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .map_err(failed)?;
        if let Some(mut stdin) = child.stdin.take() {
            // If the process ended early, its status and output say why.
            let _ = stdin.write_all(bytes);
        }
        // This process stores the output, so limit its size too. A compiler that writes more gets
        // an error.
        let max_bytes = limits.compile_bytes / COMPILED_SIZE_DIVISOR;
        let mut compiled = Vec::new();
        if let Some(stdout) = child.stdout.take() {
            stdout.take(max_bytes.saturating_add(1)).read_to_end(&mut compiled).map_err(failed)?;
        }
        let Output { status, stderr, .. } = child.wait_with_output().map_err(failed)?;
        if compiled.len() as u64 > max_bytes {
            return Err(ExceededLimit::CompileMemory.message("it", limits));
        }
        let text = printable(String::from_utf8_lossy(&stderr).trim(), 400);
        let limit_error = |breach: ExceededLimit| {
            let message = breach.message("it", limits);
            if text.is_empty() { message } else { format!("{message}; {text}") }
        };
        match status.signal() {
            None if status.success() => Ok(compiled),
            Some(SIGXCPU) => Err(limit_error(ExceededLimit::CompileTime)),
            Some(SIGABRT) => Err(limit_error(ExceededLimit::CompileMemory)),
            Some(SIGKILL) => {
                Err("the compiler was killed: this machine may have too little memory left, or \
                     the process was stopped from outside"
                    .into())
            }
            None if OUT_OF_MEMORY_MESSAGES.iter().any(|what| text.contains(what)) => {
                Err(ExceededLimit::CompileMemory.message("it", limits))
            }
            _ if text.is_empty() => Err(format!("compiling it failed with {status}")),
            _ => Err(text),
        }
    }
}

/// Compiles the component on standard input to standard output. This is the work of a
/// [`CompilerProcess`]. The process must have set its limits already, and must end by SIGXCPU when
/// its time is used up.
///
/// # Errors
/// A message for the operator, if the input is not a component or cannot be read or written.
pub fn compile_stdin() -> Result<(), String> {
    let mut bytes = Vec::new();
    io::stdin().lock().read_to_end(&mut bytes).map_err(|error| error.to_string())?;
    let engine = wasmtime::Engine::new(&config()).map_err(|error| first_line(&error))?;
    let component = compile_in_process(&engine, &bytes)?;
    let compiled = component.serialize().map_err(|error| first_line(&error))?;
    let mut stdout = io::stdout().lock();
    stdout.write_all(&compiled).and_then(|()| stdout.flush()).map_err(|error| error.to_string())
}

/// Compiles a component in this process.
///
/// # Errors
/// A message for the operator, if the bytes are not a component.
pub(crate) fn compile_in_process(
    engine: &wasmtime::Engine,
    bytes: &[u8],
) -> Result<Component, String> {
    check_is_webassembly(bytes)?;
    // Not `Component::new`, which would take a file name's worth of text for WebAssembly's text.
    Component::from_binary(engine, bytes)
        .map_err(|error| format!("it is not a valid WebAssembly component: {}", first_line(&error)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn compiler_failure_is_explained_by_signal() {
        for (script, expected) in [
            ("kill -9 $$", "too little memory left"),
            ("kill -XCPU $$", "takes too long to compile"),
            ("echo lower here >&2; kill -XCPU $$", "compile-ms=VALUE); lower here"),
            ("kill -ABRT $$", "too much memory to compile"),
            (
                "echo 'Cannot allocate memory (os error 12)' >&2; exit 1",
                "too much memory to compile",
            ),
            // Too much output, although the process succeeds.
            ("head -c 200000 /dev/zero", "too much memory to compile"),
            ("exit 7", "exit status: 7"),
        ] {
            let args = vec!["-c".into(), format!("cat > /dev/null; {script}")];
            let compiler = CompilerProcess { program: "/bin/sh".into(), args };
            let limits = GuestLimits { compile_bytes: 1_000_000, ..GuestLimits::default() };
            let error = compiler.run(b"", &limits).unwrap_err();
            assert!(error.contains(expected), "{script}: {error}");
        }
    }
}
