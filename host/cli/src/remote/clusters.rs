//! `cluster` on a server.
use super::{
    api_client::{ApiClient, ApiError, encoded},
    cluster_edit::{edited, read_flags},
    listing::{cell, joined, print_text, time_cell},
    received::Received,
    settings_text::{print_settings, print_table},
    templates,
};
use crate::{
    args::{ClusterEditArgs, ClusterVerb, OutputFormat},
    invoked_name::with_invoked_name,
    ui::stdout_stderr::print_line,
    verbs::cluster::report_protection,
};
use quorate_engine::{ClusterChange, EngineError};
use quorate_fleet::{DEFAULT_POOL, Duty};
use quorate_rest::{Cluster, Health, NewWaiver, NodeHealth, Suspension, Waiver};
use quorate_spec::{ClusterSpec, PROTECT_SETTING, check_cluster_name};
use quorate_views::counted;
use serde_json::json;

const PROTECTION_SCOPE: &str = "this applies to everyone who works through this server";

fn path(name: &str) -> String {
    format!("/clusters/{}", encoded(name))
}

/// Returns a cluster and its ETag.
fn read(client: &ApiClient, name: &str) -> Result<(Received<Cluster>, String), ApiError> {
    let (cluster, etag) = client.get_with_etag(&path(name))?;
    Ok((cluster, etag.unwrap_or_default()))
}

/// Runs a subcommand of `cluster`. Returns the exit code.
pub(super) fn cluster(client: &ApiClient, verb: ClusterVerb) -> Result<u8, EngineError> {
    match verb {
        ClusterVerb::Add { team: true, .. } | ClusterVerb::Remove { team: true, .. } => {
            return Err(EngineError::usage("--team cannot be used with a server")
                .hint("remove the flag: all users of a server share its clusters"));
        }
        ClusterVerb::Add { replace, edit, .. } => add(client, &edit, replace)?,
        ClusterVerb::Set { unset, accept_new_ring, edit } => {
            let (old, etag) = read(client, &edit.name)?;
            let parts = ["settings", "arguments", "labels"].map(|key| (key, old.json[key].clone()));
            let old = serde_json::from_value(parts.into_iter().collect()).map_err(|error| {
                EngineError::unreadable(format!("cannot read cluster {}: {error}", edit.name))
            })?;
            let change = ClusterChange { unset: unset.clone(), ..read_flags(client, &edit)? };
            let spec = edited(old, change)?;
            save(client, &edit, &spec, ("if-match", &etag), accept_new_ring)?;
            report_protection(&edit, &unset, PROTECTION_SCOPE);
        }
        ClusterVerb::Template { verb } => return templates::template(client, verb),
        ClusterVerb::Waive { name, kind, reason, .. } => waive(client, &name, kind.into(), reason)?,
        ClusterVerb::List { output } => list(&client.list("/clusters")?, output),
        ClusterVerb::Show { name, output } => {
            let mut cluster = read(client, &name)?.0;
            let probes: Received<Health> = client.get(&format!("{}/health", path(&name)))?;
            match output {
                OutputFormat::Json => {
                    cluster.json["probes"] = probes.json;
                    print_line(&cluster.json.to_string());
                }
                OutputFormat::Text => show(&cluster, &probes),
            }
        }
        ClusterVerb::Remove { name, .. } => {
            client.call("DELETE", &path(&name), &[("if-match", &read(client, &name)?.1)], None)?;
            print_line(&format!("removed {name} from the server; the nodes were not touched"));
        }
    }
    Ok(0)
}

/// Waives a warning. Without a reason, ends the waiver.
fn waive(
    client: &ApiClient,
    name: &str,
    duty: Duty,
    reason: Option<String>,
) -> Result<(), EngineError> {
    let path = format!("{}/waivers/{duty}", path(name));
    let Some(reason) = reason else {
        client.call("DELETE", &path, &[], None)?;
        print_text(&format!("the warning that {name} has no {duty} is no longer waived"));
        return Ok(());
    };
    client.call("PUT", &path, &[], Some(&json!(NewWaiver { reason })))?;
    print_text(&format!("waived the warning that {name} has no {duty}"));
    print_text(&format!("to undo that, run `quorate cluster waive {name} {duty} --end`"));
    Ok(())
}

fn add(client: &ApiClient, edit: &ClusterEditArgs, replace: bool) -> Result<(), EngineError> {
    let name = &edit.name;
    check_cluster_name(name)
        .map_err(|why| EngineError::usage(format!("invalid cluster name: {why}")))?;
    let spec = edited(ClusterSpec::default(), read_flags(client, edit)?)?;
    match read(client, name) {
        Ok((_, etag)) if replace => save(client, edit, &spec, ("if-match", &etag), true)?,
        Ok(_) => {
            return Err(EngineError::usage(format!("a cluster named {name} already exists"))
                .hint(format!("change it with `quorate cluster set {name}`, or add --replace")));
        }
        Err(failure) if failure.code.as_deref() == Some("unknown-cluster") => {
            save(client, edit, &spec, ("if-none-match", "*"), false)?;
        }
        Err(failure) => return Err(failure.into()),
    }
    report_protection(edit, &[], PROTECTION_SCOPE);
    print_line(&with_invoked_name(&format!("next: quorate doctor -c {name}")));
    Ok(())
}

fn save(
    client: &ApiClient,
    edit: &ClusterEditArgs,
    spec: &ClusterSpec,
    precondition: (&str, &str),
    is_new_ring: bool,
) -> Result<(), EngineError> {
    let path =
        format!("{}?check={}&accept_new_ring={is_new_ring}", path(&edit.name), !edit.no_check);
    let saved: Received<Cluster> = client.put(&path, &[precondition], spec)?;
    if !edit.no_check && saved.state_task.is_none() && !saved.nodes.is_empty() {
        print_line(&format!("connected to {}", ring_text(&saved)));
    }
    print_line(&format!("saved cluster {} on {}", edit.name, client.url()));
    if let Some(names) = joined(&saved.ended_schedules) {
        print_line(&format!("these schedules end with the label: {names}"));
    }
    Ok(())
}

fn ring_text(cluster: &Cluster) -> String {
    if let Some(task) = &cluster.state_task {
        return format!("{} (task {task})", cluster.state);
    }
    let nodes = counted(cluster.nodes.len(), "node");
    let name = cluster.cluster_name.as_ref();
    name.map_or("not connected yet".into(), |name| format!("\"{name}\" ({nodes})"))
}

fn suspension_text(cluster: &Cluster) -> Option<String> {
    let Suspension { until, by, reason, .. } = cluster.suspension.as_ref()?;
    Some(format!("until {} UTC by {by}: {reason}", time_cell(until)))
}

/// Returns the worst state of a cluster's nodes, with its warnings.
fn health_text(cluster: &Cluster) -> String {
    let missing =
        Vec::from_iter(cluster.warnings.iter().map(|own| format!("no {}", cell(&own.kind))));
    match missing.is_empty() {
        true => cell(&cluster.health),
        false => format!("{} ({} on record)", cell(&cluster.health), missing.join(" and ")),
    }
}

fn list(clusters: &[Received<Cluster>], output: OutputFormat) {
    let row = |cluster: &Received<Cluster>| {
        let labels = cluster.labels.iter().flatten().map(|(key, value)| format!("{key}={value}"));
        let is_protected = cluster.settings[PROTECT_SETTING] == true;
        [
            cluster.name.clone(),
            ring_text(cluster) + if is_protected { ", protected" } else { "" },
            labels.collect::<Vec<_>>().join(","),
            health_text(cluster),
            suspension_text(cluster).unwrap_or_default(),
        ]
    };
    match output {
        OutputFormat::Json => print_line(&json!({ "clusters": clusters }).to_string()),
        OutputFormat::Text if clusters.is_empty() => print_line(&with_invoked_name(
            "the server has no clusters; add one with `quorate cluster add NAME --seed-host HOST`",
        )),
        OutputFormat::Text
            if clusters.iter().any(|cluster| cluster.settings["pool"].is_string()) =>
        {
            let with_pool = |cluster: &Received<Cluster>| {
                let [name, ring, labels, health, suspension] = row(cluster);
                let pool = cluster.settings["pool"].as_str().unwrap_or(DEFAULT_POOL);
                [name, ring, pool.into(), labels, health, suspension]
            };
            let heading = ["NAME", "CLUSTER", "POOL", "LABELS", "HEALTH", "SUSPENDED"];
            print_table(heading, clusters.iter().map(with_pool));
        }
        OutputFormat::Text => {
            print_table(
                ["NAME", "CLUSTER", "LABELS", "HEALTH", "SUSPENDED"],
                clusters.iter().map(row),
            );
        }
    }
}

/// Prints the settings as a cluster file has them, and then the nodes.
fn show(cluster: &Cluster, probes: &Health) {
    print_line(&format!("# {}: {}", cluster.name, ring_text(cluster)));
    suspension_text(cluster).iter().for_each(|text| print_line(&format!("# suspended {text}")));
    for Waiver { kind, reason, by } in &cluster.waivers {
        print_line(&format!("# needs no {}, says {}: {}", cell(kind), cell(by), cell(reason)));
    }
    print_settings(&cluster.settings, &cluster.arguments, &json!(cluster.labels));
    let row = |node: &NodeHealth| {
        let NodeHealth { address, data_center, rack, state, since, problem, .. } = node;
        let problem = problem.clone().unwrap_or_default();
        [cell(address), cell(data_center), cell(rack), cell(state), time_cell(since), problem]
    };
    if !probes.nodes.is_empty() {
        print_line("");
        print_table(
            ["NODE", "DC", "RACK", "STATE", "SINCE (UTC)", "PROBLEM"],
            probes.nodes.iter().map(row),
        );
    }
    cluster.warnings.iter().for_each(|own| print_text(&format!("warning: {}", cell(&own.text))));
    if let Some(problem) = &probes.problem {
        print_line(&format!("warning: the server cannot read the ring: {problem}"));
    }
    if probes.blind {
        print_line("warning: the server cannot reach most clusters; check its own network");
    }
}
