//! `plugin info`: describes one plugin, installed or not.
use super::describe;
use crate::{
    args::{InfoArgs, OutputFormat},
    ui::stdout_stderr::print_line,
};
use quorate_contract::{Argument, ArgumentKind};
use quorate_engine::{
    EngineError, InstalledPlugin, PluginCandidate, PluginManager, PluginManifest,
};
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
        let mut all = json!(plugin.summary());
        all["format"] = 1.into();
        all["arguments"] = json!(manifest.as_ref().ok().map(arguments));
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
    manifest.iter().for_each(print_strategy_arguments);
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
        OutputFormat::Text => {
            print_line(&describe::manifest_text(&name, &entry, &described));
            print_strategy_arguments(&described);
        }
        OutputFormat::Json => {
            let plugin = InstalledPlugin { name, entry, manifest: Ok(described) };
            print_line(&offer_json(&offer, &plugin).to_string());
        }
    }
    Ok(0)
}

/// Renders a plugin that is not installed, and so has no grant, as JSON.
fn offer_json(offer: &PluginCandidate, plugin: &InstalledPlugin) -> Value {
    let mut all = json!(plugin.summary());
    all["format"] = 1.into();
    all["arguments"] = json!(plugin.manifest.as_ref().ok().map(arguments));
    all["key"] = json!(offer.signature.as_ref().map(ToString::to_string));
    for member in ["by", "at"] {
        all[member] = Value::Null;
    }
    all
}

fn arguments(manifest: &PluginManifest) -> &[Argument] {
    match manifest {
        PluginManifest::Command(command) => &command.arguments,
        PluginManifest::Strategy(strategy) => &strategy.arguments,
    }
}

/// Prints the arguments of a strategy. A command has its own `--help`.
fn print_strategy_arguments(manifest: &PluginManifest) {
    let PluginManifest::Strategy(strategy) = manifest else { return };
    print_line(if strategy.arguments.is_empty() { "takes no arguments" } else { "arguments:" });
    for argument in &strategy.arguments {
        print_line(&argument_line(argument).replace(char::is_control, " "));
    }
}

fn argument_line(argument: &Argument) -> String {
    let mut line = format!("  --strategy-arg {}", argument.name);
    let value = match argument.kind {
        ArgumentKind::Flag => None,
        ArgumentKind::Text => Some("TEXT"),
        ArgumentKind::Integer => Some("N"),
        ArgumentKind::Duration => Some("TIME"),
        ArgumentKind::File | ArgumentKind::Upload => Some("FILE"),
    };
    line.extend(value.map(|value| format!("={}", argument.value_name.as_deref().unwrap_or(value))));
    line += &format!("  {}", argument.help);
    if !argument.choices.is_empty() {
        line += &format!(" [one of: {}]", argument.choices.join(", "));
    }
    line.extend(argument.default.iter().map(|default| format!(" [default: {default}]")));
    line.extend(argument.required.then_some(" [required]"));
    line.extend(argument.repeated.then_some(" [repeatable]"));
    line
}
