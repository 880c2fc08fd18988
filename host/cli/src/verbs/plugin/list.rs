//! `plugin list`: lists the installed plugins.
use super::describe::join_names;
use crate::{
    args::OutputFormat,
    command_catalog::{is_verb_name, shadowed_error},
    error_output,
    ui::stdout_stderr::{eprint_line, print_line},
};
use quorate_engine::{EngineError, InstalledPlugin, PluginManager, is_reserved};
use quorate_ports::ComponentKind;
use quorate_views::timestamp;
use serde_json::{Value, json};

/// Prints the installed plugins. Returns the exit code.
pub(crate) fn list(plugins: &PluginManager, output: OutputFormat) -> Result<u8, EngineError> {
    let all = plugins.list()?;
    if output == OutputFormat::Json {
        let all: Vec<Value> = all.iter().map(plugin_json).collect();
        print_line(&json!({ "format": 1, "plugins": all }).to_string());
        return Ok(0);
    }
    if all.is_empty() {
        print_line("no plugins are installed; install one with `quorate plugin add FILE`");
        return Ok(0);
    }
    print_line("NAME                 VERSION    KIND      GRANTED");
    for plugin in &all {
        let entry = &plugin.entry;
        let mut names = entry.capabilities.clone();
        names.extend(entry.implied_permissions(&plugin.name).iter().map(ToString::to_string));
        let granted = if names.is_empty() { "-" } else { &join_names(&names) };
        let version = entry.version.to_string();
        let kind = entry.kind.to_string();
        print_line(&format!("{:<20} {version:<10} {kind:<9} {granted}", &*plugin.name));
    }
    for why in all.iter().filter_map(|plugin| plugin.manifest.as_ref().err()) {
        eprint_line(&error_output::text(why));
    }
    for InstalledPlugin { name, entry, .. } in &all {
        let is_own = is_reserved(name, entry.kind);
        if is_own || entry.kind == ComponentKind::Command && is_verb_name(name) {
            eprint_line(&error_output::text(&shadowed_error(name, entry)));
        }
    }
    Ok(0)
}

/// Renders an installed plugin as JSON.
pub(super) fn plugin_json(plugin: &InstalledPlugin) -> Value {
    let entry = &plugin.entry;
    let described = plugin.manifest.as_ref();
    json!({
        "name": &*plugin.name,
        "own_name": described.map(|described| described.name()).ok(),
        "kind": entry.kind.to_string(),
        "version": entry.version.to_string(),
        "summary": described.map(|described| described.summary()).ok(),
        "source": entry.source,
        "sha256": entry.sha256.to_string(),
        "capabilities": entry.capabilities,
        "implied_permissions": entry.implied_permissions(&plugin.name),
        "programs": entry.programs,
        "variables": entry.variables,
        "program_arguments": entry.program_arguments,
        "signer": entry.signer,
        "by": entry.by,
        "at": timestamp(entry.at),
        "unusable": described.err().map(|error| error.message.as_str()),
    })
}
