//! Grants in `plugin test`.
use crate::{component_cql::write_guest, plugins::plugin, test_env::TestEnv};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dry_run_gives_only_the_named_grants() {
    let env = TestEnv::new(1, 1, 1).await;
    let file = write_guest(&env, "oversteps");
    let test = async |flags: &str| {
        plugin(&env, &Vec::from_iter(["test", &file].into_iter().chain(flags.split(' ')))).await
    };
    let calls = test("--grant default-login").await.code(0);
    calls.assert_stdout("query: ok").assert_stdout("pass `--grant report-repairs`");
    test("-- --replace").await.code(3).assert_stderr("--grant change-ring");
    test("--grant change-ring,override-ring-checks -- --replace").await.code(0);
    test("--grant all").await.code(2).assert_stderr("use one of: ");
    env.shutdown().await;
}
