//! Asking something of a job that exists, whoever runs it.
use crate::{Error, Session, news::News, operator::operator};
use quorate_journal::{JobView, Record, Stamped};
use quorate_ports::{Instructed, Instruction, JobId};
use quorate_ring::NodeId;
use quorate_schedule::{End, Setting, Transition};
use quorate_store::JobLock;
use std::time::{Duration, Instant};

/// How long the process that runs the job has for its answer: it may be writing to a slow disk.
const PATIENCE: Duration = Duration::from_secs(10);
/// How often the journal is looked at meanwhile.
const GLANCE: Duration = Duration::from_millis(50);
/// Why a job can't be stopped that doesn't run.
const NOBODY: &str = "nobody runs it; `cancel` keeps it from going on";

/// What became of an instruction that wasn't refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Heard {
    /// The process that runs the job follows it.
    Followed,
    /// Nobody runs the job: it counts once somebody goes on with it.
    Kept,
    /// A process has the job, and hasn't answered yet: it may be stopped, or hang.
    Unanswered,
}

impl Heard {
    /// What it means for whoever asked, where it isn't followed at once.
    pub fn text(self, job: &JobId) -> Option<String> {
        match self {
            Self::Followed => None,
            Self::Kept => {
                Some(format!("nobody runs job {job} now: it counts for `quorate continue {job}`"))
            }
            Self::Unanswered => Some(format!(
                "the process that runs job {job} hasn't answered yet; it follows once it does"
            )),
        }
    }
}

impl Session {
    /// The node that a job calls so.
    ///
    /// # Errors
    /// There is none.
    pub fn node_of(view: &JobView, name: &str) -> Result<NodeId, Error> {
        let job = &view.created.job;
        view.by_key(name).ok_or_else(|| {
            Error::usage(format!("{name} isn't a node of job {job}"))
                .hint(format!("quorate show {job}"))
        })
    }

    /// Asks something of a job, and waits for the answer where a process runs it.
    ///
    /// # Errors
    /// The job can't follow it.
    pub async fn instruct(&self, job: &JobId, what: Instruction) -> Result<Heard, Error> {
        let mut view = self.view(job)?;
        let runs = JobLock::is_held(&self.home, job)?;
        if !runs {
            if view.handed_over {
                return Err(gone(&view, what));
            }
            // Others may have asked for something that counts first.
            self.asked_meanwhile(&mut view, &mut News::default(), self.clock.now())?;
        }
        if !runs && view.job.end() == Some(&End::Completed) {
            return Err(refused(&view, what, "the job is done"));
        }
        if !runs && what == Instruction::Stop {
            return Err(refused(&view, what, NOBODY));
        }
        // `continue` asks the same where nobody runs it.
        if runs && what == Instruction::Resume {
            self.components.may_go_on(&view).map_err(|error| {
                error.hint(format!("`quorate stop {job}` ends it with what has run"))
            })?;
        }
        if let Instruction::Set(Setting::Windows(windows)) = &what {
            self.check_windows(windows)?;
        }
        let by = operator();
        let asked = Instructed { id: 0, at: self.clock.now(), by: by.clone(), what: what.clone() };
        if let Transition::Instructed { refused: Some(why), .. } = view.job.answer(asked) {
            return Err(refused(&view, what, &why));
        }
        let given = self.store.instruct(job, view.job.answered(), &by, self.clock.now(), what)?;
        if !runs {
            return Ok(Heard::Kept);
        }
        self.answer(&view, &given).await
    }

    /// Waits until no process runs a job: what became of it.
    ///
    /// # Errors
    /// The journal can't be read.
    pub async fn over(&self, job: &JobId) -> Result<JobView, Error> {
        while JobLock::is_held(&self.home, job)? {
            tokio::time::sleep(GLANCE).await;
        }
        self.view(job)
    }

    /// The answer of the process that runs a job.
    async fn answer(&self, view: &JobView, given: &Instructed) -> Result<Heard, Error> {
        let job = &view.created.job;
        let mut journal = self.store.follow(job)?;
        let (began, mut is_gone) = (Instant::now(), view.handed_over);
        loop {
            // Looked at before the journal: what its last record says is read after it.
            let runs = JobLock::is_held(&self.home, job)?;
            for record in journal.news()? {
                match answer_to(given, &record) {
                    Some(None) => return Ok(Heard::Followed),
                    Some(Some(why)) => return Err(refused(view, given.what.clone(), &why)),
                    None => {}
                }
                if let Record::HandedOver | Record::Adopted { .. } = record.record {
                    is_gone = record.record == Record::HandedOver;
                }
            }
            match runs {
                true if began.elapsed() > PATIENCE => return Ok(Heard::Unanswered),
                true => tokio::time::sleep(GLANCE).await,
                false if is_gone => return Err(gone(view, given.what.clone())),
                false if given.what == Instruction::Stop => {
                    return Err(refused(view, given.what.clone(), NOBODY));
                }
                false => return Ok(Heard::Kept),
            }
        }
    }
}

/// Whether a record answers an instruction, and why that isn't followed if it isn't.
fn answer_to(given: &Instructed, record: &Stamped) -> Option<Option<String>> {
    let Record::Step(Transition::Instructed { instructed, refused }) = &record.record else {
        return None;
    };
    (instructed.id == given.id).then(|| refused.clone())
}

/// The refusal of an instruction for a job that was exported: nothing here reaches it any more.
fn gone(view: &JobView, what: Instruction) -> Error {
    let job = &view.created.job;
    refused(view, what, "it was exported, to go on elsewhere")
        .hint("ask it on the machine that it was taken to")
        .hint(format!("where nobody goes on with it: quorate continue {job} --take-over"))
}

/// The refusal of an instruction.
pub(crate) fn refused(view: &JobView, what: Instruction, why: &str) -> Error {
    let job = &view.created.job;
    let at = match what.node() {
        Some(node) => format!("{}, job {job}", view.key(node)),
        None => format!("job {job}"),
    };
    Error::unreadable(format!("`{what}` can't be done: {why}"))
        .at(at)
        .hint(format!("quorate show {job}"))
}
