//! Probes a node before a job touches it: runs the probe script and parses its output into a
//! `Probe`.
use crate::{
    remote::{self, Script, decode_name, job_id_from_dir},
    script_output::{ScriptOutput, read_output},
    script_shell::ScriptInput,
    script_site::RemoteNodes,
};
use bytes::Bytes;
use quorate_ports::{
    ClockSkew, DetachMethod, DirectoryPeer, LiveAction, NodeHost, Probe, ProbeRequest,
    TransportErrorKind,
};
use quorate_ssh::{ChannelLifetime, SshConnection, TransportFault, one_line};
use std::time::Duration;
use tokio::time::sleep;

/// The time that logind and the like get to kill the processes of a session that has ended.
const SESSION_CLEANUP_TIME: Duration = Duration::from_secs(1);

/// Probes a node.
///
/// # Errors
/// The node is unreachable, or does not run our shell.
pub(crate) async fn probe(
    nodes: &RemoteNodes,
    target: &NodeHost,
    request: &ProbeRequest,
) -> Result<Probe, TransportFault> {
    let root = nodes.remote_dir.as_deref();
    let script = remote::probe(&target.key, request, root)?;
    let connection = nodes.connections.get(&target.host).await?;
    let output = run_script(nodes, &connection, script, request.timeout).await?;
    let mut probe = parse_probe(&output)?;
    if request.thorough {
        probe.max_sessions = Some(connection.count_max_sessions().await?);
        nodes.connections.evict(connection, &target.host).await;
        sleep(SESSION_CLEANUP_TIME).await;
        let connection = nodes.connections.get(&target.host).await?;
        let script = remote::outlived(&target.key, request, root)?;
        let output = run_script(nodes, &connection, script, request.timeout).await?;
        probe.survives_disconnect = parse_outlives(&output)?;
    }
    Ok(probe)
}

/// Runs a script within `limit`. Opening the shell is not counted, because many callers may be
/// queued for it.
async fn run_script(
    nodes: &RemoteNodes,
    connection: &SshConnection,
    script: Script,
    limit: Duration,
) -> Result<ScriptOutput, TransportFault> {
    let mut shell = nodes.open_shell(connection, ChannelLifetime::Brief).await?;
    shell.start(script, ScriptInput::Bytes(Bytes::new()));
    read_output(&mut shell, limit).await
}

/// Parses the output of the probe script.
fn parse_probe(output: &ScriptOutput) -> Result<Probe, TransportFault> {
    let mut probe = Probe::default();
    let mut ended = false;
    for line in output.text.lines() {
        let (word, rest) = line.split_once(' ').unwrap_or((line, ""));
        let value = || one_line(rest);
        match word {
            "clock" => probe.clock_skew = clock_skew(rest, output.sent_at, output.first_line_at),
            "user" => probe.user = value(),
            "directory" => probe.directory = value(),
            "boot" => probe.boot_id = Some(value()),
            "missing" if probe.missing_tools.contains(&value()) => {}
            "missing" => probe.missing_tools.push(value()),
            "absent" => probe.missing_programs.push(value()),
            "detaching" => {
                probe.detach_method = match rest {
                    "setsid" => DetachMethod::Setsid,
                    "job-control" => DetachMethod::JobControl,
                    "no" => DetachMethod::Impossible,
                    _ => return Err(protocol_fault(line)),
                }
            }
            // A disk that is more than full has a negative number.
            "kib" => probe.free_kib = rest.parse::<i64>().ok().map(|free| free.max(0) as u64),
            "files" => probe.free_files = rest.parse::<i64>().ok().map(|free| free.max(0) as u64),
            "system" => probe.file_system = Some(value()),
            "unwritable" => probe.write_error = Some(value()),
            "unseen" => probe.shared_dir_error = Some(value()),
            "sharing" => {
                let (node, boot_id) = rest.split_once(' ').unwrap_or((rest, ""));
                let boot_id = (!boot_id.is_empty() && boot_id != "-").then(|| one_line(boot_id));
                probe
                    .directory_peers
                    .push(DirectoryPeer { node: one_line(&decode_name(node)), boot_id });
            }
            "live" => {
                let (job, action) = rest.split_once(' ').ok_or_else(|| protocol_fault(line))?;
                let (job, action) =
                    (one_line(&job_id_from_dir(job)), one_line(&decode_name(action)));
                probe.live_actions.push(LiveAction { job, action });
            }
            // From the prelude: there is no directory.
            "fault" => {
                probe.write_error = Some(value());
                "quorate's state directory".clone_into(&mut probe.directory);
                "the SSH user".clone_into(&mut probe.user);
                // Nothing else was checked.
                probe.detach_method = DetachMethod::Setsid;
                ended = true;
            }
            "looked" => ended = true,
            _ => return Err(protocol_fault(line)),
        }
    }
    match ended {
        true => Ok(probe),
        false => Err(TransportFault::new(
            TransportErrorKind::Disconnected,
            "the preflight check was interrupted",
        )),
    }
}

/// Returns bounds for how far the node's clock is ahead. The clock was read after the script was
/// sent and before its line arrived.
fn clock_skew(clock: &str, sent: Duration, received_at: Duration) -> Option<ClockSkew> {
    let (seconds, fraction) = clock.split_once('.').unwrap_or((clock, ""));
    let seconds: i64 = seconds.parse().ok()?;
    let digits: String = fraction.chars().chain("000".chars()).take(3).collect();
    let read_ms = seconds.checked_mul(1000)?.checked_add(digits.parse().ok()?)?;
    // Whole seconds were cut off.
    let uncertain = if fraction.is_empty() { 999 } else { 0 };
    let (sent, received_at) = (sent.as_millis() as i64, received_at.as_millis() as i64);
    Some(ClockSkew { min_ms: read_ms - received_at, max_ms: read_ms + uncertain - sent })
}

fn parse_outlives(output: &ScriptOutput) -> Result<Option<bool>, TransportFault> {
    let line = output.text.lines().next().unwrap_or_default();
    match line {
        "outlives yes" => Ok(Some(true)),
        "outlives no" => Ok(Some(false)),
        // No process could be left running, which the probe has already reported.
        "outlives unknown" => Ok(None),
        _ if line.starts_with("fault ") => Ok(None),
        _ => Err(protocol_fault(line)),
    }
}

fn protocol_fault(line: &str) -> TransportFault {
    let excerpt = one_line(line);
    TransportFault::new(
        TransportErrorKind::Node,
        format!("unexpected output from the preflight check: {excerpt:?}"),
    )
    .hint("check if something on the node prints into every SSH session")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn script_output(text: &str) -> ScriptOutput {
        ScriptOutput {
            text: text.into(),
            sent_at: Duration::from_millis(99_900),
            first_line_at: Duration::from_millis(100_300),
        }
    }

    #[test]
    fn parses_probe_lines() {
        let probe = parse_probe(&script_output(
            "clock 100.250\nuser ann\ndirectory /d e/.quorate\nboot b\nmissing ls -ln\nabsent nodetool\n\
             detaching job-control\nfiles 12\nkib -3\nsystem nfs4\nsharing fe80%3A%3A1 c\nsharing n2 -\n\
             live k3f9,00000000000000ab n%20x,main,1,2\nunwritable no room\nlooked\n",
        ))
        .unwrap();
        assert_eq!(probe.clock_skew, Some(ClockSkew { min_ms: -50, max_ms: 350 }));
        assert_eq!((probe.user.as_str(), probe.directory.as_str()), ("ann", "/d e/.quorate"));
        assert_eq!(
            (probe.missing_tools, probe.missing_programs),
            (vec!["ls -ln".into()], vec!["nodetool".into()])
        );
        assert_eq!((probe.free_kib, probe.free_files), (Some(0), Some(12)));
        assert_eq!(probe.detach_method, DetachMethod::JobControl);
        let sharer = |node: &str, boot: Option<&str>| DirectoryPeer {
            node: node.into(),
            boot_id: boot.map(Into::into),
        };
        assert_eq!(probe.directory_peers, [sharer("fe80::1", Some("c")), sharer("n2", None)]);
        assert_eq!(
            probe.live_actions,
            [LiveAction { job: "k3f9".into(), action: "n x,main,1,2".into() }]
        );
        assert_eq!(probe.write_error.as_deref(), Some("no room"));
    }

    #[test]
    fn rejects_truncated_or_foreign_output() {
        for (text, kind) in [
            ("", TransportErrorKind::Disconnected),
            ("user ann\n", TransportErrorKind::Disconnected),
            ("welcome\nlooked\n", TransportErrorKind::Node),
            ("detaching perhaps\nlooked\n", TransportErrorKind::Node),
        ] {
            assert_eq!(parse_probe(&script_output(text)).unwrap_err().kind, kind, "{text}");
        }
        assert!(parse_outlives(&script_output("")).is_err());
        let probe = parse_probe(&script_output("fault HOME is not set\n")).unwrap();
        assert_eq!(probe.write_error.as_deref(), Some("HOME is not set"));
    }

    #[test]
    fn whole_second_clock_widens_skew_bounds() {
        let of = |clock: &str| {
            parse_probe(&script_output(&format!("clock {clock}\nlooked\n"))).unwrap().clock_skew
        };
        assert_eq!(of("100"), Some(ClockSkew { min_ms: -300, max_ms: 1099 }));
        assert_eq!(of("100.5"), Some(ClockSkew { min_ms: 200, max_ms: 600 }));
        assert_eq!(of("%s"), None);
        assert_eq!(of(""), None);
    }
}
