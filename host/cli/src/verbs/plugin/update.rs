//! `plugin update`: fetches plugins from their sources again.
use super::{
    build::warn_if_stale,
    consent::{ConsentRequest, ConsentSubject},
    describe,
    permission_lines::shell_scope_text,
    with_compile_message,
};
use crate::{
    args::UpdateArgs,
    error_output,
    help::invalid_example,
    invoked_name::with_invoked_name,
    manifest_flags,
    ui::stdout_stderr::{eprint_line, print_line},
};
use quorate_contract::Manifest;
use quorate_engine::{
    EngineError, InstalledPlugin, LockEntry, PermissionDiff, PluginManager, PluginManifest,
    PluginRevision, diff_permissions,
};
use std::{cmp::Ordering, collections::BTreeSet, path::Path};

/// Updates plugins one after the other; a failure does not affect the rest. Returns the exit code.
pub(crate) async fn update(plugins: &PluginManager, args: &UpdateArgs) -> Result<u8, EngineError> {
    let plugins = &plugins.with_limits(&args.limits.plugin_limit)?;
    if (args.from.is_some() || args.consent.signature.is_some()) && args.name.len() != 1 {
        return Err(EngineError::usage("--from and --signature need exactly one plugin name"));
    }
    let named: Result<Vec<InstalledPlugin>, EngineError> =
        args.name.iter().map(|name| plugins.get(name)).collect();
    let mut code = 0;
    for plugin in if args.name.is_empty() { plugins.list()? } else { named? } {
        if let Err(mut why) = update_one(plugins, &plugin, args).await {
            why.message = format!("{} was not updated: {}", plugin.name, why.message);
            eprint_line(&with_invoked_name(&error_output::text(&why)));
            code = error_output::exit_status(&why) as u8;
        }
    }
    Ok(code)
}

async fn update_one(
    plugins: &PluginManager,
    plugin: &InstalledPlugin,
    args: &UpdateArgs,
) -> Result<(), EngineError> {
    let InstalledPlugin { name, entry: old, manifest: was } = plugin;
    let source = args.from.as_deref().unwrap_or(&old.source);
    warn_if_stale(Path::new(source));
    let offer = plugins.fetch_update(old, source, args.consent.signature.as_deref())?;
    if offer.kind != old.kind {
        let what = format!(
            "the installed {name} is a {}, but the new version is a {}",
            old.kind, offer.kind
        );
        return Err(EngineError::usage(what).at(&offer.source).hint(format!(
            "run `quorate plugin remove {name}`, then `quorate plugin add SOURCE`"
        )));
    }
    let described = with_compile_message(plugins.read_manifest(&offer)).await?;
    let (_, mut new) = plugins.build_lock_entry(&offer, &described, Some(name))?;
    new.keep_permissions_of(old, was.as_ref().ok());
    if new.sha256 == old.sha256 {
        // The grant stays, and missing files are restored. A source without a signature does not
        // remove the known signer.
        let same = match &new.signer {
            Some(signer) if old.signer.as_ref() != Some(signer) => {
                let LockEntry {
                    capabilities, programs, variables, program_arguments, scopes, ..
                } = old.clone();
                LockEntry { capabilities, programs, variables, program_arguments, scopes, ..new }
            }
            _ => LockEntry { source: new.source, ..old.clone() },
        };
        plugins.replace(old, (name, &same), &offer, &described)?;
        let signer = same.signer.as_ref().filter(|_| same.signer != old.signer);
        let signer = signer.map(|signer| format!(", signed by {signer}")).unwrap_or_default();
        print_line(&format!("{name} {} is up to date{signer}", old.version));
        return Ok(());
    }
    print_line(&format!("{name}: {} -> {}, from {}", old.version, new.version, new.source));
    if new.version.cmp_precedence(&old.version) == Ordering::Less && !args.downgrade {
        let what = format!("this would downgrade {name} from {} to {}", old.version, new.version);
        return Err(EngineError::not_started(what)
            .hint("add --downgrade to install it anyway; an older version may have known bugs"));
    }
    if let (PluginManifest::Command(new), before) = (&described, was.as_ref().ok()) {
        check_new_arguments(new, before).map_err(|error| error.at(&offer.source))?;
    }
    let signature = plugins.signature_of(old);
    let taken_flags = |described: Option<&PluginManifest>| match described {
        Some(PluginManifest::Command(manifest)) => manifest_flags::taken_flags(manifest),
        Some(PluginManifest::Strategy(_)) | None => BTreeSet::new(),
    };
    let before = PluginRevision {
        entry: old,
        manifest: was.as_ref().ok(),
        taken_flags: &taken_flags(was.as_ref().ok()),
        signature: signature.as_ref(),
    };
    let now = PluginRevision {
        entry: &new,
        manifest: Some(&described),
        taken_flags: &taken_flags(Some(&described)),
        signature: offer.signature.as_ref(),
    };
    let PermissionDiff { capabilities, reasons, mut changes } = diff_permissions(before, now);
    if !plugins.has_component(old) {
        // Consent was given for the locked component, perhaps on another machine, and not for this
        // one.
        changes.push(format!(
            "plugins.lock expects the file with SHA-256 {:.12}…, which is not on this machine, \
             but the source now has {:.12}…",
            old.sha256.to_string(),
            new.sha256.to_string()
        ));
    }
    if !reasons.is_empty() || !changes.is_empty() {
        print_line(&describe::offer_text(&offer));
        print_line(&describe::manifest_text(name, &new, &described));
        reasons.iter().chain(&changes).for_each(|what| print_line(&format!("  changed: {what}")));
    }
    let wanted = capabilities.iter().map(String::as_str).collect();
    let (runs, question) = (&shell_scope_text(&new), format!("update {name}"));
    let subject = ConsentSubject::Changes(&changes);
    ConsentRequest { wanted, runs, subject, question }.obtain(&args.consent)?;
    plugins.replace(old, (name, &new), &offer, &described)?;
    print_line(&format!("{name} {} is installed", new.version));
    Ok(())
}

/// Refuses new arguments whose names every command already has as flags. Existing arguments are
/// kept.
fn check_new_arguments(new: &Manifest, before: Option<&PluginManifest>) -> Result<(), EngineError> {
    let had = |name: &str| match before {
        Some(PluginManifest::Command(old)) => old.arguments.iter().any(|old| old.is_spelled(name)),
        _ => false,
    };
    let arguments =
        new.arguments.iter().filter(|argument| !had(&argument.name) || !had(argument.shown_name()));
    let added = Manifest { arguments: arguments.cloned().collect(), ..new.clone() };
    match manifest_flags::argument_conflict(&added).or_else(|| invalid_example(new)) {
        None => Ok(()),
        Some(why) => Err(EngineError::unreadable(format!("cannot use the new version: {why}"))),
    }
}
