//! `plugin why`: what a job had its nodes do, by which capability, and who granted that.
use super::shown;
use crate::{
    args::{Output, ShowArgs},
    printing::say,
    terminal::{Passwords, components, session},
};
use quorate_engine::Error;
use quorate_journal::{Command, Granted, JobView, Used, used};
use quorate_ports::ComponentKind;
use quorate_spec::quoted;
use quorate_views::{counted, timestamp};
use serde_json::{Value, json};

/// Nodes that are named one by one; of more, how many they are.
const NAMED: usize = 3;

/// Shows what a job used. Gives the exit code.
pub(crate) fn why(job: &str, output: Output) -> Result<u8, Error> {
    let session = session(ShowArgs::default(), Passwords::default())?;
    let job = session.store.find(job)?;
    let view = session.view(&job)?;
    let records = session.store.read(&job)?;
    let all = used(&records).map_err(|error| Error::unreadable(error).at(&job))?;
    let Command { name, version, digest, .. } = &view.created.command;
    let granted = view.granted.iter().find(|granted| granted.digest == *digest);
    if output == Output::Json {
        let actions: Vec<Value> = all.iter().map(|used| used_json(&view, used)).collect();
        say(&json!({
            "format": 1,
            "job": job.0,
            "command": { "name": name, "version": version, "sha256": digest },
            "plugin": granted.map(|granted| granted_json(&view.created.command, granted)),
            "actions": actions,
        })
        .to_string());
        return Ok(0);
    }
    say(&format!("job {job}: {name} {version}, SHA-256 {digest}"));
    say(&match granted {
        Some(Granted { capabilities, by, at, .. }) => {
            format!("the plugin {name}: {}", shown::granted(by, capabilities, *at))
        }
        None if components()?.came_with_quorate(name, ComponentKind::Command, digest) => {
            "it comes with quorate, and needs no grant".into()
        }
        None => "it was made of a script, and nobody had to grant it anything".into(),
    });
    if all.is_empty() {
        say("nothing ran on any node");
    }
    all.iter().for_each(|used| say(&line(&view, used)));
    Ok(0)
}

/// What the job's plugin was when the job began, for programs.
fn granted_json(command: &Command, granted: &Granted) -> Value {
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
        "by": granted.by,
        "at": timestamp(granted.at),
    })
}

fn line(view: &JobView, used: &Used) -> String {
    let words: Vec<String> = used.argv.iter().map(|word| quoted(word)).collect();
    let script = used.script.as_ref().map(|text| {
        let first = text.lines().find(|line| !line.trim().is_empty() && !line.starts_with("#!"));
        format!(
            "{} of {}",
            quoted(first.unwrap_or_default()),
            counted(text.lines().count(), "line")
        )
    });
    let what: Vec<String> = script.into_iter().chain(words).collect();
    let nodes = match used.nodes.len() {
        0..=NAMED => {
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

fn used_json(view: &JobView, used: &Used) -> Value {
    let nodes: Vec<String> = used.nodes.iter().map(|node| view.key(*node).to_string()).collect();
    json!({
        "capability": used.capability,
        "argv": used.argv,
        "script": used.script,
        "nodes": nodes,
        "times": used.times,
    })
}
