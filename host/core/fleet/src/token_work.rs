//! The schedules and tasks of a token or a person, which outlive the token.
use crate::{
    fleet::Fleet,
    people::selects_person,
    record::Record,
    refusal::Refusal,
    schedule::Schedule,
    task::{Halt, Phase, Task},
    token::{Token, person_of},
};
use std::collections::{BTreeMap, BTreeSet};

/// Returns an author's name as it is stored. An address is a person's name, and is in lower case.
pub fn normalize_author(name: &str) -> String {
    match name.contains('@') && !name.contains('/') {
        true => name.to_ascii_lowercase(),
        false => name.to_owned(),
    }
}

/// Returns the names that select an author. A name may occur twice.
fn names_of(by: &str) -> impl Iterator<Item = &str> {
    by.split('/').chain([by])
}

/// Returns `true` if `name` is this author, or the person or the token of `PERSON/TOKEN`.
pub fn is_author(by: &str, name: &str) -> bool {
    names_of(by).any(|own| own == name)
}

/// The work that the server does in somebody's name.
#[derive(Clone, Debug, Default)]
pub struct TokenWork<'a> {
    /// The schedules that were last saved in that name.
    pub schedules: Vec<&'a Schedule>,
    /// The unfinished tasks, also those of the schedules, oldest first.
    pub tasks: Vec<&'a Task>,
}

impl TokenWork<'_> {
    /// Leaves out what is paused or stopping, or waits for an operator's decision.
    pub fn active(mut self) -> Self {
        self.schedules.retain(|schedule| !schedule.spec.paused);
        self.tasks.retain(|task| task.phase != Phase::Blocked && task.halt.is_none());
        self
    }
}

impl Token {
    /// Returns the name that selects a stored token's work, and not all work of its person.
    pub fn author_name(&self) -> String {
        match self.owner.person.as_ref() == Some(&self.name) {
            true => self.to_caller().name,
            false => self.name.clone(),
        }
    }
}

impl Fleet {
    /// Returns the work of a token or a person. The token need not exist any more. A person's name
    /// without a number covers all its numbers.
    pub fn work_of(&self, name: &str) -> TokenWork<'_> {
        // Unlike those of people, the names of two tokens may differ only in case.
        let is_person = |by: &str| by.contains('/') || self.people.known.contains_key(by);
        let is_selected =
            |by: &str| is_author(by, name) || is_person(by) && selects_person(name, person_of(by));
        let work = self.work_by(|by| is_selected(by).then_some("").into_iter().collect());
        work.into_values().next().unwrap_or_default()
    }

    /// Returns the work of all tokens and people that have some, under each exact name.
    pub fn work_by_author(&self) -> BTreeMap<&str, TokenWork<'_>> {
        self.work_by(|by| names_of(by).collect())
    }

    fn work_by<'a>(
        &'a self,
        names: impl Fn(&'a str) -> BTreeSet<&'a str>,
    ) -> BTreeMap<&'a str, TokenWork<'a>> {
        let mut work = BTreeMap::<&str, TokenWork<'_>>::new();
        for schedule in self.saved_schedules() {
            for name in names(&schedule.by) {
                work.entry(name).or_default().schedules.push(schedule);
            }
        }
        for task in self.tasks.values() {
            let schedule = task.schedule.as_ref().and_then(|name| self.schedules.get(name));
            let saved_by = schedule.filter(|own| own.owns(task)).map(|own| &own.by);
            let authors = task.scheduled_by.iter().chain([&task.by]).chain(saved_by);
            for name in BTreeSet::from_iter(authors.map(String::as_str).flat_map(&names)) {
                work.entry(name).or_default().tasks.push(task);
            }
        }
        work
    }

    /// Returns `true` if a normalized name is that of a token, a person, or the author of work.
    pub fn knows_author(&self, name: &str) -> bool {
        let owners = self.tokens.values().flat_map(|token| &token.owner.person);
        let work = self.work_of(name);
        self.people.known.keys().chain(owners).any(|person| selects_person(name, person))
            || self.tokens.values().any(|token| is_author(&token.to_caller().name, name))
            || work.schedules.len() + work.tasks.len() > 0
    }

    /// Returns the records that pause the schedules and stop the tasks. A stop lets the running
    /// nodes finish and, unlike the pause of a job, frees the queue. A schedule keeps its author.
    ///
    /// # Errors
    /// The caller may not control a task.
    pub fn pause_work(
        &self,
        caller: &Token,
        name: &str,
        work: TokenWork<'_>,
    ) -> Result<Vec<Record>, Refusal> {
        let (work, mut records) = (work.active(), Vec::new());
        for (version, schedule) in (self.next_version()..).zip(work.schedules) {
            let mut paused = Schedule { version, ..schedule.clone() };
            paused.spec.paused = true;
            records.push(Record::ScheduleSaved(Box::new(paused)));
        }
        for task in work.tasks {
            let has_ended_with_canary = records.iter().any(
                |record| matches!(record, Record::TaskChanged { task: id, .. } if *id == task.id),
            );
            if !has_ended_with_canary {
                let text = format!("stop, like all work of {name}");
                records.extend(self.halt(caller, task, (Halt::Stop, text))?);
            }
        }
        Ok(records)
    }
}
