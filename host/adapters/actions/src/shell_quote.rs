//! Quotes data as words for a POSIX shell.
use quorate_ports::TransportErrorKind;
use quorate_ssh::TransportFault;

/// Quotes `text` as one word that the shell takes literally.
///
/// # Errors
/// `text` has a NUL byte, which neither a shell word nor an argument can hold. `what` names the
/// text in the message.
pub(crate) fn word(what: &str, text: &str) -> Result<String, TransportFault> {
    if text.contains('\0') {
        return Err(TransportFault::new(
            TransportErrorKind::Configuration,
            format!("{what} contains a NUL byte, which cannot be passed to a program"),
        ));
    }
    Ok(format!("'{}'", Vec::from_iter(text.split('\'')).join("'\\''")))
}

/// A program and its arguments as shell words.
///
/// # Errors
/// No program, a program whose name starts with a dash (`setsid` and `exec` would take it as an
/// option), or a NUL.
pub(crate) fn command(argv: &[String]) -> Result<String, TransportFault> {
    let invalid =
        |message: String| Err(TransportFault::new(TransportErrorKind::Configuration, message));
    match argv.first().map(String::as_str) {
        None | Some("") => return invalid("no program to run was given".into()),
        Some(program) if program.starts_with('-') => {
            return invalid(format!("the program's name {program:?} starts with a dash"));
        }
        Some(_) => {}
    }
    let words: Result<Vec<_>, _> = argv
        .iter()
        .enumerate()
        .map(|(at, text)| {
            if at == 0 {
                word("the program's name", text)
            } else {
                word(&format!("argument {at}"), text)
            }
        })
        .collect();
    Ok(words?.join(" "))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::process::Command;

    #[test]
    fn quoted_words_round_trip_through_shells() {
        let words: Vec<String> = [
            "",
            " ",
            "a b",
            "'",
            "''x'",
            "\"",
            "$HOME",
            "`id`",
            "$(id)",
            "\\",
            "\\n",
            "a\nb\n",
            "*",
            "~",
            "!x",
            "-n",
            "é…߿ ā",
            "\u{81}\u{88}",
            "\r\t\u{1b}[0m",
            "#end",
            ";&|<>(){}",
        ]
        .map(String::from)
        .to_vec();
        let quoted =
            words.iter().map(|text| word("x", text).unwrap()).collect::<Vec<_>>().join(" ");
        for shell in ["sh", "dash", "bash"] {
            let script = format!("for w in {quoted}; do printf '%s\\001' \"$w\"; done");
            let output = Command::new(shell).arg("-c").arg(script).output().unwrap();
            let seen = String::from_utf8(output.stdout).unwrap();
            let seen: Vec<_> = seen.split_terminator('\u{1}').collect();
            assert_eq!(seen, words, "{shell}");
        }
    }

    #[test]
    fn rejects_nul_and_invalid_program_names() {
        assert!(
            word("argument 1", "a\0b")
                .unwrap_err()
                .message
                .starts_with("argument 1 contains a NUL")
        );
        for argv in [vec![], vec![String::new()], vec!["-x".to_owned()]] {
            assert_eq!(
                command(&argv).unwrap_err().kind,
                TransportErrorKind::Configuration,
                "{argv:?}"
            );
        }
    }
}
