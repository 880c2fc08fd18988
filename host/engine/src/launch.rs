//! From a specification to its jobs: one for each cluster, one after the other or side by side.
use crate::{
    Ended, Error, Kind, NotBegun, Session,
    edges::Way,
    notices,
    preflight::Ground,
    prepare::{Launch, Prepared, is_taken, prepare, prepare_from},
    run::{Begun, Run},
};
use quorate_journal::{JobView, Record, Stamped};
use quorate_ports::{Nonce, StoreError};
use quorate_ring::{HostId, Topology};
use quorate_runner::TakeUp;
use quorate_schedule::End;
use quorate_spec::Spec;
use quorate_store::{JobLock, no_outputs, place_outputs};
use std::collections::BTreeSet;

/// What became of a request.
#[derive(Clone, Debug, Default)]
pub struct Launched {
    /// Its jobs that ran, in order.
    pub ended: Vec<Ended>,
    /// Why others weren't begun, if there are any.
    pub not_begun: Option<NotBegun>,
}

impl Session {
    /// Starts the jobs that a specification asks for, one for each cluster, and stays until they
    /// are over.
    ///
    /// # Errors
    /// What makes no sense, or can't be read, or refuses the job. [`crate::Kind`] says whether
    /// anything was touched.
    pub async fn launch(&self, spec: Spec) -> Result<Launched, Error> {
        let session = self.anew();
        let launched = session.launch_once(spec).await;
        session.last_notices(launched.iter().flat_map(|all| &all.ended)).await;
        launched
    }

    async fn launch_once(&self, spec: Spec) -> Result<Launched, Error> {
        let launch = Launch::new(self, spec).await?;
        launch.id_is_free(self)?;
        notices::check(&launch.spec.notify)?;
        let way = launch.way(self)?;
        let mut prepared = prepare(&launch, self, &way).await?;
        let side_by_side = launch.clusters_in_parallel() && prepared.len() > 1;
        if side_by_side {
            fits_side_by_side(&launch, prepared.len())?;
        }
        for job in &mut prepared {
            look_before(&launch, self, &way, job).await?;
        }
        strict_or_consents(&launch, self, &prepared).await?;
        let turns = Turns { launch: &launch, session: self, way: &way };
        match side_by_side {
            true => turns.side_by_side(prepared).await,
            false => turns.in_turn(prepared).await,
        }
    }
}

/// Refuses limits that can't be shared out to clusters in parallel: `--stop-after`, and a `-j`
/// below their number.
fn fits_side_by_side(launch: &Launch, clusters: usize) -> Result<(), Error> {
    if launch.spec.order.stop_after.is_some() {
        let what = "--stop-after counts nodes over clusters in turn, not in parallel";
        return Err(Error::usage(what).hint("leave --cluster-parallel out"));
    }
    match launch.spec.order.max_concurrency {
        Some(most) if (most as usize) < clusters => {
            let what = format!("-j {most} can't be shared out to {clusters} clusters in parallel");
            Err(Error::usage(what)
                .hint("--cluster-serial runs them one after the other; or allow more nodes"))
        }
        _ => Ok(()),
    }
}

/// Refuses the job where another has the lease on the cluster, or a node can't take it. Lesser
/// troubles become warnings.
async fn look_before(
    launch: &Launch,
    session: &Session,
    Way { logins, cluster, .. }: &Way,
    prepared: &mut Prepared,
) -> Result<(), Error> {
    let created = &prepared.created;
    let (topology, hosts) = (&created.topology, created.hosts.as_slice());
    let ground = Ground {
        caller: &session.caller,
        transport: logins,
        cluster,
        topology,
        hosts,
        lease_dir: launch.spec.login.lease_dir.clone(),
        down: None,
    };
    let (terms, targets) = (launch.lease_terms(), created.targets.clone());
    // A job that isn't there yet has no lease.
    let own = created.nonce.unwrap_or(Nonce(0));
    let (victims, told) = tokio::join!(
        terms.look(session, logins, (created, own), &[], topology, hosts),
        ground.before_job(created, &created.policy, targets)
    );
    session.caller.heritage.learn_lease(&terms.wish);
    prepared.victims = match victims {
        Err(_) if terms.can_wait(session, &prepared.created.policy) => Vec::new(),
        victims => victims?,
    };
    prepared.warnings.extend(told?);
    Ok(())
}

/// Where no order keeps the guarantee: refuses, if that is wished; else the client has to consent.
async fn strict_or_consents(
    launch: &Launch,
    session: &Session,
    prepared: &[Prepared],
) -> Result<(), Error> {
    if !prepared.iter().any(|job| job.costly) {
        return Ok(());
    }
    let costly = prepared.iter().filter(|job| job.costly);
    let warnings: Vec<String> = costly.flat_map(|job| &job.warnings).cloned().collect();
    if launch.spec.guarantee.strict {
        return Err(Error::not_started(format!("--strict: {}", warnings.join("; ")))
            .hint("raise the replication, lower --keep, or name the keyspace in --accept-outage"));
    }
    match session.caller.consents(&warnings).await {
        true => Ok(()),
        false => Err(Error::not_started("ended on request")),
    }
}

/// How many more nodes of a cluster may describe it when its turn comes.
const OTHER_SEEDS: usize = 3;

/// What the jobs of one run have in common.
struct Turns<'a> {
    launch: &'a Launch,
    session: &'a Session,
    way: &'a Way,
}

impl Turns<'_> {
    /// One cluster after the other. The first that doesn't end well is the last.
    async fn in_turn(&self, prepared: Vec<Prepared>) -> Result<Launched, Error> {
        let client = &self.session.caller;
        let names = prepared.iter().map(|job| job.created.topology.cluster.to_string());
        let names: Vec<String> = names.collect();
        let mut left = self.launch.spec.order.stop_after;
        let mut all = Launched::default();
        let mut rest = None;
        for (turn, job) in prepared.into_iter().enumerate() {
            let ended = match self.one_turn(turn, job, left).await {
                Ok(Some(ended)) => ended,
                Ok(None) => {
                    rest = Some((turn, NotBegun::Requested));
                    break;
                }
                Err(error) if turn == 0 || error.kind == Kind::Lost => return Err(error),
                Err(error) => {
                    client.not_begun(&names[turn..], NotBegun::Failed);
                    return Err(error.others_started());
                }
            };
            left = left
                .map(|left| left.saturating_sub(ended.iter().map(|e| e.view.job.starts()).sum()));
            let is_well = ended.iter().all(|job| job.end == Some(End::Completed));
            let is_stopped = |job: &Ended| matches!(job.end, Some(End::Stopped { .. }));
            let may_go_on = is_well || ended.iter().all(is_stopped);
            all.ended.extend(ended);
            let is_left = all.ended.iter().any(|job| job.is_given_away);
            let why = match () {
                () if is_left => NotBegun::Requested,
                () if may_go_on && client.was_stopped() => NotBegun::Requested,
                () if may_go_on && left == Some(0) => NotBegun::StopAfter,
                () if is_well => continue,
                () => NotBegun::Failed,
            };
            rest = Some((turn + 1, why));
            break;
        }
        if let Some((from, why)) = rest
            && from < names.len()
        {
            client.not_begun(&names[from..], why);
            all.not_begun = Some(why);
        }
        Ok(all)
    }

    /// Runs the job of one cluster; none where it was asked to stop before.
    async fn one_turn(
        &self,
        turn: usize,
        mut job: Prepared,
        left: Option<u32>,
    ) -> Result<Option<Vec<Ended>>, Error> {
        if turn > 0 {
            job = tokio::select! {
                anew = self.anew(job) => anew?,
                () = self.session.caller.stopped() => return Ok(None),
            };
        }
        let begun = self.begin(job).await?;
        self.run(left).drive_on(vec![begun]).await.map(Some)
    }

    /// All clusters at the same time.
    async fn side_by_side(&self, prepared: Vec<Prepared>) -> Result<Launched, Error> {
        let clusters = prepared.len() as u32;
        let mut begun = Vec::new();
        for (place, mut job) in prepared.into_iter().enumerate() {
            if let Some(most) = self.launch.spec.order.max_concurrency {
                let more = u32::from((place as u32) < most % clusters);
                job.created.policy.max_concurrency = Some(most / clusters + more);
            }
            begun.push(self.begin(job).await.map_err(|error| {
                // They are written down, and nothing of them has run.
                let jobs = begun.iter().map(|begun: &Begun| &begun.view.created.job);
                jobs.fold(error, |error, job| error.hint(format!("quorate continue {job}")))
            })?);
        }
        let ended = self.run(None).drive_on(begun).await?;
        Ok(Launched { ended, not_begun: None })
    }

    /// The same job from what its ring is now: the clusters before it may have taken hours.
    async fn anew(&self, old: Prepared) -> Result<Prepared, Error> {
        // Another node of it describes it where the one from before no longer does.
        let others = old.created.hosts.iter().map(|host| &host.host);
        let others = others.filter(|host| **host != old.seed).take(OTHER_SEEDS).cloned();
        let seeds: Vec<String> = std::iter::once(old.seed.clone()).chain(others).collect();
        let again = prepare_from(self.launch, self.session, self.way, &seeds, &old.named).await?;
        let mut again = again.into_iter();
        match (again.next(), again.next()) {
            (Some(mut new), None) if same(&old.created.topology, &new.created.topology) => {
                look_before(self.launch, self.session, self.way, &mut new).await?;
                if new.costly && !old.costly {
                    strict_or_consents(self.launch, self.session, std::slice::from_ref(&new))
                        .await?;
                }
                Ok(new)
            }
            _ => {
                Err(Error::not_started("the ring isn't the one that was read before").at(&old.seed))
            }
        }
    }

    /// Writes a job down.
    async fn begin(&self, prepared: Prepared) -> Result<Begun, Error> {
        let Prepared { mut created, warnings, strategy, variables, victims, .. } = prepared;
        // Another process may have made a job of this id since it was looked for; what it has is
        // left alone.
        let lock = loop {
            let held = JobLock::take(&self.session.home, &created.job);
            let is_known = held.is_ok() && self.session.store.contains(&created.job)?;
            match held {
                Ok(lock) if !is_known => break lock,
                Ok(_) | Err(StoreError::Busy { .. }) if self.launch.spec.job.is_none() => {
                    created.job = self.session.unused_job_id()?;
                }
                Ok(_) => return Err(is_taken(&created.job)),
                Err(error) => {
                    let hint = "one process runs a job at a time";
                    return Err(Error::not_started(error).hint(hint));
                }
            }
        };
        no_outputs(&self.session.home, &created.job).map_err(|error| {
            let hint = "it has no journal any more: remove them, or choose another id";
            Error::not_started(error).hint(hint)
        })?;
        if let Some(dir) = &self.launch.spec.output_directory {
            let nodes = created.targets.iter().map(|id| &created.hosts[id.index()].key);
            place_outputs(&self.session.home, &created.job, dir, nodes).map_err(|error| {
                let hint = match &error {
                    StoreError::OutputsTaken { .. } => "name a directory without them",
                    _ => "name a directory that you can write to",
                };
                Error::not_started(format!("--output-directory: {error}")).hint(hint)
            })?;
        }
        let granted = self.session.components.pin(&created)?;
        let at = self.session.clock.now();
        let stamp = |record| Stamped { at, record };
        let mut records = vec![stamp(Record::Created(Box::new(created.clone())))];
        let granted = granted.into_iter().map(|granted| Record::Granted(Box::new(granted)));
        records.extend(granted.map(stamp));
        records.extend(warnings.into_iter().map(|text| stamp(Record::Warning { text })));
        self.session.append(&created.job, &records).await.map_err(|error| match error {
            StoreError::Exists(job) => is_taken(&job),
            other => other.into(),
        })?;
        let view = JobView::fold(&records)?;
        for record in &records {
            self.session.caller.recorded(&view, record);
        }
        Ok(Begun { view, strategy, variables, lock, victims })
    }

    fn run(&self, stop_after: Option<u32>) -> Run<'_> {
        Run {
            session: self.session,
            logins: self.way.logins.clone(),
            transport: self.way.transport.clone(),
            command: self.launch.command.clone(),
            take_up: TakeUp { stop_after, ..TakeUp::default() },
            cluster: self.way.cluster.clone(),
            terms: self.launch.lease_terms(),
            uploads: self.launch.uploads.clone(),
        }
    }
}

/// Whether two looks are at one cluster: nodes come and go, all at once they don't.
fn same(before: &Topology, now: &Topology) -> bool {
    let ids = |topology: &Topology| -> BTreeSet<HostId> {
        topology.nodes.iter().filter_map(|node| node.host_id.clone()).collect()
    };
    before.cluster == now.cluster && !ids(before).is_disjoint(&ids(now))
}
