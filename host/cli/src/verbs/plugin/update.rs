//! `plugin update`: takes plugins from their sources again.
use super::{
    build::warn_of_changes,
    compiled,
    consent::{Beside, Consent},
    shown,
};
use crate::{
    args::UpdateArgs,
    error, plugin_args,
    printing::{complain, say},
    program::as_called,
};
use quorate_contract::Manifest;
use quorate_engine::{Described, Entry, Error, Growth, Plugin, Plugins, Side, growth};
use std::{cmp::Ordering, path::Path};

/// Updates plugins, one after the other: what one lacks is in no other's way. Gives the exit code.
pub(crate) async fn update(plugins: &Plugins, args: &UpdateArgs) -> Result<u8, Error> {
    let plugins = &plugins.within(&args.limits.plugin_limit)?;
    if (args.from.is_some() || args.consent.signature.is_some()) && args.name.len() != 1 {
        return Err(Error::usage("--from and --signature are for one plugin: name it"));
    }
    let named: Result<Vec<Plugin>, Error> =
        args.name.iter().map(|name| plugins.get(name)).collect();
    let mut code = 0;
    for plugin in if args.name.is_empty() { plugins.list()? } else { named? } {
        if let Err(mut why) = update_one(plugins, &plugin, args).await {
            why.what = format!("{} stays as it is: {}", plugin.name, why.what);
            complain(&as_called(&error::text(&why)));
            code = error::code(&why) as u8;
        }
    }
    Ok(code)
}

async fn update_one(plugins: &Plugins, plugin: &Plugin, args: &UpdateArgs) -> Result<(), Error> {
    let Plugin { name, entry: old, described: was } = plugin;
    let source = args.from.as_deref().unwrap_or(&old.source);
    warn_of_changes(Path::new(source));
    let offer = plugins.look_again(old, source, args.consent.signature.as_deref())?;
    if offer.kind != old.kind {
        let what = format!("{name} is a {}, and this is a {}", old.kind, offer.kind);
        return Err(Error::usage(what).at(&offer.source).hint("quorate plugin remove, then add"));
    }
    let described = compiled(plugins.describe(&offer)).await?;
    let (_, new) = plugins.entry(&offer, &described, Some(name))?;
    if new.sha256 == old.sha256 {
        // What was granted stays; what was lost of its files is there again. A source may have no
        // signature, and the component isn't signed less for it.
        let same = match &new.signer {
            Some(signer) if old.signer.as_ref() != Some(signer) => {
                let Entry { capabilities, programs, variables, program_arguments, .. } =
                    old.clone();
                Entry { capabilities, programs, variables, program_arguments, ..new }
            }
            _ => Entry { source: new.source, ..old.clone() },
        };
        plugins.replace(old, (name, &same), &offer, &described)?;
        let signer = same.signer.as_ref().filter(|_| same.signer != old.signer);
        let signer = signer.map(|signer| format!(", signed by {signer}")).unwrap_or_default();
        say(&format!("{name} {} is as it was{signer}", old.version));
        return Ok(());
    }
    say(&format!("{name}: {} -> {}, from {}", old.version, new.version, new.source));
    if new.version.cmp_precedence(&old.version) == Ordering::Less && !args.downgrade {
        let what = format!("{name} would go back from {} to {}", old.version, new.version);
        return Err(Error::not_started(what)
            .hint("an old version may have faults that are known by now; --downgrade takes it all the same"));
    }
    if let (Described::Command(new), before) = (&described, was.as_ref().ok()) {
        has_free_arguments(new, before).map_err(|error| error.at(&offer.source))?;
    }
    let signature = plugins.signature_of(old);
    let before = Side { entry: old, described: was.as_ref().ok(), signature: signature.as_ref() };
    let now =
        Side { entry: &new, described: Some(&described), signature: offer.signature.as_ref() };
    let Growth { capabilities, wants, mut changes } = growth(before, now);
    if !plugins.is_here(old) {
        // Somebody agreed to that one, perhaps on another machine, and nobody to this one.
        changes.push(format!(
            "plugins.lock names the component {:.12}…, which isn't on this machine, and the source has {:.12}… now",
            old.sha256.to_string(),
            new.sha256.to_string()
        ));
    }
    if !wants.is_empty() || !changes.is_empty() {
        say(&shown::outside(&offer));
        say(&shown::inside(name, &new, &described));
        wants.iter().chain(&changes).for_each(|what| say(&format!("  new: {what}")));
    }
    let wanted = capabilities.iter().map(String::as_str).collect();
    let (runs, question) = (&shown::runs(&new), format!("update {name}"));
    let beside = Beside::Changed(&changes);
    Consent { wanted, runs, beside, question }.get(&args.consent)?;
    plugins.replace(old, (name, &new), &offer, &described)?;
    say(&format!("{name} {} is installed", new.version));
    Ok(())
}

/// Refuses arguments that are new and can't be typed, since every command has them. Those that it
/// had before it keeps.
fn has_free_arguments(new: &Manifest, before: Option<&Described>) -> Result<(), Error> {
    let had = |name: &str| match before {
        Some(Described::Command(old)) => old.arguments.iter().any(|old| old.name == name),
        _ => false,
    };
    let arguments = new.arguments.iter().filter(|argument| !had(&argument.name));
    let added = Manifest { arguments: arguments.cloned().collect(), ..new.clone() };
    match plugin_args::clash(&added) {
        None => Ok(()),
        Some(why) => Err(Error::unreadable(format!("it can't be used: {why}"))),
    }
}
