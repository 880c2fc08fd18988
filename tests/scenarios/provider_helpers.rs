//! A machine provider that hands out the simulator's spares. Its program only relays each request
//! to a task of the test. As in a real cloud, a request takes effect even if its caller has died.
use crate::test_env::TestEnv;
use quorate_sim::MachineControls;
use serde_json::{Value, json};
use std::{collections::VecDeque, fs, os::unix::fs::PermissionsExt, time::Duration};
use tokio::{
    io::{AsyncBufReadExt, AsyncWriteExt, BufReader},
    net::{TcpListener, TcpStream},
    sync::watch,
    task::{JoinHandle, JoinSet},
};

const PROGRAM: &str = r#"#!/bin/bash
exec 3<>/dev/tcp/127.0.0.1/PORT
read -r -d '' request
printf '%s %s\n' "$1" "${request//$'\n'/}" >&3
read -r code answer <&3 || kill -KILL $$
[ "$code" = 0 ] || exec >&2
printf '%s\n' "$answer"
exit "$code"
"#;

const OUT_OF_QUOTA: u8 = 69;

/// An answer, or an exit status with its message.
type Reply<T> = Result<T, (u8, &'static str)>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TestMachine {
    pub name: String,
    pub id: String,
    pub tag: String,
    pub zone: String,
    /// The index in the simulator.
    pub node: usize,
    pub running: bool,
}

#[derive(Clone, Copy)]
enum Fault {
    Exit(u8),
    DieAfterwards,
}

#[derive(Default)]
struct CloudState {
    machines: Vec<TestMachine>,
    unused: VecDeque<usize>,
    deleted: Vec<usize>,
    requests: Vec<(String, Value)>,
    faults: Vec<(String, Fault)>,
    held_verbs: Vec<String>,
    held_calls: usize,
    quota: Option<usize>,
    reuses_addresses: bool,
    hides_foreign: bool,
    chooses_no_address: bool,
}

impl CloudState {
    fn add(&mut self, node: usize, [name, tag, zone]: [&str; 3]) -> TestMachine {
        let id = format!("i-{:04}", self.machines.len() + self.deleted.len());
        let (name, tag, zone) = (name.into(), tag.into(), zone.into());
        let machine = TestMachine { name, id, tag, zone, node, running: true };
        self.unused.retain(|other| *other != node);
        self.machines.push(machine.clone());
        machine
    }
}

#[derive(Clone)]
struct Cloud {
    state: watch::Sender<CloudState>,
    controls: MachineControls,
}

impl Cloud {
    fn change<T>(&self, change: impl FnOnce(&mut CloudState) -> T) -> T {
        let mut result = None;
        self.state.send_modify(|state| result = Some(change(state)));
        result.unwrap()
    }

    async fn wait_for(&self, condition: impl FnMut(&CloudState) -> bool) {
        self.state.subscribe().wait_for(condition).await.unwrap();
    }

    async fn serve(self, listener: TcpListener) {
        let mut calls = JoinSet::new();
        loop {
            calls.spawn(self.clone().answer(listener.accept().await.unwrap().0));
        }
    }

    async fn answer(self, mut stream: TcpStream) {
        // The caller may be killed before it has sent its request.
        let Ok(Some(line)) = BufReader::new(&mut stream).lines().next_line().await else { return };
        let (verb, request) = line.split_once(' ').unwrap();
        let Ok(request) = serde_json::from_str::<Value>(request) else { return };
        assert_eq!(request["protocol"], 1);
        let is_held = |state: &CloudState| state.held_verbs.iter().any(|it| it == verb);
        let fault = self.change(|state| {
            state.requests.push((verb.into(), request.clone()));
            state.held_calls += usize::from(is_held(state));
            let index = state.faults.iter().position(|it| it.0 == verb)?;
            Some(state.faults.remove(index).1)
        });
        self.wait_for(|state| !is_held(state)).await;
        let reply = match fault {
            Some(Fault::Exit(code)) => Err((code, "the cloud has refused the request")),
            _ => self.run(verb, &request).await,
        };
        let line = match (fault, reply) {
            (Some(Fault::DieAfterwards), _) => return,
            (_, Ok(answer)) => format!("0 {answer}\n"),
            (_, Err((code, message))) => format!("{code} {message}\n"),
        };
        // The caller may be gone.
        let _ = stream.write_all(line.as_bytes()).await;
    }

    /// Unlike a correct provider, this one lists, stops and deletes foreign machines too. Only
    /// quorate's own checks protect them.
    async fn run(&self, verb: &str, request: &Value) -> Reply<Value> {
        let field = |name: &str| request[name].as_str().unwrap();
        match verb {
            "create" => {
                let machine =
                    self.change(|it| self.create(it, ["name", "tag", "zone"].map(field)))?;
                self.controls.power_on(machine.node).await.unwrap();
                let mut answer = self.describe(&machine);
                answer["host-keys"] = json!([self.controls.host_key(machine.node).unwrap()]);
                Ok(answer)
            }
            "list" => {
                let mut all = self.state.borrow().machines.clone();
                let lists_foreign = !self.state.borrow().hides_foreign;
                all.retain(|it| {
                    it.tag == field("tag") || lists_foreign && it.tag == TestProvider::FOREIGN_TAG
                });
                Ok(json!({ "machines": Vec::from_iter(all.iter().map(|it| self.describe(it))) }))
            }
            "stop" | "delete" => {
                self.stop(field("id"), verb == "delete").await;
                Ok(json!({}))
            }
            _ => Err((2, "unknown verb")),
        }
    }

    fn create(&self, state: &mut CloudState, fields: [&str; 3]) -> Reply<TestMachine> {
        let [name, tag, _] = fields;
        if let Some(known) = state.machines.iter().find(|it| it.name == name && it.tag == tag) {
            return Ok(known.clone());
        }
        let owned = state.machines.iter().filter(|it| it.tag == tag).count();
        if state.quota.is_some_and(|quota| owned >= quota) {
            return Err((OUT_OF_QUOTA, "the quota of machines is exhausted"));
        }
        let node = state.unused.pop_front().ok_or((OUT_OF_QUOTA, "no spare machine is left"))?;
        if state.deleted.contains(&node) {
            self.controls.reinstall(node).unwrap();
        }
        Ok(state.add(node, fields))
    }

    async fn stop(&self, id: &str, deletes: bool) {
        let node = self.state.borrow().machines.iter().find(|it| it.id == id).map(|it| it.node);
        let Some(node) = node else { return };
        self.controls.power_off(node).await;
        self.change(|state| {
            let Some(index) = state.machines.iter().position(|it| it.id == id) else { return };
            state.machines[index].running = false;
            if deletes {
                state.machines.remove(index);
                state.deleted.push(node);
                if state.reuses_addresses {
                    state.unused.push_front(node);
                }
            }
        });
    }

    fn describe(&self, machine: &TestMachine) -> Value {
        let TestMachine { name, id, tag, zone, node, running } = machine;
        let state = if *running { "running" } else { "stopped" };
        let address = self.controls.address(*node);
        let mut answer = json!({"name": name, "id": id, "tag": tag, "zone": zone, "state": state});
        match self.state.borrow().chooses_no_address {
            true => answer["other-addresses"] = json!([address]),
            false => answer["address"] = json!(address),
        }
        answer
    }
}

/// A running provider, with its records and faults.
pub struct TestProvider {
    cloud: Cloud,
    path: String,
    racks: Vec<String>,
    server: JoinHandle<()>,
}

impl TestProvider {
    pub const TAG: &str = "shop-test";
    const FOREIGN_TAG: &str = "another-cluster";

    /// Powers the spares off. Their host keys are known only from the provider's answers.
    pub async fn start(env: &TestEnv) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port().to_string();
        let path = env.home.path().join("provider");
        fs::write(&path, PROGRAM.replace("PORT", &port)).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
        let all = [env.sim.nodes(), env.sim.spares()].concat();
        let unused = (env.sim.nodes().len()..all.len()).collect();
        let cloud = Cloud {
            state: watch::Sender::new(CloudState { unused, ..CloudState::default() }),
            controls: env.sim.withdraw_spares().await.unwrap(),
        };
        let server = tokio::spawn(cloud.clone().serve(listener));
        let racks = all.into_iter().map(|node| node.rack).collect();
        Self { cloud, path: path.display().to_string(), racks, server }
    }

    pub fn path(&self) -> String {
        self.path.clone()
    }

    pub fn flags(&self) -> String {
        format!("--provider {} --provider-tag {}", self.path, Self::TAG)
    }

    /// Makes a member of the ring a machine of the cluster.
    pub fn own(&self, node: usize, name: &str) {
        self.cloud.change(|state| state.add(node, [name, Self::TAG, &self.racks[node]]));
    }

    /// Makes a member or a spare a machine of another cluster.
    pub fn add_foreign(&self, node: usize, name: &str) {
        self.cloud.change(|state| state.add(node, [name, Self::FOREIGN_TAG, &self.racks[node]]));
    }

    /// Sets whether the nodes' addresses are reported only among the `other-addresses`.
    pub fn choose_no_address(&self, is_on: bool) {
        self.cloud.change(|state| state.chooses_no_address = is_on);
    }

    /// Stops listing foreign machines. quorate refuses a list that has one.
    pub fn hide_foreign(&self) {
        self.cloud.change(|state| state.hides_foreign = true);
    }

    /// Returns the machines that exist, foreign ones included.
    pub fn machines(&self) -> Vec<TestMachine> {
        self.cloud.state.borrow().machines.clone()
    }

    /// Returns the nodes of those machines, in ascending order.
    pub fn nodes(&self) -> Vec<usize> {
        let mut nodes: Vec<_> = self.machines().iter().map(|it| it.node).collect();
        nodes.sort_unstable();
        nodes
    }

    /// Returns the nodes whose machines were deleted, in the order of deletion.
    pub fn deleted(&self) -> Vec<usize> {
        self.cloud.state.borrow().deleted.clone()
    }

    /// Returns each call as `list` or `VERB NAME`.
    pub fn calls(&self) -> Vec<String> {
        let call = |(verb, request): &(String, Value)| {
            request["name"].as_str().map_or(verb.clone(), |name| format!("{verb} {name}"))
        };
        self.cloud.state.borrow().requests.iter().map(call).collect()
    }

    pub fn requests(&self) -> Vec<Value> {
        self.cloud.state.borrow().requests.iter().map(|it| it.1.clone()).collect()
    }

    /// Makes the calls of this verb wait before they take effect.
    pub fn hold(&self, verb: &str) {
        self.cloud.change(|state| state.held_verbs.push(verb.into()));
    }

    /// Waits until at least one call is held.
    pub async fn wait_until_held(&self) {
        let held = self.cloud.wait_for(|state| state.held_calls > 0);
        tokio::time::timeout(Duration::from_secs(120), held).await.expect("no call is held");
    }

    pub fn release(&self) {
        self.cloud.change(|state| (state.held_verbs, state.held_calls) = (Vec::new(), 0));
    }

    /// Limits the number of machines that one tag may have.
    pub fn set_quota(&self, machines: Option<usize>) {
        self.cloud.change(|state| state.quota = machines);
    }

    /// Makes one more call of this verb exit with this status and without any effect.
    pub fn fail_next(&self, verb: &str, exit: u8) {
        self.cloud.change(|state| state.faults.push((verb.into(), Fault::Exit(exit))));
    }

    /// Makes one more call of this verb take effect, and then die by SIGKILL without an answer.
    pub fn die_after_next(&self, verb: &str) {
        self.cloud.change(|state| state.faults.push((verb.into(), Fault::DieAfterwards)));
    }

    /// From now on, gives the address of a deleted machine to the next new one.
    pub fn reuse_addresses(&self) {
        self.cloud.change(|state| state.reuses_addresses = true);
    }
}

impl Drop for TestProvider {
    fn drop(&mut self) {
        self.server.abort();
    }
}
