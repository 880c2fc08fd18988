//! Backups and purges that run side by side, and are killed. The test decides which job makes the
//! next request to the store.
use crate::site::{DATA, Site};
use serde_json::{Value, json};
use std::{
    collections::{BTreeMap, BTreeSet},
    env,
    fs::{self, File},
    io::{BufRead, BufReader, Write},
    sync::Mutex,
    thread::{self, Scope},
};

const SNAPSHOT_ROWS: &str = "-maxdepth 1 -name '*-Data.db' -exec cat {} + | sort";

struct Race {
    site: Site,
    /// The rows in the snapshot of each backup.
    rows: Mutex<BTreeMap<String, String>>,
}

/// Runs the jobs of a [`Race`], at most one of them at any moment.
struct Stepper<'scope, 'env> {
    race: &'env Race,
    scope: &'scope Scope<'scope, 'env>,
    events: BufReader<File>,
    /// The next request of each unfinished job.
    waiting: BTreeMap<u32, String>,
    started: u32,
}

impl Race {
    fn run(test: impl FnOnce(&mut Stepper<'_, '_>)) -> Self {
        let race = Self { site: Site::new(), rows: Mutex::default() };
        let gate = format!("{}/bin/rclone", race.site.machine.root);
        fs::write(&gate, include_str!("gated_rclone.sh")).unwrap();
        race.site.sh("cp bin/rclone gate; mv gate bin/rclone; chmod +x bin/rclone; mkfifo events");
        thread::scope(|scope| {
            let events = BufReader::new(race.open("events"));
            let waiting = BTreeMap::new();
            test(&mut Stepper { race: &race, scope, events, waiting, started: 0 });
        });
        race
    }

    fn open(&self, fifo: &str) -> File {
        let path = format!("{}/{fifo}", self.site.machine.root);
        File::options().read(true).write(true).open(path).unwrap()
    }

    fn back_up(&self, job: &str, given: Value) {
        let record = |node: &quorate_sdk::Node<&_>, args: &_| {
            let outcome = command_backup::run(node, args)?;
            if node.context().stage == "snapshot" {
                let find = format!("find d?/shop/*/snapshots/backup-{job} {SNAPSHOT_ROWS}");
                self.rows.lock().unwrap().insert(format!("backup-{job}"), self.site.sh(&find));
            }
            Ok(outcome)
        };
        // A killed job fails, and the test judges the store alone.
        let _ = self.site.job(job, given, command_backup::plan, record);
    }

    /// Checks, without quorate's code, that each backup with both records has all of its rows.
    fn check_files(&self) {
        for (tag, rows) in self.rows.lock().unwrap().iter() {
            let record = |kind| self.site.read(&format!("store/test/index/{tag}.{kind}.json"));
            if !["started", "finished"]
                .map(record)
                .iter()
                .all(|it| it.as_ref().is_some_and(|it| it.ends_with("}\n")))
            {
                continue;
            }
            let list = self.site.read(&format!("store/test/lists/token_-5/{tag}.txt")).unwrap();
            let entries = list.lines().map(|line| Vec::from_iter(line.split(' ')));
            let tables = entries.filter(|it| it[2].ends_with("-Data.db") && !it[2].contains("/."));
            let read = |it: Vec<&str>| self.site.read(&format!("{DATA}/{}.{}", it[0], it[3]));
            let mut stored = Vec::from_iter(tables.filter_map(read));
            stored.sort();
            assert_eq!(stored.concat().trim_end(), rows, "{tag}");
        }
    }

    /// Restores each complete backup, and returns their tags.
    fn restore_all(&self) -> Vec<String> {
        let tags = self.site.complete_tags();
        for tag in &tags {
            assert_eq!(self.site.restored_rows(tag).unwrap(), self.rows.lock().unwrap()[tag]);
        }
        tags
    }
}

impl Stepper<'_, '_> {
    /// Starts a backup, or a purge with these arguments. Returns the job's number.
    fn start(&mut self, purge: Option<Value>) -> u32 {
        self.started += 1;
        let (race, job) = (self.race, self.started);
        race.site.sh(&format!("mkfifo answer-{job}G"));
        self.scope.spawn(move || {
            let mut given = purge.clone().unwrap_or(json!({}));
            given["bandwidth"] = json!(format!("{job}G"));
            match purge {
                Some(_) => drop(race.site.backups("purge", given)),
                None => race.back_up(&format!("{job:03}"), given),
            }
            writeln!(race.open("events"), "ended").unwrap();
        });
        self.await_event(job);
        job
    }

    fn await_event(&mut self, job: u32) {
        let mut line = String::new();
        self.events.read_line(&mut line).unwrap();
        println!("{job}: {}", line.trim_end().replace(&self.race.site.machine.root, ""));
        match line.as_str() {
            "ended\n" => self.waiting.remove(&job),
            _ => self.waiting.insert(job, line),
        };
    }

    fn answer(&mut self, job: u32, answer: &str) {
        println!("{job}: {answer}");
        let path = format!("{}/answer-{job}G", self.race.site.machine.root);
        fs::write(path, format!("{answer}\n")).unwrap();
        self.await_event(job);
    }

    fn step(&mut self, job: u32, answer: &str) {
        self.answer(job, answer);
        self.race.check_files();
    }

    /// Runs a job until its next request has this verb and ends in this directory of the store.
    fn run_until(&mut self, job: u32, verb: &str, directory: &str) {
        let end = format!("/store/test/{directory}/token_-5\n");
        while !(self.waiting[&job].contains(verb) && self.waiting[&job].ends_with(&end)) {
            self.step(job, "go");
        }
    }

    fn finish(&mut self, job: u32) {
        while self.waiting.contains_key(&job) {
            self.step(job, "go");
        }
    }

    /// Adds the SSTable with this number to the node, or removes it.
    fn toggle_sstable(&self, number: u64) {
        let path = format!("d1/shop/carts-01/nb-1{number}-big-Data.db");
        self.race.site.sh(&format!("rm {path} 2>/dev/null || echo row{number} >{path}"));
    }
}

impl Drop for Stepper<'_, '_> {
    /// Lets the threads end after a failed assertion.
    fn drop(&mut self) {
        while let Some(job) = self.waiting.keys().next().copied() {
            self.answer(job, "before");
        }
    }
}

/// A third backup wants to reuse the file that only the first has, while a purge removes the first.
fn race_for_a_file(order: fn(&mut Stepper<'_, '_>, u32, u32)) {
    let race = Race::run(|jobs| {
        for _ in 0..2 {
            jobs.toggle_sstable(0);
            let backup = jobs.start(None);
            jobs.finish(backup);
        }
        jobs.toggle_sstable(0);
        let (backup, purge) = (jobs.start(None), jobs.start(Some(json!({"tag": "backup-001"}))));
        jobs.run_until(backup, " copy ", "lists");
        order(jobs, backup, purge);
        jobs.finish(backup);
        jobs.finish(purge);
    });
    assert_eq!(race.restore_all(), ["backup-002", "backup-003"]);
}

#[test]
#[ignore = "needs rclone"]
fn backup_notices_a_deleted_file() {
    race_for_a_file(|jobs, _, purge| jobs.finish(purge));
}

#[test]
#[ignore = "needs rclone"]
fn backup_avoids_a_file_about_to_be_deleted() {
    race_for_a_file(|jobs, _, purge| jobs.run_until(purge, " delete ", "data"));
}

#[test]
#[ignore = "needs rclone"]
fn purge_spares_a_file_claimed_meanwhile() {
    race_for_a_file(|jobs, _, purge| jobs.run_until(purge, " copy ", "retired"));
}

/// `QUORATE_SEED` and `QUORATE_CASES` choose the sequence and its number of jobs.
#[test]
#[ignore = "needs rclone"]
fn every_complete_backup_of_a_random_sequence_restores() {
    let setting = |name, default| env::var(name).map_or(default, |it| it.parse().unwrap());
    let (mut state, count): (u64, u64) = (setting("QUORATE_SEED", 1), setting("QUORATE_CASES", 12));
    let mut below = move |bound: u64| {
        state =
            state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (state >> 33) % bound
    };
    let race = Race::run(|jobs| {
        while u64::from(jobs.started) < count || !jobs.waiting.is_empty() {
            let running = jobs.waiting.len() as u64;
            if u64::from(jobs.started) < count && (running == 0 || running < 3 && below(3) == 0) {
                jobs.toggle_sstable(below(3));
                let any_tag = format!("backup-{:03}", 1 + below(u64::from(jobs.started) + 1));
                jobs.start(match below(8) {
                    0..5 => None,
                    5 => Some(json!({"tag": any_tag, "allow-last": true})),
                    _ => Some(json!({"keep-last": 1 + below(2)})),
                });
                continue;
            }
            let job = *jobs.waiting.keys().nth(below(running) as usize).unwrap();
            for _ in 0..=below(6) {
                let deaths = ["before", "halfway", "after"];
                let answer = deaths.get(below(120) as usize).unwrap_or(&"go");
                if jobs.waiting.contains_key(&job) {
                    jobs.step(job, answer);
                }
            }
        }
    });
    race.back_up("last", json!({}));
    println!("restored {:?}", race.restore_all());

    // Killed jobs leave nothing behind that a purge of their tags does not remove.
    let site = &race.site;
    site.sh("cd store/test/index; ls | grep 'started' | grep -v last | xargs -r rm");
    site.backups("purge", json!({"keep-last": 1})).unwrap();
    assert_eq!(race.restore_all(), ["backup-last"]);
    let lines = |line: &str| BTreeSet::from_iter(site.sh(line).lines().map(String::from));
    let needed = lines("awk '{ print $1 \".\" $4 }' store/test/lists/*/backup-last.txt");
    assert_eq!(lines(&format!("ls {DATA}")), needed);
    assert_eq!(site.sh("find store -type f -path '*backup-0*'"), "");
}
