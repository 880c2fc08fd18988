//! The simulated cluster of a trial, with the homes of its operators and its server.
use super::script::{Actor, Script};
use crate::server::spawn_server;
use crate::shared_cache::home_with_shared_cache;
use crate::test_env::{RunningCli, TestEnv, operator_command, wait_for_exit, write_script};
use quorate_sim::{CqlSpec, SimSpec};
use std::{
    fs,
    path::{Path, PathBuf},
};
use tempfile::TempDir;
use tokio::process::Command;

/// Settings that only shorten the jobs.
const SETTINGS: &str = "--stable 100ms --round-pause 100ms --arg restore.quiet-time=1ms";
const REPAIRING_COMMANDS: [&str; 7] =
    ["remove-node", "repair", "replace", "replication", "restore", "restore-node", "scrub"];

pub struct Cluster {
    pub env: TestEnv,
    /// The homes of operator B and of the server. Operator A has that of `env`.
    other_homes: [TempDir; 2],
    /// The server's process and URL, once an action has needed it.
    pub server: Option<(RunningCli, String)>,
}

impl Cluster {
    pub async fn start(script: &Script) -> Self {
        let env = TestEnv::from_spec(SimSpec {
            data_directories: 2,
            spares: 1,
            stores_rows: true,
            shows_processes: true,
            cql: Some(CqlSpec::default()),
            ..TestEnv::one_rack_spec(script.version, script.nodes)
        })
        .await;
        env.edit_members("jvm-server.options", "-ea", "-ea\n-Dcassandra.ring_delay_ms=50");
        (0..=script.nodes).for_each(|node| env.sim.show_no_cassandra_process(node).unwrap());
        let cluster =
            Self { env, other_homes: [(); 2].map(|()| home_with_shared_cache()), server: None };
        cluster.write_files();
        let config = cluster.env.sim.ssh_config().display().to_string();
        cluster.administer(Actor::A, &cluster.add_line(&config)).await;
        let [from, to] = [Actor::A, Actor::B].map(|it| cluster.home(it).join(".quorate/clusters"));
        fs::create_dir(&to).unwrap();
        fs::copy(from.join("prod.toml"), to.join("prod.toml")).unwrap();
        cluster
    }

    fn write_files(&self) {
        let (home, sim) = (self.home(Actor::A), &self.env.sim);
        fs::create_dir(self.store()).unwrap();
        fs::copy(sim.install_script().unwrap(), home.join("install")).unwrap();
        let case = |node| {
            let (address, home) = (sim.address(node), sim.home(node));
            let service = home.with_file_name("bin").join("service");
            format!("{address}) home={} service={} ;;\n", home.display(), service.display())
        };
        let cases = String::from_iter((0..=sim.nodes().len()).map(case));
        // In the node's home, the script ends when the machine does, as an SSH session would.
        let restart = "cd $home && $service cassandra stop && $service cassandra start";
        write_script(&home.join("restart"), &format!("case $1 in\n{cases}esac\n{restart}"));
    }

    fn add_line(&self, ssh_config: &str) -> String {
        let seeds = self.expand("--seed-host @0 --seed-host @1 --seed-host @2");
        let segments = REPAIRING_COMMANDS.map(|command| format!("--arg {command}.segments=1"));
        let store = format!("--store file://{}", self.store().display());
        let settings = format!("{SETTINGS} {}", segments.join(" "));
        format!("cluster add prod --no-check {seeds} -F {ssh_config} {store} {settings}")
    }

    pub fn home(&self, actor: Actor) -> &Path {
        match actor {
            Actor::A => self.env.home.path(),
            Actor::B => self.other_homes[0].path(),
            Actor::Server => self.other_homes[1].path(),
        }
    }

    pub fn store(&self) -> PathBuf {
        self.home(Actor::A).join("store")
    }

    /// Starts the server, unless it runs. After a crash, it returns at its old address.
    pub async fn ensure_server(&mut self) {
        if self.server.is_none() {
            self.start_server("127.0.0.1:0").await;
            let secret = self.home(Actor::Server).join(".quorate/secrets/prod");
            fs::copy(self.env.sim.ssh_config(), secret).unwrap();
            self.administer(Actor::Server, &self.add_line("prod")).await;
        }
    }

    pub async fn crash_server(&mut self) {
        if let Some((mut process, url)) = self.server.take() {
            process.child.kill().await.unwrap();
            self.start_server(url.trim_start_matches("http://")).await;
        }
    }

    async fn start_server(&mut self, address: &str) {
        let flags = ["--probe-interval", "200ms"];
        self.server = Some(spawn_server(self.home(Actor::Server), address, &flags).await);
    }

    pub fn command(&self, actor: Actor, line: &str) -> Command {
        let words = shlex::split(line).unwrap_or_else(|| panic!("open quote: {line}"));
        let words = Vec::from_iter(words.iter().map(String::as_str));
        let (home, binary) = (self.home(actor), Path::new(quorate_fixtures::binary()));
        let mut command = operator_command(home, binary, &words);
        command.env("QUORATE_CLUSTER", "prod");
        if let (Actor::Server, Some((_, url))) = (actor, &self.server) {
            command.env("QUORATE_SERVER", url);
            command.env("QUORATE_TOKEN_FILE", home.join(".quorate/server/admin-token"));
        }
        command
    }

    /// Runs a line that must succeed, and returns its output.
    pub async fn administer(&self, actor: Actor, line: &str) -> String {
        wait_for_exit(self.command(actor, line).spawn().unwrap()).await.code(0).out
    }

    /// Returns each name that a script uses, with the text for which it stands.
    fn names(&self) -> Vec<(String, String)> {
        let (sim, spare) = (&self.env.sim, self.env.sim.nodes().len());
        let nodes = (0..spare).map(|node| (format!("@{node}"), sim.address(node)));
        let home = self.home(Actor::A).display().to_string();
        nodes.chain([("@spare".into(), sim.address(spare)), ("HOME".into(), home)]).collect()
    }

    pub fn expand(&self, text: &str) -> String {
        self.names().iter().fold(text.into(), |text, (name, real)| text.replace(name, real))
    }

    pub fn abbreviate(&self, text: &str) -> String {
        self.names().iter().fold(text.into(), |text, (name, real)| text.replace(real, name))
    }
}
