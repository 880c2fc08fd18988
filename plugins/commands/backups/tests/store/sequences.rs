//! Random sequences of backups, pins, purges, damage, checks and kills. Every backup that is listed
//! as complete after a verify must restore, and no pinned one may be lost.
use crate::{
    encrypted::KEY,
    race::{Job, Race, Stepper},
    released::{GOLDEN, released_site},
    stored_files::{sorted_rows, tag_of},
};
use serde_json::json;
use std::{
    collections::{BTreeMap, BTreeSet},
    env,
};

const OLD_TAG: &str = "backup-golden";
/// The cases that every sequence must reach.
const BASIC_CASES: [&str; 5] =
    ["released purge of a pin", "found damage", "killed purge", "restored a pin", "unpinned"];
/// A sequence of at least this many jobs goes on until it has reached the further cases too.
const LONG: u32 = 40;
const FURTHER_CASES: [&str; 8] = [
    "killed backup",
    "killed pin",
    "killed unpin",
    "killed verify",
    "killed released purge",
    "purged beside a pin",
    "restored beside a job",
    "verified a bad record",
];
const RECORDS: [&str; 7] = [
    "lists/token_-5/NAME.txt",
    "lists/token_-5/NAME.json",
    "backups/NAME/nodes.json",
    "backups/NAME/ring.json",
    "backups/NAME/SHA256SUMS",
    "index/NAME.started.json",
    "index/NAME.finished.json",
];
const DAMAGE: [&str; 3] =
    ["rm $file", "truncate -s -2 $file", "truncate -s -4 $file; echo bad >>$file"];

struct Running {
    job: Job,
    /// The number of requests before the job is killed.
    requests_left: usize,
    is_killed: bool,
    /// A pin that overlaps an unpin promises nothing, nor does the verify of an unfinished backup.
    is_binding: bool,
}

struct Sequence<'a, 'scope, 'env> {
    jobs: &'a mut Stepper<'scope, 'env>,
    random: u64,
    running: BTreeMap<u32, Running>,
    pinned: BTreeSet<String>,
    reached: BTreeSet<&'static str>,
}

fn case_of_kill(job: &Job) -> &'static str {
    match job {
        Job::Backup => "killed backup",
        Job::Purge(_) => "killed purge",
        Job::ReleasedPurge(_) => "killed released purge",
        Job::Pin(_) => "killed pin",
        Job::Unpin(_) => "killed unpin",
        Job::Verify(_) => "killed verify",
    }
}

impl Sequence<'_, '_, '_> {
    fn below(&mut self, bound: usize) -> usize {
        self.random = (self.random.wrapping_mul(6_364_136_223_846_793_005))
            .wrapping_add(1_442_695_040_888_963_407);
        (self.random >> 33) as usize % bound
    }

    fn pick<T>(&mut self, all: impl IntoIterator<Item = T>) -> Option<T> {
        let all = Vec::from_iter(all);
        let index = self.below(all.len().max(1));
        all.into_iter().nth(index)
    }

    fn reach(&mut self, case: &'static str, is_reached: bool) {
        self.reached.extend(is_reached.then_some(case));
    }

    fn tags(&self) -> BTreeSet<String> {
        self.jobs.stored.keys().map(|name| tag_of(name).into()).collect()
    }

    /// Returns whether all objects of a backup are good; `None` if no copy has good records.
    fn is_intact(&self, tag: &str) -> Option<bool> {
        let (_, objects) = self.jobs.with_good_records().find(|(name, _)| tag_of(name) == tag)?;
        Some(sorted_rows(objects.values().flatten()) == self.jobs.race.rows_of(tag))
    }

    fn start(&mut self, job: Job, requests_left: usize) {
        let is_binding = match &job {
            Job::Verify(tag) => self.tags().contains(tag),
            Job::Pin(tag) => {
                self.running.values().all(|other| other.job != Job::Unpin(tag.clone()))
            }
            Job::Unpin(tag) => {
                for other in self.running.values_mut() {
                    other.is_binding &= other.job != Job::Pin(tag.clone());
                }
                self.pinned.remove(tag)
            }
            Job::Backup | Job::Purge(_) | Job::ReleasedPurge(_) => true,
        };
        let number = self.jobs.start(job.clone());
        assert!(self.jobs.waiting.contains_key(&number), "{job:?} has made no request");
        self.running.insert(number, Running { job, requests_left, is_killed: false, is_binding });
    }

    fn start_any(&mut self) {
        let any = format!("backup-{:03}", 1 + self.below(self.jobs.started as usize));
        let tag = self.pick(self.tags()).filter(|_| self.below(6) > 0).unwrap_or(any);
        let job = match self.below(16) {
            0..5 => Job::Backup,
            5..7 => Job::Purge(json!({"keep-last": 1 + self.below(3)})),
            7 => Job::Purge(json!({"tag": tag, "allow-last": true})),
            8..10 => Job::ReleasedPurge(tag),
            10..12 => Job::Pin(tag),
            12 => Job::Unpin(self.pick(self.pinned.clone()).unwrap_or(tag)),
            _ => Job::Verify(tag),
        };
        let requests = match job {
            _ if self.reached.contains(case_of_kill(&job)) => 100,
            Job::Unpin(_) | Job::ReleasedPurge(_) => 2,
            _ => 16,
        };
        let (sstable, requests_left) = (self.below(3), self.below(requests));
        self.jobs.toggle_sstable(sstable);
        self.start(job, requests_left);
    }

    /// Damages an object whose row begins with `prefix`. A verify that runs could not notice it.
    fn damage(&mut self, prefix: &str) {
        if self.running.values().any(|other| matches!(other.job, Job::Verify(_))) {
            return;
        }
        self.jobs.check_files();
        let objects = self.jobs.with_good_records().flat_map(|(_, objects)| objects.clone());
        let mut objects = BTreeMap::from_iter(objects.filter_map(|(path, row)| Some((path, row?))));
        objects
            .retain(|path, row| row.starts_with(prefix) && !self.jobs.damaged.contains_key(path));
        let Some((path, row)) = self.pick(objects) else { return };
        let line = self.pick(DAMAGE).unwrap();
        println!("damage to {path}: {line}");
        self.jobs.race.site.change_file(&path, line);
        self.jobs.damaged.insert(path, row);
        self.jobs.check_files();
    }

    /// Damages a list or another record, at most once for each tag. A verify or a pin that runs
    /// could not notice it.
    fn damage_record(&mut self) {
        if self.running.values().any(|other| matches!(other.job, Job::Verify(_) | Job::Pin(_))) {
            return;
        }
        self.jobs.check_files();
        let mut names = BTreeSet::from_iter(self.jobs.stored.keys().cloned());
        names.retain(|name| !self.jobs.spared_copies.contains_key(tag_of(name)));
        let Some(name) = self.pick(names.clone()) else { return };
        let path = self.pick(RECORDS).unwrap().replace("NAME", &name);
        let (tag, line) = (tag_of(&name), self.pick(DAMAGE).unwrap());
        println!("damage to {path}: {line}");
        self.jobs.race.site.change_file(&path, line);
        // Only these two records say that the backup is pinned.
        if path.starts_with("index/") && name != tag {
            self.pinned.remove(tag);
        }
        names.retain(|other| tag_of(other) == tag && *other != name);
        self.jobs.spared_copies.insert(tag.into(), names);
        self.jobs.check_files();
    }

    /// Lets one of the jobs make a few requests.
    fn advance(&mut self) {
        let number = self.pick(Vec::from_iter(self.running.keys().copied())).unwrap();
        let mut running = self.running.remove(&number).unwrap();
        for _ in 0..=self.below(6) {
            // A kill may hit only a subshell. Then the job sometimes goes on, as after an error.
            let answer = match running.requests_left {
                0 if running.is_killed => ["before", "go"][number as usize % 2],
                0 => self.pick(["before", "halfway", "after"]).unwrap(),
                _ => "go",
            };
            running.is_killed |= running.requests_left == 0;
            running.requests_left = running.requests_left.saturating_sub(1);
            self.jobs.step(number, answer);
            assert!(self.pinned.is_subset(&self.tags()), "one of {:?} is lost", self.pinned);
            if !self.jobs.waiting.contains_key(&number) {
                return self.judge(running, self.jobs.succeeded.contains(&number));
            }
        }
        self.running.insert(number, running);
    }

    fn finish_all(&mut self) {
        while !self.running.is_empty() {
            self.advance();
        }
    }

    fn judge(&mut self, ended: Running, has_succeeded: bool) {
        self.reach(case_of_kill(&ended.job), ended.is_killed);
        if !ended.is_binding || ended.is_killed && !has_succeeded {
            return;
        }
        match ended.job {
            Job::Backup => {}
            Job::Pin(tag) => self.pinned.extend(has_succeeded.then_some(tag)),
            Job::Unpin(_) => self.reach("unpinned", has_succeeded),
            Job::Purge(_) => {
                self.reach("purged beside a pin", has_succeeded && !self.pinned.is_empty());
            }
            Job::ReleasedPurge(tag) => {
                // It removes the original of a pin, but finds nothing in an encrypted store.
                let has_original = self.jobs.stored.contains_key(&tag);
                let is_expected = has_original == self.jobs.race.site.is_encrypted();
                self.reach("released purge of a pin", is_expected && self.pinned.contains(&tag));
            }
            Job::Verify(tag) => {
                self.restore_if_complete(&tag);
            }
        }
    }

    /// Returns `true` if a backup that was just verified is listed as complete.
    fn restore_if_complete(&mut self, tag: &str) -> bool {
        let is_complete = self.jobs.race.site.complete_tags().contains(&tag.into());
        if is_complete {
            self.jobs.race.restore(tag);
        }
        self.reach("found damage", !is_complete && self.is_intact(tag) == Some(false));
        self.reach("verified a bad record", self.jobs.spared_copies.contains_key(tag));
        self.reach("restored a pin", is_complete && self.pinned.contains(tag));
        self.reach("restored beside a job", is_complete && !self.running.is_empty());
        is_complete
    }

    /// While no job runs, a verify must pass exactly the backups that are intact.
    fn audit(&mut self, tag: &str) {
        let result = self.jobs.race.site.backups("verify", json!({"tag": tag}));
        match self.is_intact(tag) {
            Some(is_intact) => assert_eq!(result.is_ok(), is_intact, "{tag}: {result:?}"),
            // A verify may have mended the record from a copy that is gone now.
            None => assert!(self.jobs.spared_copies.contains_key(tag), "{tag} is lost"),
        }
        assert_eq!(self.restore_if_complete(tag), result.is_ok(), "{tag}");
    }

    /// Runs six jobs, which reach the basic cases in any order of their requests.
    fn run_opening(&mut self) {
        self.jobs.race.rows.lock().unwrap().insert(OLD_TAG.into(), "one\ntwo".into());
        self.jobs.toggle_sstable(0);
        self.start(Job::Backup, usize::MAX);
        self.start(Job::Pin(OLD_TAG.into()), usize::MAX);
        self.finish_all();
        self.damage("row");
        self.start(Job::Verify("backup-001".into()), usize::MAX);
        self.start(Job::ReleasedPurge(OLD_TAG.into()), usize::MAX);
        self.finish_all();
        let requests = self.below(10);
        self.start(Job::Purge(json!({"keep-last": 1})), requests);
        self.finish_all();
        self.audit(OLD_TAG);
        self.start(Job::Unpin(OLD_TAG.into()), usize::MAX);
        self.finish_all();
        assert_eq!(self.missing(&BASIC_CASES), [""; 0]);
    }

    fn missing(&self, cases: &[&'static str]) -> Vec<&'static str> {
        cases.iter().copied().filter(|case| !self.reached.contains(case)).collect()
    }

    fn run_at_random(&mut self, count: u32) {
        let cases: &[_] = if count >= LONG { &FURTHER_CASES } else { &[] };
        while self.jobs.started < count || !self.missing(cases).is_empty() {
            assert!(self.jobs.started < 5 * count, "never reached: {:?}", self.missing(cases));
            if self.running.is_empty() || self.running.len() < 3 && self.below(3) == 0 {
                match self.below(8) {
                    0 => self.damage(""),
                    1 | 2 => self.damage_record(),
                    _ => {}
                }
                self.start_any();
            }
            self.advance();
        }
        self.finish_all();
        self.tags().iter().for_each(|tag| self.audit(tag));
    }
}

/// Killed jobs leave nothing behind that a purge of their tags does not remove.
fn check_cleanup(race: &Race) {
    let site = &race.site;
    site.with_root("rclone delete --include '*.started.json' $root/index");
    // It must not reuse an object whose damage nobody has found.
    assert!(race.back_up("last", json!({"full": true})));
    site.backups("purge", json!({"keep-last": 1})).unwrap();
    assert_eq!(race.restore_all(), ["backup-last"]);
    let needed = "rclone cat $root/lists/token_-5/backup-last.txt |
        awk '{ print \"data/token_-5/\" $1 \".\" $4 }' | sort -u";
    let left = "rclone lsf -R --files-only $root | grep -v -e backup-last -e ^retired/ | sort";
    assert_eq!(site.with_root(left), site.with_root(needed));
}

/// `QUORATE_SEED` and `QUORATE_CASES` choose the sequence and its number of jobs. With an even
/// seed, the store is encrypted.
#[test]
#[ignore = "needs rclone"]
fn random_sequence_loses_no_verified_or_pinned_backup() {
    let setting = |name, default| env::var(name).map_or(default, |text| text.parse().unwrap());
    let (seed, count): (u64, u64) = (setting("QUORATE_SEED", 1), setting("QUORATE_CASES", 12));
    let site = released_site();
    if seed & 1 == 0 {
        let sample = format!("{GOLDEN}/93571e54/encrypted-store");
        site.sh(&format!("rm -r store; cp -R '{sample}' store; printf {KEY} >key"));
    }
    let race = Race::run(site, |jobs| {
        let (running, pinned, reached) = Default::default();
        let mut sequence = Sequence { jobs, random: seed, running, pinned, reached };
        sequence.run_opening();
        if count > u64::from(sequence.jobs.started) {
            sequence.run_at_random(count as u32);
        }
        println!("reached {:?}", sequence.reached);
    });
    check_cleanup(&race);
}
