//! Reads the arguments of a health check's command from the words of its definition.
use quorate_contract::{Argument, ArgumentKind, Manifest};
use quorate_spec::{ArgumentValue, Spec};

/// Stores `words` in `spec`. They are the command's own arguments, and none of quorate's flags.
///
/// # Errors
/// A word fits no argument, or a flag lacks its value.
pub(super) fn read_words(
    manifest: &Manifest,
    words: &[String],
    spec: &mut Spec,
) -> Result<(), String> {
    let (command, mut words) = (&manifest.name, words.iter());
    while let Some(word) = words.next() {
        if word == "--" {
            spec.words = words.cloned().collect();
            break;
        }
        let Some(flag) = word.strip_prefix("--") else {
            let positional = manifest.arguments.iter().find(|argument| argument.positional);
            let unexpected =
                || format!("`{command}` takes no word {word:?} without a flag or `--`");
            add_text(spec, positional.ok_or_else(unexpected)?, word)?;
            continue;
        };
        let (name, attached) = flag.split_once('=').map_or((flag, None), |(a, b)| (a, Some(b)));
        let argument = manifest.arguments.iter().find(|it| it.is_spelled(name) && !it.trailing);
        let argument = argument.ok_or_else(|| format!("`{command}` has no own flag --{name}"))?;
        if argument.kind == ArgumentKind::Flag && attached.is_none() {
            spec.arguments.insert(argument.name.clone(), ArgumentValue::Flag(true));
            continue;
        }
        let value = attached.or_else(|| words.next().map(String::as_str));
        add_text(spec, argument, value.ok_or_else(|| format!("--{name} needs a value"))?)?;
    }
    Ok(())
}

fn add_text(spec: &mut Spec, argument: &Argument, text: &str) -> Result<(), String> {
    // On a server, the path would be one of the server's own.
    if argument.secret || matches!(argument.kind, ArgumentKind::File | ArgumentKind::Upload) {
        let flag = argument.shown_name();
        return Err(format!("--{flag} names a local file or a secret, which a check cannot have"));
    }
    let values = spec.arguments.entry(argument.name.clone());
    if let ArgumentValue::Texts(texts) = values.or_insert(ArgumentValue::Texts(Vec::new())) {
        texts.push(text.into());
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_spec::Targets;
    use serde_json::{Value, from_value, json};

    fn read(line: &str) -> Result<Value, String> {
        let manifest = json!({"name": "a", "version": "1", "summary": "s", "impact": "none", "arguments": [
            {"name": "bean", "help": "h", "kind": "text", "positional": true},
            {"name": "old", "shown-as": "new", "help": "h", "kind": "text", "repeated": true},
            {"name": "quick", "help": "h", "kind": "flag"},
            {"name": "script", "help": "h", "kind": "file"},
            {"name": "token", "help": "h", "kind": "text", "secret": true},
        ]});
        let (mut spec, words) = (Spec::new("a", Targets::default()), shlex::split(line).unwrap());
        read_words(&from_value(manifest).unwrap(), &words, &mut spec)?;
        Ok(json!([spec.arguments, spec.words]))
    }

    #[test]
    fn words_become_arguments() {
        let expected = json!([{"bean": ["b"], "old": ["-1", "x=y"], "quick": true}, ["--old"]]);
        assert_eq!(read("--new -1 b --quick --old=x=y -- --old"), Ok(expected));
    }

    #[test]
    fn local_files_and_flags_of_quorate_are_refused() {
        for (line, why) in [
            ("--script /etc/shadow", "local file"),
            ("--token=exec:id", "secret"),
            ("--seed-host a", "no own flag"),
            ("--new", "needs a value"),
        ] {
            assert!(read(line).unwrap_err().contains(why), "{line}");
        }
    }
}
