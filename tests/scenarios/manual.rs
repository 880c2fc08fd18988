//! Runs every command line of the README, the first steps, the production setup and the how-to
//! pages, and checks that each page achieves what it promises.
//!
//! A page announces an exit code other than 0 with a comment, `# exits 4`. Programs and files of
//! the reader's own get stand-ins here. `RUN_BY_SUITES` lists the only lines that are left out.
//! An `output` block shows what the command before it prints; see `shown_output`.
mod backups;
mod emergencies;
mod lifecycle;
mod page;
mod page_names;
mod prevention;
mod reader;
mod report;
mod shown_output;

use crate::procedure_helpers::per_node;
use quorate_sim::{
    CqlSpec, SimEvent,
    SimRelease::{V4_1_9, V5_0_4},
    SimSpec,
};
use reader::{RUN_BY_SUITES, Reader};
use std::{collections::BTreeSet, fs, time::Duration};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpListener,
    task::JoinHandle,
};

/// Returns the pages whose commands must run.
fn pages() -> Vec<String> {
    let mut pages = Vec::from(
        ["README.md", "docs/first-steps.md", "docs/production-setup.md"].map(String::from),
    );
    for entry in fs::read_dir(page::repository_path("docs/how-to")).unwrap() {
        pages.push(format!("docs/how-to/{}", entry.unwrap().file_name().to_str().unwrap()));
    }
    pages
}

async fn prod() -> Reader {
    Reader::with_prod(Reader::spec(V5_0_4)).await
}

async fn small_prod(nodes: usize) -> Reader {
    Reader::with_prod(Reader::small_spec(V5_0_4, 1, nodes)).await
}

/// Gives the nodes an `aws s3 cp` that copies to and from the directory `store` of the reader.
fn install_aws(reader: &Reader) {
    let store = reader.path("store");
    let script = format!(
        r#"at() {{ case $1 in s3://*) echo "{}/${{1#s3://}}" ;; *) echo "$1" ;; esac; }}
        mkdir -p "$(at "$6")" && cp -R "$(at "$5")/." "$(at "$6")""#,
        store.display()
    );
    reader.env.install_program("aws", &script);
}

/// Writes the URL of a webhook to `~/.chat-hook`. The task ends with the first request's text.
async fn start_chat_hook(reader: &Reader) -> JoinHandle<String> {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    reader.write(".chat-hook", &format!("http://{}/hook\n", listener.local_addr().unwrap()));
    tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        let mut request = Vec::<u8>::new();
        while !request.trim_ascii_end().ends_with(b"}") {
            assert_ne!(stream.read_buf(&mut request).await.unwrap(), 0);
        }
        stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n").await.unwrap();
        String::from_utf8(request).unwrap()
    })
}

async fn received(hook: JoinHandle<String>) -> String {
    tokio::time::timeout(Duration::from_secs(60), hook).await.expect("no request came").unwrap()
}

/// Makes the plugin `disk-usage.wasm` of a script.
async fn wrap_disk_usage(reader: &Reader) {
    reader.script("disk-usage", "# C* description: Show disk usage\n# C* strategy: all\ndf .");
    reader.prepare("quorate plugin wrap ./disk-usage").await;
}

#[test]
fn every_page_is_followed() {
    let tests = [
        include_str!("manual.rs"),
        include_str!("manual/backups.rs"),
        include_str!("manual/emergencies.rs"),
        include_str!("manual/lifecycle.rs"),
        include_str!("manual/prevention.rs"),
        include_str!("manual/report.rs"),
    ]
    .concat();
    for page in pages().iter().filter(|page| !tests.contains(&format!("follow(\"{page}\")"))) {
        let call = format!("follow_blocks(\"{page}\", &[");
        let lists = tests.split(&call).skip(1).map(|rest| rest.split_once(']').unwrap().0);
        let followed = BTreeSet::from_iter(
            lists.flat_map(|list| list.split(", ")).map(|it| it.parse::<usize>().unwrap()),
        );
        let blocks = page::command_lines(&page::read(page)).into_iter().map(|it| it.block);
        assert_eq!(followed, blocks.collect(), "the blocks of {page} that a test follows");
    }
}

#[test]
fn lines_left_out_are_on_a_page_and_name_a_suite() {
    let commands = pages().into_iter().flat_map(|path| page::command_lines(&page::read(&path)));
    let lines = BTreeSet::from_iter(commands.map(|it| it.without_comment().to_owned()));
    let suites = page::read("tests/suites.toml");
    for (line, suite) in RUN_BY_SUITES {
        assert!(lines.contains(line), "no page has `{line}`");
        assert!(suites.contains(&format!("name = \"{suite}\"")), "there is no suite {suite}");
    }
}

/// Commands in the prose have placeholders and need a certain state, so they are only parsed.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn commands_in_prose_are_accepted() {
    let mut reader = Reader::new(Reader::spec(V5_0_4)).await;
    reader.replace("WINDOW", "'Sat UTC'");
    let pages = pages().into_iter().chain(["docs/troubleshooting.md".into()]);
    let commands = pages.flat_map(|path| page::inline_commands(&page::read(&path)));
    for command in BTreeSet::from_iter(commands) {
        println!("$ {command}");
        let asks_for_help = if command.starts_with("quorate help") { "" } else { "--help" };
        reader.prepare(&format!("{command} {asks_for_help}")).await;
    }
    reader.env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn readme() {
    let mut reader = Reader::new(Reader::spec(V5_0_4)).await;
    // The suite `demo` runs it at its full size.
    reader.replace("quorate demo", "quorate demo --dcs 1 --nodes 1");
    // A terminal would ask for the name.
    reader.replace("restart -c prod  ", "restart -c prod --confirm prod ");
    reader.follow("README.md").await;
    reader.assert_printed("LOCAL_QUORUM was never lost");
    assert_eq!(reader.env.launch_counts(), [1; 3]);
    reader.env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn first_steps() {
    let mut reader = Reader::new(Reader::spec(V5_0_4)).await;
    // The page restarts the nodes itself. That takes seconds in the demo, so it polls less often.
    reader.replace("--keep-running", "--keep-running --no-restart");
    reader.replace("--round-pause 100ms", "--round-pause 500ms");
    reader.follow("docs/first-steps.md").await;
    reader.assert_printed("no problems found");
    reader.assert_printed("all 6 nodes done");
    reader.env.shutdown().await;
}

/// Simulated nodes forward no SSH connection. `tests/cassandra` has a real jump host.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn production_setup() {
    let login = Some(("quorate".into(), "Mn7cqlsecret".into()));
    let mut reader = Reader::new(SimSpec {
        ssh_user: "ops".into(),
        jmx_login: Some(("ops".into(), "Mn7jmxsecret".into())),
        cql: Some(CqlSpec { login, ..CqlSpec::default() }),
        ..Reader::spec(V5_0_4)
    })
    .await;
    (0..3).for_each(|node| reader.env.sim.require_sudo(node));
    reader.replace("-J bastion.example.com", "-J none");
    reader.write(".ssh/prod", &fs::read_to_string(reader.env.sim.identity_file()).unwrap());
    reader.write(".secrets/jmx", "Mn7jmxsecret\n");
    reader.script("bin/pass", "echo Mn7cqlsecret");
    reader.follow("docs/production-setup.md").await;
    assert!(reader.env.sim.cql_logins() > 0);
    assert_eq!(reader.env.launch_counts(), [1; 3]);
    reader.env.shutdown_without_secrets(&["Mn7jmxsecret"]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restart() {
    let mut reader = prod().await;
    reader.follow("docs/how-to/restart.md").await;
    assert_eq!(reader.env.launch_counts(), [1, 1, 2]);
    reader.env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node() {
    let mut reader = prod().await;
    reader.follow("docs/how-to/node.md").await;
    assert_eq!(reader.env.launch_counts(), [0, 0, 1]);
    reader.env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn reboot() {
    let mut reader = prod().await;
    reader.follow("docs/how-to/reboot.md").await;
    let mut history = reader.env.sim.history();
    history.retain(|entry| entry.2 == SimEvent::MachineDown);
    assert_eq!(history.len(), 3);
    reader.env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn run() {
    let mut reader = prod().await;
    reader.env.install_program("uptime", "echo up 3 days");
    reader.script("patch.sh", "echo \"patched with $1\"");
    let restarts = reader.env.sim.nodes().into_iter().enumerate().map(|(index, node)| {
        let service = reader.node_tool(index, "service").display().to_string();
        format!("{}) '{service}' cassandra stop && '{service}' cassandra start ;;\n", node.address)
    });
    reader.script("reboot-vm", &format!("case $1 in\n{}esac", String::from_iter(restarts)));
    reader.follow("docs/how-to/run.md").await;
    reader.assert_printed("up 3 days");
    reader.assert_printed("patched with --verbose");
    assert_eq!(reader.env.launch_counts(), [1; 3]);
    reader.env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn configure() {
    let mut reader = prod().await;
    reader.write("new.jks", "keys");
    reader.follow("docs/how-to/configure.md").await;
    reader.assert_printed("+concurrent_reads: 64");
    for (node, yaml) in reader.env.yamls().iter().enumerate() {
        assert!(yaml.contains("concurrent_reads: 64") && yaml.contains("128MiB/s"), "{yaml}");
        let keystore = reader.env.sim.disk(node).yaml().with_file_name("keystore.jks");
        assert_eq!(fs::read_to_string(keystore).unwrap(), "keys");
    }
    assert_eq!(reader.env.launch_counts(), [2; 3]);
    reader.env.shutdown_unharmed().await;
}

/// `tests/ledger/test_runbook.py` runs the file to its end, on two real clusters.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn runbooks() {
    let mut reader = Reader::with_prod(Reader::spec(V4_1_9)).await;
    reader.prepare("quorate cluster set prod --label env=prod").await;
    reader.replace("-c staging", "-c prod");
    reader.script("to-5.0.sh", "sed -i 's/reads: 32/reads: 48/' $CONF_DIR/cassandra.yaml");
    reader.env.install_program("java", "echo 'openjdk version \"11.0.22\" 2024-01-16' >&2");
    let install = format!("-script {}", reader.env.sim.install_script().unwrap().display());
    let mut file = page::first_block(&page::read("docs/how-to/runbooks.md"), "text").to_owned();
    // A backup needs rclone, and the gate takes minutes to measure.
    let changes = [("backup --label", "snapshot --tag"), ("5.0.9", "5.0.4"), (" apt", &install)];
    for (shown, used) in
        changes.into_iter().chain([("2h --gate no-slowdown", "1ms"), ("12h", "1ms")])
    {
        file = file.replace(shown, used);
    }
    reader.write("to-5.0.runbook", &file);
    reader.follow("docs/how-to/runbooks.md").await;
    reader.assert_printed("step 4 on prod has stopped");
    assert_eq!(per_node(|node| reader.env.sim.version(node)), [V5_0_4; 3]);
    reader.env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn upgrade() {
    let mut reader = Reader::with_prod(Reader::spec(V4_1_9)).await;
    let swap = "cd $CASSANDRA_HOME/lib && rm *.jar && echo classes >apache-cassandra-$VERSION.jar";
    reader.script("install.sh", swap);
    reader.script("to-5.0.sh", "sed -i 's/reads: 32/reads: 48/' $CONF_DIR/cassandra.yaml");
    reader.env.install_program("java", "echo 'openjdk version \"11.0.22\" 2024-01-16' >&2");
    reader.follow("docs/how-to/upgrade.md").await;
    reader.assert_printed("rolled back from 5.0.4 to 4.1.9");
    assert_eq!(per_node(|node| reader.env.sim.version(node)), [V5_0_4; 3]);
    assert_eq!(reader.env.nodetool_counts("upgradesstables"), [1; 3]);
    reader.env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn repair() {
    let mut reader = small_prod(2).await;
    reader.follow("docs/how-to/repair.md").await;
    assert!(reader.env.sim.unrepaired("shop").is_empty());
    reader.env.shutdown_unharmed().await;
}

/// Puts the key and the host keys into `~/.ssh`, and gives the server the nodes' port and user.
fn prepare_server_login(reader: &Reader) {
    let config = fs::read_to_string(reader.env.sim.ssh_config()).unwrap();
    let config = config.lines().filter(|line| !line.contains("File"));
    reader.write(".quorate/secrets/config", &Vec::from_iter(config).join("\n"));
    for name in ["id_ed25519", "known_hosts"] {
        let file = reader.env.sim.ssh_config().with_file_name(name);
        reader.write(&format!(".ssh/{name}"), &fs::read_to_string(file).unwrap());
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn self_healing() {
    let mut reader = Reader::new(Reader::spec(V5_0_4)).await;
    prepare_server_login(&reader);
    reader.write("server-ca.pem", "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n");
    let server = reader.use_server().await;
    reader.prepare("cp ~/.ssh/id_ed25519 ~/.ssh/known_hosts ~/.quorate/secrets/").await;
    reader.prepare("quorate cluster add prod --seed-host 10.0.0.1 --sudo").await;
    reader.follow("docs/how-to/self-healing.md").await;
    Reader::stop_service(server).await;
    let read = |name| fs::read_to_string(reader.path(name)).unwrap();
    assert!(read("join-token").starts_with("qrj_"));
    assert!(read("quorate-check-in").contains("https://quorate.example.com:8742"));
    assert_eq!(reader.env.launch_counts(), [0; 3]);
    reader.env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs rclone"]
async fn server() {
    let mut reader = Reader::new(Reader::spec(V5_0_4)).await;
    let store = backups::use_local_store(&mut reader);
    prepare_server_login(&reader);
    reader.follow("docs/how-to/server.md").await;
    reader.assert_printed("weekly-repair");
    reader.assert_printed("backed up as nightly-");
    reader.assert_printed("removed 0 of 1 backups");
    assert_eq!(fs::read_dir(store).unwrap().count(), 1);
    assert_eq!(reader.env.launch_counts(), [1; 3]);
    reader.env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dashboard() {
    let mut reader = Reader::new(Reader::spec(V5_0_4)).await;
    let server = reader.use_server().await;
    reader.follow("docs/how-to/dashboard.md").await;
    Reader::stop_service(server).await;
    reader.assert_printed("qrt_");
    reader.env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn shell() {
    let mut reader = small_prod(1).await;
    reader.follow("docs/how-to/shell.md").await;
    assert!(fs::read_to_string(reader.path("jobs.json")).unwrap().contains("status"));
    reader.env.assert_each_ran("flush", 1);
    reader.env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn scrub() {
    let mut reader = prod().await;
    // The simulator's system_auth has one replica.
    reader.replace("--mode replace", "--mode replace --accept-loss system_auth --no-gate hints");
    reader.follow("docs/how-to/scrub.md").await;
    assert_eq!(reader.env.nodetool_counts("scrub"), [0, 0, 1]);
    assert_eq!(reader.env.launch_counts(), [0, 0, 3]);
    reader.env.shutdown_unharmed().await;
}

async fn prod_with_spare() -> Reader {
    let mut reader = Reader::with_prod(SimSpec { spares: 1, ..Reader::spec(V5_0_4) }).await;
    reader.replace("10.0.0.4", &reader.env.sim.address(3));
    reader
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn grow() {
    let mut reader = prod_with_spare().await;
    reader.follow_blocks("docs/how-to/grow.md", &[0, 1]).await;
    reader.assert_printed("undone only by `quorate shrink -c prod`");
    reader.env.shutdown_with_ring(&[0, 1, 2, 3]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn replace() {
    let mut reader = prod_with_spare().await;
    // Without this line, the downtime would be unknown.
    let seen_up = format!("INFO InetAddress /{}:7000 is now UP\n", reader.env.sim.address(2));
    fs::write(reader.env.sim.disk(0).log(), seen_up).unwrap();
    reader.env.kill_node(2).await;
    reader.follow_blocks("docs/how-to/replace.md", &[0, 1]).await;
    reader.assert_printed("and repaired");
    reader.env.shutdown_with_ring(&[0, 1, 3]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn flatten() {
    let mut reader =
        Reader::with_prod(SimSpec { data_directories: 2, ..Reader::spec(V5_0_4) }).await;
    let rows = reader.env.order_rows();
    reader.follow("docs/how-to/flatten.md").await;
    assert_eq!(per_node(|node| reader.env.sim.disk(node).data_directories().len()), [1; 3]);
    assert_eq!(reader.env.order_rows(), rows);
    reader.env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn snapshots_and_compaction() {
    let mut reader = small_prod(1).await;
    reader.follow("docs/how-to/snapshots-and-compaction.md").await;
    for (command, calls) in
        [("snapshot", 1), ("cleanup", 1), ("upgradesstables", 1), ("compact", 2)]
    {
        reader.env.assert_each_ran(command, calls);
    }
    reader.env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cql_and_stress() {
    let mut reader = prod().await;
    reader.prepare("quorate stress -c prod --duration 1s && quorate repair -c prod").await;
    reader.follow("docs/how-to/cql-and-stress.md").await;
    for text in ["  1 |  Ada", "[[\"5.0.4\"]]", "failed:   0", "dropped keyspace"] {
        reader.assert_printed(text);
    }
    reader.env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn control_jobs() {
    let mut reader = prod().await;
    reader.follow("docs/how-to/control-jobs.md").await;
    assert_eq!(reader.env.launch_counts(), [1; 3]);
    reader.env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn windows_and_notifications() {
    let mut reader = prod().await;
    reader.script("bin/mail", "cat >~/mail");
    let hook = start_chat_hook(&reader).await;
    reader.replace("quorate restart", &reader.env.with_addresses("quorate restart --host @0"));
    reader.follow_blocks("docs/how-to/unattended.md", &[2, 3]).await;
    assert!(fs::read_to_string(reader.path("mail")).unwrap().contains("completed"));
    assert!(received(hook).await.contains("completed"));
    reader.env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn check_repairs_and_backups() {
    let mut reader = small_prod(2).await;
    reader.prepare("quorate repair -c prod --table shop").await;
    reader.follow("docs/how-to/check-repairs-and-backups.md").await;
    reader.assert_printed("\"state\":\"ok\"");
    reader.env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cron_and_ci() {
    let mut reader = prod().await;
    let hook = start_chat_hook(&reader).await;
    reader.replace("quorate restart", &reader.env.with_addresses("quorate restart --host @0"));
    reader.follow_blocks("docs/how-to/unattended.md", &[0, 1]).await;
    let report = fs::read_to_string(reader.path("report.json")).unwrap();
    assert_eq!(serde_json::from_str::<serde_json::Value>(&report).unwrap()["state"], "done");
    assert!(received(hook).await.contains("repair"));
    assert!(reader.env.sim.unrepaired("shop").is_empty());
    reader.env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn migrate_from_cstar() {
    let mut reader = Reader::new(Reader::spec(V5_0_4)).await;
    reader.follow("docs/how-to/migrate-from-cstar.md").await;
    reader.assert_printed("cstar continue");
    reader.env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn install_plugins() {
    let mut reader = small_prod(1).await;
    wrap_disk_usage(&reader).await;
    reader.follow("docs/how-to/install-plugins.md").await;
    reader.assert_printed("1 node done");
    reader.env.shutdown_unharmed().await;
}

/// A wrapped script stands in for the file that `plugin build` would make.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn write_a_plugin() {
    let mut reader = small_prod(1).await;
    wrap_disk_usage(&reader).await;
    reader.replace("plugin.wasm", "~/disk-usage.wasm");
    reader.replace("--grant nodetool,service", "--grant script");
    reader.follow("docs/how-to/write-a-plugin.md").await;
    reader.assert_printed("pending compactions");
    assert!(reader.path("backlog.wasm").exists() && reader.path("hello/plugin.py").exists());
    reader.env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn change_a_running_node() {
    let mut reader = Reader::with_prod(Reader::small_spec(V5_0_4, 1, 2)).await;
    let plugin = crate::component_cql::guests::guest("hostile-plugins", "throttle");
    fs::write(reader.path("plugin.wasm"), plugin).unwrap();
    reader.follow("docs/how-to/change-a-running-node.md").await;
    let is_saved = |line: &str| {
        (0..2).all(|node| {
            fs::read_to_string(reader.env.sim.disk(node).yaml()).unwrap().contains(line)
        })
    };
    assert!(is_saved("compaction_throughput: 16MiB/s"));
    reader.prepare("quorate throttle --mib 64 --cluster prod").await;
    assert!(is_saved("compaction_throughput: 64MiB/s"));
    let tested = reader.prepare("quorate plugin test plugin.wasm -- --mib 16").await;
    tested.assert_stdout("compaction_throughput=16MiB/s: write /etc/cassandra/cassandra.yaml");
    assert_eq!(reader.env.launch_counts(), [0; 3]);
    reader.env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn seeds() {
    let mut reader = prod().await;
    reader.follow("docs/how-to/seeds.md").await;
    assert_eq!(reader.env.sim.seeds(0), [1, 2].map(|node| reader.env.sim.address(node)));
    reader.env.shutdown_unharmed().await;
}

async fn prod_with_four_nodes() -> Reader {
    let data_centers = SimSpec::uniform(1, 1, 4).data_centers;
    Reader::with_prod(SimSpec { data_centers, ..Reader::spec(V5_0_4) }).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn shrink() {
    let mut reader = prod_with_four_nodes().await;
    reader.follow("docs/how-to/shrink.md").await;
    reader.assert_printed("stopped and disabled");
    reader.env.shutdown_with_ring(&[0, 1, 2]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn remove_node() {
    let mut reader = prod_with_four_nodes().await;
    reader.env.kill_node(3).await;
    reader.follow_blocks("docs/how-to/remove-node.md", &[0]).await;
    reader.env.shutdown_with_ring(&[0, 1, 2]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn assassinate() {
    let mut reader = Reader::with_prod(SimSpec { spares: 1, ..Reader::spec(V5_0_4) }).await;
    reader.env.sim.add_ghost(3, Duration::from_hours(73));
    reader.replace("10.0.0.9", &reader.env.sim.address(3));
    reader.follow_blocks("docs/how-to/remove-node.md", &[1]).await;
    reader.assert_printed("DELETE FROM system.peers_v2 WHERE peer = ");
    assert_eq!(reader.env.nodetool_counts("assassinate").iter().sum::<usize>(), 1);
    reader.env.shutdown_unharmed().await;
}
