//! The arguments that describe a new data center.
use crate::{factors::sizes, planning, replication::AUTH};
use quorate_bootstrap::{new_dc, prepare};
use quorate_lifecycle::{Line, Release, check_keyspace};
use quorate_membership::machines;
use quorate_sdk::{
    Args, Argument, ArgumentKind, ArgumentRole, Failure, NodeFacts, PlanContext, argument,
};

pub(crate) fn arguments() -> Vec<Argument> {
    let local = "Confirm that all clients name their data center and use LOCAL_ levels";
    let factor = "Replicas in the new data center, 0 for none (default: as in the source)";
    let mut all = vec![
        argument("clients-are-local", ArgumentKind::Flag, local),
        Argument {
            repeated: true,
            ..argument("replication", ArgumentKind::Text, factor)
                .with_value_name("KEYSPACE=N")
                .with_role(ArgumentRole::ReplicationFactor)
        },
    ];
    all.extend(new_dc::arguments());
    all.push(machines::new_machines_flag());
    all.extend(prepare::brief_arguments());
    all
}

/// The data center that a job adds. Both names are empty before the ring is read.
#[derive(Default)]
pub(crate) struct Addition {
    pub(crate) center: String,
    pub(crate) source: String,
    /// The keyspaces and factors of `--replication`.
    pub(crate) chosen: Vec<(String, usize)>,
}

impl Addition {
    /// Like [`Self::read`], with the checks that hold only before the job.
    pub(crate) fn for_plan(context: &PlanContext, args: &Args) -> Result<Self, Failure> {
        let finish = args.text("finish")?;
        if finish.is_none() && !prepare::lists_hosts(args)? && !machines::are_requested(args)? {
            let message = "name the new nodes with --new-hosts, --new-host or --new-machines";
            return Err(Failure::usage(message));
        }
        if !args.flag("clients-are-local")? {
            return Err(Failure::usage(
                "reads at ONE or QUORUM can reach the new data center while it is empty. Check \
                 that all clients name their data center and use LOCAL_ONE, LOCAL_QUORUM and \
                 LOCAL_SERIAL, then add --clients-are-local",
            ));
        }
        if context.nodes.is_empty() {
            return chosen_factors(args).map(|_| Self::default());
        }
        // `nodetool rebuild` of 3.0 takes no keyspace, and would fail with empty replicas in use.
        if context.nodes.iter().any(|it| Release::of(it).is_ok_and(|it| it.line() < Line(3, 11))) {
            let message = "adding a data center needs Cassandra 3.11 or newer: upgrade first";
            return Err(Failure::new("refused", message));
        }
        let mut old = planning::old_nodes(&context.nodes, &context.new_hosts);
        let center = new_center(args, &context.nodes, &context.new_hosts)?;
        if finish.is_some() {
            planning::check_exists("finish", &center, &old)?;
        } else if old.iter().any(|node| node.data_center == center) {
            return Err(Failure::usage(format!(
                "the data center {center} exists: give the new hosts another dc=NAME, or use \
                 `quorate grow`"
            )));
        }
        old.retain(|node| node.data_center != center);
        let addition = Self::read(args, &context.nodes, &context.new_hosts)?;
        planning::check_exists("from", &addition.source, &old)?;
        if addition.source.contains(char::is_whitespace) {
            let message = "nodetool cannot rebuild from a data center with a space in its name";
            return Err(Failure::new("refused", message));
        }
        Ok(addition)
    }

    pub(crate) fn read(args: &Args, nodes: &[NodeFacts], new: &[String]) -> Result<Self, Failure> {
        let center = new_center(args, nodes, new)?;
        let others = Vec::from_iter(nodes.iter().filter(|node| node.data_center != center));
        let source = match (args.text("from")?, &Vec::from_iter(sizes(&others).into_keys())[..]) {
            (_, []) => return Err(Failure::usage(format!("{center} is the only data center"))),
            (Some(source), _) | (None, &[source]) => source.to_owned(),
            (None, all) => {
                let message = format!("--source-dc is missing; choose from: {}", all.join(", "));
                return Err(Failure::usage(message).for_argument("from"));
            }
        };
        Ok(Self { center, source, chosen: chosen_factors(args)? })
    }

    pub(crate) fn chosen_factor(&self, keyspace: &str) -> Option<usize> {
        self.chosen.iter().find(|it| it.0 == keyspace).map(|it| it.1)
    }
}

fn new_center(args: &Args, nodes: &[NodeFacts], new_hosts: &[String]) -> Result<String, Failure> {
    let new = Vec::from_iter(nodes.iter().filter(|node| new_hosts.contains(&node.key)));
    match (args.text("finish")?, &Vec::from_iter(sizes(&new).into_keys())[..]) {
        (Some(center), _) | (None, &[center]) => Ok(center.into()),
        (None, []) => Err(Failure::usage(
            "the new hosts are in the ring already: `quorate add-dc --finish DC` completes their \
             data center",
        )),
        (None, all) => Err(Failure::usage(format!(
            "the new hosts must be in one data center, but are in {}",
            all.join(" and ")
        ))),
    }
}

fn chosen_factors(args: &Args) -> Result<Vec<(String, usize)>, Failure> {
    let mut chosen: Vec<(String, usize)> = Vec::new();
    for text in args.texts("replication")? {
        let invalid = |why| {
            Failure::usage(format!("--replication {text}: {why}")).for_argument("replication")
        };
        let pair = text.split_once('=').and_then(|(name, n)| Some((name, n.parse().ok()?)));
        let (name, factor) = pair.ok_or_else(|| invalid("expected KEYSPACE=NUMBER"))?;
        check_keyspace(name)?;
        if chosen.iter().any(|it| it.0 == name) {
            return Err(invalid("the keyspace is named twice"));
        }
        if (name, factor) == (AUTH, 0) {
            return Err(invalid("logins need a replica in each data center"));
        }
        chosen.push((name.into(), factor));
    }
    Ok(chosen)
}
