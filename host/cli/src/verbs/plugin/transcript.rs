//! Renders the requests of a dry run as deterministic text.
use quorate_contract::{Group, NodeFacts, Proposal};
use quorate_engine::DryRunEvent;
use quorate_journal::{
    ActionKind, ActionRequest, CallAnswer, CallRequest, DirectoryLimits, Exit, LogLevel,
};
use quorate_ports::{OnLost, Outcome};
use quorate_spec::shell_quote;

/// Nodes whose transcripts are identical.
pub(super) struct TranscriptGroup {
    pub(super) nodes: Vec<String>,
    pub(super) lines: Vec<String>,
}

/// Renders the runs and groups those with identical transcripts.
pub(super) fn group_runs(runs: &[(NodeFacts, Vec<DryRunEvent>, Outcome)]) -> Vec<TranscriptGroup> {
    let mut all: Vec<TranscriptGroup> = Vec::new();
    for (node, entry, outcome) in runs {
        let mut lines: Vec<String> = entry.iter().flat_map(entry_lines).collect();
        lines.push(outcome_line(outcome));
        let own = |line: &String| {
            replace_word(&replace_word(line, &node.key, "{node}"), &node.address, "{address}")
        };
        let lines: Vec<String> = lines.iter().map(own).collect();
        match all.iter_mut().find(|group| group.lines == lines) {
            Some(group) => group.nodes.push(node.key.clone()),
            None => all.push(TranscriptGroup { nodes: vec![node.key.clone()], lines }),
        }
    }
    all
}

/// Replaces a word, except where it is a part of a longer one: `node1` in `node12`.
fn replace_word(line: &str, word: &str, replacement: &str) -> String {
    let mut replaced = String::new();
    let mut copied = 0;
    for (start, _) in line.match_indices(word) {
        let end = start + word.len();
        let is_part = line[..start].ends_with(char::is_alphanumeric)
            || line[end..].starts_with(char::is_alphanumeric);
        if !is_part {
            replaced.extend([&line[copied..start], replacement]);
            copied = end;
        }
    }
    replaced + &line[copied..]
}

/// Renders a strategy's proposal, one line for each group.
pub(super) fn proposal_lines(nodes: &[NodeFacts], proposal: &Proposal) -> Vec<String> {
    let name = |id: &u32| match nodes.get(*id as usize) {
        Some(node) => node.key.clone(),
        None => format!("{id} (unknown node)"),
    };
    let group = |(place, group): (usize, &Group)| {
        let names: Vec<String> = group.nodes.iter().map(name).collect();
        let max_out = group
            .max_out
            .map(|max_out| format!(", at most {max_out} unavailable"))
            .unwrap_or_default();
        let pause = if group.pause_after { ", then the job stops" } else { "" };
        format!("{}. {}{max_out}{pause}", place + 1, names.join(" "))
    };
    match proposal.groups.as_slice() {
        [] => vec!["the strategy proposes no nodes".into()],
        all => all.iter().enumerate().map(group).collect(),
    }
}

/// Renders a line that a component logged.
pub(super) fn log_line(level: LogLevel, text: &str) -> String {
    format!("{}: {text}", format!("{level:?}").to_lowercase())
}

fn entry_lines(entry: &DryRunEvent) -> Vec<String> {
    match entry {
        DryRunEvent::Call(request) => call_lines(&request.0, &request.1),
        DryRunEvent::Log(level, text) => vec![log_line(*level, text)],
        DryRunEvent::Value(json) => vec![format!("value {json}")],
        DryRunEvent::Progress(text, part) => {
            let part = part.map(|part| format!(" {part}")).unwrap_or_default();
            vec![format!("> {text}{part}")]
        }
    }
}

fn outcome_line(outcome: &Outcome) -> String {
    match outcome {
        Outcome::Done(what) => format!("done: {what}"),
        Outcome::Skipped(why) => format!("skipped: {why}"),
        Outcome::Failed { code, message, .. } => format!("failed, {code}: {message}"),
    }
}

fn call_lines(request: &CallRequest, answer: &CallAnswer) -> Vec<String> {
    let (mut lines, mut line) = match request {
        CallRequest::Act(work) => action_lines(work),
        CallRequest::Wait { timeout_ms, .. } => {
            (Vec::new(), format!("{request}{}", timeout_suffix(*timeout_ms)))
        }
        CallRequest::PeerScript(script) => {
            let (text, line) = action_lines(&script.to_work());
            (
                text,
                line.replacen("script", &format!("peer-script {}", script.node.escape_debug()), 1),
            )
        }
        CallRequest::Job(_)
        | CallRequest::PeerRead(_)
        | CallRequest::Jmx(_)
        | CallRequest::JmxIntent(_) => (Vec::new(), request.to_string()),
        CallRequest::Cql(call) | CallRequest::CqlIntent(call) => {
            let options = Some(&call.options).filter(|it| **it != Default::default());
            let options = options.map(|it| format!("  options {}", serde_json::json!(it)));
            (Vec::from_iter(options), request.to_string())
        }
        CallRequest::Refresh(node) => (Vec::new(), format!("refresh {node}")),
        CallRequest::Topology => (Vec::new(), "topology".into()),
        CallRequest::Sleep(ms) => (Vec::new(), format!("sleep {ms} ms")),
        CallRequest::Now => (Vec::new(), "now".into()),
        CallRequest::Refused(name) => (Vec::new(), name.clone()),
    };
    line.push_str(&answer_suffix(answer));
    lines.insert(0, line);
    lines
}

/// Describes an answer if it is not the usual success.
fn answer_suffix(answer: &CallAnswer) -> String {
    match answer {
        CallAnswer::Act(Ok(outcome)) | CallAnswer::PeerScript(Ok(outcome))
            if outcome.exit == Exit::Code(0) =>
        {
            String::new()
        }
        CallAnswer::Act(Ok(outcome)) | CallAnswer::PeerScript(Ok(outcome)) => {
            format!(" -> {}", outcome.exit)
        }
        CallAnswer::Jmx(Ok(answer)) => {
            answer.first_error().map(|message| format!(" -> {message}")).unwrap_or_default()
        }
        CallAnswer::Act(Err(error))
        | CallAnswer::Jmx(Err(error))
        | CallAnswer::PeerScript(Err(error))
        | CallAnswer::PeerRead(Err(error))
        | CallAnswer::Cql(Err(error))
        | CallAnswer::Job(Err(error))
        | CallAnswer::Wait(Err(error))
        | CallAnswer::Refresh(Err(error))
        | CallAnswer::Topology(Err(error))
        | CallAnswer::Refused(error) => format!(" -> {error}"),
        CallAnswer::Wait(Ok(_))
        | CallAnswer::PeerRead(Ok(_))
        | CallAnswer::Cql(Ok(_))
        | CallAnswer::CqlIntent
        | CallAnswer::JmxIntent
        | CallAnswer::WriteIntent(_)
        | CallAnswer::Job(Ok(_))
        | CallAnswer::Refresh(Ok(_))
        | CallAnswer::Topology(Ok(_))
        | CallAnswer::Sleep(_)
        | CallAnswer::Now(_) => String::new(),
    }
}

/// Renders an action. Returns the lines of its script, if any, and its own line.
fn action_lines(work: &ActionRequest) -> (Vec<String>, String) {
    if let Some(line) = work.block_line() {
        return (Vec::new(), line.replace(char::is_control, " "));
    }
    let ActionRequest { kind, stdin, env, secrets, timeout_ms, on_lost, internal, block: _ } = work;
    let words =
        |words: &[String]| words.iter().map(|word| shell_quote(word)).collect::<Vec<_>>().join(" ");
    let (text, mut line) = match kind {
        ActionKind::Shell(argv) => (Vec::new(), format!("shell {}", words(argv))),
        ActionKind::Nodetool(args) => (Vec::new(), format!("nodetool {}", words(args))),
        // The component chooses none of the options of such an action.
        ActionKind::Files(request) => {
            return (Vec::new(), format!("files {}", words(&DirectoryLimits::strip(request))));
        }
        ActionKind::Script { text, interpreter, args } => {
            let text = String::from_utf8_lossy(text);
            let text = text.lines().map(|line| format!("| {line}").trim_end().to_owned());
            let interpreter = Some(interpreter).filter(|name| !name.is_empty());
            let head = interpreter.into_iter().chain(args).map(|word| shell_quote(word));
            let head: Vec<String> = ["script".to_owned()].into_iter().chain(head).collect();
            (text.collect(), head.join(" "))
        }
    };
    for (name, value) in env {
        line.push_str(&format!(", {name}={}", shell_quote(value)));
    }
    line.extend(secrets.descriptions().map(|secret| format!(", {secret}")));
    if !stdin.is_empty() {
        line.push_str(&format!(", {} bytes of input", stdin.len()));
    }
    line.push_str(&timeout_suffix(*timeout_ms));
    line.push_str(match on_lost {
        OnLost::Fail => "",
        OnLost::Again => ", retried if the result is unknown",
        OnLost::Expected => ", takes the node down",
    });
    if *internal {
        line.push_str(", internal");
    }
    (text, line)
}

fn timeout_suffix(ms: Option<u64>) -> String {
    ms.map(|ms| format!(", within {ms} ms")).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_journal::{ActionOutcome, CapturedOutput};

    #[test]
    fn only_whole_keys_are_replaced() {
        assert_eq!(replace_word("n1 n12 on1 /n1.db", "n1", "{}"), "{} n12 on1 /{}.db");
    }

    #[test]
    fn action_line_includes_all_options() {
        let work = ActionRequest {
            kind: ActionKind::Script {
                text: b"#!/bin/sh\n\necho $1".to_vec(),
                interpreter: "bash".into(),
                args: vec!["a b".into()],
            },
            stdin: b"in".to_vec(),
            env: vec![("DAYS".into(), "7".into())],
            secrets: Default::default(),
            block: None,
            timeout_ms: Some(500),
            on_lost: OnLost::Again,
            internal: false,
        };
        let ended = ActionOutcome {
            exit: Exit::Code(3),
            stdout: CapturedOutput::default(),
            stderr: CapturedOutput::default(),
        };
        let lines = call_lines(&CallRequest::Act(work), &CallAnswer::Act(Ok(ended)));
        let head = "script bash 'a b', DAYS=7, 2 bytes of input, within 500 ms, \
                    retried if the result is unknown -> exit status 3";
        assert_eq!(lines, [head, "| #!/bin/sh", "|", "| echo $1"]);
    }
}
