//! Checks of the service command before a node is drained.
use crate::stage::{Stage, script};

fn assert_nothing_drained(stage: &Stage) {
    for node in 0..stage.sim.nodes().len() {
        let calls = stage.sim.nodetool_arguments(node);
        assert!(!calls.iter().flatten().any(|word| word == "drain"), "node {node} was drained");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn wrong_service_is_refused_before_any_drain() {
    let stage = Stage::new(1, 3, 1).await;
    for (service, reason) in [
        ("no-such-program {verb} cassandra", "no-such-program isn't in the PATH"),
        ("sudo service casandra {verb}", "systemd has no unit casandra"),
    ] {
        let flags = ["--service", service];
        stage.job("restart", &flags).await.code(3).complains(reason).complains("--service");
        stage.look("doctor", &flags).await.code(1).says(reason);
    }
    assert_nothing_drained(&stage);
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn forgotten_sudo_is_refused_and_continue_adds_it() {
    let stage = Stage::new(1, 3, 1).await;
    stage.sim.require_sudo(1);
    let reason = "may not stop and start the unit cassandra";
    stage.look("doctor", &[]).await.code(1).says(reason).says("--sudo");
    stage.job("restart", &[]).await.code(3).complains(reason).complains("add --sudo");
    assert_nothing_drained(&stage);

    // The job goes on without sudo in its service command, so only `--sudo` lets it finish.
    let sudo = ["--service", "sudo service cassandra {verb}", "--stop-after", "1"];
    let job = stage.job("restart", &sudo).await.code(4).job();
    stage.sim.require_sudo(0);
    stage.sim.require_sudo(2);
    let plain = ["continue", &job, "--service", "service cassandra {verb}"];
    stage.call(&plain).await.code(3).complains(reason);
    stage.call(&[&plain[..], &["--sudo", "--stop-after", "1"]].concat()).await.code(4);
    stage.call(&["continue", &job]).await.code(0).says("3 nodes done");
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn continue_corrects_a_wrapper_that_failed() {
    let stage = Stage::new(1, 3, 1).await;
    let wrapper = script(&stage.home.path().join("ctl"), "echo 'Permission denied' >&2; exit 1");
    let flags = ["--service", &format!("{wrapper} {{verb}}")];
    let said = stage.job("restart", &flags).await.code(1);
    let job = said.says("try --sudo").says("--retry-failed` takes --sudo and --service").job();

    let retry = ["continue", &job, "--retry-failed", "--stop-after", "1", "--service"];
    stage.call(&[&retry[..], &["svc"]].concat()).await.code(2).complains("lacks {verb}");
    stage.call(&[&retry[..], &["svc {verb}"]].concat()).await.code(3).complains("svc isn't in");
    stage.call(&[&retry[..], &["systemctl {verb} cassandra"]].concat()).await.code(4);
    stage.call(&["continue", &job]).await.code(0).says("3 nodes done");
    stage.end().await;
}

/// The first node's restart removes the wrapper that the preflight had found.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn service_is_checked_again_before_each_drain() {
    let stage = Stage::new(1, 3, 1).await;
    let text = "[ $1 = stop ] || rm \"$0\"; exec service cassandra $1";
    let wrapper = script(&stage.home.path().join("ctl"), text);
    let said = stage.job("restart", &["--service", &format!("{wrapper} {{verb}}")]).await;
    said.code(1).says("Cassandra was not stopped").says("1 done, 1 failed");
    assert!((0..3).all(|node| stage.sim.serves_clients(node)));
    stage.end().await;
}
