//! The first stage of `rotate` and `enable`: checks a node's new certificate, and builds all later
//! versions of its stores beside the live ones. Cassandra polls its stores, so writing one would
//! already be the change.
use crate::{
    endpoint::{Endpoint, Kind, Level, PEM, has_plain_client_port},
    options::{Action, Options},
    prepared::Prepared,
    site::{Site, yaml_failure},
    tool::step,
};
use quorate_lifecycle::{Line, Release, ScriptReport, rollback::OLD_COPY_SUFFIX};
use quorate_sdk::{
    Failure, Files, Host, Node, NodeFactsExt, Outcome, Remedy, Results, Script, Upload,
    WriteOptions,
};
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// The beginning of the name of a job's private directory on a node.
const DIRECTORY_PREFIX: &str = ".quorate-tls-";

/// The settings whose values are names of the node.
const NAME_SETTINGS: [&str; 4] =
    ["listen_address", "broadcast_address", "rpc_address", "broadcast_rpc_address"];

/// The ids of a truststore must fit into a run's value.
const MAX_TRUSTED: usize = 300;

fn refusal(why: impl Into<String>) -> Failure {
    Failure::new("refused", why)
}

/// Prepares one node. A dry run removes its files again, and issues no certificate.
pub(crate) fn run<H: Host + Script + Files + Results>(
    site: &Site<H>,
    options: &Options,
    is_dry_run: bool,
) -> Result<Outcome, Failure> {
    let node = site.node;
    let endpoints = choose_endpoints(site, options)?;
    let mut prepared = check_present_state(site, options)?;
    prepared.working_directory.clone_from(&site.working_directory);
    if endpoints.is_empty() || is_dry_run && options.issue.is_some() {
        node.set_value(&prepared)?;
        return Ok(Outcome::done(match endpoints.is_empty() {
            true => "it has TLS already, and keeps its certificate",
            false => "its stores are usable; a dry run issues no certificate",
        }));
    }
    let directory = directory_prefix(&endpoints[0]).unwrap_or_default() + &node.context().job;
    let built = build_stores(site, options, &endpoints, &directory);
    if built.is_err() || is_dry_run {
        step(node, "removing the new keys", &["remove", &directory]).check()?;
    }
    let built = built?;
    let expires = built.certificate.as_ref().map(|it| it.expires.clone()).unwrap_or_default();
    prepared = match built.anchor {
        Some(_) => built,
        None => Prepared { anchor: prepared.anchor, trusted: prepared.trusted, ..built },
    };
    if prepared.trusted.len() > MAX_TRUSTED {
        prepared.trusted.retain(|id| Some(id) == prepared.anchor.as_ref());
    }
    node.set_value(&Prepared { working_directory: site.working_directory.clone(), ..prepared })?;
    Ok(Outcome::done(format!("the new certificate is valid until {expires}")))
}

/// Returns the path of a job's directory beside an endpoint's keystore, without the job's id.
fn directory_prefix(endpoint: &Endpoint) -> Option<String> {
    let (parent, _) = endpoint.keystore.as_ref()?.rsplit_once('/')?;
    Some(format!("{parent}/{DIRECTORY_PREFIX}"))
}

/// Returns the endpoints that get the new certificate.
fn choose_endpoints<H: Host>(site: &Site<H>, options: &Options) -> Result<Vec<Endpoint>, Failure> {
    let line = Release::of(site.node.facts())?.line();
    if line < Line(4, 0) {
        return Err(refusal(
            "Cassandra before 4.0 cannot reload certificates or accept both kinds of connection",
        ));
    }
    if options.action == Action::Rotate {
        return endpoints_to_rotate(site, options);
    }
    if options.format == PEM && line < Line(4, 1) {
        return Err(refusal("Cassandra reads PEM from 4.1; use --format pkcs12"));
    }
    let is_missing = |it: &&Endpoint| it.level == Level::Off && options.covers(it.kind);
    let mut endpoints = Vec::new();
    for endpoint in site.endpoints.iter().filter(is_missing) {
        let section = endpoint.kind.section();
        if !options.has_certificates() {
            return Err(refusal(
                "client TLS is off; give the nodes' certificates with --cert or --issue",
            ));
        }
        if endpoint.kind == Kind::Outbound || endpoint.keystore.is_none() {
            return Err(refusal(format!(
                "{section} has an outbound_keystore or its own source of keys; remove that first"
            )));
        }
        if endpoint.kind == Kind::Client && endpoint.requires_client_auth {
            return Err(refusal(format!(
                "{section} has require_client_auth, and quorate does not know the clients' CA; turn that on afterwards"
            )));
        }
        endpoints.push(endpoint.with_new_stores(&site.paths.conf_dir, &options.format));
    }
    if (options.requires_clients || endpoints.iter().any(|it| it.kind == Kind::Client))
        && has_plain_client_port(&site.yaml).map_err(|why| yaml_failure(&site.paths, why))?
    {
        return Err(refusal(
            "with native_transport_port_ssl, the usual port stays without TLS; remove that setting first",
        ));
    }
    Ok(endpoints)
}

fn endpoints_to_rotate<H>(site: &Site<H>, options: &Options) -> Result<Vec<Endpoint>, Failure> {
    let (mut chosen, all) = (site.active(|kind| options.covers(kind)), site.active(|_| true));
    if chosen.is_empty() {
        return Err(refusal("TLS is off on this node; use `quorate tls enable`"));
    }
    for endpoint in &mut chosen {
        let kind = endpoint.kind.name();
        if endpoint.kind == Kind::Outbound {
            return Err(refusal(
                "the node has a second certificate in outbound_keystore, which this command cannot replace",
            ));
        }
        if endpoint.keystore.is_none() {
            return Err(refusal(format!(
                "the {kind} key is not in a file, but comes from ssl_context_factory"
            )));
        }
        if all
            .iter()
            .any(|other| !options.covers(other.kind) && other.keystore == endpoint.keystore)
        {
            return Err(refusal("internode and client TLS share one keystore; leave out --for"));
        }
        let is_internode = endpoint.kind == Kind::Internode;
        if is_internode
            && endpoint.format == PEM
            && endpoint.keystore.as_ref() == Some(&endpoint.truststore)
        {
            return Err(refusal("one PEM file is both keystore and truststore; split it first"));
        }
        // The clients' certificates may be from the old CA, or from a third one.
        let admits_clients = |other: &Endpoint| {
            other.kind == Kind::Client
                && other.requires_client_auth
                && other.truststore == endpoint.truststore
        };
        endpoint.drops_old_ca = is_internode && !all.iter().any(admits_clients);
    }
    Ok(chosen)
}

/// Refuses a node whose process and files disagree. Returns the trust that it has now.
fn check_present_state<H: Host + Script + Files>(
    site: &Site<H>,
    options: &Options,
) -> Result<Prepared, Failure> {
    let node = site.node;
    if !node.facts().is_up() {
        return Err(refusal("the node is down, so no handshake could verify it; start it first"));
    }
    // A rotation must also work on stores that no longer do, as with an expired certificate.
    if options.action == Action::Rotate {
        return Ok(Prepared::default());
    }
    let leftover = format!("{}{OLD_COPY_SUFFIX}", site.yaml_file.path);
    if node.host().stat(&leftover)?.is_some() {
        return Err(refusal(format!(
            "another job has not finished its change; finish it, or remove {leftover}"
        )));
    }
    if !site.yaml_file.replaceable {
        return Err(refusal(format!("cannot change {} (try --sudo)", site.yaml_file.path)));
    }
    let active = site.active(|kind| options.covers(kind) && kind != Kind::Outbound);
    let inspections = site.verify(&active, &[]).map_err(|failure| {
        failure.because("cassandra.yaml has TLS, but it does not work; restart the node, or use `quorate tls rotate`")
    })?;
    let internode = active.iter().zip(inspections).find(|(it, _)| it.kind == Kind::Internode);
    let Some((_, inspection)) = internode else { return Ok(Prepared::default()) };
    let certificate = inspection.stored;
    let anchor = inspection.anchor.or(certificate.clone()).map(|it| it.id);
    Ok(Prepared { certificate, anchor, trusted: inspection.trusted, ..Prepared::default() })
}

fn build_stores<H: Host + Script + Files>(
    site: &Site<H>,
    options: &Options,
    endpoints: &[Endpoint],
    directory: &str,
) -> Result<Prepared, Failure> {
    let node = site.node;
    let opened = step(node, "creating a private directory", &["open", directory]).check()?;
    let names = node_names(site, &ScriptReport(opened.stdout.text()?));
    let request = json!({
        "endpoints": endpoints,
        "directory": directory,
        "inputs": fetch_inputs(node, options, &names, directory)?,
        "ca": options.ca.as_deref().unwrap_or_default(),
        "names": names,
        "ignore_names": options.ignores_names,
    });
    let built = site.run_tool(
        ("prepare", "checking the certificate"),
        request,
        options.password.as_deref(),
    );
    // A job reads its files once, so only a command can give another certificate in a retry.
    let remedy = if options.issue.is_some() { Remedy::Retry } else { Remedy::CorrectArgument };
    let built: Prepared = built.map_err(|failure| match failure.code == "certificate" {
        true => failure.with_remedy(remedy),
        false => failure,
    })?;
    if options.action == Action::Enable {
        let commit_log = site.paths.directories(node)?.commitlog;
        let mut words = vec!["hand-over", &commit_log];
        words.extend(built.files.iter().map(|file| file.staged.as_str()));
        step(node, "setting the stores' owner", &words).check()?;
    }
    for path in built.files.iter().map(|file| &file.path) {
        if node.host().stat(path)?.is_some_and(|file| !file.replaceable) {
            return Err(refusal(format!("cannot change {path} (try --sudo)")));
        }
    }
    Ok(built)
}

/// Returns the addresses and names by which the node is known.
fn node_names<H: Host>(site: &Site<H>, machine: &ScriptReport) -> Vec<String> {
    let facts = site.node.facts();
    let settings = NAME_SETTINGS.iter().filter_map(|key| site.yaml.scalar(key).ok().flatten());
    let all =
        [&*facts.address, &facts.key].into_iter().chain(settings).chain(machine.values("name"));
    let mut names = Vec::from_iter(all.map(str::to_lowercase));
    // Every machine has these.
    names.retain(|name| !["", "0.0.0.0", "::", "localhost"].contains(&name.as_str()));
    names.sort();
    names.dedup();
    names
}

/// Returns `true` if a file is named after the node, as `NAME.pem`, `NAME.key` or `NAME-key.pem`.
fn is_for_node(file: &Upload, names: &[&str]) -> bool {
    let name = file.name.to_lowercase();
    let Some((stem, extension)) = name.rsplit_once('.') else { return false };
    let stems = [Some(stem), stem.strip_suffix("-key"), stem.strip_suffix(".key")];
    // Tools leave a request and its settings beside the certificate.
    !["csr", "cnf", "ext", "json", "srl"].contains(&extension)
        && stems.into_iter().flatten().any(|stem| names.contains(&stem))
}

/// Brings the node's key and certificate into the directory. Returns the Java program's inputs.
fn fetch_inputs<H: Host + Script + Files>(
    node: &Node<H>,
    options: &Options,
    names: &[String],
    directory: &str,
) -> Result<Vec<Value>, Failure> {
    let path = |index: usize| format!("{directory}/input-{index}");
    if let Some(command) = &options.issue {
        let call = step(node, "the command of --issue", &["issue", &path(0)]);
        call.env("ISSUE", command).env("NODE_ADDRESS", &node.facts().address).check()?;
        return Ok(vec![json!({ "path": path(0), "name": "the output of --issue" })]);
    }
    let mut names = Vec::from_iter(names.iter().map(String::as_str));
    names.extend(node.facts().host_id.as_deref());
    let mut inputs = Vec::new();
    for file in options.files.iter().filter(|file| is_for_node(file, &names)) {
        let path = path(inputs.len());
        node.host().put(&file.sha256, &path, &WriteOptions::default())?;
        inputs.push(json!({ "path": path, "name": file.name }));
    }
    if inputs.is_empty() {
        let why = format!(
            "--cert has no file for this node; expected NAME.pem, NAME.p12 or NAME.jks, where NAME is one of {}",
            names.join(", ")
        );
        return Err(refusal(why).with_remedy(Remedy::CorrectArgument));
    }
    Ok(inputs)
}

/// Removes the directories of this job and of failed ones. They hold the old and new keys.
pub(crate) fn finish<H: Host + Script>(site: &Site<H>) -> Result<Outcome, Failure> {
    let prefixes = BTreeSet::from_iter(site.active(|_| true).iter().filter_map(directory_prefix));
    for prefix in &prefixes {
        step(site.node, "removing the copies of the keys", &["remove-all", prefix]).check()?;
    }
    Ok(Outcome::done("no copy of a key is left"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_belongs_only_to_the_node_of_its_whole_name() {
        let belongs = |name: &str| {
            let file = Upload { name: name.into(), sha256: String::new(), size: 1, rest: None };
            is_for_node(&file, &["10.0.0.1", "db1.example.com"])
        };
        for name in ["10.0.0.1.p12", "10.0.0.1-key.pem", "10.0.0.1.key.pem", "DB1.example.com.CRT"]
        {
            assert!(belongs(name), "{name}");
        }
        for name in
            ["10.0.0.10.pem", "10.0.0.1.csr", "10.0.0.1", "ca.key", "db1.example.com.old.pem"]
        {
            assert!(!belongs(name), "{name}");
        }
    }
}
