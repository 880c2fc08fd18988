//! The arguments and stages that remove a data center, after the checks.
use super::clients::ClientOptions;
use crate::planning::{change, check_exists, each, guarded, once, repair};
use quorate_lifecycle::{Paths, check_keyspace};
use quorate_membership::{machines, nodes};
use quorate_sdk::{
    Args, Argument, ArgumentKind, ArgumentRole, Arguments, ChangeKind, Failure, NodeFacts,
    PlanContext, Select, Stage, argument,
};
use quorate_service::Service;

/// All stages except `leave`.
pub(crate) const LIGHTER: [&str; 9] = [
    machines::FIND,
    "clients",
    "close",
    "final-repair",
    "remove-seeds",
    "drop-replicas",
    "system-auth",
    "stop",
    machines::DELETE,
];

pub(crate) fn arguments() -> Vec<Argument> {
    let from = argument("from", ArgumentKind::Text, "Data center that leaves the cluster")
        .shown_as("dc")
        .with_value_name("DC")
        .with_role(ArgumentRole::Identifier);
    let fewer = "Let this keyspace keep fewer replicas than the leaving data center has";
    let fewer = argument("accept-fewer-replicas", ArgumentKind::Text, fewer)
        .with_value_name("KEYSPACE")
        .with_role(ArgumentRole::Identifier)
        .with_role(ArgumentRole::AcceptFewerReplicas);
    let mut all = vec![Argument { required: true, ..from }];
    all.extend(ClientOptions::describe());
    all.extend([
        Argument { repeated: true, ..fewer },
        quorate_departure::wipe_flag(),
        machines::delete_machines_flag(),
        Service::argument(),
        Paths::argument(),
    ]);
    all
}

pub(crate) fn leaving_center(args: &Args) -> Result<&str, Failure> {
    args.text("from")?.ok_or_else(|| Failure::usage("--dc is missing").for_argument("from"))
}

/// The data center that a job removes.
pub(crate) struct Removal<'a> {
    context: &'a PlanContext,
    args: &'a Args,
    pub(crate) center: &'a str,
    pub(crate) leavers: Vec<&'a NodeFacts>,
    pub(crate) staying: Select,
}

impl<'a> Removal<'a> {
    pub(crate) fn new(context: &'a PlanContext, args: &'a Args) -> Result<Self, Failure> {
        quorate_departure::check_arguments(args)?;
        ClientOptions::checked(args)?;
        args.texts("accept-fewer-replicas")?.iter().try_for_each(|name| check_keyspace(name))?;
        let center = leaving_center(args)?;
        let (leavers, staying): (Vec<_>, Vec<_>) =
            context.nodes.iter().partition(|node| node.data_center == center);
        if !context.nodes.is_empty() {
            check_exists("from", center, &Vec::from_iter(&context.nodes))?;
            if staying.is_empty() {
                return Err(Failure::usage(format!(
                    "{center} is the only data center: see `quorate move-dc` and `quorate delete`"
                )));
            }
        }
        Ok(Self { context, args, center, leavers, staying: nodes::select(staying) })
    }

    pub(crate) fn untouched(&self) -> String {
        format!("The removal has not changed {} yet.", self.center)
    }

    pub(crate) fn clients_stage(&self) -> Stage {
        let summary = format!("Check twice that no client uses {}", self.center);
        each("clients", &summary, &nodes::select(self.leavers.iter().copied()), &self.untouched())
    }

    pub(crate) fn later_stages(&self) -> Result<Vec<Stage>, Failure> {
        let Self { context, args, center, leavers, staying } = self;
        let leaving = nodes::select(leavers.iter().copied());
        let closed = format!(
            "{center} still has its replicas, but its CQL ports may be closed. To undo, set \
             `start_native_transport: true` and run `nodetool enablebinary` on its nodes, then \
             `quorate seeds`."
        );
        let dropped = format!(
            "{center} misses the writes of each keyspace that was altered: do not open it. If this \
             job cannot continue, run `quorate remove-dc --dc {center}` again."
        );
        let still_running = "Nodes that have left may still run: stop and disable their service.";
        let left = format!("{center} has left, but system_auth may still list it. {still_running}");
        let half_left = format!("{dropped} {still_running}");
        let drop_summary = format!("Take {center} out of the keyspaces");
        let deletion = match args.flag("delete-machines")? {
            true => ", and their machines are deleted",
            false => "",
        };
        let mut stages = vec![
            each("close", &format!("Close the CQL ports of {center}"), &leaving, &closed),
            repair("final-repair", &format!("Repair the keyspaces of {center}"), context, &closed),
        ];
        if !args.flag("keep-seeds")? {
            let summary = format!("Take {center} out of the seed lists");
            stages.push(each("remove-seeds", &summary, staying, &closed));
        }
        stages.extend([
            Stage {
                no_way_back: Some(format!(
                    "{center} gets no more writes, so its data becomes outdated. Then its nodes \
                     leave the ring{deletion}"
                )),
                ..once("drop-replicas", &drop_summary, staying, &dropped)
            },
            Stage {
                change: Some(change(ChangeKind::Leave, context)?),
                ..guarded("leave", "Decommission each node", &leaving, &half_left)
            },
            once("system-auth", &format!("Take {center} out of system_auth"), staying, &left),
            Stage {
                if_stopped: Some(format!("{center} is removed. {still_running}")),
                ..quorate_departure::stop_stage(args, leavers)?
            },
        ]);
        stages.extend(machines::delete_stage(args, leavers)?);
        Ok(stages)
    }
}
