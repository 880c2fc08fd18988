//! `runbook`: one file gives the same jobs in the same order, locally and on a server.
use crate::{
    server::ServerEnv,
    test_env::{CliOutput, RunningCli, TestEnv, wait_for_file, write_script},
};
use quorate_sim::{SimSpec, Timings};
use std::{fs, path::PathBuf};

/// The clusters, with their label `env`.
const CLUSTERS: [(&str, &str); 3] = [("test", "staging"), ("eu", "prod"), ("us", "prod")];
const START: &str = "-c env=staging -c eu -c env=prod";

/// Three clusters of one node, which the operator reaches directly or through a server.
struct Fleet {
    server: ServerEnv,
    nodes: Vec<TestEnv>,
    is_local: bool,
}

impl Fleet {
    async fn start(is_local: bool) -> Self {
        let env = async |name: &str| {
            // The seed decides the host ids.
            let seed = name.bytes().map(u64::from).sum();
            let spec = SimSpec { vnodes: 2, timings: Timings::fast(), ..SimSpec::uniform(1, 1, 1) };
            TestEnv::from_spec(SimSpec { cluster_name: name.into(), seed, ..spec }).await
        };
        let server = ServerEnv::without_cluster(env("unused").await, &[]).await;
        let mut fleet = Self { server, nodes: Vec::new(), is_local };
        for (name, label) in CLUSTERS {
            let nodes = env(name).await;
            if is_local {
                let words = shlex::try_join(nodes.job_args(name, &[]).iter().map(String::as_str));
                fleet.run(&format!("cluster add {}", words.unwrap())).await.code(0);
            } else {
                fleet.server.add_cluster(name, &nodes).await;
            }
            // Each cluster has its own value for the script.
            let own = format!("--label env={label} --arg note.place={name} --no-check");
            fleet.install_script("");
            fleet.run(&format!("cluster set {name} {own}")).await.code(0);
            fleet.nodes.push(nodes);
        }
        fleet
    }

    fn path(&self, name: &str) -> PathBuf {
        self.server.path(name)
    }

    /// Installs the script `note`. It logs its cluster and its text, waits while a file
    /// `hold-CLUSTER-TEXT` exists, and fails if `fail-CLUSTER-TEXT` does.
    fn install_script(&self, comment: &str) {
        let home =
            if self.is_local { self.server.env.home.path() } else { self.server.home.path() };
        let (directory, at) = (home.join(".quorate/commands"), self.path("").display().to_string());
        fs::create_dir_all(&directory).unwrap();
        let text = format!(
            "#!/bin/sh\n# C* impact: none\n\
             # C* argument: {{\"option\": \"--place\", \"name\": \"PLACE\", \"description\": \"p\"}}\n\
             # C* argument: {{\"option\": \"--text\", \"name\": \"TEXT\", \"description\": \"t\"}}\n\
             # {comment}\necho \"$PLACE-$TEXT\" >>{at}/ran\ntouch {at}/began-$PLACE-$TEXT\n\
             while test -e {at}/hold-$PLACE-$TEXT; do sleep 0.05; done\n\
             ! test -e {at}/fail-$PLACE-$TEXT\n"
        );
        write_script(&directory.join("note"), &text);
    }

    fn spawn(&self, line: &str) -> RunningCli {
        let mut command = self.server.command(line);
        if self.is_local {
            command.env_remove("QUORATE_SERVER");
        }
        RunningCli::new(command.spawn().unwrap())
    }

    async fn run(&self, line: &str) -> CliOutput {
        self.spawn(line).finish().await
    }

    /// Writes a runbook, and returns the line that starts it.
    fn start_line(&self, text: &str, flags: &str) -> String {
        fs::write(self.path("book.runbook"), text).unwrap();
        format!("runbook start {} {flags}", self.path("book.runbook").display())
    }

    fn ran(&self) -> String {
        fs::read_to_string(self.path("ran")).unwrap_or_default().trim().replace('\n', " ")
    }

    async fn last_id(&self) -> String {
        let listed = self.run("runbook show --output json").await.code(0).out;
        let listed: serde_json::Value = serde_json::from_str(&listed).unwrap();
        listed["runbooks"][0]["id"].as_str().unwrap().into()
    }

    /// Runs the commands in the line of `output` that has this label. Returns the last result.
    async fn follow(&self, output: &CliOutput, label: &str) -> CliOutput {
        let line = output.out.lines().find(|line| line.trim_start().starts_with(label));
        let line = line.unwrap_or_else(|| panic!("no {label} in\n{}", output.out));
        let mut last = None;
        for hint in line.split("`quorate ").skip(1).filter_map(|rest| rest.split('`').next()) {
            last = Some(self.run(hint).await);
        }
        last.unwrap()
    }

    async fn shutdown(self) {
        self.server.shutdown().await;
        for nodes in self.nodes {
            nodes.shutdown().await;
        }
    }
}

/// Defines a local test and one on a server.
macro_rules! in_both_places {
    ($($name:ident),*) => {$(
        mod $name {
            #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            async fn locally() {
                Box::pin(super::$name(super::Fleet::start(true).await)).await;
            }

            #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            async fn on_a_server() {
                Box::pin(super::$name(super::Fleet::start(false).await)).await;
            }
        }
    )*};
}

in_both_places!(every_way_out_of_a_hold_works, crash_repeats_no_step, bad_runbook_begins_no_job);

async fn every_way_out_of_a_hold_works(fleet: Fleet) {
    let text = "# a comment\nnote --text one\nwait --ask 'Go on?'\nquorate note --text two\n";
    for name in ["test-one", "eu-two", "us-one"] {
        fs::write(fleet.path(&format!("fail-{name}")), "").unwrap();
    }
    let failed = fleet.run(&fleet.start_line(text, START)).await.code(1);
    let failed = failed.assert_stdout("held by test").assert_stdout("waits for group 1");
    let id = fleet.last_id().await;
    // A plain `continue` decides nothing about a failed node.
    fleet.run(&format!("runbook continue {id}")).await.code(1);
    fs::remove_file(fleet.path("fail-test-one")).unwrap();
    fleet.follow(&failed, "try again:").await;
    if !fleet.is_local {
        fleet.server.wait_for_log("is stopped").await;
    }
    let asks = fleet.run(&format!("runbook show {id}")).await.code(0);
    let asks = asks.assert_stdout("step 2 on test has stopped").assert_stdout("--ask 'Go on?'");
    let asks = fleet.follow(&asks, "go on:").await.code(4).assert_stdout("Go on?");
    let failed = fleet.follow(&asks, "go on:").await.code(1).assert_stdout("held by eu");
    let failed = fleet.follow(&failed, "accept it:").await.code(1).assert_stdout("held by us");
    let done = fleet.follow(&failed, "leave out:").await.code(0);
    done.assert_stdout("done, with 4 skipped steps").assert_stdout("step 1 on us was left unfin");
    assert_eq!(fleet.ran(), "test-one test-one test-two eu-one eu-two us-one");

    // A script that changes halfway runs on no further cluster, and a cancel drops the rest.
    fs::remove_file(fleet.path("ran")).unwrap();
    let start = fleet.start_line("wait --ask 'Go on?'\nnote --text new\n", "-c env=prod --skip eu");
    let asks = fleet.run(&start).await.code(4);
    fleet.install_script("changed");
    let refused = fleet.follow(&asks, "go on:").await.code(3);
    assert!((refused.out + &refused.err).contains("script note has changed since the runbook"));
    let id = fleet.last_id().await;
    fleet.run(&format!("runbook cancel {id}")).await.code(0);
    fleet.run(&format!("runbook show {id}")).await.code(0).assert_stdout("(book): cancelled");
    fleet.run(&format!("runbook cancel {id}")).await.code(3);
    assert_eq!(fleet.ran(), "");
    fleet.shutdown().await;
}

/// Kills the process in a job, and then in the preflight of another, whose job does not exist yet.
async fn crash_repeats_no_step(mut fleet: Fleet) {
    fs::write(fleet.path("hold-test-two"), "").unwrap();
    let mut first = fleet.spawn(&fleet.start_line("note --text one\nnote --text two\n", START));
    wait_for_file(&fleet.path("began-test-two")).await;
    let go_on = format!("runbook continue {}", fleet.last_id().await);
    if fleet.is_local {
        fleet.run(&go_on).await.code(3).assert_stderr("another process is running");
    }
    let mut crash = async |fleet: &mut Fleet| {
        first.child.kill().await.unwrap();
        if !fleet.is_local {
            fleet.server.process.child.kill().await.unwrap();
            fleet.server.restart().await;
        }
        first = fleet.spawn(&go_on);
        if fleet.is_local {
            first.wait_for_line(" on eu: ").await;
        } else {
            fleet.server.wait_for_log("eu: task").await;
        }
    };
    let release = fleet.path("hold-test-two");
    tokio::join!(crash(&mut fleet), async { fs::remove_file(release).unwrap() });
    first.child.kill().await.unwrap();
    if fleet.is_local {
        let kept = fleet.run("cleanup-jobs --max-job-age 0s --local").await.code(0);
        kept.assert_stderr("has not ended");
        fleet.run(&go_on.replace("continue", "show")).await.assert_stdout(&go_on);
    } else {
        fleet.server.process.child.kill().await.unwrap();
        fleet.server.restart().await;
    }
    fleet.run(&go_on).await.code(0).assert_stdout("(book): done");
    assert_eq!(fleet.ran(), "test-one test-two eu-one eu-two us-one us-two");
    if fleet.is_local {
        fleet.run("cleanup-jobs --max-job-age 0s --local").await.code(0).assert_stdout("removed");
        fleet.run(&go_on).await.code(0).assert_stdout("(book): done");
    }
    fleet.shutdown().await;
}

async fn bad_runbook_begins_no_job(fleet: Fleet) {
    for (line, cause) in [
        ("restrat", "'restrat' is no command"),
        ("health", "'health' is no command"),
        ("restart --canary", "each step must leave a sound cluster"),
        ("restart -c eu", "cannot have -c"),
        ("restart --sudo", "cannot have SSH and sudo options"),
        ("restart --typo", "--typo"),
        ("restart; flush", "cannot use `;`"),
        ("wait --ask 'Go on?", "open quote"),
        ("delete", "cannot create or delete a cluster"),
        ("upgrade --to 5.0.4 --install-script missing.sh", "missing.sh"),
        ("wait --ask “Go on?”", "curly quotes"),
        ("wait \\ \n --for 1s", "a space after a backslash"),
        ("wait", "on cluster test"),
    ] {
        let start = fleet.start_line(&format!("note --text one\n\n{line}\n"), START);
        fleet.run(&start).await.code(2).assert_stderr("book.runbook:3").assert_stderr(cause);
    }
    let many = "flush\n".repeat(31);
    fleet.run(&fleet.start_line(&many, START)).await.code(2).assert_stderr("book.runbook:31");
    for (flags, cause) in [("-c env=none", "selects no cluster"), ("-c eu --skip EU", "--skip EU")]
    {
        fleet.run(&fleet.start_line("flush", flags)).await.code(2).assert_stderr(cause);
    }

    fleet.run("cluster set eu --protect --no-check").await.code(0);
    fleet.run("cluster set us --protect --no-check").await.code(0);
    let start =
        fleet.start_line("\u{feff}note --text one\r\nwait --ask 'Go on?'\r\nrestart\r\n", START);
    fleet.run(&start).await.code(2).assert_stderr("add --confirm eu,us");
    fleet.run(&format!("{start} --dry-run")).await.code(0).assert_stdout("group 3: us");
    fleet.run("runbook show").await.code(0).assert_stdout("no runbook has been started");
    assert_eq!(fleet.ran(), "");
    let asks = fleet.run(&format!("{start} --confirm eu,us")).await.code(4);
    fleet.run(&format!("{start} --confirm eu,us")).await.code(3).assert_stderr("the same name");
    // To cancel a step is to cancel its runbook.
    let details = asks.out.split("`quorate show ").last().unwrap().split('`').next().unwrap();
    fleet.run(&format!("cancel {details}")).await.code(0).assert_stdout("is cancelled too");
    fleet.run("runbook show").await.code(0).assert_stdout("cancelled");
    assert_eq!(fleet.ran(), "test-one");
    fleet.shutdown().await;
}
