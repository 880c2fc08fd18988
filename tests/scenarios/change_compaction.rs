//! `change-compaction` over quorate's own JMX client. `bundled_scripts` has its way with jmxterm.
use crate::test_env::{CliOutput, TestEnv};
use quorate_sim::SimRelease;
use serde_json::{Value, json};

const LEVELED: &str = r#"{"class": "LeveledCompactionStrategy", "fanout_size": "8"}"#;
const ORDERS: &str = "org.apache.cassandra.db:type=Tables,keyspace=shop,table=orders";

fn flags(options: &str) -> [&str; 4] {
    ["--table", "shop.orders", "--compaction-parameters-json", options]
}

fn write_count(env: &TestEnv) -> usize {
    env.sim.steps().iter().filter(|step| step.1 == "set-attribute").count()
}

async fn undo_of(env: &TestEnv, job: &str) -> Value {
    let shown = env.run_cli(&["show", job, "--output", "json"]).await.code(0);
    serde_json::from_str::<Value>(&shown.out).unwrap()["undo"].take()
}

async fn run_line(env: &TestEnv, line: &str) -> CliOutput {
    let words = shlex::split(line).unwrap();
    env.run_cli(&Vec::from_iter(words[1..].iter().map(String::as_str))).await
}

/// The kill comes after the write has arrived, and before its answer.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn killed_job_sets_once_and_can_be_undone() {
    let env = TestEnv::small(SimRelease::V5_0_4, 2).await;
    env.sim.hold("attribute-set");
    let mut child =
        env.spawn_job("change-compaction", &[&flags(LEVELED)[..], &["-j", "1"]].concat());
    tokio::select! {
        () = env.wait_until(|sim| sim.held_calls() > 0) => {}
        end = child.wait() => panic!("the job ended before its write: {end:?}"),
    }
    child.kill().await.unwrap();
    env.sim.release_all();
    let in_doubt = undo_of(&env, "last").await;
    assert_eq!(
        (&in_doubt[0]["certain"], &in_doubt[0]["attributes"][0]["bean"]),
        (&json!(false), &json!(ORDERS))
    );

    let done = env.run_cli(&["continue", "last"]).await.code(0);
    assert_eq!(
        (write_count(&env), [0, 1].map(|node| env.sim.calls_of(node, "compact").len())),
        (2, [1, 1])
    );
    let undo = undo_of(&env, "last").await;
    assert_eq!((undo.as_array().unwrap().len(), &undo[0]["certain"]), (1, &json!(true)));
    let old = undo[0]["attributes"][0]["before"].as_str().unwrap();
    assert!(old.contains("SizeTiered"), "{undo}");

    let text = done.out + &done.err;
    let hint = text.split('`').find(|part| part.starts_with("quorate cql")).expect(&text);
    let statement = r#"ALTER TABLE "shop"."orders" WITH compaction = {'class': 'LeveledCompactionStrategy', 'fanout_size': '8'}"#;
    assert!(shlex::split(hint).unwrap().contains(&statement.to_owned()), "{hint}");

    let undone = run_line(&env, undo[0]["line"].as_str().unwrap()).await.code(0);
    assert!((undone.out + &undone.err).contains(&format!("and has {old}")));
    env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn refusals_change_nothing_and_name_their_cure() {
    let env = TestEnv::small(SimRelease::V4_1_9, 1).await;
    let run = async |options, more: &[&str]| {
        env.run_job("change-compaction", &[&flags(options)[..], more].concat()).await
    };
    run(LEVELED, &["--dry-run"]).await.code(0).assert_stdout(": shop ");
    assert_eq!(env.sim.calls_of(0, "tablestats").len(), 1, "only the sizes need nodetool");
    run(LEVELED, &["--jmx", "off"]).await.code(1).assert_stdout("--jmxterm-jar-location PATH");
    assert_eq!((write_count(&env), env.sim.calls_of(0, "stop").len()), (0, 0));

    let unified = run(r#"{"class": "UnifiedCompactionStrategy"}"#, &[]).await.code(1);
    unified.assert_stdout("shop.orders does not take the options: Unable to find compaction");
    assert_eq!(undo_of(&env, "last").await, Value::Null);
    assert_eq!(env.sim.calls_of(0, "compact").len(), 0);
    env.shutdown_unharmed().await;
}

/// One command line would give the second table the options of the first.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tables_with_different_options_get_a_list_of_them() {
    let env = TestEnv::small(SimRelease::V4_1_9, 1).await;
    env.run_job("change-compaction", &flags(LEVELED)).await.code(0);
    let both = [&flags(LEVELED)[..], &["--table", "shop.customers"]].concat();
    env.run_job("change-compaction", &both).await.code(0);
    let shown =
        env.run_cli(&["show", "last"]).await.code(0).assert_stdout("undo     by hand on 1 node");
    let undo = shown.out.lines().find(|line| line.starts_with("undo")).unwrap();
    assert!(undo.contains("table=customers was {") && !undo.contains("table=orders"), "{undo}");
    env.shutdown_unharmed().await;
}
