//! `cleanup-jobs`: removes the journals, outputs and node files of old, finished jobs.
use crate::{
    EngineError, Session,
    access::{
        open_adapters::{open_ssh, open_transport},
        passwords::PasswordNeed,
        stored_spec::{stored_login, stored_spec},
    },
    session::journal_fold::run_blocking,
};
use quorate_journal::{ExecutionSite, JobView, JournalEntry, Record};
use quorate_ports::{JobId, Nonce, Store, StoreError};
use quorate_schedule::{JobEnd, Transition};
use quorate_spec::PasswordSource;
use quorate_store::SqliteStore;
use quorate_store::{JobLock, remove_outputs};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};
use tokio::{sync::Semaphore, task::JoinSet};

/// The maximum number of nodes that are cleaned at a time.
const MAX_CONCURRENT_NODES: usize = 32;

/// The selection of jobs to remove.
#[derive(Clone, Debug)]
pub struct CleanupRequest {
    /// Jobs that ended longer ago are removed, in milliseconds.
    pub max_age_ms: u64,
    /// Only report the jobs; remove nothing.
    pub dry_run: bool,
    /// The nodes are left alone.
    pub local: bool,
    /// The SSH password, for jobs that needed one.
    pub password: Option<PasswordSource>,
}

/// A job that was removed, or would be.
#[derive(Clone, Debug)]
pub struct RemovedJob {
    /// The job.
    pub job: JobId,
    /// Milliseconds since the job ended; `None` if this call finishes an interrupted removal.
    pub age_ms: Option<u64>,
    /// The number of nodes that the job never ran on.
    pub unstarted: u32,
    /// The nodes on which files of the job remain, each with the cause.
    pub leftovers: Vec<(String, String)>,
}

impl Session {
    /// Removes old jobs, calls `each` for every one, and returns their number.
    ///
    /// # Errors
    /// Local state cannot be read or removed.
    pub async fn cleanup(
        &self,
        what: &CleanupRequest,
        mut each: impl FnMut(&RemovedJob),
    ) -> Result<usize, EngineError> {
        let mut removed = 0;
        // Removals that an earlier call started come first.
        for job in [self.store.jobs_being_removed().await?, self.store.jobs().await?].concat() {
            if let Some(job) = self.remove_if_expired(job, what).await? {
                removed += 1;
                each(&job);
            }
        }
        if !what.dry_run {
            self.remove_unused_components(removed > 0).await?;
        }
        Ok(removed)
    }

    /// Removes compiled components that are no longer used, and, after jobs were removed, the
    /// components that only those jobs had pinned.
    ///
    /// # Errors
    /// The pinned components cannot be read or removed.
    pub async fn remove_unused_components(
        &self,
        has_removed_jobs: bool,
    ) -> Result<(), EngineError> {
        if has_removed_jobs {
            let mut used = self.store.used_components().await?;
            // The local jobs of a server's user share the directory.
            if self.shared_store().is_some() && self.home.database().exists() {
                used.extend(SqliteStore::open(&self.home)?.used_components().await?);
            }
            self.components.retain_pinned(&used)?;
        }
        if let Err(error) = self.components.clean_cache() {
            self.caller.report(&error.message);
        }
        Ok(())
    }

    /// Removes one job if it has ended long enough ago, or if its removal was interrupted. Returns
    /// `None` if the job stays.
    ///
    /// # Errors
    /// Local state cannot be read or removed.
    pub async fn remove_if_expired(
        &self,
        job: JobId,
        what: &CleanupRequest,
    ) -> Result<Option<RemovedJob>, EngineError> {
        let now = self.clock.now();
        if JobLock::is_held(&self.home, &job)? {
            return Ok(None);
        }
        if self.store.jobs_being_removed().await?.contains(&job) {
            return finish_interrupted_removal(self, what, job).await;
        }
        let Some((records, ..)) = read_if_expired(self, &job, now, what.max_age_ms).await? else {
            return Ok(None);
        };
        // Without its journal, the step would run again.
        if let Some(runbook) = self.home.unfinished_runbook_of(&job) {
            self.caller.report(&format!("job {job} is kept: runbook {runbook} has not ended"));
            return Ok(None);
        }
        if !what.local && super::unused_machines::keep_job(self, records).await? {
            return Ok(None);
        }
        let locked = lock_if_expired(self, &job, now, what.max_age_ms).await?;
        let Some(ExpiredJob { lock, epoch, records, age_ms, unstarted }) = locked else {
            return Ok(None);
        };
        // If another process took the job with `--take-over` meanwhile, it keeps the job.
        if !what.dry_run && !self.store.begin_removal(&job, epoch).await? {
            return Ok(None);
        }
        let leftovers = match what.dry_run {
            true => Vec::new(),
            false => remove_job(self, what, &job, &records, lock).await?,
        };
        Ok(Some(RemovedJob { job, age_ms: Some(age_ms), unstarted, leftovers }))
    }
}

/// Removes a job: first its files on nodes, then its local state, and its lock last. Returns the
/// nodes that could not be cleaned, each with the cause.
///
/// The job must already be marked as being removed, because a cleaned node starts no further action
/// of it.
async fn remove_job(
    session: &Session,
    what: &CleanupRequest,
    job: &JobId,
    records: &[JournalEntry],
    lock: JobLock,
) -> Result<Vec<(String, String)>, EngineError> {
    let left = match what.local || !owns_node_files(records) {
        true => Vec::new(),
        false => remove_node_files(session, records, what.password.as_ref()).await,
    };
    // Outputs first: while the journal has the job, no new job can get its id and find them.
    remove_outputs(&session.home, job)?;
    session.store.remove(job).await?;
    lock.remove(&session.home, job)?;
    Ok(left)
}

/// Returns `true` if this machine may remove the job's files on nodes. An exported job continues
/// elsewhere, and so may an imported job that never ran here.
fn owns_node_files(records: &[JournalEntry]) -> bool {
    // Records about receivers and node addresses may follow the ones that matter here.
    let ran = |record: &Record| matches!(record, Record::Step(Transition::RunnerStarted { .. }));
    let left = |record: &Record| matches!(record, Record::HandedOver | Record::Adopted { .. });
    let newest = records.iter().map(|stamped| &stamped.record).rfind(|r| ran(r) || left(r));
    !newest.is_some_and(left)
}

/// Finishes a removal that an earlier call started, regardless of the job's age.
async fn finish_interrupted_removal(
    session: &Session,
    what: &CleanupRequest,
    job: JobId,
) -> Result<Option<RemovedJob>, EngineError> {
    if what.dry_run {
        return Ok(Some(RemovedJob { job, age_ms: None, unstarted: 0, leftovers: Vec::new() }));
    }
    let lock = match JobLock::take(&session.home, &job) {
        Ok(lock) => lock,
        // Another process is removing it.
        Err(StoreError::Busy { .. }) => return Ok(None),
        Err(error) => return Err(error.into()),
    };
    // It may have been removed meanwhile, and a new job may have its id.
    if !session.store.jobs_being_removed().await?.contains(&job) {
        return Ok(None);
    }
    let records = match session.store.read(&job).await {
        Ok(records) => records,
        Err(StoreError::NoSuchJob(_) | StoreError::Removing(_)) => Vec::new(),
        Err(error) => {
            session
                .caller
                .report(&format!("cannot remove the files of job {job} on the nodes: {error}"));
            Vec::new()
        }
    };
    let leftovers = remove_job(session, what, &job, &records, lock).await?;
    Ok(Some(RemovedJob { job, age_ms: None, unstarted: 0, leftovers }))
}

/// A job that may be removed, locked so that no process recovers it.
struct ExpiredJob {
    lock: JobLock,
    epoch: i64,
    records: Vec<JournalEntry>,
    age_ms: u64,
    unstarted: u32,
}

/// Locks a job that seemed old enough and checks again, since another process may have continued it
/// meanwhile.
async fn lock_if_expired(
    session: &Session,
    job: &JobId,
    now: u64,
    max_age_ms: u64,
) -> Result<Option<ExpiredJob>, EngineError> {
    let lock = match JobLock::take(&session.home, job) {
        Ok(lock) => lock,
        Err(StoreError::Busy { .. }) => return Ok(None),
        Err(error) => return Err(error.into()),
    };
    let epoch = session.store.epoch(job).await?;
    let found = read_if_expired(session, job, now, max_age_ms).await?;
    Ok(found.map(|(records, age_ms, unstarted)| ExpiredJob {
        lock,
        epoch,
        records,
        age_ms,
        unstarted,
    }))
}

/// Returns the records, the age and the number of unstarted nodes of a finished job that is old
/// enough. Returns `None` otherwise, and reports the cause unless the job is too young or gone.
async fn read_if_expired(
    session: &Session,
    job: &JobId,
    now: u64,
    max_age_ms: u64,
) -> Result<Option<(Vec<JournalEntry>, u64, u32)>, EngineError> {
    let report_not_removed =
        |why: &str| session.caller.report(&format!("job {job} is kept: {why}"));
    let records = match session.store.read(job).await {
        Ok(records) => records,
        // Another process removed it meanwhile.
        Err(StoreError::NoSuchJob(_) | StoreError::Removing(_)) => return Ok(None),
        Err(error) => {
            report_not_removed(&error.to_string());
            return Ok(None);
        }
    };
    let folded = run_blocking(move || JobView::fold(&records).map(|view| (records, view)));
    let (records, view) = match folded.await? {
        Ok(folded) => folded,
        Err(error) => {
            report_not_removed(&error.to_string());
            return Ok(None);
        }
    };
    let age = now.saturating_sub(view.last_record_at);
    if age < max_age_ms {
        return Ok(None);
    }
    // Only the journal says how its nodes are reached, and this version cannot read that.
    if let Err(error) = stored_spec(&view.definition) {
        report_not_removed(&error.message);
        return Ok(None);
    }
    match view.job.end() {
        _ if view.handed_over => Ok(Some((records, age, 0))),
        None => {
            report_not_removed(&format!(
                "it was interrupted; finish it with `quorate continue {job}`"
            ));
            Ok(None)
        }
        Some(JobEnd::Completed) => Ok(Some((records, age, 0))),
        Some(JobEnd::Failed { left, .. } | JobEnd::Stopped { left }) => {
            Ok(Some((records, age, *left)))
        }
    }
}

/// Removes the files that actions left on nodes. Returns the nodes that could not be cleaned, each
/// with the cause.
async fn remove_node_files(
    session: &Session,
    records: &[JournalEntry],
    password: Option<&PasswordSource>,
) -> Vec<(String, String)> {
    // Records are deleted after the nodes are cleaned, so an interrupted removal may lack some.
    let Ok(view) = JobView::fold(records) else { return Vec::new() };
    // If an earlier version recovered the job, some actions have no nonce, and a directory without
    // one.
    let mut left: BTreeMap<_, BTreeSet<Option<Nonce>>> = BTreeMap::new();
    for record in records {
        if let Record::Intended { action, node, .. } = &record.record {
            left.entry(*node).or_default().insert(action.nonce);
        }
    }
    // The address of a deleted machine may be a stranger's by now.
    left.retain(|node, _| {
        !view.job.topology().node(*node).address.is_placeholder()
            && !view.job.machines().get(node).is_some_and(|machine| machine.is_deleted)
    });
    if left.is_empty() {
        return Vec::new();
    }
    let transport = session.current_definition(&view).and_then(|current| {
        let mut login = stored_login(&current)?;
        let on_nodes = matches!(view.definition.execution_site, ExecutionSite::Node);
        if on_nodes && login.password == Some(PasswordSource::Prompt) && password.is_none() {
            // Do not prompt for a password just to clean up.
            let what = "the job used an SSH password; give it with --ssh-password-file";
            return Err(EngineError::unreadable(what));
        }
        login.password = password.cloned().or(login.password.filter(|_| on_nodes));
        open_transport(
            session,
            &open_ssh(&session.caller, &login, PasswordNeed::IfNamed)?,
            &view.definition.execution_site,
        )
    });
    let transport = match transport {
        Ok(transport) => transport,
        Err(error) => return vec![("every node".into(), error.message)],
    };
    let permits = Arc::new(Semaphore::new(MAX_CONCURRENT_NODES));
    let mut tidying = JoinSet::new();
    for (node, nonces) in left {
        let target = view.roster.hosts[node.index()].clone();
        let (transport, permits) = (transport.clone(), permits.clone());
        let job = view.definition.job.clone();
        tidying.spawn(async move {
            let _room = permits.acquire().await;
            for nonce in nonces {
                if let Err(error) = transport.remove_job(&target, &job, nonce).await {
                    return Some((target.key.0, error.message));
                }
            }
            None
        });
    }
    let mut left = Vec::new();
    while let Some(tidied) = tidying.join_next().await {
        match tidied {
            Ok(outcome) => left.extend(outcome),
            Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
            Err(_) => {}
        }
    }
    left.sort();
    left
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;
    use crate::{SystemClock, session::client::tests::SilentClient};
    use quorate_fixtures::ClusterFixture;
    use quorate_ports::{ActionId, OutputStream, Outputs};
    use quorate_ring::NodeId;
    use quorate_schedule::Policy;
    use quorate_store::{FileOutputs, Home};

    fn session(root: &std::path::Path) -> Session {
        let clock = Arc::new(SystemClock::default());
        Session::open(
            Home::open(root).unwrap(),
            quorate_fixtures::bundle(),
            clock,
            Arc::new(SilentClient),
        )
        .unwrap()
    }

    fn cleanup_request(dry_run: bool) -> CleanupRequest {
        CleanupRequest { max_age_ms: 0, dry_run, local: false, password: None }
    }

    fn step(at: u64, step: Transition) -> JournalEntry {
        JournalEntry { at, record: Record::Step(step) }
    }

    #[tokio::test]
    async fn job_recovered_meanwhile_is_kept() {
        let dir = tempfile::tempdir().unwrap();
        let cleans = session(&dir.path().join("home"));
        let topology = ClusterFixture::new("dc1 r1 1").keyspace("shop", "dc1=1").topology();
        let created = quorate_fixtures::created_record(topology, Policy::default());
        let job = created.job.clone();
        let records = vec![
            JournalEntry { at: 0, record: Record::Created(Box::new(created)) },
            step(1, Transition::RunnerStarted { stop_after: Some(0), same_run: false }),
            step(2, Transition::Finished { end: JobEnd::Stopped { left: 1 } }),
        ];
        cleans.store.create(&job).await.unwrap().append(records).await.unwrap();
        assert!(read_if_expired(&cleans, &job, 1_000, 10).await.unwrap().is_some());
        // Another process continues the job before it is locked, and is interrupted.
        let goes_on = session(&dir.path().join("home"));
        let lock = JobLock::take(&goes_on.home, &job).unwrap();
        assert!(lock_if_expired(&cleans, &job, 1_000, 10).await.unwrap().is_none());
        let taken_up = step(3, Transition::RunnerStarted { stop_after: None, same_run: false });
        goes_on.store.take_over(&job).await.unwrap().append(vec![taken_up]).await.unwrap();
        drop(lock);
        assert!(lock_if_expired(&cleans, &job, 1_000, 10).await.unwrap().is_none());
        let end = step(4, Transition::Finished { end: JobEnd::Completed });
        goes_on.store.take_over(&job).await.unwrap().append(vec![end]).await.unwrap();
        let found = lock_if_expired(&cleans, &job, 1_000, 10).await.unwrap().unwrap();
        assert_eq!((found.records.len(), found.age_ms), (5, 996));
        // Other processes are now locked out until the job is removed.
        assert!(matches!(JobLock::take(&goes_on.home, &job), Err(StoreError::Busy { .. })));
    }

    #[tokio::test]
    async fn next_cleanup_finishes_interrupted_removal() {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path().join("home");
        let job = JobId("aa".into());
        drop(session(&root));
        let database = rusqlite::Connection::open(root.join("state.db")).unwrap();
        database
            .execute_batch(
                "INSERT INTO owner VALUES ('aa', 3, 1); INSERT INTO record VALUES ('aa', 7, 0, \
                 'x');",
            )
            .unwrap();
        drop(JobLock::take(&Home::open(&root).unwrap(), &job).unwrap());
        let cleans = session(&root);
        assert!(cleans.store.contains(&job).await.unwrap());
        assert_eq!(cleans.cleanup(&cleanup_request(true), |_| {}).await.unwrap(), 1);
        assert!(cleans.store.contains(&job).await.unwrap());
        assert_eq!(cleans.cleanup(&cleanup_request(false), |_| {}).await.unwrap(), 1);
        assert!(!cleans.store.contains(&job).await.unwrap());
        assert!(!cleans.home.jobs().join("aa").exists());
    }

    #[test]
    fn only_last_runner_cleans_nodes() {
        let record = |record| JournalEntry { at: 0, record };
        let taken_up = || step(0, Transition::RunnerStarted { stop_after: None, same_run: false });
        let adopted = || record(Record::Adopted { copy_nonce: Nonce(1), former_nonce: None });
        let later = || record(Record::ReceiversChanged(Box::default()));
        assert!(owns_node_files(&[taken_up(), later()]));
        assert!(!owns_node_files(&[taken_up(), record(Record::HandedOver), later()]));
        assert!(!owns_node_files(&[taken_up(), adopted(), later()]));
        assert!(owns_node_files(&[taken_up(), adopted(), taken_up(), later()]));
    }

    /// Creates a job that ran locally, with an output and one action's files.
    async fn local_job(session: &Session, root: &std::path::Path) -> (JobId, Vec<JournalEntry>) {
        std::fs::write(root.join("ssh_config"), "").unwrap();
        let config = root.join("ssh_config").display().to_string();
        let topology = ClusterFixture::new("dc1 r1 1").keyspace("shop", "dc1=1").topology();
        let mut created = quorate_fixtures::created_record(topology, Policy::default());
        created.execution_site =
            ExecutionSite::Local { directory: root.display().to_string(), nodetool: false };
        created.ssh.insert("config".into(), vec![config]);
        let (job, node) = (created.job.clone(), created.hosts[0].key.clone());
        let action = ActionId {
            job: job.clone(),
            node: node.clone(),
            stage: "main".into(),
            attempt: 1,
            seq: 1,
            nonce: created.nonce,
        };
        let intended = Record::Intended {
            action,
            node: NodeId(0),
            digest: "00".into(),
            summary: "true".into(),
            first_try: None,
            details: None,
        };
        let record = |record| JournalEntry { at: 0, record };
        let records = vec![record(Record::Created(Box::new(created))), record(intended)];
        session.store.create(&job).await.unwrap().append(records.clone()).await.unwrap();
        let output = FileOutputs::new(&session.home).open(&job, &node).unwrap();
        output.append(OutputStream::Stdout, b"first\n").unwrap();
        (job, records)
    }

    /// Counts the files with this name anywhere below `root`.
    fn count_files_named(root: &std::path::Path, name: &str) -> usize {
        let entries = std::fs::read_dir(root).unwrap().map(|entry| entry.unwrap());
        let below = |entry: std::fs::DirEntry| match entry.file_type().unwrap().is_dir() {
            true => count_files_named(&entry.path(), name),
            false => usize::from(entry.file_name() == name),
        };
        entries.map(below).sum()
    }

    #[tokio::test]
    async fn removal_survives_interruption_at_every_step() {
        // The statement that fails, and what remains: the node's files, the outputs.
        let cases = [
            ("INSERT ON owner", 0, 1, false),
            ("DELETE ON record", 1, 0, true),
            ("DELETE ON owner", 1, 0, true),
        ];
        for (what, over, outputs, removing) in cases {
            let dir = tempfile::tempdir().unwrap();
            let root = dir.path();
            let session = session(&root.join("home"));
            let (job, records) = local_job(&session, root).await;
            let database = rusqlite::Connection::open(session.home.database()).unwrap();
            let dies = format!(
                "CREATE TRIGGER dies BEFORE {what} BEGIN SELECT raise(ABORT, 'no further'); END"
            );
            database.execute_batch(&dies).unwrap();
            let lock = JobLock::take(&session.home, &job).unwrap();
            let error = match session.store.begin_removal(&job, 1).await {
                Ok(begun) => {
                    assert!(begun, "{what}");
                    remove_job(&session, &cleanup_request(false), &job, &records, lock)
                        .await
                        .unwrap_err()
                }
                Err(error) => {
                    drop(lock);
                    error.into()
                }
            };
            assert!(error.message.contains("no further"), "{what}: {error}");
            assert_eq!(count_files_named(root, "over"), over, "{what}");
            assert_eq!(count_files_named(root, "out"), outputs, "{what}");
            match session.store.find(&job.0).await {
                Err(error) if removing => {
                    assert_eq!(error, StoreError::Removing(job.clone()));
                    assert!(EngineError::from(error).hints[0].contains("quorate cleanup-jobs"));
                }
                found => assert_eq!((found, removing), (Ok(job.clone()), false), "{what}"),
            }
            // Its id stays taken, so no new job inherits its files.
            assert!(session.store.contains(&job).await.unwrap(), "{what}");
            database.execute_batch("DROP TRIGGER dies").unwrap();
            if !removing {
                assert!(session.store.begin_removal(&job, 1).await.unwrap());
            }
            assert_eq!(
                session.cleanup(&cleanup_request(false), |_| {}).await.unwrap(),
                1,
                "{what}"
            );
            assert!(!session.store.contains(&job).await.unwrap(), "{what}");
            assert!(!session.home.jobs().join(&job.0).exists(), "{what}");
            assert_eq!(count_files_named(root, "over"), 1, "{what}");
        }
    }
}
