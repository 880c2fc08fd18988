//! Scripts in the commands directories, those of cstar's documents among them.
use crate::{
    plugins::{component, plugin},
    shared_cache::compile_script,
    test_env::{CliOutput, TestEnv},
};
use quorate_sim::{SimRelease, SimSpec, Timings};
use std::{
    fs::{self, Permissions},
    os::unix::fs::PermissionsExt,
    path::Path,
    time::Duration,
};

/// The scripts of cstar's documents, as they have them. A web page lost lines of the last two,
/// which are mended here.
const SCRIPTS: [(&str, &str); 5] = [
    ("status", include_str!("../../plugins/lib/script-header/tests/scripts/status")),
    (
        "clear-snapshots",
        include_str!("../../plugins/lib/script-header/tests/scripts/clear-snapshots"),
    ),
    (
        "puppet-upgrade-cassandra",
        include_str!("../../plugins/lib/script-header/tests/scripts/puppet-upgrade-cassandra"),
    ),
    ("upgrade", include_str!("scripts/upgrade")),
    ("change-compaction", include_str!("scripts/change-compaction")),
];

/// The script `say`, for tests that need any script.
pub const SAY: &str = "#!/bin/sh\n# C* strategy: one\necho one\n";

pub fn write(path: &Path, text: &str, mode: u32) {
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, text).unwrap();
    fs::set_permissions(path, Permissions::from_mode(mode)).unwrap();
}

/// Makes a script a command of the operator's.
pub fn install_script(env: &TestEnv, name: &str, text: &str) {
    compile_script(name.trim_end_matches(".sh"), text.as_bytes());
    write(&env.home.path().join(".cstar/commands").join(name), text, 0o755);
}

/// A cluster whose operator has the five scripts, and nodes that have what these call.
async fn with_scripts(nodes: usize) -> TestEnv {
    let mut spec = SimSpec::uniform(1, nodes, 1);
    // One of them calls nodetool as soon as it has started Cassandra.
    spec.timings = Timings { start: Duration::ZERO, ..Timings::fast() };
    let env = TestEnv::from_spec(spec).await;
    for (name, text) in SCRIPTS {
        install_script(&env, name, text);
    }
    for node in 0..nodes {
        let bin = env.sim.home(node).with_file_name("bin");
        for tool in ["apt-get", "puppet", "java"] {
            // Whoever writes to one that doesn't read fails, under `pipefail`.
            let text = format!("#!/bin/sh\necho {tool} \"$@\"\ncat >/dev/null\n");
            write(&bin.join(tool), &text, 0o755);
        }
    }
    env
}

pub fn node_stdout(env: &TestEnv, output: &CliOutput, node: usize) -> String {
    fs::read_to_string(env.output_path(&output.job_id(), node, "out")).unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn help_lists_scripts_and_their_arguments() {
    let env = with_scripts(3).await;
    let help = env.run_cli(&["--help"]).await.code(0);
    help.assert_stdout("status ")
        .assert_stdout("Run nodetool status")
        .assert_stdout("Upgrade Cassandra package to given");
    let help = env.run_cli(&["clear-snapshots", "--help"]).await.code(0);
    help.assert_stdout("--days N")
        .assert_stdout("Snapshots older than this many days")
        .assert_stdout("[default: 7]");
    // The man page shows the script's default order.
    let pages = env.home.path().join("man");
    env.run_cli(&["man", pages.to_str().unwrap()]).await.code(0);
    let page = fs::read_to_string(pages.join("quorate-clear-snapshots.1")).unwrap();
    for default in ["[default: all]", "data centers at the same time (default)"] {
        assert!(page.contains(default), "no {default:?} in\n{page}");
    }
    let missing = env.run_job("upgrade", &["--snapshot-name", "x"]).await.code(2);
    missing.assert_stderr("--target-version <VERSION>");
    let completions = env.run_cli(&["completions", "bash"]).await.code(0);
    completions.assert_stdout("--compaction-parameters-json");
    let plan = env.job_args("upgrade", &["--target-version", "5.0.4"]);
    let plan: Vec<&str> = ["plan"].into_iter().chain(plan.iter().map(String::as_str)).collect();
    env.run_cli(&plan).await.code(0).assert_stdout("waves    3, ");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn cstar_example_scripts_run_unchanged() {
    let env = with_scripts(2).await;
    let status = env.run_job("status", &[]).await.code(0).assert_stdout("all 2 nodes done");
    assert!(!status.err.contains("replicas of the same data"), "{}", status.err);
    assert!(node_stdout(&env, &status, 1).contains("Datacenter: dc1"));
    env.run_job("clear-snapshots", &["--days", "2"])
        .await
        .code(0)
        .assert_stdout("all 2 nodes done");

    let branch = "--puppet-branch=it's $(id)";
    let puppet = env.run_job_on_seed("puppet-upgrade-cassandra", &[branch]).await.code(0);
    assert_eq!(node_stdout(&env, &puppet, 0).lines().next(), Some("puppet --branch it's $(id)"));

    let json = r#"{"class":"LeveledCompactionStrategy","sstable_size_in_mb":"120"}"#;
    let words =
        ["--keyspace-name", "shop", "--table", "KeyValue", "--jmxterm-jar-location", "/j.jar"];
    let words = [&words[..], &["--compaction-parameters-json", json]].concat();
    let change = env.run_job_on_seed("change-compaction", &words).await.code(0);
    let out = node_stdout(&env, &change, 0);
    assert!(out.starts_with("Switching compaction strategy on shop.KeyValue\n"), "{out}");
    assert!(out.contains("java -jar /j.jar --url -e\n"), "{out}");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn upgrade_script_stops_at_first_failure() {
    let env = with_scripts(3).await;
    let done = env.run_job_on_seed("upgrade", &["--target-version", "5.0.4"]).await.code(0);
    done.assert_stdout("1 node done");
    // The package that it installs changes nothing here, which it sees once the node is back.
    let words = ["--target-version", "9.9", "--round-pause", "1s"];
    let failed = env.run_job("upgrade", &words).await.code(1);
    let ran = |node: &usize| env.output_path(&failed.job_id(), *node, "out").exists();
    let ran: Vec<usize> = (0..3).filter(ran).collect();
    assert_eq!(ran.len(), 1, "{ran:?}");
    let out = node_stdout(&env, &failed, ran[0]);
    assert!(out.contains("apt-get install -y cassandra=9.9"), "{out}");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unusable_script_fails_only_when_called() {
    let env = TestEnv::new(1, 1, 1).await;
    install_script(&env, "say", SAY);
    install_script(&env, "bad.sh", "#!/bin/sh\n# C* strategi: all\n");
    install_script(&env, "odd", "# C* strategy: everywhere\n");
    install_script(&env, "restart", "id\n");
    install_script(&env, "jobs", "id\n");
    let open = env.home.path().join(".cstar/commands/open");
    write(&open, "id\n", 0o666);
    env.run_job("say", &[]).await.code(0).assert_stdout("1 node done");
    let help = env.run_cli(&["--help"]).await.code(0);
    help.assert_stdout("unknown key `strategi`")
        .assert_stdout("the script jobs has the same name as another command");
    env.run_job("bad", &[]).await.code(3).assert_stderr("unknown key").assert_stderr("/bad.sh:2");
    env.run_job("open", &[]).await.code(3).assert_stderr(&format!("chmod go-w {}", open.display()));
    env.run_job("odd", &[])
        .await
        .code(2)
        .assert_stderr("unknown strategy everywhere")
        .assert_stderr("odd");
    env.run_job("restart", &[])
        .await
        .code(3)
        .assert_stderr("has the same name as another command")
        .assert_stderr("rename");
    // What anybody may have put there keeps no command of quorate's from working.
    write(&open.with_file_name("run.md"), "id\n", 0o666);
    env.run_job("run", &["--impact", "none", "--", "true"]).await.code(0);
    env.run_cli(&["--help"])
        .await
        .code(0)
        .assert_stdout("run.md: /")
        .assert_stdout("run.md is writable by other users");
    env.run_cli(&["jobs"]).await.code(0);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn script_options_override_quorate_flags() {
    let env = TestEnv::new(1, 1, 1).await;
    let head: String = [
        ("--force", "FORCE"),
        ("--version", "VERSION"),
        ("-d", "DAYS"),
        ("--Old_x", "old"),
    ]
    .map(|(option, name)| {
        format!(r#"# C* argument: {{"option": "{option}", "name": "{name}", "description": "x"}}"#)
    })
    .join("\n");
    let text = format!("#!/bin/sh\n{head}\nset -u; echo \"$FORCE|$VERSION|$DAYS|$old|\"\n");
    install_script(&env, "mixed", &text);
    let words = ["--force", "a  b", "--version", "4.1", "-d", "-3"];
    let output = env.run_job("mixed", &words).await.code(0);
    assert_eq!(node_stdout(&env, &output, 0), "a  b|4.1|-3||\n");
    let words = ["--Old_x", "$HOME", "--all", "--quorate-force"];
    let output = env.run_job("mixed", &words).await.code(0);
    assert_eq!(node_stdout(&env, &output, 0), "|||$HOME|\n");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn continue_uses_original_script() {
    let env = TestEnv::new(1, 2, 1).await;
    install_script(&env, "say", SAY);
    let job = env.run_job("say", &["--stop-after", "1"]).await.code(4).job_id();
    install_script(&env, "say", "echo two\n");
    env.run_cli(&["continue", &job]).await.code(0).assert_stdout("all 2 nodes done");
    let out = |node| fs::read_to_string(env.output_path(&job, node, "out")).unwrap();
    assert_eq!([out(0), out(1)], ["one\n", "one\n"]);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn policy_applies_to_scripts() {
    let env = TestEnv::new(1, 1, 2).await;
    install_script(&env, "say", SAY);
    let begun = env.run_job("say", &["--stop-after", "1"]).await.code(4).job_id();
    let policy = env.home.path().join(".quorate/policy.toml");
    let cases = [
        ("capabilities = [\"nodetool\"]", "say needs the capability script, which is not allowed"),
        ("[cluster.\"*\"]\ncapabilities = []", "`cluster.\"*\".capabilities` in "),
        ("[plugin.say]\nclusters = [\"other\"]", "say may not be used on the cluster"),
        ("plugins = [\"good\"]", "say is not in the list of allowed plugins"),
        ("programs = [\"systemctl\"]", "add \"script\" to `capabilities`"),
        ("require-signature = true\nallowed-signers = \"signers\"", "quorate plugin wrap FILE"),
        ("capabilites = []", "policy.toml:1"),
    ];
    write(&policy.with_file_name("signers"), "# nobody\n", 0o644);
    for (text, why) in cases {
        write(&policy, text, 0o644);
        env.run_job("say", &[]).await.code(3).assert_stderr(why);
        env.run_cli(&["continue", &begun]).await.code(3).assert_stderr(why);
    }
    // What the job began with isn't there any more, and would be made of the script again.
    fs::remove_dir_all(policy.with_file_name("components")).unwrap();
    write(&policy, cases[1].0, 0o644);
    env.run_cli(&["continue", &begun]).await.code(3).assert_stderr(cases[1].1);
    env.run_job("run", &["--impact", "none", "--", "true"]).await.code(0);
    write(&policy, "capabilities = [\"script\"]\nprograms = [\"systemctl\"]\n", 0o644);
    env.run_job("say", &[]).await.code(0);
    env.run_cli(&["continue", &begun]).await.code(0);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn user_command_shadows_bundled_without_its_trust() {
    let env = TestEnv::installed(SimRelease::V4_1_9).await;
    let ours = env.run_job("flush", &["--stop-after", "1"]).await.code(4).job_id();
    env.run_job("flush", &["--keyspace", "shop"]).await.code(2).assert_stderr("use --table");
    // A directory that can't be read may hold a script of this name.
    let unreadable = env.home.path().join(".cstar");
    fs::write(&unreadable, "").unwrap();
    env.run_job("flush", &[]).await.assert_stderr("would override quorate's");
    fs::remove_file(unreadable).unwrap();
    install_script(&env, "flush.sh", "# C* description: Mine\necho mine\n");
    env.run_cli(&["--help"]).await.code(0).assert_stdout("Mine (yours; overrides quorate's)");
    let users = env.run_job("flush", &["--stop-after", "1"]).await.code(4).job_id();
    let file = component(&env, "restart");
    let add = [
        "add",
        file.to_str().unwrap(),
        "--as",
        "status",
        "--grant",
        crate::plugins::RESTART_GRANTS,
    ];
    plugin(&env, &add).await.code(0).assert_stdout("instead of the built-in `status`");
    // A script that can't be run doesn't become the bundled command either.
    install_script(&env, "cleanup", "# C* strategi: all\n");
    env.run_job("cleanup", &[]).await.code(3).assert_stderr("unknown key");

    let policy = env.home.path().join(".quorate/policy.toml");
    write(&policy, "[cluster.\"*\"]\ncapabilities = []", 0o644);
    for name in ["flush", "status"] {
        env.run_job(name, &[]).await.code(3).assert_stderr("policy.toml");
    }
    env.run_cli(&["continue", &users]).await.code(3).assert_stderr("policy.toml");
    fs::remove_dir_all(policy.with_file_name("components")).unwrap();
    env.run_cli(&["continue", &users]).await.code(3).assert_stderr("policy.toml");
    env.run_cli(&["continue", &ours]).await.code(0);
    assert!((0..3).all(|node| env.sim.calls_of(node, "flush").len() == 1));
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn help_compiles_nothing() {
    let env = TestEnv::new(1, 1, 1).await.with_own_cache();
    let cache = env.home.path().join(".quorate/cache");
    env.run_cli(&["--help"]).await.code(0).assert_stdout("upgradesstables");
    env.run_cli(&["restart", "--help"]).await.code(0).assert_stdout("--service");
    assert_eq!(fs::read_dir(cache).map_or(0, Iterator::count), 0);
    env.shutdown().await;
}
