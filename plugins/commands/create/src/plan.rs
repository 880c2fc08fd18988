//! The manifest and the stages.
use crate::{logins::DEFAULT_ROLE, system_keyspaces};
use quorate_bootstrap::{join_order, new_cluster, new_dc, prepare};
use quorate_membership::{
    machines::{self, Placement},
    nodes::select,
};
use quorate_sdk::{
    Args, Argument, ArgumentKind, ArgumentRole, ChangeKind, ClusterChange, CommandHelp, Failure,
    HelpGroup, Impact, Manifest, NodeFacts, Permission, PlanContext, PlanDocument, RingChange,
    Stage, argument,
};

const WHILE_CLOSED: &str = "the nodes that run serve no client on the network. Do not open them by \
                            hand, since the default password may work: continue the job";
const WHILE_OPENING: &str =
    "the cluster exists, but some nodes may serve no clients: continue the job";

/// Returns the manifest of `create`.
pub fn manifest() -> Manifest {
    use ArgumentKind::{Flag, Integer, Text};
    let name = argument("name", Text, "Name under which the cluster is saved, for --cluster")
        .with_role(ArgumentRole::SavedName);
    let admin =
        argument("admin", Text, "Name of the superuser role").with_role(ArgumentRole::Admin);
    let password = "Its password: file:PATH, env:NAME or exec:COMMAND (default: a new file)";
    let no_auth = argument("no-auth", Flag, "Let clients connect without a login")
        .with_role(ArgumentRole::NoAuth);
    let mut arguments = vec![
        Argument { required: true, ..name },
        argument("cluster-name", Text, "Cassandra's cluster_name (default: --name)")
            .with_role(ArgumentRole::ClusterName),
        argument("cassandra-version", Text, "Version to install or expect, such as 5.0.4")
            .with_value_name("VERSION")
            .with_role(ArgumentRole::Identifier),
        Argument { default: Some("admin".into()), ..admin },
        Argument {
            secret: true,
            ..argument("admin-password-from", Text, password).with_role(ArgumentRole::AdminPassword)
        },
        Argument { conflicts: vec!["admin-password-from".into()], ..no_auth },
        argument(
            "seeds-per-dc",
            Integer,
            "Seeds in a data center (default: one per rack, up to 3)",
        ),
    ];
    arguments.extend(new_dc::arguments());
    arguments.push(machines::new_machines_flag());
    arguments.extend(prepare::arguments());
    let lighter_stages = [
        machines::CREATE,
        "check",
        "install",
        "configure",
        "first",
        "secure",
        "replication",
        "repair",
        "seeds",
        "lock",
        "restart",
        "open",
        "verify",
    ];
    let summary = "Create a cluster on new hosts";
    Manifest {
        arguments,
        dc_parallel: true,
        cluster_change: Some(ClusterChange::Create),
        lighter_stages: lighter_stages.map(Into::into).into(),
        programs: vec!["service".into(), "systemctl".into()],
        permissions: vec![Permission::ChangeRing, Permission::DefaultLogin],
        help: help(),
        roles: Some(Vec::new()),
        ..quorate_sdk::manifest("create", env!("CARGO_PKG_VERSION"), summary, Impact::Load)
    }
}

fn help() -> CommandHelp {
    let examples = ["--name prod --new-hosts hosts.txt --sudo", "--file prod.toml --dry-run"];
    CommandHelp {
        hints: vec![machines::quoting_hint()],
        ..CommandHelp::new(HelpGroup::Clusters, 10, &examples)
    }
}

/// Plans the way from unused hosts to a cluster that serves clients.
///
/// # Errors
/// The arguments are invalid.
pub fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    let args = Args::new(context.arguments.clone());
    check_arguments(&args)?;
    if let Some(request) = machines::first_pass(context, Placement::NewCluster)? {
        return Ok(request);
    }
    let hosts = join_order(&context.nodes, &context.new_hosts);
    let all = select(hosts.iter().copied());
    let mut stages = Vec::from_iter(machines::create_stage(&args, &all)?);
    stages.extend(new_cluster::stages(&args, &all)?);
    let has_logins = !args.flag("no-auth")?;
    stages.extend(ring_stages(&hosts).into_iter().filter(|stage| match stage.name.as_str() {
        "secure" | "lock" => has_logins,
        "join" | "repair" | "seeds" | "open" => hosts.len() != 1,
        _ => true,
    }));
    Ok(PlanDocument { stages })
}

/// Plans the stages from the first start on. Most have no impact, because there are no clients.
fn ring_stages(hosts: &[&NodeFacts]) -> [Stage; 10] {
    let (first, others) = hosts.split_at(hosts.len().min(1));
    let closed = |name, summary, nodes: &[&NodeFacts]| Stage {
        select: select(nodes.iter().copied()),
        if_stopped: Some(WHILE_CLOSED.into()),
        without_clients: true,
        ..Stage::at_once(name, summary)
    };
    let opening = |name, summary, nodes: &[&NodeFacts]| Stage {
        if_stopped: Some(WHILE_OPENING.into()),
        // Each run logs in, which costs a node about 0.1 CPU seconds.
        max_concurrency: Some(16),
        ..closed(name, summary, nodes)
    };
    [
        Stage {
            cluster_change: Some(ClusterChange::Create),
            ..closed("first", "Start the first node, with CQL on loopback only", first)
        },
        closed("secure", "Create the admin role, and lock the role cassandra", first),
        Stage {
            impact: None,
            strategy: None,
            change: Some(RingChange {
                whole_data_center: true,
                ..RingChange::new(ChangeKind::Join)
            }),
            ..closed("join", "Start the other nodes, closed to clients", others)
        },
        Stage {
            refresh: !others.is_empty(),
            ..closed("replication", "Replicate the system keyspaces in each data center", first)
        },
        Stage {
            select: system_keyspaces::repair_coordinators(hosts),
            strategy: Some("one".into()),
            ..closed("repair", "Copy the roles to their new replicas", &[])
        },
        closed("seeds", "Give each rack a seed", hosts),
        closed("lock", "Check on all replicas that the role cassandra is locked", first),
        opening("restart", "Restart the first node, open to clients", first),
        opening("open", "Open the other nodes to clients", others),
        Stage {
            impact: None,
            keeps_serving: true,
            without_clients: false,
            refresh: true,
            ..opening("verify", "Check each node's health and logins", hosts)
        },
    ]
}

fn check_arguments(args: &Args) -> Result<(), Failure> {
    new_cluster::check_name(args, "admin")?;
    if args.text("admin")? == Some(DEFAULT_ROLE) {
        return Err(Failure::usage("--admin needs another name: the role cassandra gets locked")
            .for_argument("admin"));
    }
    seeds_per_dc(args)?;
    new_cluster::check_arguments(args)
}

pub(crate) fn seeds_per_dc(args: &Args) -> Result<Option<usize>, Failure> {
    match args.integer("seeds-per-dc")? {
        Some(..1) => {
            Err(Failure::usage("--seeds-per-dc must be at least 1").for_argument("seeds-per-dc"))
        }
        count => Ok(count.map(|count| usize::try_from(count).unwrap_or(usize::MAX))),
    }
}
