//! The hosts of a new data center. They join with computed tokens, and serve no client until
//! [`open`].
use crate::{
    Join, JoinKind,
    dc_settings::{DEFAULT_TOKENS, DcSettings, warn_of_uneven_racks},
    donor::{Donor, choose_donor},
    host_lookup::find_paths,
    installation::edit_yaml,
    join_order,
    new_host::NewHost,
    prepare,
    scripts::BootstrapHost,
    temporary_settings::remove_temporary_settings,
};
use quorate_confedit::Yaml;
use quorate_lifecycle::{Release, StartLimits};
use quorate_sdk::{
    Args, Argument, ArgumentKind, ArgumentRole, Failure, Node, NodeFacts, Outcome, PeerFiles,
    Select, Stage, argument,
};

/// Describes `--num-tokens` and `--set`.
pub fn arguments() -> [Argument; 2] {
    let count = argument("num-tokens", ArgumentKind::Integer, "Tokens of each new node");
    let set = argument("set", ArgumentKind::Text, "KEY=VALUE for the new nodes' cassandra.yaml")
        .with_value_name("KEY=VALUE")
        .with_role(ArgumentRole::Settings);
    [
        Argument { default: Some(DEFAULT_TOKENS.to_string()), ..count },
        Argument { repeated: true, ..set },
    ]
}

/// Checks the arguments, and plans `check`, `install` if a method is given, and `configure`.
pub fn stages(args: &Args, hosts: &Select) -> Result<Vec<Stage>, Failure> {
    DcSettings::read(args)?.forbid("partitioner", "all nodes of a cluster need the same")?;
    prepare::stages(args, hosts)
}

/// Runs one of the [`stages`], with the configuration of a node of `donor_dc`.
pub fn prepare<H: BootstrapHost + PeerFiles>(
    node: &Node<H>,
    args: &Args,
    nodes: &[NodeFacts],
    donor_dc: &str,
) -> Result<Outcome, Failure> {
    let hosts = join_order(nodes, &node.context().new_hosts);
    if node.context().stage == "check" {
        warn_of_uneven_racks(node, &hosts);
    }
    let donor = choose_donor(nodes.iter().filter(|it| it.data_center == donor_dc), node.facts())
        .map_err(|failure| failure.because(format!("cannot copy a configuration of {donor_dc}")))?;
    let (settings, release) = (DcSettings::read(args)?, Release::of(donor)?);
    let edit = |yaml: &mut Yaml| settings.apply(node, &hosts, &release, yaml);
    let mut host = NewHost::new(node, args, nodes, None, Donor::read(node, args, donor)?)?;
    host.dc_edit = Some(&edit);
    host.run_stage()
}

/// Bootstraps the run's node with its CQL port closed.
pub fn join(
    node: &Node<impl BootstrapHost>,
    args: &Args,
    nodes: &[NodeFacts],
) -> Result<Outcome, Failure> {
    let own = prepare::find_installation(node, args)?;
    let mut join = Join::open(node, args, nodes, JoinKind::NewDataCenter, own)?;
    join.run()?;
    Ok(Outcome::done(match join.moved_data().as_str() {
        "" => "joined, closed to clients".into(),
        moved => format!("joined, closed to clients; the data of the failed join is in {moved}"),
    }))
}

/// Lets the run's node serve clients, now and after a restart.
pub fn open(node: &Node<impl BootstrapHost>, args: &Args) -> Result<(), Failure> {
    let paths = find_paths(node, args)?;
    edit_yaml(node, &paths.yaml, &remove_temporary_settings)?;
    StartLimits::new(node, &paths).enable("enablebinary")
}
