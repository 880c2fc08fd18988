//! What each command promises with the exit code 0, checked in the simulator and the store.
use super::commands::verb;
use super::rows::{Clients, Expected, TABLE, live_nodes};
use quorate_sim::{Sim, SimEvent, SimReplication};
use std::{fs, path::Path};

/// A command line that may have become a job.
pub struct Job {
    pub id: Option<String>,
    pub line: String,
    pub text: String,
    /// The text has grown since the judge last looked at the rows.
    pub has_news: bool,
    /// The nodes whose maintenance the line may end, while its process runs.
    pub claimed_nodes: Vec<usize>,
    /// Those of them that were in maintenance when it began.
    pub ended_maintenance: Vec<usize>,
    /// The length of the simulator's history when it began.
    pub began: usize,
    /// The rows that stayed the same from its beginning to its end.
    pub steady_rows: Expected,
    pub first_rows: Expected,
    pub is_done: bool,
    /// A later job has done its work, and nobody has continued this one since.
    pub is_superseded: bool,
    /// Something outside the job has changed its data, or it has left a node out.
    pub is_disturbed: bool,
}

impl Job {
    pub fn new(line: &str, sim: &Sim, rows: &Expected) -> Self {
        Self {
            id: None,
            line: line.into(),
            text: String::new(),
            has_news: false,
            claimed_nodes: Vec::new(),
            ended_maintenance: Vec::new(),
            began: sim.history().len(),
            steady_rows: rows.clone(),
            first_rows: rows.clone(),
            is_done: false,
            is_superseded: false,
            is_disturbed: false,
        }
    }

    pub fn verb(&self) -> &str {
        verb(&self.line)
    }

    /// Returns `true` if the line replaces, removes or refills its node, even in a maintenance.
    pub fn takes_nodes_over(&self) -> bool {
        ["remove-node", "replace", "restore-node"].contains(&self.verb())
            || self.value_of("--mode") == Some("delete")
    }

    pub fn value_of(&self, flag: &str) -> Option<&str> {
        self.line.split(' ').skip_while(|word| *word != flag).nth(1)
    }

    /// Returns the nodes that the line names, or else all.
    pub fn targets(&self, sim: &Sim) -> Vec<usize> {
        let named = self.value_of("--node").or(self.value_of("start")).or(self.value_of("stop"));
        named.map_or(sim.ring(), |list| list.split(',').filter_map(|it| sim.index_of(it)).collect())
    }

    /// Returns the part of the promise that does not hold. Unless the job `is_alone`, another one
    /// may just have taken a node down, or be changing rows.
    pub fn broken_promise(
        &self,
        sim: &Sim,
        clients: &Clients,
        store: &Path,
        is_alone: bool,
    ) -> Option<String> {
        let unless = |holds: &dyn Fn(usize) -> bool, what: &str| {
            // A target may have left the ring meanwhile.
            let mut members = self.targets(sim).into_iter().filter(|it| sim.ring().contains(it));
            let node = members.find(|node| !holds(*node))?;
            Some(format!("{} {what}", sim.address(node)))
        };
        let serves = |node| sim.serves_clients(node) && sim.is_live(node);
        // An operator may stop a node for maintenance while the job is paused.
        let is_back =
            |node| !is_alone || serves(node) || sim.nodes_in_maintenance().contains(&node);
        let was_launched = |node| {
            sim.history()[self.began..].iter().any(|it| (it.1, it.2) == (node, SimEvent::Launched))
        };
        let down = || unless(&is_back, "does not serve");
        // A node that has the change already is left as it is.
        let is_untouched = |node| sim.history()[self.began..].iter().all(|it| it.1 != node);
        let left_down = || unless(&|node| is_back(node) || is_untouched(node), "does not serve");
        let new_host = self.value_of("--new-host").and_then(|host| sim.index_of(host));
        match self.verb() {
            "restart" | "reboot" => down().or(unless(&was_launched, "was not restarted")),
            "node-start" | "restore-node" | "scrub" => down(),
            "flatten" => left_down(),
            "node-stop" => unless(&|node| !serves(node) || was_launched(node), "still serves"),
            "configure" => {
                let (key, value) = self.value_of("--set")?.split_once('=')?;
                let has_it = |node| sim.disk(node).setting(key).as_deref() == Some(value);
                left_down().or(unless(&has_it, "runs without the setting"))
            }
            "upgrade" => {
                let version = self.value_of("--to")?.parse().ok()?;
                left_down().or(unless(&|node| sim.version(node) == version, "runs the old version"))
            }
            "snapshot" => {
                let tag = self.value_of("--tag")?;
                unless(&|node| sim.disk(node).snapshots().contains(tag), "lacks the snapshot")
            }
            "grow" | "replace" => {
                let node = new_host.or(self.targets(sim).first().copied())?;
                (!sim.ring().contains(&node))
                    .then(|| format!("{} has not joined", sim.address(node)))
            }
            "shrink" | "remove-node" => unless(&|node| !sim.ring().contains(&node), "is a member"),
            "replication" => {
                let factor = self.value_of("--factor")?.strip_prefix("shop=")?.parse().ok()?;
                let wanted = SimReplication::NetworkTopology(vec![("dc1".into(), factor)]);
                (sim.replication(TABLE.0) != wanted).then(|| "the factor is another".into())
            }
            "repair" if is_alone => {
                let (live, mut nodes) = (live_nodes(sim), self.targets(sim));
                nodes.retain(|node| live.contains(node));
                let [own, all] = [("ONE", nodes), ("ALL", live)]
                    .map(|(level, nodes)| clients.reads(sim, level, &nodes));
                let is_steady = |(key, row): &(&u32, _)| clients.expected.0.get(key) == Some(*row);
                let mut steady = self.first_rows.0.iter().filter(is_steady);
                let (key, _) = steady.find(|(key, _)| !own[key].is_subset(&all[key]))?;
                Some(format!("the replicas still differ in row {key}"))
            }
            "backup" => {
                let parts = saved_cells(store, self.id.as_ref()?);
                let copies =
                    |key| parts.iter().filter(|it| it.contains(&format!("\n{key}\t"))).count();
                let needed = if is_alone { 2 } else { 1 };
                let key = self.steady_rows.present().find(|key| copies(*key) < needed)?;
                Some(format!("the backup has {} copies of row {key}", copies(key)))
            }
            _ => None,
        }
    }
}

/// Returns the text of the table's SSTables in each node's part of a backup, by the store's layout.
fn saved_cells(store: &Path, job: &str) -> Vec<String> {
    let root = store.join("Test.20Cluster");
    let mut parts = Vec::new();
    for part in fs::read_dir(root.join("lists")).into_iter().flatten().flatten() {
        let mut cells = String::new();
        let list = fs::read_to_string(part.path().join(format!("backup-{job}.txt")));
        for line in list.unwrap_or_default().lines() {
            let [digest, _, path, suffix] = Vec::from_iter(line.split(' '))[..] else { continue };
            if path.starts_with("shop/orders-") && path.ends_with("-Data.db") {
                let data = root.join("data").join(part.file_name());
                let object = fs::read_to_string(data.join(format!("{digest}.{suffix}")));
                cells += &format!("\n{}", object.unwrap_or_default());
            }
        }
        parts.push(cells);
    }
    parts
}
