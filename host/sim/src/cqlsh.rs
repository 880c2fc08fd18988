//! The simulated `cqlsh`: it answers the one question that quorate asks, from a node whose native
//! transport is open.
use std::fmt::Write as _;

use crate::shared_state::World;
use crate::sim_spec::SimReplication;
use crate::tool_reply::ToolReply;

/// Runs `cqlsh ARGV` on `node`. Without a host it asks 127.0.0.1, where no node listens.
pub(crate) fn run(world: &World, node: usize, argv: &[String]) -> ToolReply {
    let own = world.machines[node].address.to_string();
    let statement = argv.iter().skip_while(|word| *word != "-e").nth(1);
    let open = world.with_cluster(|cluster, _| cluster.node(node).serves_network());
    if !open || !argv.contains(&own) {
        let text = "Connection error: ('Unable to connect to any servers', {'127.0.0.1:9042': ConnectionRefusedError(111, \"Tried connecting to [('127.0.0.1', 9042)]. Last error: Connection refused\")})\n";
        return ToolReply::new(1, "", text);
    }
    let expected = "PAGING OFF; SELECT host_id, schema_version FROM system.local; SELECT keyspace_name, replication FROM system_schema.keyspaces";
    if statement.map(String::as_str) != Some(expected) {
        return ToolReply::new(
            2,
            "",
            "<stdin>:1:SyntaxException: this cqlsh knows one statement\n",
        );
    }
    let schema = world
        .with_cluster(|cluster, _| world.schema_version(node, cluster.node(node).schema_disagrees));
    let mut out = String::from("Disabled Query paging.\n");
    table(
        &mut out,
        ["host_id", "schema_version"],
        &[(world.with_cluster(|cluster, _| cluster.members[node].host_id.clone()), schema)],
    );
    let rows: Vec<(String, String)> = world
        .keyspaces()
        .iter()
        .map(|placed| (placed.0.name.clone(), replication_map(&placed.0.replication)))
        .collect();
    table(&mut out, ["keyspace_name", "replication"], &rows);
    ToolReply::out(out)
}

pub(crate) fn replication_map(replication: &SimReplication) -> String {
    let (class, options) = match replication {
        SimReplication::NetworkTopology(per_dc) => (
            "NetworkTopologyStrategy",
            per_dc.iter().map(|(dc, rf)| format!(", '{dc}': '{rf}'")).collect(),
        ),
        SimReplication::Simple(rf) => ("SimpleStrategy", format!(", 'replication_factor': '{rf}'")),
        SimReplication::Local => ("LocalStrategy", String::new()),
    };
    format!("{{'class': 'org.apache.cassandra.locator.{class}'{options}}}")
}

/// Names are on the left in the header, on the right in the rows of collections and text.
fn table(out: &mut String, names: [&str; 2], rows: &[(String, String)]) {
    let width = |name: &str, cells: &dyn Fn(&(String, String)) -> usize| {
        rows.iter().map(cells).chain([name.len()]).max().unwrap_or_default()
    };
    let (one, two) = (width(names[0], &|row| row.0.len()), width(names[1], &|row| row.1.len()));
    let _ = writeln!(out, "\n {:<one$} | {}", names[0], names[1]);
    let _ = writeln!(out, "-{}-+-{}", "-".repeat(one), "-".repeat(two));
    for (first, second) in rows {
        let _ = writeln!(out, " {first:>one$} | {second:>two$}");
    }
    let _ = writeln!(out, "\n({} rows)", rows.len());
}
