//! SIGKILL in every stage of the commands that create and delete machines, and then `continue`.
//!
//! Each stage is killed when its first node starts, and again in the middle of its first call that
//! changes a node or a machine. As in `kills.rs`, a test shares one thread with its cluster.
use crate::procedure_helpers::{per_node, split_args};
use crate::provider_helpers::TestProvider;
use crate::test_env::{TestEnv, files_containing, wait_for_exit};
use quorate_sim::SimRelease::{V4_1_9, V5_0_4};
use quorate_sim::{CqlSpec, KeyspaceSpec, ProcessPhase, SimEvent, SimReplication, SimSpec};
use serde_json::Value;
use std::{collections::BTreeSet, fs, os::unix::fs::PermissionsExt, path::Path, time::Duration};
use tokio::io::{AsyncBufReadExt, BufReader};

const NODE_CALLS: &str =
    "start stop repair rebuild decommission enablebinary disablebinary reloadseeds";
const PASSWORD: &str = "Kw4-admin-secret";

/// The moment of a kill within its stage.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Moment {
    Start,
    NodeCall,
    ProviderCall,
}

/// Runs jobs with kills, and collects all that they have shown.
struct KilledJobs<'a> {
    env: &'a TestEnv,
    provider: &'a TestProvider,
    stage: String,
    started_stages: BTreeSet<String>,
    kills: BTreeSet<(String, Moment)>,
    /// Output, and samples of command lines and environments.
    visible: String,
}

impl<'a> KilledJobs<'a> {
    fn new(env: &'a TestEnv, provider: &'a TestProvider) -> Self {
        let (stage, started_stages, kills, visible) = Default::default();
        Self { env, provider, stage, started_stages, kills, visible }
    }

    /// Runs a command line, and continues its job after each kill until it exits with `code`.
    async fn run(&mut self, mut line: &str, code: i32) {
        (self.started_stages, self.kills) = Default::default();
        let limit = Duration::from_secs(600);
        while tokio::time::timeout(limit, self.run_process(line, code)).await.expect("it hangs") {
            line = "continue last";
        }
        self.env.sim.release_all();
        self.provider.release();
        let killed = self.kills.iter().map(|kill| kill.0.clone()).collect();
        assert_eq!(self.started_stages, killed, "a stage had no kill");
        assert!(self.kills.iter().any(|kill| kill.1 == Moment::ProviderCall), "{:?}", self.kills);
    }

    /// Returns `true` if it has killed the process.
    async fn run_process(&mut self, line: &str, code: i32) -> bool {
        let words = shlex::split(&format!("{line} --output json -vvvv")).unwrap();
        let log = self.env.home.path().join("stderr");
        let stderr = fs::File::create(&log).unwrap();
        let mut child = self.env.command(&[]).args(words).stderr(stderr).spawn().unwrap();
        let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
        let (mut is_killed, mut has_begun) = (false, false);
        loop {
            let is_due = |moment| has_begun && !is_killed && self.lacks_kill(moment);
            let moment = tokio::select! {
                biased;
                line = lines.next_line() => {
                    let Some(line) = line.unwrap() else { break };
                    let (stage, has_started) = (self.stage.clone(), self.read_event(&line));
                    // The call of the last kill still runs when the next process recovers the job.
                    if !std::mem::replace(&mut has_begun, true) || stage != self.stage {
                        self.hold_calls();
                    }
                    if !has_started { continue }
                    Moment::Start
                }
                () = self.env.wait_until(|sim| sim.held_calls() > 0), if is_due(Moment::NodeCall) => {
                    Moment::NodeCall
                }
                () = self.provider.wait_until_held(), if is_due(Moment::ProviderCall) => {
                    Moment::ProviderCall
                }
            };
            if !is_killed && self.kills.insert((self.stage.clone(), moment)) {
                child.kill().await.unwrap();
                is_killed = true;
                println!("killed in {} at {moment:?}", self.stage);
                self.sample_processes();
            }
        }
        let (exit, log) = (wait_for_exit(child).await.code, fs::read_to_string(log).unwrap());
        let last_lines = Vec::from_iter(log.lines().rev().take(8));
        assert_eq!(exit, if is_killed { -1 } else { code }, "{last_lines:#?}");
        self.visible += &log;
        is_killed
    }

    fn lacks_kill(&self, moment: Moment) -> bool {
        !self.kills.contains(&(self.stage.clone(), moment))
    }

    /// Returns `true` if the event is the start of a node.
    fn read_event(&mut self, line: &str) -> bool {
        println!("{line}");
        self.visible += line;
        let event: Value = serde_json::from_str(line).unwrap();
        let has_started = event["event"] == "started";
        if has_started {
            self.stage = event["stage"].as_str().unwrap().into();
            self.started_stages.insert(self.stage.clone());
        }
        has_started
    }

    /// Holds the calls in which the current stage has yet to be killed, and releases the others.
    fn hold_calls(&self) {
        match self.lacks_kill(Moment::NodeCall) {
            true => split_args(NODE_CALLS).iter().for_each(|call| self.env.sim.hold(call)),
            false => self.env.sim.release_all(),
        }
        match self.lacks_kill(Moment::ProviderCall) {
            true => ["create", "stop", "delete"].iter().for_each(|verb| self.provider.hold(verb)),
            false => self.provider.release(),
        }
    }

    fn sample_processes(&mut self) {
        for pid in self.env.sim.processes() {
            for file in ["cmdline", "environ"] {
                let bytes = fs::read(format!("/proc/{pid}/{file}")).unwrap_or_default();
                self.visible += &String::from_utf8_lossy(&bytes);
            }
        }
    }

    /// Asserts that the password is in this file, and nowhere else here or on the machines.
    fn assert_secret(&self, password: &str, file: &Path) {
        let sim = &self.env.sim;
        assert_eq!(files_containing(self.env.home.path(), password), [file]);
        assert!(!self.visible.contains(password));
        assert!(!Value::from(self.provider.requests()).to_string().contains(password));
        for node in 0..sim.nodes().len() + sim.spares().len() {
            let found = files_containing(sim.home(node).parent().unwrap(), password);
            assert!(found.is_empty(), "{found:?}");
            let calls = [sim.commands(node), sim.nodetool_arguments(node).concat()];
            assert!(!calls.concat().concat().contains(password));
        }
    }
}

/// Starts owned nodes that want a login, saved as `prod`. The next machine is another cluster's.
async fn saved_cluster(spec: SimSpec) -> (TestEnv, TestProvider) {
    let nodes = spec.node_count();
    let login = Some(("admin".into(), PASSWORD.into()));
    let mut spec =
        SimSpec { spares: 4, cql: Some(CqlSpec { login, ..CqlSpec::default() }), ..spec };
    spec.keyspaces.retain(|it| it.name != "system_auth");
    spec.keyspaces.push(KeyspaceSpec::network_topology("system_auth", &[("dc1", nodes)]));
    let env = TestEnv::from_spec(spec).await;
    let provider = TestProvider::start(&env).await;
    (0..nodes).for_each(|node| provider.own(node, &format!("old-{node}")));
    provider.add_foreign(nodes, "old-0");
    provider.hide_foreign();
    let file = env.home.path().join("password");
    fs::write(&file, PASSWORD).unwrap();
    fs::set_permissions(&file, fs::Permissions::from_mode(0o600)).unwrap();
    let login = format!("--cql-username admin --cql-password-from file:{}", file.display());
    let flags = format!("{login} {} {}", env.access_flags(), provider.flags());
    env.expect_cli(&format!("cluster add prod --seed-host @0 {flags}"), 0, "prod").await;
    (env, provider)
}

fn count_events(env: &TestEnv, event: SimEvent) -> usize {
    env.sim.history().iter().filter(|entry| entry.2 == event).count()
}

/// Two nodes are the fewest with which all stages run.
#[tokio::test]
#[ignore = "slow"]
async fn create_and_delete_survive_kills() {
    let spec = SimSpec { spares_installed: false, ..TestEnv::bare_spec(V5_0_4, 4) };
    let env = TestEnv::from_spec(spec).await;
    let provider = TestProvider::start(&env).await;
    provider.add_foreign(0, "prod-1");
    provider.hide_foreign();
    let mut jobs = KilledJobs::new(&env, &provider);
    let create = format!(
        "create --name prod --new-machines '2 zones=a,b' --cassandra-version 5.0.4 \
         --install-script {} --provider {} {}",
        env.sim.install_script().unwrap().display(),
        provider.path(),
        env.access_flags()
    );
    jobs.run(&create, 0).await;
    assert_eq!((provider.nodes(), env.sim.ring()), (vec![0, 1, 2], vec![1, 2]));
    assert!((1..3).all(|node| env.sim.serves_clients(node)));
    let file = env.home.path().join(".quorate/clusters/prod.password");
    let password = fs::read_to_string(&file).unwrap().trim().to_owned();
    assert!(env.sim.can_log_in("admin", &password));
    assert_eq!(env.sim.default_login_exposures(), [""; 0]);
    assert_eq!(count_events(&env, SimEvent::JoinedRing), 2);
    jobs.assert_secret(&password, &file);

    let delete = "delete -c prod --confirm prod --purge --delete-machines";
    jobs.run(&format!("{delete} --yes-through delete-machines"), 0).await;
    assert_eq!((provider.nodes(), provider.deleted().len()), (vec![0], 2));
    assert!(provider.machines()[0].running && !jobs.visible.contains(&password));
    assert!((1..3).all(|node| env.sim.phase(node) == ProcessPhase::Down));
    assert!(!file.exists());
    env.shutdown().await;
}

/// One rebuild also fails, which Cassandra 5.0 resumes only with a JVM option.
#[tokio::test]
#[ignore = "slow"]
async fn move_dc_survives_kills() {
    let (env, provider) = saved_cluster(TestEnv::small_spec(V5_0_4, 1, 2)).await;
    let mut jobs = KilledJobs::new(&env, &provider);
    let line = "move-dc -c prod --from dc1 --new-machines '2 dc=dc2 zones=a,b' --num-tokens 4 \
                --clients-are-local --whole --quiet-time 1s --delete-machines";
    let fail_rebuild = async {
        let limit = Duration::from_secs(900);
        env.sim.wait_until(limit, |_| count_events(&env, SimEvent::JoinedRing) == 2).await.unwrap();
        env.sim.fail_streams(3);
    };
    tokio::join!(jobs.run(line, 4), fail_rebuild);
    assert_eq!(count_events(&env, SimEvent::StreamsFailed), 1);
    assert_eq!(env.sim.missing_rows(), [""; 0]);
    env.sim.write_rows_in("dc1");
    jobs.run("continue last --yes-through drop-replicas", 0).await;
    assert_eq!((provider.nodes(), provider.deleted().len()), (vec![2, 3, 4], 2));
    for keyspace in ["shop", "system_auth"] {
        let moved = SimReplication::NetworkTopology(vec![("dc2".into(), 2)]);
        assert_eq!(env.sim.replication(keyspace), moved);
    }
    assert!(env.sim.can_log_in("admin", PASSWORD));
    assert_eq!(count_events(&env, SimEvent::Launched), 2);
    for node in [3, 4] {
        assert_eq!(env.sim.tokens(node).len(), 4);
        assert!(!env.conf_text(node, "cassandra-env.sh").contains("reset_bootstrap_progress"));
    }
    jobs.assert_secret(PASSWORD, &env.home.path().join("password"));
    env.expect_cli("topology -c prod", 0, "dc2").await;
    env.shutdown_with_ring(&[3, 4]).await;
}

/// Each new machine but the first gets the address of the machine that was just deleted, and the
/// quota allows only one extra machine.
#[tokio::test]
#[ignore = "slow"]
async fn replace_all_survives_kills() {
    let (env, provider) = saved_cluster(TestEnv::installed_spec(V4_1_9)).await;
    provider.reuse_addresses();
    provider.set_quota(Some(4));
    let place = |node| (env.sim.location(node), env.sim.tokens(node));
    let before = per_node(place);
    let mut jobs = KilledJobs::new(&env, &provider);
    let all = "replace -c prod --all --no-repair-first --new-machine --delete-machines";
    jobs.run(&format!("{all} --no-gate hints --yes-through join-1"), 0).await;
    assert_eq!((provider.nodes(), provider.deleted()), (vec![0, 1, 3, 4], vec![0, 1, 2]));
    assert!(provider.machines().iter().all(|machine| machine.running));
    assert_eq!([4, 0, 1].map(place), before);
    for node in [0, 1, 4] {
        assert_eq!(env.written_seeds(node), env.with_addresses("@4,@0,@1"));
    }
    assert_eq!(count_events(&env, SimEvent::Launched), 3);
    jobs.assert_secret(PASSWORD, &env.home.path().join("password"));
    env.expect_cli("topology -c prod", 0, "@4").await;
    env.shutdown_with_ring(&[0, 1, 4]).await;
}
