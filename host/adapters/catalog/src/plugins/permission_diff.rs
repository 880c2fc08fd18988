//! Compares a plugin's update with the installed version, to find what the operator must approve
//! again.
use crate::plugins::{LockEntry, PluginManifest, Signature};
use quorate_spec::{CommandRoles, PluginEffect, PluginEffects};
use std::collections::BTreeSet;

/// The capability by which programs run.
const SHELL: &str = "shell";

/// The permissions and other changes that an update adds. All fields are empty if it needs no
/// approval.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PermissionDiff {
    /// The capabilities that have to be granted, by name: the new ones, and those with a wider
    /// list. For `shell`, these are the programs, the variables and the arguments with a program.
    pub capabilities: BTreeSet<String>,
    /// The reasons for those grants, one phrase each.
    pub reasons: Vec<String>,
    /// Other changes, which no grant covers, one phrase each.
    pub changes: Vec<String>,
}

/// The old or the new version of a plugin in a comparison.
#[derive(Clone, Copy, Debug)]
pub struct PluginRevision<'a> {
    /// Its actual or future entry in `plugins.lock`.
    pub entry: &'a LockEntry,
    /// Its manifest, if that is known.
    pub manifest: Option<&'a PluginManifest>,
    /// The flags of quorate whose names its arguments have.
    pub taken_flags: &'a BTreeSet<String>,
    /// Its signature, whoever made it.
    pub signature: Option<&'a Signature>,
}

/// Compares a new component with the old one.
pub fn diff_permissions(old: PluginRevision<'_>, new: PluginRevision<'_>) -> PermissionDiff {
    let (old_entry, new_entry) = (old.entry, new.entry);
    let missing = new_entry.capabilities.difference(&old_entry.capabilities).cloned();
    let mut capabilities: BTreeSet<String> = missing.collect();
    let mut reasons: Vec<String> = capabilities
        .iter()
        .map(|capability| format!("it needs the capability {capability}, which is not granted yet"))
        .collect();
    if new_entry.capabilities.contains(SHELL) && !old_entry.programs.is_empty() {
        let before = reasons.len();
        match new_entry.programs.is_empty() {
            true => reasons.push("it can now run any program, because it declares none".into()),
            false => reasons.extend(
                new_entry
                    .programs
                    .difference(&old_entry.programs)
                    .map(|program| format!("it now runs {program}")),
            ),
        }
        let variables = new_entry.variables.difference(&old_entry.variables);
        reasons.extend(variables.map(|name| format!("it now sets the variable {name}")));
        let arguments = new_entry.program_arguments.difference(&old_entry.program_arguments);
        reasons.extend(
            arguments.map(|name| {
                format!("it now runs the program that you name in its argument {name}")
            }),
        );
        if reasons.len() > before {
            capabilities.insert(SHELL.to_owned());
        }
    }
    let limits = old_entry.scopes.to_limits();
    for (scope, entry) in new_entry.scopes.beyond(&limits, &new_entry.capabilities) {
        reasons.push(match entry {
            Some(entry) => format!("it now has {entry} in its `{scope}`"),
            None => format!("it is no longer limited to listed `{scope}`"),
        });
        let widened = scope.grants().iter().filter_map(|name| new_entry.capabilities.get(*name));
        capabilities.extend(widened.cloned());
    }
    PermissionDiff { capabilities, reasons, changes: changes(old, new) }
}

/// Lists the changes other than permissions that need approval.
fn changes(old: PluginRevision<'_>, new: PluginRevision<'_>) -> Vec<String> {
    let mut changes = Vec::new();
    let impact = |described: &PluginManifest| match described {
        PluginManifest::Command(manifest) => Some(manifest.impact),
        PluginManifest::Strategy(_) => None,
    };
    if let (Some(was), Some(is)) = (old.manifest.and_then(impact), new.manifest.and_then(impact))
        && is < was
    {
        changes.push(
            "it declares a lower impact on the node than before, so it gets fewer safety checks"
                .into(),
        );
    }
    let (old_flags, new_flags) = (old.taken_flags, new.taken_flags);
    if let (Some(PluginManifest::Command(old)), Some(PluginManifest::Command(new))) =
        (old.manifest, new.manifest)
    {
        let before = PluginEffects::of(old).with_taken_flags(old_flags);
        let now = PluginEffects::of(new).with_taken_flags(new_flags);
        for (effect, items) in now.beyond(&before).iter() {
            if effect.permission().is_none() && !effect.is_safeguard() {
                changes.push(format!("it {} (new)", effect_text(effect, items)));
            }
        }
        for (effect, items) in before.beyond(&now).iter().filter(|(lost, _)| lost.is_safeguard()) {
            changes.push(format!("it no longer {}", effect_text(effect, items)));
        }
        let (old_roles, new_roles) = (CommandRoles::of(old), CommandRoles::of(new));
        for before in old.arguments.iter().filter(|argument| old_roles.overrides_check(argument)) {
            let now = new.arguments.iter().find(|argument| argument.name == before.name);
            if now.is_some_and(|argument| !new_roles.overrides_check(argument)) {
                changes.push(format!("its flag --{} no longer needs an approval", before.name));
            }
        }
    }
    match (old.manifest, new.manifest) {
        (Some(old), Some(new)) if old.name() != new.name() => {
            changes.push(format!("its name changed to {} (was {})", new.name(), old.name()));
        }
        (None, _) => changes.push(
            "the manifest of the installed version is missing, so this version may get fewer \
             safety checks"
                .into(),
        ),
        _ => {}
    }
    changes.extend(signer_changed(old, new));
    changes
}

fn effect_text(effect: PluginEffect, items: &BTreeSet<String>) -> String {
    match Vec::from_iter(items.iter().map(String::as_str)).join(", ") {
        list if list.is_empty() => effect.text(),
        list => format!("{}: {list}", effect.text()),
    }
}

/// Describes a change of the signer. Compares by name if a policy knew the old signer, and
/// otherwise by key.
fn signer_changed(old: PluginRevision<'_>, new: PluginRevision<'_>) -> Option<String> {
    if let Some(signer) = &old.entry.signer {
        return match &new.entry.signer {
            Some(same) if same == signer => None,
            Some(other) => Some(format!("the signer changed from {signer} to {other}")),
            None => Some(format!(
                "the installed version is signed by {signer}, but this one has no known signer"
            )),
        };
    }
    let before = old.signature?.to_string();
    match new.signature.map(Signature::to_string) {
        Some(same) if same == before => None,
        Some(other) => Some(format!("the signing key changed from {before} to {other}")),
        None => Some(format!(
            "the installed version is signed with the key {before}, but this one is not signed"
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plugins::ComponentDigest;
    use quorate_ports::ComponentKind;
    use serde_json::json;

    type Plugin = (LockEntry, PluginManifest);

    /// Builds a plugin from capabilities, programs, impact, signer and name.
    fn plugin([capabilities, programs, impact, signer, name]: [&str; 5]) -> Plugin {
        let words = |text: &str| text.split_whitespace().map(str::to_owned).collect();
        let entry = LockEntry {
            kind: ComponentKind::Command,
            version: "1.0.0".parse().unwrap(),
            own_name: None,
            source: String::new(),
            sha256: ComponentDigest::from_bytes(b""),
            capabilities: words(capabilities),
            explicit_grants: true,
            programs: words(programs),
            variables: BTreeSet::new(),
            program_arguments: BTreeSet::new(),
            signer: Some(signer.to_owned()).filter(|signer| !signer.is_empty()),
            by: String::new(),
            at: 0,
            scopes: Default::default(),
        };
        let manifest = json!({"name": name, "version": "1.0.0", "summary": "s", "impact": impact});
        (entry, PluginManifest::from_json(ComponentKind::Command, &manifest).unwrap())
    }

    fn revision((entry, described): &Plugin) -> PluginRevision<'_> {
        static NO_FLAGS: BTreeSet<String> = BTreeSet::new();
        PluginRevision { entry, manifest: Some(described), taken_flags: &NO_FLAGS, signature: None }
    }

    #[test]
    fn approval_is_needed_only_for_wider_permissions() {
        let usual = ["shell", "rm ls", "load", "anna", "clear"];
        // Each case ends with the required grants and the expected text.
        for (old, new, grants, expected) in [
            (usual, usual, "", ""),
            (usual, ["", "", "load", "anna", "clear"], "", ""),
            (usual, ["shell", "rm", "down", "anna", "clear"], "", ""),
            (
                usual,
                ["shell script", "rm ls", "load", "anna", "clear"],
                "script",
                "needs the capability script",
            ),
            (usual, ["shell", "rm dd", "load", "anna", "clear"], "shell", "runs dd"),
            (usual, ["shell", "", "load", "anna", "clear"], "shell", "any program"),
            (["shell", "", "load", "anna", "clear"], usual, "", ""),
            (usual, ["shell", "rm ls", "none", "anna", "clear"], "", "fewer safety checks"),
            (usual, ["shell", "rm ls", "load", "bob", "clear"], "", "from anna to bob"),
            (usual, ["shell", "rm ls", "load", "", "clear"], "", "no known signer"),
            (["shell", "rm ls", "load", "", "clear"], usual, "", ""),
            (usual, ["shell", "rm ls", "load", "anna", "other"], "", "name changed to other"),
        ] {
            let (old, new) = (plugin(old), plugin(new));
            let PermissionDiff { capabilities, reasons, changes } =
                diff_permissions(revision(&old), revision(&new));
            let granted = capabilities.into_iter().collect::<Vec<_>>().join(" ");
            assert_eq!((granted.as_str(), reasons.is_empty()), (grants, grants.is_empty()));
            let text = [reasons, changes].concat().join("; ");
            assert!(
                text.contains(expected) && text.is_empty() == expected.is_empty(),
                "{new:?}: {text}"
            );
        }
    }

    #[test]
    fn new_variables_and_program_arguments_need_shell_again() {
        let old = plugin(["shell", "rm", "none", "", "clear"]);
        let (mut sets, mut takes) = (old.clone(), old.clone());
        sets.0.variables.insert("PATH".into());
        takes.0.program_arguments.insert("tool".into());
        for (new, text) in [(sets, "the variable PATH"), (takes, "its argument tool")] {
            let expected = diff_permissions(revision(&old), revision(&new));
            assert!(expected.capabilities.contains(SHELL) && expected.reasons[0].contains(text));
            assert_eq!(diff_permissions(revision(&new), revision(&new)), PermissionDiff::default());
            assert_eq!(diff_permissions(revision(&new), revision(&old)), PermissionDiff::default());
        }
    }

    #[test]
    fn wider_list_needs_its_grant_again() {
        let listing = |scopes| {
            let mut listing = plugin(["cql files jmx settings-change", "", "none", "", "clear"]);
            listing.0.scopes = serde_json::from_value(scopes).unwrap();
            listing
        };
        for (key, old, new, grant) in [
            ("tables", Some("k.t"), Some("k"), "cql"),
            ("tables", Some("k"), None, "cql"),
            ("directories", Some("/a/b"), Some("/a"), "files"),
            ("writable-directories", Some(""), Some("/a"), "files"),
            ("beans", Some("d:a=1,b=*"), Some("d:*,a=1"), "jmx"),
            ("beans", Some("java.lang:type=Memory"), None, "jmx"),
            ("beans", None, Some("*:*"), "jmx"),
            ("settings", None, Some("num_tokens"), "settings-change"),
        ] {
            let scopes = |list: &str| json!({ key: Vec::from_iter(list.split_whitespace()) });
            let [old, new] = [old, new].map(|list| listing(list.map_or(json!({}), scopes)));
            let wider = diff_permissions(revision(&old), revision(&new));
            assert_eq!(Vec::from_iter(wider.capabilities), [grant]);
            assert!(wider.reasons[0].contains(key), "{:?}", wider.reasons);
            assert_eq!(diff_permissions(revision(&new), revision(&old)), PermissionDiff::default());
        }
    }

    #[test]
    fn flag_loses_its_approval_only_with_consent() {
        let [old, new] = [true, false].map(|is_needed| {
            let mut version = plugin(["", "", "none", "", "clear"]);
            let PluginManifest::Command(manifest) = &mut version.1 else { panic!("not a command") };
            let flag =
                json!({"name": "a", "kind": "flag", "help": "", "needs-approval": is_needed});
            manifest.arguments.push(serde_json::from_value(flag).unwrap());
            version
        });
        let changes = |old, new| diff_permissions(revision(old), revision(new)).changes;
        assert_eq!(changes(&old, &new), ["its flag --a no longer needs an approval"]);
        assert!(changes(&new, &old).is_empty());
    }

    /// Builds a plugin with further keys in its manifest, and the grant that it asks for.
    fn declaring(mut manifest: serde_json::Value) -> Plugin {
        for (key, text) in [("name", "a"), ("version", "1"), ("summary", "s"), ("impact", "none")] {
            manifest[key] = text.into();
        }
        let described = PluginManifest::from_json(ComponentKind::Command, &manifest).unwrap();
        let (entry, _) = plugin(["", "", "none", "", "a"]);
        let (capabilities, scopes) = (described.permission_names(), described.scopes());
        (LockEntry { capabilities, scopes, ..entry }, described)
    }

    #[test]
    fn new_maintenance_role_needs_its_grant() {
        let (begins, ends) = ("begins-maintenance", "ends-maintenance");
        for (old, new, grant) in
            [(ends, begins, "begin-maintenance"), (begins, ends, "end-maintenance")]
        {
            let [old, new] = [old, new].map(|role| declaring(json!({"roles": [role]})));
            let diff = diff_permissions(revision(&old), revision(&new));
            assert_eq!(
                (Vec::from_iter(diff.capabilities), diff.changes),
                (vec![grant.into()], vec![])
            );
        }
    }

    #[test]
    fn new_effect_or_lost_safeguard_needs_approval() {
        let with = |key: &str, value: serde_json::Value| {
            let mut argument = json!({"name": "table", "kind": "text", "help": "h"});
            argument[key] = value;
            json!({"roles": [], "arguments": [argument]})
        };
        let mark_time = |default| {
            let mut manifest = with("roles", json!(["maintenance-time"]));
            manifest["arguments"][0]["default"] = json!(default);
            manifest
        };
        let plain = || with("help", json!("h"));
        for (old, new, expected) in [
            (json!({}), json!({"cluster-change": "delete"}), "deletes a whole cluster"),
            (json!({}), json!({"dry-run-stages": ["b"]}), "to change nothing: b (new)"),
            (json!({"lighter-stages": ["a"]}), json!({"lighter-stages": ["a", "b"]}), "check: b ("),
            (json!({}), json!({"heal-through": "b"}), "self-healing runs it: b"),
            (json!({}), json!({"roles": ["health-check"]}), "runs as a health check"),
            (json!({}), json!({"roles": ["irreversible"]}), "without a cluster's saved health"),
            (json!({"roles": ["reboots-machine"]}), json!({}), "no longer counts as a reboot"),
            (with("irreversible-values", json!(["b"])), plain(), "cluster asks: table b"),
            (plain(), with("hidden", json!(true)), "help does not show: --table"),
            (plain(), with("roles", json!(["makes-copy"])), "with these flags: --table"),
            (plain(), json!({"arguments": plain()["arguments"]}), "names of its flags: --table"),
            (mark_time("4h"), mark_time("3650d"), "another time: 3650d"),
        ] {
            let (old, new) = (declaring(old), declaring(new));
            let changes = |old, new| diff_permissions(revision(old), revision(new)).changes;
            assert!(matches!(&changes(&old, &new)[..], [one] if one.contains(expected)), "{new:?}");
            assert_eq!(changes(&new, &new), [""; 0]);
        }
    }

    #[test]
    fn only_a_newly_taken_flag_needs_approval() {
        let both = declaring(json!({}));
        let taking =
            PluginRevision { taken_flags: &["--dry-run".into()].into(), ..revision(&both) };
        let changes = diff_permissions(revision(&both), taking).changes;
        assert!(changes[0].ends_with("decides what they do: --dry-run (new)"), "{changes:?}");
        assert_eq!(diff_permissions(taking, revision(&both)), PermissionDiff::default());
    }

    #[test]
    fn unknown_manifest_or_changed_key_needs_approval() {
        let both = plugin(["shell", "rm", "none", "", "clear"]);
        let (one, other) = crate::plugins::signature_tests::two_signatures();
        let (one, other) = (Some(&one), Some(&other));
        for (before, now, expected) in [
            (None, None, ""),
            (None, one, ""),
            (one, one, ""),
            (one, other, "signing key changed"),
            (one, None, "this one is not signed"),
        ] {
            let old = PluginRevision { signature: before, ..revision(&both) };
            let text = diff_permissions(old, PluginRevision { signature: now, ..revision(&both) })
                .changes
                .join("; ");
            assert!(text.contains(expected) && text.is_empty() == expected.is_empty(), "{text}");
        }
        let unknown = PluginRevision { manifest: None, ..revision(&both) };
        assert!(
            diff_permissions(unknown, revision(&both)).changes[0]
                .contains("installed version is missing")
        );
    }
}
