//! What a job would do. Reads the ring and starts nothing.
use crate::{
    Caller, Error, Session,
    prepare::{Launch, Prepared, prepare},
};
use quorate_journal::Created;
use quorate_ports::{Cluster, LogLevel, NodeHost, NodeKey};
use quorate_ring::Dispute;
use quorate_runner::{groups, second_view, strategy_view};
use quorate_schedule::{Job, Policy, SecondView, Waves};
use quorate_spec::Spec;
use std::collections::BTreeSet;

/// Members of the ring that are named where nodes show them differently.
const SHOWN: usize = 5;

/// What the job of one cluster would do.
#[derive(Clone, Debug)]
pub struct Planned {
    /// The job, as its first record would hold it.
    pub created: Created,
    /// Its waves.
    pub waves: Waves,
    /// What a person should know before it begins.
    pub warnings: Vec<String>,
    /// What the strategy's component logged.
    pub strategy_lines: Vec<(LogLevel, String)>,
}

impl Session {
    /// What the jobs that a specification asks for would do: `each` gets one after the other.
    ///
    /// # Errors
    /// Those of [`Session::launch`] before anything is started.
    pub async fn plan(&self, spec: Spec, each: impl FnMut(Planned)) -> Result<(), Error> {
        self.anew().plan_once(spec, each).await
    }

    async fn plan_once(&self, spec: Spec, mut each: impl FnMut(Planned)) -> Result<(), Error> {
        let launch = Launch::new(self, spec).await?;
        launch.id_is_free(self)?;
        let way = launch.way(self)?;
        let all = prepare(&launch, self, &way).await?;
        for mut prepared in all {
            compare(&*way.cluster, &mut prepared).await?;
            each(planned(prepared, &self.caller).await?);
        }
        Ok(())
    }
}

/// Asks another node how it shows the ring. A job holds its nodes for as long as observers show
/// different rings, and nobody knows which of them is the true one: no order of one of them is
/// worth being shown.
async fn compare(cluster: &dyn Cluster, prepared: &mut Prepared) -> Result<(), Error> {
    let Prepared { created, seed, warnings, .. } = prepared;
    if !created.policy.observes() {
        return Ok(());
    }
    let seed = NodeHost { key: NodeKey(seed.clone()), host: seed.clone() };
    let second = second_view(cluster, &created.topology, &seed, &created.hosts).await;
    match &second {
        SecondView::Differs(disputes) if created.policy.guards() => Err(refused(disputes)),
        _ => {
            warnings.extend(second.findings());
            Ok(())
        }
    }
}

fn refused(disputes: &[Dispute]) -> Error {
    let what = "no plan can be drawn while nodes show different rings, and no job starts a node";
    let mut causes: Vec<String> = disputes.iter().take(SHOWN).map(Dispute::text).collect();
    if disputes.len() > SHOWN {
        causes.push(format!("and so it is with {} more", disputes.len() - SHOWN));
    }
    let cures: BTreeSet<String> = disputes.iter().map(Dispute::cure).take(SHOWN).collect();
    Error::not_started(what)
        .causes(causes)
        .hints(cures)
        .hint("--seed-host with another node reads the ring from there")
}

/// The plan of one cluster.
async fn planned(prepared: Prepared, caller: &Caller) -> Result<Planned, Error> {
    let Prepared { created, guard, mut warnings, strategy, .. } = prepared;
    let (topology, policy) = (&created.topology, &created.policy);
    let Some(strategy) = strategy else {
        let waves = Waves::plan(topology, &guard, policy, &created.targets);
        return Ok(Planned { created, waves, warnings, strategy_lines: Vec::new() });
    };
    let one_pass = Policy { stages: Vec::new(), ..policy.clone() };
    let mut job =
        Job::new(topology.clone(), &created.targets, one_pass).map_err(Error::not_started)?;
    let answer = strategy.propose(strategy_view(&created, &created.hosts, &mut job)).await;
    let proposal = answer.proposal.inspect_err(|_| {
        // There is no plan that they could come with.
        answer.lines.iter().for_each(|(_, text)| caller.tell(&format!("the strategy: {text}")));
    })?;
    let groups = groups(proposal);
    let (waves, proposed) = Waves::of_groups(topology, &guard, policy, &created.targets, groups);
    let dropped = proposed.dropped.iter().map(|what| format!("the strategy's answer: {what}"));
    warnings.extend(dropped);
    Ok(Planned { created, waves, warnings, strategy_lines: answer.lines })
}
