//! `ss -ltn` and `nc -z` for Cassandra's ports, which have no real sockets.
use std::fmt::Write as _;

use crate::cql;
use crate::shared_state::World;
use crate::tool_reply::ToolReply;

const STORAGE_PORT: u16 = 7000;
const JMX_PORT: u16 = 7199;

fn open_ports(world: &World, node: usize) -> Vec<u16> {
    let ports = world.with_cluster(|cluster, now| {
        [
            (STORAGE_PORT, cluster.gossips(node)),
            (JMX_PORT, cluster.node(node).management_port_open(now)),
            (cql::PORT, cluster.node(node).serves_clients()),
        ]
    });
    ports.into_iter().filter_map(|(port, is_open)| is_open.then_some(port)).collect()
}

pub(crate) fn ss(world: &World, node: usize, argv: &[String]) -> ToolReply {
    let flags = argv.concat();
    if !flags.contains('l') || !flags.chars().all(|flag| "-ltnH".contains(flag)) {
        return ToolReply::new(2, "", "ss: the simulator has only `ss -ltn`\n");
    }
    let mut out = String::new();
    if !flags.contains('H') {
        out.push_str("State  Recv-Q Send-Q Local Address:Port Peer Address:Port\n");
    }
    let address = world.machines[node].address;
    for port in open_ports(world, node) {
        let _ = writeln!(out, "LISTEN 0      4096   {address}:{port} 0.0.0.0:*");
    }
    ToolReply::out(out)
}

pub(crate) fn nc(world: &World, node: usize, argv: &[String]) -> ToolReply {
    let (host, port) = match argv {
        [flags @ .., host, port] if flags.concat().contains('z') => (host, port),
        _ => return ToolReply::new(2, "", "nc: the simulator has only `nc -z HOST PORT`\n"),
    };
    let is_blocked = |node| world.with_access(node, |access| access.drops_probes);
    let why = match world.with_cluster(|cluster, _| cluster.node_at(host)) {
        None => "failed: No route to host",
        Some(peer) if is_blocked(node) || is_blocked(peer) => {
            "timed out: Operation now in progress"
        }
        Some(peer) if port.parse().is_ok_and(|port| open_ports(world, peer).contains(&port)) => {
            let said = format!("Connection to {host} {port} port [tcp/*] succeeded!\n");
            return ToolReply::new(0, "", said);
        }
        Some(_) => "failed: Connection refused",
    };
    ToolReply::new(1, "", format!("nc: connect to {host} port {port} (tcp) {why}\n"))
}
