//! Nodes that come back at another address: they are found again by their host ids, and nothing
//! goes to whoever has the old one.
use crate::{
    file_cluster::FileCluster,
    test_env::{RunningCli, send_signal, wait_for_file},
};

const CASE: &str = "another-address-after-a-restart";
const IDS: [&str; 3] = [
    "cd613e30-d8f1-4adf-91b7-584a2265b1f5",
    "7ce42c82-1807-4e8c-b5bf-992dc9e9c616",
    "cd447e35-b8b6-48fe-842e-3d437204e52d",
];
/// A command that logs its address and host id, and gives the node at that address a new process.
const SEEN: &str = "echo $NODE_ADDRESS $NODE_HOST_ID >> $FAKE_DIR/seen; \
    sed -i 's/^Generation No.*/Generation No : 1795579999/' $FAKE_DIR/$NODE_ADDRESS/info.txt; ";

/// The files in which gossip's addresses stand.
const SHARED: [&str; 5] = [
    "status.txt",
    "ring.txt",
    "describecluster.txt",
    "describering_shop.txt",
    "describering_system_auth.txt",
];

/// Nodes get other addresses, as all of them show it; who had one before answers no more.
fn move_nodes(case: &FileCluster, moved: &[(&str, &str)]) {
    for (from, to) in moved {
        case.copy_answers(to, from);
        case.replace(&SHARED, from, to);
        case.make_unreachable(from);
    }
}

fn seen(case: &FileCluster) -> Vec<String> {
    case.read("seen").lines().map(str::to_owned).collect()
}

#[tokio::test]
async fn moved_node_is_found_by_host_id() {
    let case = FileCluster::new(CASE);
    let change = format!("sh {}", case.path("change.sh").display());
    let words = ["--gate", "new-process", "--plain", "--command", &change];
    let output =
        case.run(&["par"], "192.0.2.1", &words).await.code(0).assert_stdout("all 3 nodes done");
    let job = output.job_id();
    output
        .assert_stdout("topology changed: 192.0.2.3 changed its address to 192.0.2.4")
        .assert_stdout("192.0.2.3 is now reached at 192.0.2.4, found by its host id");
    case.run_cli(&["explain", &job, "192.0.2.4"]).await.code(0).assert_stdout("192.0.2.3 is done");
    case.run_cli(&["explain", &job, IDS[2]]).await.code(0).assert_stdout("192.0.2.3 is done");
    case.run_cli(&["show", &job]).await.code(0).assert_stdout("state    done");
}

#[tokio::test]
async fn new_owner_of_old_address_is_not_mistaken() {
    let case = FileCluster::new(CASE);
    // The address goes to a node of another cluster at once.
    let other = "11111111-2222-3333-4444-555555555555";
    let change = format!(
        "sh $FAKE_DIR/change.sh; if [ $NODE_ADDRESS = 192.0.2.3 ]; then cd $FAKE_DIR/192.0.2.3; rm -f *.rc *.err; \
         sed 's/^ID .*/ID : {other}/' ../192.0.2.4/info.txt > info.txt; fi"
    );
    let words = ["--gate", "new-process", "--plain", "--command", &change];
    let output =
        case.run(&["par"], "192.0.2.1", &words).await.code(0).assert_stdout("all 3 nodes done");
    output.assert_stdout(&format!(
        "192.0.2.3 is now another node: its host id is {other}, not {}",
        IDS[2]
    ));
}

#[tokio::test]
async fn swapped_addresses_are_not_confused() {
    let case = FileCluster::new(CASE);
    let files = SHARED.join(" ");
    let swap = format!(
        "if [ $NODE_HOST_ID = {} ]; then cd $FAKE_DIR; mv 192.0.2.2 x; mv 192.0.2.3 192.0.2.2; mv x 192.0.2.3; \
         sed -i 's/192[.]0[.]2[.]2\\b/x.x/g; s/192[.]0[.]2[.]3\\b/192.0.2.2/g; s/x[.]x/192.0.2.3/g' {files}; fi",
        IDS[1]
    );
    let command = format!("{SEEN}{swap}");
    let words = ["--gate", "new-process", "--plain", "--command", &command];
    let output =
        case.run(&["par"], "192.0.2.1", &words).await.code(0).assert_stdout("all 3 nodes done");
    output
        .assert_stdout("192.0.2.2 is now reached at 192.0.2.3,")
        .assert_stdout("192.0.2.3 is now reached at 192.0.2.2,");
    let expected = [("192.0.2.1", 0), ("192.0.2.2", 1), ("192.0.2.2", 2)];
    assert_eq!(seen(&case), expected.map(|(address, n)| format!("{address} {}", IDS[n])));
}

#[tokio::test]
async fn continue_finds_moved_node() {
    for observed in [true, false] {
        let case = FileCluster::new(CASE);
        let gate = if observed { ["--gate", "new-process"] } else { ["--impact", "none"] };
        let words = ["--plain", "--stop-after", "1", "--strategy", "one", "--command", SEEN];
        let output = case.run(&["par"], "192.0.2.1", &[&gate[..], &words].concat()).await.code(4);
        let job = output.job_id();
        move_nodes(&case, &[("192.0.2.3", "192.0.2.7"), ("192.0.2.1", "192.0.2.5")]);
        let output = case
            .run_cli(&["continue", "--plain", &job])
            .await
            .code(0)
            .assert_stdout("all 3 nodes done");
        output.assert_stdout("192.0.2.3 is now reached at 192.0.2.7,");
        let expected = [("192.0.2.1", 0), ("192.0.2.2", 1), ("192.0.2.7", 2)];
        assert_eq!(seen(&case), expected.map(|(address, n)| format!("{address} {}", IDS[n])));
    }
}

#[tokio::test]
async fn host_map_finds_all_moved_nodes() {
    let case = FileCluster::new(CASE);
    let words = ["--plain", "--stop-after", "1", "--gate", "new-process", "--command", SEEN];
    let job = case.run(&["par"], "192.0.2.1", &words).await.code(4).job_id();
    let moved =
        [("192.0.2.1", "192.0.2.5"), ("192.0.2.2", "192.0.2.6"), ("192.0.2.3", "192.0.2.7")];
    move_nodes(&case, &moved);
    let lines: Vec<String> =
        moved.iter().zip(IDS).map(|((_, to), id)| format!("{id} {to}\n")).collect();
    case.write("map", &lines.concat());
    let map = case.path("map").display().to_string();
    let output = case.run_cli(&["continue", "--plain", &job, "--host-map", &map]).await.code(0);
    output
        .assert_stdout("all 3 nodes done")
        .assert_stdout("192.0.2.2 is now reached at 192.0.2.6,");
    let expected = [("192.0.2.1", 0), ("192.0.2.6", 1), ("192.0.2.7", 2)];
    assert_eq!(seen(&case), expected.map(|(address, n)| format!("{address} {}", IDS[n])));
    // A line that is of no node is refused, and so is one that names another node's host.
    let words = ["--plain", "--stop-after", "1", "--gate", "new-process", "--command", "true"];
    let case = FileCluster::new(CASE);
    let job = case
        .run(&["par"], "192.0.2.1", &[&words[..], &["--timeout", "1s"]].concat())
        .await
        .job_id();
    case.write("map", "192.0.2.99 n9\n");
    let map = case.path("map").display().to_string();
    let unused = case.run_cli(&["continue", "--plain", &job, "--host-map", &map]).await.code(2);
    unused.assert_stderr("192.0.2.99 isn't a node of the cluster");
    case.write("map", &format!("{} 192.0.2.20\n", IDS[1]));
    case.copy_answers("192.0.2.20", "192.0.2.1");
    let wrong = case.run_cli(&["continue", "--plain", &job, "--host-map", &map]).await.code(3);
    wrong.assert_stderr(&format!("192.0.2.20 is another node, with host id {}", IDS[0]));
}

#[tokio::test]
async fn unreachable_new_address_gives_host_map_hint() {
    let case = FileCluster::new(CASE);
    // Nobody gets to 192.0.2.4 from here; the node is reached as n3.
    let change = "sh $FAKE_DIR/change.sh; [ $NODE_ADDRESS != 192.0.2.3 ] || mv $FAKE_DIR/192.0.2.4 $FAKE_DIR/n3; \
                  [ ! -d $FAKE_DIR/n3 ] || cp -r $FAKE_DIR/192.0.2.3 $FAKE_DIR/192.0.2.4";
    let words = ["--gate", "new-process", "--plain", "--command", change];
    let mut lines = RunningCli::new(case.par(&["par"], "192.0.2.1", &words).spawn().unwrap());
    let told = lines
        .wait_for_line("cannot confirm its host id at 192.0.2.4, its last address in gossip")
        .await;
    assert!(told.contains(&format!("--host-map FILE`, with the line `{} HOST`", IDS[2])), "{told}");
    let job = lines.job_id();
    case.run_cli(&["explain", &job, "192.0.2.3"])
        .await
        .code(0)
        .assert_stdout("192.0.2.4, its last address in gossip");
    send_signal(&lines.child, "INT");
    lines.wait_for_line("Ctrl-C again exits now").await;
    send_signal(&lines.child, "INT");
    lines.finish().await;
    let refused = case.run_cli(&["continue", "--plain", &job]).await.code(3);
    refused
        .assert_stderr("192.0.2.3 is at 192.0.2.4 according to gossip, and was not found")
        .assert_stderr(&format!("{} HOST", IDS[2]));
    case.write("map", &format!("{} n3\n", IDS[2]));
    let map = case.path("map").display().to_string();
    let output = case.run_cli(&["continue", "--plain", &job, "--host-map", &map]).await.code(0);
    output.assert_stdout("192.0.2.3 is now reached at n3,").assert_stdout("all 3 nodes done");
}

#[tokio::test]
async fn interrupted_node_continues_while_another_is_missing() {
    let case = FileCluster::new(CASE);
    let command =
        "echo $NODE_HOST_ID >>$FAKE_DIR/began; while [ ! -f $FAKE_DIR/go ]; do sleep 0.05; done";
    let words = ["--plain", "--strategy", "one", "--impact", "none", "--command", command];
    let mut lines = RunningCli::new(case.par(&["par"], "192.0.2.1", &words).spawn().unwrap());
    lines.wait_for_line(" work begun").await;
    let job = lines.job_id();
    wait_for_file(&case.path("began")).await;
    lines.child.kill().await.unwrap();
    // Nobody gets to 192.0.2.7 from here; the node is reached as n3.
    move_nodes(&case, &[("192.0.2.3", "192.0.2.7")]);
    case.copy_answers("n3", "192.0.2.7");
    case.make_unreachable("192.0.2.7");
    case.write("go", "");
    case.run_cli(&["continue", "--plain", &job])
        .await
        .code(4)
        .assert_stderr("work begins on no other node: 192.0.2.3 is at 192.0.2.7 according to")
        .assert_stderr(&format!("{} HOST", IDS[2]))
        .assert_stdout("only finishing the nodes already begun")
        .assert_stdout("1 done, 2 not begun");
    case.write("map", &format!("{} n3\n", IDS[2]));
    let map = case.path("map").display().to_string();
    let output = case.run_cli(&["continue", "--plain", &job, "--host-map", &map]).await.code(0);
    output.assert_stdout("all 3 nodes done");
    assert_eq!(case.read("began").lines().collect::<Vec<_>>(), IDS);
}

/// Another cluster has this host id.
const OTHER: &str = "11111111-2222-3333-4444-555555555555";

/// A job that was left after its first node.
async fn job_left_after_first(case: &FileCluster, gate: [&str; 2]) -> String {
    let words = ["--plain", "--stop-after", "1", "--strategy", "one", "--command", SEEN];
    case.run(&["par"], "192.0.2.1", &[&gate[..], &words].concat()).await.code(4).job_id()
}

/// From now on another node answers at this address.
fn replace_host_id(case: &FileCluster, host: &str, id: &str) {
    case.replace(&[&format!("{host}/info.txt")], id, OTHER);
}

#[tokio::test]
async fn continue_refuses_when_another_cluster_answers() {
    for gate in [["--gate", "new-process"], ["--impact", "none"]] {
        let case = FileCluster::new(CASE);
        let job = job_left_after_first(&case, gate).await;
        for (place, id) in IDS.iter().enumerate() {
            let other = format!("{}{place}", &OTHER[..35]);
            case.replace(&["status.txt"], id, &other);
            case.replace(&[&format!("192.0.2.{}/info.txt", place + 1)], id, &other);
        }
        let refused = case.run_cli(&["continue", "--plain", &job]).await.code(3);
        refused.assert_stderr("a node of another cluster now answers at 192.0.2.1").assert_stderr(
            &format!("--host-map FILE, and put this in the file:\n       {} HOST", IDS[0]),
        );
        assert_eq!(seen(&case).len(), 1, "{:?}", seen(&case));
        case.run_cli(&["show", &job]).await.code(0).assert_stdout(" not begun\n");
    }
}

#[tokio::test]
async fn without_gossip_each_host_id_is_checked() {
    let case = FileCluster::new(CASE);
    let job = job_left_after_first(&case, ["--impact", "none"]).await;
    for host in ["192.0.2.1", "192.0.2.2", "192.0.2.3"] {
        case.write(&format!("{host}/status.rc"), "1\n");
        case.write(&format!("{host}/status.err"), "error: gossip is not running\n");
    }
    replace_host_id(&case, "192.0.2.3", IDS[2]);
    let output = case.run_cli(&["continue", "--plain", &job]).await.code(1);
    output
        .assert_stderr("cannot read the nodes' current addresses")
        .assert_stdout(&format!("192.0.2.3 is another node, with host id {OTHER}"));
    let expected = [("192.0.2.1", 0), ("192.0.2.2", 1)];
    assert_eq!(seen(&case), expected.map(|(address, n)| format!("{address} {}", IDS[n])));
}

#[tokio::test]
async fn unlisted_nodes_address_is_not_trusted() {
    let case = FileCluster::new(CASE);
    let job = job_left_after_first(&case, ["--impact", "none"]).await;
    let status = case.read("status.txt");
    let rest = status.split_inclusive('\n').filter(|line| !line.contains(IDS[2]));
    case.write("status.txt", &rest.collect::<String>());
    replace_host_id(&case, "192.0.2.3", IDS[2]);
    let output = case.run_cli(&["continue", "--plain", &job]).await.code(1);
    output
        .assert_stderr("192.0.2.3 is no longer in gossip, and was not found")
        .assert_stdout("cannot confirm its host id at 192.0.2.3, its last address in gossip")
        .assert_stdout(&format!("192.0.2.3 is another node, with host id {OTHER}"));
    let expected = [("192.0.2.1", 0), ("192.0.2.2", 1)];
    assert_eq!(seen(&case), expected.map(|(address, n)| format!("{address} {}", IDS[n])));
}

#[tokio::test]
async fn node_back_at_old_address_is_found() {
    let case = FileCluster::new(CASE);
    let job = job_left_after_first(&case, ["--impact", "none"]).await;
    move_nodes(&case, &[("192.0.2.3", "192.0.2.7")]);
    let words = ["continue", "--plain", "--stop-after", "1", &job];
    case.run_cli(&words).await.code(4).assert_stdout("192.0.2.3 is now reached at 192.0.2.7,");
    // It goes back, and another node gets the address that it had meanwhile.
    case.replace(&SHARED, "192.0.2.7", "192.0.2.3");
    for name in ["status", "info", "describecluster", "netstats", "ring"] {
        for end in ["err", "rc"] {
            std::fs::remove_file(case.path(&format!("192.0.2.3/{name}.{end}"))).unwrap();
        }
    }
    case.write("192.0.2.3/info.txt", &case.read("192.0.2.7/info.txt"));
    replace_host_id(&case, "192.0.2.7", IDS[2]);
    let output = case
        .run_cli(&["continue", "--plain", &job])
        .await
        .code(0)
        .assert_stdout("all 3 nodes done");
    output.assert_stdout("192.0.2.3 is now reached at 192.0.2.3,");
    let expected = [("192.0.2.1", 0), ("192.0.2.2", 1), ("192.0.2.3", 2)];
    assert_eq!(seen(&case), expected.map(|(address, n)| format!("{address} {}", IDS[n])));
}

/// The operator's host map is trusted if nothing runs there that could report a host id, but not if
/// gossip shows the node as running.
#[tokio::test]
async fn dead_mapped_host_is_refused_for_live_node() {
    for text in [
        "nodetool: Failed to connect to '127.0.0.1:7199' - ConnectException: 'Connection refused'.\n",
        "Error response from daemon: Container 3f9c is not running\n",
    ] {
        let case = FileCluster::new(CASE);
        let job = job_left_after_first(&case, ["--impact", "none"]).await;
        move_nodes(&case, &[("192.0.2.3", "192.0.2.7")]);
        let answers = case.read("192.0.2.7/info.txt");
        case.make_unreachable("192.0.2.7");
        case.write("n3/info.rc", "1\n");
        case.write("n3/info.err", text);
        case.write("map", &format!("{} n3\n", IDS[2]));
        let map = case.path("map").display().to_string();
        let words = ["continue", "--plain", &job, "--host-map", &map];
        let refused = case.run_cli(&words).await.code(3);
        refused
            .assert_stderr(text.trim_end())
            .assert_stderr(", although gossip shows the node as up");
        assert_eq!(seen(&case).len(), 1, "{:?}", seen(&case));
        // It goes down: a person knows where it will start.
        let status = case.read("status.txt");
        let row = status.lines().find(|line| line.contains(IDS[2])).unwrap();
        case.replace(&["status.txt"], row, &row.replace("UN ", "DN "));
        case.write("192.0.2.7/info.txt", &answers);
        let output = case.run_cli(&words).await.code(0).assert_stdout("all 3 nodes done");
        output.assert_stdout("192.0.2.3 is now reached at n3,");
    }
}

/// Gives the nodes the host ids of Cassandra 6, and lets each report its tokens.
fn use_counter_host_ids(case: &FileCluster) {
    for (number, id) in (1..).zip(IDS) {
        let (host, counter) = (format!("192.0.2.{number}"), format!("{COUNTER}{number}"));
        let info = format!("{host}/info.txt");
        case.replace(&["status.txt", &info], id, &counter);
        let mut text = case.read(&info);
        for row in case.read("ring.txt").lines().filter(|row| row.starts_with(&host)) {
            text += &format!("Token : {}\n", row.split_whitespace().last().unwrap());
        }
        case.write(&info, &text);
        std::os::unix::fs::symlink("info.txt", case.path(&format!("{host}/info_-T.txt"))).unwrap();
    }
}

/// A host id of Cassandra 6 without its last digit.
const COUNTER: &str = "6d194555-f6eb-41d0-c000-00000000000";

#[tokio::test]
async fn equal_counter_at_old_address_is_not_mistaken() {
    let case = FileCluster::new(CASE);
    use_counter_host_ids(&case);
    let change = "sh $FAKE_DIR/change.sh; if [ $NODE_ADDRESS = 192.0.2.3 ]; then cd $FAKE_DIR/192.0.2.3; \
        rm -f *.rc *.err; sed 's/^Token.*/&0/' ../192.0.2.4/info.txt > info.txt; fi";
    let words = ["--gate", "new-process", "--plain", "--command", change];
    (case.run(&["par"], "192.0.2.1", &words).await.code(0))
        .assert_stdout("192.0.2.3 is now another node, with the same host id but other tokens")
        .assert_stdout("192.0.2.3 is now reached at 192.0.2.4");
}

#[tokio::test]
async fn job_starts_no_node_of_a_rebuilt_cluster() {
    let case = FileCluster::new(CASE);
    use_counter_host_ids(&case);
    let rebuild = format!(
        "{SEEN} for host in $FAKE_DIR/192.*; do \
         [ $host = $FAKE_DIR/$NODE_ADDRESS ] || sed -i 's/^Token.*/&0/' $host/info.txt; done"
    );
    let words = ["--plain", "--strategy", "one", "--command", &rebuild];
    let mut job = RunningCli::new(case.par(&["par"], "192.0.2.1", &words).spawn().unwrap());
    job.wait_for_line("with the same host id but other tokens").await;
    assert_eq!(seen(&case).len(), 1);
}

/// A single token does not identify a node, so the ring that the node shows decides.
#[tokio::test]
async fn node_with_moved_token_is_recognised_by_its_ring() {
    let case = FileCluster::new(CASE);
    use_counter_host_ids(&case);
    let moved =
        format!("{SEEN} sed -i '/^Token/d; /^Rack/a Token : 7' $FAKE_DIR/$NODE_ADDRESS/info.txt");
    let words = ["--gate", "new-process", "--plain", "--host", "192.0.2.2", "--command", &moved];
    case.run(&["par"], "192.0.2.1", &words).await.code(0);
    assert_eq!(seen(&case), [format!("192.0.2.2 {COUNTER}2")]);
}
