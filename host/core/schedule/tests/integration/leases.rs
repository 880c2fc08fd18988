//! Tests of the lease in virtual time. Jobs come and go, steal the lease, and have different
//! topologies and clocks. Messages are late, lost or stall halfway. No two jobs may ever start
//! nodes at the same time.
//!
//! A node here follows `lease.sh` step by step; the script itself is tested next to it. The
//! responses are interpreted by the product's own code.

use quorate_fixtures::{TestRng, env_number, test_seeds};
use quorate_ring::NodeId;
use quorate_schedule::{JobId, LeaseHolder, LeaseResponse, LeaseState, LeaseVotes};
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet, BinaryHeap},
};

const SECOND: u64 = 1_000;
const HOUR: u64 = 3_600 * SECOND;
/// As `lease_scripts.rs` has them, in milliseconds.
const LEASE_TERM_MS: u64 = 600 * SECOND;
const RENEW_AFTER_MS: u64 = 60 * SECOND;
/// As the runner has them.
const REQUEST_INTERVAL_MS: u64 = 5 * SECOND;
const RESPONSE_TIMEOUT_MS: u64 = 10 * SECOND;

type Nonce = u64;
/// A job and the number of its run.
type Run = (Nonce, u32);

#[derive(Clone, Debug, PartialEq)]
struct LeaseEntry {
    is_bid: bool,
    holder: Nonce,
    run: u32,
    turn: u32,
    boot: u32,
    ends: u64,
    stolen_from: Option<Run>,
}

/// The entries on a node, and its clock.
#[derive(Default)]
struct LeaseNode {
    entries: Vec<LeaseEntry>,
    boot: u32,
    booted: u64,
}

/// How far a script has come on a node.
#[derive(Clone, Debug)]
struct ScriptRun {
    job: Nonce,
    run: u32,
    turn: u32,
    node: usize,
    /// By the job's clock.
    queried_at: u64,
    sent: u64,
    /// The boot that it runs in, once it does.
    boot: Option<u32>,
    step: u32,
    stolen_from: Option<Run>,
    preempted: Vec<Run>,
    had: u64,
    bid: Option<LeaseEntry>,
}

impl ScriptRun {
    fn ignores(&self, entry: &LeaseEntry) -> bool {
        self.preempted.iter().any(|(job, run)| *job == entry.holder && entry.run <= *run)
    }
}

enum ScriptOutput {
    Mine(u64),
    Held(Nonce),
    Stolen(Nonce),
}

impl LeaseNode {
    /// What `survey` finds: until when the job has the lease, a rival, a thief.
    fn survey(&self, script: &ScriptRun, now: u64) -> (u64, Option<Nonce>, Option<Nonce>) {
        let (mut had, mut rival, mut thief) = (0, None, None);
        let same = |entry: &LeaseEntry| entry.boot == self.boot;
        let counts =
            |entry: &&LeaseEntry| if same(entry) { entry.ends > now } else { now < LEASE_TERM_MS };
        let counting = || self.entries.iter().filter(counts);
        for entry in counting() {
            if entry.holder == script.job {
                let own = (entry.is_bid, entry.run, entry.turn) == (false, script.run, script.turn);
                if own {
                    had = had.max(if same(entry) { entry.ends } else { 0 });
                }
            } else if !script.ignores(entry) {
                rival = Some(entry.holder);
                let robs = |(job, run): Run| job == script.job && run >= script.run;
                if !entry.is_bid && entry.stolen_from.is_some_and(robs) {
                    thief = rival;
                }
            }
        }
        (had, rival, thief)
    }

    /// One step of the script; what it says, once it does.
    fn step(&mut self, script: &mut ScriptRun, time: u64) -> Option<ScriptOutput> {
        let now = time - self.booted;
        script.step += 1;
        if script.step == 1 || script.step == 3 {
            let (had, rival, thief) = self.survey(script, now);
            if let Some(thief) = thief {
                self.entries.retain(|entry| (entry.holder, entry.run) != (script.job, script.run));
                return Some(ScriptOutput::Stolen(thief));
            }
            if let Some(rival) = rival.filter(|_| had <= now) {
                self.entries.retain(|entry| Some(entry) != script.bid.as_ref());
                return Some(ScriptOutput::Held(rival));
            }
            if script.step == 1 {
                script.had = had;
                return (had >= now + LEASE_TERM_MS - RENEW_AFTER_MS)
                    .then(|| ScriptOutput::Mine(had - now));
            }
            return None;
        }
        if script.step == 2 {
            let bid = LeaseEntry {
                is_bid: true,
                holder: script.job,
                run: script.run,
                turn: script.turn,
                boot: self.boot,
                ends: now + LEASE_TERM_MS,
                stolen_from: script.stolen_from,
            };
            self.entries.push(bid.clone());
            script.bid = Some(bid);
            return None;
        }
        let bid = script.bid.clone().unwrap();
        let stays = |entry: &LeaseEntry| entry.ends >= bid.ends || entry.ends == script.had;
        self.entries.retain(|entry| {
            let is_own = entry.holder == script.job && entry.run <= script.run;
            !is_own || *entry != bid && entry.ends > now && stays(entry)
        });
        self.entries.push(LeaseEntry { is_bid: false, ..bid.clone() });
        Some(ScriptOutput::Mine(bid.ends.saturating_sub(now)))
    }
}

struct Job {
    votes: LeaseVotes,
    nodes: BTreeSet<usize>,
    /// Its clock is so far ahead, and goes so much faster, in a million.
    ahead: u64,
    faster: u64,
    ends_at: u64,
    run: u32,
    stolen_from: Option<Run>,
    preempted: Vec<Run>,
    /// How often it has given the lease back.
    turn: u32,
}

impl Job {
    fn clock(&self, time: u64) -> u64 {
        time + self.ahead + time / 1_000_000 * self.faster
    }
}

enum SimEvent {
    Request(Nonce),
    ScriptStep(ScriptRun),
    Response(ScriptRun, ScriptOutput),
    Release(Run, u32, usize),
    JobStart,
    Reboot,
}

struct World {
    rng: TestRng,
    time: u64,
    lease_nodes: Vec<LeaseNode>,
    jobs: BTreeMap<Nonce, Job>,
    events: BTreeMap<u64, SimEvent>,
    queue: BinaryHeap<Reverse<(u64, u64)>>,
    event_count: u64,
    last_job: Nonce,
    /// How often each job was taken up.
    runs: BTreeMap<Nonce, u32>,
}

fn holder(job: Nonce) -> LeaseHolder {
    let (owner, host, command) = ("a".into(), "b".into(), "c".into());
    LeaseHolder { job: JobId(job.to_string()), owner, host, command, since: 0 }
}

impl World {
    fn new(seed: u64) -> Self {
        let mut rng = TestRng(seed);
        let nodes = 1 + rng.below(9) as usize;
        let mut world = Self {
            rng,
            time: HOUR,
            lease_nodes: (0..nodes).map(|_| LeaseNode::default()).collect(),
            jobs: BTreeMap::new(),
            events: BTreeMap::new(),
            queue: BinaryHeap::new(),
            event_count: 0,
            last_job: 0,
            runs: BTreeMap::new(),
        };
        world.after(0, SimEvent::JobStart);
        world.after(0, SimEvent::JobStart);
        world.after(HOUR / 4, SimEvent::Reboot);
        world
    }

    fn after(&mut self, ms: u64, event: SimEvent) {
        self.event_count += 1;
        self.events.insert(self.event_count, event);
        self.queue.push(Reverse((self.time + ms, self.event_count)));
    }

    /// How long something takes: nearly nothing as a rule, at times as long as an outage.
    fn delay(&mut self) -> u64 {
        match self.rng.below(60) {
            0 => self.rng.below(1_200 * SECOND),
            1..5 => self.rng.below(15 * SECOND),
            _ => self.rng.below(300),
        }
    }

    /// A new job, or one that comes back, which may not know the newest node, or one that has left.
    fn begin(&mut self) {
        let comes_back = if self.rng.one_in(2) { self.abandoned_job() } else { None };
        let nonce = comes_back.unwrap_or_else(|| {
            self.last_job += 1;
            self.last_job
        });
        let run = self.runs.get(&nonce).map_or(0, |run| (run | 1) + 1);
        self.runs.insert(nonce, run);
        let all = self.lease_nodes.len();
        // Below five nodes there is nothing to spare for maps that differ.
        let unseen = (all > 6 && self.rng.one_in(2)).then(|| self.rng.below(5) as usize);
        let nodes = (0..all).filter(|node| Some(*node) != unseen).take(5).collect();
        let owner = if self.rng.one_in(3) { self.owner() } else { None };
        // Whom it robbed before, if it did, may still not know of it.
        let entries = || self.lease_nodes.iter().flat_map(|lease_node| &lease_node.entries);
        let before =
            entries().filter(|entry| entry.holder == nonce).find_map(|entry| entry.stolen_from);
        let stolen_from = owner.map(|owner| (owner, self.runs[&owner])).or(before);
        // Those that it sees nobody run.
        let is_gone = |entry: &&LeaseEntry| !self.jobs.contains_key(&entry.holder);
        let gone = entries().filter(is_gone).map(|entry| (entry.holder, entry.run));
        let preempted =
            stolen_from.into_iter().chain(gone).filter(|(job, _)| *job != nonce).collect();
        let accepts_missing = false;
        let job = Job {
            votes: LeaseVotes::new(accepts_missing, stolen_from.is_some()),
            nodes,
            ahead: self.rng.below(48 * HOUR),
            faster: self.rng.below(300),
            ends_at: self.time + self.rng.below(HOUR),
            run,
            stolen_from,
            preempted,
            turn: 0,
        };
        self.jobs.insert(nonce, job);
        // It is asked whether it may begin, and reads the cluster.
        let thinks = self.rng.below(20 * SECOND);
        self.after(thinks, SimEvent::Request(nonce));
        let next = self.rng.below(HOUR / 2);
        self.after(next, SimEvent::JobStart);
    }

    fn request_lease(&mut self, nonce: Nonce) {
        let time = self.time;
        let Some(job) = self.jobs.get_mut(&nonce) else { return };
        let (queried_at, nodes) = (job.clock(time), job.nodes.clone());
        let (stolen_from, victims) = (job.stolen_from, job.preempted.clone());
        let (run, turn) = (job.run, job.turn);
        if time >= job.ends_at {
            self.jobs.remove(&nonce);
            // One in three is killed and gives nothing back.
            if !self.rng.one_in(3) {
                self.release((nonce, run), turn, &nodes);
            }
            return;
        }
        let gives_way = job.votes.should_yield(queried_at);
        if gives_way {
            job.turn += 1;
            job.votes.set_nodes(&BTreeSet::new());
        }
        job.votes.set_nodes(&nodes.iter().map(|node| NodeId(*node as u32)).collect());
        if gives_way {
            self.release((nonce, run), turn, &nodes);
            let pause = self.rng.below(REQUEST_INTERVAL_MS);
            self.after(pause, SimEvent::Request(nonce));
            return;
        }
        for node in nodes {
            let script = ScriptRun {
                job: nonce,
                run,
                turn,
                node,
                queried_at,
                sent: time,
                boot: None,
                step: 0,
                stolen_from,
                preempted: victims.clone(),
                had: 0,
                bid: None,
            };
            let way = self.delay();
            if !self.rng.one_in(30) {
                self.after(way, SimEvent::ScriptStep(script));
            }
        }
        // It sleeps now and then.
        let sleeps = if self.rng.one_in(200) { self.rng.below(HOUR / 2) } else { 0 };
        self.after(REQUEST_INTERVAL_MS + sleeps, SimEvent::Request(nonce));
    }

    fn release(&mut self, run: Run, turn: u32, nodes: &BTreeSet<usize>) {
        for node in nodes {
            if !self.rng.one_in(20) {
                let way = self.delay();
                self.after(way, SimEvent::Release(run, turn, *node));
            }
        }
    }

    fn handle(&mut self, event: SimEvent) {
        let time = self.time;
        match event {
            SimEvent::JobStart => self.begin(),
            SimEvent::Request(nonce) => self.request_lease(nonce),
            SimEvent::Release((nonce, run), turn, node) => {
                let of = (nonce, run, turn);
                let stays = |entry: &LeaseEntry| (entry.holder, entry.run, entry.turn) != of;
                self.lease_nodes[node].entries.retain(stays);
            }
            // What ran there is gone with the boot.
            SimEvent::ScriptStep(script)
                if script.boot.is_some_and(|b| b != self.lease_nodes[script.node].boot) => {}
            SimEvent::ScriptStep(mut script) => {
                script.boot = Some(self.lease_nodes[script.node].boot);
                let output = self.lease_nodes[script.node].step(&mut script, time);
                let delay = self.delay();
                self.after(
                    delay,
                    match output {
                        Some(output) => SimEvent::Response(script, output),
                        None => SimEvent::ScriptStep(script),
                    },
                );
            }
            SimEvent::Response(script, output) => {
                // What was asked for before it gave way, or was robbed, it hears no more.
                let is_his = |job: &&mut Job| (job.run, job.turn) == (script.run, script.turn);
                let heard = self.jobs.get_mut(&script.job).filter(is_his);
                let Some(job) = heard else { return };
                let answer = match output {
                    _ if time - script.sent > RESPONSE_TIMEOUT_MS => {
                        LeaseResponse::Silent("late".into())
                    }
                    ScriptOutput::Mine(left) => LeaseResponse::Granted(left),
                    ScriptOutput::Held(by) => LeaseResponse::Held(holder(by)),
                    ScriptOutput::Stolen(by) => LeaseResponse::Stolen(holder(by)),
                };
                job.votes.record_response(NodeId(script.node as u32), script.queried_at, answer);
                if matches!(job.votes.state(job.clock(time)), LeaseState::Stolen(_)) {
                    // It starts nothing more; but a node in the middle of its command may go on
                    // once the lease is free, and count as started.
                    job.run |= 1;
                    job.votes.set_nodes(&BTreeSet::new());
                    self.runs.insert(script.job, job.run);
                    if script.job % 2 == 0 {
                        job.ends_at = time;
                    }
                }
            }
            SimEvent::Reboot => {
                let node = self.rng.below(self.lease_nodes.len() as u64) as usize;
                let lease_node = &mut self.lease_nodes[node];
                (lease_node.boot, lease_node.booted) = (lease_node.boot + 1, time);
                // What one node loses with its boot the others know, where they are more than it
                // takes, and all maps have the same.
                if self.rng.one_in(2) && [2, 4, 5, 6].contains(&self.lease_nodes.len()) {
                    self.lease_nodes[node].entries.clear();
                }
                let next = HOUR / 4 + self.rng.below(HOUR);
                self.after(next, SimEvent::Reboot);
            }
        }
    }

    fn may_start(&mut self, nonce: Nonce) -> bool {
        let time = self.time;
        self.jobs.get_mut(&nonce).is_some_and(|job| {
            let now = job.clock(time);
            job.votes.state(now).allows_starts(now)
        })
    }

    /// The jobs that may start nodes now.
    fn owners(&mut self) -> Vec<Nonce> {
        let jobs: Vec<Nonce> = self.jobs.keys().copied().collect();
        jobs.into_iter().filter(|nonce| self.may_start(*nonce)).collect()
    }

    fn owner(&mut self) -> Option<Nonce> {
        self.owners().first().copied()
    }

    /// One of the newest jobs that nobody runs any more.
    fn abandoned_job(&mut self) -> Option<Nonce> {
        let back = self.rng.below(4);
        self.last_job.checked_sub(back).filter(|job| *job > 0 && !self.jobs.contains_key(job))
    }
}

#[test]
fn no_two_jobs_hold_the_lease_at_once() {
    let seeds = test_seeds(env_number("QUORATE_CASES").unwrap_or(200) / 4);
    let (mut successions, mut stolen) = (0, 0);
    for seed in seeds.clone() {
        let mut world = World::new(seed);
        let mut last = None;
        while world.time < 4 * HOUR {
            let Reverse((time, event)) = world.queue.pop().unwrap();
            world.time = time;
            let event = world.events.remove(&event).unwrap();
            // Nobody becomes an owner by what happens on a node.
            let SimEvent::Response(ScriptRun { job, .. }, _) = event else {
                world.handle(event);
                continue;
            };
            world.handle(event);
            if !world.may_start(job) {
                continue;
            }
            let owners = world.owners();
            assert!(
                owners.len() <= 1,
                "QUORATE_SEED={seed} cargo test -p quorate-schedule leases:: -- --nocapture\n {owners:?} at {time}, of {} nodes",
                world.lease_nodes.len()
            );
            if let Some(owner) = owners.first().filter(|owner| last != Some(**owner)) {
                successions += 1;
                stolen += u32::from(world.jobs[owner].stolen_from.is_some());
                last = Some(*owner);
            }
        }
    }
    let seeds = (seeds.end - seeds.start) as u32;
    assert!(successions > 2 * seeds, "{successions} jobs had the lease, in {seeds} worlds");
    assert!(seeds < 50 || stolen > seeds / 10, "{stolen} took it from another");
}
