//! Tests of `group_vars` and `host_vars`. The order of files is that of ansible-core 2.19.
use super::*;
use crate::session::client::tests::silent_caller;
use std::fs;
use tempfile::TempDir;

const HOSTS: &str = "[dc1]\nn1\nn2 ansible_user=own\n[ring:children]\ndc1\n\
                     [dc1:vars]\nansible_user=inline\n[web]\nw1\n";

fn directory_with(files: &[(&str, &str)]) -> TempDir {
    let directory = tempfile::tempdir().unwrap();
    for (name, text) in [("hosts", HOSTS)].iter().chain(files) {
        let path = directory.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
    directory
}

fn hosts_with(files: &[(&str, &str)]) -> Result<Vec<InventoryHost>, EngineError> {
    let directory = directory_with(files);
    read(&silent_caller(), &directory.path().join("hosts"), None, LoginFlags::default())
}

#[test]
fn unrelated_variables_and_files_change_nothing() {
    for file in [
        ("group_vars/ring.yml", "heap_size: 8G\n"),
        ("group_vars/ring.yml", "---\n# ansible_user: old\n"),
        ("group_vars/ring.yml", "a: 1\na: '{{ ansible_hostname }}'\n"),
        ("group_vars/ring.yml", "ansible_group_priority: 5\n"),
        ("group_vars/ring/vault.yml", "$ANSIBLE_VAULT;1.1;AES256\n3031\n"),
        ("group_vars/other.yml", "ansible_port: 1\n"),
        ("group_vars/all/.hidden.yml", "ansible_port: 1\n"),
        ("group_vars/all/main~", "ansible_port: 1\n"),
        ("group_vars/all/main.yml.bak", "ansible_port: 1\n"),
        ("group_vars/all/old.d/main.yml", "ansible_port: 1\n"),
        ("host_vars", "ansible_port: 1\n"),
    ] {
        assert_eq!(hosts_with(&[file]).unwrap(), hosts_with(&[]).unwrap(), "{file:?}");
    }
}

#[test]
fn files_rank_as_in_ansible() {
    let mut files = Vec::new();
    for (file, text, users) in [
        ("group_vars/all", "ansible_user: a", "a own a"),
        ("group_vars/ring.json", "{\"ansible_user\": \"b\"}", "b own a"),
        ("group_vars/dc1.yaml", "ansible_user: c", "c own a"),
        ("group_vars/dc1.yml", "heap_size: 8G", "b own a"),
        ("group_vars/dc1/a.yml", "ansible_user: d", "d own a"),
        ("group_vars/dc1/b/main", "ansible_user: e", "e own a"),
        ("host_vars/n2.yml", "ansible_user: f", "e f a"),
    ] {
        files.push((file, text));
        let found = hosts_with(&files).unwrap().into_iter().map(|host| host.user.unwrap());
        assert_eq!(Vec::from_iter(found).join(" "), users, "{file}");
    }
}

#[test]
fn list_output_already_includes_the_files() {
    for (text, port) in [
        (r#"{"ring": {"hosts": ["n1"]}, "_meta": {"hostvars": {}}}"#, None),
        (r#"{"ring": {"hosts": ["n1"]}}"#, Some(2222)),
    ] {
        let hosts = hosts_with(&[("hosts", text), ("host_vars/n1", "ansible_port: 2222")]);
        assert_eq!(hosts.unwrap()[0].port, port);
    }
}

#[test]
fn refusal_names_its_file_and_spares_other_hosts() {
    for text in ["---\nansible_password: s3cret", "---\nansible_user: '{{ s3cret }}'"] {
        let hosts = hosts_with(&[("group_vars/web.yml", text)]).unwrap();
        let message = &hosts[2].refused.as_ref().unwrap().message;
        assert!(message.ends_with("/web.yml:2)") && !message.contains("s3cret"), "{message}");
        assert_eq!(hosts[0].refused, None);
    }
}

#[test]
fn invalid_connection_variable_names_its_file() {
    for text in ["\nansible_port: none", "\nansible_user=ops", "ansible_port: 1\nansible_port: 2"] {
        let error = hosts_with(&[("host_vars/n1.yml", text)]).unwrap_err();
        assert!(error.message.contains("host_vars/n1.yml:2: "), "{error}");
    }
}

#[test]
fn encrypted_files_and_misspellings_get_warnings() {
    let vault = "$ANSIBLE_VAULT;1.1;AES256\n3031\n";
    let directory = directory_with(&[
        ("group_vars/all", "ansible_usr: ops"),
        ("host_vars/n1", vault),
        ("host_vars/n2", vault),
    ]);
    let found = warnings(&silent_caller(), &directory.path().join("hosts")).unwrap();
    assert_eq!(found.len(), 2, "{found:?}");
    assert!(found[0].contains("group_vars/all:1: the variable \"ansible_usr\""), "{found:?}");
    assert!(found[1].contains("host_vars/n1 and 1 more: "), "{found:?}");
}

#[test]
fn loop_of_links_is_refused() {
    let directory = directory_with(&[("group_vars/all/main.yml", "")]);
    std::os::unix::fs::symlink(".", directory.path().join("group_vars/all/again")).unwrap();
    let error = warnings(&silent_caller(), &directory.path().join("hosts")).unwrap_err();
    assert!(error.message.ends_with("too many nested directories"), "{error}");
}

#[test]
fn no_break_space_in_a_variable_file_is_named() {
    let file = ("group_vars/ring.yml", "ansible_user:\u{a0}ops\nansible_port: 22\n");
    let error = hosts_with(&[file]).unwrap_err();
    assert!(format!("{error:?}").contains("no-break spaces"), "{error}");
}
