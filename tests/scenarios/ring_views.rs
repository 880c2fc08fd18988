//! What one node shows of the ring may be incomplete: another one is asked as well.
use crate::{
    file_cluster::FileCluster,
    test_env::{CliOutput, RunningCli, TestEnv, write_script},
};
use std::fs;

const CASE: &str = "seed-sees-unknown-dc";
const LOST: &str = "8d0038ec-4265-4644-b81f-9c58d6645fa9";

async fn plan(case: &FileCluster, seed: &str) -> CliOutput {
    case.run(&["plan", "par"], seed, &["--dc-parallel", "true"]).await
}

#[tokio::test]
async fn plan_is_refused_if_views_differ() {
    let case = FileCluster::new(CASE);
    let told = "192.0.2.1 shows 192.0.2.2 in rack UNKNOWN_RACK of UNKNOWN_DC, 192.0.2.2 shows it in rack 1a of us-east";
    let output = plan(&case, "192.0.2.1").await.code(3);
    assert_eq!(output.out, "");
    output
        .assert_stderr("cannot make a plan: the nodes disagree about the ring")
        .assert_stderr(told)
        .assert_stderr("gossip is incomplete on 192.0.2.1: wait a minute")
        .assert_stderr("`nodetool disablegossip` and `nodetool enablegossip` on 192.0.2.2")
        .assert_stderr("from another node, pass it as --seed-host")
        .assert_stderr("nothing was touched");
    // Nor from one of those that know better.
    let output = plan(&case, "192.0.2.3").await.code(3);
    output.assert_stderr("192.0.2.1 shows it in rack UNKNOWN_RACK of UNKNOWN_DC");
}

#[tokio::test]
async fn detects_seed_missing_rack_or_node() {
    let case = FileCluster::new(CASE);
    // The data center is known, the rack isn't.
    case.write("status.txt", &case.read("192.0.2.3/status.txt"));
    case.replace(&["status.txt"], &format!("{LOST}  1a"), &format!("{LOST}  UNKNOWN_RACK"));
    for name in ["describecluster", "describering_shop", "describering_system_auth", "ring"] {
        case.write(&format!("{name}.txt"), &case.read(&format!("192.0.2.3/{name}.txt")));
    }
    let output = plan(&case, "192.0.2.1").await.code(3);
    output.assert_stderr("192.0.2.1 shows 192.0.2.2 in rack UNKNOWN_RACK of us-east");

    // It doesn't show the node at all.
    let case = FileCluster::new(CASE);
    let tokens =
        ["-1897532208777639759", "755834759156019317", "915533473134040694", "4005674271906108535"];
    let names = |line: &str| line.contains(LOST) || line.contains("192.0.2.2 ");
    let status = case.read("status.txt");
    let (known, rest) = status.split_once("\nDatacenter: UNKNOWN_DC").unwrap();
    case.write("status.txt", &format!("{known}\nNote{}", rest.split_once("\nNote").unwrap().1));
    let ring = case.read("ring.txt");
    let (known, rest) = ring.split_once("\nDatacenter: UNKNOWN_DC").unwrap();
    case.write(
        "ring.txt",
        &format!("{known}\n  Warning{}", rest.split_once("  Warning").unwrap().1),
    );
    assert!(!case.read("status.txt").lines().any(names));
    case.replace(&["describecluster.txt"], "\tUNKNOWN_DC #Nodes: 1 #Down: 0\n", "");
    case.replace(&["describecluster.txt"], "192.0.2.2, ", "");
    case.replace(&["describecluster.txt"], "192.0.2.2:7000, ", "");
    case.replace(&["describecluster.txt"], "Live: 4", "Live: 3");
    for name in ["describering_shop.txt", "describering_system_auth.txt"] {
        case.write(name, &joined(&case.read(name), &tokens));
    }
    let output = plan(&case, "192.0.2.1").await.code(3);
    output.assert_stderr(
        "192.0.2.1 shows 192.0.2.2 as absent, 192.0.2.3 shows it in rack 1a of us-east",
    );
}

/// Ranges as they are without these tokens: each goes on from where the one before it that is gone
/// began.
fn joined(text: &str, gone: &[&str]) -> String {
    let (mut joined, mut from) = (String::new(), None);
    for line in text.lines() {
        let start = line.split_once("start_token:").and_then(|(_, rest)| rest.split_once(','));
        let start = start.map(|(token, _)| token.to_owned()).unwrap_or_default();
        if gone.iter().any(|token| line.contains(&format!("end_token:{token},"))) {
            from.get_or_insert(start);
            continue;
        }
        let line = match from.take() {
            Some(from) => line.replacen(&start, &from, 1),
            None => line.to_owned(),
        };
        joined.push_str(&line);
        joined.push('\n');
    }
    joined
}

#[tokio::test]
async fn warns_of_unknown_location_and_unguarded_nodes() {
    let case = FileCluster::new(CASE);
    // All of them show the same, as a cloud's snitch spells it.
    for name in ["status.txt", "describecluster.txt", "ring.txt"] {
        let text = case.read(name).replace("UNKNOWN_DC", "UNKNOWN-DC");
        let text = text.replace("UNKNOWN_RACK", "UNKNOWN-RACK");
        for host in ["", "192.0.2.2/", "192.0.2.3/", "192.0.2.4/"] {
            case.write(&format!("{host}{name}"), &text);
        }
    }
    let output = plan(&case, "192.0.2.1").await.code(0);
    output.assert_stdout("warning  192.0.2.2 is shown in rack UNKNOWN-RACK of UNKNOWN-DC, the snitch's default")
        .assert_stdout("warning  no keyspace is replicated to UNKNOWN-DC: the quorum check does not limit how many of its nodes (192.0.2.2)");
}

#[tokio::test]
async fn missing_second_view_is_only_a_warning() {
    let case = FileCluster::new(CASE);
    case.make_unreachable("192.0.2.1");
    let output = plan(&case, "192.0.2.3").await.code(0);
    output
        .assert_stdout("waves    4,")
        .assert_stdout("and not cross-checked: cannot query 192.0.2.1")
        .assert_stdout("No route to host");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lone_node_is_not_queried_twice() {
    let env = TestEnv::new(1, 1, 1).await.without_jmx();
    let asked = env.home.path().join("asked");
    let text = format!("echo \"$*\" >> '{}'\nexec nodetool \"$@\"", asked.display());
    let nodetool = write_script(&env.home.path().join("nodetool"), &text);
    let words = env.job_args("run", &["--nodetool", &nodetool, "--command", "true"]);
    let words: Vec<&str> = ["plan"].into_iter().chain(words.iter().map(String::as_str)).collect();
    env.run_cli(&words).await.code(0);
    let asked = fs::read_to_string(asked).unwrap();
    assert_eq!(asked.lines().filter(|command| *command == "status").count(), 1, "{asked}");
    env.shutdown().await;
}

#[tokio::test]
async fn differing_views_hold_job_and_name_observers() {
    let case = FileCluster::new(CASE);
    let mut job = case.par(&["par"], "192.0.2.1", &["--plain", "--dc-parallel", "true"]);
    let mut lines = RunningCli::new(job.spawn().unwrap());
    let told = lines.wait_for_line("nodes disagree about the ring: ").await;
    let most = "192.0.2.2, 192.0.2.3 and 192.0.2.4 show 192.0.2.2 in rack 1a of us-east";
    assert!(told.contains(most), "{told}");
    assert!(told.contains("192.0.2.1 shows it in rack UNKNOWN_RACK of UNKNOWN_DC"), "{told}");
    assert!(told.contains("gossip is incomplete on 192.0.2.1"), "{told}");
    lines.child.kill().await.unwrap();
}

/// The nodetool of a simulated node, but for what the first one's `status` says of the second's
/// rack.
fn forgetful(env: &TestEnv) -> String {
    let nodes = env.sim.nodes();
    let text = format!(
        "case \"$*\" in\n*status) if nodetool info | grep -q {}; then\n\
         nodetool \"$@\" | sed '/{}/s/{} *$/UNKNOWN_RACK/'; exit 0; fi ;;\nesac\nexec nodetool \"$@\"",
        nodes[0].host_id, nodes[1].host_id, nodes[1].rack
    );
    write_script(&env.home.path().join("nodetool"), &text)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn topology_and_doctor_query_second_node() {
    let env = TestEnv::new(1, 3, 1).await;
    let nodetool = forgetful(&env);
    let (seed, config) = (env.sim.seed(), env.sim.ssh_config().display().to_string());
    let nodes = env.sim.nodes();
    let (first, second) = (nodes[0].address, nodes[1].address);
    let look = ["--seed-host", &seed, "-F", &config, "--nodetool", &nodetool, "--jmx", "off"];
    let differs = format!(
        "nodes disagree about the ring: {first} shows {second} in rack UNKNOWN_RACK of dc1"
    );
    let unknown = format!("{second} is shown in rack UNKNOWN_RACK of dc1");
    let output = env.run_cli(&[&["topology"][..], &look].concat()).await.code(0);
    output.assert_stdout(&differs).assert_stdout(&unknown);
    let json = env.run_cli(&[&["topology", "--output", "json"][..], &look].concat()).await.code(0);
    json.assert_stdout(&differs);
    let ranges =
        env.run_cli(&[&["topology", "--ranges", "shop"][..], &look].concat()).await.code(0);
    ranges.assert_stderr(&differs);
    let output = env.run_cli(&[&["doctor"][..], &look].concat()).await.code(1);
    output
        .assert_stdout(&format!("warning: {differs}"))
        .assert_stdout(&format!("warning: {unknown}"));
    env.shutdown().await;
}
