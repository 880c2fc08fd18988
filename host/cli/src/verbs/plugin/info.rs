//! `plugin info`: describes one plugin, installed or not.
use super::{describe, list::plugin_json};
use crate::{
    args::{InfoArgs, OutputFormat},
    ui::stdout_stderr::print_line,
};
use quorate_engine::{EngineError, InstalledPlugin, PluginCandidate, PluginManager};
use serde_json::{Value, json};
use std::path::Path;

/// Describes a plugin. Returns the exit code.
pub(crate) async fn info(plugins: &PluginManager, args: &InfoArgs) -> Result<u8, EngineError> {
    let installed = plugins.list()?.into_iter().find(|plugin| *plugin.name == *args.plugin);
    match installed {
        Some(plugin) => show(plugins, &plugin, args.output),
        // Text that looks like a name is treated as a name.
        None if !args.plugin.contains(['/', '.', ':']) && !Path::new(&args.plugin).exists() => {
            plugins.get(&args.plugin).map(|_| 0)
        }
        None => show_offer(plugins, args).await,
    }
}

fn show(
    plugins: &PluginManager,
    plugin: &InstalledPlugin,
    output: OutputFormat,
) -> Result<u8, EngineError> {
    let InstalledPlugin { name, entry, manifest } = plugin;
    let refused = plugins.load_allowed(name, entry.kind).err();
    if output == OutputFormat::Json {
        let mut all = plugin_json(plugin);
        all["format"] = 1.into();
        all["refused"] = refused.map(|error| error.to_string()).into();
        print_line(&all.to_string());
        return Ok(0);
    }
    if let Ok(manifest) = manifest {
        print_line(&describe::manifest_text(name, entry, manifest));
    }
    print_line(&format!("  a {} from {}, SHA-256 {}", entry.kind, entry.source, entry.sha256));
    print_line(&match &entry.signer {
        Some(signer) => format!("  signed by {signer}"),
        None => "  no known signer".into(),
    });
    print_line(&format!("  {}", describe::grant_text(&entry.by, &entry.capabilities, entry.at)));
    match refused {
        Some(error) => Err(error),
        None => Ok(0),
    }
}

async fn show_offer(plugins: &PluginManager, args: &InfoArgs) -> Result<u8, EngineError> {
    let plugins = &plugins.with_limits(&args.limits.plugin_limit)?;
    let offer = plugins.fetch(&args.plugin, None)?;
    if args.output == OutputFormat::Text {
        print_line(&describe::offer_text(&offer));
    }
    let described = plugins.read_manifest(&offer).await?;
    let (name, entry) = plugins.build_lock_entry(&offer, &described, None)?;
    match args.output {
        OutputFormat::Text => print_line(&describe::manifest_text(&name, &entry, &described)),
        OutputFormat::Json => {
            let plugin = InstalledPlugin { name, entry, manifest: Ok(described) };
            print_line(&offer_json(&offer, &plugin).to_string());
        }
    }
    Ok(0)
}

/// Renders a plugin that is not installed, and so has no grant, as JSON.
fn offer_json(offer: &PluginCandidate, plugin: &InstalledPlugin) -> Value {
    let mut all = plugin_json(plugin);
    all["format"] = 1.into();
    all["key"] = json!(offer.signature.as_ref().map(ToString::to_string));
    for member in ["by", "at"] {
        all[member] = Value::Null;
    }
    all
}
