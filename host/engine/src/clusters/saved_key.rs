//! Gives a command the key that its cluster saves for the backup store.
use quorate_contract::{ArgumentRole, CommandRole};
use quorate_spec::{ArgumentValue, ClusterSpec, CommandRoles, STORE_KEY_SETTING, Spec, store_urls};
use std::collections::BTreeSet;

/// Adds the saved key to `spec`, if that uses only saved stores and has no key of its own.
///
/// # Errors
/// The job would make a backup without a key, and the request does not say that it should.
pub(super) fn apply_key(
    cluster: &ClusterSpec,
    spec: &mut Spec,
    roles: &CommandRoles,
) -> Result<(), String> {
    let (Some(name), Some(key)) =
        (roles.argument(ArgumentRole::StoreKey), cluster.settings.get(STORE_KEY_SETTING))
    else {
        return Ok(());
    };
    let mut ignored = spec.cluster.iter().flat_map(|selection| &selection.without);
    if spec.arguments.contains_key(name)
        || ignored.any(|flag| flag == name || flag == STORE_KEY_SETTING)
    {
        return Ok(());
    }
    let places = |values: &[String]| {
        let urls = values.last().into_iter().flat_map(|value| store_urls(value));
        BTreeSet::from_iter(urls.map(|url| url.trim_end_matches('/').to_owned()))
    };
    if let Some(ArgumentValue::Texts(store)) = roles.value(ArgumentRole::Store, &spec.arguments)
        && !store.is_empty()
        && places(store).is_subset(&places(&cluster.texts("store")))
    {
        spec.arguments.insert(name.into(), ArgumentValue::Texts(key.texts()));
        return Ok(());
    }
    let is_on = |flag: &str| spec.arguments.get(flag) == Some(&ArgumentValue::Flag(true));
    if !roles.has(CommandRole::Backup) || roles.arguments(ArgumentRole::OnlyReads).any(is_on) {
        return Ok(());
    }
    Err(format!(
        "this backup would not be encrypted, because the saved key is only for the saved store; \
         give {} with --{name}, or add --without {STORE_KEY_SETTING}",
        roles.flag(ArgumentRole::Store)
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_spec::Targets;
    use serde_json::{Value, from_value, json};

    /// Returns the key that the command gets; `None` if the request is refused.
    fn key_of(roles: &[&str], given: Value, without: &[&str]) -> Option<Value> {
        let manifest = json!({"name": "own", "version": "1", "summary": "s", "impact": "none",
            "roles": roles,
            "arguments": [
                {"name": "to", "help": "h", "kind": "text", "roles": ["store"]},
                {"name": "key", "help": "h", "kind": "text", "roles": ["store-key"]},
                {"name": "look", "help": "h", "kind": "flag", "roles": ["only-reads"]},
            ],
        });
        let cluster = json!({"settings": {"store": "s3://a", STORE_KEY_SETTING: "file:/k"}});
        let mut spec = Spec::new("own", Targets::default());
        spec.arguments = from_value(given).unwrap();
        spec.cluster = from_value(json!({"without": without})).unwrap();
        let roles = CommandRoles::of(&from_value(manifest).unwrap());
        apply_key(&from_value(cluster).unwrap(), &mut spec, &roles).ok()?;
        Some(json!(spec.arguments.get("key")))
    }

    #[test]
    fn saved_key_is_only_for_the_saved_store() {
        assert_eq!(key_of(&[], json!({"to": ["s3://a/"]}), &[]), Some(json!(["file:/k"])));
        assert_eq!(key_of(&[], json!({"to": ["s3://a/b"]}), &[]), Some(Value::Null));
        assert_eq!(key_of(&[], json!({"to": ["x=s3://a"]}), &[]), Some(json!(["file:/k"])));
        assert_eq!(key_of(&[], json!({"to": ["x=s3://a,y=s3://b"]}), &[]), Some(Value::Null));
        let typed = json!({"to": ["s3://a"], "key": ["env:K"]});
        assert_eq!(key_of(&[], typed, &[]), Some(json!(["env:K"])));
    }

    #[test]
    fn backup_drops_the_key_only_on_request() {
        for given in [json!({}), json!({"to": ["s3://b"]})] {
            assert_eq!(key_of(&["backup"], given.clone(), &[]), None);
            assert_eq!(key_of(&["backup"], given, &[STORE_KEY_SETTING]), Some(Value::Null));
        }
        assert_eq!(key_of(&["backup"], json!({"look": true}), &[]), Some(Value::Null));
    }
}
