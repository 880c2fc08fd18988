//! Between the contract's shapes and the ports' types.
use super::bindings::quorate::plugin::{log::Level, types};
use quorate_contract::{ActionOptions, Claim, Condition, ErrorExtra, wishes};
use quorate_ports::{ActionOutcome, CallError, Captured, Exit, LogLevel, Part, Work, WorkKind};

/// Characters of the end of a stream that an error carries.
const END_CHARS: usize = 4_000;

/// What to wait for.
///
/// # Errors
/// There is no such condition.
pub(super) fn condition(text: &str) -> Result<Condition, CallError> {
    wishes::read(text).map_err(|what| invalid(format!("condition: {what}")))
}

/// A claim on replicas.
pub(super) fn claim(text: &str) -> Result<Claim, CallError> {
    wishes::read(text).map_err(|what| invalid(format!("claim: {what}")))
}

/// An action of `shell`.
///
/// # Errors
/// What the request asks for and can't have; so of the others here.
pub(super) fn shell(argv: Vec<String>, stdin: Vec<u8>, options: &str) -> Result<Work, CallError> {
    texts_without_nul("argv", &argv)?;
    match argv.first() {
        None => return Err(invalid("argv is empty")),
        Some(program) if program.is_empty() => return Err(invalid("the program's name is empty")),
        Some(_) => {}
    }
    let (options, _) = read_options(options, false)?;
    Ok(work(WorkKind::Shell(argv), stdin, options))
}

/// An action of `script`.
pub(super) fn script(
    text: Vec<u8>,
    args: Vec<String>,
    stdin: Vec<u8>,
    options: &str,
) -> Result<Work, CallError> {
    if text.trim_ascii().is_empty() {
        return Err(invalid("the script is empty"));
    }
    texts_without_nul("args", &args)?;
    let (options, interpreter) = read_options(options, true)?;
    Ok(work(WorkKind::Script { text, interpreter, args }, stdin, options))
}

/// An action of `nodetool`.
pub(super) fn nodetool(args: Vec<String>, options: &str) -> Result<Work, CallError> {
    check_nodetool(&args)?;
    let (options, _) = read_options(options, false)?;
    if !options.env.is_empty() {
        return Err(invalid("nodetool takes no variables: they could have it run anything"));
    }
    Ok(work(WorkKind::Nodetool(args), Vec::new(), options))
}

/// nodetool's own options stand before its command: they would lead it, and the password that it
/// is given, to another host. Its start script takes `-D…` anywhere, for its JVM, and splits at
/// blanks. This holds for bundled commands too; `permissions` has the stricter rules for plugins.
fn check_nodetool(args: &[String]) -> Result<(), CallError> {
    texts_without_nul("args", args)?;
    match args.first() {
        None => return Err(invalid("nodetool needs a command")),
        Some(command) if !command.starts_with(|c: char| c.is_ascii_alphabetic()) => {
            return Err(invalid(format!("'{command}' is no command of nodetool")));
        }
        Some(_) => {}
    }
    let mut words = args.iter().flat_map(|arg| arg.split_whitespace());
    let leads = |word: &&str| {
        word.starts_with("-D") || word.starts_with("-J") || ["-h", "--host"].contains(word)
    };
    match words.find(leads) {
        Some(word) => Err(invalid(format!("nodetool takes no {word} from a component"))),
        None => Ok(()),
    }
}

fn work(kind: WorkKind, stdin: Vec<u8>, options: ActionOptions) -> Work {
    let ActionOptions { env, timeout_ms, on_lost, interpreter: _, internal } = options;
    Work { kind, stdin, env: env.into_iter().collect(), timeout_ms, on_lost, internal }
}

/// The options, and the interpreter of a script, empty where none is named.
fn read_options(text: &str, is_script: bool) -> Result<(ActionOptions, String), CallError> {
    let options: ActionOptions = match text.trim() {
        "" => ActionOptions::default(),
        text => wishes::read(text).map_err(|what| invalid(format!("options: {what}")))?,
    };
    for (name, value) in &options.env {
        if !is_variable_name(name) {
            return Err(invalid(format!("env: '{name}' can't be the name of a variable")));
        }
        texts_without_nul("env", std::slice::from_ref(value))?;
    }
    let interpreter = options.interpreter.clone().unwrap_or_default();
    texts_without_nul("interpreter", std::slice::from_ref(&interpreter))?;
    if options.timeout_ms == Some(0) {
        return Err(invalid("with a timeout-ms of 0 the action would be over before it begins"));
    }
    if !is_script && options.interpreter.is_some() {
        return Err(invalid("only a script has an interpreter"));
    }
    Ok((options, interpreter))
}

/// Bytes of texts.
pub(super) fn size(texts: &[String]) -> usize {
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

/// How far a node is; none where the guest doesn't know what there is to do.
pub(super) fn part(done: u64, total: u64) -> Option<Part> {
    (total > 0).then_some(Part { done: done.min(total), total })
}

/// A request that makes no sense.
fn invalid(why: impl Into<String>) -> CallError {
    CallError::Invalid(why.into())
}

/// Why there is no result, as a component is told. The same words come again where its run is
/// repeated, and it may pass them on to a program: they stay as they are, or `STUBS` goes up.
pub(super) fn call_error(given: CallError) -> types::Error {
    let (code, message, mut extra) = told(&given);
    if let CallError::Printed { stdout, stderr, .. } = &given {
        (extra.stdout, extra.stderr) = (end_of(stdout), end_of(stderr));
    }
    let extra = match extra == ErrorExtra::default() {
        true => String::new(),
        // It holds nothing that JSON can't.
        false => serde_json::to_string(&extra).unwrap_or_default(),
    };
    types::Error { code, message, extra }
}

fn told(given: &CallError) -> (String, String, ErrorExtra) {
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
            let (code, message, extra) = told(&CallError::TimedOut(*limit_ms));
            let extra = ErrorExtra { gate: Some(gate.as_str().into()), ..extra };
            return (code, format!("{message}: {why}"), extra);
        }
        CallError::Lost(why) => {
            ("lost", format!("lost, it can't be known whether it ended: {why}"))
        }
        CallError::Other { code, message } => (code.as_str(), message.clone()),
        CallError::Printed { error, .. } => return told(error),
    };
    (code.into(), message, ErrorExtra::default())
}

/// The end of a stream, as text.
fn end_of(stream: &Captured) -> String {
    let kept = [stream.head.as_slice(), &stream.tail].concat();
    let text = String::from_utf8_lossy(&kept);
    let skipped = text.chars().count().saturating_sub(END_CHARS);
    text.chars().skip(skipped).collect()
}

fn output(captured: Captured) -> types::Output {
    let Captured { head, tail, total_bytes } = captured;
    types::Output { head, tail, total_bytes }
}

fn texts_without_nul(what: &str, texts: &[String]) -> Result<(), CallError> {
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
    fn a_request_keeps_everything_it_says() {
        let options = r#"{"env": {"LANG": "C"}, "timeout-ms": 5, "on-lost": "expected",
            "internal": true}"#;
        let asked = shell(words(&["a", "b c"]), b"in".to_vec(), options).unwrap();
        assert_eq!(asked.kind, WorkKind::Shell(words(&["a", "b c"])));
        assert_eq!(asked.stdin, b"in");
        assert_eq!(asked.env, [("LANG".to_owned(), "C".to_owned())]);
        assert_eq!((asked.timeout_ms, asked.on_lost), (Some(5), OnLost::Expected));
        assert!(asked.internal);
        let asked = nodetool(words(&["cleanup"]), r#"{"on-lost": "again"}"#).unwrap();
        assert_eq!(asked.on_lost, OnLost::Again);
        let asked = script(vec![0xe9], words(&["x"]), Vec::new(), "").unwrap();
        let kind =
            WorkKind::Script { text: vec![0xe9], interpreter: String::new(), args: words(&["x"]) };
        assert_eq!(asked.kind, kind);
    }

    #[test]
    fn what_makes_no_sense_is_invalid() {
        let of_shell = |argv: &[&str], options| shell(words(argv), Vec::new(), options);
        for (asked, what) in [
            (of_shell(&["a"], r#"{"nice": 5}"#), "nice"),
            (of_shell(&["a"], "x"), "options"),
            (of_shell(&["a"], r#"{"env": {"A=B": "c"}}"#), "'A=B'"),
            (of_shell(&["a"], r#"{"env": {"A": "\u0000"}}"#), "NUL"),
            (of_shell(&["a"], r#"{"interpreter": "sh"}"#), "only a script"),
            (of_shell(&["a"], r#"{"timeout-ms": 0}"#), "over before it begins"),
            (of_shell(&[], ""), "argv is empty"),
            (of_shell(&[""], ""), "name is empty"),
            (of_shell(&["a", "b\0"], ""), "NUL"),
            (script(b" \n".to_vec(), Vec::new(), Vec::new(), ""), "script is empty"),
            (nodetool(Vec::new(), ""), "needs a command"),
            (nodetool(words(&["-h", "elsewhere", "drain"]), ""), "'-h' is no command"),
            (nodetool(words(&["drain", "-h", "elsewhere"]), ""), "no -h"),
            (nodetool(words(&["status", "-Dx=y"]), ""), "-Dx=y"),
            (nodetool(words(&["status", "a -Dx=y"]), ""), "-Dx=y"),
            (nodetool(words(&["status"]), r#"{"env": {"A": "b"}}"#), "no variables"),
        ] {
            let CallError::Invalid(why) = asked.unwrap_err() else { panic!("{what}") };
            assert!(why.contains(what), "{why}");
        }
    }

    #[test]
    fn an_error_carries_what_was_printed_until_then() {
        let captured = |text: &str| Captured {
            head: text.into(),
            tail: Vec::new(),
            total_bytes: text.len() as u64,
        };
        let printed = CallError::TimedOut(60_000).after(captured("half\n"), captured(""));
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
