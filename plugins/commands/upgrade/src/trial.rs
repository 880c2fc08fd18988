//! The trial of the new release's start-up, on a copy of the configuration, while the node serves.
use crate::{
    findings::StartupFinding,
    java::{self, JavaFacts},
    matrix,
    options::UpgradeOptions,
    permissions::UpgradeHost,
    record::{self, UpgradeRecord},
    yaml,
};
use quorate_lifecycle::{
    ScriptReport,
    start_obstacles::{NodeIdentity, ObstacleKind, StartFacts},
};
use quorate_sdk::{Failure, Node};

const SCRIPT: &str = concat!(
    include_str!("../../../lib/install/src/strict.sh"),
    "isolated_text() {\ncat <<'END_OF_TEXT'\n",
    include_str!("isolated.sh"),
    "END_OF_TEXT\n}\nlaunch_text() {\ncat <<'END_OF_TEXT'\n",
    include_str!("../../../lib/lifecycle/src/daemon.sh"),
    include_str!("../../../lib/lifecycle/src/start_obstacles/start_facts.sh"),
    include_str!("launch.sh"),
    "END_OF_TEXT\n}\n",
    include_str!("trial.sh"),
);
/// A config script may wait for a network that the trial doesn't give it.
const LIMIT_MS: u64 = 300_000;

/// Checks the node's yaml as it is. That is the new release's yaml unless a script converts it.
pub(crate) fn unconverted_yaml(
    node: &Node<impl UpgradeHost>,
    options: &UpgradeOptions,
    record: &UpgradeRecord,
    facts: &StartFacts,
) -> Result<Vec<StartupFinding>, Failure> {
    let live = yaml::read(node, record, &record.paths.yaml)?;
    let is_final =
        options.installer.config_script.is_none() && !options.installer.may_change_configuration();
    let found = yaml::findings(node, record, facts, (&live, &live))?;
    Ok(found.into_iter().map(|finding| finding.certain_if(is_final)).collect())
}

/// Runs the config script on a copy, and tries what the new release's start script would do.
/// Without a config script, the yaml is left to [`unconverted_yaml`].
pub(crate) fn run(
    node: &Node<impl UpgradeHost>,
    options: &UpgradeOptions,
    record: &UpgradeRecord,
    java: &JavaFacts,
    identity: NodeIdentity,
) -> Result<Vec<StartupFinding>, Failure> {
    let (installer, mut found) = (&options.installer, Vec::new());
    let report = match launch(node, options, record, java) {
        Ok(report) => {
            found.extend(launch_findings(options, record, java, &report)?);
            report
        }
        Err(failure) if ["exit", "timed-out"].contains(&&*failure.code) => {
            node.warn(&format!("cannot test the startup of {}: {failure}", record.to));
            ScriptReport(String::new())
        }
        Err(failure) => return Err(failure),
    };
    // The script prints the options of both releases, and the new one reads only its own.
    let as_upgraded = NodeIdentity { release: Some(record.to.clone()), ..identity.clone() };
    let facts = StartFacts { identity, ..StartFacts::from_report(&report.0, None, as_upgraded) };
    let mut from_script = Vec::new();
    match report.last_value("yaml") {
        Some(path) => {
            let (findings, changes) = converted_yaml(node, record, &facts, path)?;
            found.extend(findings);
            from_script = changes;
        }
        None if installer.config_script.is_some() => {
            found.extend(unconverted_yaml(node, options, record, &facts)?);
        }
        None => {
            let live = yaml::read(node, record, &record.paths.yaml)?;
            let obstacles = yaml::obstacles(&facts, record, &live).into_iter();
            found.extend(obstacles.filter(|it| it.file != "cassandra.yaml").map(Into::into));
        }
    }
    let doubt = report.last_value("doubt");
    if let Some(why) = doubt {
        node.warn(&format!(
            "cannot test --config-script, so startup problems are only warnings: {why}"
        ));
    }
    // The config script runs after the install, which therefore cannot undo its changes.
    let judge = |finding: StartupFinding| {
        let stays = !installer.may_change_configuration() || from_script.contains(&finding.text);
        finding.certain_if(doubt.is_none() && stays)
    };
    Ok(found.into_iter().map(judge).collect())
}

/// Also returns the texts of those findings in which the script has changed the node's identity.
fn converted_yaml(
    node: &Node<impl UpgradeHost>,
    record: &UpgradeRecord,
    facts: &StartFacts,
    path: &str,
) -> Result<(Vec<StartupFinding>, Vec<String>), Failure> {
    let old = yaml::read(node, record, &record.paths.yaml)?;
    let new = yaml::read(node, record, path);
    let before = yaml::obstacles(facts, record, &old);
    let mut changes =
        Vec::from_iter(new.iter().flat_map(|new| yaml::obstacles(facts, record, new)));
    changes.retain(|it| matches!(it.kind, ObstacleKind::Identity(_)) && !before.contains(it));
    let found = match new.and_then(|new| yaml::findings(node, record, facts, (&old, &new))) {
        // After the install, the same failure would take the node back.
        Err(failure) if failure.code == "yaml" => {
            vec![StartupFinding::certain(failure.because("after --config-script").message)]
        }
        found => found?,
    };
    Ok((found, changes.iter().map(ToString::to_string).collect()))
}

fn launch(
    node: &Node<impl UpgradeHost>,
    options: &UpgradeOptions,
    record: &UpgradeRecord,
    java: &JavaFacts,
) -> Result<ScriptReport, Failure> {
    let javas = matrix::line_info(&record.to)?.javas;
    let fitting = java.login.filter(|major| javas.contains(major));
    let major = fitting.or(javas.last().copied()).unwrap_or_default();
    let (way, link) = options.installer.source();
    let title = format!("testing the startup of {}", record.to);
    node.progress(&title);
    let words = ["try", record::id(node), &record.paths.yaml, way, link];
    let mut call = record
        .target(&record.to)
        .script(node, SCRIPT, &words)
        .stdin(options.installer.config_script.unwrap_or_default())
        .env("TRIAL_JAVA", major.to_string())
        .env("TRIAL_RUNS_JAVA", if fitting.is_some() { "yes" } else { "" })
        .env("TRIAL_OPTIONS", format!("{} jvm{major}-server.options", record.to.jvm_options_file()))
        .env("TRIAL_OLD_OPTIONS", record.from.jvm_options_file());
    for (name, value) in &java.heap_variables {
        call = call.env(*name, value);
    }
    call.titled(title)
        .timeout_ms(Some(LIMIT_MS))
        .internal()
        .check()?
        .stdout
        .text()
        .map(ScriptReport)
}

fn launch_findings(
    options: &UpgradeOptions,
    record: &UpgradeRecord,
    java: &JavaFacts,
    report: &ScriptReport,
) -> Result<Vec<StartupFinding>, Failure> {
    let (to, mut found) = (&record.to, Vec::new());
    // What an install script brings can't be seen ahead.
    let is_at_hand = options.installer.can_inspect_release();
    // Between lines, `check` has taken the login's Java for the service's already.
    let is_services_java =
        !options.any_java && java.service_uses_it.unwrap_or(record.crosses_lines());
    for jar in report.values("missing") {
        let text = format!("the JVM options refer to {jar}, which does not exist in {to}");
        found.push(StartupFinding::certain(text));
    }
    let stops = report
        .last_value("env-fails")
        .map(|why| format!("cassandra-env.sh fails with {to}: {why}"));
    let jamm = matrix::line_info(to)?.jamm;
    if let Some(named) = report.last_value("jamm").filter(|named| *named != jamm)
        && record.crosses_lines()
        && (!is_at_hand || stops.is_some())
    {
        let text =
            format!("cassandra-env.sh refers to jamm-{named}.jar, but {to} has jamm-{jamm}.jar");
        found.push(StartupFinding::possible(text));
    }
    let before = java.heap.as_deref().or(report.last_value("old-heap"));
    if let Some(before) = before.filter(|_| stops.is_none()) {
        found.extend(
            heap_change(record, before, report.last_value("heap")).map(StartupFinding::possible),
        );
    }
    let refuses =
        report.last_value("jvm-fails").map(|why| format!("Java refuses the options: {why}"));
    let failures = stops.into_iter().chain(refuses).map(StartupFinding::certain);
    found.extend(failures.map(|finding| finding.certain_if(is_at_hand && is_services_java)));
    found.extend(report.values("replaced").map(|file| {
        StartupFinding::possible(format!(
            "the package replaces {file}, which was edited on this node"
        ))
    }));
    Ok(found)
}

fn heap_change(record: &UpgradeRecord, before: &str, after: Option<&str>) -> Option<String> {
    let (old, new) = (record.from.jvm_options_file(), record.to.jvm_options_file());
    // Without any -Xmx before and after the install, the service itself sets the heap.
    if after.map_or(old == new, |after| java::is_same_size(before, after)) {
        return None;
    }
    let change = format!("the heap would change from {before} to {}", after.unwrap_or("a default"));
    Some(match old == new {
        true => change,
        false => format!("{change}: {} reads {new}, not {old}", record.to),
    })
}
