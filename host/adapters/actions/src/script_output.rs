//! Reads the whole output of a short script, such as a probe or a lease script.
use crate::script_shell::Shell;
use quorate_ports::TransportErrorKind;
use quorate_ssh::{ChannelOutput, TransportFault};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use tokio::time::timeout;

/// Enough for thousands of running actions, or of nodes that share a directory.
const MAX_OUTPUT_BYTES: usize = 1 << 20;

/// The output of a script, with its timing.
pub(crate) struct ScriptOutput {
    pub(crate) text: String,
    pub(crate) sent_at: Duration,
    /// When its first line arrived.
    pub(crate) first_line_at: Duration,
}

fn now() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
}

/// Reads the output of a script that has just been started, within `limit`.
pub(crate) async fn read_output(
    shell: &mut Shell,
    limit: Duration,
) -> Result<ScriptOutput, TransportFault> {
    timeout(limit, collect_output(shell)).await.map_err(|_| timeout_fault(limit))?
}

/// Returns the fault of a script that has not answered within `limit`.
pub(crate) fn timeout_fault(limit: Duration) -> TransportFault {
    let message = format!("its shell did not answer within {} s", limit.as_secs());
    TransportFault::new(TransportErrorKind::TimedOut, message)
        .hint("check if the machine is overloaded, or if a directory hangs (NFS)")
}

async fn collect_output(shell: &mut Shell) -> Result<ScriptOutput, TransportFault> {
    let sent_at = now();
    let mut bytes = Vec::new();
    let (mut began, mut exit) = (None, None);
    loop {
        match shell.next().await? {
            ChannelOutput::Stdout(more) => {
                bytes.extend_from_slice(&more);
                if bytes.len() > MAX_OUTPUT_BYTES {
                    let message = format!("its shell printed more than {MAX_OUTPUT_BYTES} bytes");
                    return Err(TransportFault::new(TransportErrorKind::TooMuchOutput, message));
                }
                if bytes.contains(&b'\n') {
                    began.get_or_insert_with(now);
                }
            }
            ChannelOutput::Stderr(_) => {}
            ChannelOutput::Exit(how) => exit = Some(how),
            ChannelOutput::Closed => break,
        }
    }
    if !shell.has_started() {
        return Err(shell.not_started_fault(exit));
    }
    let text = marked_lines(&String::from_utf8_lossy(&bytes), shell.mark());
    Ok(ScriptOutput { text, sent_at, first_line_at: began.unwrap_or_else(now) })
}

/// Extracts our script's lines, which are the text after the mark. Ignores anything else that the
/// node prints.
fn marked_lines(printed: &str, mark: &str) -> String {
    let head = format!("{mark} ");
    let after_mark =
        |line: &str| line.split_once(&head).map(|(_, after_mark)| format!("{after_mark}\n"));
    printed.lines().filter_map(after_mark).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ignores_unmarked_output() {
        let printed = "mk user ann\nwelcome\nWelcome back!mk directory /d\nmk\nlooked\nmk looked\n";
        assert_eq!(marked_lines(printed, "mk"), "user ann\ndirectory /d\nlooked\n");
    }
}
