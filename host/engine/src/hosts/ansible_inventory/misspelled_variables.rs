//! Inventory variables whose names are almost those of variables that decide how a host is reached.
//! Ansible allows any name, so these are warnings.
use super::connection_variables::{HOST, NODE, PORT, USER, is_recognized};
use std::collections::BTreeSet;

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
pub(super) fn warnings(text: &str, names: BTreeSet<&str>) -> Vec<String> {
    let warning = |name: &str| {
        let meant = intended(name)?;
        let line = first_line(text, name).map(|line| format!(":{line}")).unwrap_or_default();
        Some(format!("{line}: the variable {name:?} is ignored; did you mean {meant}?"))
    };
    names.into_iter().filter_map(warning).collect()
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

fn first_line(text: &str, name: &str) -> Option<usize> {
    let assigns = |line: &str| {
        let rest = line.match_indices(name).map(|(at, _)| &line[at + name.len()..]);
        rest.map(str::trim_start).any(|rest| rest.starts_with(['=', '"']))
    };
    let is_comment = |line: &str| line.trim_start().starts_with(['#', ';']);
    text.lines().position(|line| !is_comment(line) && assigns(line)).map(|index| index + 1)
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
        let text = "# ansible_usr=x\nn1\n[all:vars]\nansible_usr = s3cret\n";
        assert_eq!(
            warnings(text, BTreeSet::from(["ansible_usr", "rack"])),
            [":4: the variable \"ansible_usr\" is ignored; did you mean ansible_user?"]
        );
    }
}
