//! Jobs that run side by side, and are killed. The test decides which job makes the next request to
//! the store.
use crate::{
    released::released_purge,
    site::Site,
    stored_files::{StoredRows, sorted_rows, tag_of},
};
use serde_json::{Value, json};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File},
    io::{BufRead, BufReader, Write},
    sync::Mutex,
    thread::{self, Scope},
};

const SNAPSHOT_ROWS: &str = "-maxdepth 1 -name '*-Data.db' -exec cat {} + | sort";

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Job {
    Backup,
    Purge(Value),
    ReleasedPurge(String),
    Pin(String),
    Unpin(String),
    Verify(String),
}

pub(crate) struct Race {
    pub(crate) site: Site,
    /// The rows in the snapshot of each backup.
    pub(crate) rows: Mutex<BTreeMap<String, String>>,
}

/// Runs the jobs of a [`Race`], at most one of them at any moment.
pub(crate) struct Stepper<'scope, 'env> {
    pub(crate) race: &'env Race,
    scope: &'scope Scope<'scope, 'env>,
    events: BufReader<File>,
    /// The next request of each unfinished job.
    pub(crate) waiting: BTreeMap<u32, String>,
    pub(crate) started: u32,
    pub(crate) succeeded: BTreeSet<u32>,
    /// The former content of each object that the test has damaged.
    pub(crate) damaged: BTreeMap<String, String>,
    /// For each tag of which the test has damaged a record, the other copies that it had then.
    pub(crate) spared_copies: BTreeMap<String, BTreeSet<String>>,
    /// The result of the last [`Self::check_files`].
    pub(crate) stored: BTreeMap<String, StoredRows>,
}

impl Race {
    pub(crate) fn run(site: Site, test: impl FnOnce(&mut Stepper<'_, '_>)) -> Self {
        let race = Self { site, rows: Mutex::default() };
        let gate = format!("{}/bin/rclone", race.site.machine.root);
        fs::write(&gate, include_str!("gated_rclone.sh")).unwrap();
        race.site.sh("cp bin/rclone gate; mv gate bin/rclone; chmod +x bin/rclone; mkfifo events");
        thread::scope(|scope| {
            test(&mut Stepper {
                race: &race,
                scope,
                events: BufReader::new(race.open("events")),
                waiting: BTreeMap::new(),
                started: 0,
                succeeded: BTreeSet::new(),
                damaged: BTreeMap::new(),
                spared_copies: BTreeMap::new(),
                stored: BTreeMap::new(),
            });
        });
        race
    }

    fn open(&self, fifo: &str) -> File {
        let path = format!("{}/{fifo}", self.site.machine.root);
        File::options().read(true).write(true).open(path).unwrap()
    }

    /// Returns `true` if the backup has succeeded.
    pub(crate) fn back_up(&self, job: &str, given: Value) -> bool {
        let record = |node: &quorate_sdk::Node<&_>, args: &_| {
            let outcome = command_backup::run(node, args)?;
            if node.context().stage == "snapshot" {
                let find = format!("find d?/shop/*/snapshots/backup-{job} {SNAPSHOT_ROWS}");
                self.rows.lock().unwrap().insert(format!("backup-{job}"), self.site.sh(&find));
            }
            Ok(outcome)
        };
        let result = self.site.job(job, given, command_backup::plan, record);
        result.inspect_err(|failure| println!("{job}: {failure}")).is_ok()
    }

    /// Returns `true` if the job has succeeded.
    fn run_job(&self, number: u32, job: Job) -> bool {
        let limit = format!("{number}G");
        let (action, mut given) = match job {
            Job::Backup => {
                return self.back_up(&format!("{number:03}"), json!({"bandwidth": limit}));
            }
            Job::ReleasedPurge(tag) => {
                let line = format!("export BANDWIDTH={limit}; {} || echo no", released_purge(&tag));
                return !self.site.sh(&line).ends_with("no");
            }
            Job::Purge(given) => ("purge", given),
            Job::Pin(tag) => ("pin", json!({"tag": tag})),
            Job::Unpin(tag) => ("unpin", json!({"tag": tag})),
            Job::Verify(tag) => ("verify", json!({"tag": tag})),
        };
        given["bandwidth"] = json!(limit);
        let result = self.site.backups(action, given);
        result.inspect_err(|failure| println!("{number}: {failure}")).is_ok()
    }

    pub(crate) fn rows_of(&self, tag: &str) -> String {
        self.rows.lock().unwrap()[tag].clone()
    }

    pub(crate) fn restore(&self, tag: &str) {
        assert_eq!(self.site.restored_rows(tag).unwrap(), self.rows_of(tag), "{tag}");
    }

    /// Restores each complete backup, and returns their tags.
    pub(crate) fn restore_all(&self) -> Vec<String> {
        let tags = self.site.complete_tags();
        tags.iter().for_each(|tag| self.restore(tag));
        tags
    }
}

impl Stepper<'_, '_> {
    /// Runs a job up to its first request, and returns its number.
    pub(crate) fn start(&mut self, job: Job) -> u32 {
        self.started += 1;
        let (race, number) = (self.race, self.started);
        println!("{number}: {job:?}");
        race.site.sh(&format!("mkfifo answer-{number}G"));
        self.scope.spawn(move || {
            let end = if race.run_job(number, job) { "succeeded\n" } else { "failed\n" };
            race.open("events").write_all(end.as_bytes()).unwrap();
        });
        self.await_event(number);
        number
    }

    fn await_event(&mut self, job: u32) {
        let mut line = String::new();
        self.events.read_line(&mut line).unwrap();
        println!("{job}: {}", line.trim_end().replace(&self.race.site.machine.root, ""));
        self.succeeded.extend((line == "succeeded\n").then_some(job));
        match line.as_str() {
            "succeeded\n" | "failed\n" => self.waiting.remove(&job),
            _ => self.waiting.insert(job, line),
        };
    }

    fn answer(&mut self, job: u32, answer: &str) {
        println!("{job}: {answer}");
        let path = format!("{}/answer-{job}G", self.race.site.machine.root);
        fs::write(path, format!("{answer}\n")).unwrap();
        self.await_event(job);
    }

    /// Answers the job's request. An encrypted store is slow to read, so it is checked only when a
    /// job ends.
    pub(crate) fn step(&mut self, job: u32, answer: &str) {
        self.answer(job, answer);
        if !self.race.site.is_encrypted() || !self.waiting.contains_key(&job) {
            self.check_files();
        }
    }

    /// Returns the finished backups and pins that cannot have a damaged record.
    pub(crate) fn with_good_records(&self) -> impl Iterator<Item = (&String, &StoredRows)> {
        self.stored.iter().filter(|(name, _)| {
            self.spared_copies.get(tag_of(name)).is_none_or(|spared| spared.contains(*name))
        })
    }

    /// Checks that no finished backup or pin has lost a row, except by the test's own damage.
    pub(crate) fn check_files(&mut self) {
        self.stored = self.race.site.finished_backups();
        for (name, objects) in self.with_good_records() {
            let rows =
                objects.iter().filter_map(|(path, row)| self.damaged.get(path).or(row.as_ref()));
            assert_eq!(sorted_rows(rows), self.race.rows_of(tag_of(name)), "{name}");
        }
    }

    /// Runs a job until its next request has this verb and ends in this directory of the store.
    pub(crate) fn run_until(&mut self, job: u32, verb: &str, directory: &str) {
        let end = format!("/store/test/{directory}/token_-5\n");
        while !(self.waiting[&job].contains(verb) && self.waiting[&job].ends_with(&end)) {
            self.step(job, "go");
        }
    }

    pub(crate) fn finish(&mut self, job: u32) {
        while self.waiting.contains_key(&job) {
            self.step(job, "go");
        }
    }

    /// Adds the SSTable with this number to the node, or removes it.
    pub(crate) fn toggle_sstable(&self, number: usize) {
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
