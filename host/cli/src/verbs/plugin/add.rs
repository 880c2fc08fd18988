//! `plugin add`: installs a component that somebody agreed to.
use super::{
    build::warn_of_changes,
    compiled,
    consent::{Beside, Consent},
    shown,
};
use crate::{args::AddArgs, commands::verbs, plugin_args, printing::say};
use quorate_engine::{Described, Error, Name, Plugins, bundled_manifests};
use quorate_ports::ComponentKind;
use std::path::Path;

/// Installs a plugin. Gives the exit code.
pub(crate) async fn add(plugins: &Plugins, args: &AddArgs) -> Result<u8, Error> {
    let plugins = &plugins.within(&args.limits.plugin_limit)?;
    let offer = plugins.look(&args.source, args.consent.signature.as_deref())?;
    warn_of_changes(Path::new(&args.source));
    say(&shown::outside(&offer));
    let described = compiled(plugins.describe(&offer)).await?;
    let (name, entry) = plugins.entry(&offer, &described, args.name.as_deref())?;
    is_free(plugins, &name, entry.kind)?;
    if let Described::Command(manifest) = &described
        && let Some(why) = plugin_args::clash(manifest)
    {
        return Err(Error::unreadable(format!("it can't be used: {why}")).at(&offer.source));
    }
    say(&shown::inside(&name, &entry, &described));
    if entry.kind == ComponentKind::Command
        && bundled_manifests()?.iter().any(|it| *it.name == *name)
    {
        say(&format!("  hides quorate's own `{name}`; --as NAME keeps both"));
    }
    let wanted = offer.capabilities.iter().map(|capability| capability.name()).collect();
    let (runs, question) = (&shown::runs(&entry), format!("install {name}"));
    Consent { wanted, runs, beside: Beside::Installed, question }.get(&args.consent)?;
    plugins.add((&name, &entry), &offer, &described)?;
    say(&match entry.kind {
        ComponentKind::Command => format!("{name} is installed: quorate {name} --help"),
        ComponentKind::Strategy => format!("{name} is installed: --strategy {name}"),
    });
    Ok(0)
}

fn is_free(plugins: &Plugins, name: &Name, kind: ComponentKind) -> Result<(), Error> {
    let free = match kind == ComponentKind::Command && verbs().contains(&**name) {
        true => Err(Error::usage(format!("{name} is the name of a verb of quorate"))),
        false => plugins.is_free(name, kind),
    };
    free.map_err(|error| {
        let error = error.hint("--as NAME calls it otherwise");
        match plugins.get(name).is_ok() {
            true => error.hint(format!("`quorate plugin update {name}` replaces the one there is")),
            false => error,
        }
    })
}
