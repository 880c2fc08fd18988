//! The simulated world around the runner: machines and their programs, actions in transit, the
//! journal and the outputs. It outlives every process, so a crash loses none of it.
use crate::fake::OutputDisk;
use quorate_fixtures::TestRng;
use quorate_journal::{JournalEntry, Record};
use quorate_schedule::Transition;
use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
    sync::{Arc, Mutex},
};

/// Racks of two nodes each: nodes of different racks share ranges.
pub const NODES: usize = 6;

/// The time for which an outage that the job did not cause may go unnoticed. It covers the age of a
/// round and the delay of the start that the round allowed.
const UNNOTICED_MS: u64 = 30_000;

pub struct World {
    pub now: u64,
    pub chance: TestRng,
    pub machines: Vec<Machine>,
    /// Future events, ordered by time.
    scheduled: BTreeMap<(u64, u64), WorldEvent>,
    event_count: u64,
    pub journal: Arc<Mutex<Vec<JournalEntry>>>,
    /// The epoch of the only process that may append to the journal.
    pub epoch: u64,
    pub outputs: Arc<OutputDisk>,
    /// The latest permission for each node's command to touch the node.
    permits: BTreeMap<usize, Permit>,
    /// The nodes that the newest round of the present process showed as down.
    pub shown_down: BTreeSet<usize>,
    /// Violations of the invariants.
    pub violations: Vec<String>,
    /// The records of the append at which a process first crashed.
    pub first_crash: Option<Range<usize>>,
}

/// A decision that a node's command may touch the node.
struct Permit {
    epoch: u64,
    at: u64,
    /// The node itself was down, so as far as was known its command could make nothing worse.
    was_down: bool,
}

pub struct Machine {
    pub boot: u32,
    /// If `true`, each boot removes the claims that actions left on the machine.
    wipes_on_boot: bool,
    /// The claims on actions, by action id.
    pub claims: BTreeMap<String, ActionClaim>,
    pub runs: BTreeMap<String, ActionRun>,
    /// The time at which Cassandra last came up.
    pub up_since: u64,
    /// The time at which Cassandra went down, and whether the job caused that. `None`: it is up.
    pub down: Option<(u64, bool)>,
    pub generation: u64,
    /// The time until which the machine is unreachable.
    pub unreachable_until: u64,
    /// An action of another job runs on the machine.
    pub is_occupied: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub enum ActionClaim {
    /// An action with this digest.
    For(String),
    /// The action has not started, and never will.
    Unstarted,
}

#[derive(Clone, Debug)]
pub struct ActionRun {
    pub words: Vec<String>,
    pub ended: bool,
    /// The action's supervisor is gone, or the action was terminated without a status.
    pub killed: bool,
    /// The action's files were removed.
    pub forgotten: bool,
    /// The number of times that the action was started.
    pub starts: u32,
}

/// An action on its way to a node.
#[derive(Clone, Debug)]
pub struct ActionInTransit {
    pub id: String,
    pub digest: String,
    pub words: Vec<String>,
    pub boot: u32,
}

pub enum WorldEvent {
    Arrives(usize, ActionInTransit),
    Ends(usize, String, u32),
    /// The node's Cassandra comes up, unless its generation has changed by then.
    Up(usize, u64),
    /// The machine reboots.
    Reboots(usize),
    /// The machine reboots because of this action, which ran in this boot.
    RebootsByAction(usize, String, u32),
    /// The node's Cassandra dies, and comes back by itself.
    Dies(usize),
    /// The action of another job stops the node's Cassandra, and ends.
    OtherJobEnds(usize),
}

fn rack(node: usize) -> usize {
    node / 2
}

impl World {
    pub fn new(seed: u64, first: JournalEntry) -> Self {
        let machine = |node| Machine {
            boot: 1,
            wipes_on_boot: node % 2 == 1,
            claims: BTreeMap::new(),
            runs: BTreeMap::new(),
            down: None,
            up_since: 0,
            generation: 1_000,
            unreachable_until: 0,
            is_occupied: false,
        };
        Self {
            now: 1_000_000,
            chance: TestRng(seed),
            machines: (0..NODES).map(machine).collect(),
            scheduled: BTreeMap::new(),
            event_count: 0,
            journal: Arc::new(Mutex::new(vec![first])),
            epoch: 0,
            outputs: Arc::default(),
            permits: BTreeMap::new(),
            shown_down: BTreeSet::new(),
            violations: Vec::new(),
            first_crash: None,
        }
    }

    pub fn schedule(&mut self, after: u64, event: WorldEvent) {
        self.event_count += 1;
        self.scheduled.insert((self.now + after, self.event_count), event);
    }

    /// Returns the time until the next event.
    pub fn quiet_ms(&self) -> u64 {
        self.scheduled.keys().next().map_or(u64::MAX, |(at, _)| at.saturating_sub(self.now))
    }

    /// Applies all events that are due by this time.
    pub fn advance(&mut self, to: u64) {
        while let Some(entry) = self.scheduled.first_entry().filter(|entry| entry.key().0 <= to) {
            let (at, _) = *entry.key();
            let event = entry.remove();
            self.now = self.now.max(at);
            self.apply(event);
        }
        self.now = self.now.max(to);
    }

    fn apply(&mut self, event: WorldEvent) {
        match event {
            WorldEvent::Arrives(node, action) => self.deliver(node, action),
            WorldEvent::Ends(node, id, boot) => {
                let machine = &mut self.machines[node];
                let Some(run) = machine.runs.get_mut(&id) else { return };
                if machine.boot == boot && !run.killed {
                    run.ended = true;
                    let words = run.words.clone();
                    self.apply_program(node, &words[0]);
                    if words[0] == "reboot" {
                        let after = self.chance.below(60_000);
                        self.schedule(after, WorldEvent::RebootsByAction(node, id, boot));
                    }
                }
            }
            WorldEvent::RebootsByAction(node, id, boot) => {
                let machine = &self.machines[node];
                if machine.boot == boot && !machine.runs[&id].killed {
                    if machine.down.is_none() {
                        self.check_may_go_down(node);
                    }
                    self.apply(WorldEvent::Reboots(node));
                }
            }
            WorldEvent::Up(node, generation) => {
                let machine = &mut self.machines[node];
                if machine.generation == generation {
                    machine.down = None;
                    machine.up_since = self.now;
                }
            }
            WorldEvent::Reboots(node) => {
                let machine = &mut self.machines[node];
                machine.boot += 1;
                machine.is_occupied = false;
                machine.unreachable_until = self.now + 15_000;
                if machine.wipes_on_boot {
                    machine.claims.clear();
                }
                machine
                    .runs
                    .values_mut()
                    .filter(|run| !run.ended)
                    .for_each(|run| run.killed = true);
                self.kill_cassandra(node, 40_000);
            }
            WorldEvent::OtherJobEnds(node) => {
                if std::mem::take(&mut self.machines[node].is_occupied) {
                    self.kill_cassandra(node, 60_000);
                }
            }
            WorldEvent::Dies(node) => {
                let away = 60_000 + self.chance.below(300_000);
                self.kill_cassandra(node, away);
            }
        }
    }

    fn kill_cassandra(&mut self, node: usize, back_after: u64) {
        let machine = &mut self.machines[node];
        machine.down.get_or_insert((self.now, false));
        machine.generation += 1;
        let generation = machine.generation;
        self.schedule(back_after, WorldEvent::Up(node, generation));
    }

    fn deliver(&mut self, node: usize, action: ActionInTransit) {
        let now = self.now;
        let machine = &mut self.machines[node];
        let ActionInTransit { id, digest, words, boot } = action;
        if machine.unreachable_until > now
            || machine.boot != boot
            || machine.claims.contains_key(&id)
        {
            return;
        }
        machine.claims.insert(id.clone(), ActionClaim::For(digest));
        let starts = machine.runs.get(&id).map_or(0, |run| run.starts) + 1;
        let run = ActionRun { words, ended: false, killed: false, forgotten: false, starts };
        machine.runs.insert(id.clone(), run);
        if !self.is_intended(&id) {
            self.violations.push(format!("{id} runs, and the journal doesn't know of it"));
        }
        self.check_exclusive(node, &id);
        // A repair may outlast the time in which nobody runs the job.
        let repairs = self.machines[node].runs[&id].words[0] == "repair";
        let takes = 100 + self.chance.below(if repairs { 60_000 } else { 3_000 });
        // Some machines reboot before the action has ended, which kills its supervisor.
        let goes = self.machines[node].runs[&id].words[0] == "reboot" && self.chance.one_in(2);
        let end = if goes { WorldEvent::RebootsByAction } else { WorldEvent::Ends };
        self.schedule(takes, end(node, id, boot));
    }

    /// Checks that no action runs concurrently with one of another stage, and no repair with
    /// another one on its replicas.
    fn check_exclusive(&mut self, node: usize, id: &str) {
        let words = &self.machines[node].runs[id].words;
        let all = self.machines.iter().flat_map(|machine| &machine.runs);
        for (other, run) in all.filter(|(other, run)| *other != id && !run.ended && !run.killed) {
            let shares = words[0] == "repair" && words[1..].iter().any(|it| run.words.contains(it));
            if shares || other.split('/').nth(2) != id.split('/').nth(2) {
                self.violations.push(format!("{id} runs beside {other}"));
            }
        }
    }

    fn is_intended(&self, id: &str) -> bool {
        let intends = |record: &JournalEntry| matches!(&record.record, Record::Intended { action, .. } if action.to_string() == id);
        self.journal.lock().unwrap().iter().rev().any(intends)
    }

    /// Applies a program's effect to the node's Cassandra.
    fn apply_program(&mut self, node: usize, word: &str) {
        match word {
            "drain" | "stop" => {
                if self.machines[node].down.is_none() {
                    self.check_may_go_down(node);
                }
                let machine = &mut self.machines[node];
                // A node that is already down keeps the time and cause of that outage.
                machine.down.get_or_insert((self.now, true));
                machine.generation += 1;
            }
            "start" if self.machines[node].down.is_some() => {
                self.machines[node].generation += 1;
                let generation = self.machines[node].generation;
                self.schedule(3_000, WorldEvent::Up(node, generation));
            }
            _ => {}
        }
    }

    /// Checks a node that the job takes down: no node of another rack may have an outage that the
    /// job could know of.
    fn check_may_go_down(&mut self, node: usize) {
        let Some(Permit { at: permit, was_down: false, .. }) = self.permits.get(&node) else {
            return;
        };
        for (other, machine) in self.machines.iter().enumerate() {
            let Some((since, by_job)) = machine.down else { continue };
            let known = by_job || since + UNNOTICED_MS < *permit;
            if rack(other) != rack(node) && known {
                self.violations.push(format!(
                    "at {} node {node} is taken down, which was allowed at {permit}, and {other} is down since {since}",
                    self.now
                ));
            }
        }
    }

    /// Leaves an action of another job on a node. The action runs for `takes` milliseconds.
    pub fn occupy(&mut self, node: usize, takes: u64) {
        if self.machines[node].unreachable_until <= self.now {
            self.machines[node].is_occupied = true;
            self.schedule(takes, WorldEvent::OtherJobEnds(node));
        }
    }

    /// Checks an action that the job sends. If it takes a live node down, no node of another rack
    /// may be known as down or run an action of another job, no matter when the run was allowed.
    pub fn check_send(&mut self, node: usize, word: &str) {
        let machine = &self.machines[node];
        let was_down = machine.down.is_some()
            || machine.up_since + UNNOTICED_MS > self.now
            || self.shown_down.contains(&node)
            || self.permits.get(&node).is_none_or(|permit| permit.was_down);
        if was_down || !["drain", "stop", "reboot"].contains(&word) {
            return;
        }
        for other in (0..NODES).filter(|other| rack(*other) != rack(node)) {
            let why = match (self.shown_down.contains(&other), self.machines[other].is_occupied) {
                (true, _) => "was shown as down",
                (_, true) => "runs an action of another job",
                _ => continue,
            };
            self.violations
                .push(format!("at {} {word} is sent to {node}, and {other} {why}", self.now));
        }
    }

    /// Notes appended records. From now on their effects are permitted.
    pub fn appended(&mut self, epoch: u64, records: &[JournalEntry]) {
        for JournalEntry { record, .. } in records {
            if let Record::Step(Transition::RoundObserved { down, .. }) = record {
                self.shown_down = down.iter().map(|node| node.index()).collect();
            }
            let node = match record {
                Record::Step(Transition::Started { node, .. }) => Some((node, true)),
                Record::Intended { node, .. } => Some((node, false)),
                _ => None,
            };
            if let Some((node, starts)) = node {
                let known = self.permits.get(&node.index());
                // A process that takes over the job asks the guard again.
                if starts || known.is_none_or(|permit| permit.epoch != epoch) {
                    let machine = &self.machines[node.index()];
                    let was_down =
                        machine.down.is_some() || machine.up_since + UNNOTICED_MS > self.now;
                    self.permits.insert(node.index(), Permit { epoch, at: self.now, was_down });
                }
            }
        }
    }

    /// Returns a copy of the journal.
    pub fn records(&self) -> Vec<JournalEntry> {
        self.journal.lock().unwrap().clone()
    }
}
