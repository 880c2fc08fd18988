//! Calls the building blocks that `--step` names, in order, and returns their results or codes.
use quorate_sdk::{
    Arguments, Failure, Host, Impact, JmxWrite, Manifest, Node, Outcome, ServiceControl, Settings,
    SettingsChange, SettingsSave, SimpleValue, WritableAttribute,
};

#[derive(Arguments)]
struct Flags {
    /// stop, start, paths, `read KEY;KEY`, `edit KEY=VALUE;KEY`, `save KEY=VALUE`,
    /// `set BEAN;ATTRIBUTE;NUMBER` or `value BYTES`.
    step: Vec<String>,
    /// Skips nothing.
    #[expect(dead_code, reason = "the plugin ignores its flag")]
    dry_run: bool,
}

fn manifest() -> Manifest {
    let settings =
        ["concurrent_reads", "read_request_timeout", "start_rpc", "audit_logging_options.enabled"];
    Manifest {
        arguments: Flags::describe(),
        impact: Impact::Down,
        settings: settings.map(Into::into).into(),
        saved_settings: vec!["concurrent_reads".into(), "audit_logging_options.enabled".into()],
        writable_attributes: vec![WritableAttribute::new(
            "org.apache.cassandra.db:type=T,*",
            "Size",
        )],
        dry_run_stages: vec!["preview".into()],
        ..hostile_plugins::manifest("blocks")
    }
}

fn edit(word: &str) -> (&str, Option<&str>) {
    word.split_once('=').map_or((word, None), |(key, value)| (key, Some(value)))
}

fn run<
    H: Host
        + ServiceControl
        + Settings
        + SettingsChange
        + SettingsSave
        + JmxWrite
        + quorate_sdk::Results,
>(
    node: &Node<H>,
    flags: &Flags,
) -> Result<Outcome, Failure> {
    let (host, mut results) = (node.host(), Vec::new());
    for step in &flags.step {
        let (verb, rest) = step.split_once(' ').unwrap_or((step.as_str(), ""));
        let words = rest.split(';');
        let result = match verb {
            "stop" => node.stop_cassandra().map(|()| "stopped".to_owned()),
            "start" => node.start_cassandra().map(|()| "started".to_owned()),
            "paths" => host.cassandra_paths().map(|paths| format!("{:?}", paths.data)),
            "read" => {
                host.read_settings(&Vec::from_iter(words)).map(|values| format!("{values:?}"))
            }
            "save" => host
                .save_settings(&Vec::from_iter(words.filter_map(|word| word.split_once('='))))
                .map(|has_changed| has_changed.to_string()),
            "set" => {
                let [bean, attribute, value] = Vec::from_iter(words)[..] else { panic!("{step}") };
                let value = value.parse().map_or_else(|_| value.into(), SimpleValue::Number);
                let change = host.set_attribute(bean, attribute, value);
                change.map(|change| change.after.to_string()).map_err(Failure::from)
            }
            "value" => {
                let set = node.set_value(&"x".repeat(rest.parse().unwrap_or_default()));
                Ok(set.map_or_else(|failure| failure.message, |()| "set".into()))
            }
            _ => host
                .edit_settings(&Vec::from_iter(words.map(edit)))
                .map(|has_changed| has_changed.to_string()),
        };
        results.push(result.unwrap_or_else(|failure| failure.code));
    }
    Ok(Outcome::done(results.join(" ")))
}

quorate_sdk::export_command!(manifest: manifest, run: run);
