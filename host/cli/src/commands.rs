//! The commands that can be typed, by what they say of themselves.
use crate::{args::Cli, error, printing::complain, terminal::components};
use clap::CommandFactory;
use quorate_contract::Manifest;
use quorate_engine::{
    Described, Entry, Error, Plugin, bundled_manifests, is_reserved, name_is_taken,
};
use quorate_ports::ComponentKind;
use std::{collections::BTreeSet, ffi::OsString};

/// Verbs that exist only together with commands.
const MADE: [&str; 3] = ["help", "par", "plan"];

/// Every command that can be typed.
#[derive(Debug, Default)]
pub(crate) struct Commands {
    pub(crate) known: Vec<Manifest>,
    /// Why a script can't be run, a line for each.
    pub(crate) unusable: Vec<String>,
}

/// Every command that comes with quorate, is installed, or is a script. `words` is what was typed:
/// one that can't be used is an error for whoever names it, and in nobody else's way.
///
/// # Errors
/// One that comes with quorate can't be used, or one that is named.
pub(crate) fn all(words: &[OsString]) -> Result<Commands, Error> {
    let components = components()?;
    let installed = match components.installed() {
        Ok(installed) => installed,
        Err(error) => {
            // Verbs and reserved names work all the same; any other name may be a plugin's.
            complain(&error::text(&error));
            Vec::new()
        }
    };
    let listed = components.scripts();
    // Also where the user's command can't be used: whoever types its name doesn't mean ours.
    let is_users = |name: &str| {
        let mut plugins = installed.iter().filter(|it| it.entry.kind == ComponentKind::Command);
        plugins.any(|it| *it.name == *name) || listed.scripts.iter().any(|it| it.name == name)
    };
    let (mut all, hidden): (Vec<Manifest>, Vec<Manifest>) = bundled_manifests()?
        .into_iter()
        .partition(|it| is_reserved(&it.name, ComponentKind::Command) || !is_users(&it.name));
    let verbs = verbs();
    // A verb does what it did before there was anything else of its name.
    let is_called =
        |name: &str| !verbs.contains(name) && words.iter().take(3).any(|word| *word == *name);
    let may_be_hidden =
        |it: &Manifest| is_called(&it.name) && !is_reserved(&it.name, ComponentKind::Command);
    let in_doubt = all.iter().find(|it| may_be_hidden(it)).map(|it| it.name.clone());
    for Plugin { name, entry, described } in installed {
        let name = name.to_string();
        let manifest = match described {
            Ok(Described::Command(manifest)) => {
                match verbs.contains(&name) || all.iter().any(|known| known.name == name) {
                    false => Ok(Manifest { name: name.clone(), ..manifest }),
                    true => Err(is_hidden(&name, &entry)),
                }
            }
            Err(error) if entry.kind == ComponentKind::Command => Err(error),
            // No strategy is typed as a command.
            Ok(Described::Strategy(_)) | Err(_) => continue,
        };
        match manifest {
            Ok(manifest) => all.push(manifest),
            Err(error) if is_called(&name) => return Err(error),
            // `plugin list` tells of it.
            Err(_) => {}
        }
    }
    let mut unusable = Vec::new();
    let mut tell = |error: &Error| unusable.push(format!("{}: {}", error.at, error.what));
    for error in listed.unreadable.into_iter().map(Error::from) {
        if let Some(name) = &in_doubt {
            return Err(error.hint(format!("a script `{name}` there would come before quorate's")));
        }
        tell(&error);
    }
    for script in listed.scripts {
        let is_taken =
            verbs.contains(&script.name) || all.iter().any(|known| known.name == script.name);
        // A file that can't be run, which anybody may have put there, is in the way of no plugin
        // and of no reserved name.
        let is_meant = is_called(&script.name) && !(is_taken && script.manifest.is_err());
        if is_meant && !is_taken {
            script.warnings().iter().for_each(|warning| complain(&format!("warning: {warning}")));
        }
        let manifest = match (is_taken, &script.manifest) {
            (true, Ok(_)) => Err(name_is_taken(&script)),
            _ => script.manifest.map_err(Error::from),
        };
        match manifest {
            Ok(manifest) => all.push(manifest),
            Err(error) if is_meant => return Err(error),
            Err(error) => tell(&error),
        }
    }
    for own in all.iter_mut().filter(|own| hidden.iter().any(|it| it.name == own.name)) {
        own.summary.push_str(" (yours; hides quorate's)");
    }
    Ok(Commands { known: all, unusable })
}

/// Why an installed command can't be typed: a newer quorate has one of its name.
pub(crate) fn is_hidden(name: &str, entry: &Entry) -> Error {
    let what = format!("the plugin {name} can't be used: quorate has a command of that name");
    let again = format!("quorate plugin add {} --as ANOTHER", entry.source);
    Error::not_started(what).hint(format!("quorate plugin remove {name}")).hint(again)
}

/// What quorate itself does, by the names that are typed.
pub(crate) fn verbs() -> BTreeSet<String> {
    let own = Cli::command();
    let own = own.get_subcommands().map(clap::Command::get_name);
    own.chain(MADE).map(str::to_owned).collect()
}
