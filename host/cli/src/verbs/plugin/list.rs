//! `plugin list`: what is installed.
use super::shown::joined;
use crate::{
    args::Output,
    commands::{is_hidden, verbs},
    error,
    printing::{complain, say},
};
use quorate_engine::{Error, Plugin, Plugins, is_reserved};
use quorate_ports::ComponentKind;
use quorate_views::timestamp;
use serde_json::{Value, json};

/// Prints what is installed. Gives the exit code.
pub(crate) fn list(plugins: &Plugins, output: Output) -> Result<u8, Error> {
    let all = plugins.list()?;
    if output == Output::Json {
        let all: Vec<Value> = all.iter().map(plugin_json).collect();
        say(&json!({ "format": 1, "plugins": all }).to_string());
        return Ok(0);
    }
    if all.is_empty() {
        say("no plugin is installed: quorate plugin add FILE");
        return Ok(0);
    }
    say("NAME                 VERSION    KIND      GRANTED");
    for plugin in &all {
        let entry = &plugin.entry;
        let granted =
            if entry.capabilities.is_empty() { "-" } else { &joined(&entry.capabilities) };
        let version = entry.version.to_string();
        let kind = entry.kind.to_string();
        say(&format!("{:<20} {version:<10} {kind:<9} {granted}", &*plugin.name));
    }
    for why in all.iter().filter_map(|plugin| plugin.described.as_ref().err()) {
        complain(&error::text(why));
    }
    let verbs = verbs();
    for Plugin { name, entry, .. } in &all {
        let is_own = is_reserved(name, entry.kind);
        if is_own || entry.kind == ComponentKind::Command && verbs.contains(&**name) {
            complain(&error::text(&is_hidden(name, entry)));
        }
    }
    Ok(0)
}

/// An installed plugin for programs.
pub(super) fn plugin_json(plugin: &Plugin) -> Value {
    let entry = &plugin.entry;
    let described = plugin.described.as_ref();
    json!({
        "name": &*plugin.name,
        "own_name": described.map(|described| described.name()).ok(),
        "kind": entry.kind.to_string(),
        "version": entry.version.to_string(),
        "summary": described.map(|described| described.summary()).ok(),
        "source": entry.source,
        "sha256": entry.sha256.to_string(),
        "capabilities": entry.capabilities,
        "programs": entry.programs,
        "variables": entry.variables,
        "program_arguments": entry.program_arguments,
        "signer": entry.signer,
        "by": entry.by,
        "at": timestamp(entry.at),
        "unusable": described.err().map(|error| error.what.as_str()),
    })
}
