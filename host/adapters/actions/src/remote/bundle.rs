//! Builds the bundle: one file that holds an action and its supervisor.
use super::{lease_scripts, private_files, strip_script};
use crate::shell_quote;
use bytes::Bytes;
use quorate_ports::{Action, PrivateFile, Program, TransportErrorKind, shebang};
use quorate_ssh::TransportFault;
use std::{sync::LazyLock, time::Duration};

/// The end of every bundle.
pub(super) static SUPERVISE: LazyLock<String> = LazyLock::new(|| {
    let own = [include_str!("copies.sh"), include_str!("supervise.sh")].map(strip_script).concat();
    format!("{}{own}", *lease_scripts::FENCE)
});

/// The shell word for the directory of private files: a parameter of `launch`.
const PRIVATE_DIR_WORD: &str = "\"$2\"";

/// The start of the function that writes an action's files, its script among them.
const STAGE_START: &str = "stage() {\n";
/// From this length on, a shell keeps that function for later actions with the same script.
const LONG_STAGE_BYTES: usize = 1024;

/// An action, encoded for delivery.
#[derive(Clone)]
pub(crate) struct Bundle {
    /// The whole file. It may hold secrets.
    pub(crate) bytes: Bytes,
    /// The same as text, if the bundle is only a script and sets no variables.
    pub(crate) text: Option<String>,
}

/// Encodes an action as a shell script, followed by raw bytes: its private files, a script that is
/// not UTF-8, and its standard input. `grace` is the time between SIGTERM and SIGKILL.
///
/// # Errors
/// The action has a NUL byte, no program, or an invalid variable name.
pub(crate) fn bundle(action: &Action, grace: Duration) -> Result<Bundle, TransportFault> {
    private_files::check_names(&action.private_files)?;
    let (program, text) = program(&action.program, &action.private_files)?;
    // A script that is not UTF-8 is sent as raw bytes.
    let (text, raw) = match text.map(std::str::from_utf8) {
        Some(Err(_)) => (None, text),
        utf8 => (utf8.and_then(Result::ok), None),
    };
    let mut head = String::from("#!/bin/sh\n");
    head.push_str(&limit_variables(action.timeout_ms, grace));
    head.push_str(&lease_scripts::fence_variables(action.fence.as_ref())?);
    head.push_str(&action.known_actions.map_or("known_attempt=\n".into(), |known| {
        format!("known_attempt={} known_seq={}\n", known.attempt, known.seq)
    }));
    head.push_str("launch() {\n");
    let own = [
        ("QUORATE_NODE", action.id.node.0.clone()),
        ("QUORATE_JOB", action.id.job.0.clone()),
        ("QUORATE_ACTION", action.id.to_string()),
    ];
    if action.env.iter().any(|(name, _)| name == "PATH") {
        // Resolve the program that starts a new session with our PATH, not the action's.
        head.push_str("set -- \"$1\" \"$2\" \"${3:+$(command -v \"$3\")}\"\n");
    }
    let given = action.env.iter().map(|(name, value)| (name.as_str(), value.clone()));
    // Export our variables last, so that they override the action's.
    for (name, value) in given.chain(own) {
        head.push_str(&format!(
            "export {}={}\n",
            check_variable_name(name)?,
            shell_quote::word(&format!("the variable {name}"), &value)?
        ));
    }
    if let Some(name) = required_program(&action.program) {
        // The program that starts the session would report this too, but with its own message and
        // status.
        let name = shell_quote::word("the program", &name)?;
        head.push_str(&format!(
            "command -v {name} >/dev/null 2>&1 || {{ printf '%s: not found\\n' {name} >&2; exit 127; }}\n"
        ));
    }
    // $3, if set, is the program that starts a new session.
    head.push_str(&format!("exec ${{3:+\"$3\"}} {program}\n}}\n"));
    let mut stage = String::from(STAGE_START);
    if action.has_secrets {
        stage.push_str("true >\"$dir/has-secrets\" || return 1\n");
    }
    if let Some(text) = text {
        stage.push_str(&format!(
            "printf %s {} >\"$dir/script.$$\" || return 1\n",
            shell_quote::word("the script", text)?
        ));
    }
    let tail = format!("return 0\n}}\n{}", SUPERVISE.as_str());
    // Where the bytes begin depends on how many digits that number has.
    let mut end = 0;
    loop {
        let unpack = unpack_commands(action, raw, end);
        let text = format!("{head}{stage}{unpack}{tail}");
        if unpack.is_empty() {
            // Variables may be secret, and there are shells whose printf is a program with
            // arguments of its own (mksh).
            let word = action.env.is_empty().then(|| text.clone());
            return Ok(Bundle { bytes: text.into(), text: word });
        }
        if end == text.len() {
            let mut bytes = text.into_bytes();
            for file in &action.private_files {
                bytes.extend_from_slice(file.bytes.expose());
            }
            bytes.extend_from_slice(raw.unwrap_or_default());
            bytes.extend_from_slice(&action.stdin);
            return Ok(Bundle { bytes: bytes.into(), text: None });
        }
        end = text.len();
    }
}

/// Splits a bundle's text before the part that actions with the same script share, if that is long.
pub(super) fn split_long_stage(text: &str) -> (&str, Option<&str>) {
    match text.find(STAGE_START).filter(|start| text.len() - start >= LONG_STAGE_BYTES) {
        Some(start) => (&text[..start], Some(&text[start..])),
        None => (text, None),
    }
}

/// Returns the commands that extract the raw bytes after a script of `at` bytes.
fn unpack_commands(action: &Action, raw: Option<&[u8]>, mut at: usize) -> String {
    let mut commands = String::new();
    if !action.private_files.is_empty() {
        commands.push_str("mkdir \"$dir/private.$$\" || return 1\n");
    }
    for file in &action.private_files {
        let length = file.bytes.expose().len();
        // Byte by byte, because only then can dd start and end anywhere. Secrets are short.
        commands.push_str(&format!(
            "dd bs=1 skip={at} count={length} if=\"$0\" of=\"$dir/private.$$/{}\" 2>/dev/null || return 1\n",
            file.name
        ));
        at += length;
    }
    if let Some(raw) = raw {
        let length = raw.len();
        // Longer than a secret: one block for what is before it, one for itself.
        commands.push_str(&format!(
            "{{ dd bs={at} count=1 of=/dev/null && dd bs={length} count=1 of=\"$dir/script.$$\"; }} \
             <\"$0\" 2>/dev/null || return 1\n"
        ));
        at += length;
    }
    if !action.stdin.is_empty() {
        // `tail` counts from 1.
        commands.push_str(&format!("tail -c +{} \"$0\" >\"$dir/stdin.$$\" || return 1\n", at + 1));
    }
    commands
}

/// Returns the words for `exec`, and the script's text if the program is a script.
fn program<'a>(
    program: &'a Program,
    files: &[PrivateFile],
) -> Result<(String, Option<&'a [u8]>), TransportFault> {
    match program {
        Program::Argv(argv) => Ok((private_files::command(argv, files, PRIVATE_DIR_WORD)?, None)),
        Program::Script { text, interpreter, args } => {
            let mut words = match (interpreter.as_str(), shebang(text)) {
                ("", Some(words)) => shell_quote::command(&words)?,
                ("", None) => "sh".to_owned(),
                (interpreter, _) => shell_quote::command(&[interpreter.to_owned()])?,
            };
            // A parameter: the action's own variables are set by then, and may have any name.
            words.push_str(" \"$1\"");
            for (at, argument) in args.iter().enumerate() {
                words.push(' ');
                let what = format!("argument {}", at + 1);
                words.push_str(&private_files::word(&what, argument, files, PRIVATE_DIR_WORD)?);
            }
            Ok((words, Some(text)))
        }
    }
}

/// Returns the program that must be installed, apart from `sh`.
fn required_program(program: &Program) -> Option<String> {
    match program {
        Program::Argv(argv) => argv.first().cloned(),
        Program::Script { text, interpreter, .. } if interpreter.is_empty() => {
            shebang(text)?.into_iter().next()
        }
        Program::Script { interpreter, .. } => Some(interpreter.clone()),
    }
}

fn check_variable_name(name: &str) -> Result<&str, TransportFault> {
    let valid = name.bytes().enumerate().all(|(at, byte)| {
        byte.is_ascii_alphabetic() || byte == b'_' || (at > 0 && byte.is_ascii_digit())
    });
    if valid && !name.is_empty() {
        return Ok(name);
    }
    Err(TransportFault::new(
        TransportErrorKind::Configuration,
        format!("{name:?} is not a valid variable name"),
    )
    .hint("use letters, digits and underscores, and no digit first"))
}

/// Converts the time between SIGTERM and SIGKILL to tenths of a second, the scripts' unit.
pub(super) fn grace_tenths(grace: Duration) -> u128 {
    grace.as_millis().div_ceil(100).max(1)
}

fn limit_variables(timeout_ms: Option<u64>, grace: Duration) -> String {
    let grace = grace_tenths(grace);
    match timeout_ms {
        None => format!("limit= grace={grace}\n"),
        Some(ms) => format!(
            "limit={}.{:03} limit_whole={} limit_ms={ms} grace={grace}\n",
            ms / 1000,
            ms % 1000,
            ms.div_ceil(1000)
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_ports::{ActionId, JobId, NodeKey};

    fn action(program: Program) -> Action {
        Action {
            id: ActionId {
                job: JobId("j".into()),
                node: NodeKey("n".into()),
                stage: "s".into(),
                attempt: 1,
                seq: 1,
                nonce: None,
            },
            digest: "ab12".into(),
            program,
            stdin: Vec::new(),
            env: Vec::new(),
            timeout_ms: None,
            private_files: Vec::new(),
            fence: None,
            known_actions: None,
            has_secrets: false,
        }
    }

    #[test]
    fn script_uses_shebang_unless_interpreter_given() {
        for (text, words) in [
            ("#!/bin/bash\nx", Some(&["/bin/bash"][..])),
            ("#! /usr/bin/env  bash -x \nx", Some(&["/usr/bin/env", "bash -x"])),
            ("#!\nx", None),
            ("x\n#!/bin/sh", None),
            ("", None),
        ] {
            assert_eq!(
                shebang(text.as_bytes()).as_deref(),
                words
                    .map(|words| words.iter().map(ToString::to_string).collect::<Vec<_>>())
                    .as_deref(),
                "{text}"
            );
        }
        let script = |interpreter: &str| Program::Script {
            text: "#!/bin/bash".into(),
            interpreter: interpreter.into(),
            args: vec!["a b".into()],
        };
        assert_eq!(program(&script(""), &[]).unwrap().0, "'/bin/bash' \"$1\" 'a b'");
        assert_eq!(program(&script("python3"), &[]).unwrap().0, "'python3' \"$1\" 'a b'");
    }

    fn bundle_fault(action: &Action) -> TransportFault {
        bundle(action, Duration::from_secs(1)).err().unwrap()
    }

    #[test]
    fn invalid_input_errors_do_not_leak_values() {
        let mut bad = action(Program::Argv(vec!["true".into()]));
        for name in ["", "1A", "A-B", "A B", "A=B", "Ä"] {
            bad.env = vec![(name.into(), "SECRET".into())];
            let fault = bundle_fault(&bad);
            assert_eq!(fault.kind, TransportErrorKind::Configuration);
            assert!(!format!("{fault:?}").contains("SECRET"));
        }
        bad.env = vec![("A".into(), "SECRET\0".into())];
        assert!(!format!("{:?}", bundle_fault(&bad)).contains("SECRET"));
        bundle_fault(&action(Program::Argv(vec![])));
    }
}
