//! The stages that add a data center, after the checks.
use super::options::Addition;
use crate::planning::{change, each, guarded, once, repair};
use quorate_bootstrap::{join_order, new_dc};
use quorate_membership::{flags, machines, nodes};
use quorate_sdk::{Args, ChangeKind, Failure, PlanContext, Stage, StreamKind, Streams};

/// All stages except `join`.
pub(crate) const LIGHTER: [&str; 13] = [
    machines::CREATE,
    "check",
    "install",
    "configure",
    "system-keyspaces",
    "replicate",
    "rebuild",
    "repair",
    "late-replicate",
    "late-repair",
    "verify",
    "open",
    "seeds",
];

pub(crate) fn plan(
    context: &PlanContext,
    args: &Args,
    Addition { center, source, .. }: &Addition,
) -> Result<Vec<Stage>, Failure> {
    let of = |name: &str| nodes::select(context.nodes.iter().filter(|it| it.data_center == name));
    let (new, old) = (of(center), of(source));
    let undo = format!("To undo, run `quorate remove-dc --dc {center}`.");
    let mut stages = Vec::new();
    if args.text("finish")?.is_none() {
        let hosts = nodes::select(join_order(&context.nodes, &context.new_hosts));
        stages.extend(machines::create_stage(args, &hosts)?);
        stages.extend(new_dc::stages(args, &hosts)?);
        stages.push(once(
            "system-keyspaces",
            "Give system keyspaces NetworkTopologyStrategy, if that moves no replica",
            &old,
            "The ring is unchanged, and no replica has moved. The new hosts are configured, and \
             join if their Cassandra starts.",
        ));
        let joined = format!(
            "The nodes that have joined {center} are empty and accept no clients. The other hosts \
             join if their Cassandra starts. {undo}"
        );
        stages.push(Stage {
            change: Some(change(ChangeKind::Join, context)?),
            ..guarded("join", "Start each new node, with its CQL port closed", &hosts, &joined)
        });
    }
    let partial = format!(
        "{center} may lack data, and accepts no clients: do not open it. Reads without a LOCAL_ \
         level can miss rows. If this job cannot continue, run `quorate add-dc --finish \
         {center}` with the same --source-dc and --replication. {undo}"
    );
    let opening = format!(
        "{center} was rebuilt and repaired. Nodes that this stage has not finished accept no \
         clients: they need `start_native_transport: true` and `nodetool enablebinary`."
    );
    stages.extend([
        once("replicate", &format!("Add {center} to the keyspaces of {source}"), &old, &partial),
        Stage {
            refresh: true,
            keeps_serving: true,
            needs_stable_ring: true,
            streams: Some(Streams::new(StreamKind::Rebuild, flags::stall_ms(args)?)),
            ..guarded("rebuild", &format!("Stream the data from {source}"), &new, &partial)
        },
        repair("repair", "Repair each range of these keyspaces once", context, &partial),
        once("late-replicate", "Add keyspaces that were created meanwhile", &old, &partial),
        repair("late-repair", "Repair keyspaces that have changed meanwhile", context, &partial),
        once("verify", "Check that every node has repaired every keyspace", &new, &partial),
        each("open", &format!("Open the CQL ports of {center}"), &new, &opening),
    ]);
    if !args.flag("keep-seeds")? {
        let done =
            format!("{center} is complete and open. `quorate seeds` updates the seed lists.");
        stages.push(each("seeds", "Give each rack a seed", &nodes::select(&context.nodes), &done));
    }
    Ok(stages)
}
