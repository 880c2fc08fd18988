//! Reads passwords from environment variables and from the output of commands.
use quorate_ports::Secret;
use std::{
    io::Read,
    process::{Command, Stdio},
    sync::mpsc,
    time::Duration,
};
use zeroize::Zeroizing;

/// The time limit of a password command. It may be waiting for a passphrase or a hardware key.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(120);

/// The size limit of a password command's output.
const MAX_OUTPUT_BYTES: usize = 64 << 10;

/// Returns the value of an environment variable.
pub(super) fn from_variable(name: &str) -> Result<Secret, String> {
    match std::env::var_os(name).filter(|value| !value.is_empty()) {
        Some(value) => Ok(Secret::new(value.into_encoded_bytes())),
        None => Err(format!("the environment variable {name} is not set, or is empty")),
    }
}

/// Runs a shell command and returns the first line that it prints. The command's standard error is
/// this process's, so that it can prompt. No error quotes the command's output.
pub(super) fn from_command(line: &str) -> Result<Secret, String> {
    from_command_within(line, COMMAND_TIMEOUT)
}

fn from_command_within(line: &str, timeout: Duration) -> Result<Secret, String> {
    let mut command = Command::new("sh");
    command.args(["-c", line]).stdin(Stdio::null()).stdout(Stdio::piped());
    let mut child = command.spawn().map_err(|error| format!("cannot run sh: {error}"))?;
    let stdout = child.stdout.take().ok_or("cannot read the command's output")?;
    let (sender, receiver) = mpsc::channel();
    std::thread::spawn(move || {
        let mut bytes = Zeroizing::new(Vec::with_capacity(MAX_OUTPUT_BYTES + 1));
        let read = stdout.take(MAX_OUTPUT_BYTES as u64 + 1).read_to_end(&mut bytes);
        // The receiver is gone after a timeout.
        let _ = sender.send(read.map(|_| bytes));
    });
    let output = match receiver.recv_timeout(timeout) {
        Ok(Ok(bytes)) if bytes.len() <= MAX_OUTPUT_BYTES => Ok(bytes),
        Ok(Ok(_)) => Err("the command printed more than 64 KiB".to_owned()),
        Ok(Err(error)) => Err(format!("cannot read the command's output: {error}")),
        Err(_) => Err(format!("the command did not finish within {}s", timeout.as_secs())),
    };
    if output.is_err() {
        // It may have ended already.
        let _ = child.kill();
    }
    let status = child.wait().map_err(|error| format!("cannot wait for the command: {error}"))?;
    let output = output?;
    if !status.success() {
        return Err(format!("the command failed ({status})"));
    }
    let first = output.split(|byte| *byte == b'\n').next().unwrap_or_default();
    match first.strip_suffix(b"\r").unwrap_or(first) {
        [] => Err("the command printed no password on its first line".into()),
        password => Ok(Secret::new(password)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn password_is_first_line_of_output() {
        assert_eq!(from_command(r"printf 'a b\r\nrest\n'").unwrap().expose(), b"a b");
    }

    #[test]
    fn failed_command_gives_no_password() {
        for (line, why) in [
            ("echo hunter2; exit 3", "exit status: 3"),
            ("echo; echo hunter2", "no password"),
            ("exec yes hunter2 2>/dev/null", "more than 64 KiB"),
        ] {
            let error = from_command(line).unwrap_err();
            assert!(error.contains(why) && !error.contains("hunter2"), "{error}");
        }
        let error = from_command_within("exec sleep 600", Duration::ZERO).unwrap_err();
        assert!(error.contains("did not finish"), "{error}");
    }
}
