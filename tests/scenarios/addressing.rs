//! Nodes whose SSH address isn't the one that gossip shows, names, and variables of single nodes.
use crate::test_env::{CliOutput, TestEnv, wait_for_exit};
use quorate_sim::{SimNode, SimSpec, Timings};
use std::{fs, process::Stdio};
use tokio::io::AsyncWriteExt;

/// Nodes that know each other by addresses at which nothing listens.
async fn env_with_inner_addresses(nodes: usize) -> TestEnv {
    let mut spec = SimSpec::uniform(1, nodes, 1);
    spec.timings = Timings::fast();
    spec.inner_addresses = true;
    TestEnv::from_spec(spec).await
}

fn file(env: &TestEnv, name: &str, text: &str) -> String {
    let path = env.home.path().join(name);
    fs::write(&path, text).unwrap();
    path.display().to_string()
}

fn map(nodes: &[SimNode]) -> String {
    let line = |node: &SimNode| format!("{} {} # {}\n", node.address, node.ssh_address, node.rack);
    nodes.iter().map(line).collect()
}

/// A call with these words before those of how to log in.
async fn call(env: &TestEnv, verb: &str, words: &[&str]) -> CliOutput {
    let config = env.sim.ssh_config().display().to_string();
    let fixed = ["-F", &config, "--stable", "200ms", "--round-pause", "100ms"];
    env.run_cli(&[&[verb][..], &fixed, words].concat()).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn host_map_reaches_nodes_at_other_addresses() {
    let env = env_with_inner_addresses(3).await;
    let nodes = env.sim.nodes();
    // Without it the nodes can't be observed, and nothing starts.
    let without = ["--impact", "none", "--max-failures", "100%", "--command", "true"];
    env.run_job("run", &without).await.code(1).assert_stdout("3 failed");

    let map = file(&env, "map", &map(&nodes));
    let output = env.run_job("restart", &["--host-map", &map, "--stop-after", "1"]).await.code(4);
    let job = output.job_id();
    // The map is the job's from then on.
    fs::remove_file(&map).unwrap();
    env.run_cli(&["continue", &job]).await.code(0).assert_stdout("all 3 nodes done");
    assert_eq!(env.sim.quorum_losses(), Vec::<String>::new());
    assert!((0..3).all(|node| env.sim.commands_run(node) > 0));
    env.run_cli(&["show", &job]).await.code(0).assert_stdout(&nodes[2].address.to_string());
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_is_named_by_address_id_or_host() {
    let env = env_with_inner_addresses(3).await;
    let nodes = env.sim.nodes();
    // By host id, as JSON, with a user and a port.
    let (port, user) = (env.sim.port(), &env.sim.spec().ssh_user);
    let pair = |n: &SimNode| format!("{:?}: \"{user}@{}:{port}\"", n.host_id, n.ssh_address);
    let pairs: Vec<_> = nodes.iter().map(pair).collect();
    let map = file(&env, "map.json", &format!("{{{}}}", pairs.join(", ")));
    let seed = nodes[1].host_id.as_str();
    let names = [
        nodes[0].address.to_string(),
        nodes[1].host_id.clone(),
        format!("{user}@{}:{port}", nodes[2].ssh_address),
    ];
    for (number, name) in names.iter().enumerate() {
        let words = ["--seed-host", seed, "--host-map", &map, "--host", name];
        let rest = ["--impact", "none", "--command", "echo on $QUORATE_NODE"];
        let job = call(&env, "run", &[&words[..], &rest].concat()).await.code(0).job_id();
        let out = fs::read_to_string(env.output_path(&job, number, "out")).unwrap();
        assert_eq!(out, format!("on {}\n", nodes[number].address), "{name}");
    }
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn inventory_selects_and_addresses_hosts() {
    let env = env_with_inner_addresses(3).await;
    let (nodes, port) = (env.sim.nodes(), env.sim.port());
    let mut text = "[web]\nwww.invalid\n[ring]\n".to_owned();
    for (number, node) in nodes.iter().enumerate() {
        let (ssh, own) = (node.ssh_address, node.address);
        text.push_str(&format!("cass{number} ansible_host={ssh} quorate_node={own}\n"));
    }
    text.push_str(&format!("[ring:vars]\nansible_port={port}\n[first]\ncass0\n"));
    let inventory = file(&env, "hosts.ini", &text);
    let words = ["--inventory", &inventory, "--inventory-group", "ring"];
    call(&env, "restart", &words).await.code(0).assert_stdout("all 3 nodes done");
    let words = ["--inventory", &inventory, "--inventory-group", "first", "--impact", "none"];
    let output = call(&env, "run", &[&words[..], &["--command", "true"]].concat()).await.code(0);
    output.assert_stdout(&nodes[0].address.to_string());
    assert_eq!(env.sim.quorum_losses(), Vec::<String>::new());
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unresolved_nodes_keep_addresses_with_warning() {
    let env = TestEnv::new(1, 1, 2).await;
    let words = ["-r", "--impact", "none", "--command", "true"];
    let output = env.run_job("run", &words).await.code(0);
    output
        .assert_stdout("have no unique DNS name, so their addresses are used")
        .assert_stdout(&env.sim.nodes()[1].address.to_string());
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn host_variables_reach_nodes_but_not_journal() {
    let env = TestEnv::new(1, 3, 1).await;
    let nodes = env.sim.nodes();
    let secret = "Zq8wN3vT-it's \"one\"";
    let text = format!(
        "{{\"{}\": {{\"TOKEN\": {}, \"N\": 1}}, \"{}\": {{\"N\": 2}}}}",
        nodes[0].address, "\"Zq8wN3vT-it's \\\"one\\\"\"", nodes[1].host_id
    );
    let variables = file(&env, "variables.json", &text);
    let command = "test -z \"$TOKEN\" || printf '%s' \"$TOKEN\" | wc -c; echo n=$N";
    let words = ["--hosts-variables", &variables, "--stop-after", "1", "--command", command];
    let job = env.run_job("run", &words).await.code(4).job_id();
    let refused = env.run_cli(&["continue", &job]).await.code(2);
    refused.assert_stderr("variables such as N,").assert_stderr("--hosts-variables FILE again");
    let none = file(&env, "none.json", "{}");
    let refused = env.run_cli(&["continue", &job, "--hosts-variables", &none]).await.code(2);
    refused.assert_stderr("no longer sets N,");
    env.run_cli(&["continue", &job, "--hosts-variables", &variables]).await.code(0);
    let out = |node| fs::read_to_string(env.output_path(&job, node, "out")).unwrap();
    assert_eq!(out(0).split_whitespace().collect::<Vec<_>>(), [&secret.len().to_string(), "n=1"]);
    assert_eq!((out(1).as_str(), out(2).as_str()), ("n=2\n", "n=\n"));
    fs::remove_file(&variables).unwrap();
    for entry in fs::read_dir(env.home.path().join(".quorate")).unwrap().flatten() {
        let bytes = fs::read(entry.path()).unwrap_or_default();
        let found = bytes.windows(8).any(|window| window == b"Zq8wN3vT");
        assert!(!found, "{}", entry.path().display());
    }
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn mixed_up_host_map_is_refused() {
    let env = env_with_inner_addresses(3).await;
    let mut nodes = env.sim.nodes();
    let (first, second) = (nodes[0].clone(), nodes[1].clone());
    nodes[0].ssh_address = second.ssh_address;
    nodes[1].ssh_address = first.ssh_address;
    let map = file(&env, "map", &map(&nodes));
    // Only the third is run on, and its line is right.
    let third = ["--host-map", &map, "--host", &nodes[2].host_id];
    env.run_job("restart", &third).await.code(0);
    let output = env.run_job("restart", &["--host-map", &map]).await.code(3);
    output.assert_stderr("is the wrong node: its host id is").assert_stderr("--host-map");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unverifiable_down_node_is_reported() {
    let env = env_with_inner_addresses(3).await;
    let nodes = env.sim.nodes();
    let map = file(&env, "map", &map(&nodes));
    env.kill_node(0).await;
    let seed = nodes[2].address.to_string();
    let words = ["--host-map", &map, "--seed-host", &seed, "--host", &nodes[0].host_id];
    let output = call(&env, "restart", &words).await.code(0);
    output
        .assert_stdout("cannot verify the SSH hosts of nodes that are down")
        .assert_stdout(&nodes[0].address.to_string());
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn hostname_leading_to_another_node_is_refused() {
    let env = TestEnv::new(1, 3, 1).await;
    let nodes = env.sim.nodes();
    let (one, other) = (nodes[0].address, nodes[1].address);
    let config = format!(
        "Host {one}\n  HostName {other}\nHost *\nInclude {}\n",
        env.sim.ssh_config().display()
    );
    let config = file(&env, "config", &config);
    let (seed, one) = (nodes[2].address.to_string(), one.to_string());
    let words = ["restart", "-F", &config, "--seed-host", &seed, "--host", &one];
    let output = env.run_cli(&words).await.code(3);
    output
        .assert_stderr("is the wrong node: its host id is")
        .assert_stderr("HostName in the ssh_config");
    assert!(env.sim.history().is_empty());
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn included_ssh_config_may_be_latin_1() {
    let env = env_with_inner_addresses(3).await;
    let nodes = env.sim.nodes();
    // As an editor of long ago wrote it: Latin-1, with a remark in German.
    let mut included = b"# Zug\xe4nge f\xfcr K\xf6ln\r\n".to_vec();
    for node in &nodes {
        let block = format!("Host {}\r\n  HostName {}\r\n", node.address, node.ssh_address);
        included.extend(block.as_bytes());
    }
    let more = env.home.path().join("nodes.conf");
    fs::write(&more, included).unwrap();
    // The simulation's own blocks are for the addresses that are connected to.
    let own = fs::read_to_string(env.sim.ssh_config()).unwrap();
    let (hosts, rest) = own.strip_prefix("Host ").unwrap().split_once('\n').unwrap();
    let hosts = hosts.replace(' ', ",");
    let text = format!("Include {}\nMatch host {hosts}\n{rest}", more.display());
    let config = file(&env, "config", &text);
    let seed = nodes[0].address.to_string();
    let words =
        ["run", "-F", &config, "--seed-host", &seed, "--impact", "none", "--command", "true"];
    env.run_cli(&words).await.code(0).assert_stdout("all 3 nodes done");
    // What can't be read is named, and not gone around.
    fs::write(&more, b"\xff\xfeH\0o\0s\0t\0").unwrap();
    env.run_cli(&words).await.code(3).assert_stderr("nodes.conf:1: ").assert_stderr("UTF-16");
    fs::remove_file(&more).unwrap();
    fs::create_dir(&more).unwrap();
    env.run_cli(&words)
        .await
        .code(3)
        .assert_stderr("config:1: ")
        .assert_stderr("it is a directory");
    fs::remove_dir(&more).unwrap();
    fs::write(&more, "HostNaem x\n").unwrap();
    env.run_cli(&words)
        .await
        .code(3)
        .assert_stderr("nodes.conf:1: unknown ssh_config option hostnaem");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn inventory_connection_variables_are_used_or_refused() {
    let env = env_with_inner_addresses(3).await;
    let (nodes, port) = (env.sim.nodes(), env.sim.port());
    let lines: Vec<String> = (nodes.iter().enumerate())
        .map(|(number, node)| {
            let (ssh, own) = (node.ssh_address, node.address);
            format!(
                "cass{number} ansible_ssh_host={ssh} ansible_ssh_port={port} quorate_node={own}\n"
            )
        })
        .collect();
    let text = |vars: &str| {
        format!(
            "localhost ansible_connection=local\n[ring]\n{}[ring:vars]\n{vars}\n",
            lines.concat()
        )
    };
    let rest = ["--inventory-group", "ring", "--impact", "none", "--command", "true"];
    let run = async |vars: &str, more: &[&str]| {
        let inventory = file(&env, "hosts.ini", &text(vars));
        call(&env, "run", &[&["--inventory", &inventory], &rest[..], more].concat()).await
    };
    // A machine that is no node may be reached however it is.
    run("", &[]).await.code(0).assert_stdout("all 3 nodes done");
    for (vars, words, hint) in [
        ("ansible_become=true", "ansible_become is not read", "--sudo"),
        ("ansible_ssh_pass=Zq8wN3vT", "ansible_ssh_pass is not read", "--ssh-password-file"),
        ("ansible_connection=docker", "ansible_connection is docker", "only connects over SSH"),
        ("ansible_host=n9", "ansible_host and ansible_ssh_host", "keep one of them"),
        ("remote_user=ops", "remote_user is not read", "ansible_user"),
    ] {
        let output = run(vars, &[]).await.code(2).assert_stderr(words).assert_stderr(hint);
        assert!(!output.err.contains("Zq8wN3vT"), "{}", output.err);
    }
    // A flag that says the same wins, and that it does is said.
    let vars = "ansible_ssh_common_args='-o ProxyJump=bastion'";
    run(vars, &[]).await.code(0).assert_stderr("ansible_ssh_common_args is ignored for 3 hosts");
    let inventory = file(&env, "hosts.ini", &text(vars));
    let words = [&["run", "--inventory", &inventory], &rest[..]].concat();
    let output = env.run_cli(&words).await.code(2);
    output.assert_stderr("cass0: ansible_ssh_common_args has ProxyJump").assert_stderr("-J");
    // The same where the inventory only says how nodes are reached that are found otherwise.
    let seed = nodes[0].address.to_string();
    let words = ["run", "--inventory", &inventory, "--seed-host", &seed, "--command", "true"];
    env.run_cli(&words).await.code(2).assert_stderr("ansible_ssh_common_args has ProxyJump");
    env.shutdown().await;
}

/// A shell's `<(ansible-inventory --list)` is a pipe, too: who asked second found it empty.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn inventory_may_come_from_pipe() {
    let env = env_with_inner_addresses(3).await;
    let nodes = env.sim.nodes();
    let hosts: Vec<_> = (0..3).map(|number| format!("\"cass{number}\"")).collect();
    let vars: Vec<_> = (nodes.iter().zip(&hosts))
        .map(|(node, host)| {
            let (ssh, own) = (node.ssh_address, node.address);
            format!("{host}: {{\"ansible_host\": \"{ssh}\", \"quorate_node\": \"{own}\"}}")
        })
        .collect();
    let text = format!(
        "{{\"ring\": {{\"hosts\": [{}]}}, \"_meta\": {{\"hostvars\": {{{}}}}}}}",
        hosts.join(", "),
        vars.join(", ")
    );
    let config = env.sim.ssh_config().display().to_string();
    let words = ["run", "-F", &config, "--inventory", "/dev/stdin", "--inventory-group", "ring"];
    let rest = ["--impact", "none", "--command", "true"];
    let mut command = env.command(&[&words[..], &rest].concat());
    let mut child = command.stdin(Stdio::piped()).spawn().unwrap();
    child.stdin.take().unwrap().write_all(text.as_bytes()).await.unwrap();
    wait_for_exit(child).await.code(0).assert_stdout("all 3 nodes done");
    env.shutdown().await;
}

/// Such a host vanished with all that was said of it.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unresolvable_host_is_reported_or_refused() {
    let env = TestEnv::new(1, 2, 1).await;
    let own = env.sim.ssh_config().display().to_string();
    let run = async |text: &str, config: &str| {
        let inventory = file(&env, "hosts", text);
        let config = file(&env, "config", &format!("{config}Host *\nInclude {own}\n"));
        let seed = env.sim.seed();
        let words = ["run", "-F", &config, "--seed-host", &seed, "--inventory", &inventory];
        env.run_cli(&[&words[..], &["--impact", "none", "--command", "true"]].concat()).await
    };
    let output = run("www1.invalid\nwww2.invalid\nlocalhost\n", "").await.code(0);
    output
        .assert_stderr("cannot resolve www1.invalid: ")
        .assert_stderr("; ignoring this host and 1 more");
    // What it says may be of a node.
    for vars in ["ansible_port=2222", "ansible_user=ops", "ansible_become=true"] {
        let output = run(&format!("www1.invalid\nwww2.invalid {vars}\n"), "").await.code(3);
        output.assert_stderr("cannot resolve www2.invalid: ").assert_stderr("quorate_node");
    }
    let named = run("www.invalid ansible_port=22 ansible_host=192.0.2.1\n", "").await.code(0);
    assert!(!named.err.contains("cannot resolve"), "{}", named.err);
    // Nor is an error of the ssh_config that a host has no address.
    let wrong = "Host www1.invalid\n  HostName %z\n";
    run("www1.invalid\n", wrong).await.code(3).assert_stderr("HostName supports only");
    // The same of a map, and of variables.
    let map = file(&env, "map", "n1.invalid 127.0.0.1\n");
    let words = ["--host-map", &map, "--impact", "none", "--command", "true"];
    env.run_job("run", &words).await.code(3).assert_stderr("map:1: cannot resolve n1.invalid");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn invalid_arguments_and_files_are_usage_errors() {
    let env = TestEnv::new(1, 1, 2).await;
    let run =
        async |words: &[&str]| env.run_job("run", &[words, &["--command", "true"]].concat()).await;
    run(&["--remote-dir", "~x"])
        .await
        .code(2)
        .assert_stderr("--remote-dir")
        .assert_stderr("~/NAME");
    run(&["-J", "a b"])
        .await
        .code(2)
        .assert_stderr("--ssh-jump")
        .assert_stderr("invalid jump host \"a b\"");
    let long = "x".repeat(256);
    run(&["-J", &long])
        .await
        .code(2)
        .assert_stderr("--ssh-jump")
        .assert_stderr("too long (256 bytes");
    let backwards = file(&env, "backwards", "n[9:1]\n");
    let output = run(&["--inventory", &backwards, "--inventory-group", "all"]).await.code(2);
    output.assert_stderr("backwards:1: the range [9:1] runs backwards");
    let none = env.run_cli(&["run", "--command", "true"]).await.code(2);
    none.assert_stderr("--seed-host");
    let none = env.run_cli(&["run", "--inventory-group", "x", "--command", "true"]).await.code(2);
    assert!(!none.err.contains("|--inventory-group"), "{}", none.err);
    // Text in another encoding than UTF-8, by its place.
    let write = |name: &str, bytes: &[u8]| {
        let path = env.home.path().join(name);
        fs::write(&path, bytes).unwrap();
        path.display().to_string()
    };
    let latin = write("latin", b"# K\xf6ln\nk\xf6ln-1\n");
    let wide = write("wide", b"\xff\xfen\x001\x00");
    for flag in ["--node-file", "--host-map", "--inventory", "--hosts-variables"] {
        run(&[flag, &latin])
            .await
            .code(2)
            .assert_stderr(flag)
            .assert_stderr("latin:2: this line isn't UTF-8");
        run(&[flag, &wide]).await.code(2).assert_stderr(flag).assert_stderr("the file is UTF-16");
        run(&[flag, "/"]).await.code(2).assert_stderr(flag).assert_stderr("directory");
        run(&[flag, "/dev/zero"]).await.code(2).assert_stderr(flag).assert_stderr("longer than");
    }
    let file = write("file", b"\xef\xbb\xbf# K\xf6ln\r\nn1 n2\r\n");
    run(&["--host-file", &file]).await.code(2).assert_stderr("file:2: invalid host \"n1 n2\"");
    // What Ansible would read with an inventory.
    fs::create_dir(env.home.path().join("group_vars")).unwrap();
    write("group_vars/all.yml", b"ansible_become: true\n");
    let hosts = write("hosts", format!("{}\n", env.sim.nodes()[0].address).as_bytes());
    let output = run(&["--inventory", &hosts]).await.code(2);
    output.assert_stderr("group_vars/all.yml:1").assert_stderr("pass --sudo");
    // With a saved inventory, the cure is one for the cluster.
    let add = ["cluster", "add", "shop", "--no-check", "--seed-host", "n1", "--inventory", &hosts];
    env.run_cli(&add).await.code(0);
    write("hosts", b"plugin: aws_ec2\n");
    for verb in ["topology", "status"] {
        let output = env.run_cli(&[verb, "-c", "shop"]).await.code(2);
        output.assert_stderr("`quorate cluster set shop --unset inventory`");
    }
    env.run_cli(&["cluster", "set", "shop", "--no-check", "--unset", "inventory"]).await.code(0);
    env.shutdown().await;
}
