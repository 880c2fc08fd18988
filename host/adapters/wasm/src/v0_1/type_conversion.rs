//! Converts between the contract's types and the ports' types, and validates requests.
use super::bindings::quorate::plugin::{log::Level, types};
use quorate_contract::{
    Claim, Condition,
    latest::{ActionOptions, ErrorExtra},
    wishes,
};
use quorate_ports::{
    ActionKind, ActionOutcome, ActionRequest, ActionSecrets, CallError, CapturedOutput, Exit,
    LogLevel, OnLost, PeerScript, ProgressCount,
};

/// The maximum number of characters from the end of a stream that an error carries.
const MAX_TAIL_CHARS: usize = 4_000;
/// The same from its start, for the plugins that get it.
const MAX_START_CHARS: usize = 1_000;

/// Parses a condition to wait for.
///
/// # Errors
/// There is no such condition.
pub(super) fn parse_condition(text: &str) -> Result<Condition, CallError> {
    wishes::read(text).map_err(|what| invalid(format!("condition: {what}")))
}

/// A claim on replicas.
pub(super) fn parse_claim(text: &str) -> Result<Claim, CallError> {
    wishes::read(text).map_err(|what| invalid(format!("claim: {what}")))
}

/// Builds an action of `shell`.
///
/// # Errors
/// The request is invalid. The same goes for the other builders here.
pub(super) fn shell_work(
    argv: Vec<String>,
    stdin: Vec<u8>,
    options: &str,
) -> Result<ActionRequest, CallError> {
    check_no_nul("argv", &argv)?;
    match argv.first() {
        None => return Err(invalid("argv is empty")),
        Some(program) if program.is_empty() => return Err(invalid("the program name is empty")),
        Some(_) => {}
    }
    let (options, _) = read_options(options, false)?;
    Ok(build_work(ActionKind::Shell(argv), stdin, options))
}

/// An action of `script`.
pub(super) fn script_work(
    text: Vec<u8>,
    args: Vec<String>,
    stdin: Vec<u8>,
    options: &str,
) -> Result<ActionRequest, CallError> {
    check_script(&text, &args)?;
    let (options, interpreter) = read_options(options, true)?;
    Ok(build_work(ActionKind::Script { text, interpreter, args }, stdin, options))
}

/// Builds a call of `peer-script`. Its output is always internal, and it may always be repeated.
pub(super) fn peer_script(
    node: String,
    text: Vec<u8>,
    args: Vec<String>,
    options: &str,
) -> Result<PeerScript, CallError> {
    check_script(&text, &args)?;
    let (options, interpreter) = read_options(options, true)?;
    check_no_secret(&options)?;
    if options.on_lost == OnLost::Expected {
        return Err(invalid("a peer script must only read, so on-lost cannot be `expected`"));
    }
    let env = options.env.into_iter().collect();
    Ok(PeerScript { node, text, interpreter, args, env, timeout_ms: options.timeout_ms })
}

fn check_script(text: &[u8], args: &[String]) -> Result<(), CallError> {
    if text.trim_ascii().is_empty() {
        return Err(invalid("the script is empty"));
    }
    check_no_nul("args", args)
}

/// An action of `nodetool`.
pub(super) fn nodetool_work(args: Vec<String>, options: &str) -> Result<ActionRequest, CallError> {
    check_nodetool(&args)?;
    let (options, _) = read_options(options, false)?;
    check_no_secret(&options)?;
    if !options.env.is_empty() {
        return Err(invalid(
            "nodetool calls may not set environment variables, because these could make it run \
             any program",
        ));
    }
    Ok(build_work(ActionKind::Nodetool(args), Vec::new(), options))
}

/// Rejects options that would send nodetool, and its password, to another host; nodetool's own
/// options precede its command. Its start script takes `-D…` for its JVM at any position, and
/// splits at blanks. This applies to bundled commands too; `permissions` has the stricter rules for
/// plugins.
fn check_nodetool(args: &[String]) -> Result<(), CallError> {
    check_no_nul("args", args)?;
    match args.first() {
        None => return Err(invalid("nodetool needs a command")),
        Some(command) if !command.starts_with(|c: char| c.is_ascii_alphabetic()) => {
            return Err(invalid(format!("'{command}' is not a nodetool command")));
        }
        Some(_) => {}
    }
    let mut words = args.iter().flat_map(|arg| arg.split_whitespace());
    let leads = |word: &&str| {
        word.starts_with("-D") || word.starts_with("-J") || ["-h", "--host"].contains(word)
    };
    match words.find(leads) {
        Some(word) => Err(invalid(format!("a plugin may not pass {word} to nodetool"))),
        None => Ok(()),
    }
}

fn build_work(kind: ActionKind, stdin: Vec<u8>, options: ActionOptions) -> ActionRequest {
    let ActionOptions {
        env,
        secret_env,
        secret_stdin,
        timeout_ms,
        on_lost,
        interpreter: _,
        internal,
    } = options;
    let secrets = ActionSecrets { env: secret_env, stdin: secret_stdin };
    ActionRequest {
        kind,
        stdin,
        env: env.into_iter().collect(),
        secrets,
        block: None,
        timeout_ms,
        on_lost,
        internal,
    }
}

fn check_no_secret(options: &ActionOptions) -> Result<(), CallError> {
    match options.secret_env.is_empty() && options.secret_stdin.is_none() {
        true => Ok(()),
        false => Err(invalid("only `shell` and `script` take secret-env and secret-stdin")),
    }
}

/// Checks that secrets are given as handles. Another text may be a password, so no error quotes it.
fn check_handles(options: &ActionOptions) -> Result<(), CallError> {
    let is_handle = |text: &String| text.starts_with("{quorate:secret:") && text.ends_with('}');
    if !options.secret_env.values().chain(&options.secret_stdin).all(is_handle) {
        return Err(invalid(
            "secret-env and secret-stdin take only the handle of a secret argument",
        ));
    }
    match options.secret_env.keys().find(|name| options.env.contains_key(*name)) {
        Some(name) => Err(invalid(format!("the variable {name} is in both env and secret-env"))),
        None => Ok(()),
    }
}

/// The options, and the interpreter of a script, empty where none is named.
fn read_options(text: &str, is_script: bool) -> Result<(ActionOptions, String), CallError> {
    let options: ActionOptions = match text.trim() {
        "" => ActionOptions::default(),
        text => wishes::read(text).map_err(|what| invalid(format!("options: {what}")))?,
    };
    check_handles(&options)?;
    for (name, value) in options.env.iter().chain(&options.secret_env) {
        if !is_variable_name(name) {
            return Err(invalid(format!("env: '{name}' is not a valid variable name")));
        }
        check_no_nul("env", std::slice::from_ref(value))?;
    }
    let interpreter = options.interpreter.clone().unwrap_or_default();
    check_no_nul("interpreter", std::slice::from_ref(&interpreter))?;
    if options.timeout_ms == Some(0) {
        return Err(invalid("timeout-ms must be greater than 0"));
    }
    if !is_script && options.interpreter.is_some() {
        return Err(invalid("only a script can have an interpreter"));
    }
    Ok((options, interpreter))
}

/// Returns the total length of the texts.
pub(super) fn total_bytes(texts: &[String]) -> usize {
    texts.iter().map(String::len).sum()
}

/// How an action ended.
pub(super) fn finished(outcome: ActionOutcome) -> types::Finished {
    types::Finished {
        exit: match outcome.exit {
            Exit::Code(code) => types::Exit::Code(code),
            Exit::Signal(signal) => types::Exit::Signal(signal),
        },
        stdout: output(outcome.stdout),
        stderr: output(outcome.stderr),
        extra: String::new(),
    }
}

/// The level of a line.
pub(super) fn level(level: Level) -> LogLevel {
    match level {
        Level::Debug => LogLevel::Debug,
        Level::Info => LogLevel::Info,
        Level::Warn => LogLevel::Warn,
        Level::Error => LogLevel::Error,
    }
}

/// Converts a progress report. Returns `None` if the guest does not know the total.
pub(super) fn part(done: u64, total: u64) -> Option<ProgressCount> {
    (total > 0).then_some(ProgressCount { done: done.min(total), total, left_ms: None })
}

/// A request that makes no sense.
fn invalid(why: impl Into<String>) -> CallError {
    CallError::Invalid(why.into())
}

/// Converts an error for a component. A replay must get the same text, and the component may pass
/// it to a program. So do not change these texts without raising `STUBS_VERSION`.
pub(super) fn call_error(error: CallError) -> types::Error {
    action_error(error, false)
}

/// Like [`call_error`], but can keep the start of a long standard output.
pub(super) fn action_error(error: CallError, has_start: bool) -> types::Error {
    let (code, message, mut extra) = error_parts(&error);
    if let CallError::WithOutput { stdout, stderr, .. } = &error {
        (extra.stdout, extra.stderr) = (tail_text(stdout, has_start), tail_text(stderr, false));
    }
    let extra = match extra == ErrorExtra::default() {
        true => String::new(),
        // It holds nothing that JSON can't.
        false => serde_json::to_string(&extra).unwrap_or_default(),
    };
    types::Error { code, message, extra }
}

fn error_parts(given: &CallError) -> (String, String, ErrorExtra) {
    let (code, message) = match given {
        CallError::Denied(why) => ("denied", why.clone()),
        CallError::Invalid(why) => ("invalid", why.clone()),
        CallError::TimedOut(ms) => {
            let time = match ms % 1000 {
                0 => format!("{} s", ms / 1000),
                _ => format!("{ms} ms"),
            };
            let extra = ErrorExtra { timeout_ms: Some(*ms), ..ErrorExtra::default() };
            return ("timed-out".into(), format!("timed out after {time}"), extra);
        }
        CallError::NotHealthy { limit_ms, gate, why } => {
            let (code, message, extra) = error_parts(&CallError::TimedOut(*limit_ms));
            let extra = ErrorExtra { gate: Some(gate.as_str().into()), ..extra };
            return (code, format!("{message}: {why}"), extra);
        }
        CallError::Lost(why) => {
            ("lost", format!("lost, it can't be known whether it ended: {why}"))
        }
        CallError::Other { code, message } if code == CallError::STARTING => {
            let extra = ErrorExtra { gate: Some(code.clone()), ..ErrorExtra::default() };
            return ("nodetool".into(), message.clone(), extra);
        }
        CallError::Other { code, message } => (code.as_str(), message.clone()),
        CallError::WithOutput { error, .. } => return error_parts(error),
    };
    (code.into(), message, ErrorExtra::default())
}

/// The end of a stream, as text, and with `has_start` also its start.
fn tail_text(stream: &CapturedOutput, has_start: bool) -> String {
    let bytes = [stream.head.as_slice(), &stream.tail].concat();
    let text = String::from_utf8_lossy(&bytes);
    let skipped = text.chars().count().saturating_sub(MAX_TAIL_CHARS);
    let kept = if has_start { skipped.min(MAX_START_CHARS) } else { 0 };
    let gap = if has_start && kept < skipped { "\n…\n" } else { "" };
    text.chars().take(kept).chain(gap.chars()).chain(text.chars().skip(skipped)).collect()
}

fn output(captured: CapturedOutput) -> types::Output {
    let CapturedOutput { head, tail, total_bytes } = captured;
    types::Output { head, tail, total_bytes }
}

fn check_no_nul(what: &str, texts: &[String]) -> Result<(), CallError> {
    match texts.iter().any(|text| text.contains('\0')) {
        true => Err(invalid(format!("{what}: a NUL byte can't be passed to a program"))),
        false => Ok(()),
    }
}

pub(crate) fn is_variable_name(name: &str) -> bool {
    let mut chars = name.chars();
    chars.next().is_some_and(|c| c.is_ascii_alphabetic() || c == '_')
        && chars.all(|c| c.is_ascii_alphanumeric() || c == '_')
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_ports::OnLost;

    fn words(argv: &[&str]) -> Vec<String> {
        argv.iter().map(|&word| word.to_owned()).collect()
    }

    #[test]
    fn starting_node_keeps_the_released_code() {
        let error = CallError::Other { code: CallError::STARTING.into(), message: "no".into() };
        let (code, _, extra) = error_parts(&error);
        assert_eq!((code.as_str(), extra.gate.as_deref()), ("nodetool", Some("starting")));
    }

    #[test]
    fn peer_script_rejects_bad_requests() {
        let build = |text: &str, arg: &str, options| {
            peer_script("n2".into(), text.into(), vec![arg.into()], options)
        };
        assert_eq!(build("id", "a", r#"{"timeout-ms": 5}"#).unwrap().timeout_ms, Some(5));
        for (text, arg, options) in [
            (" ", "a", ""),
            ("id", "a\0", ""),
            ("id", "a", r#"{"on-lost": "expected"}"#),
            ("id", "a", r#"{"env": {"A B": ""}}"#),
        ] {
            assert!(matches!(build(text, arg, options), Err(CallError::Invalid(_))), "{options}");
        }
    }

    #[test]
    fn request_keeps_all_options() {
        let options = r#"{"env": {"LANG": "C"}, "timeout-ms": 5, "on-lost": "expected",
            "internal": true}"#;
        let request = shell_work(words(&["a", "b c"]), b"in".to_vec(), options).unwrap();
        assert_eq!(request.kind, ActionKind::Shell(words(&["a", "b c"])));
        assert_eq!(request.stdin, b"in");
        assert_eq!(request.env, [("LANG".to_owned(), "C".to_owned())]);
        assert_eq!((request.timeout_ms, request.on_lost), (Some(5), OnLost::Expected));
        assert!(request.internal);
        let request = nodetool_work(words(&["cleanup"]), r#"{"on-lost": "again"}"#).unwrap();
        assert_eq!(request.on_lost, OnLost::Again);
        let request = script_work(vec![0xe9], words(&["x"]), Vec::new(), "").unwrap();
        let kind = ActionKind::Script {
            text: vec![0xe9],
            interpreter: String::new(),
            args: words(&["x"]),
        };
        assert_eq!(request.kind, kind);
    }

    #[test]
    fn invalid_requests_are_rejected() {
        let of_shell = |argv: &[&str], options| shell_work(words(argv), Vec::new(), options);
        for (request, what) in [
            (of_shell(&["a"], r#"{"nice": 5}"#), "nice"),
            (of_shell(&["a"], "x"), "options"),
            (of_shell(&["a"], r#"{"env": {"A=B": "c"}}"#), "'A=B'"),
            (of_shell(&["a"], r#"{"env": {"A": "\u0000"}}"#), "NUL"),
            (of_shell(&["a"], r#"{"interpreter": "sh"}"#), "only a script"),
            (of_shell(&["a"], r#"{"timeout-ms": 0}"#), "must be greater than 0"),
            (of_shell(&[], ""), "argv is empty"),
            (of_shell(&[""], ""), "name is empty"),
            (of_shell(&["a", "b\0"], ""), "NUL"),
            (script_work(b" \n".to_vec(), Vec::new(), Vec::new(), ""), "script is empty"),
            (nodetool_work(Vec::new(), ""), "needs a command"),
            (
                nodetool_work(words(&["-h", "elsewhere", "drain"]), ""),
                "'-h' is not a nodetool command",
            ),
            (nodetool_work(words(&["drain", "-h", "elsewhere"]), ""), "may not pass -h"),
            (nodetool_work(words(&["status", "-Dx=y"]), ""), "-Dx=y"),
            (nodetool_work(words(&["status", "a -Dx=y"]), ""), "-Dx=y"),
            (
                nodetool_work(words(&["status"]), r#"{"env": {"A": "b"}}"#),
                "may not set environment variables",
            ),
        ] {
            let CallError::Invalid(why) = request.unwrap_err() else { panic!("{what}") };
            assert!(why.contains(what), "{why}");
        }
    }

    #[test]
    fn long_output_keeps_its_start_only_on_request() {
        let head = format!("first{}last", "x".repeat(9_000)).into_bytes();
        let output = CapturedOutput { total_bytes: head.len() as u64, head, tail: Vec::new() };
        for has_start in [false, true] {
            let text = tail_text(&output, has_start);
            assert_eq!(text.starts_with("first"), has_start);
            assert!(text.ends_with("last") && text.len() < 5_100);
        }
    }

    #[test]
    fn error_carries_output_so_far() {
        let captured = |text: &str| CapturedOutput {
            head: text.into(),
            tail: Vec::new(),
            total_bytes: text.len() as u64,
        };
        let printed = CallError::TimedOut(60_000).with_output(captured("half\n"), captured(""));
        let error = call_error(printed);
        assert_eq!(
            (error.code.as_str(), error.message.as_str()),
            ("timed-out", "timed out after 60 s")
        );
        assert_eq!(error.extra, r#"{"timeout-ms":60000,"stdout":"half\n"}"#);
        let error = call_error(CallError::Lost("no answer".into()));
        assert_eq!((error.code.as_str(), error.extra.as_str()), ("lost", ""));
    }
}
