//! The command line as a client of `quorate serve`, and the fixture that starts a server.
mod administration;
mod approvals;
mod blocked_commands;
mod brakes_and_alarms;
mod commands;
mod coverage;
mod cql_verbs;
mod demo;
mod label_schedules;
mod partial_results;
mod ring_changes;
mod runbook_queue;
mod secret_arguments;
mod task_control;

use crate::{
    shared_cache::home_with_shared_cache,
    test_env::{CliOutput, RunningCli, TestEnv, operator_command, wait_for_exit},
};
use quorate_sim::{SimSpec, Timings};
use serde_json::Value;
use std::{
    fs,
    path::{Path, PathBuf},
    time::Duration,
};
use tempfile::TempDir;
use tokio::{
    process::Command,
    time::{sleep, timeout},
};

/// A server with the simulated cluster `prod`. The operator of `env` is its admin.
pub struct ServerEnv {
    pub env: TestEnv,
    /// The home of the server's account.
    pub home: TempDir,
    pub url: String,
    pub process: RunningCli,
}

pub async fn spawn_server(home: &Path, address: &str, flags: &[&str]) -> (RunningCli, String) {
    let words = [&["serve", "--listen", address], flags].concat();
    let mut command = operator_command(home, Path::new(quorate_fixtures::binary()), &words);
    let log = fs::File::options().create(true).append(true).open(home.join("log")).unwrap();
    let mut process = RunningCli::new(command.stderr(log).spawn().unwrap());
    let line = process.wait_for_line("listening on ").await;
    (process, line.rsplit(' ').next().unwrap().to_owned())
}

impl ServerEnv {
    /// Starts a server with one data center of single-node racks.
    pub async fn start(nodes: usize) -> Self {
        let spec = SimSpec { vnodes: 2, timings: Timings::fast(), ..SimSpec::uniform(1, nodes, 1) };
        let server = Self::without_cluster(TestEnv::from_spec(spec).await, &[]).await;
        server.add_cluster("prod", &server.env).await;
        server
    }

    pub async fn without_cluster(env: TestEnv, flags: &[&str]) -> Self {
        let home = home_with_shared_cache();
        let (process, url) = spawn_server(home.path(), "127.0.0.1:0", flags).await;
        Self { env, home, url, process }
    }

    /// Adds a simulated cluster with the label `env=test`.
    pub async fn add_cluster(&self, name: &str, nodes: &TestEnv) {
        let secret = self.home.path().join(".quorate/secrets").join(name);
        fs::copy(nodes.sim.ssh_config(), secret).unwrap();
        let jmx = nodes.jmx_flags.join(" ");
        let flags = format!("{jmx} --stable 200ms --round-pause 100ms --label env=test");
        let line = format!("cluster add {name} --seed-host {} -F {name} {flags}", nodes.sim.seed());
        self.run(&line).await.code(0).assert_stdout("connected to");
    }

    /// Starts the server again at its address, after it was killed.
    pub async fn restart(&mut self) {
        let address = self.url.trim_start_matches("http://");
        self.process = spawn_server(self.home.path(), address, &[]).await.0;
    }

    /// Builds the admin's command for a line that is quoted as in a shell.
    pub fn command(&self, line: &str) -> Command {
        let words = shlex::split(line).unwrap();
        let mut command = self.env.command(&Vec::from_iter(words.iter().map(String::as_str)));
        command.env("QUORATE_SERVER", &self.url);
        command.env("QUORATE_TOKEN_FILE", self.home.path().join(".quorate/server/admin-token"));
        command
    }

    pub fn spawn(&self, line: &str) -> RunningCli {
        RunningCli::new(self.command(line).spawn().unwrap())
    }

    pub async fn run(&self, line: &str) -> CliOutput {
        self.spawn(line).finish().await
    }

    /// Runs a line with one more variable.
    pub async fn run_with(&self, name: &str, value: &str, line: &str) -> CliOutput {
        wait_for_exit(self.command(line).env(name, value).spawn().unwrap()).await
    }

    pub async fn json(&self, line: &str) -> Value {
        serde_json::from_str(&self.run(&format!("{line} --output json")).await.code(0).out).unwrap()
    }

    /// Returns a path in the operator's home, which the simulated nodes can reach too.
    pub fn path(&self, name: &str) -> PathBuf {
        self.env.home.path().join(name)
    }

    /// Returns a disruptive command that adds a line to `ran` on one node at a time, and then waits
    /// for the file `go`.
    pub fn blocking_command(&self) -> String {
        let (ran, go) = (self.path("ran"), self.path("go"));
        let (ran, go) = (ran.display(), go.display());
        let script = format!("echo here; echo ran >>{ran}; until test -e {go}; do sleep 0.1; done");
        format!("run -c prod -j 1 --plain --command '{script}'")
    }

    /// Returns such a command for the seed alone. It has no impact, so it needs no quorum.
    pub fn light_blocking_command(&self) -> String {
        format!("{} --impact none --host {}", self.blocking_command(), self.env.sim.seed())
    }

    /// Waits for a text in the server's log.
    pub async fn wait_for_log(&self, text: &str) {
        let log = || fs::read_to_string(self.home.path().join("log")).unwrap();
        let appears = async {
            while !log().contains(text) {
                sleep(Duration::from_millis(50)).await;
            }
        };
        let appeared = timeout(Duration::from_secs(120), appears).await;
        assert!(appeared.is_ok(), "no {text:?} in\n{}", log());
    }

    pub fn release(&self) {
        fs::write(self.path("go"), "").unwrap();
    }

    pub async fn shutdown(mut self) {
        self.process.child.kill().await.unwrap();
        self.env.shutdown().await;
    }
}

/// Returns the events of `--output json`.
fn events(output: &CliOutput) -> Vec<Value> {
    output.out.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

fn count(events: &[Value], name: &str) -> usize {
    events.iter().filter(|event| event["event"] == name).count()
}
