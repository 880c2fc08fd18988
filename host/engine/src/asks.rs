//! What `continue` can ask of a process that runs the job already, and what was asked while none
//! did.
use crate::{Continue, Ended, Error, Session, instruct::refused, news::News, operator::operator};
use quorate_journal::{JobView, Record};
use quorate_ports::{Instructed, Instruction, JobId, StoreError};
use quorate_ring::NodeId;
use quorate_schedule::{Setting, Transition};
use quorate_spec::Renotify;

impl Continue {
    /// Whether nothing is wanted that the process which runs the job can't do.
    pub(crate) fn only_asks(&self) -> bool {
        let asks = self.reopen || !self.retry.is_empty();
        asks && !self.take_over && self.more_than_asked().is_empty()
    }

    /// What else is wanted that only a process which takes the job up can do. That process logs in
    /// and calls nodetool by itself.
    fn more_than_asked(&self) -> Vec<&'static str> {
        let wanted = [
            ("--retry-failed", self.retry_failed),
            ("--retry-lost", self.retry_lost),
            ("--sudo", self.sudo.is_some()),
            ("--service", self.service.is_some()),
            ("--allow-long-down", self.allow_long_down),
            ("--stop-after", self.stop_after.is_some()),
            ("--yes-through", self.yes_through.is_some()),
            ("--max-job-age", self.max_age_ms.is_some()),
            ("--host-map", self.host_map.is_some()),
            ("--hosts-variables", self.hosts_variables.is_some()),
            ("--steal-lease", self.lease.steal.is_some()),
            ("--accept-missing-leases", self.lease.accept_missing),
            ("--notify", self.notify != Renotify::default()),
        ];
        wanted.into_iter().filter(|(_, wanted)| *wanted).map(|(flag, _)| flag).collect()
    }

    /// Why a job can't go on that another process has.
    pub(crate) fn refused_by(&self, job: &JobId, busy: &StoreError) -> Error {
        let error = Error::unreadable(busy);
        let more = self.more_than_asked();
        let error = match (self.reopen || !self.retry.is_empty()) && !more.is_empty() {
            true => error.hint(format!(
                "while it runs, it hears of --retry and --reopen alone: leave {} out",
                more.join(", ")
            )),
            false => error,
        };
        error
            .hint("look at that process first: where it runs, it goes on with the job by itself")
            .hint(format!("where it hangs, or was stopped: quorate continue {job} --take-over"))
    }
}

impl Session {
    /// Asks the process that runs a job for what can be asked of it.
    pub(crate) async fn ask_there(&self, job: &JobId, how: &Continue) -> Result<Vec<Ended>, Error> {
        let view = self.view(job)?;
        let mut asks = Vec::new();
        if how.reopen {
            asks.push((Instruction::Reopen, format!("job {job} is open again")));
        }
        for name in &how.retry {
            let node = Self::node_of(&view, name)?;
            let followed = format!("{} runs again when its turn comes", view.key(node));
            asks.push((Instruction::Retry(node), followed));
        }
        for (what, followed) in asks {
            let heard = self.instruct(job, what).await?;
            self.caller.tell(&heard.text(job).unwrap_or(followed));
        }
        Ok(Vec::new())
    }

    /// What was asked of a job while nobody ran it, and what `continue` asks of it now. `began`: as
    /// in [`asked_meanwhile`](Self::asked_meanwhile).
    pub(crate) fn instructed_meanwhile(
        &self,
        how: &Continue,
        view: &mut JobView,
        news: &mut News,
        began: u64,
    ) -> Result<(), Error> {
        // A run that goes on in another process is stopped by whoever asked before that, too.
        let began = if how.same_run { 0 } else { began };
        self.asked_meanwhile(view, news, began)?;
        let retried = how.retry.iter().map(|name| Self::node_of(view, name));
        let retried = retried.collect::<Result<Vec<NodeId>, _>>()?;
        let asked = how.reopen.then_some(Instruction::Reopen).into_iter();
        let asked =
            asked.chain(how.yes_through.clone().map(Setting::YesThrough).map(Instruction::Set));
        for what in asked.chain(retried.into_iter().map(Instruction::Retry)) {
            let instructed = Instructed { id: 0, at: self.clock.now(), by: operator(), what };
            if let Transition::Instructed { refused: Some(why), .. } =
                view.job.answer(instructed.clone())
            {
                return Err(refused(view, instructed.what, &why));
            }
            self.learn_asked(view, news, instructed)?;
        }
        Ok(())
    }

    /// Takes in what was asked of a job and nobody has answered. `began`: when the run began that
    /// is about to go on, in milliseconds since 1970. Who asked since for it to stop means that
    /// run: it hears of that itself, and of what was asked later.
    pub(crate) fn asked_meanwhile(
        &self,
        view: &mut JobView,
        news: &mut News,
        began: u64,
    ) -> Result<(), Error> {
        let asked = self.store.instructions(&view.created.job, view.job.answered())?;
        let is_for_run = |it: &Instructed| it.what == Instruction::Stop && it.at >= began;
        for instructed in asked.into_iter().take_while(|it| !is_for_run(it)) {
            self.learn_asked(view, news, instructed)?;
        }
        Ok(())
    }

    fn learn_asked(
        &self,
        view: &mut JobView,
        news: &mut News,
        instructed: Instructed,
    ) -> Result<(), Error> {
        let now = self.clock.now();
        let steps = view.job.clone().instructed_meanwhile(instructed, now);
        news.learn(now, view, steps.into_iter().map(Record::Step).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Export, SystemClock, client::tests::Nobody};
    use quorate_fixtures::{Cluster, created};
    use quorate_journal::Stamped;
    use quorate_ports::Store;
    use quorate_schedule::{End, Phase, Policy};
    use quorate_store::{Home, JobLock};
    use std::{
        path::Path,
        sync::Arc,
        time::{Duration, Instant},
    };

    fn session(home: &Path) -> Session {
        let clock = Arc::new(SystemClock::default());
        Session::open(Home::open(home).unwrap(), clock, Arc::new(Nobody)).unwrap()
    }

    /// A job of three nodes, whose process died before it started one.
    async fn interrupted(session: &Session) -> JobId {
        let topology = Cluster::new("dc1 r1 3").keyspace("shop", "dc1=3").topology();
        let created = created(topology, Policy::default());
        let job = created.job.clone();
        let taken_up = Transition::TakenUp { stop_after: None, same_run: false };
        let records = [Record::Created(Box::new(created)), Record::Step(taken_up)];
        let records = records.map(|record| Stamped { at: 1, record });
        session.store.append(&job, records.into()).await.unwrap();
        job
    }

    fn how(job: &JobId) -> Continue {
        Continue { job: job.0.clone(), ..Continue::default() }
    }

    #[tokio::test]
    async fn an_interrupted_job_that_is_cancelled_or_skipped_to_its_end_has_ended() {
        let dir = tempfile::tempdir().unwrap();
        let session = session(&dir.path().join("home"));
        let job = interrupted(&session).await;
        session.instruct(&job, Instruction::Cancel { kill: false }).await.unwrap();
        for _ in 0..2 {
            let refused = session.go_on(&how(&job)).await.unwrap_err().to_string();
            assert!(refused.contains("was cancelled by"), "{refused}");
            let view = session.view(&job).unwrap();
            assert_eq!(view.job.end(), Some(&End::Stopped { left: 3 }));
        }
        for node in 0..3 {
            session.instruct(&job, Instruction::Skip(NodeId(node))).await.unwrap();
        }
        let ended = session.go_on(&Continue { reopen: true, ..how(&job) }).await.unwrap();
        assert_eq!(ended[0].end, Some(End::Completed));
        assert_eq!(session.view(&job).unwrap().job.end(), Some(&End::Completed));
    }

    #[tokio::test]
    async fn what_was_asked_of_nobody_goes_with_the_job_and_nothing_is_asked_of_it_here_any_more() {
        let dir = tempfile::tempdir().unwrap();
        let (here, there) = (session(&dir.path().join("here")), session(&dir.path().join("there")));
        let job = interrupted(&here).await;
        here.instruct(&job, Instruction::Skip(NodeId(1))).await.unwrap();
        let path = dir.path().join("job");
        let mut file = std::fs::File::create(&path).unwrap();
        let export = Export { job: job.0.clone(), copy: false, outputs: false };
        here.export(&export, &mut file, &path).await.unwrap();
        there.import(&mut std::fs::File::open(&path).unwrap(), &path).unwrap();
        let view = there.view(&job).unwrap();
        assert_eq!(view.job.nodes()[&NodeId(1)].phase, Phase::Skipped);
        let refused = here.instruct(&job, Instruction::Cancel { kill: true }).await.unwrap_err();
        assert!(refused.what.contains("was exported"), "{refused}");
        assert_eq!(here.store.instructions(&job, view.job.answered()).unwrap(), []);
    }

    #[tokio::test]
    async fn a_job_that_is_written_goes_over_whatever_is_asked_of_it_meanwhile() {
        let dir = tempfile::tempdir().unwrap();
        let home = dir.path().join("home");
        let session = session(&home);
        let job = interrupted(&session).await;
        // More than a pipe holds: whoever writes it waits for its reader.
        let record = Record::Warning { text: "x".repeat(1 << 20) };
        session.store.append(&job, vec![Stamped { at: 1, record }]).await.unwrap();
        session.instruct(&job, Instruction::Pause).await.unwrap();
        let (mut reader, writer) = std::io::pipe().unwrap();
        let (asks, asked) = (self::session(&home), job.clone());
        let reads = std::thread::spawn(move || {
            let began = Instant::now();
            while asks.view(&asked).unwrap().job.answered() == 0 {
                assert!(began.elapsed() < Duration::from_secs(60), "nobody answers");
                std::thread::yield_now();
            }
            asks.store.instruct(&asked, 1, "anna@bastion", 2, Instruction::Resume).unwrap();
            std::io::copy(&mut reader, &mut std::io::sink()).unwrap();
        });
        let mut to = std::fs::File::from(std::os::fd::OwnedFd::from(writer));
        let export = Export { job: job.0.clone(), copy: false, outputs: false };
        session.export(&export, &mut to, Path::new("-")).await.unwrap();
        drop(to);
        reads.join().unwrap();
        // Whoever read it has the job, and no two do.
        assert!(session.view(&job).unwrap().handed_over);
    }

    #[tokio::test]
    async fn who_stops_a_job_while_it_is_taken_up_stops_the_run_that_begins() {
        let dir = tempfile::tempdir().unwrap();
        let session = session(&dir.path().join("home"));
        let job = interrupted(&session).await;
        let ask = |at, what| session.store.instruct(&job, 0, "anna@bastion", at, what).unwrap();
        // The first was for the run that died.
        ask(5, Instruction::Stop);
        ask(6, Instruction::Pause);
        ask(10, Instruction::Stop);
        ask(11, Instruction::Resume);
        let (mut view, mut news) = (session.view(&job).unwrap(), News::default());
        session.asked_meanwhile(&mut view, &mut news, 10).unwrap();
        assert_eq!((view.job.answered(), view.job.stopping()), (2, None));
        assert!(view.job.paused().is_some());
        let refused = |it: &&Stamped| {
            matches!(it.record, Record::Step(Transition::Instructed { refused: Some(_), .. }))
        };
        assert_eq!(news.0.iter().filter(refused).count(), 1);
        // The same run goes on elsewhere, and hears of all of it.
        let how = Continue { same_run: true, ..how(&job) };
        let mut view = session.view(&job).unwrap();
        session.instructed_meanwhile(&how, &mut view, &mut News::default(), 10).unwrap();
        assert_eq!(view.job.answered(), 0);
    }

    #[tokio::test]
    async fn a_stop_that_nobody_comes_to_hear_is_not_kept() {
        let dir = tempfile::tempdir().unwrap();
        let session = session(&dir.path().join("home"));
        let job = interrupted(&session).await;
        let lock = JobLock::take(&session.home, &job).unwrap();
        let dies = async {
            while session.store.instructions(&job, 0).unwrap().is_empty() {
                tokio::task::yield_now().await;
            }
            drop(lock);
        };
        let (heard, ()) = tokio::join!(session.instruct(&job, Instruction::Stop), dies);
        assert!(heard.unwrap_err().what.contains("nobody runs it"));
    }
}
