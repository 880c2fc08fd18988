//! The simulated `sstableloader`, which sends the rows of a folder to their present replicas.
use std::io;
use std::path::Path;

use crate::disk::NodeDisk;
use crate::shared_state::World;
use crate::stored_rows::StoredTable;
use crate::tool_reply::ToolReply;

/// Runs `sstableloader [OPTIONS] -d HOSTS DIRECTORY`.
pub(crate) fn run(world: &World, argv: &[String]) -> ToolReply {
    let hosts = argv.iter().skip_while(|word| !matches!(word.as_str(), "-d" | "--nodes")).nth(1);
    let (Some(hosts), Some(folder)) = (hosts, argv.last()) else {
        return ToolReply::new(1, "", "Initial hosts must be specified (-d)\n");
    };
    match load(world, Some(hosts), Path::new(folder)) {
        Ok(()) => ToolReply::out("Established connection to initial hosts\nSummary statistics:\n"),
        Err(error) => ToolReply::new(1, "", format!("{error}\n")),
    }
}

/// Cassandra's built-in loader has no `hosts`, because it needs no CQL.
pub(crate) fn load(world: &World, hosts: Option<&str>, folder: &Path) -> io::Result<()> {
    let fail = |why: String| Err(io::Error::other(why));
    if !folder.is_absolute() || !folder.is_dir() {
        return fail(format!("Unknown directory: {} (give its whole path)", folder.display()));
    }
    world.with_cluster(|cluster, _| {
        let mut contacts =
            hosts.unwrap_or_default().split(',').filter_map(|host| cluster.node_at(host));
        if hosts.is_some() && !contacts.any(|node| cluster.node(node).serves_network()) {
            return fail("NoHostAvailableException: All host(s) tried for query failed".into());
        }
        let schema = world.schema();
        let mut tables = StoredTable::all(&world.disks, &schema);
        let Some(table) =
            tables.find(|it| folder.ends_with(Path::new(&it.name.0).join(&it.name.1)))
        else {
            return fail("the simulator streams only the tables customers and orders".into());
        };
        let rows = NodeDisk::read_folder(folder)?;
        table.write(&rows, |node| cluster.is_live(node))?;
        let has_missed =
            |node: &usize| !cluster.is_live(*node) && !table.share(&rows, *node).is_empty();
        match (0..world.disks.len()).find(has_missed) {
            Some(node) => fail(format!(
                "Streaming to the following hosts failed:\n[/{}]\nStreamException: Stream failed",
                world.endpoints[node][1]
            )),
            None => Ok(()),
        }
    })
}
