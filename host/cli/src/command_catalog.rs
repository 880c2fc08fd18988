//! Collects the manifests of all available commands (bundled, installed and scripts) and resolves
//! name conflicts.
use crate::{
    args::Verb,
    build_facts::{bundle, bundled_manifests},
    error_output,
    terminal_client::open_components,
    ui::stdout_stderr::eprint_line,
};
use clap::Subcommand;
use quorate_contract::Manifest;
use quorate_engine::{
    EngineError, InstalledPlugin, LockEntry, PluginManifest, is_reserved, script_name_conflict,
};
use quorate_ports::ComponentKind;
use std::ffi::OsString;

/// Ends the summary of a user's command that has the name of a bundled one.
const OVERRIDE_NOTE: &str = " (yours; overrides quorate's)";

/// Verbs that are added to the command line together with the commands.
const GENERATED_VERBS: [&str; 3] = ["help", "par", "plan"];

/// Verbs that quorate got after users could give these names to their own commands. Without a
/// server, the user's command wins.
pub(crate) const LATER_VERBS: [&str; 18] = [
    "audit", "check-in", "cql", "findings", "login", "logout", "machines", "node", "queue",
    "repairs", "runbook", "schedule", "serve", "server", "shell", "stress", "suspend", "token",
];

/// The later verbs that a command of a server hides too, since released servers could have it.
pub(crate) const YIELDING_VERBS: [&str; 5] = ["login", "logout", "machines", "node", "runbook"];

/// The name that reaches `serve` if a user's command hides it.
pub(crate) const SERVE_ALIAS: &str = "quorate-serve";

/// All commands that can be typed.
#[derive(Debug, Default)]
pub(crate) struct CommandCatalog {
    pub(crate) manifests: Vec<Manifest>,
    /// One line for each script that cannot be run, with the reason.
    pub(crate) unusable: Vec<String>,
}

impl CommandCatalog {
    pub(crate) fn find(&self, name: &str) -> Option<&Manifest> {
        self.manifests.iter().find(|manifest| manifest.name == name)
    }

    /// Drops the other commands if the command line names one. Building the flags of all takes most
    /// of the program's start.
    pub(crate) fn keep_named(&mut self, words: &[OsString]) {
        let position = if words.get(1).is_some_and(|word| word == "plan") { 2 } else { 1 };
        let is_named = |it: &Manifest| words.get(position).is_some_and(|word| *word == *it.name);
        if self.manifests.iter().any(is_named) {
            self.manifests.retain(is_named);
        }
    }
}

/// Loads all bundled commands, installed commands and scripts. `words` is the command line: an
/// unusable command is an error only if the command line names it.
///
/// # Errors
/// A bundled command or the named command is unusable.
pub(crate) fn load_commands(words: &[OsString]) -> Result<CommandCatalog, EngineError> {
    let components = open_components()?;
    let installed = match components.installed() {
        Ok(installed) => installed,
        Err(error) => {
            // Verbs and reserved names still work; any other name may be a plugin's.
            eprint_line(&error_output::text(&error));
            Vec::new()
        }
    };
    let listed = components.scripts();
    // This also holds if the user's command is unusable: typing its name does not mean the bundled
    // one.
    let is_users = |name: &str| {
        let mut plugins = installed.iter().filter(|it| it.entry.kind == ComponentKind::Command);
        plugins.any(|it| *it.name == *name) || listed.scripts.iter().any(|it| it.name == name)
    };
    let (mut all, hidden): (Vec<Manifest>, Vec<Manifest>) =
        bundled_manifests()?.into_iter().partition(|it| {
            is_reserved(bundle(), &it.name, ComponentKind::Command) || !is_users(&it.name)
        });
    // A verb always wins over a command of the same name.
    let is_called =
        |name: &str| !is_verb_name(name) && words.iter().take(3).any(|word| *word == *name);
    let may_be_hidden = |it: &Manifest| {
        is_called(&it.name) && !is_reserved(bundle(), &it.name, ComponentKind::Command)
    };
    let in_doubt = all.iter().find(|it| may_be_hidden(it)).map(|it| it.name.clone());
    for InstalledPlugin { name, entry, manifest: described } in installed {
        let name = name.to_string();
        let manifest = match described {
            Ok(PluginManifest::Command(manifest)) => {
                match is_verb_name(&name) || all.iter().any(|known| known.name == name) {
                    false => Ok(Manifest { name: name.clone(), ..manifest }),
                    true => Err(shadowed_error(&name, &entry)),
                }
            }
            Err(error) if entry.kind == ComponentKind::Command => Err(error),
            // Strategies are not typed as commands.
            Ok(PluginManifest::Strategy(_)) | Err(_) => continue,
        };
        match manifest {
            Ok(manifest) => all.push(manifest),
            Err(error) if is_called(&name) => return Err(error),
            // `plugin list` reports it.
            Err(_) => {}
        }
    }
    let mut unusable = Vec::new();
    let mut report =
        |error: &EngineError| unusable.push(format!("{}: {}", error.at, error.message));
    for error in listed.unreadable.into_iter().map(EngineError::from) {
        if let Some(name) = &in_doubt {
            return Err(
                error.hint(format!("a script named `{name}` there would override quorate's own"))
            );
        }
        report(&error);
    }
    for script in listed.scripts {
        let is_taken =
            is_verb_name(&script.name) || all.iter().any(|known| known.name == script.name);
        // An unusable file, which anybody may have put there, blocks no plugin and no reserved
        // name.
        let is_meant = is_called(&script.name) && !(is_taken && script.manifest.is_err());
        if is_meant && !is_taken {
            script
                .warnings()
                .iter()
                .for_each(|warning| eprint_line(&format!("warning: {warning}")));
        }
        let manifest = match (is_taken, &script.manifest) {
            (true, Ok(_)) => Err(script_name_conflict(&script)),
            _ => script.manifest.map_err(EngineError::from),
        };
        match manifest {
            Ok(manifest) => all.push(manifest),
            Err(error) if is_meant => return Err(error),
            Err(error) => report(&error),
        }
    }
    for own in &mut all {
        let Some(bundled) = hidden.iter().find(|bundled| bundled.name == own.name) else {
            continue;
        };
        own.summary.push_str(OVERRIDE_NOTE);
        if own.help.group.is_none() {
            (own.help.group, own.help.position) = (bundled.help.group, bundled.help.position);
        }
    }
    for own in all.iter_mut().filter(|own| ["serve", "shell"].contains(&own.name.as_str())) {
        own.summary.push_str(&format!(" (yours; quorate's is `quorate-{}`)", own.name));
    }
    Ok(CommandCatalog { manifests: all, unusable })
}

/// Returns the error for an installed command whose name a newer quorate uses itself.
pub(crate) fn shadowed_error(name: &str, entry: &LockEntry) -> EngineError {
    let what = format!("cannot use the plugin {name}: quorate has a command with that name");
    let again = format!("quorate plugin add {} --as ANOTHER", entry.source);
    EngineError::not_started(what).hint(format!("quorate plugin remove {name}")).hint(again)
}

/// Returns `true` for the name of a built-in verb that no command can have.
pub(crate) fn is_verb_name(name: &str) -> bool {
    Verb::has_subcommand(name) && !LATER_VERBS.contains(&name) || GENERATED_VERBS.contains(&name)
}

/// Returns the manifests of all commands that this user can run.
pub fn available_manifests() -> Result<Vec<Manifest>, EngineError> {
    Ok(load_commands(&[])?.manifests)
}
