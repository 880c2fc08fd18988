//! Decides which server a command line is for, and removes `--server` from it.
use super::{api_client::ApiClient, commands::fetch_commands};
use crate::{
    command_catalog::{CommandCatalog, SERVE_ALIAS, is_verb_name, load_commands},
    command_line::first_word,
    invoked_name::{COMPILER_VERB, ProgramName, SUCCESSOR_VERB, remember_server_flag},
};
use quorate_engine::EngineError;
use std::{env, ffi::OsString};

const FLAG: &str = "--server";
pub(crate) const SERVER_VARIABLE: &str = "QUORATE_SERVER";

/// The value that selects no server.
pub(crate) const NO_SERVER: &str = "none";

const LOCAL_VERBS: [&str; 7] =
    ["serve", SERVE_ALIAS, "demo", "completions", "man", SUCCESSOR_VERB, COMPILER_VERB];

/// The subcommands of `plugin` that work on a project's files.
const AUTHORING_VERBS: [&str; 7] = ["new", "build", "update-sdk", "wrap", "push", "test", "try"];

/// The flags whose value may begin with a dash, and so may be the word `--server`.
const FLAGS_WITH_ANY_VALUE: [&str; 4] =
    ["--sudo-args", "--jmx-args", "--jmx-addlargs", "--addl-jmx-args"];

/// Returns the URL of the selected server, if there is one, and the rest of the command line.
pub(crate) fn select_server(
    mut words: Vec<OsString>,
) -> Result<(Option<String>, Vec<OsString>), EngineError> {
    let variable = env::var_os(SERVER_VARIABLE).map(|url| url.to_string_lossy().into_owned());
    let variable = variable.filter(|url| !url.is_empty() && url != NO_SERVER);
    // Scripts that were written for cstar must stay on this machine.
    let is_quorate = ProgramName::from_args(&words) == ProgramName::Quorate;
    let inherited = variable.as_deref().filter(|_| is_quorate);
    let flag = match flag_position(&words) {
        Some(at) if at == 1 || !has_own_flag(&words, inherited)? => {
            Some(take_flag(&mut words, at)?)
        }
        _ => None,
    };
    let verb = first_word(&words);
    let is_authoring = |word: &OsString| AUTHORING_VERBS.iter().any(|it| word == it);
    let is_local = |word: &OsString| crate::args::ServersVerb::LOCAL.iter().any(|own| word == own);
    if LOCAL_VERBS.contains(&verb)
        || verb == "plugin" && words.get(2).is_some_and(is_authoring)
        || verb == "server" && words.get(2).is_some_and(is_local)
    {
        // An alias may add the flag to every line, and these two verbs only print text.
        let is_harmless = ["completions", "man"].contains(&verb);
        return match flag.filter(|url| url != NO_SERVER && !is_harmless) {
            Some(_) => Err(EngineError::usage(format!("this `{verb}` runs only on this machine"))
                .hint(format!("remove {FLAG}"))),
            None => Ok((None, words)),
        };
    }
    // An invalid URL is never printed, because it may hold a password.
    match flag.as_deref() {
        Some(NO_SERVER) if variable.is_some() => remember_server_flag(NO_SERVER),
        Some(url) if super::connection_settings::ServerUrl::parse_list(url).is_ok() => {
            remember_server_flag(url);
        }
        _ => {}
    }
    let url = flag.or(inherited.map(str::to_owned));
    Ok((url.filter(|url| url != NO_SERVER), words))
}

/// Finds the first `--server` before `--`.
fn flag_position(words: &[OsString]) -> Option<usize> {
    let end = words.iter().position(|word| word == "--").unwrap_or(words.len());
    (1..end).find(|at| {
        words[*at].to_string_lossy().split('=').next() == Some(FLAG)
            && !FLAGS_WITH_ANY_VALUE.iter().any(|flag| words[at - 1] == *flag)
    })
}

/// Removes the flag at a position, and returns its value.
fn take_flag(words: &mut Vec<OsString>, at: usize) -> Result<String, EngineError> {
    let value = match words.remove(at).to_string_lossy().split_once('=') {
        Some((_, value)) => value.to_owned(),
        None if at < words.len() => words.remove(at).to_string_lossy().into_owned(),
        None => String::new(),
    };
    match value.is_empty() || value.starts_with('-') {
        true => Err(EngineError::usage(format!("{FLAG} needs a URL, or `{NO_SERVER}`"))),
        false => Ok(value),
    }
}

/// Returns `true` if the command has an argument `--server`. Its value must not get the token.
fn has_own_flag(words: &[OsString], inherited: Option<&str>) -> Result<bool, EngineError> {
    let name = match first_word(words) {
        "plan" => first_word(&words[1..]),
        name => name,
    };
    if is_verb_name(name) {
        return Ok(false);
    }
    let has_flag = |commands: &CommandCatalog| {
        commands.find(name).map(|it| it.arguments.iter().any(|argument| argument.name == "server"))
    };
    Ok(match (has_flag(&load_commands(&[])?), inherited) {
        (None, Some(url)) if !crate::command_line::is_built_in(name) => {
            has_flag(&fetch_commands(&ApiClient::from_environment(url)?)?) == Some(true)
        }
        (local, _) => local == Some(true),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn split(line: &str) -> Option<(String, Vec<OsString>)> {
        let mut words: Vec<OsString> = line.split(' ').map(OsString::from).collect();
        let at = flag_position(&words)?;
        Some((take_flag(&mut words, at).unwrap_or_else(|error| error.message), words))
    }

    #[test]
    fn flag_is_found_only_before_dashes() {
        for line in ["q --server U jobs", "q jobs --server=U", "q jobs --server U"] {
            assert_eq!(split(line), Some(("U".into(), vec!["q".into(), "jobs".into()])));
        }
        assert_eq!(split("q run -- rsync --server"), None);
        assert_eq!(split("q run --jmx-args --server --servers"), None);
        assert!(split("q jobs --server").unwrap().0.contains("needs a URL"));
    }
}
