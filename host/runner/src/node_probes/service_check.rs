//! The check of `--service` on a node: can this login stop and start Cassandra with it?
//!
//! The preflight, `doctor` and the wait condition `service-controllable` all run `service.sh`.
use quorate_ports::{Query, QueryOutput};
use quorate_ring::parse::SudoDenial;
use quorate_schedule::{ServiceIssue, ServiceIssueKind};
use std::time::Duration;

/// Variables that change which program is found, or which systemd it reaches.
pub(crate) const SENSITIVE_VARIABLES: [&str; 3] =
    ["PATH", "XDG_RUNTIME_DIR", "DBUS_SESSION_BUS_ADDRESS"];

/// Returns the query that checks `template`, the value of `--service`. Returns `None` if the
/// template is no command line with `{verb}`: a plugin may mean something else by that argument.
pub(crate) fn query(template: &str) -> Option<Query> {
    let words =
        shlex::split(template).filter(|words| words.iter().any(|w| w.contains("{verb}")))?;
    let shell = ["sh", "-c", include_str!("service.sh"), "sh"].map(str::to_owned);
    Some(Query {
        argv: shell.into_iter().chain(words).collect(),
        timeout: Duration::from_secs(60),
        max_output_bytes: 1 << 20,
        private_files: Vec::new(),
    })
}

/// Reads the script's findings. Lines that the node's shell prints beside them are ignored.
pub(crate) fn parse_issues(answer: &QueryOutput) -> Vec<ServiceIssue> {
    let text = String::from_utf8_lossy(&answer.stdout);
    let printable = |text: &str| text.chars().filter(|c| !c.is_control()).take(400).collect();
    let mut issues = Vec::new();
    for line in text.lines().filter_map(|line| line.strip_prefix("service\t")) {
        let sudo;
        let (kind, text, hint) = match line.split('\t').collect::<Vec<_>>()[..] {
            ["end"] => return issues,
            ["missing", text, hint] => (ServiceIssueKind::Missing, text, hint),
            ["denied", text, hint] => (ServiceIssueKind::Denied, text, hint),
            ["sudo", login, user, command, printed] => {
                sudo = explain_sudo(login, user, command, printed);
                (ServiceIssueKind::Denied, &*sudo.0, &*sudo.1)
            }
            ["unchecked", text, hint] => (ServiceIssueKind::Unchecked, text, hint),
            _ => continue,
        };
        let issue = ServiceIssue { kind, text: printable(text), hint: printable(hint) };
        if !issues.contains(&issue) {
            issues.push(issue);
        }
    }
    issues.push(unchecked_issue(&format!("the check ended early with {}", answer.exit)));
    issues
}

/// Returns the text and the hint for a command that sudo refuses. `sudo -l` prints nothing if no
/// rule allows the command.
fn explain_sudo(login: &str, user: &str, command: &str, printed: &str) -> (String, String) {
    let denial = SudoDenial::from_output(printed);
    let why = match denial {
        Some(denial) => denial.text(login, user),
        None if printed.is_empty() => "no rule allows it".into(),
        None => printed.into(),
    };
    let allow = "allow it in sudoers with NOPASSWD, or name another command with --service";
    let hint = denial.and_then(|denial| denial.hint(login)).unwrap_or_else(|| allow.into());
    (format!("sudo does not let {login} run '{command}': {why}"), hint)
}

/// Returns the finding for a check that gave no answer.
pub(crate) fn unchecked_issue(why: &str) -> ServiceIssue {
    ServiceIssue {
        kind: ServiceIssueKind::Unchecked,
        text: format!("cannot check the service command: {why}"),
        hint: "try it on one node first, with --stop-after 1".into(),
    }
}

#[cfg(test)]
#[path = "service_check_tests.rs"]
mod tests;
