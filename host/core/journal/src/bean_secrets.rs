//! Keeps the secrets in MBeans from plugins, and so from the journal.
use crate::bean_pattern::BeanPattern;
use serde_json::Value;

const MASK: &str = "***";

/// Parts of the names of attributes and members that may hold a secret. The commands that archive
/// logs often have a login in them.
const SECRET_MEMBERS: [&str; 6] =
    ["password", "passwd", "passphrase", "secret", "credential", "command"];

/// Parts of the names of JVM options that may hold a secret. A site chooses these names freely.
const SECRET_OPTIONS: [&str; 8] =
    ["pass", "pw", "secret", "credential", "token", "private", "key", "command"];

/// The system properties of the JVM, of Cassandra and of its libraries. The others belong to agents
/// and extensions, whose secrets can have any name.
const KNOWN_PROPERTIES: &str = "cassandra. cassandra- chronicle. com.sun.management. file. \
                                io.netty. java. javax. jdk. jna. logback. os. sun. user.";

fn has_any(text: &str, parts: &[&str]) -> bool {
    let text = text.to_ascii_lowercase();
    parts.iter().any(|part| text.contains(part))
}

/// Returns `true` if an attribute or a member of this name may hold a secret.
fn is_secret_name(name: &str) -> bool {
    has_any(name, &SECRET_MEMBERS)
}

/// Returns the reason why an attribute must not be asked of a node, if there is one.
pub(crate) fn why_withheld(bean: &str, attribute: &str) -> Option<&'static str> {
    let metric = BeanPattern::parse(bean).ok().and_then(|bean| bean.property("name"));
    // These getters of Cassandra return what has happened since anybody last called them.
    let resets = ["AndResetStats", "RecentValues"].contains(&attribute)
        || metric.into_iter().chain([attribute]).any(|name| name.starts_with("RecentBloomFilter"));
    if resets {
        return Some("reading it would reset it for your monitoring");
    }
    is_secret_name(attribute).then_some("it may hold a secret")
}

/// Replaces the parts of an attribute's value that may be secret.
pub(crate) fn mask_secrets(attribute: &str, value: &mut Value) {
    match (attribute, value) {
        ("InputArguments", Value::Array(options)) => {
            for option in options {
                *option = mask_jvm_option(option.as_str().unwrap_or_default()).into();
            }
        }
        ("SystemProperties", Value::Array(rows)) => rows.iter_mut().for_each(mask_property_row),
        ("InputArguments" | "SystemProperties", unknown) => *unknown = MASK.into(),
        (_, value) => mask_members(value, false),
    }
}

fn mask_property_row(row: &mut Value) {
    match (row["key"].as_str(), row["value"].as_str()) {
        (Some(name), Some(text)) if is_public_property(name, text) => {}
        (Some(_), _) => row["value"] = MASK.into(),
        (None, _) => *row = MASK.into(),
    }
}

/// Masks all texts below a member with a secret's name.
fn mask_members(value: &mut Value, is_secret: bool) {
    match value {
        Value::String(text) if is_secret && !text.is_empty() => *text = MASK.into(),
        Value::Array(items) => items.iter_mut().for_each(|item| mask_members(item, is_secret)),
        Value::Object(members) => {
            // An MXBean gives a map as rows of `key` and `value`.
            let is_secret_row =
                members.get("key").and_then(Value::as_str).is_some_and(is_secret_name);
            for (name, member) in members {
                let is_named = is_secret_name(name) || is_secret_row && name == "value";
                mask_members(member, is_secret || is_named);
            }
        }
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}

fn mask_jvm_option(option: &str) -> String {
    if !option.starts_with('-') {
        return MASK.into();
    }
    let Some((name, value)) = option.split_once('=') else { return option.into() };
    let is_public = if let Some(property) = name.strip_prefix("-D") {
        is_public_property(property, value)
    } else {
        // Agents take options of their own, and `-XX:OnError` and its like take a command line.
        let starts = |prefixes: &[&str]| prefixes.iter().any(|prefix| name.starts_with(prefix));
        starts(&["-X", "--"]) && !starts(&["-XX:On", "-Xrun"]) && !is_secret_name(value)
    };
    if is_public { option.into() } else { format!("{name}={MASK}") }
}

fn is_public_property(name: &str, value: &str) -> bool {
    let is_known = KNOWN_PROPERTIES.split(' ').any(|prefix| name.starts_with(prefix));
    // A URL may have a login or a query, and a list of options a password.
    let is_plain = !value.contains(['@', '=']) && !has_any(name, &SECRET_OPTIONS);
    ["", "true", "false"].contains(&value) || is_known && is_plain
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn masked(attribute: &str, mut value: Value) -> Value {
        mask_secrets(attribute, &mut value);
        value
    }

    #[test]
    fn jvm_options_keep_names_and_lose_secrets() {
        let public = json!([
            "-Xmx8G",
            "-XX:MaxGCPauseMillis=300",
            "--add-opens=java.base/java.io=ALL-UNNAMED",
            "-Dcassandra.replace_address=192.0.2.1",
            "-Dagent.enabled=true",
        ]);
        assert_eq!(masked("InputArguments", public.clone()), public);
        for (name, value) in [
            ("-Djavax.net.ssl.trustStorePassword", "hunter2"),
            ("-Dagent.licence", "123456"),
            ("-Dcassandra.config", "https://ann:hunter2@example.com/a"),
            ("-Dcassandra.config", "https://example.com/a?sig=hunter2"),
            ("-javaagent:/a.jar", "hunter2"),
            ("-XX:OnOutOfMemoryError", "notify hunter2"),
        ] {
            let found = masked("InputArguments", json!([format!("{name}={value}"), "hunter2"]));
            assert_eq!(found, json!([format!("{name}=***"), "***"]));
        }
    }

    #[test]
    fn properties_and_members_lose_secrets() {
        let row = |key, value| json!({"key": key, "value": value});
        let properties = |secret| json!([row("java.version", "17"), row("ldap.bind", secret)]);
        assert_eq!(masked("SystemProperties", properties("hunter2")), properties(MASK));
        assert_eq!(masked("SystemProperties", json!({"ldap.bind": "hunter2"})), MASK);
        let options = |secret| {
            let rows = [row("password", secret)];
            json!({"log_dir": "/a", "archive_command": secret, "more": rows})
        };
        assert_eq!(masked("FullQueryLoggerOptions", options("hunter2")), options(MASK));
    }
}
