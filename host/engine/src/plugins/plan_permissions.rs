//! Checks a plugin's plan against its permissions and against the operator's request.
use crate::EngineError;
use quorate_contract::{ArgumentRole, Manifest, NodeFacts, Permission, RingChange, Stage};
use quorate_spec::{ArgumentValue, CommandRoles, Spec};
use quorate_wasm::Permissions;
use std::net::{IpAddr, SocketAddr};

/// Checks that the command may change the ring, and makes no exception from the topology check that
/// the operator did not ask for.
///
/// # Errors
/// Names the stage, and the flag or the grant that allows it.
pub(crate) fn check_plan(
    permissions: &Permissions,
    manifest: &Manifest,
    spec: &Spec,
    nodes: &[NodeFacts],
    stages: &[Stage],
) -> Result<(), EngineError> {
    for stage in stages {
        let Some(change) = &stage.change else { continue };
        let refusal = |what: &str| {
            EngineError::not_started(format!(
                "the stage {} of {} {what}",
                stage.name, manifest.name
            ))
        };
        if let Err(advice) = permissions.require(manifest, Permission::ChangeRing) {
            return Err(refusal("changes the ring").hint(advice));
        }
        // No grant covers this exception, so a server's approval of the flag is enough.
        let accepted =
            listed_values(given_argument(manifest, spec, ArgumentRole::AcceptFewerReplicas));
        let is_unasked = |name: &&String| !accepted.contains(&name.as_str());
        if let Some(name) = stage.accept_fewer_replicas.iter().find(is_unasked) {
            let flag = CommandRoles::of(manifest).flag(ArgumentRole::AcceptFewerReplicas);
            let what = format!("assumes `{flag} {name}`, which you did not give");
            return Err(refusal(&what).hint("if you agree and the plugin has that flag, add it"));
        }
        if let Err(advice) = permissions.require(manifest, Permission::OverrideRingChecks)
            && let Some(flag) = unrequested_exception(change, manifest, spec, nodes)
        {
            return Err(refusal(&format!("assumes `{flag}`, which you did not give"))
                .hint("if you agree and the plugin has that flag, add it")
                .hint(format!("otherwise {advice}")));
        }
    }
    Ok(())
}

/// Returns the value that the operator gave to a flag. A spec holds no defaults. A positional
/// argument does not count, because the operator never types its name.
fn given_argument<'a>(
    manifest: &Manifest,
    spec: &'a Spec,
    role: ArgumentRole,
) -> Option<&'a ArgumentValue> {
    let roles = CommandRoles::of(manifest);
    let name = roles.argument(role)?;
    let argument = manifest.arguments.iter().find(|argument| argument.name == name)?;
    // A role that follows from a name has no grant, so the operator must have typed that name.
    if argument.positional || argument.shown_as.is_some() && !roles.is_declared {
        return None;
    }
    spec.arguments.get(name)
}

fn listed_values(value: Option<&ArgumentValue>) -> Vec<&str> {
    match value {
        Some(ArgumentValue::Texts(texts)) => {
            texts.iter().flat_map(|text| text.split(',')).collect()
        }
        Some(ArgumentValue::Flag(_)) | None => Vec::new(),
    }
}

/// Returns the first exception that the request lacks, as the command's flag for it.
fn unrequested_exception(
    change: &RingChange,
    manifest: &Manifest,
    spec: &Spec,
    nodes: &[NodeFacts],
) -> Option<String> {
    let given = |role| given_argument(manifest, spec, role);
    let values = |role| listed_values(given(role));
    let flag = |role| CommandRoles::of(manifest).flag(role);
    let (keyspaces, dead) = (values(ArgumentRole::AcceptLoss), values(ArgumentRole::AlsoDead));
    if let Some(lost) = change.accept_loss.iter().find(|name| !keyspaces.contains(&name.as_str())) {
        return Some(format!("{} {lost}", flag(ArgumentRole::AcceptLoss)));
    }
    let is_given = |key: &String| {
        let node = nodes.iter().find(|node| node.key == *key);
        dead.iter().any(|name| name == key || node.is_some_and(|node| names_node(name, node)))
    };
    if let Some(key) = change.also_dead.iter().find(|key| !is_given(key)) {
        return Some(format!("{} {key}", flag(ArgumentRole::AlsoDead)));
    }
    (change.allow_rack_change
        && given(ArgumentRole::AllowRackChange) != Some(&ArgumentValue::Flag(true)))
    .then(|| flag(ArgumentRole::AllowRackChange))
}

/// Returns `true` if `name` is the node's host id, or its address in any notation.
fn names_node(name: &str, node: &NodeFacts) -> bool {
    let ip = |text: &str| {
        let with_port = text.parse::<SocketAddr>().map(|socket| socket.ip());
        with_port.or_else(|_| text.parse::<IpAddr>()).ok()
    };
    node.address == name
        || node.host_id.as_ref().is_some_and(|id| id.eq_ignore_ascii_case(name))
        || ip(name).is_some_and(|named| ip(&node.address) == Some(named))
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_spec::Targets;
    use serde_json::{Value, from_value, json};

    fn check(declared: &[&str], given: &Value, positional: bool) -> Result<(), String> {
        let manifest = json!({
            "name": "a", "version": "1", "summary": "s", "impact": "load", "permissions": declared,
            "arguments": [
                {"name": "accept-loss", "kind": "text", "help": "h", "positional": positional},
                {"name": "also-dead", "kind": "text", "help": "h", "default": "n2"},
                {"name": "accept-fewer-replicas", "kind": "text", "help": "h"},
                {"name": "allow-rack-change", "kind": "flag", "help": "h"},
            ],
        });
        let stage = json!({"name": "swap", "accept-fewer-replicas": ["logs"], "change": {
            "kind": "replace", "accept-loss": ["shop"], "also-dead": ["n2"],
            "allow-rack-change": true,
        }});
        let node = json!({
            "key": "n2", "host-id": "ab-cd", "address": "2001:db8::2", "data-center": "dc1",
            "rack": "r1", "state": "DN", "version": null,
        });
        let mut spec = Spec::new("a", Targets::default());
        spec.arguments = from_value(given.clone()).unwrap();
        let (nodes, stages) = ([from_value(node).unwrap()], [from_value(stage).unwrap()]);
        check_plan(&Permissions::default(), &from_value(manifest).unwrap(), &spec, &nodes, &stages)
            .map_err(|error| error.to_string())
    }

    fn all_flags() -> Value {
        json!({
            "accept-loss": ["shop"], "also-dead": ["n2"], "allow-rack-change": true,
            "accept-fewer-replicas": ["logs"],
        })
    }

    #[test]
    fn no_grant_accepts_fewer_replicas() {
        let mut given = all_flags();
        given["accept-fewer-replicas"] = json!(["shop"]);
        let why = check(&["change-ring", "override-ring-checks"], &given, false).unwrap_err();
        assert!(why.contains("assumes `--accept-fewer-replicas logs`"), "{why}");
    }

    #[test]
    fn ring_change_needs_its_permission() {
        let why = check(&[], &all_flags(), false).unwrap_err();
        assert!(why.contains("--grant change-ring"), "{why}");
    }

    #[test]
    fn each_exception_needs_its_flag_or_a_grant() {
        for (flag, other) in [
            ("accept-loss", json!(["cache"])),
            ("also-dead", json!(["2001:db8::3"])),
            ("allow-rack-change", json!(false)),
        ] {
            let mut given = all_flags();
            given[flag] = other;
            let why = check(&["change-ring"], &given, false).unwrap_err();
            assert!(why.contains(&format!("assumes `--{flag}")), "{why}");
            given.as_object_mut().unwrap().remove(flag);
            assert_eq!(check(&["change-ring"], &given, false), Err(why));
            assert_eq!(check(&["change-ring", "override-ring-checks"], &given, false), Ok(()));
        }
        assert!(check(&["change-ring"], &all_flags(), true).is_err());
    }

    #[test]
    fn exception_needs_the_flag_with_its_role() {
        let manifest = json!({
            "name": "a", "version": "1", "summary": "s", "impact": "load",
            "roles": [],
            "arguments": [
                {"name": "lose", "kind": "text", "help": "h", "roles": ["accept-loss"]},
                {"name": "accept-loss", "kind": "text", "help": "h"},
            ],
        });
        let manifest = from_value(manifest).unwrap();
        let change = from_value(json!({"kind": "replace", "accept-loss": ["shop"]})).unwrap();
        let missing = |flag: &str| {
            let mut spec = Spec::new("a", Targets::default());
            spec.arguments = from_value(json!({flag: ["shop"]})).unwrap();
            unrequested_exception(&change, &manifest, &spec, &[])
        };
        assert_eq!(missing("lose"), None);
        assert_eq!(missing("accept-loss").as_deref(), Some("--lose shop"));
    }

    #[test]
    fn dead_node_may_have_any_of_its_names() {
        for name in ["n2", "AB-CD", "2001:db8:0:0:0:0:0:2", "[2001:db8::2]:7000", "n1,n2"] {
            let mut given = all_flags();
            given["also-dead"] = json!([name]);
            assert_eq!(check(&["change-ring"], &given, false), Ok(()), "{name}");
        }
    }
}
