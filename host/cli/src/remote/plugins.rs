//! `plugin list` and `plugin why` through a server.
use super::{api_client::ApiClient, task::task_path};
use crate::{
    args::OutputFormat,
    ui::stdout_stderr::{eprint_line, print_line},
    verbs::plugin::why::print_call_report,
};
use quorate_engine::EngineError;
use quorate_views::{CallReport, PluginList};

pub(super) fn list(client: &ApiClient, output: OutputFormat) -> Result<u8, EngineError> {
    let list = client.get::<PluginList>("/plugins")?;
    print_line(&match output {
        OutputFormat::Json => list.json.to_string(),
        OutputFormat::Text if list.plugins.is_empty() => {
            "no plugins are installed on the server".into()
        }
        OutputFormat::Text => list.text(),
    });
    for plugin in &list.plugins {
        if let Some(why) = &plugin.unusable {
            eprint_line(&format!("warning: the server cannot use {}: {why}", plugin.name));
        }
    }
    Ok(0)
}

pub(super) fn why(client: &ApiClient, task: &str, output: OutputFormat) -> Result<u8, EngineError> {
    let report = client.get::<CallReport>(&task_path(task, "/calls"))?;
    match output {
        OutputFormat::Json => print_line(&report.json.to_string()),
        OutputFormat::Text => print_call_report(&report, output),
    }
    Ok(0)
}
