//! Inventory variables whose names are almost those of variables that decide how a host is reached.
//! Ansible allows any name, so these are warnings.
use super::connection_variables::{HOST, NODE, PORT, USER, is_recognized};
use std::collections::BTreeMap;

/// Variables that are not read, and whose presence is reported.
const REPORTED: [&str; 6] = [
    "ansible_become",
    "ansible_connection",
    "ansible_password",
    "ansible_private_key_file",
    "ansible_ssh_common_args",
    "ansible_ssh_private_key_file",
];

/// Returns one warning per misspelled name, each starting with `:LINE` of its first use.
pub(super) fn warnings(text: &str, lines: BTreeMap<&str, Option<usize>>) -> Vec<String> {
    let warning = |(name, line): (&str, Option<usize>)| {
        let meant = intended(name)?;
        let line = line
            .or_else(|| first_json_line(text, name))
            .map(|line| format!(":{line}"))
            .unwrap_or_default();
        Some(format!("{line}: the variable {name:?} is ignored; did you mean {meant}?"))
    };
    lines.into_iter().filter_map(warning).collect()
}

fn intended(name: &str) -> Option<&'static str> {
    if is_recognized(name) {
        return None;
    }
    let plain = name.trim().to_lowercase().replace(['-', '.', ' '], "_");
    let plain = plain.replace("_hostname", "_host").replace("_username", "_user");
    // A fact that Ansible gathers.
    if name == "ansible_hostname" {
        return None;
    }
    let mut known = [HOST, PORT, USER].into_iter().flatten().chain([NODE]).chain(REPORTED);
    known.find(|known| strsim::damerau_levenshtein(&plain, known) <= 1)
}

fn first_json_line(text: &str, name: &str) -> Option<usize> {
    let key = format!("\"{name}\"");
    text.lines().position(|line| line.contains(&key)).map(|index| index + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn near_misses_name_the_intended_variable() {
        for (name, meant) in [
            ("ansible_usr", "ansible_user"),
            ("Ansible_Port", "ansible_port"),
            ("ansible-host", "ansible_host"),
            ("anisble_become", "ansible_become"),
            ("ansible_username", "ansible_user"),
            ("quorate_nodes", "quorate_node"),
        ] {
            assert_eq!(intended(name), Some(meant), "{name}");
        }
    }

    #[test]
    fn real_variables_are_not_near_misses() {
        for name in ["ansible_user", "ansible_hostname", "ansible_user_id", "ansible_become_user"] {
            assert_eq!(intended(name), None, "{name}");
        }
    }

    #[test]
    fn warning_has_the_line_and_no_value() {
        let text = "{\n\"all\": {\n\"vars\": {\n\"ansible_usr\": \"s3cret\"}}}";
        assert_eq!(
            warnings(text, BTreeMap::from([("ansible_usr", None), ("rack", None)])),
            [":4: the variable \"ansible_usr\" is ignored; did you mean ansible_user?"]
        );
    }
}
