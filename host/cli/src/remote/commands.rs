//! Reads the commands that a server has.
use super::api_client::ApiClient;
use crate::{
    command_catalog::{CommandCatalog, LATER_VERBS, LOCAL_LATER_VERB, is_verb_name},
    invoked_name::note_server_commands,
    ui::stdout_stderr::escape_controls,
};
use quorate_contract::Manifest;
use quorate_engine::EngineError;
use quorate_rest::Commands;
use serde_json::Value;

/// Returns the server's commands, except those that have the name of a verb.
pub(crate) fn fetch_commands(client: &ApiClient) -> Result<CommandCatalog, EngineError> {
    let mut commands = client.get::<Commands>("/commands")?.into_object().commands;
    escape_texts(&mut commands);
    let mut manifests: Vec<Manifest> = serde_json::from_value(commands).map_err(|error| {
        EngineError::unreadable(format!("cannot read the server's commands: {error}"))
            .hint("use the same version of quorate as the server")
    })?;
    let is_verb = |name: &str| is_verb_name(name) || LATER_VERBS.contains(&name);
    manifests.retain(|it| !is_verb(&it.name) || it.name == LOCAL_LATER_VERB);
    let remote = manifests.iter().filter(|manifest| manifest.cluster_change.is_none());
    note_server_commands(remote.map(|manifest| manifest.name.clone()));
    Ok(CommandCatalog { manifests, unusable: Vec::new() })
}

/// Escapes control characters, because help is printed as it is.
fn escape_texts(value: &mut Value) {
    match value {
        Value::String(text) => *text = escape_controls(text).into_owned(),
        Value::Array(items) => items.iter_mut().for_each(escape_texts),
        Value::Object(members) => members.values_mut().for_each(escape_texts),
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}
