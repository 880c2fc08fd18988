//! Where the nodes of a continued job are by now; the journal has their addresses from before.
use crate::{Error, Session, host_map::HostMap, inventory::variables::LoginFlags, news::News};
use quorate_journal::{History, JobView, NodeHost, Record, follow};
use quorate_ports::Logins;
use quorate_ring::{NodeId, Topology};
use quorate_runner::{NotShown, ShownNow, prove, shown_now};
use quorate_schedule::{NodeRun, Phase};
use quorate_spec::{Reach, Targets};
use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
    sync::Arc,
};

/// A job that goes on, and what it needs to find its nodes.
pub(crate) struct Again<'a> {
    pub(crate) session: &'a Session,
    pub(crate) logins: &'a Arc<dyn Logins>,
    pub(crate) cluster: &'a Arc<dyn quorate_ports::Cluster>,
    pub(crate) host_map: Option<&'a Path>,
    /// Nodes that failed and are to run again.
    pub(crate) retried: &'a BTreeSet<NodeId>,
    /// Nodes that were left in the middle of their command. They don't wait for others.
    pub(crate) cut_off: &'a BTreeMap<NodeId, History>,
    /// The run of another process goes on, which knew where its nodes are.
    pub(crate) same_run: bool,
}

/// What is known of a job's nodes before it goes on.
pub(crate) struct Found {
    /// Those that are down now, where somebody tells that.
    pub(crate) down: Option<BTreeSet<NodeId>>,
    /// Whether nothing may begin: a person has to say first where a node is reached.
    pub(crate) waits: bool,
}

impl Again<'_> {
    /// Finds the nodes that aren't where they were, each by its host id; where they are is news.
    ///
    /// # Errors
    /// A node that the job would touch is elsewhere and can't be found: it is named, with the line
    /// that helps.
    pub(crate) async fn find(&self, view: &mut JobView, news: &mut News) -> Result<Found, Error> {
        let mut records = Vec::new();
        let mut hosts = view.roster.hosts.clone();
        let mut addresses = view.created.addresses.clone();
        let map = self.map()?;
        if let Some(map) = &map {
            map.apply(self.logins, view.job.topology(), &mut hosts).await?;
            addresses.extend(map.remembered());
            records.push(Record::Addresses(map.remembered()));
        }
        let mut before = (**view.job.topology()).clone();
        for (id, address) in &view.roster.places {
            before.nodes[id.index()].address = *address;
        }
        let shown = self.shown(&before, &hosts).await?;
        let addresses_now = shown.as_ref().map(|shown| &shown.addresses);
        let mut now = before.clone();
        for (id, address) in addresses_now.into_iter().flatten() {
            now.nodes[id.index()].address = *address;
        }
        follow(&mut hosts, &addresses, &before, &now);
        if let Some(map) = &map {
            map.apply(self.logins, &now, &mut hosts).await?;
            map.all_used()?;
        }
        let mut sought: BTreeSet<NodeId> = now.moved(&before).collect();
        sought.extend(&view.roster.unproved);
        sought.extend(before.ids().filter(|id| hosts[id.index()] != view.roster.hosts[id.index()]));
        let runs = self.would_run(view);
        match addresses_now {
            // One that has left may have left its address to another.
            Some(shown) => sought.extend(runs.iter().filter(|id| !shown.contains_key(id))),
            None if self.same_run => {}
            None => view.roster.unproved.extend(&runs),
        }
        let named: BTreeSet<NodeId> =
            before.ids().filter(|id| is_named(&now, &addresses, *id)).collect();
        let mut lost = BTreeMap::new();
        let up = shown.as_ref().map(|shown| shown.up.clone()).unwrap_or_default();
        let proved = prove(self.cluster, &now, &hosts, &sought, &named, &up).await;
        for (node, answer) in proved {
            match answer {
                Ok(host) => {
                    let address = now.node(node).address;
                    records.push(Record::Found { node, address, host });
                }
                Err(why) => drop(lost.insert(node, why)),
            }
        }
        news.learn(self.session.clock.now(), view, records)?;
        let waits = self.missing(view, &now, &hosts, &runs, shown.as_ref(), lost)?;
        let down = shown.map(|shown| now.ids().filter(|id| !shown.up.contains(id)).collect());
        Ok(Found { down, waits })
    }

    /// Where gossip shows the nodes now; nothing where nobody tells it.
    async fn shown(
        &self,
        before: &Topology,
        hosts: &[NodeHost],
    ) -> Result<Option<ShownNow>, Error> {
        match shown_now(self.cluster, before, hosts).await {
            Ok(shown) => Ok(Some(shown)),
            Err(NotShown::Nobody(why)) => {
                self.session.caller.tell(&format!(
                    "no node of the job tells where the nodes are by now, {why}; nothing runs on one of \
                     them before it has told its host id; where they have other addresses, or Cassandra is down \
                     there: --host-map FILE with lines `HOST_ID HOST`"
                ));
                Ok(None)
            }
            // A wrong password would be offered again and again, until the account is locked.
            Err(NotShown::Refused(error)) => {
                Err(Error::not_started(&error.message).hint(&error.hint))
            }
            Err(other @ NotShown::OtherCluster(_)) => {
                let lines = before.nodes.iter().filter_map(|node| node.host_id.as_ref());
                let lines: Vec<String> = lines.map(|id| format!("{id} HOST")).collect();
                Err(Error::not_started(format!("{other}, and no node of the job's cluster does"))
                    .hints(host_map_hints("say where its nodes are reached", lines)))
            }
        }
    }

    /// The nodes that the job would run, or has to look at before it is done.
    fn would_run(&self, view: &JobView) -> BTreeSet<NodeId> {
        let runs = |(id, run): &(&NodeId, &NodeRun)| match run.phase {
            Phase::Waiting | Phase::Running | Phase::Confirming => true,
            Phase::Failed => self.retried.contains(id),
            Phase::Done | Phase::Skipped => false,
        };
        view.job
            .nodes()
            .iter()
            .filter(runs)
            .map(|(id, _)| *id)
            .chain(view.job.still_to_come())
            .collect()
    }

    fn map(&self) -> Result<Option<HostMap>, Error> {
        let Some(path) = self.host_map else { return Ok(None) };
        let reach = Reach { host_map: Some(path.to_owned()), ..Reach::default() };
        let caller = &self.session.caller;
        HostMap::read(caller, &Targets::default(), &reach, LoginFlags::default()).map(Some)
    }

    /// Nodes that weren't found: one that would be run refuses the job, unless it is down, where it
    /// can't tell who it is, or gossip doesn't show it any more; whether it is the right one is
    /// then asked before anything runs there. While another is in the middle of its command, the
    /// job goes on with that, and nothing else may begin: gives whether it is so.
    fn missing(
        &self,
        view: &mut JobView,
        now: &Topology,
        hosts: &[NodeHost],
        runs: &BTreeSet<NodeId>,
        shown: Option<&ShownNow>,
        lost: BTreeMap<NodeId, String>,
    ) -> Result<bool, Error> {
        let observes = view.job.policy().observes();
        let left = |id: &NodeId| shown.is_some_and(|shown| !shown.addresses.contains_key(id));
        let up = |id: &NodeId| shown.is_some_and(|shown| shown.up.contains(id));
        let needed = |id: &NodeId| runs.contains(id) && (up(id) || !observes && !left(id));
        let (mut missing, mut lines) = (Vec::new(), Vec::new());
        for (id, why) in &lost {
            let (node, key) = (now.node(*id), view.key(*id));
            let place = match shown {
                _ if left(id) => "isn't shown by gossip any more,".into(),
                Some(_) => format!("is at {} now, as gossip shows it,", node.address),
                None => "must tell its host id before anything runs there,".to_owned(),
            };
            let text = format!("{key} {place} and wasn't found: {why}");
            if !needed(id) {
                self.session.caller.tell(&text);
                continue;
            }
            missing.push(text);
            lines.extend(node.host_id.as_ref().map(|host_id| format!("{host_id} HOST")));
        }
        let waits = !missing.is_empty();
        if waits {
            let hints = host_map_hints("say where it is reached", lines);
            let mut error = Error::not_started(missing.remove(0)).causes(missing).hints(hints);
            // One that is in the middle of its command, and was found, waits for no other.
            if self.cut_off.keys().all(|id| lost.contains_key(id)) {
                return Err(error);
            }
            error.what.insert_str(0, "no other node is started: ");
            self.session.caller.warn(&error);
        }
        for id in lost.into_keys() {
            // Where gossip shows it by now, it is looked for later.
            if let Some(address) = shown.and_then(|shown| shown.addresses.get(&id)) {
                view.roster.places.insert(id, *address);
            }
            view.roster.hosts[id.index()].host.clone_from(&hosts[id.index()].host);
            view.roster.unproved.insert(id);
        }
        Ok(waits)
    }
}

/// What was found of a job's nodes while another process still ran it: `before` has it, and the
/// journal that this `view` is of doesn't.
///
/// # Errors
/// It can't be true.
pub(crate) fn found_before(
    before: &JobView,
    found: &News,
    view: &mut JobView,
    news: &mut News,
) -> Result<(), Error> {
    // A map that was read since knows better where they are.
    if before.roster.topology == view.roster.topology {
        for it in found.0.iter().filter(|it| matches!(it.record, Record::Found { .. })) {
            news.learn(it.at, view, vec![it.record.clone()])?;
        }
    }
    view.roster.unproved.extend(&before.roster.unproved);
    Ok(())
}

/// What to do, and the lines that the host map needs.
fn host_map_hints(what: &str, lines: Vec<String>) -> impl Iterator<Item = String> {
    [format!("{what}: --host-map FILE with the line")].into_iter().chain(lines)
}

/// Whether a person said of this very node how it is reached.
fn is_named(topology: &Topology, addresses: &BTreeMap<String, String>, id: NodeId) -> bool {
    topology.node(id).host_id.as_ref().is_some_and(|host| addresses.contains_key(host.as_str()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_fixtures::{Cluster, created, view_of};
    use quorate_schedule::Policy;

    #[test]
    fn who_takes_a_running_job_over_keeps_what_it_found_before() {
        let topology = Cluster::new("dc1 r1 3").keyspace("shop", "dc1=3").topology();
        let mut view = view_of(created(topology, Policy::default()), 0);
        let (mut before, mut found, mut news) = (view.clone(), News::default(), News::default());
        let (node, address) = (NodeId(1), view.roster.address(NodeId(2)));
        let record = Record::Found { node, address, host: "moved".into() };
        found.learn(5, &mut before, vec![record]).unwrap();
        before.roster.unproved.insert(NodeId(2));
        found_before(&before, &found, &mut view, &mut news).unwrap();
        assert_eq!(view.roster, before.roster);
        assert_eq!(news.0, found.0);
    }
}
