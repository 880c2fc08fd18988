//! Compares a provider's machines with a ring.
use crate::EngineError;
use quorate_ports::{ProvidedMachine, Provider};
use quorate_ring::{Address, DataCenter, Node, Topology};
use quorate_views::counted;
use std::{
    collections::BTreeSet,
    net::{IpAddr, Ipv4Addr},
};

/// The number of machines that a note of `doctor` names.
const MAX_NAMED_MACHINES: usize = 10;

/// Returns `true` if the ring lists a node at this address, whether it is up or down.
pub(super) fn is_in_ring(topology: &Topology, address: Address) -> bool {
    topology.ids().any(|id| topology.node(id).address == address)
}

/// Returns the note of `doctor` on machines that are not in the ring; `None` if all are.
pub(crate) async fn unused_machines_note(
    provider: &dyn Provider,
    topology: &Topology,
) -> Option<String> {
    let mut unused = match provider.list().await {
        Ok(machines) => machines,
        Err(error) => return Some(error.message),
    };
    unused.retain(|it| !it.addresses().any(|address| is_in_ring(topology, address)));
    let describe = |it: &ProvidedMachine| format!("{} ({})", it.name, it.id);
    let names: Vec<String> = unused.iter().take(MAX_NAMED_MACHINES).map(describe).collect();
    (!names.is_empty()).then(|| {
        format!(
            "the provider has {} with no node in the ring: {}; `quorate machines list` shows all",
            counted(unused.len(), "machine"),
            names.join(", ")
        )
    })
}

/// Refuses a job that would not find the nodes' machines, or whose new machines would gossip in
/// another network than the nodes.
pub(super) fn check_machines_fit_ring(
    listed: &[ProvidedMachine],
    ring: &Topology,
) -> Result<(), EngineError> {
    let machine_of = |node: &Node| ProvidedMachine::all_at(listed, node.address).next();
    let members = ring.ids().map(|id| ring.node(id));
    let owned = Vec::from_iter(members.filter_map(|node| Some((node, machine_of(node)?))));
    if owned.is_empty() {
        check_only_leftovers(listed, ring)?;
    }
    let new = ring.nodes.iter().filter(|node| node.address.is_placeholder());
    let centers: BTreeSet<&DataCenter> = new.map(|node| &node.data_center).collect();
    for center in centers {
        let mut models = owned.clone();
        if owned.iter().any(|(node, _)| node.data_center == *center) {
            models.retain(|(node, _)| node.data_center == *center);
        }
        if models.iter().all(|(node, machine)| machine.address != Some(node.address))
            && let Some((node, machine)) = models.first()
        {
            return Err(wrong_choice_error(machine, node.address));
        }
    }
    Ok(())
}

/// Refuses machines that match no node, but may be the nodes' own under other addresses. A cluster
/// that was built by hand has no tagged node, and may have a few machines left from earlier jobs.
fn check_only_leftovers(listed: &[ProvidedMachine], ring: &Topology) -> Result<(), EngineError> {
    // A stopped machine may have lost the address of its node.
    let running = listed.iter().filter(|it| it.is_running && it.addresses().next().is_some());
    let running = Vec::from_iter(running);
    let members = Vec::from_iter(ring.ids().map(|id| ring.node(id)));
    let are_few = running.len() < members.iter().filter(|node| node.status.is_up_normal()).count();
    let fits_ring = |own: Address| members.iter().any(|node| is_same_kind(own, node.address));
    let suspect = running.iter().find(|it| !(are_few && it.address.is_some_and(fits_ring)));
    match suspect.zip(members.first()) {
        Some((machine, node)) => Err(no_match_error(machine, node.address)),
        None => Ok(()),
    }
}

/// Returns `true` if both addresses are private, public or IPv6.
fn is_same_kind(one: Address, other: Address) -> bool {
    match (one.0, other.0) {
        (IpAddr::V4(one), IpAddr::V4(other)) => one.is_private() == other.is_private(),
        (one, other) => one.is_ipv6() == other.is_ipv6(),
    }
}

fn no_match_error(machine: &ProvidedMachine, node: Address) -> EngineError {
    let addresses = Vec::from_iter(machine.addresses().map(|own| own.to_string())).join(", ");
    EngineError::not_started("no machine with the cluster's tag has the address of a node")
        .causes([format!("for example, {} has {addresses}, and a node has {node}", machine.name)])
        .hint("check --provider-tag, and give that tag to the nodes' machines at your provider")
        .hint("if they have it, the provider must report the addresses of `nodetool status`")
        .hint("to delete the machines of a cancelled job: quorate machines delete --job JOB")
}

fn wrong_choice_error(machine: &ProvidedMachine, node: Address) -> EngineError {
    let value = match node.0 {
        IpAddr::V6(_) => "ipv6".to_owned(),
        IpAddr::V4(ip) if ip.is_private() => {
            format!("{}/24", ip & Ipv4Addr::new(255, 255, 255, 0))
        }
        IpAddr::V4(_) => "public".to_owned(),
    };
    let chosen = machine.address.map_or("none".into(), |address| address.to_string());
    let name = &machine.name;
    EngineError::not_started("new machines would use the wrong address for gossip")
        .causes([format!("the node on {name} uses {node}, but the provider chooses {chosen}")])
        .hint(format!("with ec2 or nova, add --provider-setting gossip-address={value}"))
        .hint("for a second interface, list its network in each zone, with commas between them")
        .hint("another provider must report the gossip address as `address`")
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_fixtures::ClusterFixture;

    const PRIVATE: Address = Address(IpAddr::V4(Ipv4Addr::new(172, 31, 0, 1)));

    fn machine(address: Address, others: &[Address]) -> ProvidedMachine {
        ProvidedMachine {
            name: "m1".into(),
            id: "i-1".into(),
            address: Some(address),
            other_addresses: others.into(),
            zone: String::new(),
            is_running: true,
            host_keys: Vec::new(),
        }
    }

    #[test]
    fn running_machines_include_a_node_or_are_leftovers() {
        let mut ring = ClusterFixture::new("dc1 r1 2").topology();
        for (node, last) in ring.nodes.iter_mut().zip(1..) {
            node.address = Address(Ipv4Addr::new(203, 0, 113, last).into());
        }
        let stray = machine(PRIVATE, &[]);
        let check = |listed: &[ProvidedMachine]| check_machines_fit_ring(listed, &ring);
        assert!(check(&[machine(PRIVATE, &[])]).unwrap_err().message.starts_with("no machine"));
        assert!(check(&[]).is_ok());
        let leftover = || machine(Address(Ipv4Addr::new(203, 0, 113, 9).into()), &[]);
        assert!(check(&[leftover()]).is_ok() && check(&[leftover(), leftover()]).is_err());
        assert!(check(&[ProvidedMachine { is_running: false, ..stray.clone() }]).is_ok());
        assert!(check(&[stray.clone(), machine(PRIVATE, &[ring.nodes[1].address])]).is_ok());
        ring.nodes.clear();
        assert!(check_machines_fit_ring(&[stray], &ring).is_ok());
    }

    #[test]
    fn new_machines_need_the_kind_of_address_that_nodes_use() {
        for (gossip, center, value) in [
            ("203.0.113.1", "dc1", "=public"),
            ("2001:db8::1", "dc2", "=ipv6"),
            ("10.9.8.7", "dc1", "=10.9.8.0/24"),
        ] {
            let mut ring = ClusterFixture::new("dc1 r1 2").topology();
            let (gossip, rack) = (Address(gossip.parse().unwrap()), ring.nodes[0].rack.clone());
            ring.nodes[0].address = gossip;
            ring.add_new_host(Address::placeholder(1), DataCenter::new(center), rack);
            let error = check_machines_fit_ring(&[machine(PRIVATE, &[gossip])], &ring).unwrap_err();
            assert!(error.hints[0].ends_with(value), "{error:?}");
            assert!(check_machines_fit_ring(&[machine(gossip, &[PRIVATE])], &ring).is_ok());
        }
    }
}
