//! The schedules and tasks of a token or a person, which outlive the token.
use crate::{
    fleet::Fleet,
    record::Record,
    refusal::Refusal,
    schedule::Schedule,
    task::{Halt, Phase, Task},
    token::Token,
};

/// Returns `true` if `name` is this author, or the person or the token of `PERSON/TOKEN`.
pub fn is_author(by: &str, name: &str) -> bool {
    by == name || by.split('/').any(|part| part == name)
}

/// The work that the server does in somebody's name.
#[derive(Debug)]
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
    /// Returns the work of a token or a person. The token need not exist any more.
    pub fn work_of(&self, name: &str) -> TokenWork<'_> {
        // Only a person's name can be an address, and it is stored in lower case.
        let name = &if name.contains('@') && !name.contains('/') {
            name.to_ascii_lowercase()
        } else {
            name.to_owned()
        };
        let all = self.schedules.values();
        let schedules = Vec::from_iter(all.filter(|schedule| is_author(&schedule.by, name)));
        let is_own = |task: &&Task| {
            task.scheduled_by.iter().chain([&task.by]).any(|by| is_author(by, name))
                || schedules.iter().any(|schedule| schedule.owns(task))
        };
        let tasks = self.tasks.values().filter(is_own).collect();
        TokenWork { schedules, tasks }
    }

    /// Returns the records that pause those schedules and stop those tasks. A stop lets the running
    /// nodes finish and, unlike the pause of a job, frees the queue. A schedule keeps its author.
    ///
    /// # Errors
    /// The caller may not control a task.
    pub fn pause_work_of(&self, caller: &Token, name: &str) -> Result<Vec<Record>, Refusal> {
        let (work, mut records) = (self.work_of(name).active(), Vec::new());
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
