//! Stored rows on their way through snapshots, imports, the loader, repairs and streams.
use std::{fs, path::PathBuf, time::Duration};

use crate::stored_rows::{StoredTable, live_bytes};
use crate::table_rows::{TableRows, now_micros};
use crate::{KeyspaceSpec, Sim, SimSpec, nodetool, sstableloader};

/// Starts three nodes, which all have every row.
async fn start() -> Sim {
    let mut spec = SimSpec { data_directories: 1, stores_rows: true, ..SimSpec::uniform(1, 3, 1) };
    spec.keyspaces = KeyspaceSpec::stock();
    spec.keyspaces.push(KeyspaceSpec::network_topology("shop", &[("dc1", 3)]));
    (spec.timings.nodetool, spec.timings.repair) = (Duration::ZERO, Duration::ZERO);
    Sim::start(spec).await.unwrap()
}

fn orders() -> (String, String) {
    ("shop".into(), "orders".into())
}

fn counts(sim: &Sim) -> [usize; 3] {
    [0, 1, 2].map(|node| sim.disk(node).read_rows(&orders()).unwrap().live(None).count())
}

/// Truncates all nodes, and moves the first one's snapshot to the returned folder.
fn truncate(sim: &Sim) -> PathBuf {
    let snapshots = sim.disk(0).sstables("shop", "orders")[0].with_file_name("snapshots");
    (0..3).for_each(|node| sim.disk(node).truncate(&orders()).unwrap());
    assert_eq!(counts(sim), [0; 3]);
    let tag = sim.disk(0).snapshots().pop_first().unwrap();
    assert!(tag.starts_with("truncated-") && tag.ends_with("-orders"), "{tag}");
    let folder = sim.home(0).join("shop/orders");
    fs::create_dir_all(&folder).unwrap();
    fs::rename(snapshots.join(tag), &folder).unwrap();
    folder
}

#[tokio::test]
async fn import_fills_one_node_and_streams_and_repair_the_others() {
    let sim = start().await;
    let (world, folder) = (&sim.world, truncate(&sim));
    let import = ["import", "shop", "orders", folder.to_str().unwrap()].map(String::from);
    assert_eq!(nodetool::run(world, 0, &import).await.code, 0);
    assert_eq!(counts(&sim), [5, 0, 0]);
    world.with_cluster(|cluster, _| cluster.finished_streams.push(1));
    assert_eq!(counts(&sim), [5, 5, 0]);
    assert_eq!(nodetool::run(world, 0, &["repair", "shop"].map(String::from)).await.code, 0);
    assert_eq!(counts(&sim), [5; 3]);
}

#[tokio::test]
async fn loader_reaches_every_replica_but_a_tombstone_wins() {
    let sim = start().await;
    let (folder, mut deletion) = (truncate(&sim), TableRows::default());
    deletion.delete("2", now_micros());
    sim.disk(2).write_rows(&orders(), &deletion).unwrap();
    let argv = ["-d".into(), sim.seed(), folder.display().to_string()];
    assert_eq!(sstableloader::run(&sim.world, &argv).code, 0);
    assert_eq!(counts(&sim), [5, 5, 4]);
    let schema = sim.world.schema();
    let table = StoredTable::all(&sim.world.disks, &schema).last().unwrap();
    assert_eq!(table.read(|_| true).unwrap().live(None).count(), 4);
}

#[tokio::test]
async fn import_refuses_a_folder_with_a_damaged_file() {
    let sim = start().await;
    let folder = truncate(&sim);
    fs::write(folder.join("nb-9-big-Data.db"), "damage\n").unwrap();
    let import = ["import", "shop", "orders", folder.to_str().unwrap()].map(String::from);
    assert_eq!(nodetool::run(&sim.world, 0, &import).await.code, 1);
    assert_eq!(counts(&sim), [0; 3]);
}

#[tokio::test]
async fn reported_size_follows_the_files() {
    let sim = start().await;
    let size = || live_bytes(Some(sim.disk(0)), &orders(), &sim.world.schema().tables[&orders()]);
    assert!(size() > 0);
    truncate(&sim);
    assert_eq!(size(), 0);
}
