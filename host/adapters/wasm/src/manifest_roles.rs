//! Checks that the roles, choices and scheduled defaults of a manifest fit their arguments.
use quorate_contract::{
    Argument, ArgumentKind, ArgumentRole, ArgumentRole::*, Manifest, Permission,
};
use quorate_spec::CommandRoles;

/// Help and forms list all choices.
const MAX_CHOICES: usize = 100;

/// The roles that several arguments of one command may have.
const SHARED: [ArgumentRole; 7] =
    [Identifier, ReplicationFactor, Keyspaces, NarrowsScope, OnlyReads, NeverSaved, ChoosesSeeds];
const OF_ANY_KIND: [ArgumentRole; 4] = [NarrowsScope, NeverSaved, ChoosesSeeds, AttributeValue];
const OF_FLAGS: [ArgumentRole; 6] =
    [JsonOutput, AllowRackChange, NoAuth, PurgesData, DeletesMachines, AsksToContinue];

/// The roles of a single text that the host itself uses, and that is therefore no plain name.
const READ_BY_HOST: [ArgumentRole; 10] = [
    Service,
    ConfDir,
    Store,
    StoreKey,
    SavedName,
    ClusterName,
    Admin,
    AdminPassword,
    Confirmation,
    SourceCluster,
];

/// Lists the roles that decide consent and a job's scope once, when the job is created.
fn fixed_roles() -> impl Iterator<Item = ArgumentRole> {
    OF_FLAGS.into_iter().chain([OnlyReads, NarrowsScope, Keyspaces, MakesCopy])
}

/// Checks the roles that names imply. Released plugins may have a tunable single value of any name.
fn check_implied_roles(manifest: &Manifest) -> Result<(), String> {
    let roles = CommandRoles::of(manifest);
    for Argument { name, kind, tunable, repeated, .. } in &manifest.arguments {
        if *tunable
            && (*kind == ArgumentKind::Flag || *repeated)
            && let Some(role) = fixed_roles().find(|role| roles.argument_has(name, *role))
        {
            let role = serde_json::json!(role);
            return Err(format!(
                "the argument '{name}' has the role {role} by its name, so it must not be `tunable`"
            ));
        }
    }
    Ok(())
}

/// Checks all roles of a command. Without `roles`, those of its arguments have no effect.
pub(crate) fn check_roles(manifest: &Manifest) -> Result<(), String> {
    if manifest.roles.is_none() {
        return check_implied_roles(manifest);
    }
    for argument in &manifest.arguments {
        for role in &argument.roles {
            if let Some(need) = unmet_need(manifest, argument, *role) {
                let (name, role) = (&argument.name, serde_json::json!(role));
                return Err(format!(
                    "the argument '{name}' has the role {role}, so it must {need}"
                ));
            }
        }
    }
    Ok(())
}

fn unmet_need(
    manifest: &Manifest,
    argument: &Argument,
    role: ArgumentRole,
) -> Option<&'static str> {
    let is_flag = argument.kind == ArgumentKind::Flag;
    let is_switch = is_flag || matches!(argument.default.as_deref(), Some("yes" | "no"));
    let is_text = argument.kind == ArgumentKind::Text && !argument.trailing;
    let needs_text = role != OnlyReads && !OF_FLAGS.contains(&role) && !OF_ANY_KIND.contains(&role);
    let is_read = READ_BY_HOST.contains(&role);
    let has_other_role = argument.roles.iter().any(|other| ![role, NeverSaved].contains(other));
    let holders = manifest.arguments.iter().filter(|other| other.roles.contains(&role));
    let needs_secret = [AdminPassword, StoreKey].contains(&role);
    let is_single_value = (is_text || argument.kind == ArgumentKind::Integer)
        && !argument.repeated
        && !argument.secret;
    let may_reveal = manifest.permissions.contains(&Permission::RemoteSecrets);
    let needs = [
        (argument.tunable && fixed_roles().any(|fixed| fixed == role), "not be `tunable`"),
        (!SHARED.contains(&role) && holders.count() > 1, "be the only one with that role"),
        (OF_FLAGS.contains(&role) && !is_flag, "be a flag"),
        (role == OnlyReads && !is_switch, "be a flag, or have the default yes or no"),
        (needs_text && !is_text && role != MaintenanceTime, "be a text"),
        (role == MaintenanceTime && argument.kind != ArgumentKind::Duration, "be a duration"),
        (is_read && (argument.repeated || argument.tunable), "not be `repeated` or `tunable`"),
        (is_read && has_other_role, "have no other role"),
        // Otherwise the command would drain a node, and then be denied the stop.
        (role == Service && !argument.program && !manifest.programs.is_empty(), "be a `program`"),
        (needs_secret && !argument.secret, "be `secret`"),
        (!needs_secret && needs_text && argument.secret, "not be `secret`"),
        // The operator does not type a saved key, so the grant is the only consent.
        (role == StoreKey && !may_reveal, "come with the permission `remote-secrets`"),
        (role == AttributeValue && !is_single_value, "be one text or integer, and not `secret`"),
        (role == NewHost && !argument.new_hosts, "be `new-hosts`"),
        (role == Confirmation && argument.default.is_some(), "have no default"),
    ];
    needs.into_iter().find_map(|(is_unmet, need)| is_unmet.then_some(need))
}

/// Checks an argument's choices and scheduled default. The error follows the argument's name.
pub(crate) fn check_values(argument: &Argument) -> Result<(), String> {
    let Argument { choices, kind, roles, .. } = argument;
    // These values come from the author, and would count as the operator's.
    let is_operators = argument.program
        || argument.secret
        || argument.new_hosts
        || argument.trailing
        || matches!(kind, ArgumentKind::File | ArgumentKind::Upload)
        || roles.iter().any(|role| READ_BY_HOST.contains(role));
    if !choices.is_empty() && (is_operators || *kind != ArgumentKind::Text) {
        return Err("cannot have `choices`: only a plain text can".into());
    }
    let is_word = |text: &String| {
        (1..=64).contains(&text.len())
            && text.chars().all(|c| c.is_ascii_alphanumeric() || "_-.".contains(c))
    };
    if choices.len() > MAX_CHOICES || !choices.iter().all(is_word) {
        return Err(format!(
            "may have at most {MAX_CHOICES} `choices`, each of 1 to 64 letters, digits, _, - and ."
        ));
    }
    let classed = [&argument.reading_values, &argument.irreversible_values, &argument.drill_values];
    let is_single_text = *kind == ArgumentKind::Text && !argument.repeated && !argument.tunable;
    if classed.into_iter().flatten().any(|value| is_operators || !is_single_text || !is_word(value))
    {
        return Err(
            "has `reading-values`, `irreversible-values` or `drill-values`, so it must be \
             one plain word, and not `tunable`"
                .into(),
        );
    }
    let mut defaults = argument.default.iter().chain(&argument.scheduled_default);
    if !choices.is_empty() && defaults.any(|default| !choices.contains(default)) {
        return Err("has a default that is not among its `choices`".into());
    }
    let Some(scheduled) = &argument.scheduled_default else { return Ok(()) };
    if is_operators
        || argument.required
        || argument.needs_approval
        || roles.iter().any(|role| *role != Identifier)
    {
        return Err("cannot have a `scheduled-default`: only the operator may give it".into());
    }
    match *kind == ArgumentKind::Flag && scheduled != "true" {
        true => Err("is a flag, so its `scheduled-default` must be \"true\"".into()),
        false => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn check(mut argument: Value) -> Result<(), String> {
        (argument["name"], argument["help"]) = (json!("a"), json!(""));
        argument.as_object_mut().unwrap().entry("kind").or_insert(json!("text"));
        let other = json!({"name": "b", "help": "", "kind": "text", "roles": ["store"]});
        let manifest = json!({
            "name": "own", "version": "1.0.0", "summary": "", "impact": "down",
            "programs": ["service"], "roles": [], "arguments": [argument, other],
        });
        let manifest: Manifest = serde_json::from_value(manifest).unwrap();
        check_values(&manifest.arguments[0]).and(check_roles(&manifest))
    }

    #[test]
    fn role_by_name_keeps_a_flag_from_being_tunable() {
        for (name, kind, is_valid) in
            [("purge", "flag", false), ("fast", "flag", true), ("table", "text", true)]
        {
            let manifest = json!({
                "name": "own", "version": "1.0.0", "summary": "", "impact": "down",
                "arguments": [{"name": name, "help": "", "kind": kind, "tunable": true}],
            });
            let result = check_roles(&serde_json::from_value(manifest).unwrap());
            assert_eq!(result.is_ok(), is_valid, "{name}: {result:?}");
        }
    }

    #[test]
    fn rejects_declarations_that_do_not_fit() {
        for (argument, why) in [
            (json!({"roles": ["store"]}), "the only one"),
            (json!({"roles": ["no-auth"]}), "be a flag"),
            (json!({"roles": ["only-reads"], "kind": "flag", "tunable": true}), "not be `tunable`"),
            (json!({"roles": ["maintenance-time"]}), "be a duration"),
            (json!({"roles": ["attribute-value"], "secret": true}), "not `secret`"),
            (json!({"roles": ["identifier"], "kind": "file"}), "be a text"),
            (json!({"roles": ["service"]}), "be a `program`"),
            (json!({"roles": ["conf-dir", "identifier"]}), "no other role"),
            (json!({"roles": ["confirmation"], "default": "prod"}), "no default"),
            (json!({"roles": ["admin-password"]}), "be `secret`"),
            (json!({"roles": ["store-key"]}), "be `secret`"),
            (json!({"roles": ["store-key"], "secret": true}), "`remote-secrets`"),
            (json!({"choices": ["sh"], "program": true}), "only a plain text"),
            (json!({"choices": ["a b"]}), "letters"),
            (json!({"reading-values": ["list"], "tunable": true}), "one plain word"),
            (json!({"irreversible-values": ["purge"], "repeated": true}), "one plain word"),
            (json!({"choices": ["a"], "default": "b"}), "not among"),
            (json!({"scheduled-default": "shop", "roles": ["accept-loss"]}), "only the operator"),
            (json!({"scheduled-default": "/a", "kind": "file"}), "only the operator"),
            (json!({"scheduled-default": "yes", "kind": "flag"}), "must be"),
        ] {
            let message = check(argument).unwrap_err();
            assert!(message.contains(why), "{message}");
        }
        assert_eq!(check(json!({"choices": ["a", "b"], "scheduled-default": "b"})), Ok(()));
    }
}
