//! Changes of the ring through a server.
use super::ServerEnv;
use crate::backup_store::create_store;
use crate::provider_helpers::TestProvider;
use crate::test_env::TestEnv;
use quorate_sim::{SimRelease::V5_0_4, SimSpec};
use std::fs;

/// The node that leaves is the cluster's only saved seed host.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn grows_from_a_file_and_shrinks_the_seed_host() {
    let server = ServerEnv::without_cluster(TestEnv::with_spares(V5_0_4, 1).await, &[]).await;
    server.add_cluster("prod", &server.env).await;
    let (sim, file, token) = (&server.env.sim, server.path("new-hosts"), server.path("token"));
    fs::write(&file, sim.address(3)).unwrap();
    fs::write(&token, server.run("token create ann --role operator").await.code(0).out).unwrap();
    let as_operator = async |line: &str| {
        server.run_with("QUORATE_TOKEN_FILE", token.to_str().unwrap(), line).await
    };

    // A new host gets the cluster's configuration, with its passwords.
    let refused = as_operator(&format!("grow -c prod --new-host {}", sim.address(3))).await;
    assert!(refused.err.contains("--allow-shell"), "{}", refused.err);
    let grow = format!("grow -c prod --new-hosts {}", file.display());
    let grown = server.run(&grow).await.code(0).assert_stdout("has joined the ring");
    grown.assert_stdout("grow --new-hosts …/new-hosts");

    let shrink = format!("shrink -c prod --node {} --yes-through leave", sim.address(0));
    as_operator(&shrink).await.code(0).assert_stdout("has left the ring");
    assert_eq!((sim.ring(), sim.missing_rows()), (vec![1, 2, 3], vec![]));
    server.run("topology -c prod").await.code(0).assert_stdout(&sim.address(3));
    let seeds = server.json("cluster show prod").await["settings"]["seed-host"].take();
    let mut seeds: Vec<String> = serde_json::from_value(seeds).unwrap();
    seeds.sort_by_key(|seed| seed.parse::<std::net::IpAddr>().unwrap());
    assert_eq!(seeds, [1, 2, 3].map(|node| sim.address(node)));
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn refuses_local_flags_and_unconfirmed_deletion() {
    let server = ServerEnv::start(1).await;
    server.run("cluster set prod --provider-tag t --no-check").await.code(0);
    for (line, text) in [
        ("cluster add b --seed-host b.invalid --provider-tag t --no-check", "prod has this tag"),
        ("create --name new --new-machines 1", "quorate cluster template add"),
        ("create --name new --new-hosts hosts", "come from the template"),
        ("delete -c prod", "add --confirm"),
        ("delete -c env=test --confirm prod", "given by label"),
        ("machines list -c prod", "`machines` does not work through a server"),
        ("grow -c prod --new-machines 1 --provider-setting a=b", "provider options cannot"),
        ("cluster set prod --provider /bin/true --provider-tag t", "secrets directory"),
    ] {
        server.run(line).await.code(2).assert_stderr(text);
    }
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn grows_with_saved_provider_and_pinned_key() {
    let env = TestEnv::from_spec(SimSpec { spares: 1, ..TestEnv::small_spec(V5_0_4, 1, 1) }).await;
    let provider = TestProvider::start(&env).await;
    let server = ServerEnv::without_cluster(env, &[]).await;
    server.add_cluster("prod", &server.env).await;
    fs::copy(provider.path(), server.home.path().join(".quorate/secrets/pool")).unwrap();
    for flags in [
        "--provider pool --provider-tag t --provider-setting a=1 --provider-setting b=1",
        "--provider-setting c=1 --unset provider-setting.b",
    ] {
        server.run(&format!("cluster set prod {flags}")).await.code(0);
    }
    server.run("grow -c prod --new-machines 1 --no-cleanup --keep-seeds").await.code(0);
    assert_eq!(provider.requests()[0]["settings"], serde_json::json!({"a": "1", "c": "1"}));
    let seed = server.env.sim.address(1);
    server.run(&format!("cluster set prod --seed-host {seed}")).await.code(0);
    server.run("status -c prod").await.code(0);
    server.shutdown().await;
}

/// Starts a server with the template `small`, whose provider has so many machines.
async fn server_with_template(machines: usize) -> (ServerEnv, TestProvider) {
    let env = TestEnv::bare(V5_0_4, machines).await;
    let provider = TestProvider::start(&env).await;
    let server = ServerEnv::without_cluster(env, &[]).await;
    let secrets = server.home.path().join(".quorate/secrets");
    fs::copy(provider.path(), secrets.join("cloud")).unwrap();
    fs::copy(server.env.sim.ssh_config(), secrets.join("ssh")).unwrap();
    let flags = format!("{} --stable 200ms --round-pause 100ms", server.env.jmx_flags.join(" "));
    let line = format!("cluster template add small --provider cloud -F ssh {flags}");
    server.run(&line).await.code(0);
    (server, provider)
}

/// Asks to delete the cluster `shop`, and lets a second person approve that. Returns the task.
async fn delete_shop(server: &ServerEnv, flags: &str) -> String {
    let run_as = async |name: &str, role: &str, line: &str| {
        let token = server.path("token");
        let create = format!("token create {name} --role {role} --person {name}");
        fs::write(&token, server.run(&create).await.code(0).out).unwrap();
        server.run_with("QUORATE_TOKEN_FILE", token.to_str().unwrap(), line).await.code(0).out
    };
    let line = format!("delete -c shop --confirm shop --delete-machines --detach {flags}");
    let task = run_as("bob", "admin", &line).await.trim().to_owned();
    run_as("ann", "operator", &format!("queue approve {task}")).await;
    task
}

/// Two nodes have joined, since `--stop-after` does not count the first. One machine is unused.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn running_node_of_half_created_cluster_is_deleted_by_a_job() {
    let (server, provider) = server_with_template(3).await;
    server.run("create --name shop --new-machines 3 --stop-after 1").await.code(4);
    assert_eq!(server.env.sim.ring().len(), 2);
    server.run("cancel last").await.code(0);
    // While the old provider fails, the job's journal names the machines that a new one must find.
    let secrets = server.home.path().join(".quorate/secrets");
    fs::rename(secrets.join("cloud"), secrets.join("other")).unwrap();
    let script = "#!/bin/sh\ncat >/dev/null\necho '{\"machines\":[]}'\n";
    fs::write(secrets.join("other"), script).unwrap();
    let moved = server.run("cluster set shop --provider other").await;
    moved.code(2).assert_stderr("no longer find these machines");
    fs::copy(provider.path(), secrets.join("cloud")).unwrap();
    let task = delete_shop(&server, "").await;
    let watched = server.run(&format!("watch {task}")).await.code(0);
    watched.assert_stdout("stopped before stage 5 of 5, delete-machines");
    assert_eq!(provider.nodes(), [0, 1, 2]);
    server.run(&format!("continue {task} --yes-through delete-machines")).await.code(0);
    assert!(provider.nodes().is_empty());
    server.run("cluster list").await.code(0).assert_stdout("has no clusters");
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs rclone"]
async fn restored_cluster_reads_but_does_not_keep_the_sources_store() {
    let (server, _provider) = server_with_template(1).await;
    let data_centers = SimSpec::uniform(1, 1, 1).data_centers;
    let spec =
        SimSpec { data_centers, cluster_name: "old".into(), ..TestEnv::bare_spec(V5_0_4, 0) };
    let (old, store) = (TestEnv::from_spec(spec).await, create_store(&server.env));
    server.add_cluster("source", &old).await;
    server.run(&format!("cluster set source --store {store} --no-check")).await.code(0);
    server.run("backup -c source").await.code(0);
    let contents =
        |env: &TestEnv| (env.sim.tokens(0), env.sim.disk(0).rows("system_auth", "roles"));
    let expected = contents(&old);
    old.sim.stop().await.unwrap();

    let line = "restore-cluster --name copy --from-cluster source --tag latest --no-auth \
                --new-machines '1 dc=dc1 zones=rack1'";
    server.run(line).await.code(0);
    assert_eq!(contents(&server.env), expected);
    let copy = server.json("cluster show copy").await;
    assert!(copy["state"] == "ready" && copy["cluster_name"] == "copy", "{copy}");
    assert!(copy["settings"]["store"].is_null(), "{copy}");
    server.shutdown().await;
}

/// The server dies while it creates the machine, and comes back without the password's file, as a
/// standby would.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cluster_from_template_survives_crash_and_is_deleted() {
    let (mut server, provider) = server_with_template(1).await;
    let secrets = server.home.path().join(".quorate/secrets");
    server.run("cluster template set small --max-nodes 1").await.code(0);

    provider.hold("create");
    let mut client = server.spawn("create --name shop --new-machines 1");
    provider.wait_until_held().await;
    client.child.kill().await.unwrap();
    server.run("cluster list").await.code(0).assert_stdout("creating (task ");
    server.process.child.kill().await.unwrap();
    let mut files = fs::read_dir(&secrets).unwrap().map(|entry| entry.unwrap().path());
    let passwords = files.find(|path| path.to_string_lossy().contains("derived-")).unwrap();
    let file = fs::read_dir(&passwords).unwrap().next().unwrap().unwrap().path();
    let password = fs::read_to_string(file).unwrap().trim().to_owned();
    fs::remove_dir_all(passwords).unwrap();
    provider.release();
    server.restart().await;
    server.run("watch last").await.code(0);
    assert!(server.env.sim.can_log_in("admin", &password));
    server.run("cql -c shop 'SELECT cluster_name FROM system.local'").await.code(0);
    let grown = server.run("grow -c shop --new-machines 1").await;
    grown.code(2).assert_stderr("template small allows 1");

    let task = delete_shop(&server, "--yes-through delete-machines").await;
    server.run(&format!("watch {task}")).await.code(0);
    assert_eq!((provider.nodes(), provider.deleted()), (vec![], vec![0]));
    server.run("cluster list").await.code(0).assert_stdout("has no clusters");
    for name in ["log", ".quorate/server/server.db", ".quorate/state.db"] {
        let path = server.home.path().join(name);
        let recent = fs::read(path.with_extension("db-wal")).unwrap_or_default();
        let bytes = [fs::read(path).unwrap(), recent].concat();
        assert!(!String::from_utf8_lossy(&bytes).contains(&password), "{name}");
    }
    server.shutdown().await;
}

/// The window closes while the old node stops. The server must not park the job then, and the
/// runner must not put the replacement's start back.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn stopped_node_is_replaced_although_window_closes() {
    let server = ServerEnv::without_cluster(TestEnv::with_spares(V5_0_4, 1).await, &[]).await;
    server.add_cluster("prod", &server.env).await;
    let env = &server.env;
    // This keeps the job in its stage `stop-1`.
    (0..2).for_each(|observer| env.sim.misreport(observer, 2, Some(true)));
    let line = "replace -c prod --all --no-repair-first --except @0 --except @1 --new-host @3 \
                --accept-loss system_auth --no-gate hints --yes-through join-1 --output json";
    let mut client = server.spawn(&env.with_addresses(line));
    client.wait_for_line("still-up").await;
    server.run("set last --between '2090-01-07 UTC'").await.code(0);
    server.run("queue -c prod").await.code(0).assert_stdout("waits for its replacement");
    (0..2).for_each(|observer| env.sim.misreport(observer, 2, None));
    client.wait_for_line_with_all(&["\"queued\"", "2090"]).await;
    assert_eq!((env.sim.ring(), env.sim.missing_rows()), (vec![0, 1, 3], vec![]));
    client.child.kill().await.unwrap();
    server.shutdown().await;
}
