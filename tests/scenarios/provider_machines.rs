//! `grow`, `shrink` and `replace` with a provider. Nodes 0 to 2 are members.
use crate::provider_helpers::TestProvider;
use crate::test_env::TestEnv;
use quorate_sim::{
    NodetoolFault,
    SimRelease::{V4_1_9, V5_0_4},
};

impl TestProvider {
    /// Starts a provider that has each member as the machine `old-N`.
    pub async fn owning_members(env: &TestEnv) -> Self {
        let provider = Self::start(env).await;
        (0..env.sim.nodes().len()).for_each(|node| provider.own(node, &format!("old-{node}")));
        provider
    }

    /// Returns the verbs of all calls but `list`, with spaces between them.
    pub fn changing_verbs(&self) -> String {
        Vec::from_iter(self.calls().iter().filter_map(|it| Some(it.split_once(' ')?.0))).join(" ")
    }
}

fn replace_line(provider: &TestProvider) -> String {
    format!("replace --node @2 --new-machine --delete-machines {}", provider.flags())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn shrink_deletes_only_the_machine_that_grow_made() {
    let env = TestEnv::with_spares(V5_0_4, 1).await;
    let provider = TestProvider::start(&env).await;
    let flags = format!("--keep-seeds {}", provider.flags());
    env.expect_line(&format!("grow --new-machines 1 --no-cleanup {flags}"), 0, "at @3").await;
    assert_eq!(provider.machines()[0].zone, env.sim.location(0).1);
    let shrink = format!(
        "shrink --delete-machines --no-cleanup --disk-margin 0 --yes-through leave {flags}"
    );
    env.expect_line(&format!("{shrink} --node @2"), 1, "has no machine at @2").await;
    env.expect_line(&format!("{shrink} --node @3"), 0, "deleted the machine").await;
    assert_eq!(provider.deleted(), [3]);
    env.shutdown_with_ring(&[0, 1, 2]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn dead_machine_outlives_consent_and_repair() {
    let env = TestEnv::with_spares(V4_1_9, 1).await;
    let provider = TestProvider::owning_members(&env).await;
    env.kill_node(2).await;
    env.expect_line(
        &(replace_line(&provider) + " --max-wait 0s --keep-seeds"),
        4,
        "--yes-through machines",
    )
    .await;
    assert_eq!(provider.changing_verbs(), "");
    let fault = NodetoolFault::Refuses { command: "repair".into(), code: 2, stderr: "no".into() };
    env.sim.break_nodetool(3, Some(fault)).unwrap();
    env.expect_cli("continue last --yes-through power-off", 1, "nodetool repair").await;
    assert_eq!(provider.changing_verbs(), "create stop");
    env.sim.break_nodetool(3, None).unwrap();
    env.expect_cli("continue last --retry-failed", 0, "repaired; deleted machine old-2").await;
    assert_eq!(provider.nodes(), [0, 1, 3]);
    env.shutdown_with_ring(&[0, 1, 3]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn replace_accepts_destroyed_but_not_foreign_machine() {
    let env = TestEnv::with_spares(V5_0_4, 1).await;
    let provider = TestProvider::start(&env).await;
    env.kill_node(2).await;
    let line = format!("{} --keep-seeds --yes-through join", replace_line(&provider));
    env.expect_line(&line, 1, "has no machine at @2").await;
    env.sim.power_off(2).await;
    env.expect_line(&line, 0, "there was no old machine to delete").await;
    assert_eq!(provider.changing_verbs(), "create");
    env.shutdown_with_ring(&[0, 1, 3]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn refuses_flags_that_do_not_fit() {
    let env = TestEnv::with_spares(V5_0_4, 1).await;
    for (line, cause) in [
        ("grow --new-machines many", "a count from 1 to 1000"),
        ("grow --new-machines 1", "--provider"),
        ("grow --new-machines 1 --new-host @3", "cannot be used with"),
        ("replace --node @2 --delete-machines", "needs --new-machine"),
        ("replace --node @2 --new-machine --delete-machines --no-repair", "cannot be used with"),
        ("replace --new-host @3", "--node, or use --all"),
    ] {
        env.expect_line(line, 2, cause).await;
    }
    env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_power_off_without_dead_node_and_successor() {
    let env = TestEnv::with_spares(V5_0_4, 1).await;
    let provider = TestProvider::owning_members(&env).await;
    let line = format!("{} --yes-through join", replace_line(&provider));
    (0..3).for_each(|observer| env.sim.misreport(observer, 2, Some(false)));
    provider.choose_no_address(true);
    env.expect_line(&line, 3, "would use the wrong address for gossip").await;
    provider.choose_no_address(false);
    provider.set_quota(Some(3));
    let refused = env.spawn_line(&line).finish().await;
    assert_eq!(provider.changing_verbs(), "");
    refused.code(1).assert_stdout(&env.with_addresses("Cassandra still runs on @2"));
    env.sim.kill(2);
    env.expect_line(&line, 1, "quota").await;
    assert_eq!(provider.changing_verbs(), "create");
    env.shutdown().await;
}
