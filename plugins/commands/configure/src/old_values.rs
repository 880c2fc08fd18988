//! Decides which of a node's old values may leave it, in an undo or a diff.
//!
//! A secret can have any name, so a value stays on the node unless it is known to be harmless.
use quorate_lifecycle::setting_access::may_record;

pub(crate) const MASK: &str = "***";

/// The system properties of Cassandra, Java and Netty. Those with a password say so in their names.
const KNOWN_PROPERTIES: [&str; 6] =
    ["cassandra.", "com.sun.", "io.netty.", "java.", "jdk.", "sun."];

/// Returns `true` if a JVM option has no value, or one that is known to be harmless.
pub(crate) fn may_record_option(option: &str) -> bool {
    let Some((name, value)) = option.split_once('=') else { return option.starts_with('-') };
    if let Some(key) = name.strip_prefix("-Dcassandra.settings.") {
        return may_record(key, value);
    }
    let Some(property) = name.strip_prefix("-D") else {
        // `-XX:OnError` and `-XX:OnOutOfMemoryError` hold commands.
        return ["-XX:", "-Xlog", "--add-"].iter().any(|start| name.starts_with(start))
            && !name.starts_with("-XX:On");
    };
    let is_plain = value.chars().all(|c| c.is_ascii_alphanumeric() || "._-/,".contains(c));
    matches!(value, "true" | "false")
        || is_plain && KNOWN_PROPERTIES.iter().any(|start| property.starts_with(start))
}

/// Masks the other values in the lines of a file of JVM options.
pub(crate) fn mask_options(lines: &mut [String]) {
    for line in lines {
        if !line.split_ascii_whitespace().all(may_record_option)
            && let Some(at) = line.find(['=', ' ', '\t'])
        {
            line.replace_range(at + 1.., MASK);
        }
    }
}

/// Masks the values in the lines of a cassandra.yaml that are not known to be harmless.
pub(crate) fn mask_settings(lines: &mut [String]) {
    let is_name = |name: &str| name.chars().all(|c| c.is_alphanumeric() || "_.-'\"".contains(c));
    let (mut top, mut key) = (String::new(), String::new());
    for line in lines {
        let mut value = line.trim_start_matches([' ', '-']);
        // A line without a name continues the value of the last key.
        if let Some((name, rest)) = value.split_once(':')
            && is_name(name)
            && (rest.is_empty() || rest.starts_with(' '))
        {
            if value.len() == line.len() {
                (top, key) = (name.into(), name.into());
            } else {
                key = format!("{top}.{name}");
            }
            value = rest.trim_start();
        } else if value.len() == line.len() && !value.is_empty() && !value.starts_with('#') {
            (top, key) = Default::default();
        }
        if !value.is_empty() && !may_record(&key, value) {
            let start = line.len() - value.len();
            line.replace_range(start.., MASK);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks that `mask` replaces exactly the parts between `<` and `>`.
    fn assert_masks(mask: fn(&mut [String]), text: &str) {
        let mut lines = Vec::from_iter(text.lines().map(|line| line.replace(['<', '>'], "")));
        mask(&mut lines);
        let expected = text.lines().map(|line| match line.split_once('<') {
            Some((start, _)) => format!("{start}{MASK}"),
            None => line.into(),
        });
        assert_eq!(lines, Vec::from_iter(expected));
    }

    #[test]
    fn parameters_commands_and_unknown_settings_are_masked() {
        let text = "concurrent_reads: 32 # fast\n<odd : s>\ndata_file_directories:\n- /data\n\
            authenticator:\n  class_name: Ldap\n  parameters:\n    - bind: <s>\n\
            audit_logging_options:\n  roll_cycle: DAILY\n  archive_command: <curl -u>\n    <a:s>\n\
            role_manager: <{parameters: {bind: s}}>\nlicence: <s>";
        assert_masks(mask_settings, text);
    }

    #[test]
    fn agents_commands_and_unknown_properties_are_masked() {
        let text = "-Xmx8G\n-XX:MaxGCPauseMillis=300\n-Dcassandra.ring_delay_ms=9\n-Da=true\n\
            -Dlicence=<s>\n-javaagent:a.jar=<s>\n-XX:OnError=<send s>\n\
            -Dcassandra.config=<https://h/s>\n-Dcassandra.settings.authenticator.parameters=<s>";
        assert_masks(mask_options, text);
    }
}
