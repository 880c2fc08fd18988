//! The lease on a job's cluster: who is refused, and what is asked for.
use crate::{Error, Session, operator::operator};
use quorate_journal::{Created, JobView, NodeHost, Place};
use quorate_ports::{Cluster, Lease, Logins, Nonce, SharedPlace, Tenant, Victim};
use quorate_ring::Topology;
use quorate_runner::{Fences, Leased, holders, others};
use quorate_schedule::{Holder, Phase, Policy, lease_nodes};
use quorate_spec::LeaseWish;
use quorate_store::JobLock;
use quorate_views::date_time;
use std::sync::Arc;

/// What tells a job from others. A copy of it, which goes on where the first machine is dead, is
/// another one: that machine may come back.
pub(crate) fn nonce_of(view: &JobView) -> Nonce {
    // Jobs that were made before there were nonces have none.
    view.mark.or(view.created.nonce).unwrap_or(Nonce(0))
}

/// What a run of jobs says of leases.
#[derive(Clone, Debug, Default)]
pub(crate) struct LeaseTerms {
    /// Where they lie on nodes (`--lease-dir`).
    pub(crate) dir: Option<String>,
    pub(crate) wish: LeaseWish,
}

/// Whether a job may take nodes down or claims replicas: it needs the lease.
fn needs_one(created: &Created) -> bool {
    created.policy.needs_lease() && created.place == Place::Node
}

/// Where the jobs on a cluster see each other on nodes. `dir`: as `--lease-dir` names it.
pub(crate) fn shared_place(topology: &Topology, dir: Option<&str>) -> SharedPlace {
    SharedPlace { cluster: topology.cluster.to_string(), dir: dir.map(str::to_owned) }
}

/// The nodes that the lease lies on, as they are reached.
fn lease_hosts(topology: &Topology, hosts: &[NodeHost]) -> Vec<NodeHost> {
    lease_nodes(topology).iter().map(|id| hosts[id.index()].clone()).collect()
}

impl LeaseTerms {
    /// Refuses a job where another has the lease, before anything is touched. Gives the jobs that
    /// are passed over: the one that it is to be taken from, and those that nobody runs any more.
    ///
    /// # Errors
    /// Another job has it, and isn't the one that it may be taken from.
    pub(crate) async fn look(
        &self,
        session: &Session,
        logins: &Arc<dyn Logins>,
        (created, own): (&Created, Nonce),
        former: &[Nonce],
        topology: &Topology,
        hosts: &[NodeHost],
    ) -> Result<Vec<Victim>, Error> {
        if !needs_one(created) {
            return match &self.wish.steal {
                None => Ok(Vec::new()),
                // Such a job needed the lease in earlier releases, so command lines have the flag.
                Some(_) if created.policy.is_felt() && created.place == Place::Node => {
                    session
                        .caller
                        .tell("warning: --steal-lease is ignored: the job needs no lease");
                    Ok(Vec::new())
                }
                Some(_) => Err(Error::usage(
                    "--steal-lease: a job that leaves its nodes serving, or runs here, needs no lease",
                )),
            };
        }
        let nodes = lease_hosts(topology, hosts);
        let place = shared_place(topology, self.dir.as_deref());
        let mut robbed_before = Vec::new();
        let mut passed_over = |tenant: Tenant| {
            if former.contains(&tenant.nonce) {
                return Ok(Victim { nonce: tenant.nonce, run: tenant.run, is_gone: true });
            }
            let steals = self.wish.steal.as_ref() == Some(&tenant.holder.job.0);
            let left = left_behind(session, &tenant);
            let is_gone = left.is_some();
            match left.and_then(|view| cut_off(&view)) {
                Some(refusal) if !steals => Err(refusal),
                None if !steals && !is_gone => {
                    Err(refusal(topology, &tenant.holder, self.wish.steal.as_deref()))
                }
                _ => {
                    // Whom a dead job took it from may not have noticed yet.
                    robbed_before.extend(tenant.robbed.filter(|_| is_gone));
                    Ok(Victim { nonce: tenant.nonce, run: tenant.run, is_gone })
                }
            }
        };
        let (others, robbed) = others(logins.clone(), nodes, place, own).await;
        let mut victims: Vec<Victim> =
            others.into_iter().map(&mut passed_over).collect::<Result<_, _>>()?;
        // Nor may whom an earlier run of this job took it from.
        for victim in robbed_before.into_iter().chain(robbed) {
            if !victims.contains(&victim) {
                victims.push(victim);
            }
        }
        Ok(victims)
    }

    /// Returns `true` if another job's lease does not refuse this job: its window is closed.
    /// The job asks for the lease when the window opens, and waits for it then.
    pub(crate) fn can_wait(&self, session: &Session, policy: &Policy) -> bool {
        self.wish.steal.is_none() && !policy.windows.is_open(session.clock.wall())
    }

    /// Returns where a job sees actions of other jobs; `None` if it never logs in to a node.
    pub(crate) fn fences(
        &self,
        logins: &Arc<dyn Logins>,
        cluster: &dyn Cluster,
        view: &JobView,
    ) -> Option<Fences> {
        (view.created.place == Place::Node || !cluster.asks_from_here()).then(|| Fences {
            leases: logins.clone(),
            place: shared_place(&view.created.topology, self.dir.as_deref()),
            own: nonce_of(view),
        })
    }

    /// What a job asks for while it runs.
    pub(crate) fn of(
        &self,
        logins: &Arc<dyn Logins>,
        view: &JobView,
        victims: Vec<Victim>,
    ) -> Option<Leased> {
        let created = &view.created;
        needs_one(created).then(|| {
            let by = operator();
            let (owner, host) = by.split_once('@').unwrap_or((by.as_str(), ""));
            let holder = Holder {
                job: created.job.clone(),
                owner: owner.into(),
                host: host.into(),
                command: created.command.name.clone(),
                since: view.created_at / 1000,
            };
            // The runner knows which run it is.
            let tenant = Tenant { holder, nonce: nonce_of(view), run: 0, robbed: None };
            let place = shared_place(&created.topology, self.dir.as_deref());
            Leased {
                leases: logins.clone(),
                lease: Lease { place, tenant, victims, turn: 0 },
                accepts_missing: self.wish.accept_missing,
            }
        })
    }
}

/// A job that ran here last and that nobody runs any more. What it left may lie on nodes for a
/// while, and is in nobody's way.
fn left_behind(session: &Session, tenant: &Tenant) -> Option<JobView> {
    let Holder { job, host, .. } = &tenant.holder;
    let is_same = |view: &JobView| nonce_of(view) == tenant.nonce && !view.handed_over;
    // Long names are cut.
    let is_here = operator().split_once('@').is_some_and(|(_, here)| here.starts_with(&**host));
    let is_left = is_here && matches!(JobLock::is_held(&session.home, job), Ok(false));
    is_left.then(|| session.view(job).ok().filter(is_same)).flatten()
}

/// Refuses a job beside one that was cut off in the middle of its command: what that began may take
/// its node down at any time, and no round shows it before.
fn cut_off(view: &JobView) -> Option<Error> {
    let job = &view.created.job;
    let node = view.key(view.job.in_phase(Phase::Running).next()?);
    let what = format!("job {job} was cut off in the middle of its command, which may go on there");
    Some(
        Error::not_started(what)
            .at(node)
            .hint(format!("quorate continue {job} goes on with it"))
            .hint(format!("--steal-lease {job} begins all the same")),
    )
}

fn refusal(topology: &Topology, holder: &Holder, victim: Option<&str>) -> Error {
    let job = &holder.job;
    let of_another = match victim {
        Some(victim) => format!("--steal-lease {victim}: it isn't job {victim} that has it; "),
        None => String::new(),
    };
    let since = date_time(holder.since * 1000);
    Error::not_started(format!(
        "{of_another}{holder} has run on {} since {since} UTC, and one job at a time may take nodes down there",
        topology.cluster
    ))
    .hint("wait until it has ended")
    .hint(format!(
        "--steal-lease {job} begins at once: that job starts no further node then, and those that run there now go on to their end"
    ))
}

/// Who has the lease on a cluster, and where none could be had, for `doctor`.
pub(crate) async fn told(
    logins: &Arc<dyn Logins>,
    dir: Option<String>,
    topology: &Topology,
    hosts: &[NodeHost],
) -> Vec<String> {
    let place = shared_place(topology, dir.as_deref());
    let nodes = lease_hosts(topology, hosts);
    let (found, faults) = holders(logins.clone(), nodes, place).await;
    let held = found.into_iter().map(|Tenant { holder, .. }| {
        let since = date_time(holder.since * 1000);
        format!(
            "{holder} has the lease on the cluster since {since} UTC: no other job may take nodes down there"
        )
    });
    // Whom a look can't reach it names itself.
    let unfit = faults.into_iter().filter(|fault| fault.kind == quorate_ports::FaultKind::Node);
    held.chain(unfit.map(|fault| format!("no lease can lie on {fault}"))).collect()
}
