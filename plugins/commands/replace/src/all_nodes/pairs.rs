//! Decides which host replaces which node.
//!
//! The plan and every run compute the same pairs: a job's topology keeps its order, keeps the nodes
//! that have left, and adds others at its end. Addresses play no part, since clouds reuse them.
use quorate_membership::nodes::{contains, racks_in_turn, resolve_all};
use quorate_sdk::{Args, Failure, NodeFacts};

#[derive(Clone, Copy)]
pub(super) struct Pair<'a> {
    pub(super) old: &'a NodeFacts,
    pub(super) new: &'a NodeFacts,
}

pub(super) fn share_rack(left: &NodeFacts, right: &NodeFacts) -> bool {
    left.data_center == right.data_center && left.rack == right.rack
}

/// Returns the nodes to replace, with racks in turn. Returns none if the ring has not been read.
pub(super) fn old_nodes<'a>(
    nodes: &'a [NodeFacts],
    new_hosts: &[String],
    args: &Args,
) -> Result<Vec<&'a NodeFacts>, Failure> {
    if nodes.is_empty() {
        return Ok(Vec::new());
    }
    let mut old = Vec::from_iter(nodes.iter().filter(|node| !new_hosts.contains(&node.key)));
    narrow(&mut old, args, "only-dc", |node| &node.data_center)?;
    narrow(&mut old, args, "only-rack", |node| &node.rack)?;
    let kept = resolve_all(nodes, "except", &args.texts("except")?)?;
    old.retain(|node| !contains(&kept, node));
    if old.is_empty() {
        return Err(Failure::usage("--except leaves no node to replace").for_argument("except"));
    }
    Ok(racks_in_turn(old))
}

fn narrow(
    nodes: &mut Vec<&NodeFacts>,
    args: &Args,
    flag: &str,
    name_of: fn(&NodeFacts) -> &str,
) -> Result<(), Failure> {
    let Some(wanted) = args.text(flag)? else { return Ok(()) };
    let mut names = Vec::new();
    for name in nodes.iter().map(|node| name_of(node)) {
        names.extend((!names.contains(&name)).then_some(name));
    }
    if !names.contains(&wanted) {
        let shown = flag.trim_start_matches("only-");
        let message = format!("--{shown} {wanted:?} matches no node; choose {}", names.join(", "));
        return Err(Failure::usage(message).for_argument(flag));
    }
    nodes.retain(|node| name_of(node) == wanted);
    Ok(())
}

pub(super) fn new_nodes<'a>(nodes: &'a [NodeFacts], new_hosts: &[String]) -> Vec<&'a NodeFacts> {
    nodes.iter().filter(|node| new_hosts.contains(&node.key)).collect()
}

/// Gives each old node the next host of its rack, if one is left.
pub(super) fn pair<'a>(old: &[&'a NodeFacts], mut new: Vec<&'a NodeFacts>) -> Vec<Pair<'a>> {
    let take_host = |&old: &&'a NodeFacts| {
        let index = new.iter().position(|host| share_rack(host, old))?;
        Some(Pair { old, new: new.remove(index) })
    };
    old.iter().filter_map(take_host).collect()
}

/// Returns the first node of each rack.
pub(super) fn one_per_rack<'a>(nodes: &[&'a NodeFacts]) -> Vec<&'a NodeFacts> {
    let mut first: Vec<&NodeFacts> = Vec::new();
    for node in nodes {
        if !first.iter().any(|other| share_rack(other, node)) {
            first.push(node);
        }
    }
    first
}

/// Refuses unless each rack has as many new hosts as nodes to replace.
pub(super) fn require_match(old: &[&NodeFacts], new: &[&NodeFacts]) -> Result<(), Failure> {
    if let Some(host) = new.iter().find(|it| it.data_center.is_empty() || it.rack.is_empty()) {
        let key = if host.data_center.is_empty() { "dc" } else { "rack" };
        return Err(Failure::usage(format!("the new host {} needs {key}=NAME", host.address)));
    }
    let mismatch = |node: &NodeFacts| {
        let [needed, listed] =
            [old, new].map(|side| side.iter().filter(|it| share_rack(it, node)).count());
        let NodeFacts { data_center, rack, .. } = node;
        (needed != listed).then(|| format!("{data_center}/{rack} needs {needed} and has {listed}"))
    };
    let racks = one_per_rack(&[old, new].concat());
    match Vec::from_iter(racks.into_iter().filter_map(mismatch)).join(", ").as_str() {
        "" => Ok(()),
        racks => Err(Failure::usage(format!(
            "--all needs one new host for each node, in the same rack: {racks}. To replace only a \
             part, use --dc, --rack or --except"
        ))
        .for_argument("all")),
    }
}
