//! `cluster`: adds, lists, shows, changes and removes named clusters.
use crate::{
    args::{ClusterArgs, ClusterEditArgs, ClusterVerb, OutputFormat},
    command_catalog::load_commands,
    error_output,
    terminal_client::{Passwords, SurveyClient, home},
    ui::stdout_stderr::{eprint_line, print_line},
};
use quorate_contract::{ArgumentKind, Manifest};
use quorate_engine::{
    Caller, ClusterChange, ClusterManager, ClusterScope, EngineError, SavedCluster,
};
use quorate_spec::{ClusterSpec, PROTECT_SETTING, SettingValue};
use quorate_views::{counted, table};
use serde_json::{Value, json};

/// Runs a subcommand of `cluster`. Returns the exit code.
pub(crate) async fn cluster(args: ClusterArgs) -> Result<u8, EngineError> {
    let manager = ClusterManager::new(&home()?);
    let caller = Caller::new(SurveyClient::new(Passwords::default()));
    let scope = |team: bool| if team { ClusterScope::Team } else { ClusterScope::User };
    match args.verb {
        ClusterVerb::Add { team, replace, edit } => {
            let saved = manager
                .add(&caller, &edit.name, scope(team), replace, local_change(&edit)?)
                .await?;
            report_saved(&saved, &edit, &[]);
            print_line(&format!("next: quorate doctor -c {}", saved.name));
        }
        ClusterVerb::Set { unset, accept_new_ring, edit } => {
            let change =
                ClusterChange { unset: unset.clone(), accept_new_ring, ..local_change(&edit)? };
            report_saved(&manager.set(&caller, &edit.name, change).await?, &edit, &unset);
        }
        ClusterVerb::Template { .. } => return Err(templates_need_server()),
        ClusterVerb::Waive { .. } => {
            return Err(EngineError::usage("only a server warns of a missing backup or repair")
                .hint("add --server URL"));
        }
        ClusterVerb::List { output } => return list(&manager, output),
        ClusterVerb::Show { name, output } => show(&manager.get(&name)?, output),
        ClusterVerb::Remove { name, team } => {
            let path = manager.remove(&name, scope(team))?;
            print_line(&format!("removed {}; the nodes were not touched", path.display()));
        }
    }
    Ok(0)
}

pub(crate) fn templates_need_server() -> EngineError {
    EngineError::usage("only a server has templates")
        .hint("add --server URL; without a server, describe a new cluster with --file")
}

fn local_change(edit: &ClusterEditArgs) -> Result<ClusterChange, EngineError> {
    let settings = edit.settings.with_absolute_paths().map_err(EngineError::usage)?;
    let mut change = change(edit, load_commands(&[])?.manifests)?;
    change.values.settings = settings;
    Ok(change)
}

/// Converts the flags of `add` or `set`. Paths stay as they were typed.
pub(crate) fn change(
    edit: &ClusterEditArgs,
    commands: Vec<Manifest>,
) -> Result<ClusterChange, EngineError> {
    let mut values = ClusterSpec { settings: edit.settings.0.clone(), ..ClusterSpec::default() };
    for label in &edit.label {
        let pair = label.split_once('=').filter(|(key, _)| !key.is_empty());
        let (key, value) = pair.ok_or_else(|| EngineError::usage("--label: expected KEY=VALUE"))?;
        values.labels.insert(key.into(), value.into());
    }
    for text in &edit.arg {
        let (key, text) = text.split_once('=').unwrap_or((text, "true"));
        let (command, name) = key.split_once('.').ok_or_else(|| {
            EngineError::usage("--arg: expected COMMAND.NAME=VALUE")
                .hint("for example: --arg repair.intensity=0.5")
        })?;
        let mut known =
            commands.iter().filter(|it| it.name == command).flat_map(|it| &it.arguments);
        let name = known.find(|own| own.is_spelled(name)).map_or(name, |own| own.name.as_str());
        let saved = values.arguments.entry(command.into()).or_default();
        let value = match (saved.remove(name), text.parse()) {
            (_, Ok(is_on)) if is_flag(&commands, command, name) => SettingValue::Switch(is_on),
            (Some(earlier), _) => SettingValue::List([earlier.texts(), vec![text.into()]].concat()),
            (None, _) => SettingValue::Text(text.into()),
        };
        saved.insert(name.into(), value);
    }
    Ok(ClusterChange { values, skip_check: edit.no_check, commands, ..ClusterChange::default() })
}

fn is_flag(commands: &[Manifest], command: &str, name: &str) -> bool {
    let mut arguments =
        commands.iter().filter(|it| it.name == command).flat_map(|it| &it.arguments);
    arguments.any(|argument| argument.name == name && argument.kind == ArgumentKind::Flag)
}

/// Says so if a saved change has set or removed the protection. `scope` says whom it applies to.
pub(crate) fn report_protection(edit: &ClusterEditArgs, unset: &[String], scope: &str) {
    let name = &edit.name;
    if edit.settings.0.get(PROTECT_SETTING) == Some(&SettingValue::Switch(true)) {
        print_line(&format!(
            "{name} is now protected: a job that can stop nodes or cannot be undone asks first, or \
             needs --confirm {name}"
        ));
        print_line(scope);
    } else if unset.iter().any(|key| key == PROTECT_SETTING) {
        print_line(&format!("{name} is no longer protected"));
        print_line(scope);
    }
}

fn report_saved(saved: &SavedCluster, edit: &ClusterEditArgs, unset: &[String]) {
    if !edit.no_check && saved.ring.is_some() {
        print_line(&format!("connected to {}", ring_text(saved)));
    }
    print_line(&format!("saved cluster {} in {}", saved.name, saved.path.display()));
    let scope = "this applies only to those who use this file; on a server (--server URL), it \
                 applies to the whole team";
    report_protection(edit, unset, scope);
}

fn ring_text(cluster: &SavedCluster) -> String {
    match &cluster.ring {
        Some(ring) => format!("\"{}\" ({})", ring.cluster_name, counted(ring.nodes.len(), "node")),
        None => "not connected yet".into(),
    }
}

fn to_json(cluster: &SavedCluster) -> Value {
    let nodes = cluster.ring.iter().flat_map(|ring| &ring.nodes);
    let nodes = nodes.map(|node| json!({"host_id": node.host_id, "address": node.address}));
    json!({
        "name": cluster.name,
        "file": cluster.path.to_string_lossy(),
        "settings": cluster.spec.settings,
        "arguments": cluster.spec.arguments,
        "labels": cluster.spec.labels,
        "cluster_name": cluster.ring.as_ref().map(|ring| &ring.cluster_name),
        "nodes": nodes.collect::<Vec<_>>(),
    })
}

fn show(cluster: &SavedCluster, output: OutputFormat) {
    match output {
        OutputFormat::Json => print_line(&to_json(cluster).to_string()),
        OutputFormat::Text => {
            print_line(&format!("# {}: {}", cluster.path.display(), ring_text(cluster)));
            cluster.text.lines().for_each(print_line);
        }
    }
}

/// Lists the readable clusters, and reports the others. Returns the exit code.
fn list(manager: &ClusterManager, output: OutputFormat) -> Result<u8, EngineError> {
    let (mut clusters, mut code) = (Vec::new(), 0);
    for name in manager.names()? {
        match manager.get(&name) {
            Ok(cluster) => clusters.push(cluster),
            Err(error) => {
                eprint_line(&error_output::text(&error));
                code = error_output::exit_status(&error) as u8;
            }
        }
    }
    let row = |cluster: &SavedCluster| {
        let labels = cluster.spec.labels.iter().map(|(key, value)| format!("{key}={value}"));
        let (labels, path) = (labels.collect::<Vec<_>>().join(","), cluster.path.display());
        let mark = if cluster.spec.is_protected() { ", protected" } else { "" };
        [cluster.name.clone(), ring_text(cluster) + mark, labels, path.to_string()]
    };
    match output {
        OutputFormat::Json => {
            let clusters: Vec<Value> = clusters.iter().map(to_json).collect();
            print_line(&json!({ "clusters": clusters }).to_string());
        }
        OutputFormat::Text if clusters.is_empty() && code == 0 => {
            print_line(
                "no saved clusters; add one with `quorate cluster add NAME --seed-host HOST`",
            );
        }
        OutputFormat::Text => {
            let heading = ["NAME", "CLUSTER", "LABELS", "FILE"].map(str::to_owned);
            let rows: Vec<_> = [heading].into_iter().chain(clusters.iter().map(row)).collect();
            print_line(table(&rows).trim_end());
        }
    }
    Ok(code)
}
