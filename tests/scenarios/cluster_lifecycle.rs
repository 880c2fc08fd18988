//! The named cluster, its password and its machines, from `create` to `delete`.
use crate::provider_helpers::TestProvider;
use crate::shared_cache::compile_script;
use crate::shell::terminal::Terminal;
use crate::test_env::{TestEnv, send_signal, wait_for_exit, wait_for_file, write_script};
use quorate_sim::{NodetoolFault, SimRelease::V5_0_4, SimSpec};
use serde_json::{Value, json};
use std::{fs, os::unix::fs::PermissionsExt, path::PathBuf};

fn state_path(env: &TestEnv, name: &str) -> PathBuf {
    env.home.path().join(".quorate").join(name)
}

async fn json_of(env: &TestEnv, line: &str) -> Value {
    serde_json::from_str(&env.expect_cli(&format!("{line} --output json"), 0, "").await.out)
        .unwrap()
}

/// Writes a description, and returns the command line that uses it.
fn describe(env: &TestEnv, text: &str) -> String {
    let path = env.home.path().join("prod.toml");
    fs::write(&path, env.with_addresses(text)).unwrap();
    format!("create --file {} {}", path.display(), env.access_flags())
}

async fn add_prod(env: &TestEnv, flags: &str) {
    let line = format!("cluster add prod --seed-host @0 {} {flags}", env.access_flags());
    env.expect_cli(&line, 0, "saved cluster").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn described_cluster_is_saved_pinned_and_retired() {
    let env = TestEnv::bare(V5_0_4, 1).await;
    let provider = TestProvider::start(&env).await;
    let text = "name = 'other'\nprovider = 'provider'\nstable = '1h'\nssh-handshakes = 7\n\
                [provider-settings]\nimage = 'old'\nsize = 4\n\
                [cassandra]\nconcurrent_reads = 40\nconcurrent_writes = 41\n\
                [[data-center]]\nname = 'eu'\nzones = ['a']\nmachines = 1";
    let flags = "--name prod --provider-setting image=new --set concurrent_reads=50";
    let create = format!("{} {flags}", describe(&env, text));
    let plan = env.expect_cli(&format!("plan {create}"), 0, "only a plan").await.out;
    for line in ["--num-tokens 16 (default)", "--set concurrent_writes=41", "image=new"] {
        assert!(plan.contains(&format!("  {line}\n")), "{plan}");
    }
    assert!(!plan.contains("no impact"), "{plan}");
    assert!(!state_path(&env, "clusters").exists() && provider.nodes().is_empty());

    let job = env.expect_cli(&create, 0, "saved the cluster as prod").await.job_id();
    let file = state_path(&env, "clusters/prod.password");
    let password = fs::read_to_string(&file).unwrap();
    assert!(env.sim.can_log_in("admin", password.trim()));
    assert_eq!(fs::metadata(&file).unwrap().permissions().mode() & 0o777, 0o600);
    let yaml = fs::read_to_string(env.sim.disk(0).yaml()).unwrap();
    assert!(yaml.contains("concurrent_reads: 50") && yaml.contains("concurrent_writes: 41"));
    let tag = provider.machines()[0].tag.clone();
    let mut expected = json!({
        "seed-host": [env.sim.address(0)], "ssh-config": env.sim.ssh_config(), "ssh-handshakes": 7,
        "stable": "200ms", "round-pause": "100ms",
        "cql-username": "admin", "cql-password-from": format!("file:{}", file.display()),
        "provider": provider.path(), "provider-tag": tag,
        "provider-setting": ["image=new", "size=4"],
    });
    if let [_, mode] = env.jmx_flags {
        expected["jmx"] = json!(mode);
    }
    assert_eq!(json_of(&env, "cluster show prod").await["settings"], expected);
    env.expect_cli(&create, 2, "already exists").await;

    // The state after a crash between the last record and the saving.
    fs::remove_file(state_path(&env, "clusters/prod.toml")).unwrap();
    fs::remove_dir_all(state_path(&env, "clusters/applied")).unwrap();
    env.expect_cli("continue last", 0, "saved the cluster as prod").await;
    env.expect_cli("cluster set prod --label env=test", 0, "connected to").await;
    env.expect_cli("topology -c prod --without provider-tag", 3, "host key").await;
    assert_eq!(json_of(&env, "machines list -c prod").await["machines"][0]["in_ring"], true);

    let delete = "delete -c prod --confirm prod --delete-machines --yes-through delete-machines";
    env.expect_cli(delete, 0, "the name prod is free").await;
    let retired = fs::read_dir(state_path(&env, "clusters/deleted")).unwrap().next().unwrap();
    assert_eq!(
        fs::read_to_string(retired.unwrap().path().join("prod.password")).unwrap(),
        password
    );
    assert!(!file.exists());
    assert_eq!(fs::read(state_path(&env, &format!("machines/{tag}/known_hosts"))).unwrap(), b"");
    env.expect_cli(&format!("continue {job}"), 0, "is done").await;
    env.expect_cli("cluster list", 0, "no saved clusters").await;
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn create_refuses_bad_flags_and_descriptions() {
    let env = TestEnv::bare(V5_0_4, 1).await;
    let open = write_script(&env.home.path().join("open"), "#!/bin/sh\n");
    fs::set_permissions(&open, fs::Permissions::from_mode(0o777)).unwrap();
    for (flags, text) in [
        ("", "needs --name"),
        ("--name ../a", "--name: expected"),
        ("--name a -c prod", "takes no -c"),
        ("--name a --host @0", "takes no --node"),
        ("--name a --provider aws", "ec2, netns, nova or the path"),
        ("--name a --provider-setting a=b", "needs --provider"),
        (&format!("--name a --provider {open}"), "writable by other users"),
    ] {
        env.expect_cli(format!("create --new-host @0 {flags}").trim(), 2, text).await;
    }
    env.expect_cli("create prod", 2, "write --name prod").await;
    env.expect_cli("create --new-machines 3 zones=a,b,c", 2, "in quotes").await;
    env.expect_cli("remove-dc --source-dc dc1", 2, "did you mean --dc?").await;
    for (text, line) in [
        ("num-tokens = 0\nDC hosts = ['@0']", 2),
        ("[cassandra]\ncluster_name = 'x'\nDC hosts = ['@0']", 3),
        ("DC hosts = ['@0',\n'db2']", 5),
        ("DC hosts = ['@0',\n'@0']", 5),
        ("DC zones = ['a', 'b']\nmachines = 1", 5),
    ] {
        let text = format!("name = 'a'\n{}", text.replace("DC", "[[data-center]]\nname = 'eu'\n"));
        env.expect_cli(&describe(&env, &text), 2, &format!("prod.toml:{line}")).await;
    }
    assert!(!state_path(&env, "clusters").exists());
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cancelled_create_frees_its_name_and_machines() {
    let env = TestEnv::bare(V5_0_4, 2).await;
    let provider = TestProvider::start(&env).await;
    provider.own(1, "not-of-this-job");
    // The machine exists, but the journal never learns of it.
    provider.die_after_next("create");
    provider.fail_next("create", 1);
    let create =
        format!("create --name a --new-machines 1 {} {}", provider.flags(), env.access_flags());
    for line in [&format!("plan {create}"), &create] {
        provider.fail_next("list", 1);
        env.expect_cli(line, 3, "no job was started").await;
    }
    let failed = env.expect_cli(&create, 1, "the cloud has refused").await;
    let (job, text) = (failed.job_id(), failed.out + &failed.err);
    let delete = format!("`quorate machines delete --job {job}`");
    let advice = format!("to change a flag: `quorate cancel {job}`, {delete}, then create");
    assert!(text.contains(&advice) && !text.contains("quorate skip"), "{text}");
    env.expect_cli(&create, 2, &format!("quorate cancel {job}")).await;
    env.expect_cli("machines delete --job last --yes", 2, "may still need").await;
    assert!(!env.expect_cli("cancel last", 0, &delete).await.err.contains("continue"));
    assert_eq!(json_of(&env, "machines list --job last").await["machines"][0]["in_ring"], false);
    env.expect_cli("cleanup-jobs --max-job-age 0", 0, "has not joined; run").await;
    env.expect_cli("machines delete --job last", 3, "not confirmed").await;
    assert_eq!(provider.nodes(), [0, 1]);
    env.expect_cli("machines delete --job last --yes", 0, "deleted a-").await;
    assert_eq!(provider.nodes(), [1]);
    env.expect_cli(&create, 1, "password that is already in").await;
    env.run_cli(&["cleanup-jobs", "--max-job-age", "0"]).await.code(0).assert_stdout(&job);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn machines_of_deleted_cluster_go_unless_in_use() {
    let env = TestEnv::from_spec(SimSpec { spares: 1, ..TestEnv::one_rack_spec(V5_0_4, 1) }).await;
    let provider = TestProvider::owning_members(&env).await;
    provider.own(1, "never-a-node");
    add_prod(&env, &provider.flags()).await;
    let files = [env.sim.disk(0).yaml(), state_path(&env, "clusters/prod.toml")];
    let [yaml, saved] = files.each_ref().map(|path| fs::read(path).unwrap());
    let job = env.expect_cli("delete -c prod --confirm prod", 0, "machines remain").await.job_id();
    let delete = format!("machines delete --job {job}");
    env.expect_cli(&delete, 3, "All data on these machines").await;

    let delete = format!("{delete} --yes");
    fs::write(&files[1], saved).unwrap();
    fs::set_permissions(&files[1], fs::Permissions::from_mode(0o600)).unwrap();
    env.expect_cli(&delete, 3, "the saved cluster prod has the tag").await;
    fs::remove_file(&files[1]).unwrap();
    fs::write(&files[0], yaml).unwrap();
    env.sim.start_node(0);
    env.wait_until(|sim| sim.serves_clients(0)).await;
    env.expect_cli(&delete, 3, "Cassandra runs on @0").await;
    env.kill_node(0).await;
    let config = fs::read_to_string(env.sim.ssh_config()).unwrap();
    fs::write(env.sim.ssh_config(), format!("ProxyCommand false\n{config}")).unwrap();
    env.expect_cli(&delete, 0, "cannot check that Cassandra is stopped").await;
    fs::write(env.sim.ssh_config(), config).unwrap();
    assert_eq!(provider.nodes(), [0, 1]);

    env.expect_cli(&delete, 0, "was not a node of the cluster").await;
    assert_eq!(provider.nodes(), [1]);
    env.expect_cli(&delete, 0, "has no machine to delete").await;
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn orphaned_provider_holds_its_lock_and_has_no_password() {
    let env = TestEnv::bare(V5_0_4, 1).await;
    let (home, config) = (env.home.path(), env.sim.ssh_config().display().to_string());
    let script = "#!/bin/sh\ncd\n[ $1 = list ] && exec echo '{\"machines\": []}'\n\
                  env >new; mv new seen; while [ -e seen ]; do sleep 0.05; done\n";
    write_script(&home.join("slow"), script);
    let line = "create --name a --new-machines 1 --provider ./slow --provider-tag t \
                --admin-password-from env:ADMIN -F";
    let mut command = env.command(&Vec::from_iter(line.split(' ').chain([&*config])));
    command.envs(["ADMIN", "QUORATE_CQL_PASSWORD", "QUORATE_TOKEN"].map(|name| (name, "hunter2")));
    let child = command.env("QUORATE_CLUSTER", "ignored").current_dir(home).spawn().unwrap();
    wait_for_file(&home.join("seen")).await;
    send_signal(&child, "KILL");
    wait_for_exit(child).await;
    let seen = fs::read_to_string(home.join("seen")).unwrap();
    assert!(seen.contains("USER=operator") && !seen.contains("hunter2"), "{seen}");
    let lock = fs::read_dir(state_path(&env, "machines/t")).unwrap().next().unwrap();
    let lock = fs::File::open(lock.unwrap().path()).unwrap();
    assert!(lock.try_lock().is_err());
    fs::remove_file(home.join("seen")).unwrap();
    lock.lock().unwrap();
    env.expect_cli("machines list --job last", 0, "no machine has the tag t").await;
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn scripts_keep_the_new_names() {
    let env = TestEnv::new(1, 1, 1).await;
    fs::create_dir_all(state_path(&env, "commands")).unwrap();
    for name in ["machines", "create", "delete"] {
        let header = r#"# C* argument: {"option":"--provider", "name":"P", "description":"p"}"#;
        let script = format!("#!/bin/sh\n{header}\necho $P >~/{name}\n");
        let path = write_script(&state_path(&env, &format!("commands/{name}.sh")), &script);
        compile_script(name, &fs::read(path).unwrap());
        env.expect_line(&format!("{name} --provider mine --impact none --force"), 0, "").await;
        assert_eq!(fs::read_to_string(env.sim.home(0).join(name)).unwrap(), "mine\n");
    }
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn shell_asks_for_the_name_before_delete() {
    let env = TestEnv::one_rack(V5_0_4, 1).await;
    add_prod(&env, "").await;
    for saved in ["confirm=prod", "purge=true", "delete-machines=true", "ignore-clients=true"] {
        let line = format!("cluster set prod --arg delete.{saved}");
        env.expect_cli(&line, 2, "cannot be saved").await;
    }
    let mut terminal = Terminal::open(&env, "-c prod", &[]).await;
    assert!(terminal.run("create --name prod").await.contains("already exists"));
    let wrong = "you typed test, but the name of this cluster is prod";
    for (answer, text) in [("", "cancelled"), ("test", wrong), ("prod", "is free")] {
        assert!(env.sim.serves_clients(0));
        terminal.send("delete --plain\r").await;
        terminal.expect("renamed, not removed").await;
        terminal.expect("Type its name: ").await;
        terminal.send(&format!("{answer}\r")).await;
        terminal.expect(text).await;
        terminal.prompt().await;
    }
    terminal.exit().await;
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn machines_delete_keeps_members_and_needs_the_ring() {
    let env = TestEnv::from_spec(SimSpec { spares: 2, ..TestEnv::small_spec(V5_0_4, 1, 1) }).await;
    let provider = TestProvider::start(&env).await;
    add_prod(&env, &provider.flags()).await;
    env.expect_cli("grow -c prod --new-machines 2 --settle 1ms --stop-after 1", 4, "has joined")
        .await;
    env.expect_cli("cancel last", 0, "").await;
    env.expect_cli("doctor -c prod", 0, "1 machine with no node in the ring").await;
    env.expect_cli("cluster set prod --protect --no-check", 0, "").await;
    env.expect_cli("machines delete --job last", 3, "not confirmed").await;
    env.expect_cli("cluster set prod --nodetool false --jmx off --no-check", 0, "").await;
    env.expect_cli("machines list -c prod", 1, "unknown").await;
    env.expect_cli("machines delete --job last --yes", 3, "while the ring cannot be read").await;
    env.expect_cli("cluster remove prod", 0, "").await;
    env.expect_cli("machines delete --job last --yes", 0, "it is in the ring").await;
    assert_eq!(provider.nodes(), env.sim.ring()[1..]);
    env.expect_cli("continue last --reopen", 3, "deleted").await;
    let cleaned = env.expect_cli("cleanup-jobs --max-job-age 0 -v", 0, "removed").await;
    assert!(!(cleaned.out + &cleaned.err).contains("new-"));
    env.shutdown().await;
}

/// The first `create` fails while the CQL ports are still closed. The second is stopped, and is
/// saved with its SSH destinations.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn half_created_cluster_is_deleted_and_created_again() {
    let env = TestEnv::bare(V5_0_4, 2).await;
    let access = env.access_flags();
    let create = format!("create --name prod --new-host @0 --new-host @1 {access}");
    let (command, stderr) = ("repair".into(), "error: no".into());
    env.sim.break_nodetool(0, Some(NodetoolFault::Refuses { command, code: 2, stderr })).unwrap();
    env.expect_cli(&create, 1, "nodetool repair").await;
    env.sim.break_nodetool(0, None).unwrap();
    env.expect_cli("cancel last", 0, "is cancelled").await;
    let delete = "delete -c prod --confirm prod --via nodetool --purge --yes-through purge";
    env.expect_cli(&format!("{delete} {access}"), 0, "purged the data").await;

    let config = fs::read_to_string(env.sim.ssh_config()).unwrap();
    let alias = env.with_addresses("Host second\nHostName @1\nMatch final all\n");
    fs::write(env.sim.ssh_config(), alias + &config).unwrap();
    let text = "name = 'prod'\n[[data-center]]\nname = 'dc1'\nhosts = ['@0', '@1 ssh=second']";
    env.expect_cli(&format!("{} --stop-after 1", describe(&env, text)), 4, "as prod").await;
    env.expect_cli("cluster set prod --label team=a --no-check", 0, "").await;
    env.expect_cli("continue last", 0, "").await;
    let saved = json_of(&env, "cluster show prod").await;
    assert_eq!(saved["settings"]["seed-host"].as_array().unwrap().len(), 2);
    assert_eq!(saved["labels"]["team"], "a");
    let map = fs::read_to_string(saved["settings"]["host-map"].as_str().unwrap()).unwrap();
    assert_eq!(map, env.with_addresses("@1 second\n"));
    env.expect_cli("status -c prod", 0, "").await;
    assert_eq!((env.sim.ring(), env.sim.default_login_exposures()), (vec![0, 1], vec![]));
    assert!(env.sim.serves_clients(0) && env.sim.serves_clients(1));
    env.shutdown().await;
}
