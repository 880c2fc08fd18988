//! Leases in virtual time: jobs that come and go, take them from each other, see other maps and
//! have other clocks, over messages that are late, lost or stall halfway. No two may start nodes at
//! the same time.
//!
//! A node here does what `lease.sh` does there, step by step; that the script does it is tested
//! beside it. What the answers mean is the product's own.

use quorate_fixtures::Chance;
use quorate_ring::NodeId;
use quorate_schedule::{Holder, JobId, LeaseAnswer, Standing, Votes};
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet, BinaryHeap},
};

const SECOND: u64 = 1_000;
const HOUR: u64 = 3_600 * SECOND;
/// As `shared.rs` has them, in milliseconds.
const TERM: u64 = 600 * SECOND;
const RENEWED: u64 = 60 * SECOND;
/// As the runner has them.
const EVERY: u64 = 5 * SECOND;
const PATIENCE: u64 = 10 * SECOND;

type Nonce = u64;
/// A job, and how often it was taken up before.
type Run = (Nonce, u32);

#[derive(Clone, Debug, PartialEq)]
struct Entry {
    is_bid: bool,
    whose: Nonce,
    run: u32,
    turn: u32,
    boot: u32,
    ends: u64,
    from: Option<Run>,
}

/// What lies on a node, and its clock.
#[derive(Default)]
struct Place {
    entries: Vec<Entry>,
    boot: u32,
    booted: u64,
}

/// How far a script has come on a node.
#[derive(Clone, Debug)]
struct Script {
    job: Nonce,
    run: u32,
    turn: u32,
    node: usize,
    /// By the job's clock.
    asked: u64,
    sent: u64,
    /// The boot that it runs in, once it does.
    boot: Option<u32>,
    step: u32,
    robbed: Option<Run>,
    victims: Vec<Run>,
    had: u64,
    bid: Option<Entry>,
}

impl Script {
    fn passes_over(&self, entry: &Entry) -> bool {
        self.victims.iter().any(|(job, run)| *job == entry.whose && entry.run <= *run)
    }
}

enum Said {
    Mine(u64),
    Held(Nonce),
    Stolen(Nonce),
}

impl Place {
    /// What `survey` finds: until when the job has the lease, a rival, a thief.
    fn survey(&self, script: &Script, now: u64) -> (u64, Option<Nonce>, Option<Nonce>) {
        let (mut had, mut rival, mut thief) = (0, None, None);
        let same = |entry: &Entry| entry.boot == self.boot;
        let counts = |entry: &&Entry| if same(entry) { entry.ends > now } else { now < TERM };
        let counting = || self.entries.iter().filter(counts);
        for entry in counting() {
            if entry.whose == script.job {
                let own = (entry.is_bid, entry.run, entry.turn) == (false, script.run, script.turn);
                if own {
                    had = had.max(if same(entry) { entry.ends } else { 0 });
                }
            } else if !script.passes_over(entry) {
                rival = Some(entry.whose);
                let robs = |(job, run): Run| job == script.job && run >= script.run;
                if !entry.is_bid && entry.from.is_some_and(robs) {
                    thief = rival;
                }
            }
        }
        (had, rival, thief)
    }

    /// One step of the script; what it says, once it does.
    fn step(&mut self, script: &mut Script, time: u64) -> Option<Said> {
        let now = time - self.booted;
        script.step += 1;
        if script.step == 1 || script.step == 3 {
            let (had, rival, thief) = self.survey(script, now);
            if let Some(thief) = thief {
                self.entries.retain(|entry| (entry.whose, entry.run) != (script.job, script.run));
                return Some(Said::Stolen(thief));
            }
            if let Some(rival) = rival.filter(|_| had <= now) {
                self.entries.retain(|entry| Some(entry) != script.bid.as_ref());
                return Some(Said::Held(rival));
            }
            if script.step == 1 {
                script.had = had;
                return (had >= now + TERM - RENEWED).then(|| Said::Mine(had - now));
            }
            return None;
        }
        if script.step == 2 {
            let bid = Entry {
                is_bid: true,
                whose: script.job,
                run: script.run,
                turn: script.turn,
                boot: self.boot,
                ends: now + TERM,
                from: script.robbed,
            };
            self.entries.push(bid.clone());
            script.bid = Some(bid);
            return None;
        }
        let bid = script.bid.clone().unwrap();
        let stays = |entry: &Entry| entry.ends >= bid.ends || entry.ends == script.had;
        self.entries.retain(|entry| {
            let is_own = entry.whose == script.job && entry.run <= script.run;
            !is_own || *entry != bid && entry.ends > now && stays(entry)
        });
        self.entries.push(Entry { is_bid: false, ..bid.clone() });
        Some(Said::Mine(bid.ends.saturating_sub(now)))
    }
}

struct Job {
    votes: Votes,
    nodes: BTreeSet<usize>,
    /// Its clock is so far ahead, and goes so much faster, in a million.
    ahead: u64,
    faster: u64,
    over: u64,
    run: u32,
    robbed: Option<Run>,
    victims: Vec<Run>,
    /// How often it has given the lease back.
    turn: u32,
}

impl Job {
    fn clock(&self, time: u64) -> u64 {
        time + self.ahead + time / 1_000_000 * self.faster
    }
}

enum Event {
    Asks(Nonce),
    Steps(Script),
    Answers(Script, Said),
    Releases(Run, u32, usize),
    Begins,
    Reboots,
}

struct World {
    chance: Chance,
    time: u64,
    places: Vec<Place>,
    jobs: BTreeMap<Nonce, Job>,
    events: BTreeMap<u64, Event>,
    queue: BinaryHeap<Reverse<(u64, u64)>>,
    made: u64,
    began: Nonce,
    /// How often each job was taken up.
    runs: BTreeMap<Nonce, u32>,
}

fn holder(job: Nonce) -> Holder {
    let (owner, host, command) = ("a".into(), "b".into(), "c".into());
    Holder { job: JobId(job.to_string()), owner, host, command, since: 0 }
}

impl World {
    fn new(seed: u64) -> Self {
        let mut chance = Chance(seed);
        let nodes = 1 + chance.below(9) as usize;
        let mut world = Self {
            chance,
            time: HOUR,
            places: (0..nodes).map(|_| Place::default()).collect(),
            jobs: BTreeMap::new(),
            events: BTreeMap::new(),
            queue: BinaryHeap::new(),
            made: 0,
            began: 0,
            runs: BTreeMap::new(),
        };
        world.after(0, Event::Begins);
        world.after(0, Event::Begins);
        world.after(HOUR / 4, Event::Reboots);
        world
    }

    fn after(&mut self, ms: u64, event: Event) {
        self.made += 1;
        self.events.insert(self.made, event);
        self.queue.push(Reverse((self.time + ms, self.made)));
    }

    /// How long something takes: nearly nothing as a rule, at times as long as an outage.
    fn delay(&mut self) -> u64 {
        match self.chance.below(60) {
            0 => self.chance.below(1_200 * SECOND),
            1..5 => self.chance.below(15 * SECOND),
            _ => self.chance.below(300),
        }
    }

    /// A new job, or one that comes back, which may not know the newest node, or one that has left.
    fn begin(&mut self) {
        let comes_back = if self.chance.one_in(2) { self.over() } else { None };
        let nonce = comes_back.unwrap_or_else(|| {
            self.began += 1;
            self.began
        });
        let run = self.runs.get(&nonce).map_or(0, |run| (run | 1) + 1);
        self.runs.insert(nonce, run);
        let all = self.places.len();
        // Below five nodes there is nothing to spare for maps that differ.
        let unseen = (all > 6 && self.chance.one_in(2)).then(|| self.chance.below(5) as usize);
        let nodes = (0..all).filter(|node| Some(*node) != unseen).take(5).collect();
        let owner = if self.chance.one_in(3) { self.owner() } else { None };
        // Whom it robbed before, if it did, may still not know of it.
        let entries = || self.places.iter().flat_map(|place| &place.entries);
        let before = entries().filter(|entry| entry.whose == nonce).find_map(|entry| entry.from);
        let robbed = owner.map(|owner| (owner, self.runs[&owner])).or(before);
        // Those that it sees nobody run.
        let is_gone = |entry: &&Entry| !self.jobs.contains_key(&entry.whose);
        let gone = entries().filter(is_gone).map(|entry| (entry.whose, entry.run));
        let victims = robbed.into_iter().chain(gone).filter(|(job, _)| *job != nonce).collect();
        let accepts_missing = false;
        let job = Job {
            votes: Votes::new(accepts_missing, robbed.is_some()),
            nodes,
            ahead: self.chance.below(48 * HOUR),
            faster: self.chance.below(300),
            over: self.time + self.chance.below(HOUR),
            run,
            robbed,
            victims,
            turn: 0,
        };
        self.jobs.insert(nonce, job);
        // It is asked whether it may begin, and reads the cluster.
        let thinks = self.chance.below(20 * SECOND);
        self.after(thinks, Event::Asks(nonce));
        let next = self.chance.below(HOUR / 2);
        self.after(next, Event::Begins);
    }

    fn asks(&mut self, nonce: Nonce) {
        let time = self.time;
        let Some(job) = self.jobs.get_mut(&nonce) else { return };
        let (asked, nodes) = (job.clock(time), job.nodes.clone());
        let (robbed, victims) = (job.robbed, job.victims.clone());
        let (run, turn) = (job.run, job.turn);
        if time >= job.over {
            self.jobs.remove(&nonce);
            // One in three is killed and gives nothing back.
            if !self.chance.one_in(3) {
                self.release((nonce, run), turn, &nodes);
            }
            return;
        }
        let gives_way = job.votes.gives_way(asked);
        if gives_way {
            job.turn += 1;
            job.votes.lie_on(&BTreeSet::new());
        }
        job.votes.lie_on(&nodes.iter().map(|node| NodeId(*node as u32)).collect());
        if gives_way {
            self.release((nonce, run), turn, &nodes);
            let pause = self.chance.below(EVERY);
            self.after(pause, Event::Asks(nonce));
            return;
        }
        for node in nodes {
            let script = Script {
                job: nonce,
                run,
                turn,
                node,
                asked,
                sent: time,
                boot: None,
                step: 0,
                robbed,
                victims: victims.clone(),
                had: 0,
                bid: None,
            };
            let way = self.delay();
            if !self.chance.one_in(30) {
                self.after(way, Event::Steps(script));
            }
        }
        // It sleeps now and then.
        let sleeps = if self.chance.one_in(200) { self.chance.below(HOUR / 2) } else { 0 };
        self.after(EVERY + sleeps, Event::Asks(nonce));
    }

    fn release(&mut self, run: Run, turn: u32, nodes: &BTreeSet<usize>) {
        for node in nodes {
            if !self.chance.one_in(20) {
                let way = self.delay();
                self.after(way, Event::Releases(run, turn, *node));
            }
        }
    }

    fn happens(&mut self, event: Event) {
        let time = self.time;
        match event {
            Event::Begins => self.begin(),
            Event::Asks(nonce) => self.asks(nonce),
            Event::Releases((nonce, run), turn, node) => {
                let of = (nonce, run, turn);
                let stays = |entry: &Entry| (entry.whose, entry.run, entry.turn) != of;
                self.places[node].entries.retain(stays);
            }
            // What ran there is gone with the boot.
            Event::Steps(script)
                if script.boot.is_some_and(|b| b != self.places[script.node].boot) => {}
            Event::Steps(mut script) => {
                script.boot = Some(self.places[script.node].boot);
                let said = self.places[script.node].step(&mut script, time);
                let delay = self.delay();
                self.after(
                    delay,
                    match said {
                        Some(said) => Event::Answers(script, said),
                        None => Event::Steps(script),
                    },
                );
            }
            Event::Answers(script, said) => {
                // What was asked for before it gave way, or was robbed, it hears no more.
                let is_his = |job: &&mut Job| (job.run, job.turn) == (script.run, script.turn);
                let heard = self.jobs.get_mut(&script.job).filter(is_his);
                let Some(job) = heard else { return };
                let answer = match said {
                    _ if time - script.sent > PATIENCE => LeaseAnswer::Silent("late".into()),
                    Said::Mine(left) => LeaseAnswer::Mine(left),
                    Said::Held(by) => LeaseAnswer::Held(holder(by)),
                    Said::Stolen(by) => LeaseAnswer::Stolen(holder(by)),
                };
                job.votes.answered(NodeId(script.node as u32), script.asked, answer);
                if matches!(job.votes.standing(job.clock(time)), Standing::Stolen(_)) {
                    // It starts nothing more; but a node in the middle of its command may go on
                    // once the lease is free, and count as started.
                    job.run |= 1;
                    job.votes.lie_on(&BTreeSet::new());
                    self.runs.insert(script.job, job.run);
                    if script.job % 2 == 0 {
                        job.over = time;
                    }
                }
            }
            Event::Reboots => {
                let node = self.chance.below(self.places.len() as u64) as usize;
                let place = &mut self.places[node];
                (place.boot, place.booted) = (place.boot + 1, time);
                // What one node loses with its boot the others know, where they are more than it
                // takes, and all maps have the same.
                if self.chance.one_in(2) && [2, 4, 5, 6].contains(&self.places.len()) {
                    self.places[node].entries.clear();
                }
                let next = HOUR / 4 + self.chance.below(HOUR);
                self.after(next, Event::Reboots);
            }
        }
    }

    fn may_start(&mut self, nonce: Nonce) -> bool {
        let time = self.time;
        self.jobs.get_mut(&nonce).is_some_and(|job| {
            let now = job.clock(time);
            job.votes.standing(now).allows_starts(now)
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
    fn over(&mut self) -> Option<Nonce> {
        let back = self.chance.below(4);
        self.began.checked_sub(back).filter(|job| *job > 0 && !self.jobs.contains_key(job))
    }
}

#[test]
fn no_two_jobs_may_start_nodes_at_the_same_time() {
    let number = |name: &str| std::env::var(name).ok().map(|n| n.parse::<u64>().unwrap());
    let seeds = match number("QUORATE_SEED") {
        Some(seed) => seed..seed + 1,
        None => 0..number("QUORATE_CASES").unwrap_or(200) / 4,
    };
    let (mut successions, mut stolen) = (0, 0);
    for seed in seeds.clone() {
        let mut world = World::new(seed);
        let mut last = None;
        while world.time < 4 * HOUR {
            let Reverse((time, event)) = world.queue.pop().unwrap();
            world.time = time;
            let event = world.events.remove(&event).unwrap();
            // Nobody becomes an owner by what happens on a node.
            let Event::Answers(Script { job, .. }, _) = event else {
                world.happens(event);
                continue;
            };
            world.happens(event);
            if !world.may_start(job) {
                continue;
            }
            let owners = world.owners();
            assert!(
                owners.len() <= 1,
                "QUORATE_SEED={seed} cargo test -p quorate-schedule leases::: {owners:?} at {time}, of {} nodes",
                world.places.len()
            );
            if let Some(owner) = owners.first().filter(|owner| last != Some(**owner)) {
                successions += 1;
                stolen += u32::from(world.jobs[owner].robbed.is_some());
                last = Some(*owner);
            }
        }
    }
    let seeds = (seeds.end - seeds.start) as u32;
    assert!(successions > 2 * seeds, "{successions} jobs had the lease, in {seeds} worlds");
    assert!(seeds < 50 || stolen > seeds / 10, "{stolen} took it from another");
}
