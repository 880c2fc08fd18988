//! `plugin why`: lists a job's actions, the capability of each, and who granted it.
use super::describe;
use crate::{
    args::{DisplayArgs, OutputFormat},
    terminal_client::{Passwords, open_components, open_session},
    ui::stdout_stderr::print_line,
};
use quorate_engine::EngineError;
use quorate_journal::{ActionUsage, GrantRecord, JobCommand, JobView, action_usage};
use quorate_ports::ComponentKind;
use quorate_spec::shell_quote;
use quorate_views::{counted, timestamp};
use serde_json::{Value, json};

/// The maximum number of nodes that are named. More are only counted.
const MAX_NAMED_NODES: usize = 3;

/// Prints the capabilities that a job used. Returns the exit code.
pub(crate) async fn why(job: &str, output: OutputFormat) -> Result<u8, EngineError> {
    let session = open_session(DisplayArgs::default(), Passwords::default())?;
    let job = session.store.find(job).await?;
    let view = session.view(&job).await?;
    let records = session.store.read(&job).await?;
    let all = action_usage(&records).map_err(|error| EngineError::unreadable(error).at(&job))?;
    let JobCommand { name, version, digest, .. } = &view.definition.command;
    let granted = view.grants.iter().find(|granted| granted.digest == *digest);
    if output == OutputFormat::Json {
        let actions: Vec<Value> = all.iter().map(|used| usage_json(&view, used)).collect();
        print_line(
            &json!({
                "format": 1,
                "job": job.0,
                "command": { "name": name, "version": version, "sha256": digest },
                "plugin": granted.map(|granted| granted_json(&view.definition.command, granted)),
                "actions": actions,
            })
            .to_string(),
        );
        return Ok(0);
    }
    print_line(&format!("job {job}: {name} {version}, SHA-256 {digest}"));
    print_line(&match granted {
        Some(GrantRecord { capabilities, installed_by, installed_at, .. }) => {
            format!(
                "plugin {name}, {}",
                describe::grant_text(installed_by, capabilities, *installed_at)
            )
        }
        None if open_components()?.is_bundled(name, ComponentKind::Command, digest) => {
            "built-in command: needs no grant".into()
        }
        None => "script: needs no grant".into(),
    });
    if all.is_empty() {
        print_line("nothing ran on any node");
    }
    all.iter().for_each(|used| print_line(&usage_line(&view, used)));
    Ok(0)
}

/// Renders the job's plugin, as it was when the job started, as JSON.
fn granted_json(command: &JobCommand, granted: &GrantRecord) -> Value {
    json!({
        "name": command.name,
        "own_name": granted.own_name,
        "kind": ComponentKind::Command.to_string(),
        "version": command.version,
        "source": granted.source,
        "sha256": granted.digest,
        "capabilities": granted.capabilities,
        "programs": granted.programs,
        "variables": granted.variables,
        "program_arguments": granted.program_arguments,
        "signer": granted.signer,
        "by": granted.installed_by,
        "at": timestamp(granted.installed_at),
    })
}

fn usage_line(view: &JobView, used: &ActionUsage) -> String {
    let words: Vec<String> = used.argv.iter().map(|word| shell_quote(word)).collect();
    let script = used.script.as_ref().map(|text| {
        let first = text.lines().find(|line| !line.trim().is_empty() && !line.starts_with("#!"));
        format!(
            "{} ({})",
            shell_quote(first.unwrap_or_default()),
            counted(text.lines().count(), "line")
        )
    });
    let what: Vec<String> = script.into_iter().chain(words).collect();
    let nodes = match used.nodes.len() {
        0..=MAX_NAMED_NODES => {
            let names: Vec<String> =
                used.nodes.iter().map(|node| view.key(*node).to_string()).collect();
            names.join(", ")
        }
        many => counted(many, "node"),
    };
    let times = match used.times == used.nodes.len() {
        true => String::new(),
        false => format!(", {} times", used.times),
    };
    format!("{:<9} {}  on {nodes}{times}", used.capability.unwrap_or("?"), what.join(" "))
}

fn usage_json(view: &JobView, used: &ActionUsage) -> Value {
    let nodes: Vec<String> = used.nodes.iter().map(|node| view.key(*node).to_string()).collect();
    json!({
        "capability": used.capability,
        "argv": used.argv,
        "script": used.script,
        "nodes": nodes,
        "times": used.times,
    })
}
