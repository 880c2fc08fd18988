//! Ansible inventories in YAML.
use crate::test_env::{TestEnv, wait_for_exit};
use quorate_sim::{SimSpec, Timings};
use std::{fs, process::Stdio};
use tokio::io::AsyncWriteExt;

/// The nodes gossip at addresses without SSH, so only the inventory leads to them.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn yaml_inventory_selects_and_addresses_hosts() {
    let mut spec = SimSpec::uniform(1, 3, 1);
    spec.timings = Timings::fast();
    spec.inner_addresses = true;
    let env = TestEnv::from_spec(spec).await;
    let (nodes, port) = (env.sim.nodes(), env.sim.port());
    let mut text = format!("login: &login\n  ansible_port: {port}\nring:\n  hosts:\n");
    for (number, node) in nodes.iter().enumerate() {
        text += &format!("    cass{number}:\n      <<: *login\n");
        text += &format!("      ansible_host: {}\n", node.ssh_address);
        text += &format!("      quorate_node: {}\n", node.address);
    }
    text += "  vars:\n    ansible_become: no\n    token: !vault |\n      6162\n";
    text += "first:\n  hosts:\n    cass[0:1]:\n";
    let config = env.sim.ssh_config().display().to_string();
    let run = ["run", "-F", &config, "--impact", "none", "--command", "echo x", "--inventory"];

    // As an editor on Windows saves it.
    let path = env.home.path().join("hosts.yml");
    fs::write(&path, format!("\u{feff}{}", text.replace('\n', "\r\n"))).unwrap();
    let words = [&run[..], &[path.to_str().unwrap(), "--inventory-group", "first"]].concat();
    let job = env.run_cli(&words).await.code(0).job_id();
    let ran = |job: &str| [0, 1, 2].map(|node| env.output_path(job, node, "out").exists());
    assert_eq!(ran(&job), [true, true, false]);

    // Standard input has no file name that tells the format.
    let words = [&run[..], &["-"]].concat();
    let mut child = env.command(&words).stdin(Stdio::piped()).spawn().unwrap();
    child.stdin.take().unwrap().write_all(text.as_bytes()).await.unwrap();
    let job = wait_for_exit(child).await.code(0).job_id();
    assert_eq!(ran(&job), [true; 3]);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn yaml_mistakes_are_reported_with_file_and_line() {
    let env = TestEnv::new(1, 1, 1).await;
    let path = env.home.path().join("hosts.yml");
    let start = format!("all:\n  hosts:\n    {}:\n", env.sim.seed());
    for (rest, code, expected) in [
        (
            "  var:\n    a: b\n",
            2,
            "hosts.yml:4: unknown key \"var\" in group all; did you mean vars?",
        ),
        ("      ansible_port: [22]\n", 2, "hosts.yml:4: "),
        ("      ansible_password: \"Zq8wN3vT\n", 2, "hosts.yml:4: invalid YAML"),
        (
            "      ansible_password: Zq8wN3vT\n",
            2,
            "ansible_password is not read from an inventory (line 4)",
        ),
        ("      ansible_hots: n1\n", 0, "hosts.yml:4: the variable \"ansible_hots\" is ignored"),
        ("plugin: aws_ec2\n", 2, "ansible-inventory -i FILE --list"),
    ] {
        fs::write(&path, format!("{start}{rest}")).unwrap();
        let output = env.inspect("topology", &["--inventory", path.to_str().unwrap()]).await;
        let output = output.code(code).assert_stderr(expected);
        assert!(!output.err.contains("Zq8wN3vT"), "{}", output.err);
    }
    env.shutdown().await;
}
