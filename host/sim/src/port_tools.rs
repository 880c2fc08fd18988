//! `ss` and `nc -z` for Cassandra's ports, which have no real sockets.
use std::fmt::Write as _;
use std::net::Ipv4Addr;

use crate::shared_state::World;
use crate::tool_reply::ToolReply;
use crate::{clients, cql};

const STORAGE_PORT: u16 = 7000;

fn open_ports(world: &World, node: usize) -> Vec<u16> {
    let jmx_port = world.with_access(node, |access| access.jmx.own_port());
    let ports = world.with_cluster(|cluster, now| {
        [
            (STORAGE_PORT, cluster.gossips(node)),
            (jmx_port, cluster.node(node).management_port_open(now)),
            (cql::PORT, cluster.node(node).serves_clients()),
        ]
    });
    ports.into_iter().filter_map(|(port, is_open)| is_open.then_some(port)).collect()
}

fn binds_loopback(world: &World, node: usize) -> bool {
    world.with_cluster(|cluster, _| cluster.node(node).binds_cql_to_loopback())
}

pub(crate) fn ss(world: &World, node: usize, argv: &[String]) -> ToolReply {
    let flags = argv.concat();
    if !flags.chars().all(|flag| "-altnepH".contains(flag)) {
        return ToolReply::new(2, "", "ss: the simulator has only the flags -altnepH\n");
    }
    let mut out = String::new();
    if !flags.contains('H') {
        out.push_str("State  Recv-Q Send-Q Local Address:Port Peer Address:Port\n");
    }
    let address = world.machines[node].address;
    let cql_address = if binds_loopback(world, node) { Ipv4Addr::LOCALHOST } else { address };
    if !flags.contains('l') {
        for client in world.with_cluster(|cluster, now| clients::list(world, cluster, now, node)) {
            let (own, peer) = (format!("{cql_address}:{}", cql::PORT), client.address);
            let _ = writeln!(out, "ESTAB  0      0      {own} {peer}");
            // A tunnel through the node's own SSH server has both ends here.
            if *peer.ip() == cql_address {
                let process =
                    if flags.contains('p') { r#" users:(("sshd",pid=1,fd=9))"# } else { "" };
                let _ = writeln!(out, "ESTAB  0      0      {peer} {own}{process}");
            }
        }
    }
    for port in open_ports(world, node).into_iter().filter(|_| flags.contains(['l', 'a'])) {
        let address = if port == cql::PORT { cql_address } else { address };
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
        Some(peer) if port.parse() == Ok(cql::PORT) && binds_loopback(world, peer) => {
            "failed: Connection refused"
        }
        Some(peer) if port.parse().is_ok_and(|port| open_ports(world, peer).contains(&port)) => {
            let said = format!("Connection to {host} {port} port [tcp/*] succeeded!\n");
            return ToolReply::new(0, "", said);
        }
        Some(_) => "failed: Connection refused",
    };
    ToolReply::new(1, "", format!("nc: connect to {host} port {port} (tcp) {why}\n"))
}
