//! `cluster template`: the settings from which a server creates clusters.
use super::{
    api_client::{ApiClient, ApiError, encoded},
    cluster_edit::{edited, read_flags},
    received::Received,
    settings_text::{print_settings, print_table},
};
use crate::{
    args::{ClusterEditArgs, OutputFormat, TemplateEditArgs, TemplateVerb},
    invoked_name::with_invoked_name,
    ui::stdout_stderr::print_line,
};
use quorate_engine::{ClusterChange, EngineError};
use quorate_fleet::TemplateSpec;
use quorate_rest::{Page, Template};
use quorate_spec::ClusterSpec;
use serde_json::json;

pub(super) const NO_TEMPLATE: &str = "the server has no template that you may use";
pub(super) const HOW_TO_ADD: &str = "an admin adds one with `quorate cluster template add`";

pub(super) fn template_path(name: &str) -> String {
    format!("/templates/{}", encoded(name))
}

/// Refuses a server that cannot create or delete clusters.
pub(super) fn check_server(client: &ApiClient) -> Result<(), EngineError> {
    match client.get::<Page>("/templates?limit=1") {
        Err(failure) if failure.is_server_too_old() => {
            Err(EngineError::usage("the server is too old to create or delete clusters")
                .hint("upgrade it, or add --server none to work on this machine"))
        }
        answer => Ok(answer.map(drop)?),
    }
}

/// Returns a template and its ETag.
fn read(client: &ApiClient, name: &str) -> Result<(Received<Template>, String), ApiError> {
    let (template, etag) = client.get_with_etag(&template_path(name))?;
    Ok((template, etag.unwrap_or_default()))
}

/// Runs a subcommand of `cluster template`. Returns the exit code.
pub(super) fn template(client: &ApiClient, verb: TemplateVerb) -> Result<u8, EngineError> {
    check_server(client)?;
    match verb {
        TemplateVerb::Add(edit) => {
            save(client, TemplateSpec::default(), (edit, Vec::new()), ("if-none-match", "*"))?;
        }
        TemplateVerb::Set { unset, edit } => {
            let (old, etag) = read(client, &edit.name)?;
            let old = TemplateSpec {
                settings: old.settings.clone(),
                arguments: old.arguments.clone(),
                labels: old.labels.clone(),
                max_nodes: old.max_nodes,
                max_clusters: old.max_clusters,
            };
            save(client, old, (edit, unset), ("if-match", &etag))?;
        }
        TemplateVerb::List { output } => list(&client.list("/templates")?, output),
        TemplateVerb::Show { name, output: OutputFormat::Json } => {
            print_line(&read(client, &name)?.0.json.to_string());
        }
        TemplateVerb::Show { name, output: OutputFormat::Text } => {
            let own = read(client, &name)?.0;
            let (used, max, nodes) = (own.clusters, own.max_clusters, own.max_nodes);
            print_line(&format!("# {name}: {used} of {max} clusters, each of up to {nodes} nodes"));
            print_settings(&own.json["settings"], &own.json["arguments"], &own.json["labels"]);
        }
        TemplateVerb::Remove { name } => {
            let etag = read(client, &name)?.1;
            client.call("DELETE", &template_path(&name), &[("if-match", &etag)], None)?;
            print_line(&format!("removed template {name}"));
        }
    }
    Ok(0)
}

fn save(
    client: &ApiClient,
    old: TemplateSpec,
    (edit, unset): (TemplateEditArgs, Vec<String>),
    precondition: (&str, &str),
) -> Result<(), EngineError> {
    let TemplateEditArgs { name, max_nodes, max_clusters, arg, label, settings } = edit;
    let flags = ClusterEditArgs { name, no_check: true, arg, label, settings };
    let change = ClusterChange { unset, ..read_flags(client, &flags)? };
    let ClusterSpec { settings, arguments, labels } = edited(old.cluster_spec(), change)?;
    let (max_nodes, max_clusters) =
        (max_nodes.unwrap_or(old.max_nodes), max_clusters.unwrap_or(old.max_clusters));
    let spec = TemplateSpec { settings, arguments, labels, max_nodes, max_clusters };
    let saved: Received<Template> =
        client.put(&template_path(&flags.name), &[precondition], &spec).map_err(|failure| {
            let exists = failure.code.as_deref() == Some("already-exists");
            let hint = format!("to change it, run `quorate cluster template set {}`", flags.name);
            EngineError::from(failure).hints(exists.then_some(hint))
        })?;
    print_line(&format!("saved template {} on {}", saved.name, client.url()));
    Ok(())
}

fn list(templates: &[Received<Template>], output: OutputFormat) {
    let row = |own: &Received<Template>| {
        let labels = own.labels.iter().map(|(key, value)| format!("{key}={value}"));
        [
            own.name.clone(),
            own.json["settings"]["provider"].as_str().unwrap_or_default().into(),
            Vec::from_iter(labels).join(","),
            format!("{} of {}", own.clusters, own.max_clusters),
            own.max_nodes.to_string(),
        ]
    };
    match output {
        OutputFormat::Json => print_line(&json!({ "templates": templates }).to_string()),
        OutputFormat::Text if templates.is_empty() => {
            print_line(&with_invoked_name(&format!("{NO_TEMPLATE}; {HOW_TO_ADD}")));
        }
        OutputFormat::Text => {
            let heading = ["NAME", "PROVIDER", "LABELS", "CLUSTERS", "MAX NODES"];
            print_table(heading, templates.iter().map(row));
        }
    }
}
