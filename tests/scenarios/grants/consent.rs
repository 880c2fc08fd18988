//! A plugin does only what its consent screen says, and the template works with saved settings.
use crate::{
    component_cql::write_guest,
    plugins::{component, plugin, text},
    repair_status::{spec_with_cql, table},
    test_env::{CliOutput, TestEnv},
};
use quorate_sim::SimRelease;
use serde_json::Value;
use std::fs;

async fn save_as_prod(env: &TestEnv, settings: &[&str]) {
    let mut words = env.job_args("cluster", settings);
    words.splice(1..1, ["add".into(), "prod".into()]);
    env.run_cli(&Vec::from_iter(words.iter().map(String::as_str))).await.code(0);
}

async fn run(env: &TestEnv, line: &str) -> CliOutput {
    env.run_cli(&Vec::from_iter(line.split(' '))).await
}

/// Returns whether the history has a repair of `shop.customers`, and a complete backup.
async fn history(env: &TestEnv) -> (bool, bool) {
    let status = run(env, "repairs status -c prod --output json").await;
    let status: Value = serde_json::from_str(&status.out).unwrap();
    (!table(&status, "customers")["repaired"].is_null(), !status["last_backup"].is_null())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn history_needs_a_grant_or_an_earlier_installation() {
    let env = TestEnv::from_spec(spec_with_cql()).await;
    save_as_prod(&env, &[]).await;
    let file = write_guest(&env, "oversteps");
    plugin(&env, &["add", &file, "--as", "backup", "--grant", "nodetool,cql,cql-change"])
        .await
        .code(0);
    assert_eq!(history(&env).await, (false, false));
    let denied = run(&env, "backup -c prod").await.code(0);
    let emptied_directories = env.nodetool_counts("enablefullquerylog");
    assert_eq!((history(&env).await, emptied_directories), ((false, false), [0; 3]));
    for grant in ["default-login", "nodetool-files", "report-repairs", "report-backups"] {
        assert!(
            format!("{denied:?}").contains(&format!("plugin grant backup {grant}")),
            "{denied:?}"
        );
    }

    // A grant reaches a job that has begun, unless a policy forbids it.
    let policy = env.home.path().join(".quorate/policy.toml");
    let allow_only_imports =
        || fs::write(&policy, "capabilities = ['nodetool', 'cql', 'cql-change']").unwrap();
    let lock = policy.with_file_name("plugins.lock");
    let released_lock = fs::read_to_string(&lock).unwrap().replace("explicit-grants = true\n", "");
    let job = run(&env, "backup -c prod --stop-after 1").await.code(4).job_id();
    run(&env, "plugin grant backup default-login").await.code(0).assert_stdout("as a superuser");
    allow_only_imports();
    let forbidden = "default-login, which is not allowed";
    run(&env, "plugin grant backup default-login").await.code(3).assert_stderr(forbidden);
    env.run_cli(&["continue", &job]).await.code(3).assert_stderr(forbidden);
    fs::remove_file(&policy).unwrap();
    env.run_cli(&["continue", &job]).await.code(0).assert_stdout("query: ok");

    allow_only_imports();
    fs::write(lock, released_lock).unwrap();
    run(&env, "plugin info backup").await.code(0).assert_stdout("may record data as repaired");
    run(&env, "backup -c prod --stop-after 1").await.code(4).assert_stdout("repair: ok");
    run(&env, "continue last")
        .await
        .code(0)
        .assert_stdout("repair: ok")
        .assert_stdout("query: denied");
    assert_eq!(history(&env).await, (true, true));
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn plan_accepts_loss_only_with_consent() {
    let env = TestEnv::from_spec(spec_with_cql()).await;
    save_as_prod(&env, &[]).await;
    let file = write_guest(&env, "oversteps");
    plugin(&env, &["add", &file, "--as", "oversteps", "--grant", "nodetool,cql,cql-change"])
        .await
        .code(0);
    let (job, plan) = ("oversteps -c prod --replace", "plan oversteps -c prod --replace");
    run(&env, job).await.code(3).assert_stderr("plugin grant oversteps change-ring");
    run(&env, "plugin grant oversteps change-ring").await.code(0);
    run(&env, job).await.code(3).assert_stderr("assumes `--accept-loss system_auth`");
    let shown = "accepts DATA LOSS in these keyspaces: system_auth";
    run(&env, &format!("{plan} --accept-loss system_auth")).await.code(0).assert_stdout(shown);
    run(&env, "plugin grant oversteps override-ring-checks").await.code(0);
    run(&env, &format!("{plan} --output json"))
        .await
        .code(0)
        .assert_stdout(r#""accept_loss":["system_auth"]"#);

    // A declared permission is on the screen, and needs a grant.
    let declaring = component(&env, "assassinate");
    plugin(&env, &["add", text(&declaring), "--yes"])
        .await
        .code(3)
        .assert_stdout("may add, replace and remove nodes of the ring (change-ring)")
        .assert_stderr(",change-ring");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn template_restarts_with_the_saved_service() {
    let env = TestEnv::installed(SimRelease::V5_0_4).await;
    save_as_prod(&env, &["--service", "systemctl {verb} cassandra"]).await;
    let file = write_guest(&env, "template");
    let page = include_str!("../../../docs/how-to/test-a-plugin.md");
    let sample = page.split("```").find_map(|block| block.strip_prefix("toml")).unwrap();
    let topology = env.home.path().join("nodes.toml");
    std::fs::write(&topology, sample).unwrap();
    let tested = plugin(&env, &["test", &file, "--topology", topology.to_str().unwrap()]).await;
    tested.code(1).assert_stdout("  done: restarted\non node2\n");
    plugin(&env, &["add", &file, "--grant", "nodetool,service"]).await.code(0);
    let line = env.with_addresses("hello-restart -c prod --host @0");
    run(&env, &line).await.code(0);
    assert!(env.sim.serves_clients(0));
    run(&env, "plugin why last").await.code(0).assert_stdout("systemctl start cassandra");

    // The other blocks: in a dry run with a crash after each call, and then on a stopped node.
    let file = write_guest(&env, "blocks");
    let steps = ["stop", "edit concurrent_reads=64", "edit a=1", "read concurrent_reads", "start"];
    let steps = steps.map(|step| ["--step", step]).concat();
    let tested = plugin(&env, &[&["test", &file, "--"][..], &steps].concat()).await.code(0);
    tested.assert_stdout(r#"stopped true denied [Text("64")] started"#);
    let grants = "jmx-write,service,settings,settings-change,settings-save";
    let added = plugin(&env, &["add", &file, "--grant", grants]).await;
    added.code(0).assert_stdout("decides what they do: --dry-run");
    let dry_run = env.run_job_on_seed("blocks", &["--dry-run", "--step", "stop"]).await.code(0);
    assert!(format!("{dry_run:?}").contains("--dry-run is a flag of `blocks`"), "{dry_run:?}");
    assert!(env.sim.serves_clients(0));
    env.run_job_on_seed("blocks", &steps).await.code(0);
    assert!(env.yamls()[0].contains("concurrent_reads: 64 # 16 for each drive"));
    let why = run(&env, "plugin why last").await.code(0);
    why.assert_stdout("settings-change edit concurrent_reads=64: read /");
    assert!(!env.sim.disk(0).yaml().with_extension("yaml.quorate-was").exists());
    env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn maintenance_marks_need_a_grant() {
    let env = TestEnv::installed(SimRelease::V5_0_4).await;
    save_as_prod(&env, &[]).await;
    let file = component(&env, "node-start");
    let add = format!("plugin add {} --as wake --grant nodetool,files,shell,script", text(&file));
    let refusal = run(&env, &add).await.code(3).assert_stdout("their marks (end-maintenance)");
    refusal.assert_stderr("did not grant: end-maintenance");
    run(&env, &format!("{add},end-maintenance")).await.code(0);
    env.expect_cli("node stop @1 -c prod", 0, "in maintenance").await;
    env.expect_cli("plugin why last", 0, "begin-maintenance set the mark  on @1: ok").await;

    // An earlier release installed the plugin without that grant.
    let lock = env.home.path().join(".quorate/plugins.lock");
    fs::write(&lock, fs::read_to_string(&lock).unwrap().replace("\"end-maintenance\", ", ""))
        .unwrap();
    let wake = env.with_addresses("wake -c prod --node @1");
    let refusal = run(&env, &wake).await.code(3).err;
    assert!(!env.sim.is_live(1));
    let hint = refusal.split('`').find_map(|part| part.strip_prefix("quorate ")).expect(&refusal);
    let policy = lock.with_file_name("policy.toml");
    fs::write(&policy, "capabilities = ['nodetool', 'files', 'shell', 'script']").unwrap();
    run(&env, hint).await.code(3).assert_stderr("end-maintenance, which is not allowed");
    fs::remove_file(policy).unwrap();
    run(&env, hint).await.code(0);
    run(&env, &wake).await.code(0);
    env.expect_cli("plugin why last", 0, "end-maintenance remove the mark  on @1: ok").await;
    env.shutdown().await;
}
