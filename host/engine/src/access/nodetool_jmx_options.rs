//! Builds the nodetool command line and the JMX login from a spec. Passwords are read here, once,
//! and never stored on disk.
use crate::{Caller, EngineError, SecretRequest, access::passwords::read_reference};
use quorate_nodetool::{JmxPassword, JmxUser, NodetoolCall};
use quorate_ports::Secret;
use quorate_spec::{ExecutionSite, JmxPassword as From, NodetoolSettings, SecretReference};
use std::{fs::File, io::Read, os::unix::fs::PermissionsExt, path::Path};

/// A larger file is not a password file.
const MAX_PASSWORD_FILE_BYTES: u64 = 64 << 10;

/// Builds the nodetool call. May ask for a password.
///
/// # Errors
/// Flags conflict, or the password is unavailable or has a form that nodetool cannot read.
pub(crate) fn build_call(
    caller: &Caller,
    spec: &NodetoolSettings,
    place: &ExecutionSite,
) -> Result<NodetoolCall, EngineError> {
    let program = parse_program(spec.command.as_deref())?;
    let (extra_args, user) = (parse_jmx_args(spec)?, jmx_user(caller, spec, &program)?);
    let runs_locally = matches!(place, ExecutionSite::Local { nodetool: true, .. });
    Ok(NodetoolCall { program, extra_args, port: spec.port, user, runs_locally })
}

/// Splits `--nodetool` into the words that precede nodetool's own arguments.
pub(super) fn parse_program(given: Option<&str>) -> Result<Vec<String>, EngineError> {
    let Some(line) = given else { return Ok(vec!["nodetool".into()]) };
    let words = shlex::split(line)
        .ok_or_else(|| EngineError::usage("--nodetool: a closing quote is missing"))?;
    reject_inline_password("--nodetool", &words)?;
    let no_program = |word: &String| word.is_empty() || word.starts_with(['-', '~']);
    if words.first().is_none_or(no_program) {
        let what = format!("--nodetool {line:?} does not begin with a program");
        return Err(EngineError::usage(what).hint(
            "give a name, an absolute path, or a command such as 'docker exec cassandra nodetool'",
        ));
    }
    Ok(words)
}

/// Returns `true` if the command line may run nodetool as another user or on another file system:
/// anything but plain nodetool, or `env` with variables.
pub(super) fn is_wrapped(program: &[String]) -> bool {
    match program {
        [_] => false,
        [env, variables @ .., nodetool] => {
            !["env", "/bin/env", "/usr/bin/env"].contains(&env.as_str())
                || nodetool.contains('=')
                || !variables.iter().all(|word| word.contains('=') && !word.starts_with('-'))
        }
        [] => true,
    }
}

pub(super) fn parse_jmx_args(spec: &NodetoolSettings) -> Result<Vec<String>, EngineError> {
    let Some(text) = &spec.args else { return Ok(Vec::new()) };
    let words = shlex::split(text)
        .ok_or_else(|| EngineError::usage("--jmx-args: a closing quote is missing"))?;
    reject_inline_password("--jmx-args", &words)?;
    Ok(words)
}

/// Refuses arguments that would expose a password.
fn reject_inline_password(flag: &str, words: &[String]) -> Result<(), EngineError> {
    // The error must not quote the words: they contain a password.
    let is_password = |word: &String| {
        word.starts_with("-pw") && !word.starts_with("-pwf")
            || word == "--password"
            || word.to_ascii_lowercase().contains("password=")
    };
    if words.iter().any(is_password) {
        let what =
            format!("{flag} contains a password, which every user of the node could see in `ps`");
        return Err(
            EngineError::usage(what).hint("use --jmx-username NAME with --jmx-password-file FILE")
        );
    }
    Ok(())
}

fn jmx_user(
    caller: &Caller,
    spec: &NodetoolSettings,
    program: &[String],
) -> Result<Option<JmxUser>, EngineError> {
    let Some(name) = &spec.user else {
        let flag = match &spec.password {
            None => return Ok(None),
            Some(From::Prompt) => "--jmx-password",
            Some(From::File(_)) => "--jmx-password-file",
            Some(From::OnNodes(_)) => "--jmx-remote-password-file",
            Some(From::Reference(_)) => "--jmx-password-from",
        };
        return Err(EngineError::usage(format!("{flag} needs --jmx-username")));
    };
    if name.is_empty() || name.contains(char::is_whitespace) {
        return Err(EngineError::usage(format!(
            "--jmx-username {name:?}: the name must not be empty or contain spaces"
        )));
    }
    if let Some(From::OnNodes(path)) = &spec.password {
        let password = JmxPassword::OnNode(path.clone());
        return Ok(Some(JmxUser { name: name.clone(), password }));
    }
    if is_wrapped(program) {
        let what = format!(
            "cannot pass the JMX password to --nodetool '{}': it may run as another user or in a container, \
             where it cannot read quorate's temporary password file",
            program.join(" ")
        );
        return Err(EngineError::usage(what)
            .hint("use --jmx-remote-password-file PATH with a file that this nodetool can read"));
    }
    let is_inherited = caller.handover.inherited_secret(SecretRequest::JmxPassword(name)).is_some();
    let (secret, origin) = match spec.password.as_ref().filter(|_| !is_inherited) {
        Some(From::File(path) | From::Reference(SecretReference::File(path))) => {
            (read_password_file(path, name)?, format!("--jmx-password-file {}", path.display()))
        }
        Some(From::Reference(from)) => {
            (read_reference("--jmx-password-from", from)?, "--jmx-password-from".to_owned())
        }
        None | Some(From::Prompt | From::OnNodes(_)) => {
            (ask_password(caller, name)?, format!("--jmx-username {name}"))
        }
    };
    caller.handover.set_secret(SecretRequest::JmxPassword(name), &secret);
    let unusable = match secret.expose() {
        [] => "is empty",
        bytes if bytes.iter().any(|byte| byte.is_ascii_whitespace() || *byte == 0x0b) => {
            "contains white space"
        }
        _ => return Ok(Some(JmxUser { name: name.clone(), password: JmxPassword::Given(secret) })),
    };
    Err(EngineError::usage(format!("{origin}: the password of {name} {unusable}"))
        .hint("nodetool cannot read such a password from a file; change the password"))
}

fn ask_password(caller: &Caller, name: &str) -> Result<Secret, EngineError> {
    caller.secret(SecretRequest::JmxPassword(name)).ok_or_else(|| {
        EngineError::usage(format!(
            "cannot ask for the JMX password of {name}: no terminal"
        ))
        .hint("pass --jmx-password-from SOURCE, --jmx-password-file FILE (local) or --jmx-remote-password-file PATH (on the nodes)")
    })
}

/// Reads a password from a file: its only word, or the word after the user's name, as in
/// `jmxremote.password`.
fn read_password_file(path: &Path, name: &str) -> Result<Secret, EngineError> {
    let wrong = |what: String| {
        EngineError::usage(format!("--jmx-password-file: {}: {what}", path.display()))
    };
    let mut file = File::open(path).map_err(|error| wrong(error.to_string()))?;
    let metadata = file.metadata().map_err(|error| wrong(error.to_string()))?;
    let mode = metadata.permissions().mode() & 0o777;
    if metadata.is_file() && mode & 0o077 != 0 {
        return Err(wrong(format!("other users can read it (mode {mode:o})"))
            .hint(format!("chmod 600 {}", path.display())));
    }
    let mut bytes = Vec::new();
    let read = (&mut file).take(MAX_PASSWORD_FILE_BYTES + 1).read_to_end(&mut bytes);
    // Overwritten on drop, like everything that holds the password.
    let bytes = Secret::new(bytes);
    read.map_err(|error| wrong(error.to_string()))?;
    let text =
        std::str::from_utf8(bytes.expose()).map_err(|_| wrong("it is not a text file".into()))?;
    if text.len() as u64 > MAX_PASSWORD_FILE_BYTES {
        return Err(wrong("it is too large for a password file".into()));
    }
    let lines: Vec<Vec<&str>> = text
        .lines()
        .map(|line| line.split_whitespace().collect::<Vec<_>>())
        .filter(|words| {
            words.first().is_some_and(|first| !first.starts_with('#')) || words.len() == 1
        })
        .collect();
    if let [only] = lines.as_slice()
        && let [word] = only.as_slice()
    {
        return Ok(Secret::new(*word));
    }
    let own = lines.iter().find(|words| words[0] == name && words.len() == 2);
    own.map(|words| Secret::new(words[1]))
        .ok_or_else(|| wrong(format!("expected only a password, or a line `{name} PASSWORD`")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Client;
    use std::{fs, sync::Arc};

    /// A client that answers every prompt with this password.
    struct FixedPasswordClient(&'static str);

    impl Client for FixedPasswordClient {
        fn ask_secret(&self, _wanted: SecretRequest<'_>) -> Option<Secret> {
            Some(Secret::new(self.0))
        }
    }

    /// Builds the call with a client that answers prompts with `password`.
    fn call_with_password(
        password: &'static str,
        spec: &NodetoolSettings,
    ) -> Result<NodetoolCall, EngineError> {
        build_call(
            &Caller::new(Arc::new(FixedPasswordClient(password))),
            spec,
            &ExecutionSite::Node,
        )
    }

    fn call_with_password_file(text: &str, mode: u32) -> Result<NodetoolCall, EngineError> {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("password");
        fs::write(&path, text).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(mode)).unwrap();
        let args = NodetoolSettings {
            user: Some("ops".into()),
            password: Some(From::File(path)),
            ..NodetoolSettings::default()
        };
        call_with_password("", &args)
    }

    #[test]
    fn password_file_may_name_its_user() {
        for text in ["s3cr#t", "s3cr#t\n", "# of all\nmonitor x\nops s3cr#t\n", "ops\ts3cr#t\r\n"] {
            let user = call_with_password_file(text, 0o600).unwrap().user.unwrap();
            assert_eq!(user.password, JmxPassword::Given(Secret::new("s3cr#t")), "{text}");
        }
        for text in ["", "\n", "monitor s3cr#t\n", "ops s3 cr#t\n", "s3cr#t\nother\n"] {
            let error = call_with_password_file(text, 0o600).unwrap_err().to_string();
            assert!(
                error.contains("expected only a password") && !error.contains("cr#t"),
                "{error}"
            );
        }
    }

    #[test]
    fn rejects_password_file_readable_by_others() {
        let error = call_with_password_file("s3cret", 0o640).unwrap_err().to_string();
        assert!(error.contains("mode 640") && error.contains("chmod 600"), "{error}");
    }

    #[test]
    fn invalid_flags_are_rejected_without_showing_password() {
        let with = |change: fn(&mut NodetoolSettings)| {
            let mut args = NodetoolSettings::default();
            change(&mut args);
            call_with_password("s3cret s3cret", &args).unwrap_err().to_string()
        };
        for (error, text) in [
            (with(|a| a.password = Some(From::Prompt)), "--jmx-password needs"),
            (
                with(|a| a.password = Some(From::OnNodes("/etc/pw".into()))),
                "--jmx-remote-password-file needs",
            ),
            (with(|a| a.user = Some("a b".into())), "\"a b\""),
            (with(|a| a.args = Some("-u x -pw s3cret".into())), "--jmx-args contains a password"),
            (with(|a| a.args = Some("--password=s3cret".into())), "--jmx-args contains a password"),
            (with(|a| a.args = Some("'x".into())), "closing quote"),
            (with(|a| a.command = Some("~/nodetool".into())), "absolute path"),
            (with(|a| a.command = Some("-x nodetool".into())), "absolute path"),
            (with(|a| a.command = Some(" ".into())), "absolute path"),
            (with(|a| a.command = Some("docker exec 'cassandra nodetool".into())), "closing quote"),
            (
                with(|a| a.command = Some("docker exec c nodetool -u x -pw s3cret".into())),
                "--nodetool contains a password",
            ),
            (with(|a| a.user = Some("ops".into())), "contains white space"),
        ] {
            assert!(error.contains(text) && !error.contains("s3cret"), "{error}");
        }
    }

    #[test]
    fn wrapped_nodetool_needs_password_file_on_node() {
        let of = |line: &str, change: fn(&mut NodetoolSettings)| {
            let mut args = NodetoolSettings {
                command: Some(line.into()),
                user: Some("ops".into()),
                ..NodetoolSettings::default()
            };
            change(&mut args);
            call_with_password("s3cret", &args)
        };
        for line in [
            "docker exec cassandra nodetool",
            "sudo -u cassandra nodetool",
            "kubectl exec -c x pod -- nodetool",
            "env -i nodetool",
            "env A=b docker exec cassandra nodetool",
        ] {
            let words: Vec<&str> = line.split(' ').collect();
            let on_node =
                of(line, |args| args.password = Some(From::OnNodes("/etc/pw".into()))).unwrap();
            assert_eq!(on_node.program, words);
            // A password that cannot be used is neither asked for nor read from a file.
            let given: [fn(&mut NodetoolSettings); 3] = [
                |_| {},
                |args| args.password = Some(From::Prompt),
                |args| args.password = Some(From::File("/no/such/file".into())),
            ];
            for change in given {
                let error = of(line, change).unwrap_err().to_string();
                assert!(
                    error.contains("--jmx-remote-password-file PATH") && error.contains(line),
                    "{error}"
                );
                assert!(!error.contains("s3cret"), "{error}");
            }
        }
        for (line, words) in [
            ("'/opt/my dir/nodetool'", &["/opt/my dir/nodetool"][..]),
            ("env JAVA_HOME=/opt/java nodetool", &["env", "JAVA_HOME=/opt/java", "nodetool"]),
        ] {
            let call = of(line, |args| args.password = Some(From::Prompt)).unwrap();
            assert_eq!(call.program, words);
        }
    }
}
