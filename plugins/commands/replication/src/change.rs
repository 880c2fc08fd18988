//! Divides a request into steps. Calls nothing, so the plan and each run get the same steps from
//! the same replication.
use crate::{options::Request, stage_names::FIRST_REPAIR};
use quorate_datacenter::replication::{AUTH, Replication};
use quorate_sdk::{Failure, NodeFacts};
use std::collections::BTreeSet;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    Repair,
    Cleanup,
    Alter,
    Verify,
}

/// One stage of the job, after its checks.
#[derive(Clone, Debug)]
pub(crate) struct Step {
    pub(crate) name: String,
    pub(crate) action: Action,
    /// The keyspace's replication once the step is done.
    pub(crate) replication: Replication,
}

/// The way from a keyspace's replication to the requested one.
#[derive(Debug)]
pub(crate) struct Change {
    pub(crate) start: Replication,
    pub(crate) end: Replication,
    /// The data center whose factor changes. `None` if the keyspace keeps `SimpleStrategy`.
    pub(crate) data_center: Option<String>,
    /// Each data center without a replica of `system_auth` gets one first.
    pub(crate) widens_auth: bool,
    pub(crate) steps: Vec<Step>,
}

impl Change {
    pub(crate) fn new(
        start: Replication,
        request: &Request,
        members: &[&NodeFacts],
    ) -> Result<Self, Failure> {
        let start = without_zeros(start);
        if !start.is_per_data_center() && start.simple_factor().is_none() {
            return Err(refused(&start, &format!("uses {}, which has no factor", start.class)));
        }
        start.check_changeable(members)?;
        let converted = convert(&start, members);
        let data_center = choose_data_center(&converted, request, members)?;
        let mut change = Self {
            widens_auth: converted.replicas(members) > start.replicas(members),
            end: start.clone(),
            start,
            data_center,
            steps: Vec::new(),
        };
        let nodes = members.iter().filter(|node| change.is_in_scope(node)).count();
        if request.factor > nodes {
            let place = change.data_center.as_deref().unwrap_or("the cluster");
            let why = format!(
                "cannot have {} replicas: the number of nodes in {place} is {nodes}",
                request.factor
            );
            return Err(refused(&change.start, &why).for_argument("factor"));
        }
        change.add_steps(converted, request, nodes);
        Ok(change)
    }

    fn add_steps(&mut self, converted: Replication, request: &Request, nodes: usize) {
        let (from, to) = (self.factor_of(&converted), request.factor);
        // An earlier job, or an ALTER by hand, may have left a replica without data.
        self.push(FIRST_REPAIR, Action::Repair);
        // A former replica has missed the deletes since, and the next repair would spread its rows.
        if request.cleans_up && (to > from || self.widens_auth) {
            self.push("cleanup-before", Action::Cleanup);
        }
        if converted != self.start {
            self.end = converted;
            self.push("convert", Action::Alter);
            if self.widens_auth {
                self.push("repair-converted", Action::Repair);
            }
        }
        let raises = (from + 1..=to).map(|factor| ("raise", factor));
        // Factors above the number of nodes all have the same replicas.
        let lowerings = (to..from.min(nodes + 1)).rev().map(|factor| ("lower", factor));
        for (verb, factor) in raises.chain(lowerings) {
            let key = self.data_center.as_deref().unwrap_or("replication_factor");
            self.end.options.insert(key.into(), factor.to_string());
            self.push(&format!("{verb}-{factor}"), Action::Alter);
            // After a lowering too: a recent write may have had one of its copies on the lost
            // replica.
            self.push(&format!("repair-{factor}"), Action::Repair);
        }
        if request.cleans_up && to <= from {
            self.push("cleanup", Action::Cleanup);
        }
        self.push("verify", Action::Verify);
    }

    fn push(&mut self, name: &str, action: Action) {
        self.steps.push(Step { name: name.into(), action, replication: self.end.clone() });
    }

    /// Returns the factor that the request is about.
    pub(crate) fn factor_of(&self, replication: &Replication) -> usize {
        let in_center = self.data_center.as_ref().map(|center| replication.factor(center));
        replication.simple_factor().or(in_center).unwrap_or(0)
    }

    /// Returns `true` if the request is about this node's data center.
    pub(crate) fn is_in_scope(&self, node: &NodeFacts) -> bool {
        self.data_center.as_ref().is_none_or(|center| *center == node.data_center)
    }

    /// Returns `true` if the node must finish a step with this action. One node is enough for the
    /// actions that need none in particular.
    pub(crate) fn needs(&self, action: Action, node: &NodeFacts) -> bool {
        match action {
            Action::Repair => true,
            Action::Cleanup => self.widens_auth || self.is_in_scope(node),
            Action::Alter | Action::Verify => false,
        }
    }

    /// Returns the number of replicas that the request adds to its data center.
    pub(crate) fn added_replicas(&self) -> usize {
        self.factor_of(&self.end).saturating_sub(self.factor_of(&self.start))
    }

    pub(crate) fn has(&self, action: Action) -> bool {
        self.steps.iter().any(|step| step.action == action)
    }
}

/// Drops the data centers with the factor 0, as Cassandra does in an `ALTER`.
pub(crate) fn without_zeros(mut replication: Replication) -> Replication {
    if replication.is_per_data_center() {
        replication.options.retain(|_, factor| factor != "0");
    }
    replication
}

/// Describes a replication: `dc1=3, dc2=2`, or `SimpleStrategy with factor 2`.
pub(crate) fn describe(replication: &Replication) -> String {
    if let Some(factor) = replication.simple_factor() {
        return format!("SimpleStrategy with factor {factor}");
    }
    let factors = replication.options.iter().map(|(center, factor)| format!("{center}={factor}"));
    match replication.options.is_empty() {
        true => "no replicas".into(),
        false => Vec::from_iter(factors).join(", "),
    }
}

fn data_centers<'a>(members: &[&'a NodeFacts]) -> BTreeSet<&'a str> {
    members.iter().map(|node| node.data_center.as_str()).collect()
}

/// Returns the replication from which the factor is changed. Every old replica is one of it.
fn convert(start: &Replication, members: &[&NodeFacts]) -> Replication {
    let (centers, simple_factor) = (data_centers(members), start.simple_factor());
    // Since 4.1, Cassandra wants all data centers in system_auth. The single replica of
    // SimpleStrategy is also the first of its data center.
    if start.keyspace == AUTH && simple_factor.is_none_or(|factor| factor == 1) {
        let widen = |all: Replication, center| all.with(center, start.factor(center).max(1));
        return centers.into_iter().fold(start.clone(), widen);
    }
    let racks = BTreeSet::from_iter(members.iter().map(|node| &node.rack)).len();
    match (simple_factor, Vec::from_iter(centers).as_slice()) {
        (Some(factor), [center]) if factor == 1 || racks == 1 || factor >= members.len() => {
            start.clone().with(center, factor)
        }
        _ => start.clone(),
    }
}

fn choose_data_center(
    keyspace: &Replication,
    request: &Request,
    members: &[&NodeFacts],
) -> Result<Option<String>, Failure> {
    let centers = Vec::from_iter(data_centers(members));
    let usage = |problem: &str| {
        Failure::usage(format!("{problem}; choose from: {}", centers.join(", "))).for_argument("dc")
    };
    let holders = Vec::from_iter(centers.iter().filter(|center| keyspace.factor(center) > 0));
    match request.data_center.as_deref() {
        Some(center) if !centers.contains(&center) => {
            Err(usage(&format!("there is no data center {center}")))
        }
        Some(_) if !keyspace.is_per_data_center() && centers.len() > 1 => {
            let why = "uses SimpleStrategy, which ignores data centers, and a conversion would \
                       move replicas. Leave out --dc to set its factor for the whole cluster";
            Err(refused(keyspace, why).for_argument("dc"))
        }
        _ if !keyspace.is_per_data_center() => Ok(None),
        Some(center) => Ok(Some(center.into())),
        None => match (centers.as_slice(), holders.as_slice()) {
            ([only], _) | (_, &[only]) => Ok(Some((*only).into())),
            _ => Err(usage("--dc is missing")),
        },
    }
}

fn refused(keyspace: &Replication, why: &str) -> Failure {
    Failure::new("refused", format!("keyspace {} {why}", keyspace.keyspace))
}
